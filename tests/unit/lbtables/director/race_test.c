// SPDX-License-Identifier: BSD-2-Clause
/* forwarders.h on threads. As in the daemon, one thread sweeps and writes. FL_STEPS: of each thread. */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/time.h>
#include <time.h>

#include "tests/unit/lbtables/director/forwarders.h"

enum { INTERRUPT_US = 100 };
/* A thread may lag by a step. After a quarter of a tick, its handshake would rightly lose a scarce port (lb_port_has_lapsed). */
enum { STEP_NS = BED_SECOND / 4 };

struct thread {
	pthread_t id;
	_Atomic uint64_t now_ns; /* the time of its step; 0: it has ended */
	struct forwarder *forwarder;
};

static uint32_t steps;
static _Atomic uint64_t clock_ns;

/* Unlike sched_yield, it does not cost a whole time slice on a busy machine. Also a signal handler. */
static void nap(int number)
{
	const int saved = errno;

	(void)number;
	nanosleep(&(struct timespec){.tv_nsec = 1000}, NULL);
	errno = saved;
}

static void *forward(void *argument)
{
	struct thread *t = argument;

	for (uint32_t i = 0; i < steps; i++) {
		t->now_ns = t->forwarder->env.now_ns = clock_ns;
		forwarder_step(t->forwarder);
		if (i % FORWARDER_CONNECTIONS == 0)
			nap(0);
	}
	t->now_ns = 0;
	return NULL;
}

/* Time waits for a thread that the machine has stopped: a real packet takes less than a tick. False: all have ended. */
static bool advance(struct bed *bed, const struct thread *all)
{
	uint64_t earliest = UINT64_MAX;

	for (const struct thread *t = all; t < all + FORWARDERS; t++) {
		const uint64_t now_ns = t->now_ns;

		earliest = now_ns && now_ns < earliest ? now_ns : earliest;
	}
	if (earliest == clock_ns)
		clock_ns = bed->env.now_ns += STEP_NS;
	return earliest != UINT64_MAX;
}

/* Stops the other threads at arbitrary instructions, far more often than the scheduler does. */
static void interrupt_others(void)
{
	const struct timeval period = {.tv_usec = INTERRUPT_US};
	sigset_t alarm;

	sigemptyset(&alarm);
	sigaddset(&alarm, SIGALRM);
	BED_CHECK(!sigaction(SIGALRM, &(struct sigaction){.sa_handler = nap, .sa_flags = SA_RESTART}, NULL));
	BED_CHECK(!pthread_sigmask(SIG_BLOCK, &alarm, NULL));
	BED_CHECK(!setitimer(ITIMER_REAL, &(struct itimerval){period, period}, NULL));
}

int main(void)
{
	struct forwarders *site = forwarders_open(bed_seed(), FORWARDER_PORTS_MAX);
	struct thread threads[FORWARDERS];

	steps = bed_number("FL_STEPS", 100000);
	clock_ns = site->bed->env.now_ns;
	for (uint32_t i = 0; i < FORWARDERS; i++) {
		threads[i].forwarder = &site->all[i];
		threads[i].now_ns = clock_ns;
		BED_CHECK(!pthread_create(&threads[i].id, NULL, forward, &threads[i]));
	}
	interrupt_others();
	while (advance(site->bed, threads)) {
		forwarders_maintain(site);
		nap(0);
	}
	for (uint32_t i = 0; i < FORWARDERS; i++)
		BED_CHECK(!pthread_join(threads[i].id, NULL));
	forwarders_report(site);
	forwarders_close(site);
	return 0;
}

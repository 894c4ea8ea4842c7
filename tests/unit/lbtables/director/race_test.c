// SPDX-License-Identifier: BSD-2-Clause
/*
 * Forwarding threads, the sweep and the writer on one small table with few source ports (lb_conn.h). As in the daemon,
 * one thread sweeps and writes. No open connection may change, and no two may share a port. FL_STEPS: of each thread.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>

#include "tests/unit/lbtables/director/bed.h"

enum { THREADS = 3, CONNECTIONS = 24, SERVERS = 4, PORTS = 64, INTERRUPT_US = 100 };

struct connection {
	struct tuple tuple;
	struct outcome seen;
	bool open;
};

struct forwarder {
	pthread_t thread;
	uint64_t seed;
	uint32_t number, opened, refused;
	_Atomic uint64_t now_ns; /* the time of its step; 0: it has ended */
	struct lb_env env;
	struct connection connections[CONNECTIONS];
};

static struct bed *bed;
static uint32_t steps;
static _Atomic uint64_t clock_ns;
static _Atomic(const struct connection *) owners[SERVERS][PORTS];

static struct outcome send_as(struct forwarder *f, struct tuple t, uint8_t flags)
{
	const struct packet_spec s = bed_spec(t, flags);
	struct packet p;

	packet_build(&p, &s);
	return bed_direct(&f->env, &p, false);
}

static void exchange(struct forwarder *f, const struct connection *c, uint8_t flags)
{
	struct outcome o;

	if (c->seen.forward == LB_FORWARD_FULLNAT) {
		o = send_as(f, tuple_reverse(c->seen.tuple), flags);
		BED_CHECK(o.action == LB_DIRECT_TO_CLIENT && tuple_equals(o.tuple, tuple_reverse(c->tuple)));
	}
	o = send_as(f, c->tuple, (uint8_t)(flags & ~TCP_SYN));
	BED_CHECK(o.action == LB_DIRECT_TO_SERVER && o.server == c->seen.server && tuple_equals(o.tuple, c->seen.tuple));
}

static void own_port(const struct connection *c, const struct connection *was, const struct connection *is)
{
	if (c->seen.forward == LB_FORWARD_FULLNAT)
		BED_CHECK(atomic_exchange(&owners[c->seen.server - BED_SERVER(0)][c->seen.tuple.sport - 1024], is) == was);
}

static void step(struct forwarder *f, struct connection *c)
{
	if (!c->open) {
		c->tuple = (struct tuple){BED_CLIENT(bed_below(&f->seed, 8)), BED_VIP,
					  (uint16_t)(40000 + f->number * CONNECTIONS + (c - f->connections)), BED_PORT};
		c->seen = send_as(f, c->tuple, TCP_SYN);
		c->open = bed_is_forwarded(&c->seen);
		f->opened += c->open;
		f->refused += !c->open;
		if (c->open) {
			own_port(c, NULL, c);
			exchange(f, c, TCP_SYN | TCP_ACK);
		}
	} else if (bed_below(&f->seed, 2)) {
		exchange(f, c, TCP_ACK);
	} else {
		own_port(c, c, NULL);
		exchange(f, c, TCP_FIN | TCP_ACK);
		c->open = false;
	}
}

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
	struct forwarder *f = argument;

	for (uint32_t i = 0; i < steps; i++) {
		f->now_ns = f->env.now_ns = clock_ns;
		step(f, &f->connections[i % CONNECTIONS]);
		if (i % CONNECTIONS == 0)
			nap(0);
	}
	f->now_ns = 0;
	return NULL;
}

static void reload(uint64_t *seed)
{
	struct director_server servers[SERVERS];
	struct director_service service = {.name = BED_PORT, .servers = servers, .ring_size = 61};

	for (uint32_t n = 0; n < SERVERS; n++) {
		servers[service.server_count] =
		    bed_server(n, n ? LB_FORWARD_FULLNAT : LB_FORWARD_GUE, (uint16_t)(1 + bed_below(seed, 3)));
		servers[service.server_count].state = bed_below(seed, 4) ? LB_SERVER_ACTIVE : LB_SERVER_FAILED;
		service.server_count += bed_below(seed, 8) != 0;
	}
	service.balancing.scheduler = (uint8_t)bed_below(seed, BALANCING_FO + 1);
	service.balancing.max_connections = bed_below(seed, 2) * 30;
	service.balancing.affinity_s = bed_below(seed, 2) * 5;
	service.balancing.affinity_prefix = 32;
	BED_CHECK(director_set_service(&bed->tables.director, &service, bed_route, bed) == 1);
}

/* Time waits for a thread that the machine has stopped: a real packet takes less than a tick. False: all have ended. */
static bool advance(const struct forwarder *all)
{
	uint64_t earliest = UINT64_MAX;

	for (const struct forwarder *f = all; f < all + THREADS; f++) {
		const uint64_t now_ns = f->now_ns;

		earliest = now_ns && now_ns < earliest ? now_ns : earliest;
	}
	if (earliest == clock_ns)
		clock_ns = bed->env.now_ns += BED_SECOND / 2;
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
	struct forwarder *all = calloc(THREADS, sizeof(*all));
	const struct director_server first = bed_server(1, LB_FORWARD_FULLNAT, 1);
	uint64_t seed = bed_seed();
	uint32_t opened = 0, refused = 0, reloads = 0;

	BED_CHECK(all);
	steps = bed_number("FL_STEPS", 100000);
	bed = bed_open(32, seed);
	bed->tables.director.director->shared_count = PORTS;
	BED_CHECK(bed_set(bed, &(struct director_service){.name = BED_PORT, .servers = &first, .server_count = 1}) == 1);
	clock_ns = bed->env.now_ns;
	for (uint32_t i = 0; i < THREADS; i++) {
		all[i].number = i;
		all[i].seed = seed << 8 | i;
		all[i].now_ns = clock_ns;
		all[i].env.tables = &bed->tables;
		BED_CHECK(!pthread_create(&all[i].thread, NULL, forward, &all[i]));
	}
	interrupt_others();
	for (uint32_t round = 0; advance(all); round++) {
		director_sweep(&bed->tables.director, round * 8 % 32, 8, clock_ns);
		if (round % 32 == 0) {
			reload(&seed);
			reloads++;
		}
		nap(0);
	}
	for (uint32_t i = 0; i < THREADS; i++) {
		BED_CHECK(!pthread_join(all[i].thread, NULL));
		opened += all[i].opened;
		refused += all[i].refused;
	}
	printf("%u connections, %u refused, %u reloads, %u s\n", opened, refused, reloads, (uint32_t)(clock_ns / BED_SECOND));
	BED_CHECK(opened);
	bed_audit(bed);
	bed_drain(bed);
	bed_close(bed);
	free(all);
	return 0;
}

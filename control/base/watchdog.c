/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/watchdog.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>

#include "control/base/clock.h"
#include "control/base/log.h"
#include "control/base/notify.h"

/* One for the process, as systemd's watchdog is. 0: the thread is not expected. */
static _Atomic int64_t deadlines_ms[WATCHDOG_THREADS];

void watchdog_expect(enum watchdog_thread thread, enum watchdog_patience patience)
{
	const int64_t wait_ms = (int64_t)notify_watchdog_ms() * patience / WATCHDOG_FEEDS;

	deadlines_ms[thread] = wait_ms ? clock_steady_ms() + wait_ms : 0;
}

int watchdog_sleep_ms(void)
{
	if (!notify_watchdog_ms())
		return -1;
	return notify_watchdog_ms() / WATCHDOG_FEEDS + 1;
}

/* NULL: none. */
static const char *find_hung(void)
{
	static const char *const names[WATCHDOG_THREADS] = {"the event loop", "the data plane's thread"};
	const int64_t now_ms = clock_steady_ms();

	for (int thread = 0; thread < WATCHDOG_THREADS; thread++) {
		const int64_t deadline_ms = deadlines_ms[thread];

		if (deadline_ms && deadline_ms < now_ms)
			return names[thread];
	}
	return NULL;
}

static void report(const char *thread)
{
	char line[128];

	snprintf(line, sizeof(line), "%s hangs; systemd restarts the daemon unless it goes on", thread);
	log_write_unlocked(SEVERITY_ERROR, line);
}

static void *feed(void *unused)
{
	const char *reported = NULL;

	for (;;) {
		const char *hung = find_hung();

		if (!hung)
			notify_supervisor("WATCHDOG=1");
		else if (hung != reported)
			report(hung);
		reported = hung;
		poll(NULL, 0, watchdog_sleep_ms());
	}
	return unused;
}

int watchdog_start(void)
{
	pthread_attr_t attributes;
	pthread_t thread;
	sigset_t all;
	int rc;

	if (!notify_watchdog_ms())
		return 0;
	sigfillset(&all);
	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	rc = pthread_attr_setsigmask_np(&attributes, &all);
	if (!rc)
		rc = pthread_create(&thread, &attributes, feed, NULL);
	pthread_attr_destroy(&attributes);
	return -rc;
}

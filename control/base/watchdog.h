/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_WATCHDOG_H
#define FL_CONTROL_BASE_WATCHDOG_H
/*
 * Feeds systemd's watchdog (WatchdogSec=) from a thread of its own, as long as each watched thread has come back in time. So the
 * period can be short, and a run of the verifier may still take minutes. Without a watchdog the calls do nothing.
 */

enum watchdog_thread { WATCHDOG_LOOP, WATCHDOG_DATA_PLANE, WATCHDOG_THREADS };

enum { WATCHDOG_FEEDS = 5 }; /* in a period */

/* In feeds. systemd then waits for one more period. */
enum watchdog_patience {
	WATCHDOG_NOTHING = 0, /* the thread has ended */
	WATCHDOG_TURN = 2,
	WATCHDOG_LONG_WORK = 100, /* it waits for the verifier, an apply or the disk */
};

/* Once, after notify_open. 0 or a negative errno. */
int watchdog_start(void);
/* The thread counts as hung unless another call for it comes within that time. From any thread. */
void watchdog_expect(enum watchdog_thread thread, enum watchdog_patience patience);
/* How long an idle loop may sleep between two such calls. -1: without a limit. */
int watchdog_sleep_ms(void);
#endif

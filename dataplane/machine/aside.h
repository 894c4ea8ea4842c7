/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_ASIDE_H
#define FL_DATAPLANE_MACHINE_ASIDE_H
/* One job at a time on a thread of its own: the driver's work() is called from its user's event
 * loop. */
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

struct aside {
	pthread_t thread;
	void (*job)(void *context); /* NULL: none was begun, or it was waited for */
	void *context;
	bool done;
};

/* Starts a thread that takes no signals, because the process may be that of a library's user. 0 or a negative errno. */
static inline int aside_start_thread(pthread_t *thread, void *(*run)(void *context), void *context)
{
	sigset_t all, before;
	int err;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	err = -pthread_create(thread, NULL, run, context);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return err;
}

static inline void *aside_run(void *context)
{
	struct aside *aside = context;

	aside->job(aside->context);
	__atomic_store_n(&aside->done, true, __ATOMIC_RELEASE);
	return NULL;
}

/* Waits for the end of a job that was begun. */
static inline void aside_end(struct aside *aside)
{
	if (aside->job)
		pthread_join(aside->thread, NULL);
	aside->job = NULL;
}

/* False: another still runs, and what it has belongs to it. */
static inline bool aside_is_free(struct aside *aside)
{
	if (aside->job && !__atomic_load_n(&aside->done, __ATOMIC_ACQUIRE))
		return false;
	aside_end(aside);
	return true;
}

/* After aside_is_free. False: there is no thread to be had. */
static inline bool aside_begin(struct aside *aside, void (*job)(void *context), void *context)
{
	aside->job = job;
	aside->context = context;
	aside->done = false;
	if (aside_start_thread(&aside->thread, aside_run, aside))
		aside->job = NULL;
	return aside->job;
}
#endif

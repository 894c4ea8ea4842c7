/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_run.h"

#include <errno.h>
#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "perf/load_client.h"
#include "perf/load_request.h"

enum {
	EVENTS_MAX = 256,
	SCAN_NS = 20 * NS_PER_MS, /* between two searches for timeouts */
	RETRY_NS = NS_PER_MS,     /* after connect() has failed at once */
	BACKLOG_NS = NS_PER_S,    /* after the end, for sending requests that were due before it */
};

struct worker {
	struct load_pool pool;
	struct load_client *clients;
	unsigned int index, count; /* of the thread; of its clients */
	uint64_t started;          /* requests */
	int64_t scan_ns;
	pthread_t thread;
	int error;
};

static atomic_bool stopped;

void load_run_stop(void)
{
	stopped = true;
}

bool load_run_is_stopped(void)
{
	return stopped;
}

/* -- the schedule ----------------------------------------------------------------------------- */

/*
 * When a worker's request n is due. Request k of the whole run belongs to connection
 * k % connections, and connection c to thread c % threads.
 */
static int64_t due_ns(const struct worker *worker, uint64_t n)
{
	const struct load_plan *plan = worker->pool.plan;
	const uint64_t k = n / worker->count * plan->connections +
			   n % worker->count * plan->threads + worker->index;

	return worker->pool.begin_ns + llround((double)k / plan->rate * 1e9);
}

/* How many of a worker's requests are due before the end. */
static uint64_t scheduled(const struct worker *worker)
{
	const struct load_pool *pool = &worker->pool;
	const double all = pool->plan->rate * (double)(pool->end_ns - pool->begin_ns) / 1e9;
	const uint64_t turns = (uint64_t)(all / pool->plan->connections);
	uint64_t n = turns ? (turns - 1) * worker->count : 0;

	while (due_ns(worker, n) < pool->end_ns)
		n++;
	return n;
}

/* When the next request is due; INT64_MAX: none will be sent any more. */
static int64_t next_due_ns(const struct worker *worker, int64_t now_ns)
{
	const struct load_pool *pool = &worker->pool;
	int64_t due;

	if (pool->plan->rate <= 0) /* each connection asks at least once */
		return now_ns < pool->end_ns || worker->started < worker->count ? now_ns : INT64_MAX;
	due = due_ns(worker, worker->started);
	return due < pool->end_ns && now_ns < pool->end_ns + BACKLOG_NS ? due : INT64_MAX;
}

/* Tells a request that had no free connection from one that the thread was late for. */
static void count_delay(struct load_pool *pool, int64_t due, int64_t now_ns)
{
	const int64_t free_ns = STAILQ_FIRST(&pool->idle)->idle_since_ns;

	pool->result.count[LOAD_QUEUED] += free_ns - due > LOAD_DELAY_NS;
	pool->result.count[LOAD_DELAYED] +=
	    now_ns - (free_ns > due ? free_ns : due) > LOAD_DELAY_NS;
}

/* A client that fails at once is idle again at once, so each gets only one request here. */
static void start_due(struct worker *worker)
{
	struct load_pool *pool = &worker->pool;

	for (unsigned int left = pool->idle_count; left && !worker->error; left--) {
		const int64_t now_ns = clock_read_ns(CLOCK_MONOTONIC);
		const int64_t due = next_due_ns(worker, now_ns);

		if (due > now_ns)
			return;
		if (pool->plan->rate > 0)
			count_delay(pool, due, now_ns);
		worker->started++;
		worker->error = load_client_start(pool, due, now_ns);
	}
}

/* -- a thread --------------------------------------------------------------------------------- */

static void handle_events(struct worker *worker, int64_t wait_ns)
{
	const struct timespec timeout = {.tv_nsec = wait_ns < 0         ? 0
						    : wait_ns < SCAN_NS ? wait_ns
									: SCAN_NS};
	struct epoll_event events[EVENTS_MAX];
	const int count = epoll_pwait2(worker->pool.epoll, events, EVENTS_MAX, &timeout, NULL);
	int64_t now_ns;

	if (count < 0 && errno != EINTR)
		worker->error = -errno;
	for (int i = 0; i < count; i++)
		load_client_handle(&worker->pool, events[i].data.ptr, events[i].events);
	now_ns = clock_read_ns(CLOCK_MONOTONIC);
	if (now_ns < worker->scan_ns)
		return;
	worker->scan_ns = now_ns + SCAN_NS;
	for (unsigned int i = 0; i < worker->count; i++)
		load_client_expire(&worker->pool, &worker->clients[i], now_ns);
}

static void *connect_all(void *argument)
{
	struct worker *worker = argument;

	for (unsigned int i = 0; i < worker->count && !worker->error; i++)
		worker->error = load_client_start(&worker->pool, 0, clock_read_ns(CLOCK_MONOTONIC));
	while (!worker->error && worker->pool.idle_count < worker->count)
		handle_events(worker, SCAN_NS);
	return NULL;
}

/* For how long this thread was runnable without a CPU. 0 if the kernel does not count it. */
static int64_t waited_ns(void)
{
	FILE *file = fopen("/proc/thread-self/schedstat", "re");
	long long waited = 0;

	if (!file)
		return 0;
	if (fscanf(file, "%*s %lld", &waited) != 1)
		waited = 0;
	fclose(file);
	return waited;
}

static void turn(struct worker *worker)
{
	struct load_pool *pool = &worker->pool;
	int64_t now_ns, wait_ns;

	start_due(worker);
	now_ns = clock_read_ns(CLOCK_MONOTONIC);
	if (stopped && now_ns < pool->end_ns)
		pool->end_ns = now_ns;
	wait_ns = pool->idle_count ? next_due_ns(worker, now_ns) - now_ns : SCAN_NS;
	if (!wait_ns && pool->plan->rate <= 0)
		wait_ns = RETRY_NS;
	handle_events(worker, wait_ns);
}

static void *ask_all(void *argument)
{
	struct worker *worker = argument;
	struct load_pool *pool = &worker->pool;
	const int64_t cpu_ns = clock_read_ns(CLOCK_THREAD_CPUTIME_ID), queue_ns = waited_ns();
	int64_t now_ns;

	prctl(PR_SET_TIMERSLACK, 1); /* the default would add 50 us to each latency */
	do {
		turn(worker);
		now_ns = clock_read_ns(CLOCK_MONOTONIC);
	} while (!worker->error && now_ns < pool->end_ns);
	pool->result.busy = (double)(clock_read_ns(CLOCK_THREAD_CPUTIME_ID) - cpu_ns) / (double)(now_ns - pool->begin_ns);
	pool->result.waited = (double)(waited_ns() - queue_ns) / (double)(now_ns - pool->begin_ns);
	while (!worker->error &&
	       (pool->idle_count < worker->count || next_due_ns(worker, clock_read_ns(CLOCK_MONOTONIC)) < INT64_MAX))
		turn(worker);
	if (pool->plan->rate > 0 && scheduled(worker) > worker->started)
		pool->result.count[LOAD_UNASKED] = scheduled(worker) - worker->started;
	return NULL;
}

/* -- all threads ------------------------------------------------------------------------------ */

static int worker_init(struct worker *worker, unsigned int index, const struct load_plan *plan,
		       const struct load_target *target, enum load_mode mode)
{
	const unsigned int count = (plan->connections - index + plan->threads - 1) / plan->threads;
	struct load_pool *pool = &worker->pool;

	pool->plan = plan;
	pool->target = target;
	pool->mode = mode;
	STAILQ_INIT(&pool->idle);
	pool->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (pool->epoll < 0)
		return -errno;
	pool->request = load_request_make(plan, target, mode, &pool->request_size);
	worker->clients = calloc(count, sizeof(*worker->clients));
	if (!pool->request || !worker->clients)
		return -ENOMEM;
	worker->index = index;
	worker->count = count;
	for (unsigned int i = 0; i < count; i++)
		load_client_init(pool, &worker->clients[i]);
	return 0;
}

static void worker_free(struct worker *worker)
{
	for (unsigned int i = 0; i < worker->count; i++)
		load_stream_close(&worker->clients[i].stream);
	if (worker->pool.epoll >= 0)
		close(worker->pool.epoll);
	free(worker->clients);
	free(worker->pool.request);
}

/* The calling thread is the first worker. */
static int run_threads(struct worker *workers, unsigned int count, void *(*work)(void *))
{
	unsigned int running = 1;
	int rc = 0;

	while (running < count &&
	       !(rc = -pthread_create(&workers[running].thread, NULL, work, &workers[running])))
		running++;
	if (!rc)
		work(&workers[0]);
	for (unsigned int i = 0; i < running; i++) {
		if (i)
			pthread_join(workers[i].thread, NULL);
		rc = rc ? rc : workers[i].error;
	}
	return rc;
}

int load_run(const struct load_plan *plan, const struct load_target *target, enum load_mode mode,
	     struct load_result *result, double *per_second)
{
	struct worker *workers = calloc(plan->threads, sizeof(*workers));
	_Atomic int64_t least_ns = INT64_MAX;
	unsigned int made = 0;
	int64_t begin_ns;
	int rc = workers ? 0 : -ENOMEM;

	for (; !rc && made < plan->threads; made++)
		rc = worker_init(&workers[made], made, plan, target, mode);
	if (!rc && mode != LOAD_CONNECTIONS)
		rc = run_threads(workers, made, connect_all);
	begin_ns = clock_read_ns(CLOCK_MONOTONIC);
	for (unsigned int i = 0; i < made; i++) {
		workers[i].pool.least_ns = &least_ns;
		workers[i].pool.begin_ns = begin_ns;
		workers[i].pool.end_ns = begin_ns + llround(plan->seconds * 1e9);
	}
	if (!rc)
		rc = run_threads(workers, made, ask_all);
	*per_second = 0;
	for (unsigned int i = 0; i < made; i++) {
		const struct load_pool *pool = &workers[i].pool;

		load_result_add(result, &pool->result);
		*per_second += (double)pool->in_window * 1e9 / (double)(pool->end_ns - begin_ns);
		worker_free(&workers[i]);
	}
	free(workers);
	return rc;
}

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_CLIENT_H
#define FL_PERF_LOAD_CLIENT_H
/*
 * One connection of the load, with at most one request under way. It reconnects when it is next
 * asked, and counts each outcome in its pool's result. A pool belongs to one thread.
 */
#include <sys/queue.h>

#include "control/base/clock.h"
#include "perf/load_result.h"
#include "perf/load_stream.h"

enum load_phase { LOAD_IDLE, LOAD_CONNECTING, LOAD_ASKING };

struct load_client {
	struct load_stream stream;
	enum load_phase phase;
	bool has_request; /* false: it connects ahead of the run */
	uint32_t events;  /* as epoll has them */
	int64_t due_ns, limit_ns, idle_since_ns;
	uint64_t serial;
	size_t sent, echoed;
	char last_id[ANSWER_ID_SIZE];
	STAILQ_ENTRY(load_client) next_idle;
	struct answer answer;
};

struct load_pool {
	const struct load_plan *plan;
	const struct load_target *target;
	enum load_mode mode;
	char *request; /* the pool's own: echo requests are numbered in place */
	size_t request_size;
	int epoll;
	int64_t begin_ns, end_ns;        /* of the time of asking; 0 before it */
	STAILQ_HEAD(, load_client) idle; /* first in, first out, so that all are used in turn */
	unsigned int idle_count;
	uint64_t serial;
	uint64_t in_window;        /* answered requests that count towards the rate: see load_run.h */
	_Atomic int64_t *least_ns; /* the lowest latency of all threads, which shifts the window */
	struct load_result result;
	char bytes[64 << 10];
};

/* Makes a closed client, and adds it to the idle ones. */
void load_client_init(struct load_pool *pool, struct load_client *client);
/*
 * The first idle client sends a request whose latency counts from due_ns. With due_ns 0 it only
 * connects. 0, or a negative errno of the client's own machine.
 */
int load_client_start(struct load_pool *pool, int64_t due_ns, int64_t now_ns);
void load_client_handle(struct load_pool *pool, struct load_client *client, uint32_t events);
void load_client_expire(struct load_pool *pool, struct load_client *client, int64_t now_ns);
#endif

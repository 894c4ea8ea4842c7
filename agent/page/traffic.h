/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_TRAFFIC_H
#define FL_AGENT_PAGE_TRAFFIC_H
/*
 * Keeps a board (board.h) at the traffic that this node's data plane counts, per second:
 *
 *   "10.0.0.5"         {"in", "out", "new"}   a task, by its address
 *   "link/10.99.0.2"   {"in", "out", "new"}   all that this node led to another, by its address
 *
 * in, out: bytes, of IP packets; new: connections. Of this node's own tasks that is all they receive
 * and send, of others what this node led to them: out is 0. What rests is not there.
 *
 * The pinned tables are read in libuv's pool, and are open only for that.
 */
#include <stdbool.h>
#include <uv.h>

#include "agent/page/board.h"

struct traffic_count;
struct traffic_sample {
	uint64_t time_ns; /* 0: there is none */
	struct traffic_count *counts;
	size_t count;
};

struct traffic {
	uv_work_t work;
	uv_loop_t *loop;
	struct board *board;
	const char *pin_dir, *run_dir; /* as dp_view_open has them */
	struct traffic_sample before, now;
	bool busy;
	void (*rested)(struct traffic *traffic); /* NULL, or told once when a look is over */
};

void traffic_look(struct traffic *traffic); /* nothing, while it is busy */
/* Not while it is busy. The next look has nothing to compare with. */
void traffic_forget(struct traffic *traffic);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_MACHINE_END_H
#define FL_AGENT_DAEMON_MACHINE_END_H
/*
 * The daemon is told to end. If systemd tells it because the machine goes down or the containers'
 * unit stops, the containers end too, as `docker stop` ends them and while there is a network; the
 * cluster moves their tasks to other nodes at once. Else they go on without the daemon.
 */
#include "agent/container/command.h"

struct node;
struct worker;

struct machine_end {
	struct loop_queue queue;
	struct command state, jobs; /* questions to systemd */
	uv_timer_t timer;
	unsigned int looks;
	struct worker *worker;
	struct node *node;
	void (*done)(void *context); /* once: the daemon may end */
	void *context;
};

/* The memory must last as long as the loop. */
void machine_end_begin(struct machine_end *end, uv_loop_t *loop);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_WIRE_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_WIRE_H
/*
 * The network between clients, nodes and tasks: queues, in which a frame makes one hop at a
 * time. It loses frames at random, those for dead nodes, and those that are too long for a path.
 */
#include "tests/unit/lbtables/cluster/frame.h"

struct cluster;
struct node;
struct task;

struct frame_queue {
	struct frame *first, *last;
};

struct wire {
	struct frame_queue uplinks;
	struct frame_queue veths; /* from tasks. These go first: a kernel answers at once */
	uint64_t ecmp_key;        /* a new one moves flows between entry nodes */
	bool lossless;
};

/* These take the frame over. */
void wire_from_client(struct cluster *c, struct frame *f);
void wire_from_task(struct cluster *c, const struct task *t, struct frame *f);

void wire_run_some(struct cluster *c, uint32_t hops);
/* Until no frame is left. */
void wire_run(struct cluster *c);
/* The node to which routers send these packets now, or NULL. */
struct node *wire_entry_node(struct cluster *c, struct tuple tuple);
/* True if a living node takes traffic for this address. */
bool wire_has_frontend(struct cluster *c, uint32_t address);
#endif

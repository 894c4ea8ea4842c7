/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_TASK_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_TASK_H
/* A task and its kernel: a listener on each target port, TCP sockets, and a UDP echo server. */
#include "tests/unit/lbtables/cluster/frame.h"

struct cluster;
struct lb_socket_query;
struct lb_task;
struct node;

struct socket {
	struct tuple tuple;  /* from the task, with the client's port as the task sees it */
	struct tuple dialed; /* the client's own, for the checks */
	struct label label;
	struct tcp tcp;
	bool ignored_reset; /* which has closed its flow */
	bool forgotten;     /* its flow was evicted while it was half open or closed */
	uint32_t heard_at;  /* tick of the last valid segment */
};

enum task_stack {
	TASK_DUAL_STACK,
	TASK_LISTENS_ON_IPV4, /* although it has an IPv6 address */
	TASK_HAS_IPV4_ALONE,
	TASK_STACKS,
};

struct task {
	uint32_t serial; /* also its ifindex; 0: this place is unused */
	uint32_t service;
	uint32_t id; /* in its node's tables */
	struct node *node;
	bool alive, drains;
	enum task_stack stack;
	struct socket *sockets;
	uint32_t socket_count, socket_capacity;
};

uint32_t task_address(const struct task *t);
/* NULL: its node has forgotten it. */
struct task *task_find(struct cluster *c, uint32_t serial);
/* Pointers to sockets last until the task next receives a frame or runs its timers. */
struct socket *task_find_socket(struct task *t, struct tuple from_task);
/* For lb_env.socket and lb_env.udp_is_closed, as bpf/env.h answers. */
int task_lookup_socket(void *node, const struct lb_task *task, struct lb_socket_query *query);
bool task_lacks_udp_socket(void *node, const struct lb_task *task);
/* The task vanishes with its sockets and sends nothing. */
void task_end(struct task *t);
void task_free(struct task *t);

void task_receive(struct cluster *c, struct task *t, const struct frame *f);
/* Looks into the node's table. Call it before a SYN, which may take an evicted flow's key and so hide the eviction. */
void task_note_evicted_handshakes(const struct cluster *c, struct task *t);
/* This segment of the task has no flow, so the node's firewall drops it (agent/network/firewall.c). */
void task_lacks_flow(struct cluster *c, struct task *t, const struct frame *f);
void task_send(struct cluster *c, struct task *t, const struct socket *s, struct segment segment);
/* Once a tick: retransmits, and removes sockets that have timed out. */
void task_run_timers(struct cluster *c, struct task *t);
#endif

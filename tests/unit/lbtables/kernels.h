/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_KERNELS_H
#define FL_TESTS_UNIT_LBTABLES_KERNELS_H
/* Stands in for the kernels of one node's tasks: each has a listener, and the sockets that a test gives it. */
#include "tests/unit/lbtables/golden.h"

enum {
	KERNELS_SOCKETS = 16,
	PACKET_SEQ = 0x01020304, /* of every segment that packets.h builds */
	PACKET_ACK = 0x05060708,
};

struct kernels {
	struct kernel_socket {
		uint32_t task_addr;
		uint16_t client_port; /* as the task sees it */
		enum lb_socket_state state;
		uint32_t rcv_nxt, snd_una;
	} socket[KERNELS_SOCKETS];
	uint32_t count;
};

static inline int kernels_answer(void *context, const struct lb_task *task, struct lb_socket_query *query)
{
	const struct kernels *k = context;

	assert_int_equal(query->task_be, task->addr_be);
	for (uint32_t i = 0; i < k->count; i++) {
		const struct kernel_socket *s = &k->socket[i];

		if (query->client_be != BE32(CLIENT) || query->port_be != BE16(WEB_TARGET) ||
		    query->task_be != BE32(s->task_addr) || query->client_port_be != BE16(s->client_port))
			continue;
		query->rcv_nxt = s->rcv_nxt;
		query->snd_una = s->snd_una;
		return (int)s->state;
	}
	return LB_SOCKET_NONE;
}

static inline void kernels_start(struct kernels *k, struct node *n)
{
	k->count = 0;
	n->env.socket = kernels_answer;
	n->env.socket_context = k;
	for (uint32_t t = 1; t <= NODE_TASKS; t++)
		n->tables.tasks[t].netns = (uint16_t)t;
}

/* A socket for CLIENT that expects just the numbers of packets.h. */
static inline struct kernel_socket *kernels_open(struct kernels *k, uint32_t task_addr, uint16_t client_port,
						 enum lb_socket_state state)
{
	assert_true(k->count < KERNELS_SOCKETS);
	k->socket[k->count] = (struct kernel_socket){task_addr, client_port, state, PACKET_SEQ, PACKET_ACK};
	return &k->socket[k->count++];
}
#endif

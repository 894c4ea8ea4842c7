/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_UDP_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_UDP_H
/* UDP clients and the tasks' echo server. Some datagrams travel as two fragments, both ways. */
#include "tests/unit/lbtables/cluster/frame.h"

struct cluster;
struct task;

enum { UDP_FLOWS = 32 };

/* The fragments of one datagram at one receiver. */
struct reassembly {
	struct tuple tuple;
	uint32_t receiver, sum, bytes, id;
};

struct udp_flow {
	struct tuple tuple;
	struct label label;
	uint32_t service;
	uint32_t task; /* serial of the task that answered last */
	bool answered; /* since the last request */
	struct reassembly request, reply;
};

/* Once a tick: flows begin and send. */
void udp_act(struct cluster *c);
void udp_send(struct cluster *c, struct udp_flow *flow);
void udp_task_receive(struct cluster *c, struct task *t, const struct frame *f);
void udp_client_receive(struct cluster *c, const struct frame *f);
#endif

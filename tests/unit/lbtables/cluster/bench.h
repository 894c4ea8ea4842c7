/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_BENCH_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_BENCH_H
/*
 * A cluster without a history, for tests that open and close each connection themselves. It has one service,
 * whose tasks are numbered from 1, and no frame is lost. Failures are cmocka's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/lbtables/cluster/cluster.h"

enum { BENCH_PORT = 8000, BENCH_OTHER_PORT = 8001 };

struct connection {
	struct tuple tuple;
	struct tuple seen; /* by its task */
	uint32_t task;     /* 0: it was refused */
	uint32_t syn_hops; /* extra ones */
};

/* A frame on its way. */
struct flight {
	struct frame *frame; /* NULL: it has arrived, or was refused */
	struct node *at;
	struct tuple seen;
	uint32_t task, hops;
	uint8_t reason; /* of the last verdict */
};

/* options: as balancing_parse_line reads them. Frees the cluster of the call before. */
struct cluster *bench_start(uint32_t nodes, bool has_leader, const char *options);
int bench_stop(void **state);
/* These change the next view, and bench_publish gives it to all nodes. */
uint32_t bench_add_task(struct cluster *c, uint32_t node, uint16_t weight);
void bench_set_weight(struct cluster *c, uint32_t task, uint16_t weight);
void bench_set_options(struct cluster *c, const char *options);
void bench_publish(struct cluster *c);
/* Each node takes a census after each second. */
void bench_pass_time(struct cluster *c, uint32_t seconds);

/* To the virtual IP, from a port that no earlier tuple had. */
struct tuple bench_tuple(struct cluster *c, uint32_t client, uint16_t port);
/* Each packet enters at a random node. tcp_flags 0: a UDP datagram. */
struct flight bench_launch(struct cluster *c, struct tuple tuple, uint8_t tcp_flags);
void bench_hop(struct cluster *c, struct flight *flight);
struct flight bench_send(struct cluster *c, struct tuple tuple, uint8_t tcp_flags);

/* A whole handshake. */
struct connection bench_open(struct cluster *c, struct tuple tuple);
/* Checks that a segment reaches the connection's task, and returns its extra hops. */
uint32_t bench_talk(struct cluster *c, const struct connection *connection);
/* By FINs or a reset, from either end. */
void bench_close(struct cluster *c, const struct connection *connection);

/* The task's active connections, as its node counts them. */
int64_t bench_load(struct cluster *c, uint32_t task);
/* Packets with that reason on all nodes, fast paths aside. */
uint64_t bench_count(const struct cluster *c, enum lb_reason reason);
#endif

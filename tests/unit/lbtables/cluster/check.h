/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_CHECK_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_CHECK_H
/*
 * The oracle. At any time:
 *  - neither end of a connection is reset while the other end has it open;
 *  - no connection gets the data of another one, and no frame is corrupt or circles;
 *  - a task gets IPv6 only if it listens there, and then sees the client's own address;
 *  - no connect is refused by a node that knows an active backend.
 * Once all nodes agree (check_progress):
 *  - data gets through in both directions, also where only the server speaks;
 *  - a client whose task or socket is gone is reset;
 *  - connects succeed, and UDP requests are answered.
 * Failures that a known limit explains (README.md) are counted apart, and do not fail the test.
 */
#include "tests/unit/lbtables/cluster/figures.h"
#include "tests/unit/lbtables/cluster/frame.h"

struct client;
struct cluster;
struct node;
struct socket;
struct task;

void check_fail(struct cluster *c, enum fault fault, struct label label, const char *text);

void check_arrival_at_task(struct cluster *c, const struct task *t, const struct frame *f);
void check_new_socket(struct cluster *c, const struct task *t, const struct socket *s);
void check_arrival_at_socket(struct cluster *c, const struct task *t, const struct socket *s, const struct frame *f);
void check_arrival_at_client(struct cluster *c, const struct frame *f);
void check_socket_reset(struct cluster *c, const struct task *t, const struct socket *s, enum tcp_state before);
void check_client_reset(struct cluster *c, const struct client *client, enum tcp_state before);
/* f: the "port unreachable" that n sends. */
void check_unreachable(struct cluster *c, const struct node *n, const struct frame *f);

/* Call when all nodes agree. Probes one in so many connections; the others stay idle. */
void check_progress(struct cluster *c, uint32_t probe_one_in);
/* All clients vanish. Once the tasks have given them up, no flow may count as established or active. */
void check_flows_end(struct cluster *c);

#endif

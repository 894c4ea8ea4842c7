/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_FORWARD6_H
#define FL_DATAPLANE_DPDK_FORWARD6_H
/* The decision on IPv6 clients, compiled apart so that IPv4 pays nothing for it. */
struct forwarded;
struct forwarder;
struct rte_mbuf;

/* Takes a frame that lb_is_for_uplink6, on a node with IPv6 tables. */
void forward6(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done);
#endif

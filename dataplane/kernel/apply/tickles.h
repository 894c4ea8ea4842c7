/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_TICKLES_H
#define FL_DATAPLANE_KERNEL_APPLY_TICKLES_H
/*
 * Ends the idle connections of a server that has lost its role, for "on_down": "reset". A reset needs the exact sequence number
 * (RFC 5961), which the node does not keep. So it sends each side segments with wrong numbers. That side answers with the right
 * ones, and the data plane turns the answer into a reset.
 *
 * One segment is an ACK, which conntrack finds invalid. The other repeats the other side's part of the handshake, which conntrack
 * lets pass at any number, but which older kernels answer only 1,000 times a second.
 */
#include "dataplane/announce/announcer.h"
#include "lbtables/lb_tables.h"

struct tickles {
	uint64_t down[LB_SERVERS_MAX / 64]; /* such servers at the last look */
	uint32_t passes, next;              /* over the flow table: how many are left, and where this one continues */
	uint32_t takeovers;                 /* at the last look */
};

/* After a pool has been written: a server can return, take clients and go again within a second. */
void tickles_follow(struct tickles *tickles, const struct lb_director_tables *tables);
/*
 * Once a second. A standby leaves the flows of an announced address to its holder, which may be dead, or unaware of the server's
 * fate. So the passes begin anew when takeovers changes.
 */
bool tickles_are_due(struct tickles *tickles, const struct lb_director_tables *tables, uint32_t takeovers);
void tickles_send(struct tickles *tickles, const struct lb_tables *tables, const struct announcer *announcer);
#endif

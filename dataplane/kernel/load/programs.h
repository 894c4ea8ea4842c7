/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_PROGRAMS_H
#define FL_DATAPLANE_KERNEL_LOAD_PROGRAMS_H
/*
 * The data plane's BPF programs: loaded over the pinned maps, and hung where they belong.
 *
 *   uplink            XDP, where the card runs it natively and loses nothing by it; tc behind it,
 *                     or alone
 *   other interfaces  tc: the node's own addresses there answer too
 */
#include "dataplane/kernel/xdp.h"

/* Makes the maps that are not pinned, of the sizes that the options name. Loads no program. */
int programs_load(struct dataplane *dp, const struct dp_options *options, struct error *error);
/* Once the tables are open: loads the tc programs that the node will surely need. Over new tables it only begins. */
int programs_begin(struct dataplane *dp, const struct dp_options *options, struct error *error);
/* Before an apply. If the programs are for servers only and the mesh needs more, loads the mesh's stages, and clears
 * dp->attached for XDP's whole program. */
int programs_fit(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);
/* Onto dp->uplink, in the mode that it can; also when that is another interface than before. */
int programs_attach_uplink(struct dataplane *dp, struct error *error);
/* Once fairlead-dpdk has the IPv6 tables: loads the XDP program for IPv6 again, so that it steers. */
int programs_steer_ipv6(struct dataplane *dp, struct error *error);
/* Onto dp->others, and off all interfaces that are neither these nor the uplink. Returns the first
 * error. */
int programs_attach_others(struct dataplane *dp, struct error *error);
/* "xdp on eth0, alone, MTU 1500", or why it is tc. Also pins the status (status.h). */
void programs_describe(struct dataplane *dp);
/* Has the uplink or another interface lost its tc filter? `tc qdisc del` takes it along, and traffic
 * shapers begin with that. programs_attach_others puts it back. */
bool programs_lack_filter(const struct dataplane *dp);
/* Has `fairlead detach` begun? */
bool programs_are_detached(const struct dataplane *dp);
/* Once a second: starts the self-test when XDP is attached, and takes its result. True: it has failed, apply again.
 * If XDP alone has failed, that apply leaves the uplink to tc. */
bool programs_follow_self_test(struct dataplane *dp);
void programs_cancel_self_test(struct dataplane *dp);
#endif

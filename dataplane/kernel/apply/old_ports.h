/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_OLD_PORTS_H
#define FL_DATAPLANE_KERNEL_APPLY_OLD_PORTS_H
/*
 * When ip_local_port_range grows into fullnat's ports, new flows move away, but the old ones keep theirs. Those stay reserved local
 * ports (lb_node_ports.old) until no flow holds them.
 */
#include "dataplane/machine/reserve.h"
#include "lbtables/director/director.h"

/* Zeros are a new one. */
struct old_ports {
	uint64_t held[RESERVE_WORDS]; /* found in this pass over the flow table */
	uint32_t next_group;
};

/* director_set_config, which also notes the ports that fullnat leaves. */
int old_ports_set_config(struct old_ports *old, struct lb_director_tables *t, const struct director_config *config);
/* Reads so many groups of flows, if there are old ports. True: some have become free. */
bool old_ports_work(struct old_ports *old, struct lb_director_tables *t, uint32_t groups);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_OLD_FRONTENDS_H
#define FL_DATAPLANE_KERNEL_APPLY_OLD_FRONTENDS_H
/*
 * Connections to an address or a port that is no longer published. No packet closes their flows, which would count as their
 * servers' load and keep a drain waiting for hours. They end five minutes after the frontends last changed. Until then a rollback
 * revives them.
 */
#include "lbtables/lb_tables.h"

/* Zeros are a new one. */
struct old_frontends {
	uint64_t digest; /* of the frontends */
	uint64_t changed_ms;
	uint64_t portless[LB_POOLS_MAX / 64]; /* pools whose frontends only other nodes have */
};

/* After an apply. digest: as services_writer.published. */
void old_frontends_follow(struct old_frontends *old, uint64_t digest, uint64_t now_ms);
bool old_frontends_are_due(const struct old_frontends *old, uint64_t now_ms);
/* Ends such flows in so many groups. */
void old_frontends_end_flows(const struct old_frontends *old, struct lb_tables *tables, uint32_t first_group, uint32_t count);
#endif

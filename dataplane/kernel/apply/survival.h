/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SURVIVAL_H
#define FL_DATAPLANE_KERNEL_APPLY_SURVIVAL_H
/* The driver's part of dataplane/survival.h: it computes the fact, pins it and logs its changes. */
#include "dataplane/dataplane.h"
#include "dataplane/kernel/apply/old_flows.h"
#include "dataplane/survival.h"

/* Services that the same peers direct. */
struct survival_group {
	uint32_t idle_directors;             /* as in struct dp_service */
	char service[DP_SURVIVAL_NAME_SIZE]; /* the first */
};

struct survival {
	struct dp_survival now;
	struct old_flows old_flows;
	uint32_t group_count;
	struct survival_group groups[LB_POOLS_MAX];
	uint64_t changed_ms;
	enum dp_survival_reason logged;
};

/* What the configuration allows. */
void survival_apply(struct dataplane *dp, const struct dp_mesh *mesh);
/* Once a second. */
void survival_work(struct dataplane *dp);
void survival_close(struct dataplane *dp);
#endif

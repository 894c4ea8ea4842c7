/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_DEMAND_H
#define FL_DATAPLANE_KERNEL_LOAD_DEMAND_H
/* Which tables must grow, and how far. Each function lowers halvings in *sizes, which begins as the present record. */
#include "bpf/sizes.h"
#include "dataplane/dataplane.h"

/* Before an apply. The writers take ids without a check, so for tasks, vias, pools and servers this is an upper bound. */
void demand_of_mesh(struct dataplane *dp, const struct dp_mesh *mesh, struct fl_sizes *sizes);
/* After an apply has failed with err. Only the writer knows whether a run of slots or rows fits. */
void demand_of_failure(struct dataplane *dp, int err, struct fl_sizes *sizes);
/* By samples of the tables that programs fill. */
void demand_of_traffic(struct dataplane *dp, struct fl_sizes *sizes);
#endif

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

/* By a sample: the entries of the director's flow table that are in use. */
uint64_t demand_conns_used(const struct lb_director_tables *t);
/* Is that table so full that it must keep its room for the node's own flows? demand_of_traffic has it grow long before. */
bool demand_conns_are_crowded(const struct lb_director_tables *t);
#endif

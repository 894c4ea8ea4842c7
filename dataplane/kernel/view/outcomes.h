/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_VIEW_OUTCOMES_H
#define FL_DATAPLANE_KERNEL_VIEW_OUTCOMES_H
/* Reads and clears the maps of lbtables/frontend/lb_outcome.h. */
#include "dataplane/dpdk/state.h"
#include "dataplane/kernel/load/entries.h"
#include "dataplane/outcomes.h"

/* The entries of fl_task_outcomes where the tables do not grow: each costs 192 bytes on every CPU. The writer keeps ids
 * below this while it can. A task with a higher one has no outcomes. */
enum { OUTCOMES_TASK_IDS = 2048 };

/* As dp_view_task_outcomes and dp_view_server_outcomes. */
int outcomes_of_task(const struct xdp_maps *maps, uint32_t id, struct lb_outcomes *out);
int outcomes_of_server(const struct xdp_maps *maps, const struct dpdk_state *dpdk, uint32_t id, struct lb_outcomes *out);

/* The id has been given to a new task: its outcomes and its traffic begin at 0. */
void outcomes_clear_task(const struct xdp_maps *maps, uint32_t id);
void outcomes_clear_server(const struct xdp_maps *maps, uint32_t id);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_SWARM_SHOW_H
#define FL_CONTROL_ENGINE_CLUSTER_SWARM_SHOW_H
/* The one cluster that a store has. */
#include "control/engine/cluster/engine.h"
#include "control/json/map.h"
#include "control/store/store.h"

/* Without the keys that nobody is to see, but with the join tokens. A new reference; NULL: no
 * memory.
 */
json_t *swarm_show(const struct json_map *json, const Fl__Cluster *cluster);

/* -EINVAL: nodes would reject each task that gets the spec's default log driver. spec may be NULL. */
int swarm_check_task_defaults(const struct engine *engine, const Fl__ClusterSpec *spec,
			      struct error *error);
#endif

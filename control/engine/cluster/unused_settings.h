/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_UNUSED_SETTINGS_H
#define FL_CONTROL_ENGINE_CLUSTER_UNUSED_SETTINGS_H
/* Warnings about settings of the swarm that Docker's API has and a cluster stores, but that have no effect. */
#include <jansson.h>

#include "control/store/store.h"

/* Appends strings to the array. The warning about a setting that has a flag begins with that flag. */
void unused_settings_of_cluster(const struct store_view *view, json_t *warnings);
#endif

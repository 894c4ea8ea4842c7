/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_MESH_POOL_H
#define FL_CONTROL_MESH_POOL_H
#include <jansson.h>

#include "control/store/store.h"

#include "control/proto/cluster.pb-c.h"

/* What the nodes get of a service with servers. entry: its entry of a mesh file. copiers: an array of nodes' IDs, or NULL.
 * For protobuf-c to free; NULL: no memory. */
Fl__MeshPool *mesh_pool_make(const struct store_view *view, const Fl__Service *service, json_t *entry, const json_t *copiers);
#endif

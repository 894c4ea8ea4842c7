/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_ENTRIES_H
#define FL_DATAPLANE_LIBRARY_ENTRIES_H
/*
 * Reads the caller's structs into a mesh's entries, and checks each value for itself. Results start as zeros, and are the
 * caller's to free after a failure too. Failures set the thread's last error.
 */
#include "dataplane/library/fairlead.h"
#include "dataplane/library/mesh.h"

/* Fills the mesh's vips, key, families, tunnel and timeouts. */
int entries_read_settings(const struct fairlead_settings *settings, struct mesh *to);
int entries_read_node(const struct fairlead_node *nodes, size_t index, struct static_node *to);
/* mesh: has the nodes that backends may name. */
int entries_read_service(const struct fairlead_service *service, const struct mesh *mesh, struct static_service *to);
/* MESH_NO_NODE: none has this name. */
uint32_t entries_find_node(const struct static_node *nodes, uint32_t count, const char *name);
#endif

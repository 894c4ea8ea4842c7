/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_INSIDE_H
#define FL_AGENT_MESH_INSIDE_H
/*
 * A task's handshakes and listeners, as its own kernel namespace has them (struct outliers_inside). A connection to a
 * virtual IP gets its task at connect(), so the data plane counts no outcome for it, and the node has no route to probe by.
 */
#include "lbtables/rules/outlier.h"

/* path: the namespace's file. NULL: it cannot be entered. The result keeps the namespace alive. */
void *mesh_inside_open(const char *path);
struct outlier_counts mesh_inside_count(void *inside);
int mesh_inside_probe(void *inside, const uint16_t *ports, size_t count);
void mesh_inside_close(void *inside);
#endif

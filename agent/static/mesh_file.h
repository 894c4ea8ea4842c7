/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_MESH_FILE_H
#define FL_AGENT_STATIC_MESH_FILE_H
/*
 * The file that `fairleadd --static` reads. docs/mesh-file.md lists its keys.
 * Parsing is pure; libfairlead compares a mesh with the machine.
 */
#include <jansson.h>

#include "agent/checks/spec.h"
#include "dataplane/library/mesh.h"

enum { MESH_FILE_BYTES_MAX = 64 << 20 };

static inline void mesh_release(struct mesh **mesh)
{
	mesh_free(*mesh);
}
#define AUTO_MESH __attribute__((cleanup(mesh_release)))

/*
 * Reads and checks the whole file. node and uplink (either may be NULL) come before what the file
 * says. Returns 0 and a mesh that mesh_free frees, or a negative errno and an error that names the
 * place in the file ("services[2].backends[0].weight: ...") and the cure; *mesh is then untouched.
 * Whatever the bytes are, no more than MESH_FILE_BYTES_MAX of them are read.
 */
int mesh_load(const char *path, const char *node, const char *uplink, struct mesh **mesh,
	      struct error *error);
/* The same for bytes in memory; name stands for the file in messages. */
int mesh_parse(const char *bytes, size_t length, const char *name, const char *node,
	       const char *uplink, struct mesh **mesh, struct error *error);
/* The same for a cluster, which has peers without "nodes", and reads a service's "constraints" itself. */
int mesh_read_for_cluster(json_t *document, const char *name, struct mesh **mesh, struct error *error);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_NAMES_FILE_H
#define FL_AGENT_MESH_NAMES_FILE_H
/* Writes the names of the mesh for `fairlead`, which reads them with names.h. */
#include "agent/mesh/plan.h"

struct names_file {
	bool stale;
	uint64_t due; /* not before */
	void (*print_servers)(void *context, FILE *file); /* may be NULL */
	void *context;
};

/* If it is stale and due. now: ms, of any clock that only rises. */
void names_file_follow(struct names_file *file, const char *folder, const struct mesh_state *state,
		       const struct mesh_self *self, uint64_t now);
void names_file_remove(const char *folder);
#endif

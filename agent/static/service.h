/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_SERVICE_H
#define FL_AGENT_STATIC_SERVICE_H
/*
 * Reads "services" of a mesh file: published ports, rings and backends, each for itself.
 * What must hold between them is mesh_check's.
 */
#include "agent/static/json_place.h"
#include "agent/static/mesh_file.h"
#include "agent/static/node.h"

struct mesh_service_reader {
	const struct mesh_node_index *nodes;
	bool in_cluster;
	uint64_t backends_max;   /* limits.backends */
	uint64_t backends_taken; /* of these, so far */
};

/* Fills the mesh's services, which mesh_free frees on errors too. */
int mesh_services_read(const struct json_place *place, struct mesh_service_reader *reader,
		       struct mesh *mesh);
#endif

// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/stage.h"

#include "dataplane/library/abi.h"
#include "dataplane/library/describe.h"

static int stage_service(struct fairlead *lb, const struct mesh *mesh, const struct static_service *s)
{
	AUTO_PLAN struct dp_plan room = {0};
	const struct fairlead_service service = library_describe_service(mesh, s, &room);

	return room.failed ? library_out_of_memory() : fairlead_service_set(lb, &service);
}

int stage_mesh(struct fairlead *lb, const struct mesh *mesh)
{
	AUTO_PLAN struct dp_plan room = {0};
	const struct fairlead_settings settings = library_describe_settings(mesh, &room);
	const struct fairlead_node *nodes = library_describe_nodes(mesh, &room);
	int err = room.failed ? library_out_of_memory() : fairlead_services_clear(lb);

	if (!err)
		err = fairlead_settings_set(lb, &settings)
			  ?: fairlead_nodes_set(lb, nodes, mesh->node_count, library_describe_self(mesh));
	for (uint32_t i = 0; i < mesh->service_count && !err; i++)
		err = stage_service(lb, mesh, &mesh->services[i]);
	return err;
}

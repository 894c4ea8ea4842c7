/* SPDX-License-Identifier: BSD-2-Clause */
/* What the leader says of the mesh (apply.h). */
#include <errno.h>

#include "agent/mesh/apply_internal.h"
#include "agent/mesh/node_names.h"

int mesh_apply_update(struct mesh_apply *mesh, const Fl__MeshUpdate *update)
{
	int rc;

	mesh_apply_forget_message(mesh);
	rc = mesh_state_update(&mesh->state, update);
	if (rc == -ESTALE)
		return rc;
	mesh_node_names_follow(&mesh->state, update);
	if (!rc)
		mesh_apply_write(mesh, update);
	mesh->names.stale = true;
	mesh->overlay_stale |= rc || update->complete || update->n_nodes || update->n_removed_nodes || update->n_overlay_services ||
			       update->n_removed_overlay_services;
	mesh_apply_changed(mesh);
	return rc;
}

const Fl__MeshUpdate *mesh_apply_current(struct mesh_apply *mesh)
{
	if (!mesh->state.version || mesh->state.more)
		return NULL;
	if (!mesh->message)
		mesh->message = mesh_state_message(&mesh->state);
	return mesh->message;
}

uint64_t mesh_apply_version(const struct mesh_apply *mesh)
{
	return mesh->state.version;
}

uint8_t mesh_apply_families(const struct mesh_apply *mesh)
{
	return mesh->state.families ? mesh->state.families : BALANCING_IPV4;
}

/* Without families of its own, either side holds both: the cluster's setting may change. */
static bool overlaps(const Fl__MeshService *service, const struct dp_port *port)
{
	const struct balancing options = balancing_parse_line(service->balancing);

	if (port->families && !(port->families & balancing_families(&options, BALANCING_IPV4 | BALANCING_IPV6)))
		return false;
	if (port->at6_count)
		return !options.address6_count || balancing_has_address6(&options, &port->at6[0]);
	return !port->at_count || !options.address_count || balancing_has_address(&options, port->at[0].s_addr);
}

bool mesh_apply_publishes(const struct mesh_apply *mesh, const struct dp_port *port)
{
	const Fl__PortConfig__Protocol wanted =
	    port->protocol == IPPROTO_UDP ? FL__PORT_CONFIG__PROTOCOL__UDP : FL__PORT_CONFIG__PROTOCOL__TCP;

	for (size_t i = 0; i < mesh->state.services.count; i++) {
		const Fl__MeshService *service = mesh_state_service(&mesh->state, i);

		for (size_t j = 0; j < service->n_ports; j++)
			if (service->ports[j]->published == port->published && service->ports[j]->protocol == wanted &&
			    overlaps(service, port))
				return true;
	}
	return false;
}

void mesh_apply_mark_ports(const struct mesh_apply *mesh, uint64_t *ports)
{
	for (size_t i = 0; i < mesh->state.services.count; i++) {
		const Fl__MeshService *service = mesh_state_service(&mesh->state, i);

		for (size_t j = 0; j < service->n_ports; j++)
			ports[(uint16_t)service->ports[j]->published / 64] |= 1ULL << service->ports[j]->published % 64;
	}
}

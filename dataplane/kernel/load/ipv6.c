// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/ipv6.h"

#include <string.h>

#include "dataplane/kernel/load/verifier.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/mesh_parts.h"

int ipv6_start(struct dataplane *dp, uint32_t more, struct error *error)
{
	const int err = loader_add(dp, FOR_IPV6 | more | (dp->maps.tables.director.ipv6.pools ? FOR_SERVERS6 : 0));

	if (dp->maps.tables.ipv6.config)
		flow_room_begin6(&dp->flow_room, &dp->maps);
	return err ? error_set(error, err, "the kernel refuses the BPF programs for IPv6: %s", verifier_strerror(err)) : 0;
}

static bool has_servers6(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (s->server_count && (mesh_parts_families(mesh, s) & BALANCING_IPV6))
			return true;
		for (uint32_t i = 0; i < s->server_count; i++)
			if (!s->servers[i].addr_be)
				return true;
	}
	return false;
}

static bool has_frontend6(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; i < s->port_count; i++)
			if (dp_port_families(mesh, s, &s->ports[i]) & BALANCING_IPV6)
				return true;
	return false;
}

static bool has_network6(const struct dp_overlay *overlay)
{
	for (uint32_t i = 0; overlay && i < overlay->endpoint_count; i++)
		if (overlay->endpoints[i].prefix6.length)
			return true;
	return false;
}

int ipv6_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	const uint32_t more = (dp->loader.constants.directs && has_servers6(mesh) ? FOR_SERVERS6 : 0) |
			      (has_network6(mesh->overlay) ? FOR_NETWORKS6 : 0);
	const bool needed = more & FOR_SERVERS6 || has_frontend6(mesh), had_tables = dp->loader.features & FOR_IPV6;
	int err = needed || more ? ipv6_start(dp, more, error) : 0;

	if (!err && !had_tables && (needed || more)) {
		dp->sockets_are_due = true; /* after a failure the next apply tries again */
		err = xdp_attach_sockets(dp, error);
	}
	if (err || !dp->maps.tables.ipv6.config)
		return err;
	if (needed)
		sysctls_set6(dp);
	return mesh_parts_set_addresses6(dp->tables, mesh, error);
}

uint32_t ipv6_vias(const struct dataplane *dp, const struct dp_mesh *mesh, struct lb_via *vias)
{
	return dp->maps.tables.ipv6.config ? mesh_parts_vias6(dp->tables, mesh, vias) : 0;
}

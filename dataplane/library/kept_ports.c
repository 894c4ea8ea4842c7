// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/kept_ports.h"

static bool is_at_a_node(const struct kept_ports *kept, const struct dp_mesh *mesh, const struct balancing *service)
{
	for (uint32_t i = 0; i < kept->host_count; i++)
		if (own_ports_are_exposed(service, kept->hosts[i]))
			return true;
	for (uint32_t i = 0; i < mesh->peer_count; i++)
		if (own_ports_are_exposed(service, ip_address_of4(mesh->peers[i])))
			return true;
	for (uint32_t i = 0; i < mesh->vtep6_count; i++)
		if (own_ports_are_exposed(service, ip_address_of6(mesh->vteps6[i])))
			return true;
	return own_ports_are_exposed(service, ip_address_of4(mesh->vtep));
}

/* A port with addresses of its own is one container's, on one node. */
static const struct own_port *find_from(const struct own_ports *own, const struct dp_port *port, uint32_t first)
{
	if (port->at_count || port->at6_count)
		return NULL;
	return own_ports_find(own, port->protocol, first, dp_port_last(port));
}

static struct dp_port part_of(struct dp_port range, uint32_t first, uint32_t last)
{
	if (!range.last)
		return range;
	range.published = range.target = (uint16_t)first;
	range.last = last > first ? (uint16_t)last : 0;
	return range;
}

static void split_ports(const struct own_ports *own, struct dp_service *service, struct dp_plan *plan)
{
	struct dp_port *parts = dp_plan_take(plan, service->port_count + own->count, sizeof(*parts));
	uint32_t count = 0;

	if (!parts)
		return;
	for (const struct dp_port *port = service->ports; port < service->ports + service->port_count; port++) {
		for (uint32_t first = port->published; first <= dp_port_last(port);) {
			const struct own_port *gap = find_from(own, port, first);
			const uint32_t end = gap ? gap->number : dp_port_last(port) + 1;

			if (first < end)
				parts[count++] = part_of(*port, first, end - 1);
			first = end + 1;
		}
	}
	service->ports = parts;
	service->port_count = count;
}

void kept_ports_take_out(const struct kept_ports *kept, struct dp_plan *plan, struct error *warning)
{
	for (uint32_t s = 0; !plan->failed && s < plan->dp.service_count; s++) {
		struct dp_service *service = &plan->services[s];
		const struct own_port *covered = NULL;
		struct error why;

		for (uint32_t i = 0; i < service->port_count && !covered; i++)
			covered = find_from(&kept->ports, &service->ports[i], service->ports[i].published);
		if (!covered || !is_at_a_node(kept, &plan->dp, &service->balancing))
			continue;
		split_ports(&kept->ports, service, plan);
		own_port_refuse(covered, &why);
		if (warning && !warning->code)
			error_set(warning, why.code, "service %s does not get all its ports: %s", service->name, why.message);
	}
}

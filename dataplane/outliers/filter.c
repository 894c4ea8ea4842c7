// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/filter.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/outliers/source.h"

static struct ip_address address_of(const struct director_server *s)
{
	return s->addr_be ? ip_address_of4((struct in_addr){s->addr_be}) : ip_address_of6(s->address6);
}

static bool server_serves(const struct director_server *s)
{
	return s->state == LB_SERVER_ACTIVE && s->weight;
}

static void add_backends(struct outliers *outliers, const struct dp_mesh *mesh, const struct dp_service *s,
			 struct outlier_target service)
{
	for (uint32_t i = 0; i < s->server_count; i++)
		service.serving += server_serves(&s->servers[i]);
	for (uint32_t i = 0; i < s->backend_count; i++)
		service.serving += dp_backend_serves(&s->backends[i]);
	for (uint32_t i = 0; i < s->server_count; i++) {
		struct outlier_target target = service;

		target.is_server = true;
		target.address = address_of(&s->servers[i]);
		target.port = ntohs(s->servers[i].port_be);
		target.serves = server_serves(&s->servers[i]);
		if (s->balancing.eject_after) /* else it is never probed */
			target.source = outlier_source_choose(mesh, s, target.address, s->servers[i].forward);
		if (target.port) {
			target.ports = &target.port;
			target.port_count = 1;
		}
		if (s->servers[i].forward < LB_FORWARD_DR) /* else the node sees no replies */
			(void)outliers_add(outliers, &target);
	}
	for (uint32_t i = 0; i < s->backend_count; i++) {
		service.address = ip_address_of4(s->backends[i].address);
		service.serves = dp_backend_serves(&s->backends[i]);
		if (s->backends[i].local)
			(void)outliers_add(outliers, &service);
	}
}

int outliers_watch(struct outliers *outliers, const struct dp_mesh *mesh)
{
	uint16_t *ports;
	uint32_t room = 1;

	for (uint32_t i = 0; i < mesh->service_count; i++)
		room = mesh->services[i].port_count > room ? mesh->services[i].port_count : room;
	ports = calloc(room, sizeof(*ports));
	if (!ports)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const struct dp_service *s = &mesh->services[i];
		struct outlier_target service = {.service = s->name, .ports = ports, .options = s->balancing};

		for (uint32_t p = 0; p < s->port_count; p++)
			if (s->ports[p].protocol == IPPROTO_TCP)
				ports[service.port_count++] = s->ports[p].target;
		if (service.port_count)
			add_backends(outliers, mesh, s, service);
	}
	free(ports);
	return outliers_commit(outliers);
}

void outliers_take_out_servers(const struct outliers *outliers, const struct dp_service *s)
{
	struct director_server *servers = (struct director_server *)s->servers;

	for (uint32_t i = 0; s->balancing.eject_after && i < s->server_count; i++)
		if (outliers_is_ejected(outliers, s->name, address_of(&servers[i]), ntohs(servers[i].port_be)))
			servers[i].state = LB_SERVER_FAILED;
}

/* A failed server keeps its TCP connections but loses its bound clients. A draining backend does the same, and its node
 * hands on the SYNs that other nodes still send to it. Its ring must therefore lack the other nodes' ejected backends too. */
static void take_out(const struct outliers *outliers, const struct dp_service *s)
{
	struct dp_backend *backends = (struct dp_backend *)s->backends;
	bool hands_on = false;

	outliers_take_out_servers(outliers, s);
	for (uint32_t i = 0; i < s->backend_count; i++) {
		backends[i].claimed =
		    backends[i].local && outliers_is_claimed(outliers, s->name, ip_address_of4(backends[i].address));
		if (backends[i].local && outliers_is_ejected(outliers, s->name, ip_address_of4(backends[i].address), 0)) {
			backends[i].state = DP_DRAIN;
			hands_on = true;
		}
	}
	for (uint32_t i = 0; hands_on && i < s->backend_count; i++)
		if (outliers_remote_is_out(outliers, s->name, (struct dp_remote){backends[i].address, backends[i].vtep}))
			backends[i].state = DP_DRAIN;
}

int outliers_take_out(struct outliers *outliers, struct dp_plan *plan)
{
	const int err = outliers_set_remotes(outliers, &plan->dp) ?: outliers_watch(outliers, &plan->dp);

	for (uint32_t i = 0; !err && i < plan->dp.service_count; i++)
		if (plan->services[i].balancing.eject_after)
			take_out(outliers, &plan->services[i]);
	return err;
}

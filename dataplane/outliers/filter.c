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

static bool publishes_udp(const struct dp_service *s)
{
	for (uint32_t i = 0; i < s->port_count; i++)
		if (s->ports[i].protocol == IPPROTO_UDP)
			return true;
	return false;
}

/*
 * The last tier of servers that counts for the limit of half. By default an ejection calls in no backup where that would end a
 * writer's role, or move UDP flows for a fault of TCP.
 */
static uint32_t last_tier(const struct dp_service *s)
{
	uint32_t lowest = UINT32_MAX;

	if (s->balancing.eject_after || !((s->server_options.flags & LB_POOL_RESETS) || publishes_udp(s)))
		return UINT32_MAX;
	for (uint32_t i = 0; i < s->server_count; i++)
		if (server_serves(&s->servers[i]) && director_tier(&s->servers[i]) < lowest)
			lowest = director_tier(&s->servers[i]);
	return lowest;
}

/* A handshake says nothing about a server's UDP. */
static bool is_closed(const struct dp_service *s, const struct director_server *server)
{
	return server->state == LB_SERVER_CLOSED && !publishes_udp(s);
}

static bool has_closed(const struct dp_service *s)
{
	for (uint32_t i = 0; i < s->server_count; i++)
		if (is_closed(s, &s->servers[i]))
			return true;
	return false;
}

static bool ejects_by_default(const struct dp_service *s, uint32_t serving)
{
	if (s->balancing.eject_after || s->balancing.eject_s == BALANCING_EJECT_OFF)
		return false;
	if (serving < 2 && !has_closed(s))
		return false;
	return s->balancing.scheduler != BALANCING_FO || !(s->server_options.flags & LB_POOL_RESETS);
}

/* The other schedulers follow the load by themselves, or promise a client its server. */
static bool throttles(const struct balancing *options)
{
	if (options->affinity_s)
		return false;
	return options->scheduler == BALANCING_MH || options->scheduler == BALANCING_RR || options->scheduler == BALANCING_WRR;
}

static uint32_t serving_in_tier(const struct dp_service *s, uint32_t tier)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < s->server_count; i++)
		count += server_serves(&s->servers[i]) && director_tier(&s->servers[i]) == tier;
	return count;
}

/* single_ports: those of target.ports, from the first on, that are no range's. A closed port of a range says nothing. */
static void add_server(struct outliers *outliers, const struct dp_mesh *mesh, const struct dp_service *s,
		       const struct director_server *server, struct outlier_target target, size_t single_ports)
{
	target.is_server = true;
	target.tier = director_tier(server);
	target.is_closed = is_closed(s, server);
	target.address = address_of(server);
	target.port = ntohs(server->port_be);
	if (target.port) {
		target.ports = &target.port;
		target.port_count = single_ports = 1;
	}
	if (single_ports && ejects_by_default(s, target.serving)) {
		target.port_count = single_ports;
		target.policy = (struct outlier_policy){
		    .after = OUTLIER_DEFAULT_AFTER, .base_ms = OUTLIER_DEFAULT_PAUSE_MS, .is_default = true};
	}
	if (target.policy.after) { /* else it is never probed */
		target.policy.binds_clients = s->balancing.affinity_s && s->server_options.tries != 1;
		target.policy.doubts_probes = server->forward != LB_FORWARD_FULLNAT;
		target.policy.finds_overload = throttles(&s->balancing);
		target.source = outlier_source_choose(mesh, s, target.address, server->forward);
	}
	(void)outliers_add(outliers, &target);
}

static void add_backends(struct outliers *outliers, const struct dp_mesh *mesh, const struct dp_service *s,
			 struct outlier_target service, size_t single_ports)
{
	const uint32_t tier = last_tier(s);
	const uint32_t primaries = serving_in_tier(s, 0);

	for (uint32_t i = 0; i < s->server_count; i++)
		service.serving += server_serves(&s->servers[i]) && director_tier(&s->servers[i]) <= tier;
	for (uint32_t i = 0; s->balancing.eject_after && i < s->backend_count; i++)
		service.serving += dp_backend_serves(&s->backends[i]);
	for (uint32_t i = 0; i < s->server_count; i++) {
		service.serves = server_serves(&s->servers[i]) && director_tier(&s->servers[i]) <= tier;
		service.serving_in_tier = s->servers[i].backup ? serving_in_tier(s, director_tier(&s->servers[i])) : primaries;
		if (s->servers[i].forward < LB_FORWARD_DR) /* else the node sees no replies */
			add_server(outliers, mesh, s, &s->servers[i], service, single_ports);
	}
	for (uint32_t i = 0; i < s->backend_count; i++) {
		service.address = ip_address_of4(s->backends[i].address);
		service.serves = dp_backend_serves(&s->backends[i]);
		if (s->backends[i].local)
			(void)outliers_add(outliers, &service);
	}
}

/* Appends the first target of each TCP range, or of each single port. Returns the new count. */
static size_t list_targets(const struct dp_service *s, bool ranges, uint16_t *ports, size_t count)
{
	for (const struct dp_port *p = s->ports; p < s->ports + s->port_count; p++)
		if (p->protocol == IPPROTO_TCP && (dp_port_last(p) != p->published) == ranges)
			ports[count++] = p->target;
	return count;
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
		struct outlier_target service = {.service = s->name, .ports = ports, .policy = outlier_policy_of(&s->balancing)};
		const size_t single_ports = list_targets(s, false, ports, 0);

		service.port_count = list_targets(s, true, ports, single_ports);
		if (service.port_count)
			add_backends(outliers, mesh, s, service, single_ports);
	}
	free(ports);
	return outliers_commit(outliers);
}

/* In a rolling restart, the next server may stop before the last one has passed its checks. */
static void call_stand_ins(const struct outliers *outliers, const struct dp_service *s)
{
	struct director_server *servers = (struct director_server *)s->servers;

	for (uint32_t i = 0; i < s->server_count; i++)
		if (server_serves(&servers[i]))
			return;
	for (uint32_t i = 0; i < s->server_count; i++)
		if (is_closed(s, &servers[i]) &&
		    outliers_can_stand_in(outliers, s->name, address_of(&servers[i]), ntohs(servers[i].port_be)))
			servers[i].state = LB_SERVER_ACTIVE;
}

/* With the option, an ejected server loses its UDP flows too. */
void outliers_take_out_servers(const struct outliers *outliers, const struct dp_service *s)
{
	const uint8_t state = s->balancing.eject_after && publishes_udp(s) ? LB_SERVER_FAILED : LB_SERVER_EJECTED;
	struct director_server *servers = (struct director_server *)s->servers;

	for (uint32_t i = 0; i < s->server_count; i++)
		if (server_serves(&servers[i]) &&
		    outliers_is_ejected(outliers, s->name, address_of(&servers[i]), ntohs(servers[i].port_be)))
			servers[i].state = state;
	call_stand_ins(outliers, s);
}

uint32_t outliers_server_step(const struct outliers *outliers, const struct dp_service *s, const struct director_server *server)
{
	return outliers_step(outliers, s->name, address_of(server), ntohs(server->port_be));
}

/* A draining backend keeps its TCP connections but loses its bound clients, and its node
 * hands on the SYNs that other nodes still send to it. Its ring must therefore lack the other nodes' ejected backends too. */
static void take_out(const struct outliers *outliers, const struct dp_service *s)
{
	struct dp_backend *backends = (struct dp_backend *)s->backends;
	bool hands_on = false;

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

	for (uint32_t i = 0; !err && i < plan->dp.service_count; i++) {
		outliers_take_out_servers(outliers, &plan->services[i]);
		if (plan->services[i].balancing.eject_after)
			take_out(outliers, &plan->services[i]);
	}
	return err;
}

// SPDX-License-Identifier: BSD-2-Clause
/* Adds the servers to the plan that agent/mesh has made for the tasks. */
#include "agent/director/internal.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/failover.h"
#include "dataplane/mesh_parts.h"
#include "lbtables/announce/announce.h"
#include "lbtables/rules/ring.h"

/* The plan has only the pools so far. A change of a weight alone is no news to the outliers. */
static void take_out_ejected(struct director *d, struct dp_plan *plan)
{
	struct dp_mesh pools = plan->dp;
	uint64_t digest = supervisor_generation(d->supervisor);

	pools.services = plan->services;
	for (const struct dp_service *s = pools.services; s < pools.services + pools.service_count; s++) {
		for (uint32_t i = 0; i < s->server_count; i++) {
			const bool serves = s->servers[i].state == LB_SERVER_ACTIVE && s->servers[i].weight;
			const uint64_t words[] = {digest, serves, s->servers[i].state == LB_SERVER_CLOSED};

			digest = ring_name(words, sizeof(words));
		}
	}
	if (digest != d->watched && !outliers_watch(d->outliers, &pools))
		d->watched = digest;
	for (uint32_t i = 0; i < pools.service_count; i++)
		outliers_take_out_servers(d->outliers, &plan->services[i]);
}

/* This node's IPv4 addresses do not count: the leader may list one that it has lost, and the plan has the others already. */
static bool is_a_nodes(const struct dp_plan *plan, uint32_t vias, uint32_t vias6, struct ip_address address)
{
	for (uint32_t i = 0; i < vias6; i++)
		if (IN6_ARE_ADDR_EQUAL(&plan->vias6[i].address, &address.in6))
			return true;
	for (uint32_t i = 0; i < vias && !ip_address_is6(address); i++)
		if (plan->vias[i].addr_be == ip_address_to4(address).s_addr && plan->vias[i].vtep_be != plan->dp.vtep.s_addr)
			return true;
	return false;
}

/* As in static mode, a director answers at the addresses that the file names, although no interface has them. */
static void add_own_addresses(const struct mesh *mesh, struct dp_plan *plan)
{
	const uint32_t vias = plan->dp.via_count, vias6 = plan->dp.via6_count;

	for (uint32_t i = 0; i < mesh->vip_count; i++)
		dp_plan_add_address(plan, mesh->vips[i]);
	dp_plan_add_vias6(plan, mesh->vips6.at, mesh->vips6.count, plan->dp.vtep);
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		const struct balancing *o = &s->balancing;

		if (s->is_reply_only)
			continue;
		for (uint32_t i = 0; !o->announce && i < o->address_count; i++)
			if (!is_a_nodes(plan, vias, vias6, ip_address_of4((struct in_addr){o->addresses_be[i]})))
				dp_plan_add_address(plan, (struct in_addr){o->addresses_be[i]});
		for (uint32_t i = 0; !o->announce && i < o->address6_count; i++)
			if (!is_a_nodes(plan, vias, vias6, ip_address_of6(o->addresses6[i])))
				dp_plan_add_vias6(plan, &o->addresses6[i], 1, plan->dp.vtep);
	}
}

/* Returns the services of the node's mesh, in the order of the pools. */
static const struct dp_service *plan_pools(struct director *d, struct dp_plan *plan)
{
	struct dp_service *all = plan->services, *pools = dp_plan_take(plan, d->mesh->service_count, sizeof(*pools));
	struct in_addr *peers = dp_plan_take(plan, d->mesh->node_count, sizeof(*peers));
	const uint32_t count = plan->dp.service_count;

	if (!pools || !peers)
		return NULL;
	for (uint32_t i = 0; i < d->mesh->service_count; i++)
		(void)supervisor_update(d->supervisor, i);
	plan->services = pools;
	plan->dp.service_count = 0;
	if (d->mesh->service_count) {
		static_add_services(d->mesh, &d->host, plan);
		add_own_addresses(d->mesh, plan);
	}
	mesh_parts_size_rings(pools, plan->dp.service_count, d->state->max_slots);
	take_out_ejected(d, plan);
	slow_start_apply(&d->ramps, d->outliers, plan);
	plan->services = all;
	plan->dp.service_count = count;
	plan->dp.directors = peers;
	for (uint32_t i = 1; i < failover_node_count(d->mesh); i++)
		peers[plan->dp.director_count++] = d->mesh->nodes[i].vtep;
	return pools;
}

static bool has_tasks(const struct dp_service *s)
{
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].state != DP_DOWN)
			return true;
	return false;
}

/* A task's node must know each address at which another node takes its clients. */
static void add_ways_in(const struct director *d, const struct pool *pool, const struct balancing *o, struct dp_plan *plan)
{
	for (size_t n = 0; n < d->state->nodes.count; n++) {
		const Fl__MeshNode *node = mesh_state_node_at(d->state, n);
		const struct in_addr vtep = {node->vtep};

		if (vtep.s_addr == d->vtep.s_addr || !pool_is_directed_by(pool->told, node->id))
			continue;
		for (uint32_t i = 0; i < o->address_count; i++)
			dp_plan_add_via(plan, (struct in_addr){o->addresses_be[i]}, vtep);
		dp_plan_add_vias6(plan, o->addresses6, o->address6_count, vtep);
	}
}

static bool directs_any(const struct director *d, const char *node_id)
{
	for (size_t i = 0; i < d->pool_count; i++)
		if (pool_is_directed_by(d->pools[i].told, node_id))
			return true;
	return false;
}

/* Each director answers at the virtual IPs for all services, those of tasks too. */
static void add_ways_in_by_vips(const struct director *d, struct dp_plan *plan)
{
	if (!d->mesh->vip_count && !d->mesh->vips6.count)
		return;
	for (size_t n = 0; n < d->state->nodes.count; n++) {
		const Fl__MeshNode *node = mesh_state_node_at(d->state, n);
		const struct in_addr vtep = {node->vtep};

		if (vtep.s_addr == d->vtep.s_addr || !directs_any(d, node->id))
			continue;
		for (uint32_t i = 0; i < d->mesh->vip_count; i++)
			dp_plan_add_via(plan, d->mesh->vips[i], vtep);
		dp_plan_add_vias6(plan, d->mesh->vips6.at, d->mesh->vips6.count, vtep);
	}
}

/* The tasks' ports follow a rolling update. */
static struct dp_service join(struct dp_service servers, const struct dp_service *tasks, uint32_t share)
{
	servers.ports = tasks->ports;
	servers.port_count = tasks->port_count;
	servers.backends = tasks->backends;
	servers.backend_count = tasks->backend_count;
	servers.given = tasks->given;
	servers.task_share = (uint16_t)share;
	servers.is_reply_only = false;
	return servers;
}

/* The plan begins with the state's services. A node that does not direct one keeps it only for its tasks and its replies. */
static void add_pools(struct director *d, struct dp_plan *plan)
{
	const struct dp_service *directed = d->supervisor ? plan_pools(d, plan) : NULL;
	const struct pool *pool = d->pools;
	uint32_t kept = 0;

	if (!directed)
		return;
	for (uint32_t i = 0; i < plan->dp.service_count; i++) {
		struct dp_service s = plan->services[i];

		if (i >= d->state->services.count || !mesh_state_service(d->state, i)->pool) {
			plan->services[kept++] = s;
			continue;
		}
		if (has_tasks(&s))
			add_ways_in(d, pool, &s.balancing, plan);
		if (pool->is_directed || pool->is_reply_only) {
			struct dp_service servers = directed[pool->service];

			if (has_tasks(&s))
				servers = join(servers, &s, pool->is_directed ? pool->told->task_share : BALANCING_SHARE_ALL);
			servers.is_handed_over = pool->leaves_at;
			plan->services[kept++] = servers;
		} else if (has_tasks(&s)) {
			s.balancing = mesh_parts_beside_servers(&s);
			s.balancing.announce = BALANCING_ANNOUNCE_NONE;
			s.is_directed_elsewhere = true;
			plan->services[kept++] = s;
		}
		pool++;
	}
	plan->dp.service_count = kept;
}

static bool is_directed_at(const struct mesh *mesh, struct ip_address address)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (!mesh->services[i].is_reply_only && static_names_address(&mesh->services[i], address))
			return true;
	return false;
}

/* A service of tasks may announce the same address, but only the chosen directors can serve all its ports. */
static void withhold_addresses(const struct director *d, struct dp_plan *plan)
{
	struct announce_tally *others = dp_plan_take(plan, 1, sizeof(*others));

	if (!others)
		return;
	for (const struct pool *p = d->pools; p < d->pools + d->pool_count; p++)
		if (p->file && !p->is_directed && p->told->n_copiers)
			announce_tally_add(others, &p->file->services->balancing);
	plan->dp.withheld = others->addresses;
	for (uint32_t i = 0; i < others->count; i++)
		if (!is_directed_at(d->mesh, others->addresses[i]))
			others->addresses[plan->dp.withheld_count++] = others->addresses[i];
}

/* A peer sends the flows of all its services. Without this list, those of the others would look like a wrong configuration. */
static void list_foreign_services(const struct director *d, struct dp_plan *plan)
{
	uint64_t *names = dp_plan_take(plan, d->pool_count, sizeof(*names));

	if (!names)
		return;
	plan->dp.foreign_services = names;
	for (const struct pool *p = d->pools; p < d->pools + d->pool_count; p++)
		if (p->file && !p->is_reply_only && !pool_is_directed_by(p->told, d->node_id))
			names[plan->dp.foreign_count++] = ring_name(p->file->services->name, strlen(p->file->services->name));
}

static void log_warning(const struct director *d, const struct error *warning)
{
	struct error line;

	error_set(&line, 0, "warning: %s", warning->message);
	d->setup.log(d->setup.context, line.message);
}

/* The node sees to this itself, because no leader could reach it to undo the service. */
static void keep_own_ports(struct director *d, struct dp_plan *plan)
{
	struct kept_ports kept = {0};
	struct error warning = {0};

	if (d->setup.list_ports)
		d->setup.list_ports(d->setup.context, &kept);
	own_ports_add(&kept.ports, OWN_PORT_COPIES, plan->dp.sync_port);
	if (plan->dp.peer_count) {
		own_ports_add(&kept.ports, OWN_PORT_TUNNEL, plan->dp.vxlan_port);
		own_ports_add_encrypted(&kept.ports, plan->dp.vxlan_port);
	}
	kept_ports_take_out(&kept, plan, &warning);
	if (warning.code && strcmp(warning.message, d->port_warning.message) != 0)
		log_warning(d, &warning);
	d->port_warning = warning;
}

static void warn_of_limits(struct director *d, const struct dp_plan *plan)
{
	const struct dp_options options = {.pin_dir = d->setup.pin_dir,
					   .flows = d->state->max_flows,
					   .slots = d->state->max_slots,
					   .backends = d->state->max_backends};
	struct error warning = {0};

	if (sizes_check_limits(&options, &plan->dp, &warning) && strcmp(warning.message, d->limits_warning.message) != 0)
		log_warning(d, &warning);
	d->limits_warning = warning;
}

void director_plan(void *director, struct dp_plan *plan)
{
	add_pools(director, plan);
	add_ways_in_by_vips(director, plan);
	withhold_addresses(director, plan);
	list_foreign_services(director, plan);
	keep_own_ports(director, plan);
	warn_of_limits(director, plan);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/services.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/mesh_parts.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/frontends.h"
#include "lbtables/rules/ring.h"

_Static_assert((int)DP_PORT_ADDRESSES_MAX <= (int)BALANCING_ADDRESSES_MAX, "both fit struct tables_addresses");

/* From so many on, single ports share their list as a range does. Release 0.2.0's forwarder cannot read such a list. */
enum { MANY_PORTS = 1024 };

/* Steps through a service's ports, those of its ranges too. It begins as zeros. */
struct port_cursor {
	struct dp_port port;
	uint32_t next;
};

static bool next_port(const struct dp_service *s, struct port_cursor *at)
{
	if (at->port.published < at->port.last)
		at->port.published++;
	else if (at->next < s->port_count)
		at->port = s->ports[at->next++];
	else
		return false;
	return true;
}

/* All that the mesh publishes. */
struct published {
	uint64_t ports[2 * LB_PORTS_MAX / 64];
	uint64_t shared[2 * LB_PORTS_MAX / 64]; /* ports that it names more than once */
	size_t count;
	uint64_t frontends[]; /* filled service by service */
};

static uint32_t index_of(const struct dp_port *p, enum lb_family family)
{
	const bool udp = p->protocol == IPPROTO_UDP;

	return family == LB_FAMILY_IPV6 ? lb_port_index6(htons(p->published), udp) : lb_port_index(htons(p->published), udp);
}

static void publish(struct published *all, uint32_t index)
{
	const uint64_t bit = 1ULL << (index % 64);

	all->shared[index / 64] |= all->ports[index / 64] & bit;
	all->ports[index / 64] |= bit;
}

static struct published *published_new(const struct dp_mesh *mesh)
{
	struct published *all;
	size_t room = 0;

	for (uint32_t s = 0; s < mesh->service_count; s++)
		room += dp_ports_count(mesh->services[s].ports, mesh->services[s].port_count) * 2 * BALANCING_ADDRESSES_MAX;
	all = calloc(1, sizeof(*all) + room * sizeof(all->frontends[0]));
	for (const struct dp_service *s = mesh->services; all && s < mesh->services + mesh->service_count; s++)
		for (struct port_cursor at = {0}; next_port(s, &at);)
			for (enum lb_family family = LB_FAMILY_IPV4; family <= LB_FAMILY_IPV6; family++)
				if (dp_port_families(mesh, s, &at.port) >> family & 1)
					publish(all, index_of(&at.port, family));
	return all;
}

static void note_frontends(struct published *all, uint32_t index, const struct tables_addresses *at)
{
	for (uint32_t i = 0; i < tables_address_count(at); i++)
		all->frontends[all->count++] = tables_frontend_key(index, tables_address(at, i));
}

/* A container's addresses become frontends only where it shares the port. Otherwise they stay in *p, for
 * the access rows, which version 0.1.0 also understands after a downgrade. */
static void take_addresses(struct published *all, const struct dp_service *s, struct dp_port *p,
			   struct tables_addresses *at)
{
	const uint32_t index = index_of(p, LB_FAMILY_IPV4);

	at->count = s->balancing.address_count;
	memcpy(at->addresses_be, s->balancing.addresses_be, sizeof(at->addresses_be));
	if (p->at_count && all->shared[index / 64] >> (index % 64) & 1) {
		for (at->count = 0; at->count < p->at_count; at->count++)
			at->addresses_be[at->count] = p->at[at->count].s_addr;
		p->at_count = 0;
	}
}

static void take_addresses6(const struct tables *tables, const struct dp_service *s, const struct dp_port *p,
			    struct tables_addresses *at)
{
	const struct in6_addr *addresses = p->at6_count ? p->at6 : s->balancing.addresses6;

	at->count = p->at6_count ? p->at6_count : s->balancing.address6_count;
	for (uint32_t i = 0; i < at->count; i++)
		at->addresses_be[i] = tables_handle(tables, &addresses[i]);
}

/* One port of the service in one family. */
static int take_port(const struct services_writer *w, const struct dp_mesh *mesh, const struct dp_service *s, struct dp_port p,
		     enum lb_family family, struct published *all, struct tables_port *port, struct tables_addresses *at)
{
	port->index = index_of(&p, family);
	port->target_port_be =
	    p.last || (s->port_count > MANY_PORTS && p.target == p.published && !p.at_count && !p.at6_count) ? 0 : htons(p.target);
	if (family == LB_FAMILY_IPV6)
		take_addresses6(w->tables, s, &p, at);
	else
		take_addresses(all, s, &p, at);
	note_frontends(all, port->index, at);
	if (family == LB_FAMILY_IPV6)
		return compiled_port6(w->compiled, w->tables, mesh, s, &p, &port->access);
	return compiled_port(w->compiled, w->tables, mesh, s, &p, &port->access);
}

/* The director does the balancing. The port's tables need only the rate limit, and a hash for the tasks beside the servers. */
static void take_pool(struct tables_service *service, const struct dp_service *s, uint16_t pool)
{
	bool has_server = false;

	for (uint32_t i = 0; s->backend_count && i < s->server_count; i++)
		has_server |= s->servers[i].state == LB_SERVER_ACTIVE && s->servers[i].weight;
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (service->backends[i].weight && !service->backends[i].down)
			service->task_share = has_server ? s->task_share : BALANCING_SHARE_ALL;
	service->pool = pool;
	service->flags = LB_PORT_SERVERS;
	service->ring_size = 0;
	service->balancing = mesh_parts_beside_servers(s);
}

/* If no other backend is left, the verdict is more likely wrong than useful. */
static void drain_dead(const struct services_writer *w, const struct dp_service *s, struct tables_backend *backends)
{
	bool has_other = false;

	for (uint32_t i = 0; i < s->backend_count && !has_other; i++)
		has_other = backends[i].weight && !backends[i].down && !w->is_dead(w->driver, s->backends[i].vtep);
	for (uint32_t i = 0; i < s->backend_count && has_other; i++)
		if (w->is_dead(w->driver, s->backends[i].vtep))
			backends[i].weight = 0;
}

/* pool: 0 for a service without servers. One without ports has only that pool. */
static int set_service(const struct services_writer *w, const struct dp_mesh *mesh, const struct dp_service *s, uint16_t pool,
		       struct published *all, struct dp_applied *applied)
{
	const size_t port_count = dp_ports_count(s->ports, s->port_count);
	struct tables_addresses *addresses = calloc(2 * port_count + 1, sizeof(*addresses));
	struct tables_backend *backends = calloc(s->backend_count + 1, sizeof(*backends));
	struct tables_port *ports = calloc(2 * port_count + 1, sizeof(*ports));
	struct tables_service service = {
	    .name = (uint32_t)ring_name(s->name, strlen(s->name)),
	    .ports = ports,
	    .addresses = addresses,
	    .backends = backends,
	    .backend_count = s->backend_count,
	    .ring_size = s->ring_size,
	    .given = s->given,
	    .flags = s->balancing.dsr ? LB_PORT_DSR : 0,
	    .balancing = s->balancing,
	};
	uint32_t moved = 0;
	bool here = false, takes = false;
	int err = backends && ports && addresses ? 0 : -ENOMEM;

	for (uint32_t i = 0; i < s->backend_count && !err; i++) {
		const struct dp_backend *b = &s->backends[i];

		memcpy(backends[i].mac, b->mac, 6);
		backends[i].vtep_be = b->vtep.s_addr;
		backends[i].task = b->local ? w->task_of(w->tasks, b) : 0;
		backends[i].down = b->state == DP_DOWN || (b->local && !backends[i].task);
		backends[i].weight = b->state == DP_ACTIVE ? b->weight : 0;
		takes = takes || (backends[i].weight && !backends[i].down);
		here = here || (b->local && b->state != DP_DOWN);
	}
	if (!err && mesh->skips_dead_nodes && w->is_dead)
		drain_dead(w, s, backends);
	if (pool)
		take_pool(&service, s, pool);
	else if (w->steer && !here && takes) /* with an empty ring the kernel must search for open connections */
		service.flags |= LB_PORT_STEER;
	for (enum lb_family family = LB_FAMILY_IPV4; family <= LB_FAMILY_IPV6; family++) {
		for (struct port_cursor at = {0}; !err && next_port(s, &at);) {
			if (!(dp_port_families(mesh, s, &at.port) >> family & 1))
				continue;
			err =
			    take_port(w, mesh, s, at.port, family, all, &ports[service.port_count], &addresses[service.port_count]);
			service.port_count++;
		}
	}
	if (!err && service.port_count && !seen_service(w->seen, w->layout, &service))
		err = tables_set_service(w->tables, &service, &moved);
	applied->slots_moved += moved;
	applied->generations += moved != 0;
	applied->services++;
	applied->ports += (uint32_t)port_count;
	applied->backends += s->backend_count + s->server_count;
	free(addresses);
	free(backends);
	free(ports);
	return err;
}

/* The key of mesh.json's "limits" by which there would be room. */
static const char *scarcest(const struct services_writer *w)
{
	const struct tables_usage used = tables_usage(w->tables);
	const struct lb_tables *l = w->layout;

	return (double)used.backends / l->backend_count > (double)used.slots / (double)l->slot_count
		   ? "backends"
		   : "slots";
}

static int close_others(const struct services_writer *w, struct published *all, struct error *error)
{
	const uint64_t digest = ring_name(all->frontends, all->count * sizeof(all->frontends[0])) | 1;
	int err;

	if (w->published && *w->published == digest)
		return 0;
	if (w->published)
		*w->published = digest;
	err = tables_keep_ports(w->tables, all->ports);
	if (err)
		return err;
	err = tables_keep_frontends(w->tables, all->frontends, all->count);
	if (err)
		error_set(error, err, "cannot take addresses off published ports: %s",
			  err == -EMLINK ? "the tables are full" : strerror(-err));
	return err;
}

/* How many addresses the mesh's services name at each port. The caller frees the array. */
static uint32_t *count_addresses(const struct dp_mesh *mesh)
{
	uint32_t *counts = calloc(2 * LB_PORTS_MAX, sizeof(*counts));

	for (const struct dp_service *s = mesh->services; counts && s < mesh->services + mesh->service_count; s++) {
		for (struct port_cursor at = {0}; next_port(s, &at);) {
			counts[index_of(&at.port, LB_FAMILY_IPV4)] += s->balancing.address_count;
			counts[index_of(&at.port, LB_FAMILY_IPV6)] += s->balancing.address6_count;
		}
	}
	return counts;
}

/*
 * Notes those frontends of a port that the service has already. Its frontend for all addresses serves its new addresses until
 * they have their own, unless the port has no room for both. named: of count_addresses.
 */
static void note_staying(const struct services_writer *w, const struct dp_service *s, struct dp_port p, enum lb_family family,
			 const uint32_t *named, struct published *all)
{
	const uint32_t index = index_of(&p, family);
	struct tables_addresses at;

	if (family == LB_FAMILY_IPV6)
		take_addresses6(w->tables, s, &p, &at);
	else
		take_addresses(all, s, &p, &at);
	for (uint32_t i = 0; i < tables_address_count(&at); i++) {
		const struct frontend f = frontends_find(w->layout, index, tables_address(&at, i));

		if (!f.port.ring || w->layout->rings[f.port.ring].service != (uint32_t)ring_name(s->name, strlen(s->name)))
			continue;
		if (f.address_be != tables_address(&at, i) && named[index] >= LB_FRONTENDS_MAX)
			continue;
		all->frontends[all->count++] = tables_frontend_key(index, f.address_be);
		all->ports[index / 64] |= 1ULL << (index % 64);
	}
}

/* Removes what the mesh lacks before anything is added. A port that changes its service is closed in between. */
static int make_room(const struct services_writer *w, const struct dp_mesh *mesh, struct error *error)
{
	struct lb_director_tables *director = w->layout->director.director ? &w->layout->director : NULL;
	struct published *all = published_new(mesh);
	uint32_t *named = count_addresses(mesh);
	uint64_t pools[LB_POOLS_MAX / 64] = {0};
	int err;

	if (!all || !named) {
		free(named);
		free(all);
		return -ENOMEM;
	}
	memset(all->ports, 0, sizeof(all->ports));
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		const struct director_service servers = mesh_parts_pool(s);
		const uint32_t pool = director && (s->server_count || !s->backend_count) ? director_shed(director, &servers) : 0;

		pools[pool / 64] |= 1ULL << (pool % 64);
		for (struct port_cursor at = {0}; next_port(s, &at);)
			for (enum lb_family family = LB_FAMILY_IPV4; family <= LB_FAMILY_IPV6; family++)
				if (dp_port_families(mesh, s, &at.port) >> family & 1)
					note_staying(w, s, at.port, family, named, all);
	}
	err = close_others(w, all, error);
	free(named);
	free(all);
	tables_forget_access(w->tables);
	compiled_fail(w->compiled);
	if (err || !director)
		return err;
	director_keep(director, pools);
	tables_reclaim(w->tables); /* no packet still opens a flow to a removed server */
	director_free_unused(director);
	director_compact(director);
	return 0;
}

int services_set(const struct services_writer *w, const struct dp_mesh *mesh, struct dp_applied *applied,
		 struct error *error)
{
	struct published *all = published_new(mesh);
	int err = !all ? -ENOMEM : mesh->makes_room ? make_room(w, mesh, error) : 0;

	for (uint32_t i = 0; i < mesh->service_count && !err; i++) {
		const int pool = w->pool_of(w->driver, &mesh->services[i], error);

		if (pool < 0) {
			err = pool;
			break;
		}
		err = set_service(w, mesh, &mesh->services[i], (uint16_t)pool, all, applied);
		if (err == -EINVAL)
			error_set(error, err,
				  "service %s: its backends or its ring contradict themselves",
				  mesh->services[i].name);
		else if (err == -E2BIG)
			error_set(error, err,
				  "service %s: the rules on who may reach its ports do not fit into the "
				  "tables, which have %d rows for all services; name fewer addresses",
				  mesh->services[i].name, LB_ACCESS_ROWS);
		else if (err == -EMLINK)
			error_set(error, err,
				  "service %s: its addresses do not fit into the tables; publish fewer "
				  "ports at single addresses",
				  mesh->services[i].name);
		else if (err == -ENOSPC)
			error_set(
			    error, err,
			    "service %s does not fit into the tables; raise limits.%s and start "
			    "anew after: fairlead detach",
			    mesh->services[i].name, scarcest(w));
		else if (err)
			error_set(error, err, "service %s cannot be written into the tables: %s",
				  mesh->services[i].name, strerror(-err));
	}
	if (!err)
		err = close_others(w, all, error);
	if (err && w->published)
		*w->published = 0;
	if (!err)
		compiled_end(w->compiled, w->tables);
	free(all);
	return err;
}

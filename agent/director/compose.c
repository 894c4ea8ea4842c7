// SPDX-License-Identifier: BSD-2-Clause
/* From the leader's pools to a struct mesh, as static mode has one. */
#include <errno.h>

#include "agent/director/internal.h"
#include "dataplane/sync_status.h"

/* A machine that has joined again has two IDs, and is one director. */
static uint32_t add_node(struct mesh *mesh, const Fl__MeshNode *from)
{
	struct static_node *node = mesh->nodes;

	while (node < mesh->nodes + mesh->node_count && node->vtep.s_addr != from->vtep)
		node++;
	if (node == mesh->nodes + mesh->node_count)
		mesh->node_count++;
	*node = (struct static_node){.vtep.s_addr = from->vtep,
				     .addresses = (struct in_addr *)from->addresses,
				     .address_count = (uint32_t)from->n_addresses,
				     .addresses6 = {(struct in6_addr *)(void *)from->addresses6.data,
						    (uint32_t)(from->addresses6.len / sizeof(struct in6_addr))}};
	return (uint32_t)(node - mesh->nodes);
}

static bool is_in_mesh(const struct pool *pool)
{
	return pool->is_directed || pool->is_reply_only;
}

/* A node that announces the service needs its floating addresses, even without a peer. */
static bool takes_part(const struct director *d, const struct pool *pool)
{
	return pool->is_directed && (pool->file->services->balancing.announce || pool_is_copied_by(pool->told, d->node_id));
}

/* What pools_compose works on. */
struct composition {
	const struct director *director;
	const struct pool *pools;
	size_t count;
	struct mesh *mesh;
	bool is_proposal;
	bool groups_fit;          /* source_groups_fit */
	struct source_groups own; /* those whose flows this node has */
};

static bool has_flows(const struct composition *c, const struct pool *pool)
{
	return c->own.has[pool->group] || (pool->is_directed && pool_is_copied_by(pool->told, c->director->node_id));
}

/* Returns its bit in a service's sets of nodes. For a proposal, any 16 stand for those that the leader will choose. */
static uint32_t add_copier(const struct composition *c, const Fl__MeshNode *node)
{
	uint32_t index;

	if (c->is_proposal && c->mesh->node_count >= DP_SYNC_NODES_MAX && node->vtep != c->director->vtep.s_addr)
		return 0;
	index = add_node(c->mesh, node);
	return index < 32 ? 1U << index : 0;
}

/* Beside a proposal, for which all candidates count, a full team may have left the node out for no other reason. */
static bool may_differ_by_choice(const struct composition *c, const struct pool *pool)
{
	return c->is_proposal && pool->told->n_copiers == DP_SYNC_NODES_MAX;
}

static void add_to_services(const struct composition *c, const Fl__MeshNode *node)
{
	const bool is_self = !strcmp(node->id, c->director->node_id);
	const struct source_groups groups = source_groups_of(c->pools, c->count, node->id, !is_self);
	uint32_t bit = 0;

	for (const struct pool *p = c->pools; p < c->pools + c->count; p++) {
		struct static_service *s = &c->mesh->services[p->service];
		bool copies, shares, replies;

		if (!is_in_mesh(p))
			continue;
		copies = pool_is_copied_by(p->told, node->id);
		shares = groups.has[p->group] && (!copies || (is_self && p->leaves_at));
		replies = shares && c->groups_fit && !c->mesh->has_old_nodes;
		if (pool_is_directed_by(p->told, node->id) && !(copies && has_flows(c, p)))
			s->has_spares = true;
		if (shares && !c->groups_fit && !may_differ_by_choice(c, p))
			s->has_stray_source = true;
		if (!has_flows(c, p) || !(copies || replies))
			continue;
		if (!bit)
			bit = add_copier(c, node);
		if (copies)
			s->idle_nodes &= ~bit;
		if (replies)
			s->replying_nodes |= bit;
	}
}

static void add_copiers(const struct composition *c)
{
	const struct mesh_state *state = c->director->state;
	struct mesh *mesh = c->mesh;

	mesh->nodes[mesh->node_count++].vtep = c->director->vtep;
	for (size_t n = 0; n < state->nodes.count; n++)
		add_to_services(c, mesh_state_node_at(state, n));
	for (struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (mesh->node_count < 32)
			s->idle_nodes &= (1U << mesh->node_count) - 1;
		s->replying_nodes &= s->idle_nodes | s->is_leaving; /* a machine with two IDs may be both */
	}
}

/* The rules for servers that are directors too must know the other directors as well. */
static void add_spares(const struct director *d, const struct pool *pools, size_t count, struct mesh *mesh)
{
	const uint32_t copiers = mesh->node_count;

	for (size_t n = 0; n < d->state->nodes.count; n++) {
		const Fl__MeshNode *node = mesh_state_node_at(d->state, n);
		bool directs = false;

		for (const struct pool *p = pools; p < pools + count && !directs; p++)
			directs = p->is_directed && pool_is_directed_by(p->told, node->id);
		if (directs)
			add_node(mesh, node);
	}
	mesh->spare_count = mesh->node_count - copiers;
}

/* A service's use for a floating address, from the weakest to the strongest. */
enum use { USE_NONE, USE_MAYBE_AS_GATEWAY, USE_AS_SOURCE };

static enum use use_of(const struct static_service *s, struct ip_address floating)
{
	if (mesh_sources_have(s->sources, s->source_count, floating))
		return USE_AS_SOURCE;
	if (s->forward == LB_FORWARD_NAT)
		return USE_MAYBE_AS_GATEWAY;
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].forward == LB_FORWARD_NAT)
			return USE_MAYBE_AS_GATEWAY;
	return USE_NONE;
}

static bool others_have_more_use(const struct composition *c, struct ip_address floating)
{
	enum use own = USE_NONE, others = USE_NONE;

	for (const struct pool *p = c->pools; p < c->pools + c->count; p++) {
		const enum use use = p->file ? use_of(p->file->services, floating) : USE_NONE;
		enum use *strongest;

		if (use == USE_NONE)
			continue;
		strongest = takes_part(c->director, p) || c->own.has[p->group] ? &own : &others;
		if (use > *strongest)
			*strongest = use;
	}
	return others > own;
}

/* The list is the cluster's. */
static void keep_own_floating(const struct composition *c)
{
	struct mesh *mesh = c->mesh;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < mesh->floating_count; i++)
		if (!others_have_more_use(c, mesh->floating[i]))
			mesh->floating[kept++] = mesh->floating[i];
	mesh->floating_count = kept;
}

static void add_service(const struct composition *c, struct pool *pool)
{
	struct static_service *s = &c->mesh->services[c->mesh->service_count];

	pool->service = c->mesh->service_count;
	pool->is_reply_only = !pool->is_directed && c->own.has[pool->group];
	if (!is_in_mesh(pool))
		return;
	*s = *pool->file->services;
	s->is_reply_only = pool->is_reply_only;
	s->is_leaving = pool->leaves_at != 0;
	s->has_stray_source = !s->is_leaving && source_is_announced_elsewhere(c->director->state, c->pools, c->count, pool);
	s->idle_nodes = takes_part(c->director, pool) ? ~1U : ~0U; /* this node is the first */
	c->mesh->service_count++;
}

/* The leader tells the key of the copies once no node is of 9bc188d2 or older. A proposal never has it. */
static bool has_old_nodes(const struct director *d)
{
	return d->pool_count && !d->pools->told->has_sync_key;
}

int pools_compose(const struct director *d, struct pool *pools, size_t count, struct mesh *mesh)
{
	struct composition c = {.director = d, .pools = pools, .count = count, .mesh = mesh};
	const struct mesh *settings = &(const struct mesh){0};

	for (size_t i = 0; i < count; i++)
		settings = pools[i].file ?: settings;
	*mesh = *settings;
	mesh->has_key = true;
	if (count && pools[count - 1].told->sync_key.len == sizeof(mesh->sync_key))
		memcpy(mesh->sync_key, pools[count - 1].told->sync_key.data, sizeof(mesh->sync_key));
	mesh->vxlan_port = (uint16_t)d->state->vxlan_port;
	snprintf(mesh->uplink, sizeof(mesh->uplink), "%s", d->uplink);
	mesh->service_count = 0;
	mesh->services = calloc(count + 1, sizeof(*mesh->services));
	mesh->nodes = calloc(d->state->nodes.count + 1, sizeof(*mesh->nodes));
	if (!mesh->services || !mesh->nodes)
		return -ENOMEM;
	mesh->has_old_nodes = has_old_nodes(d);
	source_groups_find(pools, count, mesh);
	c.is_proposal = count && pools[count - 1].is_proposed;
	c.groups_fit = source_groups_fit(d->state, pools, count);
	if (c.groups_fit && !mesh->has_old_nodes)
		c.own = source_groups_of(pools, count, d->node_id, true);
	for (size_t i = 0; i < count; i++)
		add_service(&c, &pools[i]);
	add_copiers(&c);
	add_spares(d, pools, count, mesh);
	keep_own_floating(&c);
	return 0;
}

void pools_decompose(struct mesh *mesh)
{
	free(mesh->services);
	free(mesh->nodes);
	*mesh = (struct mesh){0};
}

// SPDX-License-Identifier: BSD-2-Clause
/*
 * Behind ECMP, services that share a floating source, directly or through others, form a group. Any of the group's nodes may
 * come to hold that source, so each needs the flows of all these services. Services with ARP form no groups, so they cannot
 * share a source, or a gateway of nat servers, unless they share their directors too.
 */
#include "agent/director/internal.h"
#include "dataplane/sync_status.h"
#include "lbtables/director/director.h"

/* The position in mesh.floating, counted from 1. 0: it is not listed. */
static uint32_t number_of(const struct mesh *settings, struct ip_address source)
{
	for (uint32_t i = 0; i < settings->floating_count; i++)
		if (ip_address_equals(settings->floating[i], source))
			return i + 1;
	return 0;
}

static void merge(uint32_t group_of[MESH_FLOATING_MAX + 1], uint32_t from, uint32_t into)
{
	for (uint32_t number = 1; from != into && number <= MESH_FLOATING_MAX; number++)
		if (group_of[number] == from)
			group_of[number] = into;
}

/* Returns the number of one of the service's floating sources, or 0. */
static uint32_t merge_sources(uint32_t group_of[MESH_FLOATING_MAX + 1], const struct mesh *settings, const struct static_service *s)
{
	uint32_t first = 0;

	if (s->balancing.announce == BALANCING_ANNOUNCE_ARP)
		return 0;
	for (uint32_t i = 0; i < s->source_count; i++) {
		const uint32_t number = number_of(settings, s->sources[i]);

		if (!first)
			first = number;
		else if (number)
			merge(group_of, group_of[number], group_of[first]);
	}
	return first;
}

void source_groups_find(struct pool *pools, size_t count, const struct mesh *settings)
{
	uint32_t group_of[MESH_FLOATING_MAX + 1];

	for (uint32_t number = 0; number <= MESH_FLOATING_MAX; number++)
		group_of[number] = number;
	for (struct pool *p = pools; p < pools + count; p++)
		p->group = p->file ? merge_sources(group_of, settings, p->file->services) : 0;
	for (struct pool *p = pools; p < pools + count; p++)
		p->group = group_of[p->group];
}

struct source_groups source_groups_of(const struct pool *pools, size_t count, const char *node_id, bool counts_left)
{
	struct source_groups groups = {0};

	for (const struct pool *p = pools; p < pools + count; p++)
		if (p->group && !groups.has[p->group] && (counts_left || !p->leaves_at))
			groups.has[p->group] = pool_is_copied_by(p->told, node_id);
	return groups;
}

static bool copies_any(const struct pool *pools, size_t count, const char *node_id)
{
	for (const struct pool *p = pools; p < pools + count; p++)
		if (p->file && pool_is_copied_by(p->told, node_id))
			return true;
	return false;
}

bool source_groups_fit(const struct mesh_state *state, const struct pool *pools, size_t count)
{
	uint32_t copiers = 0;

	for (size_t n = 0; n < state->nodes.count && copiers <= DP_SYNC_NODES_MAX; n++)
		copiers += copies_any(pools, count, mesh_state_node_at(state, n)->id);
	return copiers <= DP_SYNC_NODES_MAX;
}

static bool is_by_arp(const struct pool *pool)
{
	return pool->file && pool->file->services->balancing.announce == BALANCING_ANNOUNCE_ARP;
}

static bool announces_source_of(const struct pool *pool, const struct static_service *other)
{
	const struct static_service *s = pool->file->services;

	for (const struct ip_address *a = other->sources; a && a < other->sources + other->source_count; a++) {
		if (static_names_address(s, *a))
			return true;
		if (number_of(pool->file, *a) && mesh_sources_have(s->sources, s->source_count, *a))
			return true;
	}
	return false;
}

/* The servers' routes are not known here. */
static bool may_share_subnet(struct ip_address a, struct ip_address b)
{
	const bool ipv6 = ip_address_is6(a);
	const size_t bytes = (ipv6 ? 0 : sizeof(a.in6) - sizeof(struct in_addr)) + director_subnet_guess(ipv6) / 8;

	return !memcmp(&a.in6, &b.in6, bytes);
}

static bool has_nat_server_beside(const struct static_service *s, struct ip_address address)
{
	for (const struct static_backend *b = s->backends; b && b < s->backends + s->backend_count; b++)
		if (b->forward == LB_FORWARD_NAT && !mesh_is_name(b) && may_share_subnet(b->address, address))
			return true;
	return false;
}

/* The directors of each service with nat servers announce the floating addresses that may be gateways (compose.c). */
static bool announces_gateway_of(const struct pool *pool, const struct static_service *other)
{
	for (const struct ip_address *a = pool->file->floating; a < pool->file->floating + pool->file->floating_count; a++)
		if (has_nat_server_beside(other, *a) && has_nat_server_beside(pool->file->services, *a))
			return true;
	return false;
}

static bool announces_way_back_of(const struct pool *pool, const struct static_service *other)
{
	return is_by_arp(pool) && (announces_source_of(pool, other) || announces_gateway_of(pool, other));
}

static bool has_further_director(const struct pool *pool, const struct pool *other)
{
	if (!pool->told->is_constrained)
		return true;
	for (size_t i = 0; i < pool->told->n_directors; i++)
		if (!pool_is_directed_by(other->told, pool->told->directors[i]))
			return true;
	return false;
}

static bool leaves_node_out(const struct mesh_state *state, const struct pool *pool)
{
	for (size_t n = 0; n < state->nodes.count; n++)
		if (!pool_is_directed_by(pool->told, mesh_state_node_at(state, n)->id))
			return true;
	return false;
}

bool source_is_announced_elsewhere(const struct mesh_state *state, const struct pool *pools, size_t count, const struct pool *pool)
{
	if (!is_by_arp(pool) || !leaves_node_out(state, pool))
		return false;
	for (const struct pool *p = pools; p < pools + count; p++)
		if (announces_way_back_of(p, pool->file->services) && has_further_director(p, pool))
			return true;
	return false;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/old_sources.h"

#include "dataplane/announce/pinned.h"
#include "dataplane/clock.h"
#include "lbtables/rules/ring.h"

enum { LOOK_MS = 4000 }; /* longer than a copy of the youngest flow takes */

struct uses {
	bool is_used[LB_ANNOUNCED_MAX]; /* as old_sources.at */
	uint32_t count;
};

static void note_use(const struct old_sources *old, struct ip_address source, struct uses *uses)
{
	for (uint32_t i = 0; i < old->count; i++) {
		if (uses->is_used[i] || !ip_address_equals(old->at[i].address, source))
			continue;
		uses->is_used[i] = true;
		uses->count++;
	}
}

static bool has_pool(const uint64_t *pools, uint32_t pool)
{
	return pools[pool / 64] >> pool % 64 & 1;
}

/* Whether the word is that of a client's entry, and replies may still come. */
static bool awaits_replies(uint64_t word)
{
	if ((word & (LB_CONN_LIVE | LB_CONN_REPLY | LB_CONN_BINDING | LB_CONN_ONE_WAY)) != LB_CONN_LIVE)
		return false;
	if (word & LB_CONN_UDP)
		return true;
	return !(word & LB_CONN_RESET) && (word & LB_CONN_FINS) != LB_CONN_FINS;
}

const struct lb_server *old_sources_read_flow(const struct lb_tables *tables, const uint64_t pools[LB_POOLS_MAX / 64],
					      uint32_t index, struct director_ends *ends)
{
	const struct lb_conn conn = tables->director.conns[index];
	const struct lb_server *server = &tables->director.servers[lb_conn_server(conn.word)];

	if (!awaits_replies(conn.word) || !has_pool(pools, server->pool))
		return NULL;
	*ends = director_conn_ends(tables, index, &conn);
	return server;
}

static void find_in_flows(const struct old_sources *old, const struct lb_tables *tables, struct uses *uses)
{
	const struct lb_director_tables *t = &tables->director;

	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS && uses->count < old->count; i++) {
		struct director_ends ends;

		if (!lb_read_once(&t->tags[i / LB_CONN_WAYS]) || !old_sources_read_flow(tables, old->pools, i, &ends))
			continue;
		if (!IN6_ARE_ADDR_EQUAL(&ends.source, &ends.frontend)) /* else the flow has ended with its service's address */
			note_use(old, ip_address_of6(ends.source), uses);
	}
}

static bool is_source_of(const struct lb_director_tables *t, uint32_t pool, struct ip_address address)
{
	for (uint32_t i = 0; i < t->pools[pool].source_count; i++)
		if (ip_address_equals(ip_address_of4((struct in_addr){t->pools[pool].sources_be[i]}), address))
			return true;
	for (uint32_t i = 0; t->ipv6.pools && i < t->ipv6.pools[pool].source_count; i++)
		if (ip_address_equals(ip_address_of6(address6_unpack(t->ipv6.pools[pool].sources[i])), address))
			return true;
	return false;
}

/* May a flow from old->at[index] still appear? The first case that fits decides. */
static bool expects_flows(const struct old_sources *old, const struct lb_director_tables *t, uint32_t index)
{
	/* No reply would find it, as with an address that is on no subnet or is another machine's. */
	if (!old->has_holder[index])
		return false;
	/* A peer's own source is in no pool of this node, and the copies of its youngest flows may be under way. */
	if (old->at[index].home.s_addr && dp_now_ms() < old->removed_ms + LOOK_MS)
		return true;
	/* Until the apply is done, this node or a peer may open another one. */
	for (uint32_t pool = 1; pool < LB_POOLS_MAX; pool++)
		if (has_pool(old->pools, pool) && is_source_of(t, pool, old->at[index].address))
			return true;
	return false;
}

/* The mesh of a list also has the announced addresses among its ways in. */
static bool is_configured(const struct dp_mesh *mesh, struct ip_address address)
{
	for (uint32_t i = 0; i < mesh->via_count; i++)
		if (ip_address_equals(ip_address_of4((struct in_addr){mesh->vias[i].addr_be}), address))
			return true;
	for (uint32_t i = 0; i < mesh->via6_count; i++)
		if (IN6_ARE_ADDR_EQUAL(&mesh->vias6[i].address, &address.in6))
			return true;
	return false;
}

/* One node's own source stays where it is. The other nodes need not know which that is. */
static struct in_addr home_of(const struct lb_announced *entry, const struct dp_mesh *mesh)
{
	if (!(entry->methods & LB_ANNOUNCE_HOMED))
		return (struct in_addr){0};
	return lb_read_once32(&entry->term) ? mesh->vtep : (struct in_addr){INADDR_NONE};
}

/* They get only the room that the configured addresses leave. */
static void list_removed(struct old_sources *old, const char *pin_dir, bool ipv6, const struct announce_list *list)
{
	const struct pinned_announce pinned = pinned_announce_map(pin_dir, ipv6);
	const uint32_t room = announce_room(list->mesh.peer_count + 1) - list->count;

	for (uint32_t i = 0; pinned.table && i < pinned.table->count && old->count < room; i++) {
		const struct lb_announced *entry = &pinned.table->entries[i];
		const struct ip_address address = pinned_announce_address(pinned, i);

		if (!(entry->methods & LB_ANNOUNCE_ARP) || is_configured(&list->mesh, address))
			continue;
		old->has_holder[old->count] = announce_holder(pinned.table, entry, dp_now_ms());
		old->at[old->count++] = (struct dp_floating){address, home_of(entry, &list->mesh)};
	}
	pinned_announce_unmap(pinned);
}

static void list_pools(struct old_sources *old, const struct lb_director_tables *t, const struct dp_mesh *mesh)
{
	memset(old->pools, 0, sizeof(old->pools));
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const char *name = mesh->services[i].name;
		const uint32_t pool = director_find(t, ring_name(name, strlen(name)));

		if (pool && !mesh->services[i].is_directed_elsewhere)
			old->pools[pool / 64] |= 1ULL << pool % 64;
	}
}

static void drop_unused(struct old_sources *old, const struct lb_tables *tables)
{
	struct uses uses = {0};
	uint32_t kept = 0;

	for (uint32_t i = 0; i < old->count; i++)
		if (expects_flows(old, &tables->director, i))
			note_use(old, old->at[i].address, &uses);
	if (uses.count)
		old->looked_ms = dp_now_ms();
	find_in_flows(old, tables, &uses);
	for (uint32_t i = 0; i < old->count; i++)
		if (uses.is_used[i])
			old->at[kept++] = old->at[i];
	old->count = kept;
}

void old_sources_keep(struct old_sources *old, const struct lb_tables *tables, const char *pin_dir, struct dp_mesh *mesh)
{
	const uint32_t known = old->count;
	struct announce_list list = {0};

	old->count = 0;
	if (tables->director.director && !announce_list_make(mesh, &list)) {
		list_removed(old, pin_dir, false, &list);
		list_removed(old, pin_dir, true, &list);
	}
	announce_list_free(&list);
	if (!old->count)
		return;
	if (old->count > known && mesh->sync_port)
		old->removed_ms = dp_now_ms();
	list_pools(old, &tables->director, mesh);
	drop_unused(old, tables);
	for (uint32_t i = 0; i < mesh->floating_count; i++)
		old->floating[i] = mesh->floating[i];
	mesh->floating = old->floating;
	for (uint32_t i = 0; i < old->count && mesh->floating_count < LB_ANNOUNCED_MAX; i++) {
		old->floating[mesh->floating_count++] = old->at[i];
		mesh->ties_addresses |= !old->at[i].home.s_addr;
	}
}

bool old_sources_work(struct old_sources *old, struct xdp_maps *maps)
{
	struct uses uses = {0};

	if (!old->count || dp_now_ms() < old->looked_ms + LOOK_MS)
		return false;
	old->looked_ms = dp_now_ms();
	if (xdp_maps_wake(maps))
		uses.count = old->count;
	else
		find_in_flows(old, &maps->tables, &uses);
	xdp_maps_rest(maps);
	return uses.count < old->count;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/servers.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/kernel/view/outcomes.h"
#include "dataplane/mesh_parts.h"
#include "lbtables/copies/copies.h"
#include "lbtables/rules/ring.h"

enum {
	WORK_MS = 900, /* the caller's timer is a second */
	SWEEP_PARTS = 4,
};

static struct lb_director_tables *tables_of(struct dataplane *dp)
{
	return dp->maps.tables.director.director ? &dp->maps.tables.director : NULL;
}

static void server_added(void *context, uint32_t id)
{
	struct dataplane *dp = context;

	outcomes_clear_server(&dp->maps, id);
	if (dp->hooks.server_added)
		dp->hooks.server_added(dp->hooks.context, id);
	server_routes_add(dp, id);
}

static bool has_forward(const struct dp_mesh *mesh, enum lb_forward forward)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; i < s->server_count; i++)
			if (s->servers[i].forward == forward)
				return true;
	return false;
}

/* The filter translates the replies of local servers, so it stays until the last of their flows has ended. */
static int follow_filter(struct dataplane *dp, bool wanted, struct error *error)
{
	const struct lb_server *all = tables_of(dp)->servers;
	struct servers *s = &dp->servers;
	int err = 0;

	for (uint32_t id = 1; id < LB_SERVERS_MAX && !wanted; id++)
		wanted = all[id].state != LB_SERVER_FREE && all[id].forward == LB_FORWARD_LOCAL;
	if (wanted == s->filtered && s->uplink == dp->uplink.ifindex && !memcmp(&s->others, &dp->others, sizeof(s->others)))
		return 0;
	for (uint32_t i = 0; wanted && i <= dp->others.count && !err; i++) {
		const struct interface to = i ? dp->others.at[i - 1] : (struct interface){dp->uplink.ifindex, dp->uplink.raw};

		err = attach_tc_egress(to.ifindex, loader_program(dp, to.raw ? FL_PROGRAM_LOCAL_RAW : FL_PROGRAM_LOCAL), error);
		err = err == -ENODEV ? 0 : err;
	}
	if (err)
		return err;
	attach_remove_tc_egress(wanted ? dp->uplink.ifindex : 0, wanted ? &dp->others : &(struct interfaces){0});
	s->filtered = wanted;
	s->uplink = dp->uplink.ifindex;
	s->others = dp->others;
	return 0;
}

int servers_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	struct director_config config = {.tcp_timeout_s = mesh->tcp_timeout_s,
					 .udp_timeout_s = mesh->udp_timeout_s,
					 .has_fullnat = has_forward(mesh, LB_FORWARD_FULLNAT)};
	int err;

	if (!tables_of(dp))
		return 0;
	err = mesh_parts_check_servers(mesh, error) ?: flow_events_begin(dp, mesh, error) ?: server_routes_begin(dp, mesh);
	if (err)
		return err;
	memset(dp->servers.kept, 0, sizeof(dp->servers.kept));
	memset(dp->servers.lingering, 0, sizeof(dp->servers.lingering));
	memset(dp->servers.old_frontends.portless, 0, sizeof(dp->servers.old_frontends.portless));
	if (mesh->makes_room)
		memset(dp->servers.digests, 0, sizeof(dp->servers.digests));
	memcpy(config.mac, dp->uplink.mac, sizeof(config.mac));
	reserve_local_range(&config.local_first, &config.local_last);
	dp->servers.config = config;
	if (mesh->sync_port && !dp->sync) /* before any port is published */
		LB_SET(tables_of(dp)->director->awaits, LB_AWAITS_ALL_COPIES);
	err = old_ports_set_config(&dp->servers.old_ports, tables_of(dp), &config);
	if (err)
		return error_set(error, err, "cannot draw the flow table's secret: %s", strerror(-err));
	return has_forward(mesh, LB_FORWARD_LOCAL) ? follow_filter(dp, true, error) : 0;
}

bool servers_need_pool(struct dataplane *dp, const struct dp_service *s)
{
	return mesh_parts_needs_pool(tables_of(dp), s);
}

/* Writing a pool scans all servers of the node, so one that has not changed is left alone. */
int servers_set(struct dataplane *dp, const struct dp_service *s, struct error *error)
{
	struct lb_director_tables *t = tables_of(dp);
	const uint64_t digest = mesh_parts_pool_digest(s) + (t && t->ipv6.pools);
	int pool = t ? (int)director_find(t, ring_name(s->name, strlen(s->name))) : 0;
	const bool has_changed = !pool || dp->servers.digests[pool] != (digest ^ t->pools[pool].digest);

	if (has_changed)
		pool = mesh_parts_set_pool(t, s, server_added, dp, error);
	dp->servers.lacks_cells = pool == -ENOSPC;
	if (!t || pool <= 0)
		return pool;
	if (has_changed && (t->pools[pool].options & LB_POOL_RESETS))
		tickles_follow(&dp->servers.tickles, t);
	dp->servers.digests[pool] = digest ^ t->pools[pool].digest;
	dp->servers.kept[pool / 64] |= 1ULL << (pool % 64);
	dp->servers.lingering[pool / 64] |= (uint64_t)(s->backend_count && !s->server_count) << (pool % 64);
	dp->servers.old_frontends.portless[pool / 64] |= (uint64_t)(!s->port_count || s->is_directed_elsewhere) << (pool % 64);
	return pool;
}

bool servers_set_alone(struct dataplane *dp, const struct dp_service *services, uint32_t count)
{
	bool is_set = dp->tables && dp->has_applied && tables_of(dp) && !xdp_maps_wake_one(&dp->maps, XDP_MAP_CELLS);

	if (!is_set)
		return false;
	sync_hold_imports(dp->sync, true);
	dp->servers.routes.hop = (struct server_hop){0};
	for (uint32_t i = 0; is_set && i < count; i++) {
		const int pool = servers_set(dp, &services[i], NULL);

		is_set = pool > 0;
		if (is_set)
			server_routes_end_pool(dp, (uint32_t)pool);
	}
	sync_hold_imports(dp->sync, false);
	announcer_work(dp->announcer, false, xdp_announcing_node(dp));
	xdp_maps_rest(&dp->maps);
	return is_set;
}

static void filter_machine(struct lb_director_tables *t)
{
	struct in6_addr *addresses;
	struct ifaddrs *all;
	uint32_t room = 1, count = 0;

	if (getifaddrs(&all))
		return;
	for (const struct ifaddrs *a = all; a; a = a->ifa_next)
		room++;
	addresses = calloc(room, sizeof(*addresses));
	if (addresses) {
		for (const struct ifaddrs *a = all; a; a = a->ifa_next)
			addresses[count++] = ip_address_of_socket(a->ifa_addr).in6;
		director_filter_machine(t, addresses, count);
	}
	free(addresses);
	freeifaddrs(all);
}

void servers_adopt(struct dataplane *dp)
{
	struct lb_director_tables *t = tables_of(dp);

	if (!t || !t->director->tcp_ticks)
		return;
	director_filter_servers(t);
	filter_machine(t);
	if (!t->director->load_shift && !xdp_maps_wake_servers(&dp->maps)) /* its closed connections get their leases */
		director_sweep(t, 0, t->groups, dp_clock_ns(CLOCK_MONOTONIC_COARSE));
}

void servers_follow_sync(struct dataplane *dp, bool addresses_changed)
{
	if (addresses_changed && tables_of(dp))
		filter_machine(tables_of(dp));
	dp->servers.awaits_flows = sync_work(dp->sync, server_added, dp);
	survival_work(dp);
}

int servers_end(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	int err;

	if (!tables_of(dp))
		return 0;
	director_keep(tables_of(dp), dp->servers.kept);
	server_routes_end(dp);
	err = sync_apply(&dp->sync, (struct sync_setup){dp->pin_dir, dp->events, &dp->board, dp->flow_events.ring, dp->hooks.steer},
			 mesh, error);
	flow_events_end(dp, mesh);
	survival_apply(dp, mesh);
	if (!dp->sync)
		director_forget_peers(tables_of(dp));
	servers_follow_sync(dp, true);
	return err ?: follow_filter(dp, false, error);
}

int servers_open_flows(struct dataplane *dp, size_t imports, struct copies *copies)
{
	int result;

	if (!dp->tables || !tables_of(dp))
		return -ENODATA;
	dp->growth.conns_coming = 2 * imports;
	if (!dp->growth.failure.code)
		dp->growth.next_look_ms = 0;
	result = imports && growth_for_traffic(dp) ? 1 : xdp_maps_wake(&dp->maps);
	dp->growth.conns_coming = 0;
	sync_hold_imports(dp->sync, result >= 0);
	copies->tables = &dp->maps.tables;
	copies->server_added = server_added;
	copies->context = dp;
	return result;
}

void servers_close_flows(struct dataplane *dp)
{
	xdp_maps_rest(&dp->maps);
	sync_hold_imports(dp->sync, false);
}

static bool lacks_filter(const struct servers *s)
{
	bool lacks = !attach_has_tc_egress(s->uplink);

	for (uint32_t i = 0; i < s->others.count && !lacks; i++)
		lacks = !attach_has_tc_egress(s->others.at[i].ifindex);
	return lacks;
}

/* The servers that get no new flows. A drain counts, because it may be this node's alone. */
static uint32_t count_unusable(const struct lb_director_tables *t, const struct server_routes *routes)
{
	uint32_t count = 0;

	for (uint32_t id = 1; id < (t->server_count ?: LB_SERVERS_MAX); id++) {
		const uint8_t state = t->servers[id].state;

		if (state == LB_SERVER_DRAIN || lb_server_has_failed(state) || state == LB_SERVER_DOWN)
			count++;
		else if (state == LB_SERVER_ACTIVE)
			count += (uint32_t)(routes->unreachable[id / 64] >> id % 64 & 1);
	}
	return count;
}

bool servers_use_hairpin(struct dataplane *dp)
{
	const struct lb_director_tables *t = tables_of(dp);

	if (!t || !attach_has_tc(LB_LOOPBACK_IFINDEX) || xdp_maps_wake_servers(&dp->maps))
		return false;
	return director_has_client(t, dp->maps.tables.config->tunnel_be, LB_HAIRPIN_PORT_FIRST, LB_HAIRPIN_SLOTS);
}

bool servers_work(struct dataplane *dp, bool heard)
{
	struct lb_director_tables *t = tables_of(dp);
	struct servers *s = &dp->servers;
	const uint64_t now = dp_clock_ns(CLOCK_MONOTONIC_COARSE), now_ms = now / 1000000;
	struct director_config config;
	bool frees_ports = false;
	uint32_t part;

	if (!t || !t->director->tcp_ticks)
		return false;
	route_marks_follow(&s->marks, dp->maps.fd[XDP_MAP_ROUTE_MARKS], neighbours_route_changes(dp->neighbours), now_ms);
	server_routes_work(dp, heard);
	if (now_ms - s->swept_ms < WORK_MS)
		return false;
	s->swept_ms = now_ms;
	connection_log_work(dp->flow_events.log);
	s->unusable = count_unusable(t, &s->routes);
	part = (t->groups + SWEEP_PARTS - 1) / SWEEP_PARTS;
	if (!xdp_maps_wake_servers(&dp->maps)) {
		director_sweep(t, s->next_group, part, now);
		frees_ports = old_ports_work(&s->old_ports, t, part);
	}
	if (tickles_are_due(&s->tickles, t, announcer_takeovers(dp->announcer)) && !xdp_maps_wake(&dp->maps))
		tickles_send(&s->tickles, &dp->maps.tables, dp->announcer);
	if (old_frontends_are_due(&s->old_frontends, now_ms) && !xdp_maps_wake(&dp->maps))
		old_frontends_end_flows(&s->old_frontends, &dp->maps.tables, s->next_group, part);
	xdp_maps_rest(&dp->maps);
	s->next_group = (s->next_group + part) % t->groups;
	sync_hold_imports(dp->sync, true);
	director_collect(t, now);
	sync_hold_imports(dp->sync, false);
	if (frees_ports || old_sources_work(&s->old_sources, &dp->maps))
		return !programs_are_detached(dp);
	for (uint32_t pool = 1; pool < LB_POOLS_MAX; pool++)
		if (s->lingering[pool / 64] >> (pool % 64) & 1 && !director_has_servers(t, pool))
			return !programs_are_detached(dp);
	reserve_local_range(&config.local_first, &config.local_last);
	if (dp->routing.lacks_link || sync_is_idle(dp->sync) ||
	    (s->config.has_fullnat && (config.local_first != s->config.local_first || config.local_last != s->config.local_last)))
		return !programs_are_detached(dp);
	if (!s->filtered || !lacks_filter(s) || programs_are_detached(dp))
		return false;
	s->uplink = 0;
	return true;
}

void servers_reserve(const struct lb_director_tables *t, uint64_t ports[RESERVE_WORDS])
{
	const struct lb_director *d = t->director;

	for (uint32_t i = 0; d && d->reserves && i < d->shared_count; i++)
		ports[(d->shared_first + i) / 64] |= 1ULL << ((d->shared_first + i) % 64);
	for (uint32_t i = 0; d && t->state && i < RESERVE_WORDS; i++)
		ports[i] |= t->state->node_ports.old[i];
}

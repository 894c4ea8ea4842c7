// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/servers.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/kernel/view/outcomes.h"
#include "dataplane/mesh_parts.h"
#include "lbtables/director/ends.h"

enum {
	WORK_MS = 900,    /* the caller's timer is a second */
	ROUTES_MS = 5000, /* asking keeps the kernel's neighbour entries fresh */
	SWEEP_PARTS = 4,
	LOCAL_FIRST_DEFAULT = 32768,
	LOCAL_LAST_DEFAULT = 60999,
};

static struct lb_director_tables *tables_of(struct dataplane *dp)
{
	return dp->maps.tables.director.director ? &dp->maps.tables.director : NULL;
}

/* Remembers the last interface and next hop, which most servers share. */
struct router {
	struct dataplane *dp;
	uint32_t ifindex, mtu;
	struct in6_addr hop;
	uint8_t mac[6];
	bool resolved;
};

static uint32_t interface_mtu(const struct dataplane *dp, uint32_t ifindex)
{
	char name[IF_NAMESIZE];
	struct uplink link;

	if (ifindex == dp->uplink.ifindex)
		return dp->uplink.mtu;
	return if_indextoname(ifindex, name) && !uplink_read(name, &link) ? link.mtu : 0;
}

static uint32_t unmapped(const struct in6_addr *address)
{
	return IN6_IS_ADDR_V4MAPPED(address) ? address->s6_addr32[3] : 0;
}

/* Here and below, addresses of either family are as in ends.h. */
static int find_route(struct neighbours *n, const struct in6_addr *address, struct neighbours_route6 *route)
{
	struct neighbours_route found;
	int err;

	if (!IN6_IS_ADDR_V4MAPPED(address))
		return neighbours_route6(n, address, route);
	err = neighbours_route(n, (struct in_addr){unmapped(address)}, &found);
	*route = (struct neighbours_route6){
	    .gateway = found.gateway.s_addr ? director_mapped(found.gateway.s_addr) : in6addr_any,
	    .source = found.source.s_addr ? director_mapped(found.source.s_addr) : in6addr_any,
	    .ifindex = found.ifindex,
	    .mtu = found.mtu,
	    .local = found.local,
	};
	return err;
}

/* False: the interface has gone meanwhile. */
static bool find_hop(struct router *r, uint32_t ifindex, const struct in6_addr *hop)
{
	if (r->ifindex != ifindex) {
		r->mtu = interface_mtu(r->dp, ifindex);
		r->ifindex = r->mtu ? ifindex : 0;
		r->hop = in6addr_any;
	}
	if (r->mtu && !IN6_ARE_ADDR_EQUAL(&r->hop, hop)) {
		r->hop = *hop;
		r->resolved = ifindex == r->dp->uplink.ifindex && !r->dp->uplink.raw &&
			      !(IN6_IS_ADDR_V4MAPPED(hop)
				    ? neighbours_mac(r->dp->neighbours, (struct in_addr){unmapped(hop)}, ifindex, r->mac)
				    : neighbours_mac6(r->dp->neighbours, hop, ifindex, r->mac));
	}
	return r->mtu;
}

static void route_server(struct router *r, uint32_t id)
{
	const struct lb_director_tables *t = tables_of(r->dp);
	struct lb_server *s = &t->servers[id];
	const struct in6_addr address = director_server_address(s);
	struct director_route route = {0};
	struct neighbours_route6 found;
	const int err = find_route(r->dp->neighbours, &address, &found);
	const bool on_link = IN6_IS_ADDR_UNSPECIFIED(&found.gateway);

	if (err && err != -ENETUNREACH && err != -EHOSTUNREACH && err != -EINVAL && err != -EACCES)
		return; /* no answer, so the last one stands */
	if (s->forward == LB_FORWARD_LOCAL) {
		route = (struct director_route){.ifindex = r->dp->uplink.ifindex, .mtu = UINT16_MAX};
	} else if (!err && !found.local && !IN6_IS_ADDR_UNSPECIFIED(&found.source) && (s->forward != LB_FORWARD_DR || on_link)) {
		if (!find_hop(r, found.ifindex, on_link ? &address : &found.gateway))
			return;
		route = (struct director_route){.ifindex = found.ifindex,
						.gateway_be = unmapped(&r->hop),
						.source_be = unmapped(&found.source),
						.mtu = found.mtu && found.mtu < r->mtu ? found.mtu : r->mtu,
						.mac = r->resolved ? r->mac : NULL};
		if (lb_server_is_ipv6(s) && t->ipv6.servers)
			director_set_route6(&t->ipv6.servers[id], &r->hop, &found.source);
	}
	director_set_route(s, &route);
}

static void route_all(struct dataplane *dp)
{
	struct lb_server *servers = tables_of(dp)->servers;
	struct router router = {.dp = dp};

	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++)
		if (servers[id].state != LB_SERVER_FREE)
			route_server(&router, id);
	dp->servers.stale = false;
	dp->servers.routed_ms = dp_clock_ns(CLOCK_MONOTONIC_COARSE) / 1000000;
}

static void server_added(void *context, uint32_t id)
{
	struct router *r = context;

	outcomes_clear_server(&r->dp->maps, id);
	if (r->dp->hooks.server_added)
		r->dp->hooks.server_added(r->dp->hooks.context, id);
	route_server(r, id);
}

static bool has_forward(const struct dp_mesh *mesh, enum lb_forward forward)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; i < s->server_count; i++)
			if (s->servers[i].forward == forward)
				return true;
	return false;
}

static void read_local_ports(struct director_config *config)
{
	FILE *file = fopen("/proc/sys/net/ipv4/ip_local_port_range", "re");
	char line[32], *rest;

	config->local_first = LOCAL_FIRST_DEFAULT;
	config->local_last = LOCAL_LAST_DEFAULT;
	if (file && fgets(line, sizeof(line), file)) {
		config->local_first = (uint16_t)strtoul(line, &rest, 10);
		config->local_last = (uint16_t)strtoul(rest, NULL, 10);
	}
	if (file)
		fclose(file);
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
	err = mesh_parts_check_servers(mesh, error);
	if (err)
		return err;
	memset(dp->servers.kept, 0, sizeof(dp->servers.kept));
	memcpy(config.mac, dp->uplink.mac, sizeof(config.mac));
	read_local_ports(&config);
	err = director_set_config(tables_of(dp), &config);
	if (err)
		return error_set(error, err, "cannot draw the flow table's secret: %s", strerror(-err));
	return has_forward(mesh, LB_FORWARD_LOCAL) ? follow_filter(dp, true, error) : 0;
}

bool servers_need_pool(struct dataplane *dp, const struct dp_service *s)
{
	return mesh_parts_needs_pool(tables_of(dp), s);
}

int servers_set(struct dataplane *dp, const struct dp_service *s, struct error *error)
{
	const int pool = mesh_parts_set_pool(tables_of(dp), s, server_added, &(struct router){.dp = dp}, error);

	dp->servers.lacks_cells = pool == -ENOSPC;
	if (pool > 0)
		dp->servers.kept[pool / 64] |= 1ULL << (pool % 64);
	return pool;
}

int servers_end(struct dataplane *dp, struct error *error)
{
	if (!tables_of(dp))
		return 0;
	director_keep(tables_of(dp), dp->servers.kept);
	return follow_filter(dp, false, error);
}

static bool lacks_filter(const struct servers *s)
{
	bool lacks = !attach_has_tc_egress(s->uplink);

	for (uint32_t i = 0; i < s->others.count && !lacks; i++)
		lacks = !attach_has_tc_egress(s->others.at[i].ifindex);
	return lacks;
}

bool servers_work(struct dataplane *dp, bool heard)
{
	struct lb_director_tables *t = tables_of(dp);
	struct servers *s = &dp->servers;
	const uint64_t now = dp_clock_ns(CLOCK_MONOTONIC_COARSE), now_ms = now / 1000000;
	uint32_t part;

	s->stale |= heard;
	if (!t || !t->director->tcp_ticks || now_ms - s->swept_ms < WORK_MS)
		return false;
	s->swept_ms = now_ms;
	if (s->stale || now_ms - s->routed_ms >= ROUTES_MS)
		route_all(dp);
	part = (t->groups + SWEEP_PARTS - 1) / SWEEP_PARTS;
	if (!xdp_maps_wake_servers(&dp->maps))
		director_sweep(t, s->next_group, part, now);
	xdp_maps_rest(&dp->maps);
	s->next_group = (s->next_group + part) % t->groups;
	director_collect(t, now);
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
}

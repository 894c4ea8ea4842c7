// SPDX-License-Identifier: BSD-2-Clause
/* The rules about servers. Each rule names a few servers, and counts the others. */
#include <string.h>

#include "agent/show/doctor/findings.h"
#include "agent/supervisor/ways/way.h"

#define PORTS_NEARLY_USED 0.8

enum { STALLED_MIN = 3 };

static bool lacks_route(const struct facts *f, const struct server_row *row)
{
	(void)f;
	return strcmp(row->state, "no-route") == 0 || (strcmp(row->state, "failed") == 0 && !row->entry.ifindex);
}

static void say_route(json_t *all, const struct facts *f, const struct server_row *row)
{
	(void)f;
	if (row->entry.forward == LB_FORWARD_DR)
		findings_add(
		    all, FINDING_FAULT, "server-route",
		    "%s: server %s is on no link of this node, which dr requires; use \"forward\": \"ipip\" or \"fullnat\"",
		    row->service, row->name);
	else
		findings_add(all, FINDING_FAULT, "server-route", "%s: there is no route to server %s", row->service, row->name);
	findings_cure(all, "ip route get %s", ip_address_text(row->real).text);
}

static bool has_failed(const struct facts *f, const struct server_row *row)
{
	return strcmp(row->state, "failed") == 0 && row->check && row->check->health.state == CHECK_DOWN && !lacks_route(f, row);
}

static void say_failed(json_t *all, const struct facts *f, const struct server_row *row)
{
	(void)f;
	findings_add(all, FINDING_WARNING, "health", "%s: server %s fails its check: %s", row->service, row->name,
		     row->check->health.reason);
}

static bool is_ejected(const struct facts *f, const struct server_row *row)
{
	(void)f;
	return strcmp(row->state, "ejected") == 0;
}

static void say_ejected(json_t *all, const struct facts *f, const struct server_row *row)
{
	(void)f;
	findings_add(all, FINDING_WARNING, "health",
		     "%s: server %s is ejected, because it fails connections; see that it runs, and admits the traffic's source",
		     row->service, row->name);
	findings_cure(all, "fairlead backends --service %s", row->service);
}

static bool is_throttled(const struct facts *f, const struct server_row *row)
{
	(void)f;
	return row->outlier && row->outlier->cause == OUTLIER_DROPS;
}

static void say_throttled(json_t *all, const struct facts *f, const struct server_row *row)
{
	(void)f;
	findings_add(all, FINDING_WARNING, "health",
		     "%s: server %s drops some new connections, so its weight is lowered; add servers, or give it a lower weight",
		     row->service, row->name);
	findings_cure(all, "fairlead backends --service %s", row->service);
}

static bool is_silent(const struct facts *f, const struct server_row *row)
{
	if (!row->usable || !f->handshakes || f->handshakes[row->id].is_tried)
		return false;
	return f->handshakes[row->id].stalled && !f->handshakes[row->id].answered;
}

/* Without replies to see, a port scan looks the same as a broken server. */
static void say_silent(json_t *all, const struct facts *f, const struct server_row *row)
{
	static const char *const causes[] = {
	    [LB_FORWARD_FULLNAT] = "it is off, or a firewall drops the packets",
	    [LB_FORWARD_NAT] = "nat requires that it routes its replies through this node",
	    [LB_FORWARD_LOCAL] = "this node's firewall may drop the packets",
	    [LB_FORWARD_DR] = "dr requires that it has the service's address on lo",
	    [LB_FORWARD_IPIP] = "ipip requires that it has the service's address on tunl0, and rp_filter off",
	    [LB_FORWARD_GUE] = "gue requires that it has a fou port, the service's address on tunl0, and rp_filter off",
	};
	static const char *const tunnels6[] = {
	    "ipip requires that it has the service's address, and ip6tnl0 up in mode any",
	    "gue requires that it has an IPv6 fou port, the service's address, and ip6tnl0 up in mode any",
	};
	const uint32_t forward = row->entry.forward % (LB_FORWARD_GUE + 1);
	const char *cause =
	    forward >= LB_FORWARD_IPIP && ip_address_is6(row->real) ? tunnels6[forward - LB_FORWARD_IPIP] : causes[forward];
	const bool needs_sit = forward >= LB_FORWARD_IPIP && !ip_address_is6(row->real) && f->servers.pools[row->entry.pool].ipv6;

	findings_add(all, row->entry.forward < LB_FORWARD_DR ? FINDING_FAULT : FINDING_WARNING, "replies",
		     "%s: no handshake with server %s has completed in the last minute, of %u; %s%s", row->service, row->name,
		     f->handshakes[row->id].stalled, cause, needs_sit ? "; IPv6 clients need sit0 up" : "");
	if (ip_address_is_set(f->handshakes[row->id].gateway))
		findings_cure(all, WAY_CURE_GATEWAY, ip_address_text(f->handshakes[row->id].gateway).text);
}

static bool is_any_reached(const struct facts *f, const struct server_pool *pool)
{
	for (const struct server_row *row = f->servers.rows + pool->first; row < f->servers.rows + pool->first + pool->count; row++)
		if (f->handshakes[row->id].answered)
			return true;
	return false;
}

/* Without replies to see, a probe must come from the node's own address. A scan would stall at the other servers too. */
static bool answers_only_nodes(const struct facts *f, const struct server_row *row)
{
	const struct handshake_facts *handshakes = f->handshakes ? &f->handshakes[row->id] : NULL;

	if (!row->usable || row->entry.forward < LB_FORWARD_DR || !handshakes || !handshakes->is_reached)
		return false;
	return handshakes->stalled >= STALLED_MIN && !handshakes->answered && is_any_reached(f, &f->servers.pools[row->entry.pool]);
}

static void say_only_nodes(json_t *all, const struct facts *f, const struct server_row *row)
{
	findings_add(all, FINDING_WARNING, "replies",
		     "%s: server %s answers this node, but none of its %u clients of the last minute has completed a handshake; "
		     "see that its firewall admits the clients, and that it has a route to them",
		     row->service, row->name, f->handshakes[row->id].stalled);
}

static bool lacks_ports(const struct facts *f, const struct server_row *row)
{
	(void)f;
	return row->ports_used > PORTS_NEARLY_USED;
}

static void say_ports(json_t *all, const struct facts *f, const struct server_row *row)
{
	(void)f;
	findings_add(all, FINDING_WARNING, "source-ports",
		     "%s: %.0f %% of the source ports towards server %s are in use; add addresses to the service's \"sources\"",
		     row->service, 100 * row->ports_used, row->name);
}

static const struct rule {
	bool (*applies)(const struct facts *f, const struct server_row *row);
	void (*say)(json_t *all, const struct facts *f, const struct server_row *row);
} rules[] = {{lacks_route, say_route},      {has_failed, say_failed}, {is_ejected, say_ejected},
	     {is_throttled, say_throttled}, {is_silent, say_silent},  {answers_only_nodes, say_only_nodes},
	     {lacks_ports, say_ports}};

static void judge_servers(json_t *all, const struct facts *f, const struct rule *rule)
{
	uint32_t count = 0;
	json_t *last;

	for (const struct server_row *row = f->servers.rows; row < f->servers.rows + f->servers.count; row++)
		if (rule->applies(f, row) && count++ < FINDINGS_NAMED_MAX)
			rule->say(all, f, row);
	if (count <= FINDINGS_NAMED_MAX)
		return;
	last = json_array_get(all, json_array_size(all) - 1);
	json_object_set_new(last, "message",
			    json_sprintf("%s (and %u more servers)", json_string_value(json_object_get(last, "message")),
					 count - FINDINGS_NAMED_MAX));
}

/* The tasks have replaced the servers, or only other nodes direct those. */
static bool is_left_to_tasks(const struct server_list *list, const struct server_pool *pool)
{
	const bool lists_none = !pool->count || lb_server_is_removed(list->rows[pool->first].entry.state);

	return pool->is_reply_only || (pool->has_tasks && lists_none);
}

static void judge_pools(json_t *all, const struct server_list *list)
{
	for (const struct server_pool *pool = list->pools; pool < list->pools + LB_POOLS_MAX; pool++) {
		if (!pool->ports || pool->primaries || is_left_to_tasks(list, pool))
			continue;
		findings_add(all, pool->backups ? FINDING_WARNING : FINDING_FAULT, "servers", "%s: %s", pool->service,
			     pool->backups ? "only backup servers take new connections" : "no server takes new connections");
		findings_cure(all, "fairlead backends --service %s", pool->service);
	}
}

/* Above the soft limit the kernel evicts entries after 5 s, and at the hard one it makes none. */
static void judge_neighbours(json_t *all, const struct neighbour_facts *n, int version)
{
	if (!n->max || n->next_hops <= (n->soft_max < n->max ? n->soft_max : n->max))
		return;
	findings_add(all, n->next_hops >= n->max ? FINDING_FAULT : FINDING_WARNING, "neighbours",
		     "the servers have %u next hops, but the kernel evicts neighbours above %u and holds at most %u", n->next_hops,
		     n->soft_max, n->max);
	findings_cure(all, "sysctl -w net.ipv%d.neigh.default.gc_thresh2=%u net.ipv%d.neigh.default.gc_thresh3=%u", version,
		      2 * n->next_hops, version, 4 * n->next_hops);
}

void findings_of_servers(json_t *all, const struct facts *f)
{
	const size_t before = json_array_size(all);

	if (!f->servers.count)
		return;
	judge_pools(all, &f->servers);
	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
		judge_servers(all, f, &rules[i]);
	judge_neighbours(all, &f->neighbours, 4);
	judge_neighbours(all, &f->neighbours6, 6);
	if (json_array_size(all) == before)
		findings_add(all, FINDING_OK, "servers",
			     "each service has a usable server, and no server lacks a route or fails its check");
}

// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/trace_servers.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "agent/show/servers.h"
#include "lbtables/director/lb_director_host.h"
#include "lbtables/lb_reason_text.h"

enum { SERVERS_LISTED_MAX = 16 };

static void *copy_of(const void *table, size_t bytes)
{
	void *copy = malloc(bytes);

	return copy ? memcpy(copy, table, bytes) : NULL;
}

bool trace_servers_begin(struct lb_director_tables *t)
{
	const struct lb_director_tables live = *t;

	if (!live.director)
		return true;
	t->director = copy_of(live.director, sizeof(*live.director));
	t->pools = copy_of(live.pools, LB_POOLS_MAX * sizeof(*live.pools));
	t->servers = copy_of(live.servers, LB_SERVERS_MAX * sizeof(*live.servers));
	t->loads = copy_of(live.loads, LB_SERVERS_MAX * sizeof(*live.loads));
	t->tags = copy_of(live.tags, live.groups * sizeof(*live.tags));
	/* Empty groups stay untouched, so that they take no memory. */
	t->conns = calloc((size_t)live.groups * LB_CONN_WAYS, sizeof(*live.conns));
	for (size_t group = 0; t->tags && t->conns && group < live.groups; group++)
		if (t->tags[group])
			memcpy(&t->conns[group * LB_CONN_WAYS], &live.conns[group * LB_CONN_WAYS], LB_CONN_WAYS * sizeof(*live.conns));
	return t->director && t->pools && t->servers && t->loads && t->tags && t->conns;
}

void trace_servers_end(struct lb_director_tables *t)
{
	free(t->director);
	free(t->pools);
	free(t->servers);
	free(t->loads);
	free(t->tags);
	free(t->conns);
}

void trace_servers_say(const struct show *s, uint32_t pool)
{
	const struct server_pool *p = &s->servers.pools[pool];
	char health[SERVER_HEALTH_SIZE];

	for (uint32_t i = 0; i < p->count && i < SERVERS_LISTED_MAX; i++) {
		const struct server_row *row = &s->servers.rows[p->first + i];

		show_server_health(row, health);
		printf("  server %s: %s, weight %u, %u active connections%s%s\n", row->name, row->state, row->entry.weight,
		       row->active, *health ? ", " : "", health);
	}
	if (p->count > SERVERS_LISTED_MAX)
		printf("  and %u more servers: see fairlead backends\n", p->count - SERVERS_LISTED_MAX);
}

static void say_route(const struct lb_server *server)
{
	char interface[IF_NAMESIZE] = "?";
	uint8_t mac[8];

	if_indextoname(server->ifindex, interface);
	memcpy(mac, &server->hop, sizeof(mac));
	if (server->forward == LB_FORWARD_IPIP)
		printf("  outer: %s -> %s, IPIP\n", show_ip(server->source_be), show_ip(server->addr_be));
	if (server->forward == LB_FORWARD_GUE)
		printf("  outer: %s -> %s, GUE on UDP port %u\n", show_ip(server->source_be), show_ip(server->addr_be),
		       ntohs(server->tunnel_port_be));
	printf("  route: interface %s, next hop %s%s%s, MTU %u\n", interface, show_ip(server->gateway_be),
	       server->hop & LB_HOP_UPLINK ? " at " : "", server->hop & LB_HOP_UPLINK ? show_mac(mac) : "",
	       server->path_mtu && server->path_mtu < server->mtu ? server->path_mtu : server->mtu);
}

/* The flow that the live table has for a packet of a client, and the client's binding. */
static void say_known(const struct show *s, struct lb_env *env, const uint8_t *ip)
{
	const uint32_t udp = ip[LB_IP_PROTO] == LB_PROTO_UDP ? LB_CONN_UDP : 0;
	struct lb_lookup l = {.conn = {.addrs = ((const struct lb_u64 *)(ip + LB_IP_SADDR))->v,
				       .ports = lb_load32(ip + LB_IP_MIN),
				       .word = LB_CONN_LIVE | udp}};
	const struct frontend f = frontends_find(s->tables, lb_port_index(lb_load16(ip + LB_IP_MIN + 2), udp),
						 lb_load32(ip + LB_IP_DADDR));
	const uint32_t pool = server_list_pool_of(s->tables, &f);
	const struct server_row *row;

	if (!pool)
		return;
	row = lb_conn_find(env, &l) ? server_list_find(&s->servers, lb_conn_server(l.conn.word)) : NULL;
	if (row)
		printf("  flow: %s, at server %s\n", show_server_flow_state(l.conn.word), row->name);
	else
		puts("  flow: none yet");
	lb_conn_key_binding(lb_load32(ip + LB_IP_SADDR), pool, lb_env_pool(env, pool)->prefix, &l.conn);
	row = lb_conn_find(env, &l) ? server_list_find(&s->servers, lb_conn_server(l.conn.word)) : NULL;
	if (row)
		printf("  affinity: bound to server %s\n", row->name);
}

bool trace_servers_decide(const struct show *s, struct lb_env *env, struct lb_host_frame *frame)
{
	static const char *const actions[] = {
	    [LB_DIRECT_DROP] = "drop",
	    [LB_DIRECT_TO_SERVER] = "forward to the server",
	    [LB_DIRECT_TO_CLIENT] = "forward to the client",
	    [LB_DIRECT_TO_NODE] = "deliver to the server on this node",
	    [LB_DIRECT_ICMP] = "answer by ICMP",
	    [LB_DIRECT_RESET] = "reset",
	    [LB_DIRECT_CUT] = "fragment",
	};
	const struct lb_director *director = lb_env_director(env);
	const struct server_row *row;
	struct lb_directed d = {0};
	const struct lb_conn *c = &d.flow.conn;
	int action;

	if (!director)
		return false;
	memcpy(frame->bytes + frame->head, &director->mac, 6);
	say_known(s, env, frame->bytes + frame->head + LB_AT_IP);
	action = lb_host_direct(env, frame, &d);
	if (action == LB_DIRECT_SKIP)
		return false;
	if (action == LB_DIRECT_LEAVE) {
		puts("verdict: pass to the kernel");
		return true;
	}
	printf("verdict: %s (%s: %s)\n", actions[action], lb_reason_name(d.reason), lb_reason_help(d.reason));
	if (action == LB_DIRECT_ICMP && d.icmp_mtu)
		printf("  type %u code %u (fragmentation needed, MTU %u)\n", d.icmp_type, d.icmp_code, d.icmp_mtu);
	else if (action == LB_DIRECT_ICMP)
		printf("  type %u code %u\n", d.icmp_type, d.icmp_code);
	row = server_list_find(&s->servers, lb_conn_server(c->word));
	if (!row || (action != LB_DIRECT_TO_SERVER && action != LB_DIRECT_TO_CLIENT && action != LB_DIRECT_TO_NODE))
		return true;
	printf("  server %s by %s, as %s:%u -> %s:%u\n", row->name, director_forward_name(row->entry.forward),
	       show_ip((uint32_t)c->to_addrs), ntohs((uint16_t)c->to_ports), show_ip((uint32_t)(c->to_addrs >> 32)),
	       ntohs((uint16_t)(c->to_ports >> 16)));
	if (action == LB_DIRECT_TO_SERVER)
		say_route(&row->entry);
	return true;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/trace_servers.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "agent/show/servers.h"
#include "lbtables/director/lb_director_host6.h"
#include "lbtables/write/address6.h"
#include "lbtables/lb_reason_text.h"

enum { SERVERS_LISTED_MAX = 16 };

static void say_retries(const struct show *s, uint32_t pool)
{
	const struct server_pool *p = &s->servers.pools[pool];
	const uint32_t retries = lb_pool_retries(&s->tables->director.pools[pool]);
	bool sees_replies = false;

	for (uint32_t i = 0; i < p->count; i++)
		sees_replies |= s->servers.rows[p->first + i].entry.forward < LB_FORWARD_DR;
	if (!p->tcp || !sees_replies)
		return;
	if (retries)
		fprintf(s->out, "  retries: up to %u, if a server refuses or ignores the SYN\n", retries);
	else
		fputs("  retries: off\n", s->out);
}

void trace_servers_say(const struct show *s, uint32_t pool)
{
	const struct server_pool *p = &s->servers.pools[pool];
	char health[SERVER_HEALTH_SIZE];

	for (uint32_t i = 0; i < p->count && i < SERVERS_LISTED_MAX; i++) {
		const struct server_row *row = &s->servers.rows[p->first + i];

		show_server_health(row, health);
		fprintf(s->out, "  server %s: %s, weight %u, %u active connections%s%s\n", row->name, row->state, row->entry.weight,
			row->active, *health ? ", " : "", health);
	}
	if (p->count > SERVERS_LISTED_MAX)
		fprintf(s->out, "  and %u more servers: see fairlead backends\n", p->count - SERVERS_LISTED_MAX);
	say_retries(s, pool);
}

static void say_route(const struct show *s, const struct server_row *row)
{
	const struct ip_address_text from = ip_address_text(row->source), to = ip_address_text(row->real);
	const struct lb_server *server = &row->entry;
	char interface[IF_NAMESIZE] = "?";
	uint8_t mac[8];

	if_indextoname(server->ifindex, interface);
	memcpy(mac, &server->hop, sizeof(mac));
	if (server->forward == LB_FORWARD_IPIP)
		fprintf(s->out, "  outer: %s -> %s, IPIP\n", from.text, to.text);
	if (server->forward == LB_FORWARD_GUE)
		fprintf(s->out, "  outer: %s -> %s, GUE on UDP port %u\n", from.text, to.text, ntohs(server->tunnel_port_be));
	fprintf(s->out, "  route: interface %s, next hop %s%s%s, MTU %u\n", interface, ip_address_text(row->gateway).text,
		server->hop & LB_HOP_UPLINK ? " at " : "", server->hop & LB_HOP_UPLINK ? show_mac(mac) : "",
		server->path_mtu && server->path_mtu < server->mtu ? server->path_mtu : server->mtu);
}

/* The flow that the live table has for a packet of a client, and the client's binding. */
static void say_known(const struct show *s, struct lb_env *env, struct lb_frame *frame, bool ipv6)
{
	const struct server_row *row;
	struct lb_directed d = {0};
	struct frontend f;
	struct lb_ip p;
	uint32_t pool;

	if ((ipv6 && !lb_parse6(env, frame, LB_ETH_LEN, false)) || !lb_direct6_parse(env, frame, LB_ETH_LEN, ipv6, &p))
		return;
	if (ipv6) {
		env->directed6->flow.client = env->packet6.client;
		p.saddr_be = lb_conn_name(lb_env_director(env), env->packet6.client);
		p.daddr_be = env->packet6.handle_be;
	}
	f = frontends_find(s->tables, (ipv6 ? lb_port_index6 : lb_port_index)(p.dport_be, p.proto == LB_PROTO_UDP), p.daddr_be);
	pool = server_list_pool_of(s->tables, &f);
	if (!pool)
		return;
	lb_direct_key(&d, &p, p.addrs, 0);
	row = lb_conn_find(env, &d.flow) ? server_list_find(&s->servers, lb_conn_server(d.flow.conn.word)) : NULL;
	if (row)
		fprintf(s->out, "  flow: %s, at server %s\n", show_server_flow_state(d.flow.conn.word), row->name);
	else
		fputs("  flow: none yet\n", s->out);
	lb_conn_key_bound(env, p.saddr_be, pool, lb_env_pool(env, pool), &d.flow.conn);
	row = lb_conn_find(env, &d.flow) ? server_list_find(&s->servers, lb_conn_server(d.flow.conn.word)) : NULL;
	if (row)
		fprintf(s->out, "  affinity: bound to server %s\n", row->name);
}

/* The flow has only names for IPv6 addresses, so they come from the IP header that the decision wrote. */
static struct ip_endpoint_text end_of(const uint8_t *ip, bool destination, uint32_t port_be)
{
	const struct ip_address address =
	    *ip >> 4 == 6 ? ip_address_of6(address6_unpack(lb_addr6_load(ip + (destination ? LB_IP6_DADDR : LB_IP6_SADDR))))
			  : ip_address_of4((struct in_addr){lb_load32(ip + (destination ? LB_IP_DADDR : LB_IP_SADDR))});

	return ip_endpoint_text(address, ntohs((uint16_t)port_be));
}

static void say_icmp(const struct show *s, const struct lb_directed *d, const uint8_t *frame)
{
	const uint8_t *icmp6 = lb_load16(frame + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE ? frame + LB_ETH_LEN + LB_IP6_LEN : NULL;

	fprintf(s->out, "  %stype %u code %u", icmp6 ? "ICMPv6 " : "", icmp6 ? icmp6[0] : d->icmp_type,
		icmp6 ? icmp6[LB_ICMP_CODE] : d->icmp_code);
	if (d->icmp_mtu)
		fprintf(s->out, " (%s, MTU %u)", icmp6 ? "packet too big" : "fragmentation needed", d->icmp_mtu);
	fputc('\n', s->out);
}

void trace_servers_say_flow(const struct show *s, struct dry_run *run)
{
	struct lb_frame bytes = lb_host_frame_of(&run->frame);
	const bool ipv6 = lb_is_ipv6_frame(&bytes);
	struct lb_directed6 d6 = {0};

	if (!lb_env_director(run->env))
		return;
	if (!ipv6 || lb_host_enter6(run->env, &d6))
		say_known(s, run->env, &bytes, ipv6);
	lb_host_enter6(run->env, NULL);
}

static const char *const actions[] = {
    [LB_DIRECT_LEAVE] = "pass to the kernel",
    [LB_DIRECT_DROP] = "drop",
    [LB_DIRECT_TO_SERVER] = "forward to the server",
    [LB_DIRECT_TO_CLIENT] = "forward to the client",
    [LB_DIRECT_TO_NODE] = "deliver to the server on this node",
    [LB_DIRECT_ICMP] = "answer by ICMP",
    [LB_DIRECT_RESET] = "reset",
    [LB_DIRECT_CUT] = "fragment",
    [LB_DIRECT_RELAY] = "relay to the holder",
};

/* NULL: the packet is forwarded neither to a server nor from one. */
static const struct server_row *server_of(const struct show *s, const struct dry_run *run)
{
	if (run->direct != LB_DIRECT_TO_SERVER && run->direct != LB_DIRECT_TO_CLIENT && run->direct != LB_DIRECT_TO_NODE)
		return NULL;
	return server_list_find(&s->servers, lb_conn_server(run->directed.flow.conn.word));
}

json_t *trace_servers_verdict_json(const struct show *s, const struct dry_run *run)
{
	const struct server_row *row = server_of(s, run);
	const char *counter = run->direct == LB_DIRECT_LEAVE ? NULL : lb_reason_name(run->directed.reason);

	return json_pack("{ss ss? ss?}", "action", actions[run->direct], "counter", counter, "server", row ? row->name : NULL);
}

void trace_servers_say_verdict(const struct show *s, const struct dry_run *run)
{
	const struct lb_host_frame *frame = &run->frame;
	const struct lb_directed d = run->directed;
	const struct lb_conn *c = &d.flow.conn;
	const int action = run->direct;
	const struct server_row *row;
	const uint8_t *ip;

	if (action == LB_DIRECT_LEAVE) {
		fputs("verdict: pass to the kernel\n", s->out);
		return;
	}
	fprintf(s->out, "verdict: %s (%s: %s)\n", actions[action], lb_reason_name(d.reason), lb_reason_help(d.reason));
	if (action == LB_DIRECT_ICMP)
		say_icmp(s, &d, frame->bytes + frame->head);
	row = server_of(s, run);
	if (!row)
		return;
	ip = frame->bytes + frame->head + LB_ETH_LEN + (action == LB_DIRECT_TO_SERVER ? lb_server_headers(&row->entry) : 0);
	fprintf(s->out, "  server %s by %s, as %s -> %s\n", row->name, director_forward_name(row->entry.forward),
		end_of(ip, false, c->to_ports).text, end_of(ip, true, c->to_ports >> 16).text);
	if (action != LB_DIRECT_TO_CLIENT && d.pick.is_retry)
		fputs("  retry: the flow's server has refused or ignored this handshake, so the SYN is scheduled anew\n", s->out);
	if (action == LB_DIRECT_TO_SERVER)
		say_route(s, row);
}

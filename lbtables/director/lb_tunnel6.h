/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_TUNNEL6_H
#define FL_LBTABLES_DIRECTOR_LB_TUNNEL6_H
/* The tunnels to servers with IPv6 inside or outside (RFC 4213, RFC 2473): their headers, and the errors about them. */
#include "lbtables/director/lb_direct_write.h"
#include "lbtables/packet/lb_translate.h"

/* The outer headers as this CPU's front, after lb_direct6_write. 0: the packet is to be dropped. */
lb_cold int lb_tunnel6_front(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_server *server =
	    env && d ? lb_env_server(env, lb_conn_server(d->flow.conn.word)) : (const struct lb_server *)0;
	const struct lb_server6 *route =
	    server ? lb_env_server6(env, lb_conn_server(d->flow.conn.word)) : (const struct lb_server6 *)0;
	struct lb_packet6 *p6 = route ? lb_packet6(env) : (struct lb_packet6 *)0;
	uint8_t inner, proto, *ip, *udp;
	uint32_t headers;

	if (!server || !route || !p6)
		return 0;
	headers = lb_server_headers(server);
	lb_front_translates(&p6->front, headers, 0, 0, false, 0);
	if (!headers)
		return 1;
	inner = d->flow.conn.word & LB_CONN_CLIENT6 ? LB_PROTO_IPV6 : LB_PROTO_IPIP;
	proto = server->forward == LB_FORWARD_GUE ? (uint8_t)LB_PROTO_UDP : inner;
	ip = p6->front.bytes;
	if (lb_server_is_ipv6(server)) {
		lb_write_ip6(ip, d->tos, d->total + headers - LB_IP6_LEN, proto, 64, lb_addr6_read(&route->source), server->addr6);
		lb_store16(ip + 2, (uint16_t)(d->flow.hash >> 32)); /* the flow label, for ECMP (RFC 6438) */
		udp = ip + LB_IP6_LEN;
	} else {
		lb_write_ip4(ip, d->tos, (uint16_t)(d->total + headers), 0, LB_IP_DF_BE, 64, proto, server->source_be,
			     server->addr_be);
		udp = ip + LB_IP_MIN;
	}
	/* Its checksum is 0 in IPv6 too (RFC 6935). */
	lb_direct_write_gue(udp, d, server);
	udp[LB_UDP_LEN + 1] = inner;
	return 1;
}

/* Writes the key of the client's packet into d->flow. It lies in the quote, behind the tunnel's headers. 0: it has no ports. */
lb_cold int lb_tunnel6_key(struct lb_env *env, struct lb_directed *d, uint32_t headers)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	struct lb_directed6 *d6 = director ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	const struct lb_config *config = d6 ? lb_env_config(env) : (const struct lb_config *)0;
	const uint8_t *inner;
	uint32_t proto, id;

	if (!director || !d6 || !config)
		return 0;
	inner = d6->quote + LB_ICMP_LEN + lb_bounded(headers, LB_GUE_LEN + LB_IP6_GROWTH);
	proto = inner[LB_IP_PROTO];
	d6->flow.client = (struct lb_addr6){0};
	d->flow.conn.addrs = ((const struct lb_u64 *)(inner + LB_IP_SADDR))->v;
	d->flow.conn.ports = lb_load32(inner + LB_IP_MIN);
	if (inner[0] != LB_IP_PLAIN) {
		if (inner[0] >> 4 != 6 || !lb_address6_find(env, config, lb_addr6_load(inner + LB_IP6_DADDR), &id))
			return false;
		d6->flow.client = lb_addr6_load(inner + LB_IP6_SADDR);
		d->flow.conn.addrs = (uint64_t)lb_handle(id) << 32 | lb_conn_name(director, d6->flow.client);
		proto = inner[LB_IP6_NEXT];
		d->flow.conn.ports = lb_load32(inner + LB_IP6_LEN);
		if (proto == LB_PROTO_FRAGMENT) {
			proto = inner[LB_IP6_LEN];
			d->flow.conn.ports = lb_load32(inner + LB_IP6_LEN + LB_FRAGMENT6_LEN);
		}
	}
	d->flow.conn.word = LB_CONN_LIVE | (proto == LB_PROTO_UDP ? LB_CONN_UDP : 0);
	return proto == LB_PROTO_UDP || proto == LB_PROTO_TCP;
}

/* As lb_direct_tunnel_error, for an ICMP message behind a plain header. ipv6: the family of the message and the tunnel. */
lb_cold int lb_tunnel6_error(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d, uint32_t ipv6)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	struct lb_directed6 *d6 = director ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	const uint32_t header = ipv6 ? LB_IP6_LEN : LB_IP_MIN;
	const uint8_t *icmp, *outer;
	uint32_t proto, headers;

	if (!director || !d6 || lb_env_read(env, hook, LB_ETH_LEN + header, d6->quote, sizeof(d6->quote)))
		return 0;
	icmp = d6->quote;
	outer = icmp + LB_ICMP_LEN;
	if (ipv6 ? icmp[0] != LB_ICMP6_TOO_BIG || lb_load16(icmp + 4)
		 : icmp[0] != LB_ICMP_UNREACHABLE || icmp[LB_ICMP_CODE] != LB_ICMP_NEEDS_FRAGMENTING)
		return 0;
	d->icmp_mtu = lb_swap16(lb_load16(icmp + LB_ICMP_MTU));
	proto = ipv6 ? outer[LB_IP6_NEXT] : outer[LB_IP_PROTO];
	headers = header + (proto == LB_PROTO_UDP ? LB_GUE_LEN - LB_IP_MIN : 0U);
	/* RFC 8201 section 4: an MTU below the minimum is discarded. */
	if ((proto != LB_PROTO_UDP && proto != LB_PROTO_IPIP && proto != LB_PROTO_IPV6) || (ipv6 && d->icmp_mtu < LB_MTU6_MIN) ||
	    !lb_tunnel6_key(env, d, headers))
		return 0;
	if (!lb_conn_find(env, &d->flow))
		return 0;
	return lb_direct_learn_mtu(
	    env, d, ipv6 ? lb_conn_name(director, lb_addr6_load(outer + LB_IP6_DADDR)) : lb_load32(outer + LB_IP_DADDR), headers);
}
#endif

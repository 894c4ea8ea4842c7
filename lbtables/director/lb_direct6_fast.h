/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECT6_FAST_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECT6_FAST_H
/*
 * lb_direct_fast.h for IPv6 without extension headers, in a flow that stays IPv6 and has no tunnel. It fills no lb_packet6, and of
 * struct lb_directed6 only the addresses. The differential test holds this to lb_direct6.
 */
#include "lbtables/director/lb_direct6_write.h"
#include "lbtables/director/lb_direct_fast.h"

enum { LB_DIRECT6_AT_L4 = LB_ETH_LEN + LB_IP6_LEN };

lb_inline uint32_t lb_direct6_fast_payload(const uint8_t *data)
{
	return lb_swap16(lb_load16(data + LB_AT_IP + LB_IP6_PAYLOAD));
}

/* As lb_direct_fast_kind, for a frame with IPv6's EtherType. */
lb_inline uint32_t lb_direct6_fast_kind(const struct lb_director *director, const struct lb_frame *frame)
{
	const uint8_t *data = frame->data, *ip = data + LB_AT_IP, *l4 = data + LB_DIRECT6_AT_L4;
	uint32_t payload;

	if (l4 + LB_TCP_MIN > frame->end || ip[0] >> 4 != 6 || ip[LB_IP6_HOPS] <= LB_TTL_PLACED)
		return 0;
	if (!LB_ENV_SKB && (((const struct lb_u64 *)data)->v ^ LB_PEEK(director->mac)) << 16)
		return 0;
	payload = lb_direct6_fast_payload(data);
	if (payload + LB_DIRECT6_AT_L4 > frame->length || payload + LB_IP6_LEN > UINT16_MAX)
		return 0;
	if (!lb_addr6_is_unicast(lb_addr6_load(ip + LB_IP6_SADDR)))
		return 0;
	if (ip[LB_IP6_NEXT] == LB_PROTO_UDP && !lb_load16(l4 + LB_UDP_CHECK))
		return 0;
	return lb_direct_fast_transport(l4, ip[LB_IP6_NEXT], (int32_t)payload);
}

/* Completes the key of a client's packet. Returns LB_DIRECT_TO_SERVER, LB_DIRECT_SKIP or LB_DIRECT_UNDECIDED. */
lb_inline int lb_direct6_fast_frontend(struct lb_env *env, const struct lb_config *config, const uint8_t *ip, struct lb_conn *key)
{
	uint32_t id;
	const struct lb_address6 *frontend = lb_address6_find(env, config, lb_addr6_load(ip + LB_IP6_DADDR), &id);
	struct lb_port port;

	if (!frontend || !(lb_read_once32(&frontend->flags) & LB_ADDRESS6_OWN))
		return LB_DIRECT_SKIP;
	key->addrs |= (uint64_t)lb_handle(id) << 32;
	port = lb_port_read(env, lb_port_index((uint16_t)(key->ports >> 16), key->word & LB_CONN_UDP), lb_handle(id));
	if (!(port.flags & LB_PORT_SERVERS))
		return LB_DIRECT_SKIP;
	return port.access ? LB_DIRECT_UNDECIDED : LB_DIRECT_TO_SERVER;
}

/* Sets d6->from and d6->to for the flow that the packet's key has found. False: it is not the packet's, or has a tunnel. */
lb_inline bool lb_direct6_fast_ends(struct lb_env *env, const uint8_t *ip, const struct lb_conn *flow, struct lb_directed6 *d6)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(flow->word));
	const struct lb_address6 *frontend;

	if (!server)
		return false;
	if (!(flow->word & LB_CONN_REPLY)) {
		d6->from = d6->flow.source;
		d6->to = server->addr6;
		return server->forward < LB_FORWARD_IPIP && server->forward != LB_FORWARD_LOCAL;
	}
	if (!lb_addr6_equal(server->addr6, lb_addr6_load(ip + LB_IP6_SADDR)))
		return false;
	if (!lb_addr6_equal(d6->found.source, lb_addr6_load(ip + LB_IP6_DADDR)))
		return false;
	frontend = lb_env_address6(env, lb_handle_id((uint32_t)flow->to_addrs));
	if (!frontend)
		return false;
	d6->from = lb_addr6_read(&frontend->addr);
	d6->to = d6->flow.client = d6->found.client;
	return true;
}

/* As lb_direct_fast, but a SYN is undecided. d6: LB_ENV_DIRECTED6. */
lb_inline int lb_direct6_fast(struct lb_env *env, const struct lb_config *config, const struct lb_director *director,
			      const struct lb_frame *frame, struct lb_directed *d, struct lb_directed6 *d6,
			      const struct lb_server **server)
{
	struct lb_fast_l4 l4 = {frame->data + LB_DIRECT6_AT_L4, frame->end, 0};
	uint32_t kind = lb_direct6_fast_kind(director, frame);
	const uint8_t *ip = frame->data + LB_AT_IP;
	struct lb_conn *flow = &d->flow.conn;

	if (!kind)
		return LB_DIRECT_UNDECIDED;
	d6->flow.client = lb_addr6_load(ip + LB_IP6_SADDR);
	flow->addrs = lb_conn_name(director, d6->flow.client);
	flow->ports = lb_load32(l4.at);
	flow->word = kind & LB_CONN_KIND;
	if (lb_may_be_from_server(director, lb_env_state(env), flow)) {
		kind |= LB_CONN_REPLY | LB_CONN_ANSWERED;
		flow->word |= LB_CONN_REPLY;
		flow->addrs |= (uint64_t)lb_conn_name(director, lb_addr6_load(ip + LB_IP6_DADDR)) << 32;
	} else {
		const int action = lb_direct6_fast_frontend(env, config, ip, flow);

		if (action != LB_DIRECT_TO_SERVER)
			return action;
		if (!(kind & LB_CONN_UDP) && (l4.at[LB_TCP_FLAGS] & LB_TCP_SYN))
			return LB_DIRECT_UNDECIDED;
	}
	if (!lb_conn_at_home(env, director, &d->flow) && !lb_direct_fast_away(env, director, &d->flow))
		return LB_DIRECT_UNDECIDED;
	if ((flow->word & LB_CONN_NOT_PLAIN) != LB_CONN_IPV6)
		return LB_DIRECT_UNDECIDED;
	if (lb_is_holders_flow(env, director, flow->word, 1) || !lb_direct6_fast_ends(env, ip, flow, d6))
		return LB_DIRECT_UNDECIDED;
	l4.length = lb_direct6_fast_payload(frame->data);
	return lb_direct_fast_found(env, frame, d, l4, kind, server);
}

/* Counts and translates that packet. Returns as lb_packet6.header_diff. */
lb_inline uint32_t lb_direct6_forward_fast(struct lb_env *env, uint8_t *data, const struct lb_directed *d,
					   const struct lb_directed6 *d6, struct lb_verdict *v)
{
	const struct lb_conn *flow = &d->flow.conn;
	const uint32_t hop_diff = (uint16_t)~LB_BE16(1);
	const struct lb_ip p = {
	    .ip = data + LB_AT_IP,
	    .check = data + LB_DIRECT6_AT_L4 + (flow->word & LB_CONN_UDP ? LB_UDP_CHECK : LB_TCP_CHECK),
	    .total = (uint16_t)(lb_direct6_fast_payload(data) + LB_IP6_LEN),
	    .proto = flow->word & LB_CONN_UDP ? LB_PROTO_UDP : LB_PROTO_TCP,
	};
	uint64_t addr_diff;

	lb_direct_count(env, d, &p, flow->word & LB_CONN_REPLY);
	p.ip[LB_IP6_HOPS]--;
	if (flow->word & LB_CONN_ONE_WAY)
		return hop_diff;
	addr_diff = lb_direct6_write_addrs(p.ip, &d6->from, &d6->to);
	lb_store32(data + LB_DIRECT6_AT_L4, flow->to_ports);
	lb_rewrite_check(&p, v, addr_diff, lb_diff32(flow->ports, flow->to_ports));
	return hop_diff + lb_fold(addr_diff);
}
#endif

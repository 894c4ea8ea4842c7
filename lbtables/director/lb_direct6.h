/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECT6_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECT6_H
/*
 * The director's decision for flows with an IPv6 client or server. It takes IPv6 frames before lb_uplink6, and the IPv4
 * frames that lb_direct hands over. LB_ENV_IPV6 and LB_ENV_DIRECTED6 hold throughout. A target takes these steps, which in
 * BPF are functions side by side:
 *
 *   lb_parse6, lb_direct6_find    or lb_direct6_resume: the flow
 *   lb_direct6_open, _opened      a new flow, a handshake or a close; between them LB_DIRECT_EDIT, and lb_parse6 again
 *   lb_direct6_route              and for a reply lb_direct6_fit with the MTU of its route
 *   lb_direct6_write.h
 *
 * Like lb_direct, it changes no packet and counts none.
 */
#include "lbtables/director/lb_tunnel6.h"

/* at: where the IP header is. An IPv6 packet has been through lb_parse6 as a request, whichever way it goes. */
lb_inline bool lb_direct6_parse(struct lb_env *env, const struct lb_frame *frame, uint32_t at, bool ipv6, struct lb_ip *p)
{
	const struct lb_packet6 *p6 = lb_packet6(env);

	if (!ipv6)
		return lb_parse_ip(p, frame->data + at, frame->end, frame->length - at) == LB_PARSED_OK &&
		       lb_parse_l4(p, frame->end) == LB_PARSED_OK;
	return lb_parse_ip6(p6, p, frame->data + at, frame->end, frame->length - at, false) == LB_PARSED_OK &&
	       lb_parse_ports6(p6, p, frame->end) == LB_PARSED_OK;
}

/* Notes what the later steps need of a packet. */
lb_inline void lb_direct6_measure(struct lb_env *env, struct lb_directed6 *d6, const struct lb_frame *frame, const struct lb_ip *p)
{
	(void)env;
	d6->ipv6 = p->ipv6;
	d6->total = p->total;
	d6->longest = lb_longest_packet(LB_ENV_SEGMENT(env), frame, p);
	d6->may_cut = lb_may_cut(p);
	d6->may_answer = !p->icmp && !p->fragment_later;
	d6->plain = d6->may_answer && !p->fragment_first;
}

/* The key has found a reply's entry. Are the whole addresses the packet's too? They become the current flow's. */
lb_cold int lb_direct6_is_from_server(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_directed6 *d6 = env && d ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	const struct lb_server *server = d6 ? lb_env_server(env, lb_conn_server(d->flow.conn.word)) : (const struct lb_server *)0;
	const struct lb_packet6 *p6 = server ? lb_packet6(env) : (const struct lb_packet6 *)0;

	if (!d6 || !server || !p6)
		return 0;
	d6->flow = d6->found;
	if (!d6->ipv6)
		return (d->flow.conn.word & LB_CONN_IPV6) == LB_CONN_CLIENT6;
	return (d->flow.conn.word & LB_CONN_SERVER6) && lb_addr6_equal(d6->flow.source, p6->frontend) &&
	       ((d->flow.conn.word & LB_CONN_LOCAL) || lb_addr6_equal(server->addr6, p6->client));
}

/* As lb_direct_reply, for fragments too. */
lb_inline int lb_direct6_reply(struct lb_env *env, const struct lb_director *director, struct lb_directed *d, const struct lb_ip *p)
{
	if (p->fragment_first)
		lb_direct_forget_fragment(env, lb_fragment_of(d, p));
	lb_direct_key(d, p, p->addrs, LB_CONN_REPLY);
	if (p->fragment_later
		? !lb_direct_find_fragment(env, lb_fragment_of(d, p)) || !(d->flow.conn.word & LB_CONN_REPLY)
		: !lb_server_filter_has(director, lb_server_filter_bit(&d->flow.conn)) || !lb_conn_find(env, &d->flow))
		return LB_DIRECT_SKIP;
	if (!lb_direct6_is_from_server(env, d))
		return LB_DIRECT_SKIP;
	if (p->ipv6 && !p->fragment_later && LB_PEEK(director->defers) && lb_is_known_reply_for_holder(env, d, 1))
		return lb_direct_to_holder(env, d, p);
	d->now = LB_ENV_TICK(env);
	return p->fragment_later ? LB_DIRECT_TO_CLIENT : lb_direct_follow(env, d, p, LB_DIRECT_TO_CLIENT);
}

/* What follows the lookup in either family. */
lb_inline int lb_direct6_found(struct lb_env *env, struct lb_directed *d, const struct lb_ip *p, int action)
{
	if (action != LB_DIRECT_TO_SERVER && action != LB_DIRECT_TO_CLIENT)
		return action;
	if (p->ttl <= 1)
		return lb_direct_drop(d, LB_REASON_DROP_TTL);
	if (p->fragment_first)
		lb_direct_note_fragment(env, lb_fragment_of(d, p));
	return action;
}

lb_cold int lb_direct6_stray(struct lb_env *env, struct lb_directed *d, uint32_t is_ours)
{
	const struct lb_director *director = env ? lb_env_director(env) : (const struct lb_director *)0;
	const struct lb_packet6 *p6 = director ? lb_packet6(env) : (const struct lb_packet6 *)0;

	return director && p6 ? lb_direct_stray(env, d, lb_conn_name(director, p6->frontend), is_ours) : LB_DIRECT_SKIP;
}

lb_cold int lb_direct6_is_reply_for_holder(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env ? lb_env_director(env) : (const struct lb_director *)0;
	const struct lb_packet6 *p6 = director ? lb_packet6(env) : (const struct lb_packet6 *)0;

	return director && p6 && lb_is_unknown_reply_for_holder(env, d, lb_conn_name(director, p6->frontend), 1);
}

/* Sets lb_directed6.hash, and returns the names of the packet's addresses. Inlined, it would need too much of the caller's
 * stack. */
lb_cold uint64_t lb_direct6_name(struct lb_env *env, uint32_t sport_be, uint32_t dport_be, uint32_t proto)
{
	const struct lb_director *director = env ? lb_env_director(env) : (const struct lb_director *)0;
	const struct lb_config *config = director ? lb_env_config(env) : (const struct lb_config *)0;
	struct lb_directed6 *d6 = config ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	const struct lb_packet6 *p6 = d6 ? lb_packet6(env) : (const struct lb_packet6 *)0;

	if (!director || !config || !d6 || !p6)
		return 0;
	d6->hash =
	    lb_flow_hash6(config->key, p6->client_fold, p6->frontend_fold, (uint16_t)sport_be, (uint16_t)dport_be, (uint8_t)proto);
	return (uint64_t)lb_conn_name(director, p6->frontend) << 32 | lb_conn_name(director, p6->client);
}

/* For an IPv6 frame. Returns enum lb_direct_action. addressed: as in lb_direct. */
lb_inline int lb_direct6_find(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_frame *frame, bool addressed,
			      struct lb_directed *d)
{
	const struct lb_director *director = lb_env_director(env);
	struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	const struct lb_packet6 *p6 = lb_packet6(env);
	struct lb_ip p = {0};
	int action;

	if (!director || !d6 || !p6 || !p6->valid || frame->data + LB_ETH_LEN > frame->end || (frame->data[0] & 1))
		return LB_DIRECT_SKIP;
	if (p6->proto == LB_PROTO_ICMP6 && p6->header == LB_IP6_LEN && addressed && lb_tunnel6_error(env, hook, d, true))
		return lb_direct_drop(d, LB_REASON_SERVER_PATH_MTU);
	if (!lb_direct6_parse(env, frame, LB_ETH_LEN, true, &p))
		return LB_DIRECT_SKIP;
	lb_direct6_measure(env, d6, frame, &p);
	p.addrs = lb_direct6_name(env, p.sport_be, p.dport_be, p.proto);
	action = addressed ? lb_direct6_reply(env, director, d, &p) : LB_DIRECT_SKIP;
	if (action != LB_DIRECT_SKIP)
		return lb_direct6_found(env, d, &p, action);
	if (p.fragment_later && addressed && lb_direct_was_relayed(env, d))
		return lb_direct_to_holder(env, d, &p);
	if (p6->own) {
		p.daddr_be = p6->handle_be;
		d6->flow = (struct lb_conn6){.client = p6->client};
		lb_direct_key(d, &p, p.addrs, 0);
		if (!p.fragment_later)
			action = lb_direct_frontend(env, director, d, &p, addressed);
		else if (addressed && lb_direct_find_fragment(env, lb_fragment_of(d, &p)))
			action = LB_DIRECT_TO_SERVER;
		if (action == LB_DIRECT_SKIP && addressed && LB_PEEK(director->defers) && lb_direct6_is_reply_for_holder(env, d))
			return lb_direct_to_holder(env, d, &p);
	}
	if (action == LB_DIRECT_SKIP && addressed && LB_PEEK(director->awaits))
		return lb_direct6_stray(env, d, lb_direct_answers_stray(env, &p, p6->own));
	return lb_direct6_found(env, d, &p, action);
}

/* Makes the flow for lb_direct_picked. */
lb_cold int lb_direct6_open_picked(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d, uint32_t picked)
{
	const struct lb_server *server = env && d ? lb_env_server(env, (uint16_t)picked) : (const struct lb_server *)0;
	const struct lb_pool *pool = server ? lb_env_pool(env, server->pool) : (const struct lb_pool *)0;

	if (!server || !pool)
		return d ? lb_direct_drop(d, LB_REASON_DROP_INTERNAL) : LB_DIRECT_DROP;
	d->pick = (struct lb_pick){.server = (uint16_t)picked, .pool = server->pool, .unlimited = !d->opening};
	d->target_port_be = (uint16_t)(picked >> 16);
	d->flow.conn.word |= LB_ONCE(pool->affinity_ticks) ? LB_CONN_BOUND : 0U;
	d->now = LB_ENV_TICK(env);
	d->repeat = LB_REPEAT_NO;
	lb_open_reset(d);
	return lb_open_picked(env, hook, d);
}

/*
 * For an IPv4 frame after LB_DIRECT_IPV6. lb_direct has applied the access rules and the rate limit, and followed a client's
 * packet. Returns LB_DIRECT_IPV6 again if there is neither a flow nor a pick: XDP then leaves the frame to tc.
 */
lb_inline int lb_direct6_resume(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_frame *frame, uint32_t picked,
				struct lb_directed *d)
{
	const struct lb_director *director = lb_env_director(env);
	struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	struct lb_ip p = {0};
	int action;

	if (!director || !d6 || frame->data + LB_AT_L4 > frame->end)
		return LB_DIRECT_LEAVE;
	if (frame->data[LB_AT_IP + LB_IP_PROTO] == LB_PROTO_ICMP && lb_direct_is_tunnel_error6(frame->data + LB_AT_IP, frame->end))
		return lb_tunnel6_error(env, hook, d, false) ? lb_direct_drop(d, LB_REASON_SERVER_PATH_MTU) : LB_DIRECT_LEAVE;
	if (!lb_direct6_parse(env, frame, LB_ETH_LEN, false, &p))
		return LB_DIRECT_LEAVE;
	lb_direct6_measure(env, d6, frame, &p);
	d6->unsummed = p.check && p.proto == LB_PROTO_UDP && !lb_load16(p.check);
	action = picked ? LB_DIRECT_SKIP : lb_direct6_reply(env, director, d, &p);
	if (action != LB_DIRECT_SKIP)
		return lb_direct6_found(env, d, &p, action);
	d6->flow.client = (struct lb_addr6){0};
	lb_direct_key(d, &p, p.addrs, 0);
	d->reason = LB_REASON_DROP_FLOW_RACE;
	if (p.fragment_later ? lb_direct_find_fragment(env, lb_fragment_of(d, &p)) : lb_conn_find(env, &d->flow))
		return (d->flow.conn.word & (LB_CONN_IPV6 | LB_CONN_REPLY)) == LB_CONN_SERVER6
			   ? lb_direct6_found(env, d, &p, LB_DIRECT_TO_SERVER)
			   : LB_DIRECT_IPV6;
	if (!picked)
		return LB_DIRECT_IPV6;
	d->opening = lb_is_opening(&p);
	d->state = lb_direct_state(p.tcp_flags, 0);
	lb_segment_locate(&d->segment, &p);
	return LB_DIRECT_OPEN;
}

/* As lb_direct_decide, after either. picked: 0 after lb_direct6_find. */
lb_inline int lb_direct6_open(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d, int action, uint32_t picked)
{
	return picked ? lb_direct6_open_picked(env, hook, d, picked) : lb_direct_decide(env, hook, d, action);
}

/* Takes its result. */
lb_inline int lb_direct6_opened(struct lb_env *env, const struct lb_frame *frame, bool ipv6, struct lb_directed *d, int action)
{
	struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	struct lb_ip p = {0};

	if ((action != LB_DIRECT_TO_SERVER && action != LB_DIRECT_TO_CLIENT) || !d6 ||
	    !lb_direct6_parse(env, frame, LB_ETH_LEN, ipv6, &p))
		return action;
	lb_direct6_measure(env, d6, frame, &p);
	p.addrs = d->flow.conn.addrs;
	return lb_direct6_found(env, d, &p, action);
}

/* As lb_direct_local_reply, for an IPv6 packet at that offset. lb_direct6_route follows. */
lb_inline int lb_direct6_local_reply(struct lb_env *env, const struct lb_frame *frame, uint32_t at, bool forwarded,
				     struct lb_directed *d, int opened)
{
	const struct lb_director *director = lb_env_director(env);
	struct lb_directed6 *d6 = LB_ENV_DIRECTED6(env);
	const struct lb_packet6 *p6 = lb_packet6(env);
	struct lb_ip p = {0};
	int action = opened;

	if (!director || !d6 || !p6 || !lb_direct6_parse(env, frame, at, true, &p))
		return LB_DIRECT_SKIP;
	d6->ipv6 = true;
	d6->total = p.total;
	p.addrs = (uint64_t)lb_conn_name(director, p6->frontend) << 32;
	if (opened == LB_DIRECT_SKIP) {
		lb_direct_key(d, &p, p.addrs, LB_CONN_REPLY);
		if (!forwarded || p.fragment_later || lb_direct_is_from_local(env, d, lb_conn_name(director, p6->client)))
			action = lb_direct6_reply(env, director, d, &p);
	}
	return lb_direct_local_found(env, d, &p, at, action, opened);
}

/* Does the packet of this entry leave as IPv6? Inside a tunnel it keeps its family. */
lb_inline bool lb_direct6_leaves_ipv6(uint64_t word)
{
	return word & (word & (LB_CONN_REPLY | LB_CONN_ONE_WAY) ? LB_CONN_CLIENT6 : LB_CONN_SERVER6);
}

/* As lb_direct_fit. mtu: for the packet as it leaves. */
lb_inline int lb_direct6_fit(struct lb_directed *d, const struct lb_directed6 *d6, uint32_t mtu, int action)
{
	const bool is_translated_udp = d6->growth > 0 && (d->flow.conn.word & LB_CONN_UDP);
	uint32_t limit = (uint32_t)((int32_t)mtu - d6->growth);

	if (is_translated_udp && d6->may_cut && lb_translation_needs_cut(d6->longest, !d6->plain))
		limit = LB_FRAGMENT4_MAX;
	if (d6->longest <= limit)
		return action;
	if (d6->ipv6 && limit < LB_MTU6_MIN)
		limit = LB_MTU6_MIN;
	if (d6->longest <= limit)
		return lb_direct_drop(d, LB_REASON_DROP_TOO_BIG);
	action = lb_direct_icmp(d, LB_ICMP_UNREACHABLE, LB_ICMP_NEEDS_FRAGMENTING, LB_REASON_ICMP_TOO_BIG);
	if (is_translated_udp && !d6->may_cut) /* its sender will make fragments of the size that the error names */
		limit = mtu - lb_translation_growth(LB_PROTO_UDP);
	d->icmp_mtu = (uint16_t)limit;
	if (!d6->may_cut)
		return action;
	d->reason = LB_REASON_ENTRY_CUT;
	return LB_DIRECT_CUT;
}

/* For a packet that has its flow: sets the new addresses and the growth, and checks the way to a server. */
lb_cold int lb_direct6_route(struct lb_env *env, struct lb_directed *d)
{
	struct lb_directed6 *d6 = env && d ? LB_ENV_DIRECTED6(env) : (struct lb_directed6 *)0;
	const struct lb_server *server = d6 ? lb_env_server(env, lb_conn_server(d->flow.conn.word)) : (const struct lb_server *)0;
	const struct lb_address6 *frontend;
	uint64_t word;

	if (!d6 || !server)
		return d ? lb_direct_drop(d, LB_REASON_DROP_INTERNAL) : LB_DIRECT_DROP;
	word = d->flow.conn.word;
	d6->growth = d6->ipv6 && !lb_direct6_leaves_ipv6(word) ? -LB_IP6_GROWTH : 0;
	if (!d6->ipv6 && lb_direct6_leaves_ipv6(word)) {
		if (d6->unsummed) /* RFC 7915 section 4.5 */
			return lb_direct_drop(d, LB_REASON_DROP_MALFORMED);
		d6->growth = (int16_t)lb_packet_growth(!d6->plain);
	}
	if (word & LB_CONN_REPLY) {
		frontend = lb_env_address6(env, word & LB_CONN_CLIENT6 ? lb_handle_id((uint32_t)d->flow.conn.to_addrs) : 0);
		if (!frontend)
			return lb_direct_drop(d, LB_REASON_DROP_INTERNAL);
		d6->from = lb_addr6_read(&frontend->addr);
		d6->to = d6->flow.client;
		d->reason = LB_REASON_SERVER_REPLY;
		return LB_DIRECT_TO_CLIENT;
	}
	d6->from = d6->flow.source;
	d6->to = server->addr6;
	d->reason = LB_REASON_SERVER_REQUEST;
	if (server->forward == LB_FORWARD_LOCAL)
		return LB_DIRECT_TO_NODE;
	if (!LB_PEEK(server->ifindex))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_ROUTE);
	return lb_direct6_fit(d, d6, lb_server_mtu(server), LB_DIRECT_TO_SERVER);
}

/* Turns an answer to an IPv6 packet that may get none into a drop. */
lb_inline int lb_direct6_answer(struct lb_directed *d, const struct lb_directed6 *d6, int action)
{
	return action == LB_DIRECT_ICMP && d6->ipv6 && !d6->may_answer ? lb_direct_drop(d, lb_direct_unanswered(d)) : action;
}
#endif

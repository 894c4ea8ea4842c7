/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECT_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECT_H
/*
 * The director's decision, which runs before lb_uplink on a node that has servers.
 *
 * It writes nothing into the packet and counts no packet. A target that cannot carry a verdict out leaves the frame to
 * tc, which finds the same flow again. The target that sends calls lb_direct_write.h.
 */
#include "lbtables/director/lb_datagram.h"
#include "lbtables/director/lb_defer.h"
#include "lbtables/director/lb_track.h"

enum { LB_PROTO_IPIP = 4, LB_PROTO_IPV6 = 41 };

lb_inline uint32_t lb_tunnel_length(uint32_t forward)
{
	return forward == LB_FORWARD_IPIP ? LB_IPIP_LEN : forward == LB_FORWARD_GUE ? LB_GUE_LEN : 0;
}

/* The state of a flow's server, in which one that has lost its role counts as down. */
lb_cold uint32_t lb_direct_server_state(struct lb_env *env, uint64_t word)
{
	const struct lb_server *server = env ? lb_env_server(env, lb_conn_server(word)) : (const struct lb_server *)0;

	return !server || lb_direct_is_cut_off(env, word) ? (uint32_t)LB_SERVER_DOWN : LB_ONCE(server->state);
}

/*
 * Does a client's packet begin a new flow, although it has one? lb_retry.h judges the SYNs of a handshake that its client has not
 * ended. A client's reset before any answer may have ended the server's earlier handshake on the source port, so the repeated SYN
 * keeps that port.
 */
lb_inline bool lb_direct_is_over(struct lb_env *env, struct lb_directed *d, const struct lb_ip *p, uint32_t server_state)
{
	const uint64_t word = d->flow.conn.word;
	const bool keeps_port =
	    (word & (LB_CONN_CLOSING | LB_CONN_ANSWERED)) == LB_CONN_RESET && lb_conn_is_masqueraded(&d->flow.conn);

	if (word & LB_CONN_UDP)
		return !lb_server_keeps_udp(server_state);
	if (!d->opening || !p->l4)
		return false;
	if (server_state == LB_SERVER_ACTIVE && lb_doubt_outlives_syn(env, d, LB_BE32(lb_load32(p->l4 + LB_TCP_SEQ))))
		return false;
	if (lb_conn_is_half_open(word))
		return (word & LB_CONN_CLOSING) && !(word & LB_CONN_ABORTED) && !keeps_port;
	if ((word & LB_CONN_CLOSING) || server_state == LB_SERVER_DOWN)
		return true;
	return server_state > (word & LB_CONN_ANSWERED ? LB_SERVER_DRAIN : LB_SERVER_ACTIVE) &&
	       lb_conn_idle(word, d->now) >= LB_TICKS_SETTLED;
}

/* A packet for the holder. d->datagram is as the search for a reply has left it. The TTL ends a loop between two standbys. */
lb_inline int lb_direct_to_holder(struct lb_env *env, struct lb_directed *d, const struct lb_ip *p)
{
	if (p->ttl <= 1)
		return lb_direct_drop(d, LB_REASON_DROP_TTL);
	if (p->fragment_first)
		lb_direct_note_relayed(env, d);
	return lb_direct_relay(d);
}

/* A client's packet for a port with servers, with d->opening and d->ring. */
lb_inline int lb_direct_request(struct lb_env *env, const struct lb_director *director, struct lb_directed *d,
				const struct lb_ip *p, struct lb_port port)
{
	int action = LB_DIRECT_SKIP;

	d->placed = p->ttl == LB_TTL_PLACED;
	lb_open_reset(d);
	if (LB_PEEK(director->defers) && lb_is_for_holder(env, d, p->ipv6))
		return lb_is_for_kernel(env, d, p->ipv6) ? LB_DIRECT_LEAVE : lb_direct_to_holder(env, d, p);
	if (lb_conn_lookup(env, director, &d->flow)) {
		const uint32_t state = lb_direct_server_state(env, d->flow.conn.word);

		if ((d->flow.conn.word & LB_CONN_ROUTED) && lb_is_for_kernel(env, d, p->ipv6))
			return LB_DIRECT_LEAVE;
		if (!p->icmp &&
		    (lb_direct_is_over(env, d, p, state) || (p->fragment_first && lb_datagram_is_single(env, d->flow.conn.word)))) {
			if (!lb_conn_remove(env, d->flow.index, d->flow.conn.word))
				return lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
			d->last = lb_probe_last_of(director, &d->flow.conn, d->now);
		} else if (state == LB_SERVER_DOWN && !p->icmp && !d->opening) {
			d->state = LB_CONN_RESET;
			if (lb_direct_note(env, d, 0)) {
				d->state = lb_direct_state(p->tcp_flags, 0);
				return (d->state & LB_CONN_RESET) && lb_direct_is_cut_off(env, d->flow.conn.word)
					   ? LB_DIRECT_TO_SERVER
					   : lb_direct_reset(d);
			}
		} else if ((action = lb_direct_follow(env, d, p, LB_DIRECT_TO_SERVER)) == LB_DIRECT_TO_SERVER) {
			return action;
		}
	}
	if (action != LB_DIRECT_TRACK && lb_is_for_tasks(env, d, p->icmp != 0))
		return LB_DIRECT_SKIP;
	if (action != LB_DIRECT_TRACK && lb_is_for_kernel(env, d, p->ipv6))
		return LB_DIRECT_LEAVE;
	d->target_port_be = port.target_port_be;
	if (action != LB_DIRECT_TRACK && LB_PEEK(director->defers) && lb_awaits_last_copies(env, d, p->ipv6))
		return lb_direct_drop(d, LB_REASON_AWAITS_COPY);
	if (p->icmp)
		return lb_direct_drop(d, LB_REASON_DROP_ICMP_NO_FLOW);
	if (action == LB_DIRECT_TRACK)
		return action;
	d->state = lb_direct_state(p->tcp_flags, 0);
	lb_segment_locate(&d->segment, p);
	return LB_DIRECT_OPEN;
}

/* After lb_conn_find. Lowers the MTU of d->flow's server, if that is a tunnel to this address with these headers. */
lb_cold int lb_direct_learn_mtu(struct lb_env *env, struct lb_directed *d, uint32_t server_be, uint32_t headers)
{
	struct lb_server *server;
	uint32_t mtu;

	if (!env || !d)
		return 0;
	server = lb_env_server(env, lb_conn_server(d->flow.conn.word));
	if (!server || server->addr_be != server_be || lb_server_headers(server) != headers)
		return 0;
	mtu = d->icmp_mtu > LB_MTU_MIN + headers ? d->icmp_mtu - headers : LB_MTU_MIN;
	if (mtu < LB_PEEK(server->mtu) && (!LB_PEEK(server->path_mtu) || mtu < LB_PEEK(server->path_mtu))) {
		lb_write_once32(&server->path_mtu_at, (uint32_t)(lb_env_now_ns(env) >> LB_TICK_SHIFT));
		lb_fence(env); /* the sweep reads the MTU before its time */
		LB_SET(server->path_mtu, (uint16_t)mtu);
	}
	return 1;
}

/*
 * "Fragmentation needed" about a packet in the tunnel to a server. The kernel has no tunnel to note that for. The
 * quoted flow must exist, which a forger would have to guess. The client hears of the MTU with its next packet.
 */
lb_inline bool lb_direct_tunnel_error(struct lb_env *env, struct lb_directed *d, const uint8_t *ip, const uint8_t *end)
{
	const uint8_t *icmp = ip + LB_IP_MIN, *outer = icmp + LB_ICMP_LEN, *inner;
	uint32_t headers;

	if (outer + LB_IP_MIN > end || ip[0] != LB_IP_PLAIN || icmp[0] != LB_ICMP_UNREACHABLE ||
	    icmp[LB_ICMP_CODE] != LB_ICMP_NEEDS_FRAGMENTING || outer[0] != LB_IP_PLAIN ||
	    (outer[LB_IP_PROTO] != LB_PROTO_IPIP && outer[LB_IP_PROTO] != LB_PROTO_UDP))
		return false;
	headers = outer[LB_IP_PROTO] == LB_PROTO_IPIP ? LB_IPIP_LEN : LB_GUE_LEN;
	inner = outer + headers;
	if (inner + LB_IP_MIN + 4 > end || inner[0] != LB_IP_PLAIN)
		return false;
	d->flow.conn.addrs = ((const struct lb_u64 *)(inner + LB_IP_SADDR))->v;
	d->flow.conn.ports = lb_load32(inner + LB_IP_MIN);
	d->flow.conn.word = LB_CONN_LIVE | (inner[LB_IP_PROTO] == LB_PROTO_UDP ? LB_CONN_UDP : 0);
	d->icmp_mtu = lb_swap16(lb_load16(icmp + LB_ICMP_MTU));
	return lb_conn_find(env, &d->flow) && lb_direct_learn_mtu(env, d, lb_load32(outer + LB_IP_DADDR), headers);
}

/* The same about an IPv6 packet in such a tunnel. */
lb_inline bool lb_direct_is_tunnel_error6(const uint8_t *ip, const uint8_t *end)
{
	const uint8_t *icmp = ip + LB_IP_MIN, *outer = icmp + LB_ICMP_LEN;

	return outer + LB_GUE_LEN + 1 <= end && ip[0] == LB_IP_PLAIN && icmp[0] == LB_ICMP_UNREACHABLE &&
	       icmp[LB_ICMP_CODE] == LB_ICMP_NEEDS_FRAGMENTING && outer[0] == LB_IP_PLAIN &&
	       (outer[LB_IP_PROTO] == LB_PROTO_IPV6 || (outer[LB_IP_PROTO] == LB_PROTO_UDP && outer[LB_GUE_LEN] >> 4 == 6 &&
							lb_load32(outer + LB_IP_MIN + LB_UDP_LEN) == LB_PROTO_IPV6 << 8));
}

/* lb_direct6 needs nothing of *d but a new flow's server, so that in BPF it may be of another release. */
lb_inline int lb_direct_hand_over(struct lb_directed *d)
{
	d->pick.server = 0;
	return LB_DIRECT_IPV6;
}

/* After LB_DIRECT_IPV6: the target port and the server of a new flow, as one word. 0: none was picked. */
lb_inline uint32_t lb_direct_picked(const struct lb_directed *d)
{
	return d->pick.server ? (uint32_t)d->target_port_be << 16 | d->pick.server : 0;
}

/* The longest packet for a server. */
lb_inline uint32_t lb_server_mtu(const struct lb_server *server)
{
	const uint32_t path_mtu = LB_PEEK(server->path_mtu);

	return path_mtu && path_mtu < LB_PEEK(server->mtu) ? path_mtu : LB_PEEK(server->mtu);
}

/* Turns a verdict into a refusal if the packet exceeds mtu. A trailer counts only toward a server, where a tunnel may carry it. */
lb_inline int lb_direct_fit(struct lb_env *env, struct lb_directed *d, const struct lb_frame *frame, const struct lb_ip *p,
			    uint32_t mtu, int action)
{
	(void)env;
	if (frame->length <= mtu + LB_ETH_LEN || lb_longest(LB_ENV_SEGMENT(env), frame) <= mtu + LB_ETH_LEN)
		return action;
	if (p->total <= mtu)
		return action == LB_DIRECT_TO_CLIENT ? action : lb_direct_drop(d, LB_REASON_DROP_TOO_BIG);
	action = lb_direct_icmp(d, LB_ICMP_UNREACHABLE, LB_ICMP_NEEDS_FRAGMENTING, LB_REASON_ICMP_TOO_BIG);
	d->icmp_mtu = (uint16_t)mtu;
	if (!lb_may_cut(p))
		return action;
	d->reason = LB_REASON_ENTRY_CUT;
	return LB_DIRECT_CUT;
}

/* The way to d->flow's server. */
lb_inline int lb_direct_route(struct lb_env *env, struct lb_directed *d, const struct lb_frame *frame, const struct lb_ip *p)
{
	const struct lb_server *server;

	d->reason = LB_REASON_SERVER_REQUEST;
	server = lb_env_server(env, lb_conn_server(d->flow.conn.word));
	if (server && server->forward == LB_FORWARD_LOCAL)
		return LB_DIRECT_TO_NODE;
	if (!server || !LB_PEEK(server->ifindex))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_ROUTE);
	return lb_direct_fit(env, d, frame, p, lb_server_mtu(server), LB_DIRECT_TO_SERVER);
}

lb_inline void lb_direct_key(struct lb_directed *d, const struct lb_ip *p, uint64_t addrs, uint32_t kind)
{
	d->flow.conn.addrs = addrs;
	d->flow.conn.ports = (uint32_t)p->dport_be << 16 | p->sport_be;
	d->flow.conn.word = LB_CONN_LIVE | kind | (p->proto == LB_PROTO_UDP ? LB_CONN_UDP : 0);
}

/* LB_DIRECT_SKIP: it is no server's packet of a translated flow. addrs: as in the key. */
lb_inline int lb_direct_reply(struct lb_env *env, const struct lb_director *director, struct lb_directed *d, const struct lb_ip *p,
			      uint64_t addrs)
{
	if (p->fragment_first)
		lb_direct_forget_fragment(env, lb_fragment_of(d, p));
	lb_direct_key(d, p, addrs, LB_CONN_REPLY);
	if (!lb_server_filter_has(director, lb_server_filter_bit(&d->flow.conn)) || !lb_conn_lookup(env, director, &d->flow))
		return LB_DIRECT_SKIP;
	if (LB_PEEK(director->defers) && lb_is_known_reply_for_holder(env, d, 0))
		return lb_direct_to_holder(env, d, p);
	d->now = LB_ENV_TICK(env);
	return d->flow.conn.word & LB_CONN_IPV6 ? LB_DIRECT_TO_CLIENT
						: lb_direct_follow(env, d, p, LB_DIRECT_TO_CLIENT); /* else lb_direct6 does */
}

/* A client's packet for one of the node's addresses. In: the key in d->flow. */
lb_inline int lb_direct_frontend(struct lb_env *env, const struct lb_director *director, struct lb_directed *d,
				 const struct lb_ip *p, bool addressed)
{
	struct lb_port port = lb_port_read(env, lb_port_index(p->dport_be, p->proto == LB_PROTO_UDP), p->daddr_be);
	int refusal;

	if (!port.ring || !(port.flags & LB_PORT_SERVERS))
		return LB_DIRECT_SKIP;
	if (!addressed)
		return LB_DIRECT_LEAVE;
	d->flow.conn.word &= LB_CONN_LIVE | LB_CONN_UDP;
	d->opening = lb_is_opening(p);
	d->ring = port.ring;
	refusal = lb_access_keeps_out(env, &port, p->saddr_be, p->daddr_be);
	if (refusal)
		return refusal == LB_REFUSE_ADDRESS ? LB_DIRECT_LEAVE : lb_direct_drop(d, LB_REASON_DROP_ACCESS);
	if (p->ttl <= 1)
		return lb_direct_icmp(d, LB_ICMP_TIME_EXCEEDED, 0, LB_REASON_ICMP_TIME_EXCEEDED);
	d->now = LB_ENV_TICK(env);
	return lb_direct_request(env, director, d, p, port);
}

/* Is it a segment that only a connection's other end would answer? The daemon reads the answers to its probes from a socket. */
lb_inline bool lb_direct_expects_answer(const struct lb_ip *p)
{
	if (p->icmp || (p->tcp_flags & (LB_TCP_ACK | LB_TCP_RST)) != LB_TCP_ACK)
		return false;
	return lb_swap16(p->dport_be) < LB_PROBE_PORT_FIRST;
}

/*
 * For a packet that has no flow and no frontend, with its key in d->flow. After a takeover it may be a server's reply whose copy is
 * on its way. The kernel would refuse it or route it untranslated, and either resets the connection. If no copy comes, the
 * connection is lost, and no kernel tells its server at an announced address. is_ours: lb_open must do so.
 */
lb_cold int lb_direct_stray(struct lb_env *env, struct lb_directed *d, uint32_t destination_be, uint32_t is_ours)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director || !lb_may_be_reply(env, director, d, destination_be))
		return LB_DIRECT_SKIP;
	if (is_ours && lb_is_for_no_service(env, d)) {
		d->flow.conn.word |= LB_CONN_REPLY;
		d->now = LB_ENV_TICK(env);
		d->opening = d->placed = false;
		d->state = 0;
		return LB_DIRECT_OPEN;
	}
	if (LB_PEEK(director->took_over) && lb_has_just_taken_over(env, director))
		return lb_direct_drop(d, LB_REASON_AWAITS_COPY);
	return LB_DIRECT_SKIP;
}

/* is_frontend: the packet is for a frontend's address. The holder's route leads one for a floating address back to the director. */
lb_inline bool lb_direct_answers_stray(struct lb_env *env, const struct lb_ip *p, bool is_frontend)
{
	(void)env;
	return lb_direct_expects_answer(p) && !LB_ENV_HAIRPIN(env) && (is_frontend || LB_ENV_ROUTED(env));
}

/* A packet with ports, or an ICMP error that quotes some. */
lb_inline int lb_direct_ports(struct lb_env *env, const struct lb_config *config, const struct lb_director *director,
			      struct lb_directed *d, const struct lb_ip *p, bool addressed)
{
	int action = addressed ? lb_direct_reply(env, director, d, p, p->addrs) : LB_DIRECT_SKIP;
	bool is_frontend;

	if (action != LB_DIRECT_SKIP)
		return action;
	is_frontend = lb_is_own(env, config, p->daddr_be);
	if (is_frontend) {
		action = lb_direct_frontend(env, director, d, p, addressed);
		if (action == LB_DIRECT_SKIP && addressed && LB_PEEK(director->defers) &&
		    lb_is_unknown_reply_for_holder(env, d, p->daddr_be, 0))
			return lb_direct_to_holder(env, d, p);
	}
	if (action != LB_DIRECT_SKIP || !addressed || !LB_PEEK(director->awaits))
		return action;
	action = lb_direct_stray(env, d, p->daddr_be, lb_direct_answers_stray(env, p, is_frontend));
	if (action == LB_DIRECT_SKIP)
		return LB_DIRECT_SKIP;
	return action == LB_DIRECT_OPEN ? LB_DIRECT_OPEN : LB_DIRECT_DROP; /* the verifier must know that it is not forwarded */
}

/* What follows the lookup, or lb_open. */
lb_inline int lb_direct_found(struct lb_env *env, const struct lb_frame *frame, const struct lb_ip *p, struct lb_directed *d,
			      int action)
{
	if (action != LB_DIRECT_TO_SERVER && action != LB_DIRECT_TO_CLIENT)
		return action;
	if (d->flow.conn.word & LB_CONN_IPV6)
		return lb_direct_hand_over(d);
	if (p->ttl <= 1)
		return lb_direct_drop(d, LB_REASON_DROP_TTL);
	if (p->fragment_first)
		lb_direct_note_fragment(env, lb_fragment_of(d, p));
	if (action == LB_DIRECT_TO_SERVER)
		return lb_direct_route(env, d, frame, p);
	d->reason = LB_REASON_SERVER_REPLY;
	return d->flow.conn.word & LB_CONN_LOCAL ? LB_DIRECT_SKIP : LB_DIRECT_TO_CLIENT;
}

/*
 * Returns enum lb_direct_action, and fills *p and *d unless that is SKIP or LEAVE. addressed: the frame has this node's
 * MAC. A switch floods frames that another node has sent to a dr server, and these must not be directed again.
 *
 * BPF calls lb_direct_decide beside it, so that their stacks do not add up, and then this again with the result as `opened`.
 * Every target does so after LB_DIRECT_EDIT. The first call has LB_DIRECT_SKIP there.
 */
lb_inline int lb_direct_find(struct lb_env *env, const struct lb_config *config, const struct lb_director *director,
			     const struct lb_frame *frame, bool addressed, struct lb_ip *p, struct lb_directed *d, int opened)
{
	uint8_t *ip = frame->data + LB_AT_IP;
	int action;

	if (ip + LB_IP_MIN > frame->end || (frame->data[0] & 1) || lb_load16(frame->data + LB_ETH_TYPE) != LB_ETHERTYPE_IPV4_BE ||
	    lb_parse_ip(p, ip, frame->end, frame->length - LB_ETH_LEN) != LB_PARSED_OK)
		return LB_DIRECT_SKIP;
	if (p->proto == LB_PROTO_ICMP && addressed && !p->fragment_later) {
		if (lb_direct_is_tunnel_error6(ip, frame->end))
			return lb_direct_hand_over(d);
		if (lb_direct_tunnel_error(env, d, ip, frame->end))
			return lb_direct_drop(d, LB_REASON_SERVER_PATH_MTU);
	}
	if (lb_parse_l4(p, frame->end) != LB_PARSED_OK)
		return LB_DIRECT_SKIP;
	if (opened != LB_DIRECT_SKIP) {
		action = opened;
	} else if (p->fragment_later) {
		d->flow.conn.addrs = p->addrs;
		if (!addressed)
			return LB_DIRECT_SKIP;
		if (!lb_direct_find_fragment(env, lb_fragment_of(d, p)))
			return lb_direct_was_relayed(env, d) ? lb_direct_to_holder(env, d, p) : LB_DIRECT_SKIP;
		action = d->flow.conn.word & LB_CONN_REPLY ? LB_DIRECT_TO_CLIENT : LB_DIRECT_TO_SERVER;
	} else {
		action = lb_direct_ports(env, config, director, d, p, addressed);
	}
	return lb_direct_found(env, frame, p, d, action);
}

/* lb_direct_find and lb_direct_decide, for a target with stack to spare. */
lb_inline int lb_direct(struct lb_env *env, const struct lb_config *config, const struct lb_director *director,
			const struct lb_frame *frame, bool addressed, struct lb_ip *p, struct lb_directed *d)
{
	const int action = lb_direct_find(env, config, director, frame, addressed, p, d, LB_DIRECT_SKIP);

	if (!lb_direct_is_undecided(action))
		return action;
	return lb_direct_found(env, frame, p, d, lb_direct_decide(env, (LB_ENV_HOOK *)(uintptr_t)frame, d, action));
}

/*
 * A forwarded packet is a local server's only if it has that server's address: netfilter has translated it back, as for a
 * container's published port. In: the key in d->flow.
 */
lb_cold int lb_direct_is_from_local(struct lb_env *env, struct lb_directed *d, uint32_t source_be)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;
	const struct lb_server *server;

	if (!director || !lb_server_filter_has(director, lb_server_filter_bit(&d->flow.conn)) || !lb_conn_find(env, &d->flow))
		return 0;
	server = lb_env_server(env, lb_conn_server(d->flow.conn.word));
	return server && server->addr_be == source_be;
}

/* What follows its lookup in either family. A reply whose flow has ended is the kernel's own affair. */
lb_inline int lb_direct_local_found(struct lb_env *env, struct lb_directed *d, const struct lb_ip *p, uint32_t at, int action,
				    int opened)
{
	d->segment.link = (uint8_t)at;
	if (action == LB_DIRECT_DROP && opened == LB_DIRECT_SKIP && d->reason == LB_REASON_DROP_SERVER_STALE)
		return LB_DIRECT_SKIP;
	if (action != LB_DIRECT_TO_CLIENT)
		return action == LB_DIRECT_TRACK || action == LB_DIRECT_DROP ? action : LB_DIRECT_SKIP;
	if (p->fragment_first)
		lb_direct_note_fragment(env, lb_fragment_of(d, p));
	d->reason = LB_REASON_SERVER_REPLY;
	return action;
}

/*
 * A packet that the node's own kernel sends or forwards, with its IP header at that offset. LB_DIRECT_TO_CLIENT: it is a local
 * server's reply, and is to be translated. After LB_DIRECT_TRACK the target calls lb_track_reply, and this again with the result as
 * `opened`, as for lb_direct_find. Else it returns LB_DIRECT_DROP or LB_DIRECT_SKIP.
 */
lb_inline int lb_direct_local_reply(struct lb_env *env, const struct lb_director *director, const struct lb_frame *frame,
				    uint32_t at, bool forwarded, struct lb_ip *p, struct lb_directed *d, int opened)
{
	int action = opened;

	if (lb_parse_ip(p, frame->data + at, frame->end, frame->length - at) != LB_PARSED_OK ||
	    lb_parse_l4(p, frame->end) != LB_PARSED_OK)
		return LB_DIRECT_SKIP;
	if (opened == LB_DIRECT_SKIP) {
		lb_direct_key(d, p, (uint64_t)p->daddr_be << 32, LB_CONN_REPLY);
		if (p->fragment_later)
			action = lb_direct_find_fragment(env, lb_fragment_of(d, p)) ? LB_DIRECT_TO_CLIENT : LB_DIRECT_SKIP;
		else if (!forwarded || lb_direct_is_from_local(env, d, p->saddr_be))
			action = lb_direct_reply(env, director, d, p, d->flow.conn.addrs);
	}
	if (d->flow.conn.word & LB_CONN_IPV6)
		return LB_DIRECT_SKIP;
	return lb_direct_local_found(env, d, p, at, action, opened);
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_SKB_H
#define FL_BPF_DIRECTOR_SKB_H
/* How tc carries out the director's verdicts, in either family. The kernel resolves next hops. */
#include "bpf/cutter.h"
#include "bpf/director.h"
#include "bpf/wireguard.h"

enum { FL_CB_PICKED = 1 }; /* in skb->cb, for FL_IPV6_DIRECTOR: lb_direct_picked */

/* The ports and the protocol with which a request leaves. */
static __always_inline uint32_t fl_request_ports(const struct lb_directed *d, const struct lb_server *server, uint8_t *protocol)
{
	*protocol = fl_flow_protocol(&d->flow.conn);
	if (!(d->flow.conn.word & LB_CONN_ONE_WAY))
		return d->flow.conn.to_ports;
	*protocol = server->forward == LB_FORWARD_GUE     ? LB_PROTO_UDP
		    : d->flow.conn.word & LB_CONN_CLIENT6 ? LB_PROTO_IPV6
							  : LB_PROTO_IPIP;
	return server->forward == LB_FORWARD_GUE
		   ? (uint32_t)server->tunnel_port_be << 16 | lb_entropy_port_be((uint32_t)(d->flow.hash >> 32))
		   : 0;
}

/*
 * The route of a packet to an IPv4 client or server, into fl_cpu.directed.fib. Returns as bpf_fib_lookup. length and a resulting
 * MTU leave a tunnel's headers out.
 */
lb_global int fl_skb_direct_route(struct __sk_buff *skb, uint32_t length)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_server *server = FL_LOOKUP(fl_servers, lb_conn_server(s->d.flow.conn.word));
	uint32_t headers, ports;
	uint8_t protocol;
	long found;

	if (!config || !server)
		return -1;
	if (s->d.flow.conn.word & LB_CONN_REPLY)
		return (int)fl_direct_fib(skb, config, s, length);
	if (!(lb_read_once(&server->hop) & LB_HOP_ASKS)) {
		s->fib.family = 2; /* AF_INET */
		s->fib.ifindex = server->ifindex;
		s->fib.ipv4_dst = server->gateway_be;
		return BPF_FIB_LKUP_RET_SUCCESS;
	}
	headers = s->d.flow.conn.word & LB_CONN_ONE_WAY ? lb_server_headers(server) : 0;
	ports = fl_request_ports(&s->d, server, &protocol);
	found = fl_lookup_route(skb, config, &s->fib,
				headers ? (uint64_t)server->addr_be << 32 | server->source_be : s->d.flow.conn.to_addrs, ports,
				protocol, length + headers);
	s->fib.mtu_result -= (uint16_t)headers;
	return (int)found;
}

/* Sends an IPv4 packet by that route. */
static __always_inline int fl_direct_redirect(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	if (!config)
		return TC_ACT_SHOT;
	if ((config->flags & LB_CONFIG_IPSEC) && (!fl_ipsec_parse(skb, LB_OUTBOUND) || fl_ipsec_covers()))
		return fl_ipsec_drop();
	return fl_redirect_by(&FL_CPU(directed)->fib);
}

/* Is a reply for the node one that it would get by the uplink if another node held the address? Those of the hairpin are not. */
static __always_inline bool fl_direct_arrives_by_uplink(const struct lb_conn *flow)
{
	const uint32_t slot = (uint32_t)lb_swap16((uint16_t)(flow->to_ports >> 16)) - LB_HAIRPIN_PORT_FIRST;

	return slot >= LB_HAIRPIN_SLOTS && (lb_conn_options(&(struct lb_env){0}, flow->word) & LB_POOL_BY_ARP);
}

/* For a reply that has its route. A firewall would find the connection invalid after a move if it had missed the replies. */
static __always_inline bool fl_direct_returns_by_kernel(const struct fl_directed *s)
{
	return (s->d.flow.conn.word & LB_CONN_ROUTED) && fl_is_inner(s->fib.ifindex, s->d.flow.conn.word & LB_CONN_CLIENT6);
}

/* For a translated packet whose reverse path the kernel may check. */
static __always_inline int fl_skb_arrive_by_uplink(struct __sk_buff *skb, const struct lb_config *config)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);

	if (!director || bpf_skb_store_bytes(skb, 0, &director->mac, LB_ETH_SOURCE, 0))
		return TC_ACT_SHOT;
	return (int)bpf_redirect(config->uplink_ifindex, BPF_F_INGRESS);
}

/* After lb_direct_write, for a reply whose route fl_direct_fib has found. */
lb_global int fl_skb_to_server_client(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct fl_directed *s = FL_CPU(directed);

	if (!config)
		return TC_ACT_SHOT;
	if (fl_direct_is_for_node(config, s))
		return fl_direct_arrives_by_uplink(&s->d.flow.conn) ? fl_skb_arrive_by_uplink(skb, config)
								    : fl_skb_to_loopback(skb);
	if (fl_direct_returns_by_kernel(s))
		return fl_skb_arrive_by_uplink(skb, config);
	return s->fib.ifindex == LB_LOOPBACK_IFINDEX ? fl_skb_to_loopback(skb) : fl_direct_redirect(skb);
}

/* No reverse path leads to the cutter, and it has no IPv6. A source that is not the client's lies on the uplink. */
static __always_inline int fl_skb_to_node(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const bool is_local = FL_CPU(directed)->d.flow.conn.word & LB_CONN_LOCAL;

	if (skb->cb[FL_CB_HAIRPIN])
		return fl_skb_to_loopback(skb);
	if (config && fl_is_cutter(skb->ifindex))
		return is_local ? fl_skb_to_loopback(skb) : fl_skb_arrive_by_uplink(skb, config);
	return skb->pkt_type != FL_PACKET_HOST && bpf_skb_change_type(skb, FL_PACKET_HOST) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
}

/*
 * For LB_DIRECT_RELAY, after a lookup of the packet's destination. False: the node reaches it by another link, so no neighbour
 * has mistaken the node for the holder. A former holder may still have its own route, which the lookup does not follow.
 */
static __always_inline bool fl_relay_is_on_link(const struct __sk_buff *skb, const struct bpf_fib_lookup *fib, long found)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);

	if (found != BPF_FIB_LKUP_RET_SUCCESS && found != BPF_FIB_LKUP_RET_NO_NEIGH)
		return true;
	return fib->ifindex == skb->ifindex || (cutter && fib->ifindex == cutter->out);
}

/* LB_DIRECT_RELAY in IPv4. */
lb_global int fl_skb_relay(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct bpf_fib_lookup *fib = &FL_CPU(directed)->fib;
	uint8_t *ip = (uint8_t *)(long)skb->data + LB_AT_IP;
	uint64_t addrs;
	uint8_t ttl;

	if (!config || ip + LB_IP_MIN > (uint8_t *)(long)skb->data_end)
		return TC_ACT_SHOT;
	addrs = ((const struct lb_u64 *)(ip + LB_IP_SADDR))->v;
	if (!fl_relay_is_on_link(skb, fib, fl_lookup_route(skb, config, fib, addrs, 0, ip[LB_IP_PROTO], 0)))
		return TC_ACT_UNSPEC;
	ttl = ip[LB_IP_TTL];
	ip[LB_IP_TTL] = (uint8_t)(ttl - 1);
	lb_store16(ip + LB_IP_CHECK, lb_csum_apply(lb_load16(ip + LB_IP_CHECK), lb_diff16(ttl, (uint8_t)(ttl - 1))));
	*fib = (struct bpf_fib_lookup){.family = 2 /* AF_INET */, .ifindex = skb->ifindex, .ipv4_dst = (uint32_t)(addrs >> 32)};
	lb_env_count(&(struct lb_env){0}, LB_REASON_RELAYED);
	return fl_direct_redirect(skb);
}

enum { FL_MOVED_BYTES = 128 };

/* The length of the next piece. Linux 6.1's verifier learns from an addition that it is not 0, but from no comparison. */
static __always_inline uint32_t fl_piece_length(uint32_t rest)
{
	uint32_t last = (rest < FL_MOVED_BYTES ? rest : FL_MOVED_BYTES) - 1;

	__asm__ __volatile__("" : "+r"(last));
	return last % FL_MOVED_BYTES + 1;
}

/* Moves a piece of a kept payload from behind the TCP header to behind the edited bytes. at: where it begins in the payload. */
lb_global int fl_skb_move_piece(struct __sk_buff *skb, uint32_t at)
{
	const struct lb_segment *s = &FL_CPU(directed)->d.segment;
	const uint32_t tcp = s->link + (uint32_t)s->at, rest = s->kept - at;
	uint8_t piece[FL_MOVED_BYTES] = {0};

	if (bpf_skb_load_bytes(skb, tcp + lb_segment_header(s) + at, piece, fl_piece_length(rest)))
		return 0;
	return !bpf_skb_store_bytes(skb, tcp + s->length + at, piece, fl_piece_length(rest), BPF_F_RECOMPUTE_CSUM);
}

/* Gives the frame its edited length. A kept payload moves to the new end, its last piece first. */
static __always_inline bool fl_skb_resize(struct __sk_buff *skb, const struct lb_segment *s)
{
	if (skb->len != s->link + (uint32_t)s->total && bpf_skb_change_tail(skb, s->link + (uint32_t)s->total, 0))
		return false;
	LB_NO_UNROLL
	for (uint64_t i = LB_SEGMENT_KEPT_MAX / FL_MOVED_BYTES + 1; i > 0; i--)
		if ((i - 1) * FL_MOVED_BYTES < s->kept && !fl_skb_move_piece(skb, (uint32_t)(i - 1) * FL_MOVED_BYTES))
			return false;
	return true;
}

/* Carries out LB_DIRECT_EDIT, and returns the next action. */
lb_global int fl_skb_edit(struct __sk_buff *skb)
{
	struct lb_directed *d = &FL_CPU(directed)->d;
	const struct lb_segment *s = &d->segment;
	uint64_t length;

	if (fl_is_watched())
		fl_watch_arrival(skb, LB_DIRECT_EDIT, s->link);
	if (!fl_skb_resize(skb, s))
		return lb_direct_drop(d, LB_REASON_DROP_INTERNAL);
	length = lb_syn_within(s->length, LB_TCP_MIN, sizeof(s->tcp));
	if (!length || bpf_skb_store_bytes(skb, s->link + (uint32_t)s->at, s->tcp, (uint32_t)length, BPF_F_RECOMPUTE_CSUM) ||
	    bpf_skb_store_bytes(skb, s->link, s->ip, LB_IP_MIN, BPF_F_RECOMPUTE_CSUM))
		return lb_direct_drop(d, LB_REASON_DROP_INTERNAL);
	fl_skb_checksum(skb, &(struct lb_verdict){.l4_check = (uint16_t)(s->link + s->at + LB_TCP_CHECK - LB_ETH_LEN),
						  .addr_diff = s->pseudo_sum,
						  .port_diff = s->tcp_sum});
	return lb_direct_onward(d);
}

/*
 * Sends an answer with these addresses to the node itself, at any of its links. TC_ACT_UNSPEC: it is for another host. A client's
 * answer arrives as its replies do, because the kernel checks the reverse path of one that it forwards to a container.
 */
lb_global int fl_skb_answer_node(struct __sk_buff *skb, uint64_t addrs)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct fl_directed *s = FL_CPU(directed);

	if (!config || !lb_is_machines_address(FL_LOOKUP(fl_director_state, 0), (uint32_t)(addrs >> 32)))
		return TC_ACT_UNSPEC;
	if (fl_lookup_route(skb, config, &s->fib, addrs, 0, LB_PROTO_TCP, 0) != BPF_FIB_LKUP_RET_NOT_FWDED)
		return TC_ACT_UNSPEC;
	if (addrs >> 32 != config->tunnel_be || skb->cb[FL_CB_HAIRPIN] || (s->d.flow.conn.word & LB_CONN_REPLY))
		return fl_skb_to_loopback(skb);
	return fl_skb_arrive_by_uplink(skb, config);
}

/* LB_DIRECT_ICMP or LB_DIRECT_RESET. By route, because the frame may have come through the cutter. */
lb_global int fl_skb_direct_answer(struct __sk_buff *skb, uint32_t action)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct fl_directed *s = FL_CPU(directed);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_verdict v;
	struct lb_ip p;

	if (!config || lb_parse_ip(&p, frame.data + LB_AT_IP, frame.end, frame.length - LB_ETH_LEN) != LB_PARSED_OK ||
	    lb_parse_l4(&p, frame.end) != LB_PARSED_OK)
		return TC_ACT_SHOT;
	if (action == LB_DIRECT_ICMP) {
		lb_direct_answer(&p, &s->d, &v);
		lb_env_count(&(struct lb_env){0}, v.reason);
		if (v.action != LB_ICMP || fl_skb_icmp(skb, &v, 1) != TC_ACT_REDIRECT)
			return TC_ACT_SHOT;
	} else {
		lb_env_count(&(struct lb_env){0}, s->d.reason);
		if (!lb_direct_may_reset(&frame, &p))
			return TC_ACT_SHOT;
		lb_write_reset(frame.data, &p);
		if (bpf_skb_change_tail(skb, LB_RESET_FRAME, 0))
			return TC_ACT_SHOT;
	}
	if (fl_is_cutter(skb->ifindex)) {
		const int sent = fl_skb_answer_node(skb, lb_swap_addrs(p.addrs));

		if (sent != TC_ACT_UNSPEC)
			return sent;
	}
	return fl_skb_to_client(skb, config, p.saddr_be);
}

/* The daemon takes a held frame from the cutter, and sends it again (dataplane/kernel/load/held.h). */
static __always_inline int fl_drop_or_hold(struct __sk_buff *skb, uint32_t reason)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);

	if (reason == LB_REASON_FLOW_HELD && cutter && cutter->out && !skb->cb[FL_CB_HAIRPIN]) {
		lb_env_count(&(struct lb_env){0}, reason);
		skb->mark = FL_HELD_MARK;
		return (int)bpf_redirect(cutter->out, 0);
	}
	lb_env_count(&(struct lb_env){0}, reason == LB_REASON_FLOW_HELD ? LB_REASON_DROP_FLOW_RACE : reason);
	return TC_ACT_SHOT;
}

/* After lb_direct_local_reply has said LB_DIRECT_TRACK. */
static __always_inline int fl_skb_track_local(struct __sk_buff *skb)
{
	const int action = lb_track_reply(&(struct lb_env){0}, skb, &FL_CPU(directed)->d);

	return action == LB_DIRECT_EDIT ? fl_skb_edit(skb) : action;
}

/* The action of tc for its last result. */
static __always_inline int fl_skb_local_verdict(int action)
{
	if (action != LB_DIRECT_DROP)
		return TC_ACT_UNSPEC;
	lb_env_count(&(struct lb_env){0}, FL_CPU(directed)->d.reason);
	return TC_ACT_STOLEN; /* a drop would fail the server's send */
}

/* Returns the action of tc with which a frame ends the director. */
static __always_inline int fl_skb_depart(struct __sk_buff *skb, int tc_action)
{
	if (tc_action != TC_ACT_SHOT && fl_is_watched())
		fl_watch_departure(skb);
	return tc_action;
}

/* An IPv4 frame that is not forwarded. */
static __always_inline int fl_skb_direct_refuse(struct __sk_buff *skb, int action)
{
	const struct fl_directed *s = FL_CPU(directed);

	lb_direct_report_refusal(&(struct lb_env){0}, &s->d);
	if (action == LB_DIRECT_ICMP || action == LB_DIRECT_RESET)
		return fl_skb_direct_answer(skb, (uint32_t)action);
	if (action != LB_DIRECT_CUT)
		return fl_drop_or_hold(skb, s->d.reason);
	if (!fl_is_cutter(skb->ifindex))
		lb_env_count(&(struct lb_env){0}, s->d.reason);
	return fl_cut(skb, s->d.icmp_mtu);
}
#endif

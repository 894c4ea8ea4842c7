// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* lb_direct6 at tc: every verdict, on every interface. The kernel resolves next hops. */
#define LB_ENV_SKB      1
#define LB_ENV_TASKS    1
#define LB_ENV_RESOLVES 1
#define LB_ENV_HAS_IPV6 1
#define LB_ENV_HOOK     struct __sk_buff
#define FL_DIRECTOR6

#include "bpf/calls.h"
#include "bpf/director_skb.h"
#include "bpf/handover.h"
#include "bpf/ipv6/director.h"
#include "bpf/ipv6/not_ours.h"

/* As fl_skb_direct_route, to a server of either family. */
lb_global int fl_skb_route_request6(struct __sk_buff *skb, uint32_t length)
{
	struct fl_directed *s = FL_CPU(directed);
	const struct lb_server *server = FL_LOOKUP(fl_servers, lb_conn_server(s->d.flow.conn.word));
	const struct lb_server6 *route = FL_LOOKUP(fl_servers6, lb_conn_server(s->d.flow.conn.word));
	uint32_t headers, ports;
	uint8_t protocol;
	int found;

	if (!server || !route || !lb_server_is_ipv6(server))
		return fl_skb_direct_route(skb, length);
	if (!(lb_read_once(&server->hop) & LB_HOP_ASKS)) {
		s->fib.family = FL_AF_INET6;
		s->fib.ifindex = server->ifindex;
		lb_addr6_store((uint8_t *)s->fib.ipv6_dst, route->gateway);
		return BPF_FIB_LKUP_RET_SUCCESS;
	}
	headers = s->d.flow.conn.word & LB_CONN_ONE_WAY ? lb_server_headers(server) : 0;
	ports = fl_request_ports(&s->d, server, &protocol);
	found = fl_direct6_lookup(skb, headers ? &route->source : &FL_CPU(directed6)->from, ports, protocol, length + headers);
	s->fib.mtu_result -= (uint16_t)headers;
	return found;
}

static __always_inline int fl_direct_redirect6(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	if (!config)
		return TC_ACT_SHOT;
	if ((config->flags & LB_CONFIG_IPSEC) && (!fl_ipsec6_parse(skb, LB_OUTBOUND) || fl_ipsec6_covers(LB_OUTBOUND)))
		return fl_ipsec_drop();
	return fl_redirect_by(&FL_CPU(directed)->fib);
}

/* Puts this CPU's front before the packet, as the headers of a tunnel. 0: it failed. */
lb_global int fl_skb_put_tunnel6(struct __sk_buff *skb)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	uint64_t flags = BPF_F_ADJ_ROOM_FIXED_GSO, length;
	uint16_t type_be;
	bool ipv6;

	ipv6 = p6->front.bytes[0] >> 4 == 6;
	type_be = ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE;
	flags |= ipv6 ? BPF_F_ADJ_ROOM_ENCAP_L3_IPV6 : BPF_F_ADJ_ROOM_ENCAP_L3_IPV4;
	flags |= p6->front.length != (ipv6 ? LB_IP6_LEN : LB_IP_MIN) ? BPF_F_ADJ_ROOM_ENCAP_L4_UDP : 0;
	if (bpf_skb_adjust_room(skb, p6->front.length, BPF_ADJ_ROOM_MAC, flags))
		return 0;
	length = lb_syn_within(p6->front.length, LB_IP_MIN, sizeof(p6->front.bytes));
	return length && !bpf_skb_store_bytes(skb, LB_ETH_LEN, p6->front.bytes, (uint32_t)length, BPF_F_RECOMPUTE_CSUM) &&
	       !bpf_skb_store_bytes(skb, LB_ETH_TYPE, &type_be, sizeof(type_be), 0);
}

lb_global int fl_skb_to_server6(struct __sk_buff *skb)
{
	const struct fl_directed *s = FL_CPU(directed);
	const struct lb_server *server = FL_LOOKUP(fl_servers, lb_conn_server(s->d.flow.conn.word));
	const struct lb_packet6 *p6 = FL_CPU(packet6);

	if (!server || !fl_direct6_rewrite(skb))
		return TC_ACT_SHOT;
	if (p6->front.length && !(p6->front.replaces ? fl_skb_put_front(skb) : fl_skb_put_tunnel6(skb)))
		return TC_ACT_SHOT;
	return lb_server_is_ipv6(server) ? fl_direct_redirect6(skb) : fl_direct_redirect(skb);
}

/* routed: fl_direct6_fib has found the next hop. */
lb_global int fl_skb_to_server_client6(struct __sk_buff *skb, uint32_t routed)
{
	const struct fl_directed *s = FL_CPU(directed);
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	if (!config || !fl_direct6_rewrite(skb) || (p6->front.length && !fl_skb_put_front(skb)))
		return TC_ACT_SHOT;
	if (!(s->d.flow.conn.word & LB_CONN_CLIENT6))
		return fl_skb_to_server_client(skb);
	if (routed)
		return fl_direct_returns_by_kernel(s) ? fl_skb_arrive_by_uplink(skb, config) : fl_direct_redirect6(skb);
	if (lb_is_machines_address(FL_LOOKUP(fl_director_state, 0), (uint32_t)(s->d.flow.conn.to_addrs >> 32)))
		return fl_skb_to_loopback(skb);
	return fl_skb_to_client6(skb);
}

/* As fl_skb_relay. */
lb_global int fl_skb_relay6(struct __sk_buff *skb)
{
	struct bpf_fib_lookup *fib = &FL_CPU(directed)->fib;
	struct lb_directed6 *d6 = FL_CPU(directed6);
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	uint8_t header[LB_IP6_SADDR];

	d6->to = p6->frontend;
	if (!fl_relay_is_on_link(skb, fib, fl_direct6_lookup(skb, &p6->client, 0, p6->proto, 0)))
		return TC_ACT_UNSPEC;
	if (bpf_skb_load_bytes(skb, LB_ETH_LEN, header, sizeof(header)))
		return TC_ACT_SHOT;
	header[LB_IP6_HOPS]--;
	if (bpf_skb_store_bytes(skb, LB_ETH_LEN, header, sizeof(header), BPF_F_RECOMPUTE_CSUM))
		return TC_ACT_SHOT;
	*fib = (struct bpf_fib_lookup){.family = FL_AF_INET6, .ifindex = skb->ifindex};
	lb_addr6_store((uint8_t *)fib->ipv6_dst, p6->frontend);
	lb_env_count(&(struct lb_env){0}, LB_REASON_RELAYED);
	return fl_direct_redirect6(skb);
}

/* An IPv6 frame that is not forwarded. */
lb_global int fl_skb_direct_refuse6(struct __sk_buff *skb, uint32_t action)
{
	const struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};

	lb_direct_report_refusal(&env, &s->d);
	if (action == LB_DIRECT_DROP)
		return fl_drop_or_hold(skb, s->d.reason);
	lb_env_count(&env, s->d.reason);
	if (action == LB_DIRECT_ICMP)
		return fl_skb_icmp6(skb, lb_icmp6_kind(s->d.icmp_type, s->d.icmp_code), s->d.icmp_mtu, true);
	if (action != LB_DIRECT_RESET || !lb_make_reset6(&env, skb, LB_ETH_LEN) || !fl_skb_put_front(skb))
		return TC_ACT_SHOT;
	return fl_skb_to_client6(skb);
}

/* Checks a reply against its route. fl_skb_to_client6 knows the ways to IPv6 clients that the helper does not find. */
static __always_inline int fl_direct6_fit_reply(struct __sk_buff *skb, const struct lb_config *config, struct fl_directed *s,
						const struct lb_directed6 *d6, bool *routed)
{
	const bool client6 = s->d.flow.conn.word & LB_CONN_CLIENT6;
	int found;

	if (!client6 && fl_direct_is_for_node(config, s))
		return LB_DIRECT_TO_CLIENT;
	found = fl_direct6_fib(skb);
	*routed = found == BPF_FIB_LKUP_RET_SUCCESS || found == BPF_FIB_LKUP_RET_NO_NEIGH;
	if (found == BPF_FIB_LKUP_RET_FRAG_NEEDED)
		return lb_direct6_fit(&s->d, d6, s->fib.mtu_result, LB_DIRECT_DROP);
	if (!*routed && !(client6 && (found == BPF_FIB_LKUP_RET_NOT_FWDED || found == BPF_FIB_LKUP_RET_FWD_DISABLED)))
		return lb_direct_drop(&s->d, LB_REASON_DROP_SERVER_ROUTE);
	return lb_direct6_fit(&s->d, d6, *routed ? UINT16_MAX : config->uplink_mtu, LB_DIRECT_TO_CLIENT);
}

static __always_inline int fl_direct6_fit_request(struct __sk_buff *skb, struct fl_directed *s, const struct lb_directed6 *d6)
{
	const int found = fl_skb_route_request6(skb, d6->longest + (uint32_t)d6->growth);

	if (found == BPF_FIB_LKUP_RET_FRAG_NEEDED)
		return lb_direct6_fit(&s->d, d6, s->fib.mtu_result, LB_DIRECT_DROP);
	return found == BPF_FIB_LKUP_RET_SUCCESS || found == BPF_FIB_LKUP_RET_NO_NEIGH
		   ? LB_DIRECT_TO_SERVER
		   : lb_direct_drop(&s->d, LB_REASON_DROP_SERVER_ROUTE);
}

/* routed: as for fl_skb_to_server_client6. Returns an action of tc. */
static __always_inline int fl_skb_direct6_send(struct __sk_buff *skb, int action, bool routed)
{
	switch (action) {
	case LB_DIRECT_TO_SERVER:
		return fl_skb_to_server6(skb);
	case LB_DIRECT_TO_CLIENT:
		return fl_skb_to_server_client6(skb, routed);
	case LB_DIRECT_TO_NODE:
		return fl_direct6_write_ipv6(skb, LB_ETH_LEN, 0) ? fl_skb_to_node(skb) : TC_ACT_SHOT;
	case LB_DIRECT_RELAY:
		return fl_skb_relay6(skb);
	default:
		if (skb->protocol == LB_ETHERTYPE_IPV6_BE)
			return fl_skb_direct_refuse6(skb, (uint32_t)action);
		return fl_skb_direct_refuse(skb, action);
	}
}

/* Carries out the verdict of a lookup. Returns an action of tc. */
lb_global int fl_skb_direct6_act(struct __sk_buff *skb, int action)
{
	const struct lb_directed6 *d6 = FL_CPU(directed6);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct fl_directed *s = FL_CPU(directed);
	struct lb_env env = {0};
	bool routed = false;

	if (!config || action == LB_DIRECT_LEAVE)
		return TC_ACT_UNSPEC;
	if (action == LB_DIRECT_TO_SERVER || action == LB_DIRECT_TO_CLIENT)
		action = lb_direct6_route(&env, &s->d);
	if (action == LB_DIRECT_TO_CLIENT)
		action = fl_direct6_fit_reply(skb, config, s, d6, &routed);
	else if (action == LB_DIRECT_TO_SERVER)
		action = fl_direct6_fit_request(skb, s, d6);
	action = action == LB_DIRECT_IPV6 ? LB_DIRECT_DROP : lb_direct6_answer(&s->d, d6, action);
	if (config->is_watched)
		fl_watch_arrival(skb, (uint32_t)action, LB_ETH_LEN);
	return fl_skb_depart(skb, fl_skb_direct6_send(skb, action, routed));
}

/* By fl_cpu.directed.fib. Inlined, it would need too much of the caller's stack. */
lb_global int fl_direct6_send(void)
{
	return fl_redirect_by(&FL_CPU(directed)->fib);
}

/* As fl_direct_fast_skb, for an IPv6 frame with the node's MAC. */
lb_global int fl_direct6_fast_skb(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct bpf_fib_lookup *next = &FL_CPU(directed)->fib;
	struct lb_env env = {.segment = skb->gso_size};
	struct lb_directed6 *d6 = FL_CPU(directed6);
	const struct lb_server *server;
	struct lb_verdict v = {0};
	struct lb_directed d;
	int action;

	if (!config || !director || (config->flags & (LB_CONFIG_IPSEC | LB_CONFIG_OUTGOING)) || config->is_watched)
		return FL_SKB_UNDECIDED;
	action = lb_direct6_fast(&env, config, director, &frame, &d, d6, &server);
	if (action == LB_DIRECT_TO_CLIENT && lb_node_port_stops_datagram(&env, skb, &d.flow.conn))
		return FL_SKB_UNDECIDED;
	if (action == LB_DIRECT_TO_SERVER) {
		const struct lb_server6 *route = lb_env_server6(&env, lb_conn_server(d.flow.conn.word));

		if (!route || (lb_read_once(&server->hop) & LB_HOP_ASKS))
			return FL_SKB_UNDECIDED;
		next->ifindex = server->ifindex;
		lb_addr6_store((uint8_t *)next->ipv6_dst, route->gateway);
	} else if (action == LB_DIRECT_TO_CLIENT) {
		const uint32_t length = lb_longest(env.segment, &frame) - LB_ETH_LEN;
		const struct fl_route6 *route = fl_route6_of(skb, &d6->from, &d6->to, d.flow.conn.to_ports, length);

		if (!route)
			return FL_SKB_UNDECIDED;
		next->ifindex = route->ifindex;
		lb_addr6_store((uint8_t *)next->ipv6_dst, route->gateway);
	} else {
		return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : FL_SKB_UNDECIDED;
	}
	next->family = FL_AF_INET6;
	bpf_csum_update(skb, lb_direct6_forward_fast(&env, frame.data, &d, d6, &v));
	fl_skb_checksum(skb, &v);
	return fl_direct6_send();
}

/* An action of tc, or FL_NOT_DIRECTED. */
static __always_inline int fl_skb_direct6_ipv6(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const bool addressed = skb->pkt_type == FL_PACKET_HOST || fl_is_cutter(skb->ifindex);
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	struct lb_frame frame;
	int action;

	if (!config)
		return TC_ACT_UNSPEC;
	skb->cb[FL_CB_HAIRPIN] = 0;
	fl_skb_frame(skb, &frame);
	if (fl_mark_read(&frame, 0, config) || (skb->vlan_tci & FL_VLAN_ID))
		return FL_NOT_DIRECTED;
	action = skb->pkt_type == FL_PACKET_HOST ? fl_direct6_fast_skb(skb) : FL_SKB_UNDECIDED;
	if (action != FL_SKB_UNDECIDED)
		return action;
	if ((config->flags & LB_CONFIG_IPSEC) && fl_ipsec6_arrived(skb))
		return TC_ACT_UNSPEC;
	if (!lb_parse6(&(struct lb_env){0}, skb, LB_ETH_LEN, false))
		return FL_NOT_DIRECTED;
	/* A server's reply may be for any address. */
	if (fl_reorders && addressed && p6->fragment_be && (p6->proto == LB_PROTO_TCP || p6->proto == LB_PROTO_UDP) &&
	    (action = fl_reorder6(skb, LB_SIDE_ORDER)) != FL_IN_ORDER)
		return action;
	if ((config->flags & LB_CONFIG_OUTGOING) && fl_answers_outgoing6(skb))
		return FL_NOT_DIRECTED;
	action = fl_direct6_open(skb, fl_direct6_find(skb, addressed), 0);
	return action == LB_DIRECT_SKIP ? FL_NOT_DIRECTED : fl_skb_direct6_act(skb, action);
}

SEC("tc")
int fl_direct6_skb(struct __sk_buff *skb)
{
	const uint32_t picked = skb->cb[FL_CB_PICKED];
	int action;

	if (skb->protocol != LB_ETHERTYPE_IPV6_BE)
		return fl_skb_direct6_act(skb, fl_direct6_open(skb, fl_direct6_resume(skb, picked), picked));
	if (skb->cb[0] == FL_CB_BARE && !fl_skb_add_ethernet6(skb))
		return TC_ACT_UNSPEC;
	action = fl_skb_direct6_ipv6(skb);
	return action == FL_NOT_DIRECTED ? fl_skb_call_ipv6(skb, FL_IPV6_UPLINK) : action;
}

lb_global int fl_local6_find(struct __sk_buff *skb, uint32_t at, int opened)
{
	const struct lb_frame frame = fl_skb_pulled(skb);
	struct lb_env env = {0};

	return lb_direct6_local_reply(&env, &frame, (uint32_t)lb_bounded(at, LB_ETH_LEN), skb->ingress_ifindex,
				      &FL_CPU(directed)->d, opened);
}

/* As fl_local, which calls it. */
SEC("tc")
int fl_local6(struct __sk_buff *skb)
{
	const uint32_t at = skb->cb[0] == FL_CB_BARE ? 0 : LB_ETH_LEN;
	struct lb_env env = {0};
	struct lb_frame frame;
	int action;

	fl_skb_frame(skb, &frame);
	if (!lb_parse6(&env, skb, at, false))
		return TC_ACT_UNSPEC;
	action = fl_local6_find(skb, at, LB_DIRECT_SKIP);
	if (action == LB_DIRECT_TRACK) {
		action = fl_skb_track_local(skb);
		fl_skb_frame(skb, &frame);
		lb_parse6(&env, skb, at, false);
		action = fl_local6_find(skb, at, action);
	}
	if (action == LB_DIRECT_TO_CLIENT && lb_direct6_route(&env, &FL_CPU(directed)->d) == LB_DIRECT_TO_CLIENT) {
		if (fl_is_watched())
			fl_watch_arrival(skb, LB_DIRECT_TO_CLIENT, at);
		fl_direct6_write_ipv6(skb, at, 0);
		fl_skb_depart(skb, TC_ACT_UNSPEC);
	}
	return fl_skb_local_verdict(action);
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";

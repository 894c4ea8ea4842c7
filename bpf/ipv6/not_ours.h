/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_NOT_OURS_H
#define FL_BPF_IPV6_NOT_OURS_H
/* IPv6 packets for a published port that are no client's, or not yet: as bpf/outgoing.h and bpf/new_address.h. Both
 * functions follow lb_parse6 on a frame without a tunnel. */
#include "bpf/ipv6/common.h"
#include "bpf/outgoing.h"

/* Writes both ports of the current packet's flow into its tuple. False: it has none. */
static __always_inline bool fl_read_ports6(LB_ENV_HOOK *ctx, struct lb_packet6 *p6)
{
	const uint32_t at = LB_ETH_LEN + (uint32_t)p6->header + (p6->quoted_header ? LB_ICMP_LEN + (uint32_t)p6->quoted_header : 0);
	uint16_t ports_be[2] = {0};

	if (!p6->valid || p6->fragment_be & LB_FRAGMENT6_OFFSET_BE ||
	    lb_env_read(&(struct lb_env){0}, ctx, at, (uint8_t *)ports_be, sizeof(ports_be)))
		return false;
	p6->tuple.client_port_be = p6->quoted_header ? ports_be[1] : ports_be[0];
	p6->tuple.port_be = p6->quoted_header ? ports_be[0] : ports_be[1];
	return true;
}

lb_global int fl_answers_outgoing6(LB_ENV_HOOK *ctx)
{
	struct lb_packet6 *p6 = FL_CPU(packet6);
	struct fl_outgoing_key key;

	if (!fl_read_ports6(ctx, p6))
		return 0;
	key = fl_outgoing_key6(p6->client, p6->frontend, p6->tuple.client_port_be, p6->tuple.port_be,
			       p6->quoted_header ? p6->quoted_proto : p6->proto);
	return bpf_map_lookup_elem(&fl_outgoing, &key) != 0;
}

#if LB_ENV_SKB
#include "bpf/new_address.h"

/* The state of the node's own TCP socket for the current packet; BPF_TCP_CLOSE: it has none. */
lb_global int fl_node_socket6(struct __sk_buff *skb)
{
	struct lb_packet6 *p6 = FL_CPU(packet6);
	struct bpf_sock *socket;
	int state;

	if (!fl_read_ports6(skb, p6))
		return BPF_TCP_CLOSE;
	p6->tuple.client = p6->client;
	p6->tuple.task = p6->frontend;
	socket = bpf_skc_lookup_tcp(skb, (struct bpf_sock_tuple *)&p6->tuple.client, sizeof(((struct bpf_sock_tuple *)0)->ipv6),
				    (uint64_t)BPF_F_CURRENT_NETNS, 0);
	if (!socket)
		return BPF_TCP_CLOSE;
	state = (int)socket->state;
	bpf_sk_release(socket);
	return state;
}

/* Is it TCP for an address that the node's kernel has got before the mesh? Then it is to be dropped. */
lb_global int fl_is_early6(struct __sk_buff *skb)
{
	struct lb_packet6 *p6 = FL_CPU(packet6);
	const uint64_t *until = FL_LOOKUP(fl_follows, 0);
	struct lb_env env = {0};

	if (!until || p6->own || p6->proto != LB_PROTO_TCP || (uint8_t)p6->frontend.half[0] >= 0xfe || !fl_read_ports6(skb, p6) ||
	    !lb_port_read(&env, lb_port_index(p6->tuple.port_be, false), p6->handle_be).ring || bpf_ktime_get_coarse_ns() > *until)
		return 0;
	if (fl_lookup_route6(skb, (struct lb_addr6){0}, p6->frontend) != BPF_FIB_LKUP_RET_NOT_FWDED ||
	    fl_node_socket6(skb) != BPF_TCP_CLOSE)
		return 0;
	lb_env_count(&env, LB_REASON_DROP_NEW_ADDRESS);
	return 1;
}
#endif
#endif

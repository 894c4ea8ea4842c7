/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_SKB_H
#define FL_BPF_SKB_H
/* What the tc programs do with a frame once lbtables has decided: headers, checksums, the way out.
 */
#include "bpf/cutter_maps.h"
#include "bpf/icmp.h"
#include "bpf/route.h"
#include "bpf/task_client.h"
#include "lbtables/packet/lb_tunnel6.h"

#define FL_ENCAP_FLAGS                                                                             \
	(BPF_F_ADJ_ROOM_FIXED_GSO | BPF_F_ADJ_ROOM_ENCAP_L3_IPV4 | BPF_F_ADJ_ROOM_ENCAP_L4_UDP |   \
	 BPF_F_ADJ_ROOM_ENCAP_L2(LB_ETH_LEN) | BPF_F_ADJ_ROOM_ENCAP_L2_ETH)

/* Of ipsec.h, which every packet for a peer or client must pass while LB_CONFIG_IPSEC is set. */
int fl_ipsec_tunnel(struct __sk_buff *skb, uint32_t has_outer);
int fl_ipsec_to_client(struct __sk_buff *skb);
/* Of wireguard.h, which every packet for a peer must pass before that while LB_CONFIG_ENCRYPTS is set. */
int fl_wireguard_tunnel(struct __sk_buff *skb, uint32_t has_outer);
/* Of tunnel6.h, which sends to peers while LB_CONFIG_TUNNEL6 is set. */
int fl_tunnel6_send(struct __sk_buff *skb, uint32_t has_outer);
int fl_tunnel6_return(struct __sk_buff *skb, uint32_t alias_be);

/* The frame of an skb whose headers have been pulled. */
static __always_inline struct lb_frame fl_skb_pulled(const struct __sk_buff *skb)
{
	return (struct lb_frame){(uint8_t *)(long)skb->data, (uint8_t *)(long)skb->data_end, skb->len};
}

static __always_inline void fl_skb_frame(struct __sk_buff *skb, struct lb_frame *frame)
{
	/* Room for the longest headers that the decision reads. */
	if (skb->data_end - skb->data < FL_HEADERS_MAX && skb->len > skb->data_end - skb->data)
		bpf_skb_pull_data(skb, skb->len < FL_HEADERS_MAX ? skb->len : FL_HEADERS_MAX);
	*frame = fl_skb_pulled(skb);
}

/* To the task's side of its veth. Before Linux 6.1.139 and 6.12.29 the redirect keeps the packet type, and the
 * task's kernel drops a frame that arrived here for another host's address. */
static __always_inline int fl_skb_to_task(struct __sk_buff *skb, uint32_t ifindex)
{
	if (skb->pkt_type != FL_PACKET_HOST && bpf_skb_change_type(skb, FL_PACKET_HOST))
		return TC_ACT_SHOT;
	return (int)bpf_redirect_peer(ifindex, 0);
}

/* Transport checksum by the kernel's helper, which knows CHECKSUM_PARTIAL. */
static __always_inline void fl_skb_checksum(struct __sk_buff *skb, const struct lb_verdict *v)
{
	uint32_t at = LB_ETH_LEN + v->l4_check;
	/* With this flag the helper leaves 0 alone, which in TCP is a checksum like any other. */
	uint64_t udp = v->udp ? BPF_F_MARK_MANGLED_0 : 0;

	if (!v->l4_check)
		return;
	bpf_l4_csum_replace(skb, at, 0, v->addr_diff, BPF_F_PSEUDO_HDR | udp);
	bpf_l4_csum_replace(skb, at, 0, v->port_diff, udp);
}

/* Outer header between the Ethernet header and what follows it. outer: 64 bytes, complete but for Ethernet
 * addresses. False: no room. */
static __always_inline bool fl_skb_put_outer(struct __sk_buff *skb, const union lb_backend *outer)
{
	return !bpf_skb_adjust_room(skb, LB_OUTER_LEN, BPF_ADJ_ROOM_MAC, FL_ENCAP_FLAGS) &&
	       !bpf_skb_store_bytes(skb, LB_ETH_LEN, (const uint8_t *)outer + LB_ETH_LEN,
				    LB_OUTER_LEN, 0);
}

/* The same, or else over the outer header that the frame has. */
static __always_inline bool fl_skb_set_outer(struct __sk_buff *skb, const union lb_backend *outer, bool has_outer)
{
	if (!has_outer)
		return fl_skb_put_outer(skb, outer);
	return !bpf_skb_store_bytes(skb, LB_ETH_LEN, (const uint8_t *)outer + LB_ETH_LEN, LB_OUTER_LEN, 0);
}

/* The same, and out: the kernel finds the next hop of the outer destination. outer: fl_cpu.outer. */
static __always_inline int fl_skb_tunnel(struct __sk_buff *skb, const struct lb_config *config,
					 const union lb_backend *outer, bool has_outer)
{
	if (config->flags & LB_CONFIG_GUARDS_TUNNEL) {
		const int action = config->flags & LB_CONFIG_ENCRYPTS ? fl_wireguard_tunnel(skb, has_outer) : TC_ACT_UNSPEC;

		if (action != TC_ACT_UNSPEC)
			return action;
		if (config->flags & LB_CONFIG_TUNNEL6)
			return fl_tunnel6_send(skb, has_outer);
		if (config->flags & LB_CONFIG_IPSEC)
			return fl_ipsec_tunnel(skb, has_outer);
	}
	if (!fl_skb_set_outer(skb, outer, has_outer))
		return TC_ACT_SHOT;
	return (int)bpf_redirect_neigh(config->uplink_ifindex, (void *)0, 0, 0);
}

enum { FL_TCP_REST = LB_TCP_MIN - 8 }; /* of a TCP header that an ICMP error quotes 8 bytes of */

/* An ICMP error that quotes the whole TCP header, whose checksum may be written into it yet: what is not
 * asked for is such that it sums up to 0, so that what is written is 0, too, and the error's own sum holds. */
static __always_inline void fl_quote_tcp(uint8_t *data)
{
	uint8_t *ip = data + LB_ETH_LEN, *icmp = ip + LB_IP_MIN, *tcp = data + LB_ICMP_FRAME - 8;
	const uint16_t length_be = LB_BE16(LB_ICMP_FRAME - LB_ETH_LEN + FL_TCP_REST);
	uint16_t rest =
	    (uint16_t)~lb_fold((uint64_t)lb_sum32(lb_load32(tcp)) + lb_sum32(lb_load32(tcp + 4)));

	lb_store32(tcp + 8, 0);
	lb_store16(tcp + 12, 0);
	lb_store16(tcp + 14, rest);
	lb_store32(tcp + 16, 0);
	lb_store16(icmp + 2, lb_csum_apply(lb_load16(icmp + 2), lb_diff16(0, rest)));
	lb_store16(ip + 10, lb_csum_apply(lb_load16(ip + 10), lb_diff16(lb_load16(ip + 2), length_be)));
	lb_store16(ip + 2, length_be);
}

/* Back where it came from. The kernel does not cut a frame before the checksum field of TCP that GRO or a
 * virtual link left open, and takes no packet that ends before it. */
static __always_inline int fl_skb_icmp(struct __sk_buff *skb, const struct lb_verdict *v,
				       uint32_t by_route)
{
	uint8_t *data;
	bool whole;

	if (!fl_icmp_allowed())
		return TC_ACT_SHOT;
	whole = bpf_skb_change_tail(skb, LB_ETH_LEN + LB_ICMP_QUOTE, 0) != 0;
	/* The helper refuses an skb that is marked as tunnelled. Its rest then follows as link padding. */
	if (whole && bpf_skb_change_tail(skb, LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN, 0) && skb->gso_size)
		return TC_ACT_SHOT;
	if (bpf_skb_change_head(skb, LB_ICMP_ROOM, 0))
		return TC_ACT_SHOT;
	data = (uint8_t *)(long)skb->data;
	if (data + LB_ICMP_FRAME > (uint8_t *)(long)skb->data_end)
		return TC_ACT_SHOT;
	lb_write_icmp(data, v);
	if (whole && data + LB_ICMP_FRAME + FL_TCP_REST <= (uint8_t *)(long)skb->data_end)
		fl_quote_tcp(data);
	return (int)(by_route ? bpf_redirect_neigh(skb->ifindex, (void *)0, 0, 0)
			      : bpf_redirect(skb->ifindex, 0));
}

static __always_inline int fl_skb_follow_route(struct __sk_buff *skb, struct bpf_fib_lookup *fib)
{
	long found = bpf_fib_lookup(skb, fib, sizeof(*fib), 0);

	/* The last: too long for the way out. Whoever sends it there says so. */
	if (found != BPF_FIB_LKUP_RET_SUCCESS && found != BPF_FIB_LKUP_RET_NO_NEIGH &&
	    found != BPF_FIB_LKUP_RET_FRAG_NEEDED)
		return TC_ACT_SHOT;
	return fl_redirect_by(fib);
}

/* To a client by the node's routes, as seen from the uplink. */
lb_global int fl_skb_route(struct __sk_buff *skb, uint32_t uplink, uint32_t saddr_be, uint32_t daddr_be)
{
	struct bpf_fib_lookup *fib = FL_CPU(fib);

	*fib = (struct bpf_fib_lookup){.family = 2 /* AF_INET */, .ipv4_src = saddr_be, .ipv4_dst = daddr_be, .ifindex = uplink};
	fl_fib_describe(fib, (const uint8_t *)(long)skb->data + LB_AT_IP, (const uint8_t *)(long)skb->data_end);
	return fl_skb_follow_route(skb, fib);
}

/* To the loopback interface, with a route that delivers it to the node whatever its source. */
static __always_inline int fl_skb_to_loopback(struct __sk_buff *skb)
{
	if (bpf_skb_change_type(skb, FL_PACKET_HOST))
		return TC_ACT_SHOT;
	return (int)bpf_redirect_neigh(LB_LOOPBACK_IFINDEX, (void *)0, 0, 0);
}

/* What leaves for a client, with the address that the client used as its source. */
static __always_inline int fl_skb_to_client(struct __sk_buff *skb, const struct lb_config *config,
					    uint32_t daddr_be)
{
	uint32_t saddr_be;

	if (daddr_be == config->tunnel_be)
		return fl_skb_to_loopback(skb);
	if (!(config->flags & (LB_CONFIG_ROUTES | LB_CONFIG_IPSEC | LB_CONFIG_TUNNEL6)) && !fl_may_be_task(daddr_be))
		return (int)bpf_redirect_neigh(config->uplink_ifindex, (void *)0, 0, 0);
	if (config->flags & LB_CONFIG_TUNNEL6 && lb_is_vtep_alias(daddr_be))
		return fl_tunnel6_return(skb, daddr_be);
	if (config->flags & LB_CONFIG_IPSEC)
		return fl_ipsec_to_client(skb);
	if (bpf_skb_load_bytes(skb, LB_ETH_LEN + 12, &saddr_be, sizeof(saddr_be)))
		return TC_ACT_SHOT;
	return fl_skb_route(skb, config->uplink_ifindex, saddr_be, daddr_be);
}
#endif

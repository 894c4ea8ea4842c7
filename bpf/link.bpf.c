// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * Keeps a task's cluster addresses out of the node's own stack, where they may be the site's, or the node's.
 *
 *	task 10.0.1.3 --> fl_overlay, fl_task --> fl_link_up:   source becomes 247.16.0.9 --> routes, conntrack, nftables
 *	task 10.0.1.3 <-------------------------- fl_link_down: destination was 247.16.0.9 <-'
 *
 * Stateless. Packets of published ports and of overlay networks are redirected before they get here.
 */
#include <stdbool.h>
#include <stdint.h>

#include <linux/bpf.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_helpers.h>

#include "bpf/link_tables.h"
#include "lbtables/packet/lb_packet.h"

const volatile struct fl_task_links fl_own = {0};

struct fl_header {
	uint8_t version_length, tos;
	uint16_t total_be, id_be, fragment_be;
	uint8_t ttl, proto;
	uint16_t check;
	uint32_t saddr_be, daddr_be;
};
_Static_assert(sizeof(struct fl_header) == LB_IP_MIN, "RFC 791");

/* The other name of one of the task's addresses; 0: it is none of them. */
static __always_inline uint32_t fl_other_name(uint32_t addr_be, bool up)
{
#pragma GCC unroll 10
	for (int i = 0; i < FL_LINKS_MAX; i++)
		if (addr_be == (up ? fl_own.link[i].addr_be : fl_own.link[i].node_addr_be))
			return up ? fl_own.link[i].node_addr_be : fl_own.link[i].addr_be;
	return 0;
}

static __always_inline bool fl_read_header(struct __sk_buff *skb, struct fl_header *ip)
{
	return skb->protocol == LB_ETHERTYPE_IPV4_BE && !bpf_skb_load_bytes(skb, LB_ETH_LEN, ip, sizeof(*ip));
}

static __always_inline uint32_t fl_l4_at(const struct fl_header *ip)
{
	return LB_ETH_LEN + (ip->version_length & 0xfU) * 4;
}

/* In the IP header at ip_at. The header's sum stays 0, so an ICMP checksum over it stays right. */
static __always_inline bool fl_set_address(struct __sk_buff *skb, uint32_t ip_at, uint32_t field, uint32_t from_be, uint32_t to_be)
{
	return !bpf_l3_csum_replace(skb, ip_at + LB_IP_CHECK, from_be, to_be, sizeof(to_be)) &&
	       !bpf_skb_store_bytes(skb, ip_at + field, &to_be, sizeof(to_be), 0);
}

/* An ICMP error quotes a packet of the opposite direction. */
static __always_inline bool fl_translate_quote(struct __sk_buff *skb, uint32_t icmp_at, bool up)
{
	const uint32_t quote_at = icmp_at + LB_ICMP_LEN, field = up ? LB_IP_DADDR : LB_IP_SADDR;
	uint32_t from_be, to_be;
	uint8_t type;

	if (bpf_skb_load_bytes(skb, icmp_at, &type, sizeof(type)) || !lb_icmp_is_error(type) ||
	    bpf_skb_load_bytes(skb, quote_at + field, &from_be, sizeof(from_be)))
		return true;
	to_be = fl_other_name(from_be, up);
	return !to_be || fl_set_address(skb, quote_at, field, from_be, to_be);
}

/* Replaces the source (up) or the destination. False: the packet is too short for its protocol. */
static __always_inline bool fl_translate(struct __sk_buff *skb, const struct fl_header *ip, uint32_t to_be, bool up)
{
	const uint32_t from_be = up ? ip->saddr_be : ip->daddr_be, l4_at = fl_l4_at(ip);
	const uint64_t flags = BPF_F_PSEUDO_HDR | sizeof(to_be);

	if (!fl_set_address(skb, LB_ETH_LEN, up ? LB_IP_SADDR : LB_IP_DADDR, from_be, to_be))
		return false;
	if (ip->fragment_be & LB_IP_OFFSET_BE)
		return true;
	if (ip->proto == LB_PROTO_TCP)
		return !bpf_l4_csum_replace(skb, l4_at + LB_TCP_CHECK, from_be, to_be, flags);
	if (ip->proto == LB_PROTO_UDP)
		return !bpf_l4_csum_replace(skb, l4_at + LB_UDP_CHECK, from_be, to_be, flags | BPF_F_MARK_MANGLED_0);
	return ip->proto != LB_PROTO_ICMP || fl_translate_quote(skb, l4_at, up);
}

/* The task routes packets for its own address to the node, because a client of a published port may have that address
 * too (agent/network/task_routes.h). fl_task has taken the replies to such clients; the rest is the task's own. */
static __always_inline int fl_hairpin(struct __sk_buff *skb)
{
	uint8_t macs[18];

	if (bpf_skb_load_bytes(skb, 0, macs + 6, 12))
		return TC_ACT_SHOT;
	__builtin_memcpy(macs, macs + 12, 6);
	return bpf_skb_store_bytes(skb, 0, macs, 12, 0) ? TC_ACT_SHOT : (int)bpf_redirect(skb->ifindex, 0);
}

/* A UDP server that listens on all addresses lets the route choose its source. So it answers a client from an overlay
 * network's subnet on that network's link, where fl_overlay has found no task with the client's address. */
static __always_inline bool fl_is_stray_reply(struct __sk_buff *skb, const struct fl_header *ip)
{
	uint16_t port_be;

	if (!fl_own.udp_last || ip->proto != LB_PROTO_UDP || ip->fragment_be & (LB_IP_MF_BE | LB_IP_OFFSET_BE) ||
	    bpf_skb_load_bytes(skb, fl_l4_at(ip), &port_be, sizeof(port_be)) || lb_swap16(port_be) < fl_own.udp_first ||
	    lb_swap16(port_be) > fl_own.udp_last)
		return false;
#pragma GCC unroll 10
	for (int i = 1; i < FL_LINKS_MAX; i++)
		if (skb->ifindex == fl_own.link[i].ifindex)
			return !((ip->daddr_be ^ fl_own.link[i].addr_be) & fl_own.link[i].mask_be);
	return false;
}

/* tc ingress of the host side, behind the mesh's programs. The firewall drops other sources than the task's. */
SEC("tc")
int fl_link_up(struct __sk_buff *skb)
{
	struct fl_header ip;
	uint32_t to_be;

	if (!fl_read_header(skb, &ip) || !(to_be = fl_other_name(ip.saddr_be, true)))
		return TC_ACT_UNSPEC;
	if (fl_other_name(ip.daddr_be, true))
		return fl_hairpin(skb);
	if (fl_is_stray_reply(skb, &ip))
		return fl_translate(skb, &ip, fl_own.link[0].addr_be, true)
			   ? (int)bpf_redirect(fl_own.link[0].ifindex, BPF_F_INGRESS)
			   : TC_ACT_SHOT;
	return fl_translate(skb, &ip, to_be, true) ? TC_ACT_UNSPEC : TC_ACT_SHOT;
}

/* tc egress of the host side. */
SEC("tc")
int fl_link_down(struct __sk_buff *skb)
{
	struct fl_header ip;
	uint32_t to_be;

	if (!fl_read_header(skb, &ip) || !(to_be = fl_other_name(ip.daddr_be, false)))
		return TC_ACT_UNSPEC;
	return fl_translate(skb, &ip, to_be, false) ? TC_ACT_UNSPEC : TC_ACT_SHOT;
}

static __always_inline struct bpf_sock *fl_listener(struct __sk_buff *skb, struct bpf_sock_tuple *tuple, uint32_t addr_be)
{
	tuple->ipv4.daddr = addr_be;
	return bpf_skc_lookup_tcp(skb, tuple, sizeof(tuple->ipv4), BPF_F_CURRENT_NETNS, 0);
}

/* tc ingress of the first link, inside the task. Published ports lead to that link's address, but some servers listen only
 * at their host name, which is another link's. Their listener gets the SYN; the connection is then found by its own name. */
SEC("tc")
int fl_link_listen(struct __sk_buff *skb)
{
	const uint8_t *data = (const uint8_t *)(long)skb->data, *ip = data + LB_AT_IP, *tcp = data + LB_AT_L4;
	struct bpf_sock_tuple tuple = {0};
	struct bpf_sock *sk;

	if (tcp + LB_TCP_MIN > (const uint8_t *)(long)skb->data_end ||
	    (tcp[LB_TCP_FLAGS] & (LB_TCP_SYN | LB_TCP_ACK)) != LB_TCP_SYN || skb->protocol != LB_ETHERTYPE_IPV4_BE ||
	    ip[0] != LB_IP_PLAIN || ip[LB_IP_PROTO] != LB_PROTO_TCP || lb_load16(ip + LB_IP_FRAGMENT) & LB_IP_OFFSET_BE ||
	    lb_load32(ip + LB_IP_DADDR) != fl_own.link[0].addr_be)
		return TC_ACT_UNSPEC;
	tuple.ipv4.saddr = lb_load32(ip + LB_IP_SADDR);
	tuple.ipv4.sport = lb_load16(tcp + LB_L4_SPORT);
	tuple.ipv4.dport = lb_load16(tcp + LB_L4_DPORT);
#pragma GCC unroll 10
	for (int i = 0; i < FL_LINKS_MAX; i++) {
		sk = fl_own.link[i].addr_be ? fl_listener(skb, &tuple, fl_own.link[i].addr_be) : (struct bpf_sock *)0;
		if (!sk)
			continue;
		if (i && sk->state == BPF_TCP_LISTEN)
			bpf_sk_assign(skb, sk, 0);
		bpf_sk_release(sk);
		break;
	}
	return TC_ACT_UNSPEC;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";

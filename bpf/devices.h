/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DEVICES_H
#define FL_BPF_DEVICES_H
/* The programs on the driver's own devices: flvxlan, wgfl0 and wgfl1. */
#include "bpf/wireguard.h"

static __always_inline bool fl_skb_is_ip(const struct __sk_buff *skb)
{
	return skb->protocol == LB_ETHERTYPE_IPV4_BE || skb->protocol == LB_ETHERTYPE_IPV6_BE;
}

/* On the idle device that opens the tunnel's port to the kernel (tunnel_port.h). */
SEC("tc")
int fl_drop(struct __sk_buff *skb)
{
	(void)skb;
	return TC_ACT_SHOT;
}

/* Puts the outer header of fl_unwrap_begin on the frame, for the decision. */
static __always_inline int fl_unwrap_end(struct __sk_buff *skb, union lb_backend *outer, bool has_outer)
{
	lb_patch_outer((uint8_t *)outer, has_outer ? skb->len - LB_OUTER_LEN : skb->len, 0, 0);
	/* A wrong checksum: if the decision leaves the frame to the kernel, it must not reach this device again. */
	outer->t.ip[LB_IP_CHECK] ^= 1;
	if (!fl_skb_set_outer(skb, outer, has_outer) ||
	    bpf_skb_store_bytes(skb, LB_ETH_TYPE, &outer->t.outer_type_be, sizeof(outer->t.outer_type_be), 0) ||
	    bpf_skb_change_type(skb, FL_PACKET_HOST))
		return TC_ACT_SHOT;
	return TC_ACT_UNSPEC;
}

/* On flvxlan, in front of fl_uplink_skb: restores the outer header of a frame that has passed the kernel's check. */
SEC("tc")
int fl_unwrap(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	union lb_backend *outer = FL_CPU(outer);
	struct bpf_tunnel_key key = {0};
	uint32_t peer_be;
	bool wrapped;

	if (!config || !fl_skb_is_ip(skb))
		return TC_ACT_SHOT;
	if (config->flags & LB_CONFIG_TUNNEL6)
		return fl_tunnel6_receive(skb) ? fl_unwrap_end(skb, outer, false) : fl_tunnel6_drop();
	if (!(config->flags & LB_CONFIG_IPSEC))
		return TC_ACT_SHOT;
	if (bpf_skb_get_tunnel_key(skb, &key, sizeof(key), 0))
		return TC_ACT_SHOT;
	if (__builtin_bswap32(key.local_ipv4) != config->tunnel_be)
		return TC_ACT_SHOT;
	peer_be = __builtin_bswap32(key.remote_ipv4);
	if (!fl_ipsec_covers_peer(config, peer_be, LB_INBOUND)) /* the decision has seen this frame, and left it */
		return TC_ACT_SHOT;
	if (!fl_unwrap_begin(skb, config, outer, peer_be, key.tunnel_id))
		return TC_ACT_SHOT;
	wrapped = lb_is_mesh_mac(outer->t.inner_dst, LB_MAC_WRAPPED) && outer->t.vxlan_vni_be == config->vni_be;
	if (wrapped && bpf_skb_load_bytes(skb, LB_AT_VXLAN, (uint8_t *)outer + LB_AT_VXLAN, LB_VXLAN_LEN + LB_ETH_LEN))
		return TC_ACT_SHOT;
	return fl_unwrap_end(skb, outer, wrapped);
}

/* On the WireGuard devices, in front of fl_uplink_raw; the packet begins with its IP header. Only the tunnel passes. */
SEC("tc")
int fl_decrypted(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	uint8_t ip[LB_IP_MIN + 4] __attribute__((aligned(4)));

	if (!config || bpf_skb_load_bytes(skb, 0, ip, sizeof(ip)))
		return TC_ACT_SHOT;
	if (ip[0] != LB_IP_PLAIN || ip[LB_IP_PROTO] != LB_PROTO_UDP)
		return TC_ACT_SHOT;
	if (lb_load32(ip + LB_IP_DADDR) != config->vtep_be || lb_load16(ip + LB_IP_MIN + LB_L4_DPORT) != config->vxlan_port_be)
		return TC_ACT_SHOT;
	if (config->tunnel_be == config->vtep_be)
		return TC_ACT_UNSPEC;
	fl_wireguard_translate(ip, LB_IP_DADDR, config->tunnel_be);
	return bpf_skb_store_bytes(skb, 0, ip, LB_IP_MIN, 0) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
}
#endif

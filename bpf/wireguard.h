/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_WIREGUARD_H
#define FL_BPF_WIREGUARD_H
/*
 * Encrypted networks at tc, while LB_CONFIG_ENCRYPTS is set. Their VXLAN packets travel inside WireGuard:
 *
 *   to a peer          --> wgfl0 or wgfl1, as fl_key_ways says; dropped without an entry
 *   from wgfl0, wgfl1  --> fl_decrypted --> fl_uplink_raw: the usual decision
 *   from elsewhere     --> dropped
 *
 * WireGuard accepts from a peer only packets whose source is that peer's VTEP.
 */
#include "bpf/overlay_maps.h"
#include "bpf/tunnel6.h"

/* enum lb_encrypted; 0: the network is plain. */
static __always_inline uint32_t fl_wireguard_lookup(uint32_t vni_be, uint32_t addr_be)
{
	struct lb_encrypted_key *key = FL_CPU(encrypted_key);
	const uint32_t *found;

	*key = (struct lb_encrypted_key){LB_ENCRYPTED_BITS + 32, vni_be & LB_VXLAN_VNI_MASK_BE, addr_be};
	found = bpf_map_lookup_elem(&fl_encrypted, key);
	return found ? *found : 0;
}

static __always_inline int fl_wireguard_drop(uint8_t reason)
{
	lb_env_count(&(struct lb_env){0}, reason);
	return TC_ACT_SHOT;
}

/* Sets an address of an IP header. */
static __always_inline void fl_wireguard_translate(uint8_t *ip, uint32_t at, uint32_t addr_be)
{
	lb_store16(ip + LB_IP_CHECK, lb_csum_apply(lb_load16(ip + LB_IP_CHECK), lb_diff32(lb_load32(ip + at), addr_be)));
	lb_store32(ip + at, addr_be);
}

/* A frame for the peer that the outer header in fl_cpu.outer names. TC_ACT_UNSPEC: its network is plain. */
lb_global int fl_wireguard_tunnel(struct __sk_buff *skb, uint32_t has_outer)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	union lb_backend *outer = FL_CPU(outer);
	const struct lb_key_way *way;

	if (!config)
		return TC_ACT_SHOT;
	if (!fl_wireguard_lookup(outer->t.vxlan_vni_be, 0))
		return TC_ACT_UNSPEC;
	way = bpf_map_lookup_elem(&fl_key_ways, outer->t.ip + LB_IP_DADDR);
	if (!way)
		return fl_wireguard_drop(LB_REASON_DROP_NO_KEY);
	/* A NAT between the nodes cannot translate what it cannot read. */
	fl_wireguard_translate(outer->t.ip, LB_IP_SADDR, config->vtep_be);
	if (!fl_skb_set_outer(skb, outer, has_outer))
		return TC_ACT_SHOT;
	lb_env_count(&(struct lb_env){0}, LB_REASON_TUNNEL_ENCRYPTED);
	return (int)bpf_redirect(way->device, 0);
}

static __always_inline bool fl_is_decrypted(const struct __sk_buff *skb)
{
	const uint32_t *even = FL_LOOKUP(fl_key_devices, 0), *odd = FL_LOOKUP(fl_key_devices, 1);

	return even && odd && (skb->ifindex == *even || skb->ifindex == *odd);
}

/* Before the decision, in place of fl_ipsec_arrived, whose results it has. TC_ACT_SHOT: the frame is refused. */
lb_global int fl_wireguard_arrived(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_frame frame;

	if (!config)
		return TC_ACT_UNSPEC;
	if (config->flags & LB_CONFIG_ENCRYPTS) {
		if (fl_is_decrypted(skb))
			return FL_IPSEC_CHECKED;
		fl_skb_frame(skb, &frame);
		if (lb_is_tunnelled(config, &frame) && frame.data + LB_AT_VXLAN + LB_VXLAN_LEN <= frame.end &&
		    fl_wireguard_lookup(lb_load32(frame.data + LB_AT_VXLAN + 4), 0))
			return fl_wireguard_drop(LB_REASON_DROP_UNENCRYPTED);
	}
	if (config->flags & LB_CONFIG_TUNNEL6) {
		fl_skb_frame(skb, &frame);
		if (lb_is_tunnelled(config, &frame))
			return fl_tunnel6_arrived(skb);
	}
	return config->flags & LB_CONFIG_IPSEC ? fl_ipsec_arrived(skb) : FL_IPSEC_CLEAR;
}

/* A task's packet that its overlay network leaves to the kernel. If it is for an address of an encrypted network that
 * this node has not heard of yet, the kernel would send it by the default route. */
lb_global int fl_wireguard_contain(struct __sk_buff *skb)
{
	const uint32_t ifindex = skb->ifindex;
	const struct lb_link *link = bpf_map_lookup_elem(&fl_links, &ifindex);
	uint32_t daddr_be;

	if (!link || skb->protocol != LB_ETHERTYPE_IPV4_BE ||
	    bpf_skb_load_bytes(skb, LB_AT_IP + LB_IP_DADDR, &daddr_be, sizeof(daddr_be)) ||
	    fl_wireguard_lookup(link->vni_be, daddr_be) != LB_ENCRYPTED_SUBNET)
		return TC_ACT_UNSPEC;
	return fl_wireguard_drop(LB_REASON_DROP_NO_KEY);
}
#endif

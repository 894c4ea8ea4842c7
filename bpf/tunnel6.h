/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_TUNNEL6_H
#define FL_BPF_TUNNEL6_H
/*
 * The tunnel over IPv6 at tc, while LB_CONFIG_TUNNEL6 is set. The decision sees IPv4 headers between aliases
 * (lb_tunnel6.h), and the kernel's vxlan device has the real ones:
 *
 *   to a peer    --> flvxlan --> the kernel adds VXLAN, the UDP checksum and IPv6, and applies its IPsec policies
 *   from a peer  --> the kernel checks these --> flvxlan: fl_unwrap --> the usual decision
 *
 * It shares the device and the scratch space of ipsec.h.
 */
#include "bpf/ipsec.h"
#include "lbtables/packet/lb_tunnel6.h"

static __always_inline const struct lb_vtep6 *fl_vtep6(uint32_t alias_be)
{
	const struct lb_vtep6_key key = {32, alias_be};

	return bpf_map_lookup_elem(&fl_vteps6, &key);
}

/* The alias of a node's data path address. 0: no node has it. */
static __always_inline uint32_t fl_vtep6_find(const uint32_t address_be[4])
{
	const uint32_t alias_be = lb_vtep_alias(address_be);
	const struct lb_vtep6 *known = fl_vtep6(alias_be);

	for (int i = 0; known && i < 4; i++)
		if (known->word_be[i] != address_be[i])
			return 0;
	return known ? alias_be : 0;
}

static __always_inline bool fl_vtep6_copy(uint32_t to_be[4], uint32_t alias_be)
{
	const struct lb_vtep6 *known = fl_vtep6(alias_be);

	for (int i = 0; known && i < 4; i++)
		to_be[i] = known->word_be[i];
	return known;
}

static __always_inline int fl_tunnel6_drop(void)
{
	lb_env_count(&(struct lb_env){0}, LB_REASON_DROP_UNKNOWN_NODE);
	return TC_ACT_SHOT;
}

static __always_inline int fl_tunnel6_redirect(struct __sk_buff *skb, union lb_backend *outer)
{
	const struct lb_ipsec *ipsec = FL_LOOKUP(fl_ipsec, 0);
	struct bpf_tunnel_key *key = FL_CPU(tunnel_key);

	if (!ipsec || !ipsec->device || !lb_tunnel6_pack(outer))
		return TC_ACT_SHOT;
	*key = (struct bpf_tunnel_key){.tunnel_id = __builtin_bswap32(outer->t.vxlan_vni_be) >> 8,
				       .tunnel_ttl = outer->t.ip[LB_IP_TTL]};
	if (!fl_vtep6_copy(key->local_ipv6, lb_load32(outer->t.ip + LB_IP_SADDR)) ||
	    !fl_vtep6_copy(key->remote_ipv6, lb_load32(outer->t.ip + LB_IP_DADDR)))
		return fl_tunnel6_drop();
	skb->mark = 0;
	if (bpf_skb_store_bytes(skb, 0, outer->t.inner_dst, LB_ETH_LEN, 0) ||
	    bpf_skb_set_tunnel_key(skb, key, sizeof(*key), BPF_F_TUNINFO_IPV6))
		return TC_ACT_SHOT;
	return (int)bpf_redirect(ipsec->device, 0);
}

/* A frame for the peer that the outer header in fl_cpu.outer names. */
lb_global int fl_tunnel6_send(struct __sk_buff *skb, uint32_t has_outer)
{
	union lb_backend *outer = FL_CPU(outer);

	return has_outer && !fl_skb_strip(skb) ? TC_ACT_SHOT : fl_tunnel6_redirect(skb, outer);
}

/* A direct reply to another node's own socket. No route leads to an alias, so it goes as a symmetric reply. */
lb_global int fl_tunnel6_return(struct __sk_buff *skb, uint32_t alias_be)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	union lb_backend *outer = FL_CPU(outer);

	if (!config)
		return TC_ACT_SHOT;
	lb_make_outer(outer, config, alias_be);
	lb_write_mesh_mac(outer->t.inner_dst, LB_MAC_RETURN, alias_be);
	lb_write_mesh_mac(outer->t.inner_src, LB_MAC_ENTRY, config->vtep_be);
	return fl_tunnel6_redirect(skb, outer);
}

/* For fl_unwrap. Writes the outer header of a frame from flvxlan into fl_cpu.outer. 0: no node has sent it. */
lb_global int fl_tunnel6_receive(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	union lb_backend *outer = FL_CPU(outer);
	struct bpf_tunnel_key key = {0};
	uint32_t peer_be;

	if (!config || bpf_skb_get_tunnel_key(skb, &key, sizeof(key), BPF_F_TUNINFO_IPV6) ||
	    fl_vtep6_find(key.local_ipv6) != config->tunnel_be)
		return 0;
	peer_be = fl_vtep6_find(key.remote_ipv6);
	if (!peer_be || !fl_unwrap_begin(skb, config, outer, peer_be, key.tunnel_id))
		return 0;
	lb_tunnel6_unpack(outer, config->vni_be);
	return 1;
}

/* An IPv4 tunnel packet for this node's alias. The driver's own devices bring real ones, and the wire only forged ones. */
static __always_inline int fl_tunnel6_arrived(const struct __sk_buff *skb)
{
	const struct lb_ipsec *ipsec = FL_LOOKUP(fl_ipsec, 0);

	return (ipsec && skb->ifindex == ipsec->device) || fl_is_cutter(skb->ifindex) ? FL_IPSEC_CHECKED : fl_tunnel6_drop();
}

/* As fl_is_made_up, for any IPv6 packet with a node's data path address as its source. 1: the frame is dropped. */
lb_global int fl_is_made_up6(struct __sk_buff *skb)
{
	struct bpf_fib_lookup fib = {.family = 10 /* AF_INET6 */, .ifindex = skb->ifindex};
	long found;

	if (fl_is_cutter(skb->ifindex) || bpf_skb_load_bytes(skb, LB_ETH_LEN + LB_IP6_SADDR, fib.ipv6_dst, sizeof(fib.ipv6_dst)) ||
	    !fl_vtep6_find(fib.ipv6_dst))
		return 0;
	found = bpf_fib_lookup(skb, &fib, sizeof(fib), BPF_FIB_LOOKUP_OUTPUT);
	if (found < BPF_FIB_LKUP_RET_BLACKHOLE || found > BPF_FIB_LKUP_RET_NOT_FWDED)
		return 0;
	fl_tunnel6_drop();
	return 1;
}
#endif

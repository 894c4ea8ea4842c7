/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPSEC_H
#define FL_BPF_IPSEC_H
/*
 * The host's IPsec policies at tc, while LB_CONFIG_IPSEC is set. A redirect skips the kernel's xfrm, so a covered
 * packet (lb_policy.h) takes none:
 *
 *   to a peer      --> flvxlan --> the kernel adds VXLAN, and protects or discards it
 *   from a peer    --> the kernel decrypts and checks it --> flvxlan: fl_unwrap --> the usual decision
 *   from a client  --> left to the kernel, which has no socket for it
 *   to a client    --> dropped
 *
 * The kernel's VXLAN neither sends nor accepts reserved bytes, which hold a search's origin. Such a frame travels
 * whole inside a second VXLAN header, addressed to LB_MAC_WRAPPED.
 */
#include "bpf/deliver_skb.h"
#include "lbtables/mesh/lb_uplink.h"
#include "lbtables/packet/lb_policy.h"

enum {
	FL_IPSEC_CLEAR = -2,   /* no tc action: no policy covers the packet */
	FL_IPSEC_CHECKED = -3, /* nor this: the packet has passed the policies before */
};

/* Of the flow in the scratch space. */
lb_global int fl_ipsec_covers(void)
{
	const struct lb_policy_flow *flow = FL_CPU(policy_flow);
	const struct lb_ipsec *ipsec = FL_LOOKUP(fl_ipsec, 0);
	const struct lb_policy_list *list;
	struct lb_policy_key key = {.bits = 64};

	if (!ipsec || ipsec->error)
		return 1;
	key.direction = flow->direction;
	key.remote_be = flow->remote_be;
	list = bpf_map_lookup_elem(&fl_policies, &key);
	return list && lb_policy_covers(list, flow);
}

/* Fills that flow from the packet. NULL: it is not IPv4. */
static __always_inline struct lb_policy_flow *fl_ipsec_parse(struct __sk_buff *skb, enum lb_direction direction)
{
	struct lb_policy_flow *flow = FL_CPU(policy_flow);
	const bool out = direction == LB_OUTBOUND;
	uint32_t words[3]; /* the IP header up to its addresses; then those; then the ports */
	const uint8_t *bytes = (const uint8_t *)words;
	uint16_t source, destination;
	uint32_t l4;
	bool later;

	if (bpf_skb_load_bytes(skb, LB_AT_IP, words, LB_IP_SADDR) || bytes[0] >> 4 != 4)
		return (void *)0;
	l4 = LB_AT_IP + (bytes[0] & 0xfU) * 4;
	later = lb_load16(bytes + LB_IP_FRAGMENT) & LB_IP_OFFSET_BE;
	flow->proto = bytes[LB_IP_PROTO];
	flow->direction = direction;
	if (bpf_skb_load_bytes(skb, LB_AT_IP + LB_IP_SADDR, words, 8))
		return (void *)0;
	flow->local_be = words[!out];
	flow->remote_be = words[out];
	flow->ports = flow->ports_known = 0;
	if (later || bpf_skb_load_bytes(skb, l4, words, 4))
		return flow;
	source = flow->proto == LB_PROTO_ICMP ? (uint16_t)(bytes[0] << 8) : lb_load16(bytes);
	destination = flow->proto == LB_PROTO_ICMP ? (uint16_t)(bytes[1] << 8) : lb_load16(bytes + 2);
	flow->ports = out ? lb_policy_ports(source, destination) : lb_policy_ports(destination, source);
	flow->ports_known = ~0U;
	return flow;
}

static __always_inline int fl_ipsec_drop(void)
{
	lb_env_count(&(struct lb_env){0}, LB_REASON_DROP_IPSEC);
	return TC_ACT_SHOT;
}

/* Before the decision. TC_ACT_UNSPEC: a policy covers the packet or the reply to it, so it is the kernel's. */
lb_global int fl_ipsec_arrived(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_ipsec *ipsec = FL_LOOKUP(fl_ipsec, 0);
	struct lb_policy_flow *flow;
	struct lb_env env = {0};
	uint16_t port_be;
	bool udp;

	if (!config || !ipsec)
		return TC_ACT_UNSPEC;
	if (skb->ifindex == ipsec->device || fl_is_cutter(skb->ifindex))
		return FL_IPSEC_CHECKED;
	flow = fl_ipsec_parse(skb, LB_INBOUND);
	if (!flow)
		return skb->protocol == LB_ETHERTYPE_ARP_BE ? FL_IPSEC_CLEAR : TC_ACT_UNSPEC;
	port_be = (uint16_t)(flow->ports >> 16);
	udp = flow->proto == LB_PROTO_UDP;
	if (udp && port_be == config->vxlan_port_be && flow->local_be == config->tunnel_be) {
		if (!fl_ipsec_covers())
			return FL_IPSEC_CLEAR;
		if (!ipsec->device)
			lb_env_count(&env, LB_REASON_DROP_IPSEC);
		return TC_ACT_UNSPEC;
	}
	if (!udp && flow->proto != LB_PROTO_TCP)
		return fl_ipsec_covers() ? TC_ACT_UNSPEC : FL_IPSEC_CLEAR;
	if (!fl_ipsec_covers()) {
		flow->direction = LB_OUTBOUND;
		if (!fl_ipsec_covers())
			return FL_IPSEC_CLEAR;
	}
	if (lb_port_read(&env, lb_port_index(port_be, udp), flow->local_be).ring && lb_is_own(&env, config, flow->local_be))
		lb_env_count(&env, LB_REASON_DROP_IPSEC);
	return TC_ACT_UNSPEC;
}

/* Sends the uncovered packet that the scratch flow describes, as fl_skb_route does. bpf_redirect_neigh must be given the
 * next hop: its own lookup asks the policies without ports, and so misses a bypass for one port. */
lb_global int fl_ipsec_bypass(struct __sk_buff *skb)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_policy_flow *flow = FL_CPU(policy_flow);
	struct bpf_fib_lookup *fib = FL_CPU(fib);

	if (!config)
		return TC_ACT_SHOT;
	*fib = (struct bpf_fib_lookup){
	    .family = 2, /* AF_INET */
	    .ipv4_src = flow->local_be,
	    .ipv4_dst = flow->remote_be,
	    .ifindex = config->uplink_ifindex,
	};
	return fl_skb_follow_route(skb, fib);
}

/* A finished reply or ICMP error. */
lb_global int fl_ipsec_to_client(struct __sk_buff *skb)
{
	if (!fl_ipsec_parse(skb, LB_OUTBOUND) || fl_ipsec_covers())
		return fl_ipsec_drop();
	return fl_ipsec_bypass(skb);
}

static __always_inline bool fl_ipsec_covers_peer(const struct lb_config *config, uint32_t peer_be, enum lb_direction direction)
{
	struct lb_policy_flow *flow = FL_CPU(policy_flow);

	*flow = lb_policy_tunnel(config->tunnel_be, config->vxlan_port_be, peer_be, direction);
	return fl_ipsec_covers();
}

/* A frame for the peer that the outer header in fl_cpu.outer names. */
lb_global int fl_ipsec_tunnel(struct __sk_buff *skb, uint32_t has_outer)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_ipsec *ipsec = FL_LOOKUP(fl_ipsec, 0);
	union lb_backend *outer = FL_CPU(outer);
	struct bpf_tunnel_key *key = FL_CPU(tunnel_key);

	if (!config || !ipsec)
		return TC_ACT_SHOT;
	if (!fl_ipsec_covers_peer(config, lb_load32(outer->t.ip + LB_IP_DADDR), LB_OUTBOUND))
		return fl_skb_set_outer(skb, outer, has_outer) ? fl_ipsec_bypass(skb) : TC_ACT_SHOT;
	if (!ipsec->device)
		return fl_ipsec_drop();
	if (outer->t.vxlan_flags_be != LB_VXLAN_FLAGS_BE || outer->t.vxlan_vni_be & ~LB_VXLAN_VNI_MASK_BE) {
		if (!fl_skb_set_outer(skb, outer, has_outer))
			return TC_ACT_SHOT;
		lb_write_mesh_mac(outer->t.inner_dst, LB_MAC_WRAPPED, 0);
		lb_write_mesh_mac(outer->t.inner_src, LB_MAC_ENTRY, config->vtep_be);
		outer->t.inner_type_be = LB_ETHERTYPE_IPV4_BE;
	} else if (has_outer && !fl_skb_strip(skb)) {
		return TC_ACT_SHOT;
	}
	/* Without DF: the kernel fragments a packet that ESP makes too long. */
	*key = (struct bpf_tunnel_key){
	    .tunnel_id = __builtin_bswap32(outer->t.vxlan_vni_be) >> 8,
	    .remote_ipv4 = __builtin_bswap32(lb_load32(outer->t.ip + LB_IP_DADDR)),
	    .local_ipv4 = __builtin_bswap32(config->tunnel_be),
	    .tunnel_ttl = outer->t.ip[LB_IP_TTL],
	};
	skb->mark = 0; /* the daemon has left out the policies for marks */
	if (bpf_skb_store_bytes(skb, 0, outer->t.inner_dst, LB_ETH_LEN, 0) ||
	    bpf_skb_set_tunnel_key(skb, key, sizeof(*key), BPF_F_ZERO_CSUM_TX))
		return TC_ACT_SHOT;
	return (int)bpf_redirect(ipsec->device, 0);
}

/* Makes the outer header of a frame from flvxlan. */
static __always_inline bool fl_unwrap_begin(struct __sk_buff *skb, const struct lb_config *config, union lb_backend *outer,
					    uint32_t peer_be, uint32_t vni)
{
	lb_make_outer(outer, config, peer_be);
	lb_store32(outer->t.ip + LB_IP_SADDR, peer_be);
	lb_store32(outer->t.ip + LB_IP_DADDR, config->tunnel_be);
	outer->t.vxlan_vni_be = __builtin_bswap32(vni << 8);
	return !bpf_skb_load_bytes(skb, 0, outer->t.inner_dst, LB_ETH_LEN);
}
#endif

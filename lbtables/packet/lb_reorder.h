/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_REORDER_H
#define FL_LBTABLES_PACKET_LB_REORDER_H
/*
 * Fragments may arrive in any order (RFC 791), but the decision needs the first one first, because only that has the ports.
 * tc therefore holds a later fragment until its first has passed (bpf/reorder.h). XDP and DPDK cannot hold a frame, and
 * leave fragments to tc.
 */
#include "lbtables/mesh/lb_uplink.h"

/* A fragment that trails its first by more than this is taken for part of a new datagram with the same ID. */
enum { LB_REORDER_MS = 5000 };

/* at: where an Ethernet header begins. May be true for other protocols than IPv4. */
lb_inline bool lb_is_fragment_at(const struct lb_frame *frame, uint32_t at)
{
	const uint8_t *ip = frame->data + at + LB_AT_IP;

	return ip + LB_IP_MIN <= frame->end && (lb_load16(ip + LB_IP_FRAGMENT) & (LB_IP_MF_BE | LB_IP_OFFSET_BE));
}

/* Of a tunnelled frame. A reply to another host needs no order, because its entry node looks nothing up. */
lb_inline bool lb_tunnel_needs_order(const struct lb_config *config, const struct lb_frame *frame)
{
	const uint8_t *eth = frame->data + LB_OUTER_LEN;

	return eth + LB_AT_L4 <= frame->end && lb_is_fragment_at(frame, LB_OUTER_LEN) &&
	       (lb_load32(frame->data + LB_AT_VXLAN + LB_VXLAN_VNI) & LB_VXLAN_VNI_MASK_BE) == config->vni_be &&
	       (!lb_is_mesh_mac(eth, LB_MAC_RETURN) || lb_load32(eth + LB_AT_IP + LB_IP_DADDR) == config->tunnel_be);
}

/* Names the datagram of a TCP or UDP fragment. scope: keeps the senders of different links apart. False: any other frame. */
lb_inline bool lb_reorder_key(const uint8_t *eth, const uint8_t *end, enum lb_fragment_side side, uint32_t scope,
			      struct lb_fragment_key *key)
{
	const uint8_t *ip = eth + LB_AT_IP;

	if (ip + LB_IP_MIN > end || lb_load16(eth + LB_ETH_TYPE) != LB_ETHERTYPE_IPV4_BE ||
	    (ip[LB_IP_PROTO] != LB_PROTO_UDP && ip[LB_IP_PROTO] != LB_PROTO_TCP))
		return false;
	*key = (struct lb_fragment_key){lb_load32(ip + LB_IP_SADDR) ^ scope, lb_load32(ip + LB_IP_DADDR), lb_load16(ip + LB_IP_ID),
					ip[LB_IP_PROTO], (uint8_t)side};
	return true;
}

lb_inline uint32_t lb_reorder_now_ms(struct lb_env *env)
{
	return (uint32_t)(lb_env_now_ns(env) / 1000000);
}

/* A first fragment has passed. cut_to: the MTU, if it still has to be fragmented itself; else 0. */
lb_inline void lb_reorder_note(struct lb_env *env, const struct lb_fragment_key *key, uint16_t cut_to)
{
	lb_env_fragment_put(env, key, &(struct lb_fragment){.backend = lb_reorder_now_ms(env), .cut_to = cut_to});
}

/* Would a later fragment of this IP length be ahead of its first? One that is fragmented too stays behind it. */
lb_inline bool lb_reorder_is_early(struct lb_env *env, const struct lb_fragment_key *key, uint32_t total)
{
	struct lb_fragment first = {0};

	return lb_env_fragment_get(env, key, &first) || lb_reorder_now_ms(env) - first.backend > LB_REORDER_MS ||
	       total <= first.cut_to;
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_UPLINK6_H
#define FL_LBTABLES_MESH_LB_UPLINK6_H
/* lb_uplink for IPv6 clients: a plain IPv6 frame, or one inside the tunnel. LB_ENV_IPV6 holds throughout. */
#include "lbtables/mesh/lb_uplink.h"

lb_inline bool lb_is_ipv6_frame(const struct lb_frame *frame)
{
	return frame->data + LB_ETH_LEN <= frame->end && lb_load16(frame->data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE;
}

/* The first step. tunnelled: the frame is lb_is_tunnelled and lb_tunnels_ipv6. */
lb_inline void lb_uplink6_parse(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_frame *frame, bool tunnelled)
{
	const uint8_t *eth = frame->data + LB_OUTER_LEN;

	lb_parse6(env, hook, tunnelled ? LB_OUTER_LEN + LB_ETH_LEN : LB_ETH_LEN,
		  tunnelled && eth + LB_ETH_LEN <= frame->end && lb_is_mesh_mac(eth, LB_MAC_RETURN));
}

/* As lb_uplink_begin. lb_arrive and lb_uplink_end follow LB_MISS. */
lb_inline void lb_uplink6_begin(struct lb_env *env, const struct lb_config *config, const struct lb_frame *frame, bool tunnelled,
				struct lb_verdict *v)
{
	const struct lb_packet6 *p6 = lb_packet6(env);
	uint8_t *ip = frame->data + LB_AT_IP;
	struct lb_ip p;

	lb_verdict_init(v);
	if (!p6 || ip + LB_IP_MIN > frame->end || (frame->data[0] & 1))
		return;
	if (tunnelled) {
		if (lb_load16(frame->data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV4_BE &&
		    lb_parse_ip(&p, ip, frame->end, frame->length - LB_ETH_LEN) == LB_PARSED_OK)
			lb_tunnel(env, config, frame, &p, v);
		return;
	}
	v->reason = LB_REASON_IPV6;
	if (p6->own && lb_parse_ip6(p6, &p, ip, frame->end, frame->length - LB_ETH_LEN, false) == LB_PARSED_OK &&
	    lb_parse_ports6(p6, &p, frame->end) == LB_PARSED_OK)
		lb_entry(env, config, frame, &p, v);
}

/* Is the frame for lb_uplink6, and not for lb_uplink? */
lb_inline bool lb_is_for_uplink6(const struct lb_config *config, const struct lb_frame *frame)
{
	return lb_is_ipv6_frame(frame) ||
	       (frame->data + LB_ETH_LEN <= frame->end && lb_load16(frame->data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV4_BE &&
		lb_is_tunnelled(config, frame) && lb_tunnels_ipv6(frame));
}

/* The whole decision, for a target whose hook is the frame. */
lb_inline void lb_uplink6(struct lb_env *env, const struct lb_frame *frame, struct lb_verdict *v)
{
	LB_ENV_HOOK *hook = (LB_ENV_HOOK *)(uintptr_t)frame;
	const struct lb_config *config = lb_env_config(env);
	const bool tunnelled = !lb_is_ipv6_frame(frame);

	lb_verdict_init(v);
	if (!config)
		return;
	lb_uplink6_parse(env, hook, frame, tunnelled);
	lb_uplink6_begin(env, config, frame, tunnelled, v);
	if (!LB_ENV_TASKS || v->action != LB_MISS)
		return;
	lb_arrive(env, hook);
	lb_uplink_end(env, frame, v);
}
#endif

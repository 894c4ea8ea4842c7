/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LB_HOST6_H
#define FL_LBTABLES_LB_HOST6_H
/* lb_host.h for both families. A frame needs LB_HOST6_ROOM bytes before it and behind it. */
#include "lbtables/lb_host.h"
/* after the accessors */
#include "lbtables/mesh/lb_reply6.h"
#include "lbtables/mesh/lb_uplink6.h"

enum { LB_HOST6_ROOM = LB_OUTER_LEN + LB_IP6_LEN + LB_ICMP_LEN };

static inline struct lb_frame lb_host_frame_of(const struct lb_host_frame *f)
{
	return (struct lb_frame){f->bytes + f->head, f->bytes + f->head + f->length, f->length};
}

/* Gives the packet behind the Ethernet header its new front. False: no room. */
static inline bool lb_host_put_front(struct lb_host_frame *f, const struct lb_front *front)
{
	const uint32_t behind = f->head + LB_ETH_LEN + front->replaces;
	uint8_t *eth;

	if (behind < LB_ETH_LEN + (uint32_t)front->length || behind > f->size)
		return false;
	eth = f->bytes + behind - front->length - LB_ETH_LEN;
	memmove(eth, f->bytes + f->head, LB_ETH_TYPE);
	lb_store16(eth + LB_ETH_TYPE, front->bytes[0] >> 4 == 6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
	memcpy(eth + LB_ETH_LEN, front->bytes, front->length);
	f->length = front->ends ? LB_ETH_LEN + (uint32_t)front->length : f->length - front->replaces + front->length;
	f->head = (uint32_t)(eth - f->bytes);
	if (front->l4_check) {
		uint8_t *field = eth + LB_ETH_LEN + front->l4_check;
		const uint16_t check = lb_csum_apply(lb_load16(field), front->addr_diff);

		lb_store16(field, front->udp && !check ? 0xffff : check);
	}
	return true;
}

static inline void lb_host_strip(struct lb_host_frame *f, uint32_t bytes)
{
	f->head += bytes;
	f->length -= bytes;
}

static inline bool lb_host_to_ipv4(struct lb_env *env, struct lb_host_frame *f, uint32_t task)
{
	struct lb_frame frame = lb_host_frame_of(f);

	return lb_parse6(env, &frame, LB_ETH_LEN, false) &&
	       lb_to_ipv4(env, &frame, env->packet6.pseudo_be, env->tables->tasks[task].addr_be) &&
	       lb_host_put_front(f, &env->packet6.front);
}

static inline bool lb_host_icmp6(struct lb_env *env, struct lb_host_frame *f, const struct lb_verdict *v)
{
	struct lb_frame frame = lb_host_frame_of(f);

	if (!lb_make_icmp6(env, &frame, LB_ETH_LEN, lb_icmp6_kind(v->icmp_type, v->icmp_code), v->icmp_mtu) ||
	    !lb_host_put_front(f, &env->packet6.front))
		return false;
	lb_swap_macs(f->bytes + f->head);
	return true;
}

static inline void lb_host_syn_ack6(struct lb_env *env, struct lb_host_frame *f, const struct lb_verdict *v)
{
	const struct lb_front *front = &env->packet6.front;
	union lb_backend outer;

	memcpy(f->bytes + f->head + v->strip + LB_ETH_LEN, front->bytes, front->length);
	f->length = v->strip + (uint32_t)LB_ETH_LEN + front->length;
	if (!v->vtep_be) {
		lb_host_strip(f, v->strip);
		return;
	}
	lb_cookie_outer(&outer, env->tables->config, v, LB_ETH_LEN + (uint32_t)front->length);
	lb_write_inner_ipv6((uint8_t *)&outer);
	memcpy(f->bytes + f->head, &outer, sizeof(outer));
}

/* lb_host_apply for a frame that is IPv6, or has become so. */
static inline bool lb_host_apply6(struct lb_env *env, struct lb_host_frame *f, const struct lb_verdict *v)
{
	switch (v->action) {
	case LB_ENCAP:
	case LB_REENCAP:
	case LB_REPLY_TUNNEL:
		if (!lb_host_apply(env, f, v))
			return false;
		if (v->action == LB_REPLY_TUNNEL)
			lb_store16(f->bytes + f->head + LB_ETH_TYPE, LB_ETHERTYPE_IPV4_BE);
		lb_write_inner_ipv6(f->bytes + f->head);
		return true;
	case LB_DELIVER_TRANSLATED:
		lb_host_strip(f, v->strip);
		return lb_host_to_ipv4(env, f, v->task);
	case LB_ICMP:
		lb_host_strip(f, v->strip);
		return lb_host_icmp6(env, f, v);
	case LB_SYN_ACK:
		lb_host_syn_ack6(env, f, v);
		return true;
	default:
		return lb_host_apply(env, f, v);
	}
}

/* As lb_host_uplink. */
static inline void lb_host_uplink_any(struct lb_env *env, struct lb_host_frame *f, struct lb_verdict *v)
{
	const struct lb_frame frame = lb_host_frame_of(f);

	if (!env->tables->ipv6.config || !lb_is_for_uplink6(env->tables->config, &frame)) {
		lb_host_uplink(env, f, v);
		return;
	}
	env->ipv6 = true;
	lb_uplink6(env, &frame, v);
	if (v->reason != LB_REASON_NOT_OURS)
		lb_env_count(env, v->reason);
	if (!lb_host_apply6(env, f, v))
		v->action = LB_DROP;
	env->ipv6 = false;
}

static inline bool lb_host_reply6(struct lb_env *env, struct lb_host_frame *f, uint32_t ifindex, struct lb_verdict *v)
{
	struct lb_frame frame = lb_host_frame_of(f);

	if (lb_is_ipv6_frame(&frame)) {
		lb_parse6(env, &frame, LB_ETH_LEN, true);
		lb_reply6(env, &frame, ifindex, v);
		return lb_host_apply6(env, f, v);
	}
	lb_reply(env, &frame, ifindex, v);
	if (v->action != LB_REPLY && v->action != LB_REPLY_TUNNEL)
		return lb_host_apply(env, f, v);
	return lb_to_ipv6(env, &frame) && lb_host_put_front(f, &env->packet6.front) && lb_host_apply6(env, f, v);
}

/* As lb_host_task. */
static inline void lb_host_task_any(struct lb_env *env, struct lb_host_frame *f, uint32_t ifindex, struct lb_verdict *v)
{
	const struct lb_frame frame = lb_host_frame_of(f);
	bool applied;

	lb_reply(env, &frame, ifindex, v);
	env->ipv6 = env->tables->ipv6.config && v->action == LB_PASS && (lb_is_ipv6_frame(&frame) || lb_is_for_pseudo(&frame));
	applied = env->ipv6 ? lb_host_reply6(env, f, ifindex, v) : lb_host_apply(env, f, v);
	env->ipv6 = false;
	if (v->reason != LB_REASON_NOT_OURS)
		lb_env_count(env, v->reason);
	if (!applied)
		v->action = LB_DROP;
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_OVERLAY_LB_OVERLAY_HOST_H
#define FL_LBTABLES_OVERLAY_LB_OVERLAY_HOST_H
/* The decision on overlay networks' packets on the host, as lb_host.h has the others. */
#include "lbtables/lb_host.h"
#include "lbtables/overlay/lb_vip_host.h"
#include "lbtables/overlay/lb_vip_packet.h"

/* Where the tables are is their owner's business. NULL: there is no such entry. */
struct lb_overlay_tables {
	struct lb_link *(*link)(void *context, uint32_t ifindex);
	struct lb_endpoint *(*endpoint)(void *context, const struct lb_endpoint_key *key);
	const uint32_t *(*member)(void *context, const struct lb_member_key *key);
	/* For sockets alone. */
	const uint32_t *(*subnet)(void *context, const struct lb_subnet_key *key);
	uint64_t (*near)(void *context, uint32_t word);
	void *context;
	struct lb_host_vip_flows *flows;
};

lb_inline struct lb_link *lb_env_link(struct lb_env *env, uint32_t ifindex)
{
	return env->overlay ? env->overlay->link(env->overlay->context, ifindex) : NULL;
}
lb_inline struct lb_endpoint *lb_env_endpoint(struct lb_env *env, const struct lb_endpoint_key *key)
{
	return env->overlay ? env->overlay->endpoint(env->overlay->context, key) : NULL;
}
lb_inline const uint32_t *lb_env_member(struct lb_env *env, const struct lb_member_key *key)
{
	return env->overlay->member(env->overlay->context, key);
}
lb_inline const uint32_t *lb_env_subnet(struct lb_env *env, const struct lb_subnet_key *key)
{
	return env->overlay->subnet(env->overlay->context, key);
}
lb_inline uint64_t lb_env_near(struct lb_env *env, uint32_t word)
{
	return env->overlay->near(env->overlay->context, word);
}
lb_inline struct lb_vip_entry *lb_env_vip_entry(struct lb_env *env, const struct lb_vip_key *key)
{
	const int place = lb_host_vip_place(env->overlay->flows, key);

	return place < 0 ? NULL : &env->overlay->flows->at[place].entry;
}
lb_inline int lb_env_vip_put(struct lb_env *env, const struct lb_vip_key *key, const struct lb_vip_entry *entry,
			     bool is_new)
{
	return lb_host_vip_put(env->overlay->flows, key, entry, is_new);
}
lb_inline void lb_env_vip_remove(struct lb_env *env, const struct lb_vip_key *key)
{
	lb_host_vip_remove(env->overlay->flows, key);
}
lb_inline int lb_env_vip_enqueue(struct lb_env *env, const struct lb_vip_key *key)
{
	struct lb_host_vip_flows *flows = env->overlay->flows;

	flows->queue[flows->tail++ % LB_HOST_VIP_ENTRIES] = *key;
	return 0;
}
lb_inline int lb_env_vip_dequeue(struct lb_env *env, struct lb_vip_key *key)
{
	struct lb_host_vip_flows *flows = env->overlay->flows;

	if (flows->head == flows->tail)
		return -1;
	*key = flows->queue[flows->head++ % LB_HOST_VIP_ENTRIES];
	return 0;
}
lb_inline uint32_t *lb_env_vip_direct(struct lb_env *env, uint32_t slot)
{
	return &env->overlay->flows->direct[slot];
}

/* The host holds no fragments: its caller may send them again. */
static inline void lb_host_vip_receive(struct lb_env *env, const struct lb_frame *frame, struct lb_verdict *v)
{
	const struct lb_frame inner = {frame->data + v->strip, frame->end, frame->length - v->strip};
	struct lb_vip_query q;

	if (v->action != LB_DELIVER_TRANSLATED)
		return;
	lb_vip_read(env, &inner, v->ifindex, true, &q);
	lb_vip_translate(env, &q, true);
	lb_vip_receive(env, &inner, &q, v);
}

/* A frame that a task sends on its link to an overlay network. */
static inline void lb_host_overlay_task(struct lb_env *env, struct lb_host_frame *f,
					uint32_t ifindex, struct lb_verdict *v)
{
	struct lb_frame frame = {
	    .data = f->bytes + f->head, .end = f->bytes + f->head + f->length, .length = f->length};
	union lb_backend outer;

	lb_overlay_task(env, &frame, ifindex, &outer, v);
	if (v->action == LB_MISS) {
		struct lb_vip_query q;

		lb_vip_read(env, &frame, ifindex, false, &q);
		lb_vip_translate(env, &q, false);
		lb_vip_send(env, &frame, &q, &outer, v);
	}
	if (v->reason != LB_REASON_NOT_OURS)
		lb_env_count(env, v->reason);
	lb_host_vip_receive(env, &frame, v);
	if (v->action == LB_RESET) {
		f->length = LB_RESET_FRAME;
	} else if (v->action == LB_TUNNEL && f->head >= LB_OUTER_LEN) {
		/* Ethernet addresses are the kernel's to fill in: the task's frame keeps its own.
		 */
		memmove(frame.data - LB_OUTER_LEN, frame.data, LB_ETH_LEN);
		memcpy(frame.data - LB_OUTER_LEN + LB_ETH_LEN, (uint8_t *)&outer + LB_ETH_LEN,
		       LB_OUTER_LEN);
		f->head -= LB_OUTER_LEN;
		f->length += LB_OUTER_LEN;
	} else if (v->action == LB_TUNNEL || !lb_host_apply(env, f, v)) {
		v->action = LB_DROP;
	}
}

/* A frame of which lb_host_uplink says LB_REASON_TUNNEL_NOT_OURS. */
static inline void lb_host_overlay_uplink(struct lb_env *env, struct lb_host_frame *f,
					  struct lb_verdict *v)
{
	struct lb_frame frame = {
	    .data = f->bytes + f->head, .end = f->bytes + f->head + f->length, .length = f->length};

	lb_overlay_uplink(env, &frame, v);
	if (v->reason != LB_REASON_TUNNEL_NOT_OURS)
		lb_env_count(env, v->reason);
	lb_host_vip_receive(env, &frame, v);
	if (!lb_host_apply(env, f, v))
		v->action = LB_DROP;
}
#endif

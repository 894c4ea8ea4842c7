/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_BURST_DIRECTOR_ENV_H
#define FL_DATAPLANE_BURST_DIRECTOR_ENV_H
/* The director's accessors, and the steps that direct.h and direct6.h share. */
#define LB_ENV_DIRECTOR(env) (&(env)->tables->director)
#define LB_ENV_EVENTS(env)   ((env)->tables->director.events)
#include "lbtables/director/lb_director_env_tables.h"

lb_inline struct lb_task_counters *lb_env_server_counters(struct lb_env *env, uint32_t id)
{
	return id < LB_SERVERS_MAX ? &env->director_counters->servers[id] : NULL;
}

/* A forwarder begins with its lb_env. */
#undef LB_ENV_LEAVES_EDITS
#define LB_ENV_LEAVES_EDITS(env) burst_has_kernel((const struct forwarder *)(env))

#include "lbtables/director/lb_direct_write.h"
#include "lbtables/packet/lb_reset.h"
/* after the decision */
#include "dataplane/burst/stages.h"

/* A frame and its verdict. */
struct directed {
	BURST_FRAME *m;
	struct lb_frame frame;
	struct lb_ip p;
	struct lb_directed d;
};

/* hop may be NULL. */
static inline uint32_t direct_reply_mtu(struct forwarder *f, const struct next_hop *hop)
{
	const uint32_t uplink_mtu = lb_env_config(&f->env)->uplink_mtu;

	return hop && hop->mtu && hop->mtu < uplink_mtu ? hop->mtu : uplink_mtu;
}

/* Carries out LB_DIRECT_EDIT, and returns the next action. The kernel would edit a frame again that is passed to it later. */
static inline int direct_edit(struct forwarder *f, struct directed *x)
{
	const struct lb_segment *s = &x->d.segment;
	uint8_t *eth;

	if (burst_has_kernel(f))
		return LB_DIRECT_LEAVE;
	eth = burst_prepend(x->m, lb_segment_growth(s, (uint32_t)(x->frame.end - x->frame.data)));
	if (!eth || !burst_cut(x->m, LB_ETH_LEN + (uint32_t)s->total))
		return lb_direct_drop(&x->d, LB_REASON_DROP_HEADROOM);
	lb_segment_write(s, eth, x->frame.data);
	x->frame = burst_frame_of(x->m);
	return lb_direct_onward(&x->d);
}

static inline void direct_answer(struct forwarder *f, struct directed *x, struct forwarded *done)
{
	struct lb_verdict v = {0};

	/* The kernel fragments what may be fragmented. */
	if (x->d.icmp_mtu && burst_has_kernel(f) && !(lb_load16(x->p.ip + LB_IP_FRAGMENT) & LB_IP_DF_BE)) {
		burst_pass(f, x->m, LB_REASON_NOT_OURS, 0, done);
		return;
	}
	lb_direct_answer(&x->p, &x->d, &v);
	lb_env_count(&f->env, v.reason);
	if (v.action == LB_ICMP)
		burst_answer(f, x->m, done, &v);
	else
		burst_drop(x->m, v.reason);
}

/* Any verdict on an IPv4 frame that does not forward it. */
static inline void direct_refuse(struct forwarder *f, struct directed *x, int action, struct forwarded *done)
{
	if (action == LB_DIRECT_ICMP || action == LB_DIRECT_DROP)
		lb_direct_report_refusal(&f->env, &x->d);
	if (action == LB_DIRECT_ICMP) {
		direct_answer(f, x, done);
	} else if (action == LB_DIRECT_CUT) {
		burst_pass(f, x->m, LB_REASON_ENTRY_CUT, x->d.icmp_mtu, done);
	} else if (action == LB_DIRECT_RESET && lb_direct_may_reset(&x->frame, &x->p) && burst_cut(x->m, LB_RESET_FRAME)) {
		lb_env_count(&f->env, x->d.reason);
		lb_write_reset(x->frame.data, &x->p);
		burst_send(x->m, x->d.reason, done);
	} else if (action == LB_DIRECT_RESET || action == LB_DIRECT_DROP) {
		lb_env_count(&f->env, x->d.reason);
		burst_drop(x->m, x->d.reason);
	} else {
		burst_pass(f, x->m, LB_REASON_NOT_OURS, 0, done);
	}
}
#endif

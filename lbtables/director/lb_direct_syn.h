/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECT_SYN_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECT_SYN_H
/* From lb_direct_fast to lb_open, for a plain SYN. The differential test holds this to lb_direct. */
#include "lbtables/director/lb_direct_fast.h"

/* After lb_direct_fast has said LB_DIRECT_OPEN: what lb_direct_request would leave in *d. */
lb_inline void lb_direct_syn_describe(struct lb_env *env, const struct lb_frame *frame, struct lb_port port, struct lb_directed *d)
{
	const struct lb_ip p = lb_direct_fast_ip(frame->data + LB_AT_IP, 0);

	(void)env;
	lb_direct_fast_key(frame, LB_CONN_LIVE, &d->flow.conn);
	lb_segment_locate(&d->segment, &p);
	lb_numbers_glance(&d->segment.numbers, p.l4, frame->end, p.total - (uint32_t)LB_IP_MIN);
	d->segment.has_payload = lb_tcp_payload(p.l4, p.total - (uint32_t)LB_IP_MIN);
	d->ring = port.ring;
	d->target_port_be = port.target_port_be;
	d->opening = true;
	d->placed = false;
	lb_open_reset(d);
	d->state = lb_direct_state(LB_TCP_SYN, 0);
	d->now = LB_ENV_TICK(env);
}

/* Does choosing a server write nothing? A rate limit, a binding and a turn do. */
lb_inline bool lb_direct_syn_may_guess(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_settings *settings = lb_env_settings(env, d->ring);
	const struct lb_pool *pool = settings ? lb_env_pool(env, LB_PEEK(settings->pool)) : (const struct lb_pool *)0;

	return settings && pool && !LB_PEEK(settings->rate) && !LB_ONCE(pool->affinity_ticks) &&
	       LB_ONCE(pool->scheduler) != LB_POOL_TURN;
}

/* It puts the lookup off where it can, so that its cache misses overlap with that of the port's lease. */
lb_cold int lb_direct_syn_may_open(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_director *director = env && d ? lb_env_director(env) : (const struct lb_director *)0;

	if (!director || lb_ring_has_tasks(env, d->ring))
		return 0;
	if ((LB_PEEK(director->defers) || LB_ENV_INNER(env, false)) && (lb_ring_options(env, d->ring) & LB_POOL_BY_ARP))
		return 0;
	d->flow.hash = lb_conn_hash(director, &d->flow.conn);
	d->repeat = LB_REPEAT_UNKNOWN;
	return lb_direct_syn_may_guess(env, d) || !lb_open_repeats(env, d);
}

/*
 * After lb_direct_syn_describe.
 * Returns as lb_open, or LB_DIRECT_UNDECIDED if the SYN has a flow already, or may be a task's or the holder's.
 */
lb_inline int lb_direct_syn(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	int action;

	if (!lb_direct_syn_may_open(env, d))
		return LB_DIRECT_UNDECIDED;
	action = lb_open(env, hook, d);
	return d->repeat && lb_open_repeats(env, d) ? LB_DIRECT_UNDECIDED : action;
}
#endif

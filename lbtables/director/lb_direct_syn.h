/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECT_SYN_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECT_SYN_H
/*
 * lb_direct for the commonest new flow: a plain SYN whose first source port is free. It chooses the server and the port before it
 * knows that the flow is new, so that the cache misses of both entries overlap.
 * The differential test holds this to lb_direct.
 */
#include "lbtables/director/lb_direct_fast.h"

/* After lb_direct_fast has said LB_DIRECT_OPEN: what lb_direct_request would leave in *d. */
lb_inline void lb_direct_syn_describe(struct lb_env *env, const struct lb_frame *frame, struct lb_port port, struct lb_directed *d)
{
	const struct lb_ip p = lb_direct_fast_ip(frame->data + LB_AT_IP, 0);

	(void)env;
	lb_direct_fast_key(frame, LB_CONN_LIVE, &d->flow.conn);
	lb_segment_locate(&d->segment, &p);
	d->ring = port.ring;
	d->target_port_be = port.target_port_be;
	d->opening = true;
	d->placed = false;
	d->state = lb_direct_state(LB_TCP_SYN, 0);
	d->now = LB_ENV_TICK(env);
}

/* Starts the loads that a new key needs. BPF has no prefetch. */
lb_inline void lb_direct_syn_fetch(struct lb_env *env, const struct lb_director *director, const struct lb_lookup *l)
{
	const uint32_t group = lb_conn_group(director, l->hash, 0);
	const uint64_t *first = lb_env_tags(env, group), *second = lb_env_tags(env, lb_conn_group(director, l->hash, 1));
	const struct lb_conn *home = lb_env_conn(env, group * LB_CONN_WAYS + lb_conn_home(l->hash));

	if (!first || !second || !home)
		return;
	(void)lb_read_once(&home->word);
	(void)lb_read_once(first);
	(void)lb_read_once(second);
}

/* False: the key is new. */
lb_inline bool lb_direct_syn_may_find(struct lb_env *env, const struct lb_director *director, const struct lb_lookup *l)
{
	return lb_conn_candidates(env, director, l->hash, 0) | lb_conn_candidates(env, director, l->hash, 1) |
	       LB_ENV_OLD_GROUPS(env);
}

/* Has the SYN a flow already? It leaves d->flow as it is. */
lb_cold int lb_direct_syn_repeats(struct lb_env *env, struct lb_directed *d)
{
	if (!env || !d)
		return 1;
	d->record = d->flow;
	return lb_conn_find_by_tag(env, &d->record);
}

/* Claims the entry for replies, whose key is in d->other. Only another entry with its tag can be a rival. */
lb_inline bool lb_direct_syn_claims(struct lb_env *env, const struct lb_director *director, struct lb_directed *d)
{
	uint64_t first, second;

	if (lb_direct_syn_may_find(env, director, &d->other) && lb_conn_find_by_tag(env, &d->other))
		return false;
	if (lb_conn_claim(env, &d->other) != LB_CLAIMED)
		return false;
	lb_port_describe(d);
	first = lb_conn_candidates(env, director, d->other.hash, 0);
	second = lb_conn_candidates(env, director, d->other.hash, 1);
	/* If the two groups have the tag only once, it is the claim's own, unless the table is growing. */
	if ((!(first & second) && !((first | second) & ((first | second) - 1)) && !LB_ENV_OLD_GROUPS(env)) ||
	    !lb_conn_is_contested(env, &d->other))
		return true;
	lb_conn_free_tag(env, d->other.index);
	return false;
}

/* lb_open_prepare and the first source port. False: the flow needs more than those. */
lb_inline bool lb_direct_syn_prepare(struct lb_env *env, const struct lb_director *director, struct lb_directed *d)
{
	const struct lb_server *server = lb_env_server(env, d->pick.server);

	lb_fence(env); /* as in lb_open_prepare */
	if (!server || lb_server_is_ipv6(server) || lb_open_translate(d, server, false) == LB_FORWARD_LOCAL)
		return false;
	d->flow.conn.word |= lb_conn_awaited(&d->flow.conn);
	if (d->flow.conn.word & LB_CONN_ONE_WAY)
		return true;
	if ((lb_conn_options(env, d->flow.conn.word) & LB_POOL_PROXY) || !lb_port_propose(env, d, 0))
		return false;
	lb_conn_key_opposite(&d->flow.conn, &d->other.conn);
	d->other.hash = lb_conn_hash(director, &d->other.conn);
	lb_direct_syn_fetch(env, director, &d->other);
	return true;
}

/* lb_open_picked without its retries. False: it has added nothing. */
lb_inline bool lb_direct_syn_adds(struct lb_env *env, struct lb_director *director, struct lb_directed *d)
{
	struct lb_conn *entry;

	if (!(d->flow.conn.word & LB_CONN_ONE_WAY) && !lb_direct_syn_claims(env, director, d))
		return false;
	if (lb_conn_claim(env, &d->flow) != LB_CLAIMED) {
		if (!(d->flow.conn.word & LB_CONN_ONE_WAY))
			lb_conn_free_tag(env, d->other.index);
		return false;
	}
	entry = d->flow.conn.word & LB_CONN_ONE_WAY ? (struct lb_conn *)0 : lb_env_conn(env, d->other.index);
	if (entry) {
		lb_conn_fill(env, entry, &d->other);
		lb_server_filter_add(director, lb_server_filter_bit(&d->other.conn));
	}
	entry = lb_env_conn(env, d->flow.index);
	if (entry)
		lb_conn_fill(env, entry, &d->flow);
	lb_open_count(env, d);
	return true;
}

/* Does choosing a server write nothing? A rate limit, a binding and a turn do. */
lb_inline bool lb_direct_syn_may_guess(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_settings *settings = lb_env_settings(env, d->ring);
	const struct lb_pool *pool = settings ? lb_env_pool(env, LB_PEEK(settings->pool)) : (const struct lb_pool *)0;

	return settings && pool && !LB_PEEK(settings->rate) && !LB_ONCE(pool->affinity_ticks) &&
	       LB_ONCE(pool->scheduler) != LB_POOL_TURN;
}

/* LB_DIRECT_OPEN: the server has been chosen, and the rest is lb_open's. */
lb_cold int lb_direct_syn_first(struct lb_env *env, struct lb_directed *d)
{
	struct lb_director *director = env && d ? lb_env_director(env) : (struct lb_director *)0;
	bool prepared;
	int action;

	if (!director || lb_ring_has_tasks(env, d->ring))
		return LB_DIRECT_UNDECIDED;
	if ((LB_PEEK(director->defers) || LB_ENV_INNER(env, false)) && (lb_ring_options(env, d->ring) & LB_POOL_BY_ARP))
		return LB_DIRECT_UNDECIDED;
	d->flow.hash = lb_conn_hash(director, &d->flow.conn);
	if (!lb_direct_syn_may_guess(env, d) && lb_direct_syn_may_find(env, director, &d->flow) && lb_direct_syn_repeats(env, d))
		return LB_DIRECT_UNDECIDED;
	action = lb_open_choose(env, d);
	prepared = action == LB_DIRECT_OPEN && lb_direct_syn_prepare(env, director, d);
	lb_direct_syn_fetch(env, director, &d->flow);
	if (lb_direct_syn_may_find(env, director, &d->flow) && lb_direct_syn_repeats(env, d))
		return LB_DIRECT_UNDECIDED;
	return prepared && lb_direct_syn_adds(env, director, d) ? LB_DIRECT_TO_SERVER : action;
}

/*
 * After lb_direct_syn_describe.
 * Returns as lb_open, or LB_DIRECT_UNDECIDED if the SYN has a flow already, or may be a task's or the holder's.
 */
lb_inline int lb_direct_syn(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	const int action = lb_direct_syn_first(env, d);

	return action == LB_DIRECT_OPEN ? lb_open(env, hook, d, true) : action;
}
#endif

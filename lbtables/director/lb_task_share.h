/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_TASK_SHARE_H
#define FL_LBTABLES_DIRECTOR_LB_TASK_SHARE_H
/*
 * A service with both servers and tasks. The director leaves a share of the new flows to the mesh, and keeps no state for them.
 * So every TCP packet without a flow is the mesh's too, but for a SYN. lb_settings.task_share is 0 without tasks, and else one more
 * than their share.
 */
#include "lbtables/director/lb_open.h"

enum { LB_SHARE_ALL = 10000 };

/*
 * A service that loses its pool gets its new settings just before its new port word. They have no pool, or a list of local tasks.
 */
lb_inline bool lb_ring_has_tasks(struct lb_env *env, uint32_t ring)
{
	const struct lb_settings *settings = lb_env_settings(env, ring);

	return settings && (LB_PEEK(settings->task_share) || !LB_PEEK(settings->pool));
}

/* The draw is mixed again, because both rings take their slots from the same hash. */
lb_cold int lb_draws_task(struct lb_env *env, uint32_t ring, uint64_t draw)
{
	const struct lb_settings *settings = env ? lb_env_settings(env, ring) : (const struct lb_settings *)0;

	if (!settings)
		return 0;
	if (!LB_PEEK(settings->pool) || (LB_PEEK(settings->flags) & LB_SETTINGS_HINT_LOCAL))
		return 1;
	return ((draw * 0x9e3779b97f4a7c15ULL >> 32) * LB_SHARE_ALL >> 32) + 1 < LB_PEEK(settings->task_share);
}

/* For a client's packet whose lookup in d->flow has missed. With affinity, all flows of a client fall on the same side. */
lb_cold int lb_is_for_tasks(struct lb_env *env, struct lb_directed *d, uint32_t is_icmp)
{
	const struct lb_settings *settings;
	const struct lb_config *config;
	struct lb_pool *pool;

	if (!env || !d || d->placed || !lb_ring_has_tasks(env, d->ring))
		return 0;
	settings = lb_env_settings(env, d->ring);
	config = lb_env_config(env);
	pool = settings ? lb_env_pool(env, LB_PEEK(settings->pool)) : (struct lb_pool *)0;
	/* Only a packet that begins a flow is drawn. An ICMP error or a later TCP segment may belong to a task's flow. */
	return is_icmp || lb_open_adopts(d) || !config || !pool ||
	       lb_draws_task(env, d->ring,
			     lb_open_hash(env, config, pool, LB_PEEK(settings->pool), &d->flow.conn,
					  LB_PEEK(pool->prefix) ? LB_POOL_HASH : LB_POOL_TURN));
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_RELAY_H
#define FL_LBTABLES_DIRECTOR_LB_RELAY_H
/*
 * A router may go on sending to a former holder. A flow that opened there would get its replies at the successor, which has the
 * copy late, or never if the former holder's daemon has ended. So a standby leaves all flows that it does not know to the holder.
 */
#include "lbtables/director/lb_open.h"

/* For a client's packet whose lookup in d->flow has missed. The holder's packets for a server on this node, and the node's own, stay. */
lb_cold int lb_is_for_holder(struct lb_env *env, const struct lb_directed *d, uint32_t is_ipv6)
{
	const struct lb_director *director;
	const struct lb_settings *settings;
	const struct lb_pool *pool;

	if (!env || !d || d->placed || LB_ENV_HAIRPIN(env))
		return 0;
	director = lb_env_director(env);
	settings = lb_env_settings(env, d->ring);
	if (!director || !settings || !(LB_PEEK(director->relays) & (is_ipv6 ? LB_RELAYS_IPV6 : LB_RELAYS_IPV4)))
		return 0;
	pool = lb_env_pool(env, LB_PEEK(settings->pool));
	return pool && (LB_PEEK(pool->options) & LB_POOL_BY_ARP);
}

lb_inline int lb_direct_relay(struct lb_directed *d)
{
	d->reason = LB_REASON_RELAYED;
	return LB_DIRECT_RELAY;
}
#endif

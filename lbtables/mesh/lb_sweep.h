/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_SWEEP_H
#define FL_LBTABLES_MESH_LB_SWEEP_H
/*
 * The sweep closes established flows whose connection has ended without a packet that says so: a task's
 * kernel gives a vanished client up in silence. The daemon runs it. Forwarding does not depend on it, and a
 * flow that it closes wrongly comes back by its socket.
 */
#include "lbtables/mesh/lb_ask.h"

/* Of the flow that was last read. Has its task ended, or does the flow idle while its task has no socket for it? */
lb_cold int lb_flow_is_orphan(struct lb_env *env, LB_ENV_HOOK *hook, uint64_t key, uint64_t value)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	struct lb_packet6 *p6;
	struct lb_port port;
	uint32_t now;

	if (!config)
		return 0;
	p6 = lb_packet6(env);
	if (p6)
		p6->client = p6->flow_client;
	now = lb_env_ticks(env);
	if (lb_flow_rank(config, key, value, now) != LB_RANK_ESTABLISHED)
		return 0;
	if (!lb_task_runs(env, lb_flow_task(key)))
		return 1;
	port = lb_flow_published(env, key, value);
	return port.ring && lb_flow_age(value, now) >= config->ticks_closed &&
	       lb_socket_state(env, hook, key, port.target_port_be) == LB_SOCKET_NONE;
}

lb_cold int lb_sweep_bucket(struct lb_env *env, LB_ENV_HOOK *hook, uint32_t index)
{
	struct lb_flow_bucket *bucket = env ? lb_env_flows(env, index) : (struct lb_flow_bucket *)0;

	for (uint32_t i = 0; bucket && i < LB_WAYS; i++) {
		const uint64_t key = lb_read_once(&bucket->way[i].key);
		const uint64_t value = lb_flow_task(key) ? lb_flow_read(lb_packet6(env), bucket, i, key) : 0;

		if (value && lb_flow_is_orphan(env, hook, key, value))
			lb_flow_update(&bucket->way[i], value, lb_flow_ended(value, lb_env_ticks(env)));
	}
	return 0;
}

/* Removes a spilled flow that has ended, and brings any other back if its bucket has room now.
 * Inline, because Linux 6.1 takes no map key through a global function's pointer. */
lb_inline int lb_sweep_spilled(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_spill_key *key)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	uint64_t value;
	uint32_t now;

	if (!config || !key)
		return 0;
	value = lb_spill_get(env, key);
	if (!value)
		return 0;
	now = lb_env_ticks(env);
	if (lb_flow_rank(config, key->flow, value, now) != LB_RANK_ESTABLISHED || lb_flow_is_orphan(env, hook, key->flow, value))
		lb_spill_remove(env, key);
	else if (lb_flow_victim(env, key->flow, now) >> 3 >= LB_RANK_CLOSED)
		lb_flow_unspill(env, key->flow, (uint16_t)key->target_port_be, lb_flow_changed(value, now, lb_flow_state(value)));
	return 0;
}
#endif

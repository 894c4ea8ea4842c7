/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_LOAD_H
#define FL_LBTABLES_MESH_LB_LOAD_H
/*
 * Each task's active connections: TCP flows from the SYN to the first FIN or RST, of services with
 * LB_SETTINGS_COUNTS. The data plane counts what packets show. The census (census.h) corrects the rest, such
 * as handshakes that expire and flows that are evicted.
 */
#include "lbtables/mesh/lb_flow.h"
#include "lbtables/mesh/lb_outcome_task.h"

lb_inline bool lb_flow_is_active(uint64_t key, uint64_t value)
{
	return !lb_flow_is_udp(key) && !(value & LB_FLOW_CLOSED);
}

lb_inline uint32_t lb_load_of(struct lb_env *env, uint32_t task)
{
	const int64_t *load = lb_env_load(env, task);
	const int64_t active = load ? (int64_t)lb_read_once((const uint64_t *)load) : 0;

	return active > 0 ? (uint32_t)active : 0;
}

/* ring: of the flow's port. */
lb_inline void lb_load_add(struct lb_env *env, uint32_t ring, uint32_t task, int64_t change)
{
	const struct lb_settings *settings = lb_env_settings(env, ring);
	int64_t *load = settings && (settings->flags & LB_SETTINGS_COUNTS) ? lb_env_load(env, task) : (int64_t *)0;

	if (load)
		__sync_fetch_and_add(load, change);
}

/* Is this the first FIN or RST of a flow? */
lb_inline bool lb_flow_deactivates(uint64_t old_value, uint64_t new_value)
{
	return (new_value & LB_FLOW_CLOSED) && !(old_value & LB_FLOW_CLOSED);
}

lb_cold int lb_load_release(struct lb_env *env, uint32_t ring, uint32_t task)
{
	if (env)
		lb_load_add(env, ring, task, -1);
	return 0;
}

lb_cold int lb_flow_moved_by_client(struct lb_env *env, uint64_t key, uint64_t old_value, uint64_t new_value, uint32_t ring)
{
	if (env && lb_flow_deactivates(old_value, new_value))
		lb_load_add(env, ring, lb_flow_task(key), -1);
	if (env && lb_outcome_may_step(key, old_value, new_value))
		lb_outcome_by_client(env, key, old_value, new_value);
	return 0;
}

lb_cold int lb_flow_moved_by_task(struct lb_env *env, uint64_t key, uint64_t old_value, uint64_t new_value, uint32_t ring)
{
	if (env && lb_flow_deactivates(old_value, new_value))
		lb_load_add(env, ring, lb_flow_task(key), -1);
	if (env && !lb_flow_is_udp(key))
		lb_outcome_by_task(env, key, old_value, new_value);
	return 0;
}

/* lb_flow_update for a packet that may end the handshake or the connection. to_client: the client gets it. */
lb_inline void lb_flow_update_load(struct lb_env *env, struct lb_flow *way, uint64_t key, uint64_t old_value, uint64_t new_value,
				   uint32_t ring, bool to_client)
{
	if (old_value == new_value || __sync_val_compare_and_swap(&way->value, old_value, new_value) != old_value ||
	    (new_value & (LB_FLOW_ESTABLISHED | LB_FLOW_CLOSED) & (old_value | LB_FLOW_CLOSED)) == LB_FLOW_ESTABLISHED)
		return;
	if (to_client)
		lb_flow_moved_by_task(env, key, old_value, new_value, ring);
	else
		lb_flow_moved_by_client(env, key, old_value, new_value, ring);
}
#endif

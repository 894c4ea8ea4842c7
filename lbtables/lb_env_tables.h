/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LB_ENV_TABLES_H
#define FL_LBTABLES_LB_ENV_TABLES_H
/* The look-ups of lb_env.h over a struct lb_tables, for targets that have one: the host build and DPDK. A
 * target defines LB_ENV_TABLES(env) first. */
#include <stddef.h>

lb_inline const struct lb_config *lb_env_config(struct lb_env *env)
{
	return LB_ENV_TABLES(env)->config;
}
lb_inline const struct lb_port *lb_env_port(struct lb_env *env, uint32_t index)
{
	const struct lb_port *ports = LB_ENV_IPV6(env) ? LB_ENV_TABLES(env)->ipv6.ports : LB_ENV_TABLES(env)->ports;

	return index < LB_PORTS_MAX ? &ports[index] : NULL;
}
lb_inline const struct lb_ring *lb_env_ring(struct lb_env *env, uint32_t index)
{
	return index < LB_ENV_TABLES(env)->ring_count ? &LB_ENV_TABLES(env)->rings[index] : NULL;
}
lb_inline struct lb_settings *lb_env_settings(struct lb_env *env, uint32_t ring)
{
	const struct lb_tables *tables = LB_ENV_TABLES(env);

	return tables->settings && ring < tables->ring_count ? &tables->settings[ring] : NULL;
}
lb_inline uint32_t lb_env_slot(struct lb_env *env, uint32_t index)
{
	return index < LB_ENV_TABLES(env)->slot_count ? LB_ENV_TABLES(env)->slots[index] : 0xffff;
}
lb_inline const union lb_backend *lb_env_backend(struct lb_env *env, uint32_t index)
{
	return index < LB_ENV_TABLES(env)->backend_count ? &LB_ENV_TABLES(env)->backends[index] : NULL;
}
lb_inline const struct lb_task *lb_env_task(struct lb_env *env, uint32_t index)
{
	return index < LB_TASKS_MAX ? &LB_ENV_TABLES(env)->tasks[index] : NULL;
}
lb_inline const struct lb_via *lb_env_via(struct lb_env *env, uint32_t index)
{
	return index < LB_VIAS_MAX ? &LB_ENV_TABLES(env)->vias[index] : NULL;
}
lb_inline const struct lb_index_bucket *lb_env_index(struct lb_env *env, uint32_t bucket)
{
	return bucket < LB_ENV_TABLES(env)->index_buckets ? &LB_ENV_TABLES(env)->index[bucket] : NULL;
}
lb_inline const struct lb_access *lb_env_access(struct lb_env *env, uint32_t index)
{
	return index < LB_ACCESS_ROWS ? &LB_ENV_TABLES(env)->access[index] : NULL;
}
lb_inline struct lb_flow_bucket *lb_env_flows(struct lb_env *env, uint32_t bucket)
{
	if (LB_ENV_IPV6(env))
		return bucket < LB_ENV_TABLES(env)->ipv6.flow_buckets ? &LB_ENV_TABLES(env)->ipv6.flows[bucket].flows : NULL;
	return bucket < LB_ENV_TABLES(env)->flow_buckets ? &LB_ENV_TABLES(env)->flows[bucket] : NULL;
}
lb_inline int64_t *lb_env_load(struct lb_env *env, uint32_t task)
{
	return LB_ENV_TABLES(env)->loads && task < LB_TASKS_MAX ? &LB_ENV_TABLES(env)->loads[task] : NULL;
}
lb_inline struct lb_flow_bucket *lb_env_bindings(struct lb_env *env, uint32_t bucket)
{
	const struct lb_tables *tables = LB_ENV_TABLES(env);

	return tables->binding_buckets ? &tables->bindings[bucket % tables->binding_buckets] : NULL;
}

#if LB_ENV_HAS_IPV6
lb_inline struct lb_config6 *lb_env_config6(struct lb_env *env)
{
	return LB_ENV_TABLES(env)->ipv6.config;
}
lb_inline const struct lb_address6 *lb_env_address6(struct lb_env *env, uint32_t id)
{
	return id < LB_ADDRESSES6_MAX ? &LB_ENV_TABLES(env)->ipv6.addresses[id] : NULL;
}
lb_inline const struct lb_addr6 *lb_env_task6(struct lb_env *env, uint32_t task)
{
	return task < LB_TASKS_MAX ? &LB_ENV_TABLES(env)->ipv6.tasks[task] : NULL;
}
lb_inline const struct lb_settings6 *lb_env_settings6(struct lb_env *env, uint32_t ring)
{
	return ring < LB_ENV_TABLES(env)->ring_count ? &LB_ENV_TABLES(env)->ipv6.settings[ring] : NULL;
}
lb_inline struct lb_frame lb_env_frame(struct lb_env *env, LB_ENV_HOOK *hook)
{
	(void)env;
	return *(const struct lb_frame *)hook;
}
#endif
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECTOR_ENV_TABLES_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECTOR_ENV_TABLES_H
/* The lookups of lb_director_env.h over a struct lb_director_tables. A target defines LB_ENV_DIRECTOR(env) first. */
#include <stddef.h>

#include "lbtables/director/lb_director_env.h"
#include "lbtables/director/lb_director_tables.h"

lb_inline struct lb_director *lb_env_director(struct lb_env *env)
{
	return LB_ENV_DIRECTOR(env)->director;
}
lb_inline struct lb_director_state *lb_env_state(struct lb_env *env)
{
	return LB_ENV_DIRECTOR(env)->state;
}
lb_inline struct lb_pool *lb_env_pool(struct lb_env *env, uint32_t id)
{
	return id < LB_POOLS_MAX ? &LB_ENV_DIRECTOR(env)->pools[id] : NULL;
}
lb_inline uint32_t lb_env_cell(struct lb_env *env, uint32_t index)
{
	return index < LB_ENV_DIRECTOR(env)->cell_count ? lb_read_once16(&LB_ENV_DIRECTOR(env)->cells[index]) : 0;
}
lb_inline struct lb_server *lb_env_server(struct lb_env *env, uint32_t id)
{
	return id < LB_SERVERS_MAX ? &LB_ENV_DIRECTOR(env)->servers[id] : NULL;
}
lb_inline uint64_t *lb_env_server_load(struct lb_env *env, uint32_t id)
{
	return id < LB_SERVERS_MAX ? lb_director_load(LB_ENV_DIRECTOR(env), id) : NULL;
}
lb_inline uint64_t *lb_env_tags(struct lb_env *env, uint32_t group)
{
	return group < LB_ENV_DIRECTOR(env)->groups ? &LB_ENV_DIRECTOR(env)->tags[group] : NULL;
}
lb_inline struct lb_conn *lb_env_conn(struct lb_env *env, uint32_t index)
{
	return index / LB_CONN_WAYS < LB_ENV_DIRECTOR(env)->groups ? &LB_ENV_DIRECTOR(env)->conns[index] : NULL;
}
lb_inline struct lb_lease_bucket *lb_env_leases(struct lb_env *env, uint32_t number)
{
	return &LB_ENV_DIRECTOR(env)->leases[number & (lb_lease_buckets(LB_ENV_DIRECTOR(env)->groups) - 1)];
}
lb_inline struct lb_pool6 *lb_env_pool6(struct lb_env *env, uint32_t id)
{
	return LB_ENV_DIRECTOR(env)->ipv6.pools && id < LB_POOLS_MAX ? &LB_ENV_DIRECTOR(env)->ipv6.pools[id] : NULL;
}
lb_inline struct lb_server6 *lb_env_server6(struct lb_env *env, uint32_t id)
{
	return LB_ENV_DIRECTOR(env)->ipv6.servers && id < LB_SERVERS_MAX ? &LB_ENV_DIRECTOR(env)->ipv6.servers[id] : NULL;
}
lb_inline struct lb_conn6 *lb_env_conn6(struct lb_env *env, uint32_t index)
{
	return LB_ENV_DIRECTOR(env)->ipv6.conns && lb_env_conn(env, index) ? &LB_ENV_DIRECTOR(env)->ipv6.conns[index] : NULL;
}
#endif

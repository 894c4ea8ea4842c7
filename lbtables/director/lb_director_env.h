/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECTOR_ENV_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECTOR_ENV_H
/*
 * What a target supplies to the director besides lb_env.h, and besides the counters in lb_open.h.
 * A lookup past a table's end returns NULL, or 0.
 */
#include "lbtables/director/lb_director_types.h"

struct lb_env;

lb_inline struct lb_director *lb_env_director(struct lb_env *env); /* NULL: the node has no servers */
lb_inline struct lb_director_state *lb_env_state(struct lb_env *env);
lb_inline struct lb_pool *lb_env_pool(struct lb_env *env, uint32_t id);
lb_inline uint32_t lb_env_cell(struct lb_env *env, uint32_t index);
lb_inline struct lb_server *lb_env_server(struct lb_env *env, uint32_t id);
lb_inline uint64_t *lb_env_server_load(struct lb_env *env, uint32_t id);
lb_inline uint64_t *lb_env_tags(struct lb_env *env, uint32_t group);
lb_inline struct lb_conn *lb_env_conn(struct lb_env *env, uint32_t index);
lb_inline struct lb_lease_bucket *lb_env_leases(struct lb_env *env, uint32_t number); /* any number: it wraps */

/* A target that runs lb_direct6 defines this as its struct lb_directed6, which is NULL outside that decision. */
#ifndef LB_ENV_DIRECTED6
#define LB_ENV_DIRECTED6(env) ((void)(env), (struct lb_directed6 *)0)
#endif
lb_inline struct lb_pool6 *lb_env_pool6(struct lb_env *env, uint32_t id);
lb_inline struct lb_server6 *lb_env_server6(struct lb_env *env, uint32_t id);
lb_inline struct lb_conn6 *lb_env_conn6(struct lb_env *env, uint32_t index);
#endif

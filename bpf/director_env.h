/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_ENV_H
#define FL_BPF_DIRECTOR_ENV_H
/*
 * The director's maps and accessors. On a node without servers fl_directs is false, so the verifier removes the
 * director's code, and each map has one entry. Otherwise the driver sizes and pins them (dataplane/xdp/director_maps.h).
 */
#ifdef FL_DIRECTOR6 /* the objects that run lb_direct6 */
#define LB_ENV_DIRECTED6(env) ((void)(env), FL_CPU(directed6))
#endif
#include "lbtables/director/lb_director_env.h"

const volatile bool fl_directs = false;
/* Every published port is the director's, and the node has no peers. The mesh's decision would pass all frames to the
 * kernel, so the verifier skips it: two thirds of its work. */
const volatile bool fl_servers_only = false;

#define FL_DIRECTOR_MAP(map_name, map_type, value_type, flags)                                     \
	struct {                                                                                   \
		__uint(type, map_type);                                                            \
		__uint(map_flags, flags);                                                          \
		__uint(max_entries, 1);                                                            \
		__type(key, uint32_t);                                                             \
		__type(value, value_type);                                                         \
	} map_name SEC(".maps")

FL_DIRECTOR_MAP(fl_director, BPF_MAP_TYPE_ARRAY, struct lb_director, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_pools, BPF_MAP_TYPE_ARRAY, struct lb_pool, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_cells, BPF_MAP_TYPE_ARRAY, struct fl_slots, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_servers, BPF_MAP_TYPE_ARRAY, struct lb_server, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_server_loads, BPF_MAP_TYPE_ARRAY, uint64_t, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_tags, BPF_MAP_TYPE_ARRAY, uint64_t, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_conns, BPF_MAP_TYPE_ARRAY, struct lb_conn, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_director_stats, BPF_MAP_TYPE_PERCPU_ARRAY, struct lb_director_counters, 0);
FL_DIRECTOR_MAP(fl_server_stats, BPF_MAP_TYPE_PERCPU_ARRAY, struct lb_task_counters, 0);

/* The kernel inlines the jiffies, but the clock costs a call. */
lb_inline uint32_t fl_director_tick(void)
{
	struct fl_directed *s = FL_CPU(directed);

	if (s->jiffies != bpf_jiffies64()) {
		s->jiffies = bpf_jiffies64();
		s->tick = (uint32_t)(bpf_ktime_get_coarse_ns() >> LB_TICK_SHIFT);
	}
	return s->tick;
}
#define LB_ENV_TICK(env) fl_director_tick()

#define FL_ACCESSOR(type, name, map)                                                               \
	lb_inline type *name(struct lb_env *env, uint32_t index)                                   \
	{                                                                                          \
		(void)env;                                                                         \
		return FL_LOOKUP(map, index);                                                      \
	}

FL_ACCESSOR(struct lb_pool, lb_env_pool, fl_pools)
FL_ACCESSOR(struct lb_server, lb_env_server, fl_servers)
FL_ACCESSOR(uint64_t, lb_env_server_load, fl_server_loads)
FL_ACCESSOR(uint64_t, lb_env_tags, fl_tags)
FL_ACCESSOR(struct lb_conn, lb_env_conn, fl_conns)
FL_ACCESSOR(struct lb_task_counters, lb_env_server_counters, fl_server_stats)

#if LB_ENV_OUTCOMES
FL_DIRECTOR_MAP(fl_server_outcomes, BPF_MAP_TYPE_PERCPU_ARRAY, struct lb_outcome_counters, 0);

lb_inline struct lb_outcome_counters *lb_env_server_outcomes(struct lb_env *env, uint32_t id)
{
	(void)env;
	return fl_counts_outcomes ? FL_LOOKUP(fl_server_outcomes, id) : (struct lb_outcome_counters *)0;
}
#endif

#ifdef FL_DIRECTOR6
FL_DIRECTOR_MAP(fl_pools6, BPF_MAP_TYPE_ARRAY, struct lb_pool6, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_servers6, BPF_MAP_TYPE_ARRAY, struct lb_server6, BPF_F_MMAPABLE);
FL_DIRECTOR_MAP(fl_conns6, BPF_MAP_TYPE_ARRAY, struct lb_conn6, BPF_F_MMAPABLE);
#define FL_ACCESSOR6 FL_ACCESSOR
#else
#define FL_ACCESSOR6(type, name, map)                                                              \
	lb_inline type *name(struct lb_env *env, uint32_t index)                                   \
	{                                                                                          \
		(void)env, (void)index;                                                            \
		return (type *)0;                                                                  \
	}
#endif

FL_ACCESSOR6(struct lb_pool6, lb_env_pool6, fl_pools6)
FL_ACCESSOR6(struct lb_server6, lb_env_server6, fl_servers6)
FL_ACCESSOR6(struct lb_conn6, lb_env_conn6, fl_conns6)

lb_inline struct lb_director *lb_env_director(struct lb_env *env)
{
	(void)env;
	return FL_LOOKUP(fl_director, 0);
}
lb_inline uint32_t lb_env_cell(struct lb_env *env, uint32_t index)
{
	const struct fl_slots *cells = FL_LOOKUP(fl_cells, index / 4);

	(void)env;
	return cells ? cells->slot[index & 3] : 0;
}
lb_inline struct lb_director_counters *lb_env_director_counters(struct lb_env *env)
{
	(void)env;
	return FL_LOOKUP(fl_director_stats, 0);
}
#endif

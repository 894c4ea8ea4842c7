/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_BURST_ENV_H
#define FL_DATAPLANE_BURST_ENV_H
/*
 * The forwarding decision's accessors for the burst pipeline, which delivers to no task. The target defines
 * LB_ENV_TASKS: 0 leaves the task's side to the kernel, and 1 runs it for a node without tasks, which answers probes
 * and passes searches on.
 *
 * One struct lb_env per thread.
 */
#define LB_ENV_SKB 0
#define LB_ENV_RESOLVES 1
#define LB_ENV_OUTCOMES 1
#define LB_ENV_SEGMENT(env) 0
#include <string.h>
#include <time.h>

#include "lbtables/lb_env.h"
#include "lbtables/lb_tables.h"

#include "dataplane/burst/fragments.h"
#include "dataplane/dpdk/state.h"

enum { BURST_MAX = 32 };

/* One thread's state for searches. */
struct burst_search {
	struct lb_arrival arrival;
	struct lb_budget budget;
	struct lb_redirect_bucket *redirects; /* LB_REDIRECT_BUCKETS, shared by threads */
};

struct lb_env {
	const struct lb_tables *tables;
	struct dpdk_counters *counters;
	struct fragments *fragments; /* shared by threads */
	struct lb_floods *floods;    /* shared with the kernel too; may be NULL */
	struct dpdk_director_counters *director_counters; /* NULL: the node has no servers */
	struct lb_outcome_counters *outcomes;             /* this thread's, by server; may be NULL */
	struct lb_syn_times *syn_times;                   /* shared by threads; may be NULL */
	uint64_t now_ns; /* read once for a burst on a node with servers; 0 elsewhere */
	struct dpdk_mesh_reasons *reasons6;       /* the IPv6 clients' share of the counters; may be NULL */
	struct lb_reason_counters *other_reasons; /* those that are not the mesh's; may be NULL */
	struct burst_search *search;         /* with LB_ENV_TASKS */
	struct lb_directed6 *directed6;      /* during direct6.h */
	uint32_t old_groups;             /* for LB_ENV_OLD_GROUPS */
	struct lb_packet6 packet6;
};

#define LB_ENV_TABLES(env) ((env)->tables)
#include "lbtables/lb_env_tables.h"

lb_inline int lb_env_fragment_get(struct lb_env *env, const struct lb_fragment_key *key,
				  struct lb_fragment *fragment)
{
	return fragments_get(env->fragments, key, fragment);
}
lb_inline void lb_env_fragment_put(struct lb_env *env, const struct lb_fragment_key *key,
				   const struct lb_fragment *fragment)
{
	fragments_put(env->fragments, key, fragment);
}

lb_inline struct lb_floods *lb_env_floods(struct lb_env *env)
{
	return env->floods;
}
/* BPF's clock, because both charge the same token buckets and age the same flows. */
static inline uint64_t env_read_clock(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}
lb_inline uint64_t lb_env_now_ns(struct lb_env *env)
{
	return env->now_ns ? env->now_ns : env_read_clock();
}

lb_inline uint64_t lb_env_precise_ns(struct lb_env *env)
{
	struct timespec now;

	(void)env;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}
lb_inline struct lb_syn_times *lb_env_syn_times(struct lb_env *env)
{
	return env->syn_times;
}
lb_inline struct lb_outcome_counters *lb_env_server_outcomes(struct lb_env *env, uint32_t id)
{
	return env->outcomes && id < LB_SERVERS_MAX ? &env->outcomes[id] : NULL;
}
lb_inline struct lb_outcome_counters *lb_env_task_outcomes(struct lb_env *env, uint32_t task)
{
	(void)env, (void)task;
	return NULL;
}

lb_inline void lb_env_count(struct lb_env *env, uint32_t reason)
{
	if (reason >= LB_REASON_DIRECTOR_FIRST) {
		if (env->other_reasons)
			env->other_reasons->packets[reason]++;
		return;
	}
	env->counters->reasons.packets[reason]++;
	if (LB_ENV_IPV6(env) && env->reasons6)
		env->reasons6->packets[reason]++;
}
lb_inline void lb_env_count_backend(struct lb_env *env, uint32_t backend, uint32_t bytes,
				    bool new_flow)
{
	struct lb_backend_counters *c = &env->counters->backends[backend];

	c->packets++;
	c->bytes += bytes;
	c->flows += new_flow;
}

lb_inline int lb_env_read(struct lb_env *env, void *hook, uint32_t offset, uint8_t *to, uint32_t length)
{
	const struct lb_frame *frame = hook;

	(void)env;
	if (offset + length > (size_t)(frame->end - frame->data))
		return -1;
	memcpy(to, frame->data + offset, length);
	return 0;
}

lb_inline uint32_t lb_env_ticks(struct lb_env *env)
{
	return (uint32_t)(lb_env_now_ns(env) >> LB_TICK_SHIFT);
}
lb_inline struct lb_redirect_bucket *lb_env_redirects(struct lb_env *env, uint32_t bucket)
{
	return LB_ENV_TASKS ? &env->search->redirects[bucket % LB_REDIRECT_BUCKETS] : NULL;
}
lb_inline struct lb_arrival *lb_env_arrival(struct lb_env *env)
{
	return LB_ENV_TASKS ? &env->search->arrival : NULL;
}
lb_inline struct lb_budget *lb_env_budget(struct lb_env *env)
{
	return LB_ENV_TASKS ? &env->search->budget : NULL;
}

/* Only tasks need these. */
lb_inline uint32_t lb_env_path_mtu(struct lb_env *env, uint32_t vtep_be)
{
	(void)env, (void)vtep_be;
	return 0;
}
lb_inline bool lb_env_has_aliases(struct lb_env *env)
{
	(void)env;
	return false;
}
lb_inline int lb_env_alias_get(struct lb_env *env, const struct lb_alias_key *key,
			       struct lb_alias *alias)
{
	(void)env, (void)key, (void)alias;
	return -1;
}
lb_inline uint64_t lb_env_spill_get(struct lb_env *env, const struct lb_spill_key *key)
{
	(void)env, (void)key;
	return 0;
}
lb_inline int lb_env_spill_put(struct lb_env *env, const struct lb_spill_key *key, uint64_t value)
{
	(void)env, (void)key, (void)value;
	return -1;
}
lb_inline void lb_env_spill_remove(struct lb_env *env, const struct lb_spill_key *key)
{
	(void)env, (void)key;
}
lb_inline uint64_t *lb_env_marks(struct lb_env *env, uint32_t index)
{
	(void)env, (void)index;
	return NULL;
}
lb_inline int lb_env_socket(struct lb_env *env, void *hook, const struct lb_task *task,
			    struct lb_socket_query *query)
{
	(void)env, (void)hook, (void)task, (void)query;
	return LB_SOCKET_UNKNOWN;
}
lb_inline bool lb_env_udp_is_closed(struct lb_env *env, void *hook, const struct lb_task *task,
				    struct lb_socket_query *query)
{
	(void)env, (void)hook, (void)task, (void)query;
	return false;
}
lb_inline int lb_env_cookie(struct lb_env *env, void *hook, const struct lb_task *task,
			    struct lb_cookie_query *query)
{
	(void)env, (void)hook, (void)task, (void)query;
	return LB_COOKIE_NO;
}
lb_inline void lb_env_count_task(struct lb_env *env, uint32_t task, uint32_t bytes, bool from_task,
				 bool new_flow)
{
	(void)env, (void)task, (void)bytes, (void)from_task, (void)new_flow;
}

/* A file that defines this decides on IPv6 clients alone. */
#if LB_ENV_HAS_IPV6
lb_inline bool lb_env_is_ipv6(struct lb_env *env)
{
	(void)env;
	return true;
}
lb_inline struct lb_packet6 *lb_env_packet6(struct lb_env *env)
{
	return &env->packet6;
}
lb_inline const struct lb_spilled6 *lb_env_spill6_get(struct lb_env *env, const struct lb_spill_key *key)
{
	(void)env, (void)key;
	return NULL;
}
lb_inline int lb_env_spill6_put(struct lb_env *env, const struct lb_spill_key *key, const struct lb_spilled6 *flow)
{
	(void)env, (void)key, (void)flow;
	return -1;
}
lb_inline int lb_env_spill6_remove(struct lb_env *env, const struct lb_spill_key *key)
{
	(void)env, (void)key;
	return -1;
}
#endif
#endif

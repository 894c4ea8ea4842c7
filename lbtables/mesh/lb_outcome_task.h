/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_OUTCOME_TASK_H
#define FL_LBTABLES_MESH_LB_OUTCOME_TASK_H
/* The steps of lb_outcome.h in a task's flows, of both families. A waiting flow has the time of its first SYN. */
#include "lbtables/lb_env.h"
#include "lbtables/mesh/lb_flow_entry.h"
#include "lbtables/frontend/lb_outcome.h"

#if LB_ENV_OUTCOMES
lb_inline struct lb_outcome_counters *lb_env_task_outcomes(struct lb_env *env, uint32_t task); /* this CPU's, or NULL */
#else
#define lb_env_task_outcomes(env, task) ((void)(env), (void)(task), (struct lb_outcome_counters *)0)
#endif

/* Of a TCP flow's value or state. */
lb_inline bool lb_flow_waits(uint64_t value)
{
	return !(value & (LB_FLOW_REPLIED | LB_FLOW_CLOSED));
}

/* A flow's time after a client's packet. Clients repeat a SYN for two minutes; a later one is a new connection. */
lb_inline uint32_t lb_flow_next_ticks(struct lb_env *env, uint64_t value, uint8_t tcp_flags)
{
	const uint32_t now = lb_env_ticks(env);
	const struct lb_config *config;

	if (!(tcp_flags & LB_TCP_SYN) || !lb_flow_waits(value))
		return now;
	config = lb_env_config(env);
	return config && lb_flow_age(value, now) < config->ticks_udp ? lb_flow_ticks(value) : now;
}

/* The epoch of a flow's time, which has fewer bits than the clock. */
lb_inline uint32_t lb_flow_epoch(const struct lb_config *config, uint64_t value, uint32_t now)
{
	return lb_task_epoch(config->ticks_new, now - ((now - lb_flow_ticks(value)) & LB_FLOW_TICKS_MASK));
}

lb_inline void lb_outcome_task_syn(struct lb_env *env, uint64_t key, uint64_t value)
{
	struct lb_outcome_counters *c = lb_env_task_outcomes(env, lb_flow_task(key));
	const struct lb_config *config = lb_env_config(env);

	if (c && config && !lb_is_martian(lb_flow_client(key)))
		lb_outcome_syn(env, c, key, lb_flow_epoch(config, value, lb_env_ticks(env)));
}

/* This CPU has made a flow for a packet with these flags. Linux answers no SYN with FIN. */
lb_inline void lb_outcome_made(struct lb_env *env, uint64_t key, uint64_t value, uint8_t tcp_flags)
{
	if (LB_ENV_OUTCOMES && !lb_flow_is_udp(key) && lb_flow_waits(value) && !(tcp_flags & LB_TCP_FIN))
		lb_outcome_task_syn(env, key, value);
}

/* Also for a handshake by SYN cookie, whose SYN the task has not seen. */
lb_inline void lb_outcome_completed(struct lb_env *env, uint32_t task)
{
	struct lb_outcome_counters *c = lb_env_task_outcomes(env, task);

	if (c)
		c->completed++;
}

/* This CPU has replaced the value of an open TCP flow, for a task's packet that the client gets. */
lb_inline void lb_outcome_by_task(struct lb_env *env, uint64_t key, uint64_t old, uint64_t next)
{
	struct lb_outcome_counters *c = lb_env_task_outcomes(env, lb_flow_task(key));
	const struct lb_config *config = c ? lb_env_config(env) : (const struct lb_config *)0;
	const bool resets = next & ~old & LB_FLOW_FIN_CLIENT; /* no other packet of the task's sets that */
	uint32_t now;

	if (!c || !config)
		return;
	if (old & LB_FLOW_REPLIED && resets)
		c->resets++;
	if (!lb_flow_waits(old) || lb_is_martian(lb_flow_client(key)))
		return;
	now = lb_env_ticks(env);
	if (!lb_flow_waits(next)) {
		lb_outcome_answer(env, c, key, lb_flow_epoch(config, old, now), lb_task_epoch(config->ticks_new, now), resets);
		return;
	}
	/* An ICMP error has given the flow a new time. */
	lb_outcome_end_wait(c, lb_flow_epoch(config, old, now), lb_task_epoch(config->ticks_new, now));
	lb_outcome_begin_wait(c, lb_flow_epoch(config, next, now));
}

/* The same for any other packet. It reads no clock, because BPF has little stack left where it runs. */
lb_inline void lb_outcome_by_client(struct lb_env *env, uint64_t key, uint64_t old, uint64_t next)
{
	struct lb_outcome_counters *c = lb_env_task_outcomes(env, lb_flow_task(key));
	const struct lb_config *config;
	uint32_t now;

	if (c && next & ~old & LB_FLOW_ESTABLISHED)
		c->completed++;
	if (!c || !(lb_flow_waits(old) || lb_flow_waits(next)) || lb_is_martian(lb_flow_client(key)))
		return;
	config = lb_env_config(env);
	if (!config)
		return;
	now = lb_env_ticks(env);
	if (lb_flow_waits(old))
		lb_outcome_end_wait(c, lb_flow_epoch(config, old, now), lb_task_epoch(config->ticks_new, now));
	if (lb_flow_waits(next))
		lb_outcome_begin_wait(c, lb_flow_epoch(config, next, now));
}

lb_cold int lb_outcome_task_step(struct lb_env *env, uint64_t key, uint64_t old, uint64_t next)
{
	if (env)
		lb_outcome_by_client(env, key, old, next);
	return 0;
}

/* Can this change of a flow's value be a step of its handshake? */
lb_inline bool lb_outcome_may_step(uint64_t key, uint64_t old, uint64_t next)
{
	return LB_ENV_OUTCOMES && !(old & next & LB_FLOW_ESTABLISHED) && !lb_flow_is_udp(key) && (uint32_t)(old ^ next);
}

/* lb_flow_update for a client's segment without SYN, FIN and RST. */
lb_inline void lb_outcome_update(struct lb_env *env, struct lb_flow *way, uint64_t key, uint64_t old, uint64_t next)
{
	if (old != next && __sync_val_compare_and_swap(&way->value, old, next) == old && LB_ENV_OUTCOMES &&
	    !(old & LB_FLOW_ESTABLISHED))
		lb_outcome_task_step(env, key, old, next);
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_OUTCOME_H
#define FL_LBTABLES_FRONTEND_LB_OUTCOME_H
/*
 * Counts the outcomes of a backend's TCP handshakes (lb_outcome_types.h).
 *
 *   first SYN --> waiting --> the backend answers --> the client's ACK: completed
 *                    |    |                       `-> the backend's reset: resets
 *                    |    `-> the backend's reset: refused
 *                    |------> the client's reset or FIN: no outcome
 *                    `------> the next epoch ends: unanswered
 *
 * Only the CPU that has changed a flow's state counts, so retransmissions do not, and a packet in the middle of a
 * connection never gets here. lb_outcome_task.h and director/lb_outcome_server.h tell these steps from their flows.
 *
 * A target that counts defines LB_ENV_OUTCOMES as 1 before any of the decision, and supplies the accessors below.
 */
#include "lbtables/frontend/lb_outcome_types.h"
#include "lbtables/packet/lb_hash.h"

#ifndef LB_ENV_OUTCOMES
#define LB_ENV_OUTCOMES 0
#endif

struct lb_env;
#if LB_ENV_OUTCOMES
lb_inline struct lb_syn_times *lb_env_syn_times(struct lb_env *env); /* NULL: nothing is timed */
lb_inline uint64_t lb_env_precise_ns(struct lb_env *env);            /* CLOCK_MONOTONIC */
#else
#define lb_env_syn_times(env)  ((void)(env), (struct lb_syn_times *)0)
#define lb_env_precise_ns(env) 0U
#endif

/* No host answers these sources (RFC 1122 section 3.2.1.3), and a flood with random ones has them. */
lb_inline bool lb_is_martian(uint32_t addr_be)
{
	const uint8_t first = (uint8_t)addr_be;

	return (uint8_t)(first + 1) <= 1 || first == 127 || first >> 4 == 0xe;
}

lb_inline void lb_outcome_balance(struct lb_outcome_counters *c, uint32_t epoch, int32_t change)
{
	uint64_t *slot = &c->recent[epoch % LB_EPOCHS_KEPT];
	uint32_t balance = (uint32_t)*slot;

	if (*slot >> 32 != epoch) {
		c->overdue += (uint64_t)(int32_t)balance;
		c->timed_until = (uint32_t)c->attempts + LB_TIMED_SYNS;
		balance = 0;
	}
	*slot = (uint64_t)epoch << 32 | (balance + (uint32_t)change);
}

lb_inline void lb_outcome_begin_wait(struct lb_outcome_counters *c, uint32_t epoch)
{
	lb_outcome_balance(c, epoch, 1);
	c->attempts++;
}

/* Of a SYN of that epoch, in the epoch now. False: it is too late. */
lb_inline bool lb_outcome_end_wait(struct lb_outcome_counters *c, uint32_t epoch, uint32_t now)
{
	if ((int32_t)(now - epoch) >= LB_EPOCHS_IN_TIME)
		return false;
	lb_outcome_balance(c, epoch, -1);
	return true;
}

/* flow: any number that tells it from the other flows. */
lb_inline uint32_t lb_syn_time_hash(uint64_t flow, uint32_t epoch)
{
	return lb_table_hash(0x9e3779b97f4a7c15ULL, flow + ((uint64_t)epoch << 20)) | LB_SYN_TIMES;
}

lb_inline uint32_t lb_outcome_clock_us(struct lb_env *env)
{
	(void)env;
	return (uint32_t)(lb_env_precise_ns(env) / 1000);
}

/* A first SYN goes to a backend whose answer this node will see. */
lb_inline void lb_outcome_syn(struct lb_env *env, struct lb_outcome_counters *c, uint64_t flow, uint32_t epoch)
{
	struct lb_syn_times *times;
	uint32_t hash;

	lb_outcome_begin_wait(c, epoch);
	if ((int32_t)((uint32_t)c->attempts - c->timed_until) > 0 && c->attempts % LB_TIMED_SYNS)
		return;
	times = lb_env_syn_times(env);
	hash = lb_syn_time_hash(flow, epoch);
	if (times)
		lb_write_once(&times->slot[hash % LB_SYN_TIMES], (uint64_t)hash << 32 | lb_outcome_clock_us(env));
}

lb_inline uint64_t *lb_answer_bucket(struct lb_outcome_counters *c, uint32_t took_us)
{
	uint64_t *bucket = c->answer_times;

#define LB_BOUND(us)           \
	if (took_us <= (us))   \
		return bucket; \
	bucket++;
	LB_ANSWER_BOUNDS(LB_BOUND)
#undef LB_BOUND
	return bucket;
}

/* The backend answers a SYN of that epoch, in the epoch now. */
lb_inline void lb_outcome_answer(struct lb_env *env, struct lb_outcome_counters *c, uint64_t flow, uint32_t epoch, uint32_t now,
				 bool refuses)
{
	const uint32_t hash = lb_syn_time_hash(flow, epoch);
	struct lb_syn_times *times;
	uint32_t took_us;
	uint64_t timed;

	if (!lb_outcome_end_wait(c, epoch, now))
		return;
	if (refuses)
		c->refused++;
	else
		c->answered++;
	times = lb_env_syn_times(env);
	timed = times ? lb_read_once(&times->slot[hash % LB_SYN_TIMES]) : 0;
	if (!times || timed >> 32 != hash)
		return;
	lb_write_once(&times->slot[hash % LB_SYN_TIMES], 0); /* the client may use its port again in this epoch */
	if (refuses)
		return;
	took_us = lb_outcome_clock_us(env) - (uint32_t)timed;
	c->answer_us += took_us;
	++*lb_answer_bucket(c, took_us);
}
#endif

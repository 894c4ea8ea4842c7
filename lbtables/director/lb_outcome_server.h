/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_OUTCOME_SERVER_H
#define FL_LBTABLES_DIRECTOR_LB_OUTCOME_SERVER_H
/*
 * The steps of lb_outcome.h in a server's flows, of both families, by the client's entry. That has LB_CONN_AWAITED
 * and the time of the first SYN until its word changes. A SYN that the client repeats in a later tick has waited
 * for a second, and stays unanswered. Without replies there are only attempts and the client's ACK.
 */
#include "lbtables/director/lb_director_types.h"
#include "lbtables/frontend/lb_outcome.h"

#if LB_ENV_OUTCOMES
lb_inline struct lb_outcome_counters *lb_env_server_outcomes(struct lb_env *env, uint32_t id); /* this CPU's, or NULL */
#else
#define lb_env_server_outcomes(env, id) ((void)(env), (void)(id), (struct lb_outcome_counters *)0)
#endif

/* LB_CONN_AWAITED if this node can expect to see the answer to a new flow's SYN, else 0. */
lb_inline uint64_t lb_conn_awaited(const struct lb_conn *flow)
{
	const bool answerable = (flow->word & LB_CONN_CLIENT6) || !lb_is_martian((uint32_t)flow->addrs);

	return answerable && !(flow->word & LB_CONN_ONE_WAY) ? LB_CONN_AWAITED : 0;
}

lb_inline uint64_t lb_conn_outcome_name(const struct lb_conn *flow)
{
	return flow->addrs ^ (uint64_t)flow->ports << 32;
}

/* old: 0 for the entry that a SYN has added. */
lb_cold int lb_outcome_server_step(struct lb_env *env, uint64_t name, uint64_t old, uint64_t next)
{
	struct lb_outcome_counters *c = env ? lb_env_server_outcomes(env, lb_conn_server(next)) : (struct lb_outcome_counters *)0;
	const uint64_t added = next & ~old;

	if (!c)
		return 0;
	if (added & LB_CONN_AWAITED)
		lb_outcome_syn(env, c, name, (uint32_t)(next >> 32));
	else if (!old && (next & LB_CONN_ONE_WAY))
		c->attempts++;
	else if ((old & LB_CONN_AWAITED) && (added & LB_CONN_ANSWERED))
		lb_outcome_answer(env, c, name, (uint32_t)(old >> 32), (uint32_t)(next >> 32), added & LB_CONN_ABORTED);
	else if ((old & LB_CONN_AWAITED) && (added & LB_CONN_CLOSING))
		lb_outcome_end_wait(c, (uint32_t)(old >> 32), (uint32_t)(next >> 32));
	else if (added & LB_CONN_ESTABLISHED)
		c->completed++;
	else if ((added & LB_CONN_ABORTED) && (old & (LB_CONN_ANSWERED | LB_CONN_RESET | LB_CONN_FIN_CLIENT)) == LB_CONN_ANSWERED)
		c->resets++;
	return 0;
}

/* This CPU has added the client's entry of a SYN. */
lb_inline void lb_outcome_server_syn(struct lb_env *env, const struct lb_conn *flow)
{
	if (LB_ENV_OUTCOMES)
		lb_outcome_server_step(env, lb_conn_outcome_name(flow), 0, flow->word);
}

/* This CPU has ended the flow with this word for a retry. */
lb_inline void lb_outcome_server_retry(struct lb_env *env, uint64_t word)
{
	struct lb_outcome_counters *c = lb_env_server_outcomes(env, lb_conn_server(word));

	if (c)
		c->retries++;
}

/* This CPU has replaced the word of any entry. */
lb_inline void lb_outcome_touched(struct lb_env *env, const struct lb_conn *entry, uint64_t old, uint64_t next)
{
	if (!LB_ENV_OUTCOMES || (old & (LB_CONN_REPLY | LB_CONN_UDP | LB_CONN_BINDING)))
		return;
	if (old & LB_CONN_ESTABLISHED) /* the server's data awaits an answer, not a SYN */
		old &= ~(uint64_t)LB_CONN_AWAITED;
	if ((old ^ next) & (LB_CONN_AWAITED | LB_CONN_ESTABLISHED | LB_CONN_ABORTED))
		lb_outcome_server_step(env, lb_conn_outcome_name(entry), old, next);
}
#endif

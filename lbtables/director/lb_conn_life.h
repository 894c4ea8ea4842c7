/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_CONN_LIFE_H
#define FL_LBTABLES_DIRECTOR_LB_CONN_LIFE_H
/* How long an idle entry of the flow table lives. All times are in ticks. */
#include "lbtables/director/lb_director_env.h"

enum {
	/* At least 66 s. Linux ends TIME-WAIT after 60 s, but its timer wheel may be 5.1 s late. */
	LB_TICKS_REST = 63,
	LB_TICKS_LONG = 838,  /* 15 minutes */
	LB_TICKS_SETTLED = 2, /* at least a second: no earlier packet is still on its way */
	LB_TICKS_HANDSHAKE = 4,
	LB_TICKS_UDP_ANSWER = 5,
	LB_TICKS_BINDING = 10,
};

/*
 * The word after a packet that shows this state. States only add up, but for a reset from the client's side: the director
 * checks no sequence numbers, and a client that still acknowledges did not send it.
 */
lb_inline uint64_t lb_conn_with_state(uint64_t word, uint32_t state)
{
	const bool lives = (state & LB_CONN_ESTABLISHED) && !(word & LB_CONN_ABORTED);

	return (lives ? word & ~(uint64_t)LB_CONN_RESET : word) | state;
}

/* What an entry adds to its server's load. */
lb_inline uint64_t lb_conn_load(uint64_t word)
{
	if (word & (LB_CONN_REPLY | LB_CONN_BINDING))
		return 0;
	return word & (LB_CONN_UDP | LB_CONN_CLOSING) ? LB_LOAD_INACTIVE : LB_LOAD_ACTIVE;
}

/* Without replies, the client's FIN is all that a close shows. */
lb_inline bool lb_conn_is_open(uint64_t word)
{
	if (!(word & LB_CONN_ESTABLISHED) || (word & LB_CONN_RESET))
		return false;
	return (word & LB_CONN_FINS) != (word & LB_CONN_ONE_WAY ? LB_CONN_FIN_CLIENT : LB_CONN_FINS);
}

/* An entry that has been idle for this long has expired. */
lb_inline int32_t lb_conn_timeout(struct lb_env *env, const struct lb_director *director, uint64_t addrs, uint64_t word)
{
	if (word & LB_CONN_BINDING) {
		const struct lb_pool *pool = lb_env_pool(env, (uint32_t)(addrs >> 32));

		return pool ? (int32_t)LB_ONCE(pool->affinity_ticks) : 0;
	}
	if (word & LB_CONN_UDP)
		return (int32_t)LB_PEEK(director->udp_ticks);
	if (!lb_conn_is_open(word))
		return LB_TICKS_REST;
	return (word & LB_CONN_FINS) && LB_PEEK(director->tcp_ticks) > LB_TICKS_LONG ? LB_TICKS_LONG
										     : (int32_t)LB_PEEK(director->tcp_ticks);
}

/* After this long an entry gives way to a new flow that finds the table full. */
lb_inline int32_t lb_conn_yields_entry(uint64_t word, int32_t timeout)
{
	int32_t ticks = timeout;

	if (word & LB_CONN_BINDING)
		ticks = LB_TICKS_BINDING;
	else if (word & LB_CONN_UDP)
		ticks = LB_TICKS_UDP_ANSWER;
	else if (!lb_conn_is_open(word))
		ticks = LB_TICKS_SETTLED;
	else if (word & LB_CONN_ONE_WAY) /* forged packets can establish these */
		ticks = LB_TICKS_LONG;
	return ticks < timeout ? ticks : timeout;
}

/* The same for a source port that has become scarce. A port that may be in the server's TIME-WAIT never gives way. */
lb_inline int32_t lb_conn_yields_port(uint64_t word, int32_t timeout)
{
	if (word & LB_CONN_UDP)
		return LB_TICKS_UDP_ANSWER;
	if ((word & LB_CONN_RESET) && (word & LB_CONN_FINS) != LB_CONN_FINS)
		return LB_TICKS_SETTLED;
	return word & (LB_CONN_ESTABLISHED | LB_CONN_FINS) ? timeout : LB_TICKS_HANDSHAKE;
}
#endif

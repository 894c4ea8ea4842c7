/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_FAILURE_H
#define FL_LBTABLES_DIRECTOR_LB_FAILURE_H
/*
 * The servers that have just refused or ignored a SYN. Needs no lb_env.
 *
 * Anyone can send a SYN that fails, so a mark guides only retries, and tells the daemon where to look. Servers share places, and
 * the last writer wins.
 *
 *   word  63      32 31            16 15       0
 *         | tick    | published port | server   |
 *
 * When a server that was out accepts connections again, the daemon replaces its mark by one with tick and port 0.
 */
#include "lbtables/director/lb_director_types.h"

enum { LB_TICKS_FAILURE = 2 };

lb_inline uint32_t lb_failure_line(uint32_t server)
{
	return server / LB_FAILURES_IN_LINE % LB_IP_ID_COUNTERS;
}

lb_inline void lb_failure_note(struct lb_director_state *state, uint32_t server, uint32_t port_be, uint32_t now)
{
	if (state)
		lb_write_once(&state->lines[lb_failure_line(server)].failures[server % LB_FAILURES_IN_LINE],
			      (uint64_t)now << 32 | port_be << 16 | server);
}

/* Before the server becomes active, so that no later failure is overwritten. */
lb_inline void lb_failure_note_return(struct lb_director_state *state, uint32_t server)
{
	lb_failure_note(state, server, 0, 0);
}

lb_inline bool lb_failure_is_return(uint64_t word, uint32_t server)
{
	return word == server;
}

lb_inline uint64_t lb_failure_word(const struct lb_director_state *state, uint32_t server)
{
	return state ? lb_read_once(&state->lines[lb_failure_line(server)].failures[server % LB_FAILURES_IN_LINE]) : 0;
}

/* Has the server been out and come back since it last failed a handshake? */
lb_inline bool lb_has_returned(const struct lb_director_state *state, uint32_t server)
{
	return lb_failure_is_return(lb_failure_word(state, server), server);
}

/* port_be 0: at any port. */
lb_inline bool lb_has_just_failed(const struct lb_director_state *state, uint32_t server, uint32_t port_be, uint32_t now)
{
	const uint64_t word = lb_failure_word(state, server);

	if ((uint16_t)word != server || lb_failure_is_return(word, server) || lb_conn_idle(word, now) >= LB_TICKS_FAILURE)
		return false;
	return !port_be || (uint32_t)word >> 16 == port_be;
}
#endif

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

/* port_be 0: at any port. */
lb_inline bool lb_has_just_failed(const struct lb_director_state *state, uint32_t server, uint32_t port_be, uint32_t now)
{
	const uint64_t word =
	    state ? lb_read_once(&state->lines[lb_failure_line(server)].failures[server % LB_FAILURES_IN_LINE]) : 0;

	if ((uint16_t)word != server || lb_conn_idle(word, now) >= LB_TICKS_FAILURE)
		return false;
	return !port_be || (uint32_t)word >> 16 == port_be;
}
#endif

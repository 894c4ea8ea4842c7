// SPDX-License-Identifier: BSD-2-Clause
/* What the flow table says of each server's use, beyond its load. */
#include "lbtables/director/entries.h"

enum { QUIET_TICKS = 5 }; /* longer than the first pauses between a handshake's retransmissions */

static uint64_t word_at(const struct lb_director_tables *t, uint32_t index)
{
	return lb_read_once(&t->tags[index / LB_CONN_WAYS]) ? lb_read_once(&t->conns[index].word) : 0;
}

static bool is_udp_in_use(const struct lb_director_tables *t, uint64_t word, uint32_t now)
{
	if ((word & LB_CONN_KIND) != (LB_CONN_LIVE | LB_CONN_UDP) || !lb_server_keeps_udp(t->servers[lb_conn_server(word)].state))
		return false;
	return lb_conn_idle(word, now) < (word & LB_CONN_COUNTED ? LB_TICKS_SETTLED : LB_TICKS_UNANSWERED);
}

void director_correct_active(const struct lb_director_tables *t, uint64_t now_ns, int32_t counts[LB_SERVERS_MAX])
{
	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++) {
		const uint64_t word = word_at(t, i);

		if ((word & LB_CONN_KIND) == LB_CONN_LIVE)
			counts[lb_conn_server(word)] -= lb_conn_load(word) == LB_LOAD_ACTIVE && lb_conn_is_half_open(word);
		else if (is_udp_in_use(t, word, (uint32_t)(now_ns >> LB_TICK_SHIFT)))
			counts[lb_conn_server(word)]++;
	}
}

/*
 * Would the client notice if the server stopped? The first row that fits decides.
 *
 *   the connection                                       is in use
 *   was reset, has finished, or is dormant               no
 *   is in its handshake                                  until it falls quiet, for its client may be forged
 *   is one-way, and its client has sent a FIN            the same, for the node sees no more of a close
 *   has both FINs                                        for a moment
 *   has the server's FIN                                 for 30 idle seconds, for many clients never close such a socket
 *   any                                                  yes
 */
static bool is_tcp_in_use(uint64_t word, int32_t idle)
{
	if ((word & LB_CONN_RESET) || lb_conn_is_finished(word))
		return false;
	if ((word & LB_CONN_ONE_WAY) && (word & LB_CONN_DORMANT))
		return false;
	if (lb_conn_is_half_open(word) || lb_conn_lingers(word))
		return idle < QUIET_TICKS;
	if ((word & LB_CONN_FINS) == LB_CONN_FINS)
		return idle < LB_TICKS_SETTLED;
	return !(word & LB_CONN_FIN_SERVER) || idle < LB_TICKS_UNANSWERED;
}

/* As lb_open_bound would find. */
static bool is_binding_in_use(const struct lb_director_tables *t, uint32_t index, uint32_t now)
{
	const struct lb_server *server;
	struct entry e;

	if (!entry_read(t, index, &e))
		return false;
	server = &t->servers[lb_conn_server(e.conn.word)];
	if (!lb_server_keeps_udp(server->state) || server->pool != e.conn.addrs >> 32 ||
	    server->addr_be != (uint32_t)e.conn.to_addrs)
		return false;
	return lb_conn_idle(e.conn.word, now) < (int32_t)t->pools[server->pool].affinity_ticks;
}

static bool is_in_use(const struct lb_director_tables *t, uint32_t index, uint64_t word, uint32_t now)
{
	if ((word & LB_CONN_KIND) == LB_CONN_LIVE)
		return is_tcp_in_use(word, lb_conn_idle(word, now));
	if ((word & LB_CONN_KIND) == (LB_CONN_LIVE | LB_CONN_BINDING))
		return is_binding_in_use(t, index, now);
	return is_udp_in_use(t, word, now);
}

void director_count_uses(const struct lb_director_tables *t, uint64_t now_ns, uint32_t counts[LB_SERVERS_MAX])
{
	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++) {
		const uint64_t word = word_at(t, i);

		if (is_in_use(t, i, word, (uint32_t)(now_ns >> LB_TICK_SHIFT)))
			counts[lb_conn_server(word)]++;
	}
}

bool director_has_client(const struct lb_director_tables *t, uint32_t addr_be, uint32_t first_port, uint32_t port_count)
{
	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++) {
		const uint64_t word = word_at(t, i);
		struct entry e;

		if ((word & LB_CONN_KIND) != LB_CONN_LIVE || !lb_conn_is_open(word) || !entry_read(t, i, &e))
			continue;
		if ((uint32_t)e.conn.addrs == addr_be && lb_swap16((uint16_t)e.conn.ports) - first_port < port_count)
			return true;
	}
	return false;
}

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_CONN_LIFE_H
#define FL_LBTABLES_DIRECTOR_LB_CONN_LIFE_H
/* How long an idle entry of the flow table lives. All times are in ticks. */
#include "lbtables/director/lb_director_env.h"

enum {
	/* At least 66 s. Linux ends TIME-WAIT after 60 s, but its timer wheel may be 5.1 s late. */
	LB_TICKS_REST = 63,
	LB_TICKS_LONG = 838,      /* 15 minutes */
	LB_TICKS_SETTLED = 2,     /* at least a second: no earlier packet is still on its way */
	LB_TICKS_UNANSWERED = 29, /* at least 30 s, as in conntrack; also IP's time for reassembly */
	LB_TICKS_UDP_ANSWER = 5,
	LB_TICKS_BINDING = 10,
	LB_TICKS_LAG = 64,        /* by which a reply's entry may be behind its client's (lb_note.h) */
	LB_TICKS_ABANDONED = 113, /* two minutes: Linux has given up a closed socket's FIN */
	LB_TICKS_GIVEN_UP = 140,  /* 150 s: Linux waits 120 s at most between two retransmissions, and its timer may be late */
	LB_TICKS_RETRIES = 864,   /* over 924.6 s, for which Linux retransmits data with the default of tcp_retries2 */
	LB_TICKS_REPEATED = 4,    /* so long after its first unanswered data, a server's packet is a retransmission */
};

/*
 * The word after a packet that shows this state. States only add up, but for a reset from the client's side: the director
 * checks no sequence numbers, and a client that still acknowledges did not send it. A repeated SYN, which shows as
 * LB_CONN_AWAITED, undoes it too.
 */
lb_inline uint64_t lb_conn_with_state(uint64_t word, uint32_t state)
{
	const bool lives = (state & (LB_CONN_ESTABLISHED | LB_CONN_AWAITED)) && !(word & LB_CONN_ABORTED);
	const uint64_t undone = LB_CONN_RESET | (word & LB_CONN_ONE_WAY) / (LB_CONN_ONE_WAY / LB_CONN_DORMANT);

	return (lives ? word & ~undone : word) | (state & ~(uint32_t)LB_CONN_AWAITED);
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
	return !(word & LB_CONN_FIN_CLIENT) || !(word & (LB_CONN_ONE_WAY | LB_CONN_FIN_SERVER));
}

/* After such a FIN the client may still await its answer. The entry lives on while the table has room. */
lb_inline bool lb_conn_lingers(uint64_t word)
{
	const uint64_t wanted = LB_CONN_ONE_WAY | LB_CONN_ESTABLISHED | LB_CONN_FIN_CLIENT;

	return (word & (wanted | LB_CONN_RESET)) == wanted;
}

/* A TCP flow whose client has not completed the handshake, and may not exist. */
lb_inline bool lb_conn_is_half_open(uint64_t word)
{
	return !(word & (LB_CONN_UDP | LB_CONN_BINDING | LB_CONN_ESTABLISHED | LB_CONN_FIN_SERVER));
}

/* Of a UDP reply's entry: has each request got its one reply? */
lb_inline bool lb_conn_is_replied(uint64_t word)
{
	return (word & (LB_CONN_COUNTED | LB_CONN_ANSWERED | LB_CONN_REQUESTS)) == (LB_CONN_COUNTED | LB_CONN_ANSWERED);
}

lb_inline bool lb_conn_passes_no_reply(uint64_t word)
{
	return (word & (LB_CONN_UDP | LB_CONN_NO_REPLY)) == (LB_CONN_UDP | LB_CONN_NO_REPLY);
}

/* Of a client's entry: has the server sent data since the client's last packet? The entry has the time of the first. */
lb_inline bool lb_conn_awaits_ack(uint64_t word)
{
	return (word & (LB_CONN_ESTABLISHED | LB_CONN_AWAITED)) == (LB_CONN_ESTABLISHED | LB_CONN_AWAITED);
}

/*
 * For how long a client has ignored its server's retransmissions, by the words of the flow's entries. 0: it has not.
 * If only a peer has seen those, its copy has marked the reply's entry too.
 */
lb_inline int32_t lb_conn_ignored_for(uint64_t client, uint64_t reply, uint32_t now)
{
	if (!lb_conn_awaits_ack(client))
		return 0;
	if (!lb_conn_awaits_ack(reply) && lb_conn_idle(client, (uint32_t)(reply >> 32)) < LB_TICKS_REPEATED)
		return 0;
	return lb_conn_idle(client, now);
}

/* Of an entry with a source port of the node: is it all that the node knows of the server's TIME-WAIT? */
lb_inline bool lb_conn_rests_port(uint64_t word)
{
	const uint64_t wanted = LB_CONN_LIVE | LB_CONN_REPLY | LB_CONN_FINS;

	return (word & (LB_CONN_KIND | LB_CONN_CLOSING | LB_CONN_FINISHED)) == wanted;
}

/* Does the server see a source that is not the client's own, and that another client may get later? */
lb_inline bool lb_conn_is_masqueraded(const struct lb_conn *conn)
{
	const uint64_t addrs = conn->addrs ^ conn->to_addrs;
	const uint32_t ports = conn->ports ^ conn->to_ports;

	return conn->word & LB_CONN_REPLY ? (addrs >> 32 | ports >> 16) != 0 : ((uint32_t)addrs | (uint16_t)ports) != 0;
}

/* Does it see another address than the client's? */
lb_inline bool lb_conn_hides_client(const struct lb_conn *conn)
{
	const uint64_t addrs = conn->addrs ^ conn->to_addrs;

	return conn->word & LB_CONN_REPLY ? addrs >> 32 : (uint32_t)addrs;
}

lb_inline const struct lb_pool *lb_conn_pool(struct lb_env *env, uint64_t word)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(word));

	return server ? lb_env_pool(env, LB_PEEK(server->pool)) : (const struct lb_pool *)0;
}

lb_inline uint32_t lb_conn_options(struct lb_env *env, uint64_t word)
{
	const struct lb_pool *pool = lb_conn_pool(env, word);

	return pool ? LB_PEEK(pool->options) : 0;
}

/* Does the holder of the flow's address forward it, and is that another node? */
lb_inline bool lb_conn_is_elsewhere(struct lb_env *env, uint64_t word)
{
	const struct lb_director *director = lb_env_director(env);
	const uint32_t shift = word & LB_CONN_CLIENT6 ? LB_DEFERS_IPV6_SHIFT : 0;

	return director && (LB_ONCE(director->defers) >> shift & LB_DEFERS_TO_HOLDER) &&
	       (lb_conn_options(env, word) & LB_POOL_BY_ARP);
}

/* Is it a client's entry that lasts for one datagram? */
lb_inline bool lb_datagram_is_single(struct lb_env *env, uint64_t word)
{
	return (word & (LB_CONN_UDP | LB_CONN_REPLY)) == LB_CONN_UDP && (lb_conn_options(env, word) & LB_POOL_PER_DATAGRAM);
}

/* Was the flow opened with udp_no_reply, which its service no longer has? */
lb_inline bool lb_conn_outlives_no_reply(struct lb_env *env, uint64_t word)
{
	return lb_conn_passes_no_reply(word) && (lb_conn_options(env, word) & LB_POOL_NO_REPLY) != LB_POOL_NO_REPLY;
}

/* A handshake's record lasts as long as a SYN cookie. The others are those of earlier releases (leases.c). */
lb_inline int32_t lb_record_timeout(uint64_t word)
{
	return word & LB_CONN_UDP ? 2 * LB_TICKS_REST : LB_TICKS_REST;
}

/* The timeout that the flow's service has for its protocol. */
lb_inline uint32_t lb_conn_idle_limit(struct lb_env *env, uint64_t word)
{
	const struct lb_pool *pool = lb_conn_pool(env, word);
	const struct lb_director *director;
	uint32_t ticks = 0;

	if (pool)
		ticks = word & LB_CONN_UDP ? LB_PEEK(pool->udp_ticks) : LB_PEEK(pool->tcp_ticks);
	director = lb_env_director(env);
	if (ticks || !director)
		return ticks;
	return word & LB_CONN_UDP ? LB_PEEK(director->udp_ticks) : LB_PEEK(director->tcp_ticks);
}

/* An entry that has been idle for this long has expired. */
lb_inline int32_t lb_conn_timeout(struct lb_env *env, uint64_t addrs, uint64_t word)
{
	int32_t ticks;

	if ((word & LB_CONN_RECORD) == LB_CONN_RECORD)
		return lb_record_timeout(word);
	if (word & LB_CONN_BINDING) {
		const struct lb_pool *pool = lb_env_pool(env, (uint32_t)(addrs >> 32));

		return pool ? (int32_t)LB_ONCE(pool->affinity_ticks) : 0;
	}
	if (!(word & LB_CONN_UDP) && !lb_conn_is_open(word) && !lb_conn_lingers(word))
		return LB_TICKS_REST;
	ticks = (int32_t)lb_conn_idle_limit(env, word);
	if (word & LB_CONN_UDP)
		return (word & LB_CONN_COUNTED) && ticks > LB_TICKS_UNANSWERED ? LB_TICKS_UNANSWERED : ticks;
	if (ticks < LB_TICKS_LONG)
		return ticks;
	if (word & (word & LB_CONN_ONE_WAY ? LB_CONN_FIN_CLIENT : LB_CONN_FINS))
		return LB_TICKS_LONG;
	return word & LB_CONN_REPLY ? ticks + LB_TICKS_LAG : ticks;
}

/* After this long an entry gives way to a new flow that finds the table full. A UDP flow keeps its port (RFC 4787, REQ-5). */
lb_inline int32_t lb_conn_yields_entry(uint64_t word, bool is_masqueraded, int32_t timeout)
{
	int32_t ticks = timeout;

	if (word & LB_CONN_BINDING)
		ticks = word & LB_CONN_REPLY ? LB_TICKS_SETTLED : LB_TICKS_BINDING;
	else if ((word & LB_CONN_UDP) && (word & LB_CONN_REPLY) && is_masqueraded)
		ticks = lb_conn_is_replied(word) ? LB_TICKS_SETTLED : word & LB_CONN_ANSWERED ? timeout : LB_TICKS_UNANSWERED;
	else if (word & LB_CONN_UDP)
		ticks = LB_TICKS_UDP_ANSWER;
	else if (!lb_conn_is_open(word))
		ticks = LB_TICKS_SETTLED;
	else if (word & LB_CONN_ONE_WAY) /* forged packets can establish these */
		ticks = LB_TICKS_LONG;
	else if (word & LB_CONN_FIN_SERVER)
		ticks = LB_TICKS_ABANDONED;
	return ticks < timeout ? ticks : timeout;
}
#endif

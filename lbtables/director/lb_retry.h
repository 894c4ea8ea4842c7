/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_RETRY_H
#define FL_LBTABLES_DIRECTOR_LB_RETRY_H
/*
 * Moves a handshake that has failed to another server. The client repeats its SYN, so the node keeps no packet.
 *
 *   client             director                                       server
 *   SYN           -->                                            -->  A
 *   a stray ACK   <--  withholds the refusal                     <--  reset, ICMP error, or nothing
 *   SYN again     -->  ends the flow, and opens one that avoids A -->  B
 *
 * A handshake that has been retried, whose SYN had data, or that begins at a last resort gets an entry of its own: its
 * *history*. No other pays anything. The entry gives way like a half-open flow, and the count of retries then begins anew.
 */
#include "lbtables/director/lb_pool.h"
#include "lbtables/director/lb_record.h"

/* In a history, numbers[0] is the SYN's number, and numbers[1] has these. */
enum {
	LB_HISTORY_FIRST_SERVER = 0xffff,
	LB_HISTORY_RETRY = 1 << 16,
	LB_HISTORY_RETRIES = 0xff << 16,
	LB_HISTORY_HAS_DATA = 1 << 24,    /* the server's program may have read it (RFC 7413), so no other server may get it */
	LB_HISTORY_LAST_RESORT = 1 << 25, /* its server was not active then, so the frame's second pass must not leave that */
};

enum {
	LB_TICKS_REFUSED = 8,                     /* so long after a refusal, a SYN from the same port may be its repetition */
	LB_HANDOFF_NS = 1 << (LB_TICK_SHIFT - 6), /* a frame's way from XDP or DPDK to tc is shorter */
	LB_SYN_SPAN = LB_PROXY6_LEN + UINT16_MAX, /* of the numbers that a refusal may acknowledge */
};

/* A SYN without a history may meet the same server again, and Linux sends its second one before the daemon can eject that. */
enum { LB_QUICK_REFUSALS = 2 };

/* Refusals are timed in quarters of a tick. A SYN that has waited for its timer (RFC 6298) comes at least three later. */
enum { LB_TICK_QUARTERS = 4, LB_REFUSAL_PAUSE_QUARTERS = 3 };

/* Is this a server's reset of a SYN? A SYN-ACK before it may have been lost, or a forged handshake's. */
lb_inline bool lb_is_refusal(uint64_t word, uint32_t tcp_flags)
{
	if ((tcp_flags & (LB_TCP_RST | LB_TCP_ACK)) != (LB_TCP_RST | LB_TCP_ACK))
		return false;
	return (word & (LB_CONN_REPLY | LB_CONN_ESTABLISHED)) == LB_CONN_REPLY;
}

/* The key is the client's, with its addresses swapped. flow: either entry. */
lb_inline void lb_history_key(const struct lb_conn *flow, struct lb_conn *key)
{
	const bool is_reply = flow->word & LB_CONN_REPLY;

	key->addrs = is_reply ? flow->to_addrs : lb_swap_addrs(flow->addrs);
	key->ports = is_reply ? lb_swap_ports(flow->to_ports) : flow->ports;
	key->word = LB_CONN_MISSED;
}

/*
 * The history of d->flow's handshake, or 0. It leaves the lookup in d->record. One of an earlier connection from the same port has
 * another number.
 */
lb_cold uint32_t lb_history_find(struct lb_env *env, struct lb_directed *d)
{
	uint32_t first;

	if (!env || !d)
		return 0;
	lb_history_key(&d->flow.conn, &d->record.conn);
	if (!lb_conn_find(env, &d->record))
		return 0;
	first = d->record.conn.numbers[0];
	if (d->flow.conn.word & LB_CONN_REPLY) /* the PROXY protocol lowers the number, and data raises it */
		return d->segment.numbers.ack + LB_PROXY6_LEN - first <= LB_SYN_SPAN ? d->record.conn.numbers[1] : 0;
	return d->segment.numbers.seq == first ? d->record.conn.numbers[1] : 0;
}

/* After lb_history_find, for a client's SYN. */
lb_cold int lb_history_write(struct lb_env *env, struct lb_directed *d, uint32_t history)
{
	if (!env || !d)
		return 0;
	if (d->record.conn.word != LB_CONN_MISSED && !lb_conn_remove(env, d->record.index, d->record.conn.word))
		return 0;
	lb_history_key(&d->flow.conn, &d->record.conn);
	d->record.conn.numbers[0] = d->segment.numbers.seq;
	d->record.conn.numbers[1] = history;
	d->record.conn.to_ports = 0;
	d->record.conn.word |= (uint64_t)d->now << 32;
	return lb_conn_insert(env, &d->record);
}

/* For a SYN that has got its flow, and has data or goes to a last resort. The PROXY protocol removes such data. */
lb_cold int lb_history_note(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	uint32_t facts = 0;

	if (!env || !d)
		return 0;
	if (d->segment.has_payload && !(lb_conn_options(env, d->flow.conn.word) & LB_POOL_PROXY))
		facts |= LB_HISTORY_HAS_DATA;
	if (d->pick.is_last_resort)
		facts |= LB_HISTORY_LAST_RESORT;
	if (!facts)
		return 0;
	if (!d->segment.numbers.flags && !lb_segment_read(env, hook, &d->segment))
		return 0;
	return lb_history_write(env, d, lb_history_find(env, d) | facts);
}

/* The published port, from either entry. */
lb_inline uint32_t lb_retry_port_be(const struct lb_conn *flow)
{
	return flow->word & LB_CONN_REPLY ? (uint16_t)flow->to_ports : flow->ports >> 16;
}

/* Has the service retries left for a handshake with this history? Another director's choice of this node stands. */
lb_inline bool lb_retry_is_allowed(struct lb_env *env, uint64_t word, uint32_t history)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(word));
	const struct lb_pool *pool = lb_conn_pool(env, word);
	uint32_t retries;

	if (!server || !pool || (word & LB_CONN_ONE_WAY) || LB_PEEK(server->is_director))
		return false;
	retries = lb_pool_retries(pool);
	if (retries && (word & LB_CONN_BOUND)) /* its SYNs must first get its server ejected */
		retries++;
	return (history & LB_HISTORY_RETRIES) / LB_HISTORY_RETRY < retries;
}

/*
 * For a SYN without a flow, for which only the ejected d->pick.server has room. 1: its handshake has waited long enough. The
 * history decides, because XDP has ended the flow by the time that it leaves the refusal to tc.
 */
lb_cold int lb_retry_is_spent(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	uint32_t history;

	if (!env || !d || !d->pick.full || d->pick.is_retry)
		return 0;
	if (!d->segment.numbers.flags && !lb_segment_read(env, hook, &d->segment))
		return 0;
	history = lb_history_find(env, d);
	return history && !lb_retry_is_allowed(env, d->flow.conn.word | d->pick.server << 16, history);
}

/*
 * Looks for a server other than d->flow's and the earlier one, with these of enum lb_resort. It marks d->flow's as one that has
 * just failed. 1: there is one, and d->pick is ready for the scheduler.
 */
lb_cold int lb_retry_find(struct lb_env *env, struct lb_directed *d, uint32_t resorts, uint32_t earlier)
{
	const struct lb_server *server =
	    env && d ? lb_env_server(env, lb_conn_server(d->flow.conn.word)) : (const struct lb_server *)0;
	const struct lb_pool *pool = server ? lb_env_pool(env, server->pool) : (const struct lb_pool *)0;

	if (!server || !pool)
		return 0;
	d->pick = (struct lb_pick){.pool = server->pool,
				   .scheduler = LB_POOL_TURN,
				   .avoided = (uint16_t)lb_conn_server(d->flow.conn.word),
				   .earlier = (uint16_t)earlier,
				   .port_be = (uint16_t)lb_retry_port_be(&d->flow.conn),
				   .now = d->now};
	lb_failure_note(lb_env_state(env), d->pick.avoided, d->pick.port_be, d->now);
	if (LB_PEEK(pool->options) & LB_POOL_RESETS) /* only its check may end a writer's role */
		resorts &= ~(uint32_t)LB_RESORT_STANDBY;
	LB_NO_UNROLL
	for (uint64_t so_far = 0; so_far <= LB_RESORT_ALL; so_far = so_far << 1 | 1) {
		d->pick.resort = (uint8_t)(so_far & resorts);
		if (lb_pool_scan(env, &d->pick, lb_read_once(&pool->members), 0))
			return 1;
	}
	d->pick.avoided = 0;
	return 0;
}

/* Has the handshake left its first server? */
lb_inline bool lb_history_has_moved(uint32_t history, uint64_t word)
{
	const uint32_t first = history & LB_HISTORY_FIRST_SERVER;

	return first && first != lb_conn_server(word);
}

lb_inline bool lb_retry_find_other(struct lb_env *env, struct lb_directed *d, uint32_t resorts)
{
	return lb_retry_find(env, d, resorts, 0);
}

/* For a handshake that has failed twice, and may have only this retry left: a server with no sign of a fault, even a backup. */
lb_inline bool lb_retry_find_healthy(struct lb_env *env, struct lb_directed *d, uint32_t history)
{
	return lb_retry_find(env, d, LB_RESORT_STANDBY, history & LB_HISTORY_FIRST_SERVER);
}

/*
 * Counts a refusal, and leaves the entry of those with its number in d->record. A NAT router forgets a connection whose client
 * resets the stray ACK, and may give each repeated SYN another port, which has no history. So this entry's key has the number in
 * place of the ports.
 *
 *   numbers[0]  the count     numbers[1]  the last one's quarter of its tick     to_ports  1: it came without a pause after another
 */
lb_inline void lb_retry_count_refusal(struct lb_env *env, struct lb_directed *d)
{
	const uint32_t quarter = (uint32_t)(lb_env_now_ns(env) >> (LB_TICK_SHIFT - 2)) - d->now * LB_TICK_QUARTERS;
	struct lb_conn *entry = &d->record.conn;
	uint32_t count = 0, pause = 0;

	lb_history_key(&d->flow.conn, entry);
	entry->ports = d->segment.numbers.ack;
	if (lb_conn_find(env, &d->record)) {
		if (d->flow.conn.word & LB_CONN_ABORTED) /* the frame comes a second time */
			return;
		if (lb_conn_idle(entry->word, d->now) < LB_TICKS_REFUSED)
			count = entry->numbers[0];
		pause = (uint32_t)lb_conn_idle(entry->word, d->now) * LB_TICK_QUARTERS + quarter - entry->numbers[1];
		if (!lb_conn_remove(env, d->record.index, entry->word))
			return;
	}
	entry->to_ports = count && pause < LB_REFUSAL_PAUSE_QUARTERS;
	entry->numbers[0] = count + 1;
	entry->numbers[1] = quarter;
	entry->word = (uint64_t)d->now << 32 | LB_CONN_MISSED;
	lb_conn_insert(env, &d->record);
}

/*
 * After lb_retry_count_refusal. Is a server that has just failed still worth a try? It may be back, as in a rolling
 * restart, but a client must also learn soon if all refuse. The first row that fits decides.
 *
 *   the handshake                                                  is worth it
 *   has no history, and was refused again and again                no
 *   has met only one server                                        yes
 *   has met two, and the first was silent or refused a while ago   yes
 *   any                                                            no
 */
lb_inline bool lb_retry_takes_last_resort(const struct lb_directed *d, uint32_t history)
{
	if (!history)
		return d->record.conn.numbers[0] <= LB_QUICK_REFUSALS;
	if (!lb_history_has_moved(history, d->flow.conn.word))
		return true;
	return (history & LB_HISTORY_RETRIES) == LB_HISTORY_RETRY && !d->record.conn.to_ports;
}

/* For a refusal of d->flow's SYN. 1: the client is not to learn of it. */
lb_cold int lb_retry_withholds(struct lb_env *env, struct lb_directed *d)
{
	uint32_t history, refusals;

	if (!env || !d)
		return 0;
	history = lb_history_find(env, d);
	if (!lb_retry_is_allowed(env, d->flow.conn.word, history)) {
		lb_failure_note(lb_env_state(env), lb_conn_server(d->flow.conn.word), lb_retry_port_be(&d->flow.conn), d->now);
		return 0;
	}
	if (!lb_retry_find_other(env, d, LB_RESORT_ALL))
		return 0;
	lb_retry_count_refusal(env, d);
	refusals = d->record.conn.numbers[0];
	if (refusals > LB_QUICK_REFUSALS &&
	    !lb_retry_is_allowed(env, d->flow.conn.word, (refusals - LB_QUICK_REFUSALS) * LB_HISTORY_RETRY))
		return 0;
	return lb_retry_takes_last_resort(d, history) || lb_retry_find_other(env, d, LB_RESORT_UNTRIED);
}

/*
 * Has the client repeated this SYN? A frame that XDP or DPDK leaves to tc comes twice too, but at once. Just after the turn of a
 * tick it counts as one of the last tick, which its flow then keeps.
 */
lb_inline bool lb_retry_is_repeated(struct lb_env *env, struct lb_directed *d)
{
	(void)env;
	if (lb_conn_idle(d->flow.conn.word, d->now) == 1 && lb_env_now_ns(env) % (1 << LB_TICK_SHIFT) < LB_HANDOFF_NS)
		d->now--;
	return lb_conn_idle(d->flow.conn.word, d->now) > 0;
}

enum lb_retry {
	LB_RETRY_STAYS,
	LB_RETRY_LEAVES, /* the SYN needs a new flow, like a first one */
	LB_RETRY_MOVES,  /* the same as a retry, by d->pick */
};

/* For the SYN after a withheld refusal. A client with affinity asks the same server again, whatever d->pick avoids. */
lb_inline int lb_retry_refused(struct lb_env *env, struct lb_directed *d, uint32_t history)
{
	if (lb_conn_idle(d->flow.conn.word, d->now) >= LB_TICKS_REFUSED || !lb_retry_is_allowed(env, d->flow.conn.word, history))
		return LB_RETRY_LEAVES;
	if (lb_has_returned(lb_env_state(env), lb_conn_server(d->flow.conn.word))) /* so the others may be restarting by now */
		return LB_RETRY_MOVES;
	if (lb_history_has_moved(history, d->flow.conn.word)) {
		if (lb_retry_find_healthy(env, d, history) || lb_retry_find_other(env, d, LB_RESORT_UNTRIED))
			return LB_RETRY_MOVES;
	}
	return lb_retry_find_other(env, d, LB_RESORT_ALL) ? LB_RETRY_MOVES : LB_RETRY_LEAVES;
}

/* For the SYN after a silence, if the handshake has a retry left. leaves: its server takes no new handshakes. */
lb_inline int lb_retry_ignored(struct lb_env *env, struct lb_directed *d, uint32_t history, bool leaves)
{
	/* A second SYN in the tick of the first leaves no trace, so the time counts too. */
	const bool has_lost_two_syns = !(d->flow.conn.word & LB_CONN_AWAITED) || lb_conn_idle(d->flow.conn.word, d->now) > 1;

	if ((has_lost_two_syns || (history & LB_HISTORY_RETRIES)) && lb_retry_find_healthy(env, d, history))
		return LB_RETRY_MOVES;
	if (leaves)
		return LB_RETRY_MOVES;
	if (!has_lost_two_syns) /* one is no reason for an ejected server or a backup */
		return lb_retry_find_other(env, d, LB_RESORT_FAILED) ? LB_RETRY_MOVES : LB_RETRY_STAYS;
	/* A closed server would refuse a client that an overloaded one only keeps waiting. */
	return lb_retry_find_other(env, d, LB_RESORT_ALL & ~LB_RESORT_CLOSED) ? LB_RETRY_MOVES : LB_RETRY_STAYS;
}

/*
 * Does a handshake leave a server that takes no new ones, whatever the retries? If the node has passed a SYN-ACK or would see none,
 * the client's ACK may be on its way. Only a failed server or a SYN after a silence rule that out.
 */
lb_inline bool lb_retry_leaves(const struct lb_directed *d, uint32_t state, uint32_t history)
{
	const uint64_t word = d->flow.conn.word;
	const int32_t idle = lb_conn_idle(word, d->now);

	if (state == LB_SERVER_ACTIVE || (state == LB_SERVER_DRAIN && (word & LB_CONN_ANSWERED)))
		return false;
	if (state == LB_SERVER_DOWN || idle >= LB_TICKS_SETTLED)
		return true;
	if (word & LB_CONN_ANSWERED)
		return false;
	if (state == LB_SERVER_EJECTED || state == LB_SERVER_CLOSED) /* it may have come here as a last resort */
		return !history || idle > 0;
	return state == LB_SERVER_FAILED || (idle > 0 && !(word & LB_CONN_ONE_WAY));
}

/* For a client's SYN, in d->segment, that has found a half-open flow. Returns enum lb_retry, and leaves its history in *d. */
lb_cold int lb_retry_judge(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_server *server =
	    env && d ? lb_env_server(env, lb_conn_server(d->flow.conn.word)) : (const struct lb_server *)0;
	bool is_repeated, leaves;
	uint32_t now;

	if (!env || !d || !server)
		return LB_RETRY_LEAVES;
	d->history = lb_history_find(env, d);
	if (d->flow.conn.word & LB_CONN_ABORTED)
		return lb_retry_refused(env, d, d->history);
	if (d->history & LB_HISTORY_HAS_DATA)
		return LB_RETRY_STAYS;
	now = d->now;
	is_repeated = lb_retry_is_repeated(env, d);
	leaves = lb_retry_leaves(d, LB_ONCE(server->state), d->history);
	if (leaves) /* the new flow is this tick's, or tc could take the same frame for another retry */
		d->now = now;
	if ((d->flow.conn.word & LB_CONN_ANSWERED) || !lb_retry_is_allowed(env, d->flow.conn.word, d->history))
		return leaves ? LB_RETRY_LEAVES : LB_RETRY_STAYS;
	if (!leaves && (!is_repeated || (d->flow.conn.word & LB_CONN_RESET)))
		return LB_RETRY_STAYS;
	return lb_retry_ignored(env, d, d->history, leaves);
}

/* After LB_RETRY_MOVES, once this CPU has removed the client's entry. */
lb_inline void lb_retry_count(struct lb_env *env, struct lb_directed *d)
{
	uint32_t history = d->history & (LB_HISTORY_FIRST_SERVER | LB_HISTORY_RETRIES);

	if (!(history & LB_HISTORY_FIRST_SERVER))
		history |= lb_conn_server(d->flow.conn.word);
	d->pick.is_retry = true;
	lb_env_count(env, LB_REASON_SERVER_RETRIED);
	lb_outcome_server_retry(env, d->flow.conn.word);
	lb_history_write(env, d, history + LB_HISTORY_RETRY);
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_H
#define FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_H
/*
 * Nodes that use the same source divide its ports, so that a successor does not give out the port of a flow that it has no copy of.
 * A node whose share is crowded goes on in the others.
 *
 * TCP does so without asking. A server that still has the port's last connection answers the SYN by a bare ACK, and the node passes
 * no data of an unanswered flow (lb_track.h). UDP has no such guard, and needs a loan (lbtables/loans/README.md).
 *
 *   probes from            TCP             UDP
 *   0                      its own share   its own share
 *   LB_SHARE_PROBES_ASK    its own share   the same, and the node asks for a loan in good time
 *   LB_SHARE_PROBES_AWAY   other shares    the lenders' shares, in the stripe whose turn it is
 *   LB_SHARE_PROBES_TURN   other shares    the same in the next stripe
 *   LB_SHARE_PROBES_BACK   its own share   its own share
 *
 * Stripes fill in turn, so the flows of the next one are the oldest. The last probes can take ports that earlier ones must spare.
 */
#include "lbtables/director/lb_conn.h"

enum {
	LB_SHARE_PROBES_ASK = 24, /* the first flow gets here when the share is three quarters full */
	LB_SHARE_PROBES_AWAY = 48,
	LB_SHARE_PROBES_TURN = LB_PORT_PROBES - 12, /* the first gets here when the stripe is 96 % full */
	LB_SHARE_PROBES_BACK = LB_PORT_PROBES - 4,
};
_Static_assert(LB_SOURCE_PORT_FIRST + LB_SHARE_PORTS == 65536, "");

/* options: the pool's. */
lb_inline uint32_t lb_share_count(uint32_t options)
{
	return (options >> LB_POOL_LAST_SHARE_SHIFT) % LB_POOL_SHARES_MAX + 1;
}

lb_inline uint32_t lb_share_own(uint32_t options)
{
	return (options >> LB_POOL_SHARE_SHIFT) % LB_POOL_SHARES_MAX;
}

/* The probes visit the other shares in turn. There must be one. */
lb_inline uint32_t lb_share_other(uint32_t options, uint32_t probe)
{
	const uint32_t count = lb_share_count(options);

	return (lb_share_own(options) + 1 + probe % (count - 1)) % count;
}

lb_inline struct lb_port_range lb_share_range(uint32_t options, uint32_t share, struct lb_port_range range)
{
	range.count /= lb_share_count(options);
	range.first += share * range.count;
	return range;
}

lb_inline bool lb_range_has(struct lb_port_range range, uint32_t port)
{
	return port - range.first < range.count;
}

/* All nodes and releases must agree on these two functions. flow: the client's entry. */
lb_inline uint32_t lb_loan_target(const struct lb_server *server, const struct lb_conn *flow)
{
	const uint32_t last_be = lb_server_is_ipv6(server) ? (uint32_t)(server->addr6.half[1] >> 32) : server->addr_be;

	return (uint32_t)(((uint64_t)__builtin_bswap32(last_be) << 16 | flow->to_ports >> 16) * 0x9e3779b97f4a7c15ULL >> 58);
}
_Static_assert(LB_LOAN_TARGETS == 1 << (64 - 58), "");

/* The index of a port's mark. source_be: the last four bytes of its address. */
lb_inline uint32_t lb_loan_mark(uint32_t target, uint32_t source_be, uint32_t port)
{
	return (target + __builtin_bswap32(source_be)) % LB_LOAN_ROWS * LB_SHARE_PORTS + port - LB_SOURCE_PORT_FIRST;
}

lb_inline struct lb_loans *lb_loans_of(struct lb_env *env, uint64_t word)
{
	struct lb_director_state *state = lb_env_state(env);

	if (!state)
		return (struct lb_loans *)0;
	return word & LB_CONN_SERVER6 ? &state->loans.families[1] : &state->loans.families[0];
}

lb_inline uint32_t lb_loan_stripe(struct lb_loans *loans, uint32_t probe)
{
	const uint32_t turn = LB_ONCE(loans->turn);

	if (probe == LB_SHARE_PROBES_TURN && (int32_t)(LB_ONCE(loans->last_turn) - turn) > 0)
		__sync_val_compare_and_swap(&loans->turn, turn, turn + 1);
	return LB_ONCE(loans->turn) % LB_LOAN_STRIPES;
}

/* Asks for a loan. Returns the stripe that a new UDP flow may use in this probe's other share; LB_LOAN_STRIPES: none. */
lb_cold uint32_t lb_share_borrow(struct lb_env *env, const struct lb_conn *flow, uint32_t options, uint32_t probe)
{
	const struct lb_server *server = env && flow ? lb_env_server(env, lb_conn_server(flow->word)) : (const struct lb_server *)0;
	struct lb_loans *loans = server ? lb_loans_of(env, flow->word) : (struct lb_loans *)0;
	uint32_t stripe, shares;
	uint64_t target;

	if (!server || !loans || server->forward == LB_FORWARD_LOCAL || lb_share_count(options) < 2)
		return LB_LOAN_STRIPES;
	target = 1ULL << lb_loan_target(server, flow);
	if (!(LB_ONCE(loans->short_targets) & target))
		__sync_fetch_and_or(&loans->short_targets, target);
	if (probe < LB_SHARE_PROBES_AWAY)
		return LB_LOAN_STRIPES;
	if (!(LB_ONCE(loans->granted_targets) & target) || lb_conn_idle(flow->word, LB_ONCE(loans->until_tick)) <= 0)
		return LB_LOAN_STRIPES;
	stripe = lb_loan_stripe(loans, probe);
	shares = lb_loan_shares(LB_ONCE(loans->lenders), lb_share_count(options));
	return shares >> lb_share_other(options, probe) & 1 ? stripe : LB_LOAN_STRIPES;
}

/*
 * For how long a UDP reply's entry has surely been idle. An unproven flow may have gone on at another node, so its time counts
 * only up to the tick until which the daemon has all copies (lbtables/loans/doubt.c). It keeps its port meanwhile.
 */
lb_inline int32_t lb_share_idle(struct lb_env *env, uint64_t word, uint32_t now)
{
	const struct lb_director_state *state = word & LB_CONN_UNPROVEN ? lb_env_state(env) : (const struct lb_director_state *)0;
	uint32_t known_tick;

	if (!state || lb_conn_is_replied(word) || lb_conn_passes_no_reply(word))
		return lb_conn_idle(word, now);
	known_tick = word & LB_CONN_SERVER6 ? LB_ONCE(state->known_ticks[1]) : LB_ONCE(state->known_ticks[0]);
	return lb_conn_idle(word, known_tick ? known_tick : now);
}

/* The former holder's last copies may be on their way, and a SYN on such a port would make its client reset that connection. */
lb_inline bool lb_share_awaits_copies(const struct lb_director *director, uint32_t now)
{
	const uint16_t took_over = LB_PEEK(director->took_over);

	return took_over && (uint16_t)(now - took_over) < LB_TICKS_COPY;
}

/* Do the probes of d's SYN visit each share? */
lb_inline bool lb_share_reaches_all(const struct lb_director *director, const struct lb_directed *d)
{
	return lb_share_count(d->options) == 1 || !lb_share_awaits_copies(director, d->now);
}

/* The part of a source's ports in which this probe of d's new flow looks. A count of 0 skips the probe. */
lb_inline struct lb_port_range lb_share_of(struct lb_env *env, const struct lb_director *director, const struct lb_directed *d,
					   uint32_t probe, struct lb_port_range range)
{
	const uint32_t options = d->options;
	struct lb_port_range own, other;
	uint32_t stripe, port;

	if (lb_share_count(options) == 1)
		return range;
	own = lb_share_range(options, lb_share_own(options), range);
	if (probe < LB_SHARE_PROBES_ASK || probe >= LB_SHARE_PROBES_BACK || !own.count)
		return own;
	other = lb_share_range(options, lb_share_other(options, probe), range);
	if (!(d->flow.conn.word & LB_CONN_UDP))
		return probe < LB_SHARE_PROBES_AWAY || lb_share_awaits_copies(director, d->now) ? own : other;
	stripe = lb_share_borrow(env, &d->flow.conn, options, probe);
	port = other.first + lb_table_hash(director->secret[1] | 1, d->flow.hash + probe) % other.count;
	port = port / LB_LOAN_STRIPES * LB_LOAN_STRIPES + stripe;
	if (stripe == LB_LOAN_STRIPES || !lb_range_has(other, port))
		return own;
	return (struct lb_port_range){port, 1};
}

lb_cold int lb_loan_is_claimed(struct lb_env *env, const struct lb_conn *flow)
{
	const struct lb_server *server = env && flow ? lb_env_server(env, lb_conn_server(flow->word)) : (const struct lb_server *)0;
	const struct lb_loans *loans = server ? lb_loans_of(env, flow->word) : (const struct lb_loans *)0;
	const struct lb_directed6 *d6;
	uint32_t target, port, source_be, mark;
	uint64_t index;

	if (!server || !loans)
		return 0;
	target = lb_loan_target(server, flow);
	if (!(LB_ONCE(loans->claimed_targets) >> target & 1))
		return 0;
	port = lb_swap16((uint16_t)flow->to_ports);
	if (LB_ONCE(loans->claimed_stripes) >> port % LB_LOAN_STRIPES & 1)
		return 1;
	d6 = LB_ENV_DIRECTED6(env);
	source_be = (uint32_t)flow->to_addrs;
	if (d6 && (flow->word & LB_CONN_SERVER6))
		source_be = (uint32_t)(d6->flow.source.half[1] >> 32);
	mark = lb_loan_mark(target, source_be, port);
	index = mark / 64;
	__asm__("" : "+r"(index)); /* the verifier must see the test of this very register */
	return index < LB_LOAN_WORDS && (LB_ONCE(loans->marks[index]) >> mark % 64 & 1);
}

/* May a peer be using the source and port that a probe has written into the flow? The node must then skip that probe. */
lb_inline bool lb_share_is_claimed(struct lb_env *env, const struct lb_directed *d)
{
	if (!(d->flow.conn.word & LB_CONN_UDP) || !d->masquerades || lb_share_count(d->options) == 1)
		return false;
	return lb_loan_is_claimed(env, &d->flow.conn);
}
#endif

// SPDX-License-Identifier: BSD-2-Clause
/*
 * Random histories of UDP sessions on a crowded source, while nodes die, daemons hang, links split or stall, and the source moves
 * to any node, as keepalived may move it. FL_SEED, FL_STEPS, FL_LONG.
 *
 * The model is the server, which may answer a port for the whole timeout after its last datagram. It does so at the worst moment:
 * as soon as another client has got that port.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/lbtables/director/lenders.h"

enum { PORTS = 1536, TIMEOUT_S = 40, TALKERS = 64 };
enum { PROMISE_MS = 1000 * (TIMEOUT_S - 3) }; /* each copy rounds the time to its node's tick */

static struct session {
	struct ends client, seen;
	uint32_t opener;
	bool has_rival;               /* within the limits, a node has had another client for its port, and copies spread that */
	uint64_t opened_ms, used_ms;  /* 0: there is none */
	uint64_t known_ms[PEERS_MAX]; /* since when each node can know of it; 0: it cannot */
} sessions[PORTS];

static struct lenders *all;
static struct session *talkers[TALKERS]; /* they outlive many timeouts */
static uint64_t left_ms[PEERS_MAX];      /* when the source last left each node */
static bool misses_move[PEERS_MAX];      /* the source has left, and its daemon has not worked since */
static uint64_t unseen_ms[PEERS_MAX];    /* the last time at which that was so */
static uint64_t caught_up_ms[PEERS_MAX]; /* when its first doubt since its boot ended; UINT64_MAX: not yet */
/* The controls take one guard away. */
static enum { NO_GUARD, CLAIMS, KNOWN_TICK } lacks_guard;
static struct counts {
	uint32_t opened, borrowed, refused, excused, wrong;
} seen;

static uint32_t below(uint32_t bound)
{
	return bed_below(&all->peers.seed, bound);
}

static bool is_live(const struct session *s)
{
	return s->used_ms && all->peers.now_ms < s->used_ms + PROMISE_MS;
}

/* The first two limits in docs/failover.md. */
static bool is_excused(const struct session *s)
{
	const uint32_t owner = lenders_owner(all, s->seen.sport);

	if (s->has_rival)
		return true;
	if (unseen_ms[all->holder] >= s->opened_ms)
		return true;
	if (caught_up_ms[owner] < s->opened_ms)
		return false;
	/* The owner has passed the flow itself and forgotten that, and the peers' copies may have expired. */
	if (all->holder == owner && left_ms[owner] >= s->opened_ms)
		return true;
	return caught_up_ms[all->holder] >= s->opened_ms && !s->known_ms[all->holder];
}

/* The opener knows of a session, and so do the nodes that have agreed to its loan. */
static void note_witnesses(struct session *s)
{
	const bool is_borrowed = lenders_owner(all, s->seen.sport) != s->opener;
	const struct lb_loans *table = lenders_table(all, s->opener);
	const uint32_t nodes = (is_borrowed ? table->lenders : 0) | 1U << s->opener;

	for (uint32_t node = 0; node < all->setup.nodes; node++)
		if ((nodes >> node & 1) && caught_up_ms[node] != UINT64_MAX)
			s->known_ms[node] = all->peers.now_ms;
}

static void learn_from(uint32_t node, uint32_t other)
{
	for (struct session *s = sessions; s < sessions + PORTS; s++)
		if (!s->known_ms[node] && s->known_ms[other] && s->known_ms[other] < all->at[node].heard_ms[other])
			s->known_ms[node] = all->peers.now_ms;
}

static void count_wrong(struct session *s)
{
	if (is_excused(s)) {
		seen.excused++;
		s->has_rival = true;
		return;
	}
	seen.wrong++;
	if (!lacks_guard)
		fprintf(stderr,
			"at %lu ms node %u has another client for port %u, opened by node %u at %lu ms and last used at %lu ms\n",
			all->peers.now_ms, all->holder, s->seen.sport, s->opener, s->opened_ms, s->used_ms);
	BED_CHECK(lacks_guard);
}

static void answer_late(struct session *s)
{
	const struct passage p = lenders_send(all, ends_reverse(s->seen), 0);

	if (p.action == LB_DIRECT_TO_CLIENT && !ends_equal(p.ends, ends_reverse(s->client)))
		count_wrong(s);
}

static void open_session(void)
{
	const struct ends client = lenders_new_client(all);
	const struct passage p = lenders_send(all, client, 0);
	struct session *s;
	bool has_rival;

	if (p.action != LB_DIRECT_TO_SERVER) {
		seen.refused++;
		return;
	}
	s = &sessions[p.ends.sport - LB_SOURCE_PORT_FIRST];
	if (is_live(s))
		answer_late(s);
	has_rival = s->used_ms && all->peers.now_ms < s->used_ms + 1000 * TIMEOUT_S + 3000 && is_excused(s);
	*s = (struct session){client, p.ends, all->holder, has_rival, all->peers.now_ms, all->peers.now_ms, {0}};
	note_witnesses(s);
	BED_CHECK(ends_equal(lenders_send(all, ends_reverse(p.ends), 0).ends, ends_reverse(client)));
	seen.opened++;
	seen.borrowed += lenders_owner(all, p.ends.sport) != all->holder;
	if (!below(50))
		talkers[below(TALKERS)] = s;
}

/* A holder that lacks the flow does not deliver this, and the session's time runs on. */
static void push(struct session *s)
{
	struct passage p;

	if (!s || !is_live(s))
		return;
	p = lenders_send(all, ends_reverse(s->seen), 0);
	if (p.action == LB_DIRECT_TO_CLIENT && ends_equal(p.ends, ends_reverse(s->client)))
		s->used_ms = all->peers.now_ms;
	else if (p.action == LB_DIRECT_TO_CLIENT)
		count_wrong(s);
}

static void power_off(uint32_t node)
{
	caught_up_ms[node] = UINT64_MAX;
	for (struct session *s = sessions; s < sessions + PORTS; s++)
		s->known_ms[node] = 0;
	lenders_power_off(all, node);
}

static void move_to(uint32_t node)
{
	if (all->peers.at[node].bed)
		all->holder = node;
}

static void repair(void)
{
	for (uint32_t node = 0; node < all->setup.nodes; node++)
		if (below(5))
			lenders_start(all, node);
	lenders_connect(all);
}

static void disturb(uint32_t node, uint32_t other)
{
	const uint32_t kinds = lacks_guard == KNOWN_TICK ? 16 : 20; /* that control would long be excused by lost daemons */
	const uint32_t choice = below(kinds), holder = all->holder;

	if (choice < 6)
		repair();
	else if (choice < 11)
		move_to(other);
	else if (choice < 13)
		lenders_cut(all, node, other);
	else if (choice < 14)
		lenders_cut(all, other, node);
	else if (choice < 16)
		all->peers.at[node].to[other].stalls_until_ms = all->peers.now_ms + below(20000);
	else if (choice < 17)
		lenders_hang(all, node);
	else if (choice < 18)
		lenders_kill(all, node);
	else
		power_off(node);
	if (holder == all->holder || holder == LENDERS_NOBODY)
		return;
	left_ms[holder] = all->peers.now_ms;
	misses_move[holder] = all->peers.at[holder].bed;
}

static void follow_moves(void)
{
	for (uint32_t node = 0; node < all->setup.nodes; node++) {
		misses_move[node] &= !all->at[node].runs;
		if (misses_move[node])
			unseen_ms[node] = all->peers.now_ms;
	}
}

static void follow_boots(void)
{
	for (uint32_t node = 0; node < all->setup.nodes; node++) {
		if (caught_up_ms[node] != UINT64_MAX || !all->at[node].runs)
			continue;
		for (uint32_t other = 0; other < all->setup.nodes; other++)
			learn_from(node, other);
		if (!all->at[node].loans.own.head.is_in_doubt)
			caught_up_ms[node] = all->peers.now_ms;
	}
}

static void send_traffic(uint32_t load)
{
	const bool opens_flows = !all->setup.is_ecmp || !all->holder;

	if (lacks_guard == CLAIMS)
		lenders_table(all, all->holder)->claimed_targets = 0;
	if (lacks_guard == KNOWN_TICK)
		all->peers.at[all->holder].bed->tables.director.state->known_ticks[0] = 0;
	for (uint32_t i = opens_flows ? below(load) : 0; i; i--)
		open_session();
	push(talkers[below(TALKERS)]);
	push(&sessions[below(PORTS)]);
}

/* With FL_TRACE, a line for each change of the nodes' states. */
static void trace(void)
{
	static char last[256];
	char line[sizeof(last)];
	int length = sprintf(line, "holder %u", all->holder);

	for (uint32_t node = 0; node < all->setup.nodes; node++) {
		const struct loans *l = &all->at[node].loans;
		const char *state = l->own.head.is_in_doubt ? "doubts" : "knows";

		if (!all->at[node].runs)
			state = all->peers.at[node].bed ? "hangs" : "is off";
		length += sprintf(line + length, " | %u %-6s hears ", node, state);
		for (const struct loan_peer *p = l->peers; p < l->peers + all->setup.nodes - 1; p++)
			length += sprintf(line + length, "%c", p->said.question ? '0' + (int)ntohl(p->vtep_be) - 1 : '-');
	}
	if (strcmp(line, last) != 0)
		fprintf(stderr, "%7lu %s\n", all->peers.now_ms, line);
	memcpy(last, line, sizeof(last));
}

/* Faults come in bursts, with time for doubts to end and copies to expire between them. */
static struct counts run(uint32_t nodes, bool ipv6, bool is_ecmp, uint64_t seed, uint32_t steps)
{
	uint32_t load = 16, next_fault = 200;

	all = lenders_open((struct lenders_setup){nodes, PORTS, TIMEOUT_S, ipv6, is_ecmp}, seed);
	memset(sessions, 0, sizeof(sessions));
	memset(left_ms, 0, sizeof(left_ms));
	memset(misses_move, 0, sizeof(misses_move));
	memset(unseen_ms, 0, sizeof(unseen_ms));
	memset(caught_up_ms, 0, sizeof(caught_up_ms));
	seen = (struct counts){0};
	for (uint32_t step = 0; step < steps && !seen.wrong; step++) {
		lenders_pass(all, LENDERS_STEP_MS);
		if (getenv("FL_TRACE"))
			trace();
		follow_boots();
		follow_moves();
		if (all->holder == LENDERS_NOBODY)
			move_to(below(nodes));
		else
			send_traffic(load);
		if (step < next_fault)
			continue;
		disturb(below(2) ? all->holder % nodes : below(nodes), below(nodes));
		next_fault = step + below(below(3) ? 30 : 500);
		load = 4 + below(16);
	}
	lenders_close(all);
	printf("%u nodes%s%s: %u sessions, %u on borrowed ports, %u refused; "
	       "replies to another client: %u within the limits, %u beyond\n",
	       nodes, is_ecmp ? " behind ECMP" : "", lacks_guard ? " without a guard" : "", seen.opened, seen.borrowed,
	       seen.refused, seen.excused, seen.wrong);
	return seen;
}

int main(void)
{
	const uint32_t steps = bed_number("FL_STEPS", 15000);
	const uint64_t seed = bed_seed();

	for (uint32_t nodes = 2; nodes <= PEERS_MAX; nodes++)
		BED_CHECK(run(nodes, (seed + nodes) % 2, false, seed + nodes, steps).borrowed);
	BED_CHECK(run(3, seed % 2, true, seed, steps).opened);
	lacks_guard = CLAIMS;
	BED_CHECK(run(3, false, false, seed, 100000).wrong);
	if (!getenv("FL_LONG")) /* these take long to fail, and shares_test.c has one such history */
		return 0;
	lacks_guard = KNOWN_TICK;
	BED_CHECK(run(2, false, false, seed, 1000000).wrong);
	BED_CHECK(run(2, false, true, seed, 1000000).wrong);
	return 0;
}

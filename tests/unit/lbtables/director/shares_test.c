// SPDX-License-Identifier: BSD-2-Clause
/* How many of a shared source's ports a node can use. loans_history_test.c shows that it is safe. FL_SEED, FL_LONG. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/lbtables/director/lenders.h"

enum { PORTS = 3072, TIMEOUT_S = 100, DOUBT_S = TIMEOUT_S + LOANS_MARGIN_MS / 1000, SETTLE_MS = 15000 };
enum { HALF = 15, MOST = 20 }; /* sessions a second: 49 and 65 % of the ports */

static uint64_t seed;

struct tally {
	uint32_t refused, owners; /* a bit for each node whose share was used */
};

static struct lenders *open_three(void)
{
	return lenders_open((struct lenders_setup){.nodes = 3, .ports = PORTS, .timeout_s = TIMEOUT_S}, seed);
}

/* flags 0: UDP. */
static struct passage open_flow(struct lenders *all, struct ends client, uint8_t flags)
{
	const struct passage p = lenders_send(all, client, flags);

	if (p.action != LB_DIRECT_TO_SERVER)
		return p;
	BED_CHECK(ends_equal(lenders_send(all, ends_reverse(p.ends), flags ? TCP_SYN | TCP_ACK : 0).ends, ends_reverse(client)));
	if (flags)
		lenders_send(all, client, TCP_ACK);
	return p;
}

static void open_flows(struct lenders *all, uint32_t count, uint8_t flags, struct tally *tally)
{
	for (uint32_t i = 0; i < count; i++) {
		const struct passage p = open_flow(all, lenders_new_client(all), flags);

		if (p.action == LB_DIRECT_TO_SERVER)
			tally->owners |= 1U << lenders_owner(all, p.ends.sport);
		else
			tally->refused++;
	}
}

static struct tally run_sessions(struct lenders *all, uint32_t rate, uint32_t seconds)
{
	struct tally tally = {0};

	for (uint32_t ms = 0; ms < 1000 * seconds; ms += LENDERS_STEP_MS) {
		open_flows(all, rate * LENDERS_STEP_MS / 1000, 0, &tally);
		lenders_pass(all, LENDERS_STEP_MS);
	}
	return tally;
}

static bool serves(struct tally tally, uint32_t owners)
{
	if (tally.refused || tally.owners != owners)
		fprintf(stderr, "%u refused, shares %#x\n", tally.refused, tally.owners);
	return !tally.refused && tally.owners == owners;
}

static void test_tcp_fills_its_own_share_first(void)
{
	struct lenders *all = open_three();
	struct tally tally = {0};

	open_flows(all, PORTS / 5, TCP_SYN, &tally);
	BED_CHECK(serves(tally, 1));
	open_flows(all, PORTS * 2 / 3, TCP_SYN, &tally);
	BED_CHECK(serves(tally, 7));
	lenders_close(all);
}

static void test_tcp_keeps_to_its_share_just_after_a_takeover(void)
{
	struct lenders *all = open_three();
	struct bed *bed = all->peers.at[0].bed;
	struct tally tally = {0};

	bed->tables.director.director->took_over = (uint16_t)(bed->env.now_ns >> LB_TICK_SHIFT) ?: UINT16_MAX;
	open_flows(all, PORTS / 2, TCP_SYN, &tally);
	BED_CHECK(tally.owners == 1);
	lenders_pass(all, 4000);
	open_flows(all, PORTS / 4, TCP_SYN, &tally);
	BED_CHECK(tally.owners == 7);
	lenders_close(all);
}

/* Any port may have a connection whose copy never came. The server goes on with that one, whatever the new client sends. */
static void test_tcp_passes_no_data_of_the_ports_last_connection(void)
{
	static const uint8_t clients_flags[] = {TCP_SYN, TCP_ACK, TCP_RST, TCP_SYN};
	struct lenders *all = open_three();
	const struct ends client = lenders_new_client(all);
	const struct ends from_server = ends_reverse(lenders_send(all, client, TCP_SYN).ends);

	for (size_t i = 0; i < sizeof(clients_flags); i++) {
		struct outcome outcome;
		struct packet data;

		lenders_send(all, client, clients_flags[i]);
		lenders_send(all, from_server, TCP_ACK);
		families_build(&data, from_server, TCP_ACK, 100);
		outcome = families_send(all->peers.at[0].bed, &data, false);
		BED_CHECK(!bed_is_forwarded(&outcome));
	}
	lenders_close(all);
}

static void test_nodes_are_silent_without_a_shortage(void)
{
	struct lenders *all = open_three();

	for (int round = 0; round < 2; round++) {
		const uint64_t before = all->statements;

		BED_CHECK(serves(run_sessions(all, 5, TIMEOUT_S / 2), 1));
		BED_CHECK(all->statements == before);
		BED_CHECK(serves(run_sessions(all, MOST, TIMEOUT_S), 7));
		lenders_pass(all, 2000 * TIMEOUT_S);
		BED_CHECK(!lenders_table(all, 1)->claimed_targets);
	}
	lenders_close(all);
}

static void test_successor_borrows_at_once_after_a_handover(void)
{
	struct lenders *all = open_three();

	run_sessions(all, MOST, TIMEOUT_S);
	all->holder = 1;
	BED_CHECK(serves(run_sessions(all, MOST, TIMEOUT_S), 7));
	lenders_close(all);
}

static void test_successor_borrows_a_timeout_after_a_death(void)
{
	struct lenders *all = open_three();

	run_sessions(all, HALF, TIMEOUT_S);
	lenders_power_off(all, 0);
	all->holder = 1;
	BED_CHECK(serves(run_sessions(all, HALF, 20), 2));
	BED_CHECK(run_sessions(all, HALF, DOUBT_S - 20).owners == 2);
	lenders_pass(all, SETTLE_MS);
	BED_CHECK(serves(run_sessions(all, HALF, 2 * TIMEOUT_S), 6));
	lenders_close(all);
}

static void test_silent_standby_costs_only_its_share(void)
{
	struct lenders *all = open_three();

	lenders_kill(all, 1);
	BED_CHECK(serves(run_sessions(all, HALF, TIMEOUT_S), 5));
	all->at[1].is_old = true;
	lenders_start(all, 1);
	lenders_connect(all);
	BED_CHECK(serves(run_sessions(all, HALF, TIMEOUT_S), 5));
	all->at[1].is_old = false;
	BED_CHECK(serves(run_sessions(all, HALF, TIMEOUT_S), 7));
	lenders_close(all);
}

static void test_loan_ends_with_the_daemon_and_returns_with_it(void)
{
	struct lenders *all = open_three();

	run_sessions(all, MOST, TIMEOUT_S);
	lenders_kill(all, 0);
	lenders_pass(all, LOANS_MARGIN_MS);
	BED_CHECK(run_sessions(all, 10 * MOST, 5).owners == 1);
	lenders_start(all, 0);
	lenders_connect(all);
	BED_CHECK(run_sessions(all, MOST, 30).owners == 7);
	lenders_close(all);
}

static void reboot(struct lenders *all, uint32_t node)
{
	lenders_power_off(all, node);
	lenders_start(all, node);
}

/* Opens sessions at once, so that no peer has their copies. Returns how many ports were in the set, and adds them all. */
static uint32_t count_clashes(struct lenders *all, uint32_t sessions, bool is_used[PORTS])
{
	uint32_t clashes = 0;

	for (uint32_t i = 0; i < sessions; i++) {
		const struct passage p = open_flow(all, lenders_new_client(all), 0);

		if (p.action != LB_DIRECT_TO_SERVER)
			continue;
		clashes += is_used[p.ends.sport - LB_SOURCE_PORT_FIRST];
		is_used[p.ends.sport - LB_SOURCE_PORT_FIRST] = true;
	}
	return clashes;
}

static void test_rebooted_successor_learns_from_the_third_node(bool holder_returns)
{
	struct lenders *all = open_three();
	bool is_used[PORTS] = {0};

	run_sessions(all, HALF, TIMEOUT_S);
	BED_CHECK(!count_clashes(all, PORTS / 16, is_used));
	lenders_power_off(all, 0);
	if (holder_returns)
		lenders_start(all, 0);
	reboot(all, 1);
	lenders_connect(all);
	lenders_pass(all, SETTLE_MS);
	all->holder = 1;
	for (uint32_t second = 0; second < TIMEOUT_S / 2; second++) {
		BED_CHECK(!count_clashes(all, 4 * MOST, is_used));
		lenders_pass(all, 1000);
	}
	lenders_pass(all, 1000 * DOUBT_S);
	BED_CHECK(serves(run_sessions(all, HALF, TIMEOUT_S), holder_returns ? 7 : 6));
	lenders_close(all);
}

/* Node 0 opens sessions and loses the source. Its successor keeps them alive for two timeouts without a copy, and dies. */
static void test_former_holder_spares_ports_that_may_be_in_use(bool is_ecmp)
{
	struct lenders *all = lenders_open((struct lenders_setup){3, PORTS, TIMEOUT_S, false, is_ecmp}, seed);
	struct ends sessions[PORTS / 8];
	bool is_used[PORTS] = {0}, is_still_used[PORTS] = {0};

	for (struct ends *s = sessions; s < sessions + PORTS / 8; s++) {
		*s = open_flow(all, lenders_new_client(all), 0).ends;
		is_used[s->sport - LB_SOURCE_PORT_FIRST] = true;
	}
	lenders_pass(all, SETTLE_MS);
	all->holder = 1;
	lenders_pass(all, SETTLE_MS);
	all->peers.at[1].to[0].stalls_until_ms = UINT64_MAX;
	for (uint32_t round = 0; round < 4; round++) {
		lenders_pass(all, 500 * TIMEOUT_S);
		for (const struct ends *s = sessions; s < sessions + PORTS / 8; s++)
			BED_CHECK(lenders_send(all, ends_reverse(*s), 0).action == LB_DIRECT_TO_CLIENT);
	}
	lenders_power_off(all, 1);
	all->holder = 0;
	lenders_pass(all, 1000 * TIMEOUT_S);
	BED_CHECK(!count_clashes(all, PORTS / 8, is_used));
	for (uint32_t ms = 0; ms < 3000 * TIMEOUT_S; ms += SETTLE_MS) { /* the servers go on sending */
		for (const struct ends *s = sessions; s < sessions + PORTS / 8; s++)
			BED_CHECK(lenders_send(all, ends_reverse(*s), 0).reason == LB_REASON_DROP_SERVER_STALE);
		lenders_pass(all, SETTLE_MS);
	}
	for (const struct ends *s = sessions; s < sessions + PORTS / 8; s++)
		is_still_used[s->sport - LB_SOURCE_PORT_FIRST] = true;
	BED_CHECK(!count_clashes(all, PORTS / 8, is_still_used));
	lenders_pass(all, 1000 * TIMEOUT_S + SETTLE_MS);
	BED_CHECK(count_clashes(all, PORTS / 4, is_used) > PORTS / 64);
	lenders_close(all);
}

/* With its copies in time, a holder that returns has all its ports, even beside a dead node. */
static void test_former_holder_frees_the_ports_of_ended_flows(void)
{
	struct lenders *all = open_three();

	lenders_power_off(all, 2);
	lenders_pass(all, 1000 * DOUBT_S);
	BED_CHECK(serves(run_sessions(all, 7, TIMEOUT_S), 1));
	all->holder = 1;
	lenders_pass(all, 2000 * DOUBT_S);
	all->holder = 0;
	BED_CHECK(serves(run_sessions(all, 7, TIMEOUT_S), 1));
	lenders_close(all);
}

static void test_service_with_fewer_directors_needs_all_nodes(void)
{
	BED_CHECK(lb_loan_shares(3 << LB_LOAN_NODES_SHIFT | 7, 2) == 3);
	BED_CHECK(lb_loan_shares(3 << LB_LOAN_NODES_SHIFT | 3, 2) == 0);
	BED_CHECK(lb_loan_shares(3 << LB_LOAN_NODES_SHIFT | 7, 4) == 0);
}

static void test_short_statement_is_refused(void)
{
	const struct loan_head head = {.question = 1, .has_marks = true};
	struct lenders *all = open_three();
	struct loans *l = &all->at[0].loans;

	BED_CHECK(loans_receive(l, l->peers, 1, &head, 0) == -EBADMSG);
	BED_CHECK(loans_receive(l, l->peers, 1, &head, sizeof(head)) == -EBADMSG);
	lenders_close(all);
}

/* That takes 93 % of the ports. */
static void test_200_sessions_a_second(uint32_t nodes)
{
	struct lenders *all = lenders_open(
	    (struct lenders_setup){.nodes = nodes, .ports = LB_SHARE_PORTS, .timeout_s = DIRECTOR_UDP_TIMEOUT_S}, seed);

	BED_CHECK(serves(run_sessions(all, 200, 700), (1U << nodes) - 1));
	lenders_close(all);
}

int main(void)
{
	seed = bed_seed();
	test_tcp_fills_its_own_share_first();
	test_tcp_keeps_to_its_share_just_after_a_takeover();
	test_tcp_passes_no_data_of_the_ports_last_connection();
	test_nodes_are_silent_without_a_shortage();
	test_successor_borrows_at_once_after_a_handover();
	test_successor_borrows_a_timeout_after_a_death();
	test_silent_standby_costs_only_its_share();
	test_loan_ends_with_the_daemon_and_returns_with_it();
	test_rebooted_successor_learns_from_the_third_node(false);
	test_rebooted_successor_learns_from_the_third_node(true);
	test_former_holder_spares_ports_that_may_be_in_use(false);
	test_former_holder_spares_ports_that_may_be_in_use(true);
	test_former_holder_frees_the_ports_of_ended_flows();
	test_service_with_fewer_directors_needs_all_nodes();
	test_short_statement_is_refused();
	if (getenv("FL_LONG")) {
		test_200_sessions_a_second(2);
		test_200_sessions_a_second(3);
	}
	return 0;
}

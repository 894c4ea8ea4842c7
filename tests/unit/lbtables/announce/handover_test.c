// SPDX-License-Identifier: BSD-2-Clause
/* What follows a move: the relay, the other family and the last copies. The scenes run by ARP, and by neighbour discovery. */
#include "tests/unit/lbtables/announce/cases.h"

static void test_a_node_relays_only_while_another_one_holds_the_addresses(void **state)
{
	int first;

	(void)state;
	plan.is_tied = true;
	plan.address_count = 2;
	begin();
	first = holder();
	site.nodes[first].is_drained = true;
	site_run(FAILOVER_MS);
	assert_int_not_equal(holder(), first);
	for (int node = 0; node < NODES; node++)
		assert_int_equal(election_relays(&site.nodes[node].election), node != holder());

	for (int node = 0; node < NODES; node++)
		if (node != first)
			node_power_off(node);
	site_run(FAILOVER_MS);
	node_set_carrier(first, false);
	site_run(ELECTION_TICK_MS);
	node_set_carrier(first, true);
	assert_int_equal(site_count_holders(0), 0);
	assert_false(election_relays(&site.nodes[first].election));
}

/* The node finds the other family's addresses at `place`. */
static void follow(int node, int place)
{
	site.nodes[node].election.is_follower = true;
	site.nodes[node].election.follows_be = site.nodes[place].table.vtep_be;
}

static void test_a_former_holder_waits_until_its_other_family_has_yielded_too(void **state)
{
	int first, second;

	(void)state;
	plan.is_tied = true;
	begin();
	first = holder();
	second = (first + 1) % NODES;
	follow(first, first);
	follow(second, second);
	while (site.router_cache[0] == first)
		site_step();
	for (int ms = 0; ms < 4 * ELECTION_TICK_MS; ms += STEP_MS) {
		site_step();
		assert_int_equal(site.router_cache[0], second);
	}

	follow(second, first);
	site_run(4 * ELECTION_TICK_MS);
	assert_int_equal(holder(), first);
}

static void test_a_former_holder_whose_link_returns_waits_too(void **state)
{
	int first, second;

	(void)state;
	plan.is_tied = true;
	begin();
	first = holder();
	follow(first, first);
	node_set_carrier(first, false);
	while (site.router_cache[0] == first)
		site_step();
	second = site.router_cache[0];
	node_set_carrier(first, true);
	for (int ms = 0; ms < 4 * ELECTION_TICK_MS; ms += STEP_MS) {
		site_step();
		assert_int_equal(site.router_cache[0], second);
	}
}

static void test_a_dead_holders_address_goes_where_the_other_family_has_gone(void **state)
{
	(void)state;
	plan.is_tied = true;
	for (int distance = 1; distance < NODES; distance++) {
		int first, successor;

		begin();
		first = holder();
		successor = (first + distance) % NODES;
		for (int node = 0; node < NODES; node++)
			site.nodes[node].election.is_follower = true;
		node_power_off(first);
		site_run(800);
		assert_int_equal(site.router_cache[0], first);
		follow(successor, successor);
		site_run(2 * ELECTION_TICK_MS);
		assert_int_equal(holder(), successor);
	}
}

static void test_a_handover_waits_for_the_other_familys_election(void **state)
{
	(void)state;
	plan.is_tied = true;
	for (int distance = 1; distance < NODES; distance++) {
		int first, successor;

		begin();
		first = holder();
		successor = (first + distance) % NODES;
		for (int node = 0; node < NODES; node++)
			site.nodes[node].election.is_follower = true;
		site.nodes[first].table.leaving_ms = site.now_ms;
		site_run(2500);
		assert_int_equal(holder(), first);
		follow(successor, successor);
		site_run(2 * ELECTION_TICK_MS);
		assert_int_equal(holder(), successor);
	}
}

static void test_an_address_stays_where_the_other_family_stays(void **state)
{
	int first;

	(void)state;
	plan.is_tied = true;
	begin();
	first = holder();
	for (int node = 0; node < NODES; node++)
		follow(node, first);
	site.nodes[first].is_drained = true;
	for (int ms = 0; ms < 5000; ms += STEP_MS) {
		site_step();
		assert_int_equal(holder(), first);
	}
}

/* A daemon that stops waits 3 s. */
static void expect_late_handover(uint32_t address)
{
	const int first = site.router_cache[address];

	site.nodes[first].table.leaving_ms = site.now_ms;
	site_run(1000);
	assert_int_equal(site.router_cache[address], first);
	site_run(1000);
	assert_int_not_equal(site.router_cache[address], first);
	assert_int_equal(site_count_holders(address), 1);
}

static void test_an_address_apart_from_the_other_family_is_handed_over(void **state)
{
	int outsider;

	(void)state;
	plan.is_tied = true;
	begin();
	outsider = (holder() + 1) % NODES;
	node_set_carrier(outsider, false);
	for (int node = 0; node < NODES; node++)
		follow(node, outsider);
	expect_late_handover(0);
}

static void test_an_address_apart_from_the_tied_ones_is_handed_over(void **state)
{
	const int outsider = NODES - 1; /* no node has a higher VTEP, with which it would gather the addresses */

	(void)state;
	plan.is_tied = true;
	plan.address_count = 2;
	begin();
	for (int node = 0; node < NODES; node++)
		site.nodes[node].is_drained = node != outsider;
	site_run(5000);
	assert_int_equal(holder(), outsider);
	for (int node = 0; node < NODES; node++)
		site.nodes[node].is_drained = false;
	entry_of(outsider)[1] = (struct lb_announced){0};
	site_run(10000);
	expect_late_handover(1);
	assert_int_equal(holder(), outsider);
}

/* Runs until the moment in which the router follows. */
static const struct election *relieve(int first)
{
	site.nodes[first].is_drained = true;
	while (site.router_cache[0] == first)
		site_step();
	return &site.nodes[site.router_cache[0]].election;
}

static void test_a_successor_awaits_the_last_copies_for_a_second_at_most(void **state)
{
	const struct election *successor;
	int first;

	(void)state;
	begin();
	first = holder();
	successor = relieve(first);
	node_power_off(first);
	site_run(900);
	assert_true(election_awaits_last_copies(successor, site.now_ms));
	site_run(200);
	assert_false(election_awaits_last_copies(successor, site.now_ms));
}

static void test_a_successor_awaits_no_copies_of_a_daemon_that_has_ended(void **state)
{
	const struct election *successor;
	int first;

	(void)state;
	begin();
	first = holder();
	successor = relieve(first);
	site.nodes[first].has_daemon = false;
	assert_true(election_awaits_last_copies(successor, site.now_ms));
	site_run(2 * ELECTION_TICK_MS);
	assert_false(election_awaits_last_copies(successor, site.now_ms));
}

static void test_the_successor_of_a_dead_holder_awaits_no_copies(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	node_power_off(first);
	while (site.router_cache[0] == first)
		site_step();
	assert_false(election_awaits_last_copies(&site.nodes[holder()].election, site.now_ms));
}

/* The holder gives the address up without a word, and goes on copying. Runs until the moment in which the router follows. */
static const struct election *interrupt(int first)
{
	node_set_carrier(first, false);
	site_step();
	node_set_carrier(first, true);
	site.nodes[first].is_drained = true;
	while (site.router_cache[0] == first)
		site_step();
	return &site.nodes[site.router_cache[0]].election;
}

static void test_the_successor_of_an_interrupted_holder_awaits_its_copies(void **state)
{
	const struct election *successor;
	int first;

	(void)state;
	begin();
	first = holder();
	successor = interrupt(first);
	assert_true(election_awaits_last_copies(successor, site.now_ms));
	assert_true(election_hands_over_until(&site.nodes[first].election) > site.now_ms);
	site_run(ELECTION_TICK_MS + 2 * STEP_MS);
	assert_false(election_awaits_last_copies(successor, site.now_ms));
}

static void test_the_wait_after_a_silence_is_short(void **state)
{
	const struct election *successor;
	int first;

	(void)state;
	begin();
	first = holder();
	successor = interrupt(first);
	node_power_off(first);
	site_run(300 + STEP_MS);
	assert_false(election_awaits_last_copies(successor, site.now_ms));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_a_node_relays_only_while_another_one_holds_the_addresses, seed),
	    cmocka_unit_test_setup(test_a_former_holder_waits_until_its_other_family_has_yielded_too, seed),
	    cmocka_unit_test_setup(test_a_former_holder_whose_link_returns_waits_too, seed),
	    cmocka_unit_test_setup(test_a_dead_holders_address_goes_where_the_other_family_has_gone, seed),
	    cmocka_unit_test_setup(test_a_handover_waits_for_the_other_familys_election, seed),
	    cmocka_unit_test_setup(test_an_address_stays_where_the_other_family_stays, seed),
	    cmocka_unit_test_setup(test_an_address_apart_from_the_other_family_is_handed_over, seed),
	    cmocka_unit_test_setup(test_an_address_apart_from_the_tied_ones_is_handed_over, seed),
	    cmocka_unit_test_setup(test_a_successor_awaits_the_last_copies_for_a_second_at_most, seed),
	    cmocka_unit_test_setup(test_a_successor_awaits_no_copies_of_a_daemon_that_has_ended, seed),
	    cmocka_unit_test_setup(test_the_successor_of_a_dead_holder_awaits_no_copies, seed),
	    cmocka_unit_test_setup(test_the_successor_of_an_interrupted_holder_awaits_its_copies, seed),
	    cmocka_unit_test_setup(test_the_wait_after_a_silence_is_short, seed),
	};
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);

	plan.ipv6 = true;
	return failed + cmocka_run_group_tests(tests, NULL, NULL);
}

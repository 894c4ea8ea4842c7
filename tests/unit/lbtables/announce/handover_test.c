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
		assert_int_equal(election_relays(&site.nodes[node].first.election), node != holder());

	for (int node = 0; node < NODES; node++)
		if (node != first)
			node_power_off(node);
	site_run(FAILOVER_MS);
	node_set_carrier(first, false);
	site_run(ELECTION_TICK_MS);
	node_set_carrier(first, true);
	assert_int_equal(site_count_holders(0), 0);
	assert_false(election_relays(&site.nodes[first].first.election));
}

static void begin_with_partner(uint32_t link)
{
	struct site_plan both = plan;

	both.ipv6 = false;
	both.is_tied = true;
	both.partner_link = link;
	site_begin(both);
	site_run(FAILOVER_MS);
}

static void run_with_families_together(uint32_t ms)
{
	for (uint32_t done = 0; done < ms; done += STEP_MS) {
		site_step();
		assert_int_equal(site.router_cache[PARTNER_ADDRESS], site.router_cache[0]);
	}
}

static void run_with_holder(int node, uint32_t ms)
{
	for (uint32_t done = 0; done < ms; done += STEP_MS) {
		site_step();
		assert_int_equal(holder(), node);
	}
}

static void test_tied_families_move_in_one_tick(void **state)
{
	int first, second;

	(void)state;
	begin_with_partner(LINK);
	first = holder();
	site.nodes[first].is_drained = true;
	run_with_families_together(FAILOVER_MS);
	second = holder();
	assert_int_not_equal(second, first);
	node_set_carrier(second, false);
	while (site.router_cache[0] == second)
		run_with_families_together(STEP_MS);
	node_set_carrier(second, true);
	run_with_families_together(FAILOVER_MS);
	assert_int_not_equal(holder(), second);
}

static void test_the_holder_of_ipv4_gathers_ipv6(void **state)
{
	(void)state;
	for (int distance = 1; distance < NODES; distance++) {
		int first, other;

		begin_with_partner(LINK);
		first = holder();
		other = (first + distance) % NODES;
		partner_entry_of(other)->term = partner_entry_of(first)->term + 1;
		site_run(FAILOVER_MS);
		assert_int_equal(holder(), first);
		assert_int_equal(site.router_cache[PARTNER_ADDRESS], first);
		assert_int_equal(partner_entry_of(other)->term, 0);
	}
}

static void test_a_holder_that_loses_the_router_of_one_link_is_relieved(void **state)
{
	int first;

	(void)state;
	begin_with_partner(SECOND_LINK);
	first = holder();
	site.losses[first] = (struct loss){100, 100, OF_PARTNER, ~(1U << ROUTER)};
	run_with_families_together(8000);
	assert_int_not_equal(holder(), first);
}

static void test_a_standby_that_has_missed_the_removal_of_a_link_takes_nothing_else(void **state)
{
	int first, behind;

	(void)state;
	begin_with_partner(SECOND_LINK);
	first = holder();
	behind = (first + 1) % NODES;
	site.losses[behind] = (struct loss){100, 100, CONTROL, 0};
	site.revision++;
	for (int node = 0; node < NODES; node++)
		if (node != behind)
			*partner_entry_of(node) = (struct lb_announced){0};
	run_with_holder(first, 10000);
}

static void forget_partners_witnesses(int node)
{
	struct witness_link *link = site.nodes[node].partner.election.links;

	for (int i = 0; i < WITNESSES_MAX; i++)
		witness_remove(link, &link->witnesses[i]);
}

static void test_a_deaf_standby_needs_a_witness_in_only_one_family(void **state)
{
	int first, deaf;

	(void)state;
	begin_with_partner(LINK);
	first = holder();
	deaf = (first + 1) % NODES;
	forget_partners_witnesses(deaf);
	site.losses[deaf] = (struct loss){100, 0, EVERYTHING, 0};
	run_with_holder(first, 10000);
	assert_int_equal(partner_entry_of(deaf)->takeovers, 0);
}

static void test_a_standby_that_is_cut_off_a_quiet_link_takes_nothing_else(void **state)
{
	(void)state;
	for (int has_daemon = 0; has_daemon <= 1; has_daemon++) {
		int first, cut_off;

		begin_with_partner(SECOND_LINK);
		first = holder();
		cut_off = (first + 1) % NODES;
		site.nodes[first].has_daemon = has_daemon;
		forget_partners_witnesses(cut_off);
		site.losses[cut_off] = (struct loss){100, 100, OF_PARTNER, 0};
		run_with_holder(first, 10000);
	}
}

static void test_a_standby_that_hears_no_node_on_one_link_takes_nothing_else(void **state)
{
	int first;

	(void)state;
	begin_with_partner(SECOND_LINK);
	first = holder();
	site.losses[(first + 1) % NODES] = (struct loss){100, 100, OF_PARTNER, 1U << ROUTER};
	run_with_holder(first, 10000);
}

static void test_a_holder_without_a_daemon_loses_all_addresses_with_one_link(void **state)
{
	int first;

	(void)state;
	begin_with_partner(SECOND_LINK);
	first = holder();
	site.nodes[first].has_daemon = false;
	run_with_holder(first, 5000);
	site.losses[first] = (struct loss){100, 100, OF_PARTNER, 0};
	run_with_families_together(1500);
	assert_int_not_equal(holder(), first);
}

/* A daemon that stops waits 3 s. */
static void expect_late_handover(uint32_t address)
{
	const int first = site.router_cache[address];

	site.nodes[first].first.table.leaving_ms = site.now_ms;
	site_run(1000);
	assert_int_equal(site.router_cache[address], first);
	site_run(1000);
	assert_int_not_equal(site.router_cache[address], first);
	assert_int_equal(site_count_holders(address), 1);
}

static void test_an_address_apart_from_the_other_family_is_handed_over(void **state)
{
	int outsider, first;

	(void)state;
	begin_with_partner(LINK);
	outsider = holder();
	*partner_entry_of(outsider) = (struct lb_announced){0};
	site_run(10000);
	first = site.router_cache[PARTNER_ADDRESS];
	site.nodes[first].first.table.leaving_ms = site.now_ms;
	site_run(2000);
	assert_int_not_equal(site.router_cache[PARTNER_ADDRESS], first);
	assert_int_equal(holder(), outsider);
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
	return &site.nodes[site.router_cache[0]].first.election;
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
	assert_false(election_awaits_last_copies(&site.nodes[holder()].first.election, site.now_ms));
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
	return &site.nodes[site.router_cache[0]].first.election;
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
	assert_true(election_hands_over_until(&site.nodes[first].first.election) > site.now_ms);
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
	    cmocka_unit_test_setup(test_tied_families_move_in_one_tick, seed),
	    cmocka_unit_test_setup(test_the_holder_of_ipv4_gathers_ipv6, seed),
	    cmocka_unit_test_setup(test_a_holder_that_loses_the_router_of_one_link_is_relieved, seed),
	    cmocka_unit_test_setup(test_a_standby_that_has_missed_the_removal_of_a_link_takes_nothing_else, seed),
	    cmocka_unit_test_setup(test_a_deaf_standby_needs_a_witness_in_only_one_family, seed),
	    cmocka_unit_test_setup(test_a_standby_that_is_cut_off_a_quiet_link_takes_nothing_else, seed),
	    cmocka_unit_test_setup(test_a_standby_that_hears_no_node_on_one_link_takes_nothing_else, seed),
	    cmocka_unit_test_setup(test_a_holder_without_a_daemon_loses_all_addresses_with_one_link, seed),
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

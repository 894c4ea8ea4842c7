/* SPDX-License-Identifier: BSD-2-Clause */
/* Scenes of the election that histories.c does not draw. They run twice: by ARP, and by neighbour discovery. */
#include "tests/unit/lbtables/announce/cases.h"

enum { HAND_OVER_MS = 3000 };
enum { SETTLE_MS = 18000, INSPECTED_FRAMES = 15 /* a second, as switches allow a port by default */ };

static const struct loss all_lost = {100, 100, EVERYTHING, 0};

static void test_a_node_with_only_tasks_keeps_the_address_for_a_restart(void **state)
{
	int first;

	(void)state;
	plan.has_only_tasks = true;
	begin();
	first = holder();
	site.nodes[first].has_daemon = false;
	site_run(9000);
	assert_int_equal(holder(), first);
	site_run(2000);
	assert_int_not_equal(holder(), first);
}

static void test_holder_without_daemon_yields_after_a_partition(void **state)
{
	int first, second;

	(void)state;
	begin();
	first = holder();
	site.nodes[first].has_daemon = false;
	site.losses[first] = all_lost;
	site_run(SETTLE_MS);
	second = site.router_cache[0];
	site.losses[first] = (struct loss){0};
	site.router_cache[0] = first; /* it has answered a request before it heard its successor */
	site_run(400);
	assert_int_equal(holder(), second);
	assert_int_not_equal(first, second);
}

static void test_holder_that_loses_only_the_router_is_relieved(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	site.losses[first] = (struct loss){100, 100, EVERYTHING, ~(1U << ROUTER)};
	site_run(8000);
	assert_int_not_equal(holder(), first);
}

static void test_holder_that_cannot_serve_is_replaced_without_its_flows(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	site.losses[first] = (struct loss){100, 100, COPIES, 0};
	site.nodes[first].is_drained = true;
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
	site.nodes[first].unserved = 1;
	site_run(6000);
	assert_int_not_equal(holder(), first);
}

static void test_holder_stays_while_copies_go_only_from_it(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	for (uint32_t done = 0; done < SETTLE_MS; done += STEP_MS) {
		for (int node = 0; node < site.plan.node_count; node++)
			site.nodes[node].scan_ms = node == first ? 0 : UINT64_MAX;
		site_step();
	}
	assert_int_equal(site.nodes[first].first.table.readiness, LB_NODE_ISOLATED);
	assert_int_equal(holder(), first);
}

static void test_standby_that_lacks_a_failing_service_does_not_seem_better(void **state)
{
	int first;

	(void)state;
	plan.node_count = 2;
	begin();
	first = holder();
	site.losses[1 - first] = (struct loss){100, 100, COPIES | CONTROL, 0};
	site.revision++;
	site.nodes[first].unserved = 1;
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

static void test_standby_in_a_slow_apply_does_not_seem_better(void **state)
{
	int first;

	(void)state;
	plan.node_count = 2;
	begin();
	first = holder();
	site.nodes[1 - first].applying_ms = site.now_ms;
	site.nodes[first].unserved = 1;
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
	site.nodes[1 - first].applying_ms = 0;
	site_run(6000);
	assert_int_not_equal(holder(), first);
}

static void test_holder_too_lossy_to_send_its_flows_is_replaced(void **state)
{
	(void)state;
	plan.node_count = 2;
	for (uint32_t percent = 40; percent < 100; percent++) {
		int first;

		begin();
		first = holder();
		site.losses[first] = (struct loss){percent, percent, EVERYTHING, 0};
		site.losses[1 - first] = (struct loss){100, 100, COPIES, 0};
		site_run(SETTLE_MS);
		assert_int_not_equal(entry_of(1 - first)->term, 0);
	}
}

static void test_another_router_that_ignores_gratuitous_arp_follows(void **state)
{
	int first;

	(void)state;
	plan.knows_no_neighbour = true;
	plan.ignores_gratuitous_arp = true;
	begin();
	first = network_resolve();
	site_run(FAILOVER_MS);
	node_power_off(first);
	site_run(1500);
	assert_int_not_equal(holder(), first);
}

static void test_a_holder_that_has_slept_through_a_successor_announces_again(void **state)
{
	(void)state;
	plan.node_count = 2;
	for (uint32_t ms = 20000; ms < 30000; ms += 2000) {
		int first;

		begin();
		site_run(ms);
		first = holder();
		site.nodes[first].is_hung = true;
		site.losses[first] = (struct loss){100, 100, EVERYTHING, 0};
		site_run(2000);
		assert_int_equal(site.router_cache[0], !first);
		node_set_carrier(!first, false);
		site.losses[first] = (struct loss){0};
		site.nodes[first].is_hung = false;
		node_set_carrier(!first, true);
		site_run(3000);
		assert_int_equal(holder(), first);
	}
}

static void test_standby_that_reaches_all_servers_goes_first(void **state)
{
	(void)state;
	for (int i = 1; i < NODES; i++) {
		int best;

		begin();
		best = (holder() + i) % NODES;
		for (int node = 0; node < NODES; node++)
			site.nodes[node].handicap = node != best;
		node_power_off(holder());
		site_run(1000);
		assert_int_equal(holder(), best);
	}
}

/* As on a busy machine, or when its copies wait for a lost segment. */
static void test_handover_waits_for_a_better_standby_that_stalls(void **state)
{
	(void)state;
	for (uint32_t stall_ms = 0; stall_ms <= 700; stall_ms += 50) {
		int first, best;

		begin();
		first = holder();
		best = (first + 1) % NODES;
		for (int node = 0; node < NODES; node++)
			site.nodes[node].handicap = node != best;
		site.nodes[best].is_hung = true;
		site.nodes[first].first.table.leaving_ms = site.now_ms;
		site_run(stall_ms);
		site.nodes[best].is_hung = false;
		site_run(HAND_OVER_MS - stall_ms);
		assert_int_equal(holder(), best);
	}
}

static void test_standbys_that_all_lack_a_server_relieve_the_holder_in_time(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	for (int node = 0; node < NODES; node++)
		site.nodes[node].handicap = 1;
	site.nodes[first].first.table.leaving_ms = site.now_ms;
	site_run(HAND_OVER_MS / 2);
	assert_int_not_equal(holder(), first);
}

static void test_standby_that_has_just_begun_to_lose_a_servers_frames_does_not_win(void **state)
{
	(void)state;
	for (int i = 1; i < NODES; i++) {
		int first, best;

		begin();
		first = holder();
		best = (first + i) % NODES;
		for (int node = 0; node < NODES; node++)
			if (node != first && node != best)
				site.losses[node] = (struct loss){25, 25, EVERYTHING, ~(1U << SERVER)};
		node_power_off(first);
		site_run(1000);
		assert_int_equal(holder(), best);
	}
}

/* Each leaf of an EVPN fabric is the router too. */
static void test_node_that_was_alone_with_the_router_yields(void **state)
{
	int first, other;

	(void)state;
	begin();
	first = holder();
	other = (first + 1) % NODES;
	site.losses[other] = (struct loss){100, 100, EVERYTHING, 1 << ROUTER};
	site_run(FAILOVER_MS);
	site.losses[other] = (struct loss){0};
	site_run(500);
	assert_int_equal(holder(), first);
}

static void test_standby_that_restarts_beside_a_dead_router_moves_nothing(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	site.losses[ROUTER] = (struct loss){100, 100, EVERYTHING, 0};
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
	node_start((first + 1) % NODES);
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

static void test_holder_whose_neighbours_cannot_resolve_it_is_replaced(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	site.losses[first] = (struct loss){100, 100, ARP, 0};
	site_run(5000);
	assert_int_not_equal(holder(), first);
}

/* The hardest case for rule 1: no third node vouches, and only the holder's kernel speaks. */
static void test_hours_of_loss_at_a_standby_move_no_address(void **state)
{
	int first;

	(void)state;
	plan.node_count = 2;
	begin();
	first = holder();
	site.nodes[first].is_hung = true;
	for (int round = 0; round < 2000; round++) {
		site.losses[1 - first] = (struct loss){random_below(100), 0, EVERYTHING, 0};
		site_run(5000);
		site.losses[1 - first] = (struct loss){0};
		site_run(random_below(2000));
		assert_int_equal(holder(), first);
	}
}

static void test_lossy_witnesses_move_no_address(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	site.losses[SERVER] = (struct loss){100, 100, ARP, 0};
	site.losses[ROUTER] = (struct loss){40, 0, ARP, 0};
	site_run(600000);
	assert_int_equal(holder(), first);
	assert_int_equal(entry_of(first)->takeovers, 1);
}

static void test_nodes_whose_neighbours_are_all_off_elect_a_holder_and_trust_their_checks(void **state)
{
	(void)state;
	for (uint32_t lifetime_ms = 0; lifetime_ms <= FAILOVER_MS; lifetime_ms += FAILOVER_MS) {
		site_begin(plan);
		site_run(lifetime_ms);
		site.losses[ROUTER] = all_lost;
		site.losses[SERVER] = all_lost;
		site_run(SETTLE_MS);
		assert_int_equal(site_count_holders(0), 1);
		for (int i = 0; i < NODES; i++)
			assert_true(site.nodes[i].finds_server_down);
	}
}

/* With all frames, without a witness, and by ARP alone. */
static void test_a_successor_comes_before_the_third_retransmission(void **state)
{
	(void)state;
	for (uint32_t phase_ms = 0; phase_ms < 1200; phase_ms += STEP_MS) {
		plan.knows_no_neighbour = phase_ms / 400 == 1;
		plan.drops_messages = phase_ms / 400 == 2;
		begin();
		site_run(phase_ms);
		node_power_off(holder());
		site_run(770);
		assert_int_equal(site_count_holders(0), 1);
	}
}

static void test_a_node_that_boots_waits_for_its_peers_flows(void **state)
{
	(void)state;
	site_begin(plan);
	node_power_off(0);
	site_run(4900);
	assert_int_equal(site_count_holders(0), 0);
	assert_false(site.nodes[1].exports);
	site_run(1500);
	assert_true(site.nodes[holder()].exports);
}

static void test_a_node_that_boots_with_another_key_stands_by(void **state)
{
	int first, other;

	(void)state;
	plan.node_count = 2;
	begin();
	first = holder();
	other = 1 - first;
	node_power_off(other);
	node_start(other);
	site.nodes[other].first.table.cluster++;
	site.nodes[first].is_drained = true;
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
	assert_true(announce_holder_has_other_key(entry_of(other), site.now_ms));
	site.losses[first] = all_lost;
	site_run(1500);
	assert_int_equal(site.router_cache[0], other);
	site.losses[first] = (struct loss){0};
	site_run(1000);
	assert_int_equal(holder(), other);
}

/* The most that one node sends in each of so many seconds. */
static uint32_t most_arp_frames(int seconds)
{
	uint32_t most = 0;

	while (seconds--) {
		for (int i = 0; i < NODES; i++)
			site.nodes[i].arp_frames = 0;
		site_run(1000);
		for (int i = 0; i < NODES; i++)
			if (site.nodes[i].arp_frames > most)
				most = site.nodes[i].arp_frames;
	}
	return most;
}

static void test_arp_frames_do_not_grow_with_the_addresses(void **state)
{
	(void)state;
	plan.address_count = ADDRESSES_MAX;
	plan.is_tied = true;
	begin();
	site_run(SETTLE_MS);
	assert_in_range(most_arp_frames(100), 5, 9);
	site.nodes[holder()].has_daemon = false;
	assert_in_range(most_arp_frames(20), 1, 2);
}

static void test_faults_pass_arp_inspection(void **state)
{
	(void)state;
	for (int round = 0; round < 100; round++) {
		site_begin(plan);
		assert_in_range(most_arp_frames(10), 1, INSPECTED_FRAMES);
		site_run(random_below(1000));
		site.losses[random_below(NODES)] = (struct loss){random_below(2) ? 100 : 50, 0, EVERYTHING, 0};
		site_run(random_below(500));
		assert_in_range(most_arp_frames(10), 1, INSPECTED_FRAMES);
		memset(site.losses, 0, sizeof(site.losses));
		assert_in_range(most_arp_frames(10), 1, INSPECTED_FRAMES);
	}
}

/* The holder probes its witness in each tick, and hears again just while all its standbys miss it. */
static void test_holder_that_was_deaf_passes_arp_inspection(void **state)
{
	(void)state;
	for (int round = 0; round < 1000; round++) {
		const uint32_t deaf_ms = STEP_MS * random_below(100);
		int first;

		begin();
		site_run(random_below(1000));
		first = holder();
		site.losses[first] = (struct loss){100, 0, EVERYTHING, 0};
		site_run(random_below(300)); /* the switch's second begins at any moment */
		site.nodes[first].arp_frames = 0;
		site_run(deaf_ms);
		site.losses[first] = (struct loss){0};
		site_run(1000 - deaf_ms);
		assert_in_range(site.nodes[first].arp_frames, 1, INSPECTED_FRAMES);
	}
}

/* A switch that suppresses ARP goes on answering for the dead holder, until a successor announces itself. */
static void run_with_answers_for(int dead, uint32_t ms)
{
	for (uint32_t waited = 0; waited < ms; waited += ELECTION_TICK_MS) {
		if (site.router_cache[0] == dead)
			network_answer_for(dead);
		site_run(ELECTION_TICK_MS);
	}
}

static void test_foreign_address_is_reported_and_left_alone(void **state)
{
	(void)state;
	plan.has_foreign = true;
	begin();
	for (int i = 0; i < 200; i++) {
		site_run(ELECTION_TICK_MS);
		assert_int_equal(site_count_holders(0), 0);
		assert_true(announce_has_foreign(entry_of(i % NODES), site.now_ms));
	}
	assert_int_equal(entry_of(0)->foreign_mac, lb_load_mac(network_entry(FOREIGN, 0).mac));
	assert_int_equal(network_resolve(), FOREIGN);
	site.plan.has_foreign = false;
	site_run(8000);
	assert_false(announce_has_foreign(entry_of(holder()), site.now_ms));
}

static void test_holder_reports_a_newcomer_and_does_not_fight(void **state)
{
	int first;

	(void)state;
	begin();
	site_run(SETTLE_MS);
	first = holder();
	site.plan.has_foreign = true;
	site_run(1200);
	assert_true(announce_has_foreign(entry_of(first), site.now_ms));
	site.router_cache[0] = FOREIGN;
	site_run(SETTLE_MS);
	assert_int_equal(site.router_cache[0], FOREIGN);
	site.plan.has_foreign = false;
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

static uint32_t count_takeovers(void)
{
	uint32_t count = 0;

	for (int i = 0; i < NODES; i++)
		for (uint32_t a = 0; a < plan.address_count; a++)
			count += site.nodes[i].first.table.entries[a].takeovers;
	return count;
}

/* Holders and standbys get one of three keys, in any order. A node with another key has no copies of the holder's flows. */
static void test_changes_of_the_key_move_no_address(void **state)
{
	(void)state;
	for (int round = 0; round < 10; round++) {
		uint32_t takeovers;
		int first;

		plan.address_count = 1 + (uint32_t)random_below(30);
		plan.is_tied = random_below(2);
		begin();
		site_run(SETTLE_MS);
		first = holder();
		takeovers = count_takeovers();
		for (int step = 0; step < 20; step++) {
			site.nodes[random_below(NODES)].first.table.cluster = (uint16_t)random_below(3);
			site_run(STEP_MS * (uint32_t)random_below(1000));
			assert_int_equal(count_takeovers(), takeovers);
		}
		for (int i = 0; i < NODES; i++)
			site.nodes[i].first.table.cluster = 7;
		site_run(SETTLE_MS);
		assert_int_equal(count_takeovers(), takeovers);
		node_power_off(first);
		site_run(FAILOVER_MS);
		assert_int_not_equal(holder(), first);
	}
}

static void test_dead_holder_with_another_key_is_replaced(void **state)
{
	(void)state;
	for (int round = 0; round < 40; round++) {
		int first, mate;

		plan.address_count = 1 + random_below(30);
		plan.is_tied = random_below(2);
		begin();
		site_run(SETTLE_MS);
		first = holder();
		mate = (int)random_below(NODES);
		site.nodes[first].first.table.cluster = site.nodes[mate].first.table.cluster = 8;
		for (int i = 0; i < NODES; i++)
			if (i != first && random_below(2))
				site.nodes[i].is_drained = true;
		site_run(STEP_MS * (50 + random_below(1000)));
		node_power_off(first);
		run_with_answers_for(first, 1500);
		assert_int_not_equal(holder(), first);
		if (mate == first)
			continue;
		assert_int_equal(holder(), mate);
		node_power_off(mate);
		run_with_answers_for(mate, 1500);
		assert_int_not_equal(holder(), mate);
	}
}

static void test_terms_wrap_around(void **state)
{
	(void)state;
	begin();
	entry_of(holder())->term = UINT32_MAX;
	node_start(holder());
	site_run(1200);
	site.nodes[holder()].is_drained = true;
	site_run(1200);
	assert_int_equal(entry_of(holder())->term, 4);
}

static void test_a_source_stays_at_home_while_that_node_forwards(void **state)
{
	int home;

	(void)state;
	begin();
	home = (holder() + 1) % NODES;
	for (int i = 0; i < NODES; i++) {
		entry_of(i)->methods |= LB_ANNOUNCE_HOMED;
		site.nodes[i].unserved = i != home;
	}
	site_run(1000);
	site.nodes[home].has_daemon = false;
	site_run(SETTLE_MS);
	assert_int_equal(holder(), home);
	node_power_off(home);
	site_run(750);
	assert_int_equal(site_count_holders(0), 1);
}

static void test_a_node_that_boots_exports_its_route_only_with_its_source(void **state)
{
	const int home = 1;

	(void)state;
	begin();
	node_power_off(home);
	site_run(FAILOVER_MS);
	node_start(home);
	for (int i = 0; i < NODES; i++) {
		entry_of(i)->methods |= LB_ANNOUNCE_HOMED;
		site.nodes[i].unserved = i != home;
	}
	for (uint32_t ms = 0; ms < SETTLE_MS && !site.nodes[home].exports; ms += STEP_MS)
		site_step();
	assert_true(site.nodes[home].exports);
	assert_int_not_equal(entry_of(home)->term, 0);
}

static void test_a_node_whose_link_returns_exports_its_route_only_with_its_source(void **state)
{
	const int home = 1;

	(void)state;
	begin();
	for (int i = 0; i < NODES; i++) {
		entry_of(i)->methods |= LB_ANNOUNCE_HOMED;
		site.nodes[i].unserved = i != home;
	}
	site_run(SETTLE_MS);
	node_set_carrier(home, false);
	site.nodes[home].lacks_servers_route = true;
	site_run(SETTLE_MS);
	assert_false(site.nodes[home].exports);
	node_set_carrier(home, true);
	site.nodes[home].lacks_servers_route = false;
	for (uint32_t ms = 0; ms < SETTLE_MS && !site.nodes[home].exports; ms += STEP_MS)
		site_step();
	assert_true(site.nodes[home].exports);
	assert_int_not_equal(entry_of(home)->term, 0);
}

static void test_address_stays_while_nodes_see_a_failure_one_after_the_other(void **state)
{
	int first;

	(void)state;
	begin();
	first = holder();
	site.nodes[first].unserved = 1;
	site_run(2500);
	for (int i = 0; i < NODES; i++)
		site.nodes[i].unserved = 1;
	site_run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_a_node_with_only_tasks_keeps_the_address_for_a_restart, seed),
	    cmocka_unit_test_setup(test_holder_without_daemon_yields_after_a_partition, seed),
	    cmocka_unit_test_setup(test_holder_that_loses_only_the_router_is_relieved, seed),
	    cmocka_unit_test_setup(test_holder_that_cannot_serve_is_replaced_without_its_flows, seed),
	    cmocka_unit_test_setup(test_standby_in_a_slow_apply_does_not_seem_better, seed),
	    cmocka_unit_test_setup(test_handover_waits_for_a_better_standby_that_stalls, seed),
	    cmocka_unit_test_setup(test_standbys_that_all_lack_a_server_relieve_the_holder_in_time, seed),
	    cmocka_unit_test_setup(test_holder_stays_while_copies_go_only_from_it, seed),
	    cmocka_unit_test_setup(test_standby_that_restarts_beside_a_dead_router_moves_nothing, seed),
	    cmocka_unit_test_setup(test_holder_whose_neighbours_cannot_resolve_it_is_replaced, seed),
	    cmocka_unit_test_setup(test_hours_of_loss_at_a_standby_move_no_address, seed),
	    cmocka_unit_test_setup(test_standby_that_lacks_a_failing_service_does_not_seem_better, seed),
	    cmocka_unit_test_setup(test_holder_too_lossy_to_send_its_flows_is_replaced, seed),
	    cmocka_unit_test_setup(test_another_router_that_ignores_gratuitous_arp_follows, seed),
	    cmocka_unit_test_setup(test_a_holder_that_has_slept_through_a_successor_announces_again, seed),
	    cmocka_unit_test_setup(test_standby_that_reaches_all_servers_goes_first, seed),
	    cmocka_unit_test_setup(test_standby_that_has_just_begun_to_lose_a_servers_frames_does_not_win, seed),
	    cmocka_unit_test_setup(test_node_that_was_alone_with_the_router_yields, seed),
	    cmocka_unit_test_setup(test_lossy_witnesses_move_no_address, seed),
	    cmocka_unit_test_setup(test_nodes_whose_neighbours_are_all_off_elect_a_holder_and_trust_their_checks, seed),
	    cmocka_unit_test_setup(test_a_successor_comes_before_the_third_retransmission, seed),
	    cmocka_unit_test_setup(test_a_node_that_boots_waits_for_its_peers_flows, seed),
	    cmocka_unit_test_setup(test_a_node_that_boots_with_another_key_stands_by, seed),
	    cmocka_unit_test_setup(test_arp_frames_do_not_grow_with_the_addresses, seed),
	    cmocka_unit_test_setup(test_faults_pass_arp_inspection, seed),
	    cmocka_unit_test_setup(test_holder_that_was_deaf_passes_arp_inspection, seed),
	    cmocka_unit_test_setup(test_foreign_address_is_reported_and_left_alone, seed),
	    cmocka_unit_test_setup(test_holder_reports_a_newcomer_and_does_not_fight, seed),
	    cmocka_unit_test_setup(test_changes_of_the_key_move_no_address, seed),
	    cmocka_unit_test_setup(test_dead_holder_with_another_key_is_replaced, seed),
	    cmocka_unit_test_setup(test_terms_wrap_around, seed),
	    cmocka_unit_test_setup(test_a_source_stays_at_home_while_that_node_forwards, seed),
	    cmocka_unit_test_setup(test_a_node_that_boots_exports_its_route_only_with_its_source, seed),
	    cmocka_unit_test_setup(test_a_node_whose_link_returns_exports_its_route_only_with_its_source, seed),
	    cmocka_unit_test_setup(test_address_stays_while_nodes_see_a_failure_one_after_the_other, seed),
	};
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);

	plan.ipv6 = true;
	return failed + cmocka_run_group_tests(tests, NULL, NULL);
}

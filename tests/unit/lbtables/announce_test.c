/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The election of an address's holder, on a link in memory: nodes with the kernel's half and the daemon's
 * half, a router with an ARP cache that never expires, and a foreign machine. FL_SEED chooses the histories.
 * The election's tests run twice: by ARP, and by neighbour discovery.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
/* order matters */
#include <cmocka.h>

#include "lbtables/announce/announce.h"

enum { NODES = 5, ROUTER = NODES, FOREIGN, NOBODY = -1, LINK = 2, STEP_MS = 10, FAILOVER_MS = 4000 };
enum { HISTORIES = 60, EVENTS = 40, SETTLE_MS = 18000, LOSS_PERCENT = 30 };
#define ADDRESS        LB_BE32(0x0a6300c8U)
#define ROUTER_ADDRESS LB_BE32(0x0a6300feU)

static struct node {
	union {
		struct lb_announce table;
		struct lb_announce6 table6;
	};
	struct announce_state state;
	bool powered, runs; /* the machine, and its daemon */
	bool cut_off;       /* from the link, with a carrier */
	uint8_t readiness, unserved;
	uint64_t next_tick_ms;
} nodes[NODES];
static uint64_t now_ms, random_state;
static uint32_t loss_percent, broadcasts;
static int router_cache;
static bool has_foreign, ipv6, is_tied;
static uint32_t address_count; /* the router and the foreign machine know only the first */

static uint32_t random_below(uint32_t bound)
{
	random_state = random_state * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(random_state >> 33) % bound;
}

static struct lb_announced *entry_of(int node)
{
	return &nodes[node].table.entries[0];
}

static struct lb_announced station(int number)
{
	return (struct lb_announced){.addr_be = ADDRESS, .ifindex = LINK, .mac = {2, 0, 0, 0, 0, (uint8_t)number}};
}

static bool is_on_link(int number)
{
	return number >= NODES || (nodes[number].powered && !nodes[number].cut_off);
}

/* 2001:db8::ab:cd00 and up; the announced address has the number 200. */
static struct lb_addr6 address6(int number)
{
	return lb_addr6_load((const uint8_t[16]){0x20, 0x01, 0x0d, 0xb8, [13] = 0xab, 0xcd, (uint8_t)number});
}

/* A plain solicitation or advertisement. */
static void write_nd(uint8_t *frame, int from, uint8_t type)
{
	const struct lb_announced sender = station(from);

	memset(frame, 0, LB_ND_FRAME);
	lb_nd_write(frame, NULL, &sender, address6(200), &(struct lb_nd_message){.from = address6(from), .type = type}, 0);
}

static bool receive6(int to, uint8_t *frame)
{
	uint8_t answer[LB_ND_FRAME] = {0};

	if (to == ROUTER && frame[LB_ND_TYPE] == LB_ND_ADVERTISEMENT && frame[LB_ND_TARGET + 15] == 200)
		router_cache = frame[LB_ND_MAC_OPTION + 7];
	if (to == FOREIGN && has_foreign && frame[LB_ND_TYPE] == LB_ND_SOLICITATION) {
		write_nd(answer, FOREIGN, LB_ND_ADVERTISEMENT);
		lb_copy_mac(answer, frame + LB_ETH_SOURCE);
	} else if (to >= NODES || !lb_announce6_receive(&nodes[to].table6, frame, answer, LINK, now_ms)) {
		return false;
	}
	memcpy(frame, answer, sizeof(answer));
	return true;
}

/* Returns the frame's answer in place, as each kind of station gives it. */
static bool receive(int to, uint8_t *frame)
{
	const struct lb_frame parsed = {frame, frame + LB_ANNOUNCE_FRAME, LB_ANNOUNCE_FRAME};
	const uint8_t *arp = frame + LB_ETH_LEN;
	const bool claims = lb_load32(arp + LB_ARP_SENDER) == ADDRESS;

	if (ipv6)
		return receive6(to, frame);
	if (to < NODES)
		return lb_announce_receive(&nodes[to].table, &parsed, LINK, now_ms);
	if (to == ROUTER && claims)
		router_cache = arp[LB_ARP_SENDER_MAC + 5];
	if (to == ROUTER || !has_foreign || claims || !lb_is_arp_request(&parsed))
		return false;
	lb_write_arp_reply(frame, station(FOREIGN).mac);
	memset(frame + LB_TAG_MAGIC, 0, LB_ANNOUNCE_FRAME - LB_TAG_MAGIC);
	return true;
}

/* Each receiver's answer goes back to the sender, and so on. */
static void broadcast(int from, const uint8_t *frame)
{
	broadcasts++;
	for (int to = 0; to <= FOREIGN; to++) {
		uint8_t copy[LB_ND_FRAME];
		int at = to, hops = 0;

		if (to == from || !is_on_link(to) || !is_on_link(from))
			continue;
		memcpy(copy, frame, sizeof(copy));
		while (random_below(100) >= loss_percent && receive(at, copy)) {
			assert_int_equal(copy[LB_ETH_SOURCE + 5], at);
			at = at == to ? from : to;
			assert_int_equal(copy[5], at);
			assert_true(++hops <= 3);
		}
	}
}

/* An ordinary request of the router. Returns the station that answers last. */
static int resolve(void)
{
	const struct lb_announced router = station(ROUTER);
	uint8_t frame[LB_ND_FRAME] = {0};

	if (ipv6)
		write_nd(frame, ROUTER, LB_ND_SOLICITATION);
	else
		lb_write_arp_request(frame, &router, ROUTER_ADDRESS);
	router_cache = NOBODY;
	broadcast(ROUTER, frame);
	return router_cache;
}

static void tick(int number)
{
	struct node *node = &nodes[number];
	uint8_t frame[LB_ND_FRAME] = {0}, send[LB_ANNOUNCED_MAX];

	node->next_tick_ms = now_ms + ANNOUNCE_TICK_MS + (random_below(4) ? 0 : STEP_MS);
	node->table.readiness = node->readiness;
	node->table.ready_until_ms = now_ms + ANNOUNCE_READY_MS;
	for (uint32_t i = 0; i < address_count; i++)
		node->table.entries[i].unserved = node->unserved;
	announce_tick(&node->table, &node->state, now_ms, send);
	for (uint32_t i = 0; i < address_count; i++) {
		for (unsigned int kind = ANNOUNCE_SEND_ANNOUNCEMENT; kind; kind >>= 1) {
			if (!(send[i] & kind))
				continue;
			if (ipv6)
				announce_write_frame6(frame, &node->table6, i, kind, now_ms);
			else
				announce_write_frame(frame, &node->table, &node->table.entries[i], kind, now_ms);
			broadcast(number, frame);
		}
	}
}

static void run(uint32_t ms)
{
	for (const uint64_t end = now_ms + ms; now_ms < end; now_ms += STEP_MS)
		for (int i = 0; i < NODES; i++)
			if (nodes[i].runs && now_ms >= nodes[i].next_tick_ms)
				tick(i);
}

static void start_daemon(int number)
{
	struct node *node = &nodes[number];

	if (!node->powered) {
		node->table =
		    (struct lb_announce){.vtep_be = LB_BE32(0x0a630001U + (uint32_t)number), .cluster = 7, .count = address_count};
		for (uint32_t i = 0; i < address_count; i++) {
			node->table.entries[i] = station(number);
			node->table.entries[i].addr_be += LB_BE32(i);
			node->table6.addresses[i] = (struct lb_announced6){address6(200 + (int)i), address6(number)};
		}
	}
	node->table.leaving_ms = 0;
	node->state = (struct announce_state){.is_tied = is_tied};
	node->powered = node->runs = true;
	node->next_tick_ms = now_ms + STEP_MS * (uint64_t)random_below(10);
}

static void power_off(int number)
{
	nodes[number].powered = nodes[number].runs = false;
}

static int count_holders(void)
{
	int count = 0;

	for (int i = 0; i < NODES; i++)
		count += is_on_link(i) && entry_of(i)->term;
	return count;
}

/* The only holder on the link, to which the router sends. */
static int holder(void)
{
	assert_int_equal(count_holders(), 1);
	assert_in_range(router_cache, 0, NODES - 1);
	assert_true(is_on_link(router_cache) && entry_of(router_cache)->term);
	return router_cache;
}

static void begin(bool foreign)
{
	memset(nodes, 0, sizeof(nodes));
	now_ms = 1000;
	loss_percent = 0;
	router_cache = NOBODY;
	has_foreign = foreign;
	for (int i = 0; i < NODES; i++) {
		nodes[i].readiness = LB_NODE_READY;
		start_daemon(i);
	}
	run(FAILOVER_MS);
}

/* -- the model: the holder is a best node on the link, and changes only when it ceases to be one ---------- */

/* -1: it is not on the link. */
static int rank_of(int number)
{
	if (number == NOBODY || !is_on_link(number))
		return -1;
	return nodes[number].runs && !nodes[number].table.leaving_ms ? 4 * (2 - nodes[number].unserved) + nodes[number].readiness
								     : LB_NODE_LEAVING;
}

static int best_rank(void)
{
	int best = -1;

	for (int i = 0; i < NODES; i++)
		best = rank_of(i) > best ? rank_of(i) : best;
	return best;
}

enum event { POWER_OFF, START, START_TOO, KILL, STOP, CHANGE_READINESS, CHANGE_BACKENDS, CUT_OR_HEAL, EVENT_KINDS };

static void happen(enum event event, int number)
{
	struct node *node = &nodes[number];

	if (event == POWER_OFF)
		power_off(number);
	else if (event == START || event == START_TOO)
		start_daemon(number);
	else if (event == KILL)
		node->runs = false;
	else if (event == STOP && node->runs)
		node->table.leaving_ms = now_ms;
	else if (event == CHANGE_READINESS)
		node->readiness = (uint8_t)(LB_NODE_ISOLATED + random_below(3));
	else if (event == CHANGE_BACKENDS)
		node->unserved = (uint8_t)random_below(3);
	else if (event == CUT_OR_HEAL)
		node->cut_off = !node->cut_off && !random_below(2);
}

static void expect_best_holder(void)
{
	int found;

	if (best_rank() <= LB_NODE_LEAVING)
		return;
	found = holder();
	assert_int_equal(rank_of(found), best_rank());
	assert_int_equal(resolve(), found);
	for (uint32_t a = 1; a < address_count; a++) {
		int holders = 0;

		for (int i = 0; i < NODES; i++) {
			if (!is_on_link(i) || !nodes[i].table.entries[a].term)
				continue;
			holders++;
			assert_true(is_tied ? i == found : rank_of(i) == best_rank());
		}
		assert_int_equal(holders, 1);
	}
	for (int i = 0; i < NODES; i++)
		if (rank_of(i) > LB_NODE_LEAVING)
			assert_int_equal(announce_holder(&nodes[i].table, entry_of(i), now_ms), nodes[found].table.vtep_be);
}

static void check_one_event(void)
{
	const int before = best_rank() > LB_NODE_LEAVING ? holder() : NOBODY;
	const int number = before != NOBODY && random_below(2) ? before : (int)random_below(NODES);
	const bool was_cut_off = nodes[number].cut_off;

	happen((enum event)random_below(EVENT_KINDS), number);
	for (uint32_t ms = 0; ms < SETTLE_MS; ms += ANNOUNCE_TICK_MS) {
		run(ANNOUNCE_TICK_MS);
		/* A handover has no gap, and a failover ends in time. */
		if (rank_of(before) >= 0 || (ms + ANNOUNCE_TICK_MS >= FAILOVER_MS && !was_cut_off && best_rank() > LB_NODE_LEAVING))
			assert_true(count_holders() && rank_of(router_cache) >= 0);
	}
	expect_best_holder();
	/* A node that was cut off may have claimed the address meanwhile, with a later term. */
	if (before != NOBODY && !was_cut_off && rank_of(before) >= 0 && rank_of(before) == best_rank())
		assert_int_equal(holder(), before);
}

static void test_single_events_follow_the_model(void **state)
{
	(void)state;
	for (int history = 0; history < HISTORIES; history++) {
		begin(false);
		for (int i = 0; i < EVENTS; i++)
			check_one_event();
	}
}

static void test_overlapping_events_with_loss_converge(void **state)
{
	(void)state;
	for (int history = 0; history < HISTORIES; history++) {
		begin(false);
		for (int round = 0; round < 10; round++) {
			loss_percent = LOSS_PERCENT;
			for (int i = 0; i < 10; i++) {
				happen((enum event)random_below(EVENT_KINDS), (int)random_below(NODES));
				run(random_below(3000));
			}
			loss_percent = 0;
			run(2 * SETTLE_MS);
			expect_best_holder();
		}
	}
}

static void test_many_addresses_follow_the_model(void **state)
{
	address_count = 4;
	for (int tied = 0; tied <= 1; tied++) {
		is_tied = tied;
		test_single_events_follow_the_model(state);
		test_overlapping_events_with_loss_converge(state);
	}
}

/* -- scenarios --------------------------------------------------------------------------------- */

static void test_restart_keeps_the_address(void **state)
{
	int first;

	(void)state;
	begin(false);
	first = holder();
	nodes[first].runs = false;
	run(ANNOUNCE_READY_MS - 1000);
	assert_int_equal(resolve(), first);
	start_daemon(first);
	run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

static void test_holder_without_daemon_yields_after_a_partition(void **state)
{
	int first, second;

	(void)state;
	begin(false);
	first = holder();
	nodes[first].runs = false;
	nodes[first].cut_off = true;
	run(SETTLE_MS);
	second = holder();
	nodes[first].cut_off = false;
	router_cache = first; /* it has answered a request before it heard its successor */
	run(1200);
	assert_int_equal(holder(), second);
}

static void test_returning_node_waits_for_an_isolated_holder(void **state)
{
	int first;

	(void)state;
	begin(false);
	first = holder();
	for (int i = 0; i < NODES; i++)
		if (i != first)
			power_off(i);
	nodes[first].readiness = LB_NODE_ISOLATED;
	run(SETTLE_MS);
	start_daemon((first + 1) % NODES);
	run(3000);
	nodes[first].readiness = LB_NODE_READY;
	run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

static void test_foreign_address_is_reported_and_left_alone(void **state)
{
	(void)state;
	begin(true);
	for (int i = 0; i < 200; i++) {
		run(ANNOUNCE_TICK_MS);
		assert_int_equal(count_holders(), 0);
		assert_true(announce_has_foreign(entry_of(i % NODES), now_ms));
	}
	assert_int_equal(entry_of(0)->foreign_mac, lb_load_mac(station(FOREIGN).mac));
	assert_int_equal(resolve(), FOREIGN);
	has_foreign = false;
	run(8000);
	assert_false(announce_has_foreign(entry_of(holder()), now_ms));
}

static void test_holder_reports_a_newcomer_and_does_not_fight(void **state)
{
	int first;

	(void)state;
	begin(false);
	run(SETTLE_MS);
	first = holder();
	has_foreign = true;
	run(1200);
	assert_true(announce_has_foreign(entry_of(first), now_ms));
	router_cache = FOREIGN;
	run(SETTLE_MS);
	assert_int_equal(router_cache, FOREIGN);
	has_foreign = false;
	run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

static void test_owner_of_a_contested_address_gets_answers(void **state)
{
	struct lb_announce *table;

	(void)state;
	begin(false);
	table = &nodes[holder()].table;
	table->entries[table->count++] = (struct lb_announced){.addr_be = ROUTER_ADDRESS, .ifindex = LINK};
	assert_ptr_equal(&nodes[resolve()].table, table);
	assert_true(announce_has_foreign(&table->entries[1], now_ms));
}

static void test_another_cluster_is_foreign(void **state)
{
	int other;

	(void)state;
	begin(false);
	other = (holder() + 1) % NODES;
	power_off(other);
	start_daemon(other);
	nodes[other].table.cluster++;
	run(SETTLE_MS);
	assert_int_not_equal(holder(), other);
	assert_true(announce_has_foreign(entry_of(other), now_ms));
}

static uint32_t count_takeovers(void)
{
	uint32_t count = 0;

	for (int i = 0; i < NODES; i++)
		for (uint32_t a = 0; a < address_count; a++)
			count += nodes[i].table.entries[a].takeovers;
	return count;
}

/* Holders and standbys get one of three keys, in any order. A node with another key has no copies of the holder's flows. */
static void test_changes_of_the_key_move_no_address(void **state)
{
	(void)state;
	for (int round = 0; round < 10; round++) {
		uint32_t takeovers;
		int first;

		address_count = 1 + (uint32_t)random_below(30);
		is_tied = random_below(2);
		begin(false);
		run(SETTLE_MS);
		first = holder();
		takeovers = count_takeovers();
		for (int step = 0; step < 20; step++) {
			nodes[random_below(NODES)].table.cluster = (uint16_t)random_below(3);
			run(STEP_MS * (uint32_t)random_below(1000));
			assert_int_equal(count_takeovers(), takeovers);
		}
		for (int i = 0; i < NODES; i++)
			nodes[i].table.cluster = 7;
		run(SETTLE_MS);
		assert_int_equal(count_takeovers(), takeovers);
		power_off(first);
		run(FAILOVER_MS);
		assert_int_not_equal(holder(), first);
	}
}

/* A switch that suppresses ARP goes on answering for the dead holder, until a successor announces itself. */
static void run_with_answers_for(int dead, uint32_t ms)
{
	const struct lb_announced sender = station(dead);

	for (uint32_t waited = 0; waited < ms; waited += ANNOUNCE_TICK_MS) {
		for (int to = 0; to < NODES && router_cache == dead; to++) {
			uint8_t frame[LB_ND_FRAME] = {0};

			if (ipv6)
				write_nd(frame, dead, LB_ND_ADVERTISEMENT);
			else
				lb_write_arp_request(frame, &sender, ADDRESS);
			receive(to, frame);
		}
		run(ANNOUNCE_TICK_MS);
	}
}

static void test_dead_holder_with_another_key_is_replaced(void **state)
{
	(void)state;
	for (int round = 0; round < 40; round++) {
		int first, mate;

		address_count = 1 + random_below(30);
		is_tied = random_below(2);
		begin(false);
		run(SETTLE_MS);
		first = holder();
		mate = (int)random_below(NODES);
		nodes[first].table.cluster = nodes[mate].table.cluster = 8;
		for (int i = 0; i < NODES; i++)
			if (i != first && random_below(2))
				nodes[i].readiness = LB_NODE_DRAINED;
		run(STEP_MS * (50 + random_below(1000)));
		power_off(first);
		run_with_answers_for(first, 2500);
		assert_int_not_equal(holder(), first);
		if (mate == first)
			continue;
		assert_int_equal(holder(), mate);
		power_off(mate);
		run_with_answers_for(mate, 2500);
		assert_int_not_equal(holder(), mate);
	}
}

static void test_terms_wrap_around(void **state)
{
	(void)state;
	begin(false);
	entry_of(holder())->term = UINT32_MAX;
	run(1200);
	nodes[holder()].readiness = LB_NODE_DRAINED;
	run(1200);
	assert_int_equal(entry_of(holder())->term, 1);
}

static void test_a_successor_comes_before_the_third_retransmission(void **state)
{
	(void)state;
	for (uint32_t phase_ms = 0; phase_ms < 400; phase_ms += STEP_MS) {
		begin(false);
		run(phase_ms);
		power_off(holder());
		run(750);
		assert_int_equal(count_holders(), 1);
	}
}

static void test_a_node_without_its_peers_flows_takes_nothing(void **state)
{
	(void)state;
	begin(false);
	for (int i = 0; i < NODES; i++)
		nodes[i].state.is_waiting = true;
	run(SETTLE_MS);
	power_off(holder());
	run(SETTLE_MS);
	assert_int_equal(count_holders(), 0);
}

static void test_a_source_stays_at_home_while_that_node_forwards(void **state)
{
	int home;

	(void)state;
	begin(false);
	home = (holder() + 1) % NODES;
	for (int i = 0; i < NODES; i++) {
		entry_of(i)->methods |= LB_ANNOUNCE_HOMED;
		nodes[i].unserved = i != home;
	}
	run(1000);
	nodes[home].runs = false;
	run(SETTLE_MS);
	assert_int_equal(holder(), home);
	power_off(home);
	run(750);
	assert_int_equal(count_holders(), 1);
}

static void test_only_the_holder_broadcasts(void **state)
{
	(void)state;
	begin(false);
	run(SETTLE_MS);
	broadcasts = 0;
	run(100000);
	assert_in_range(broadcasts, 450, 525);
}

static void test_broadcasts_do_not_grow_with_the_addresses(void **state)
{
	(void)state;
	address_count = 50;
	is_tied = true;
	begin(false);
	run(SETTLE_MS);
	broadcasts = 0;
	run(100000);
	assert_in_range(broadcasts, 450, 615);
	nodes[holder()].runs = false; /* the standbys ask its kernel */
	broadcasts = 0;
	run(ANNOUNCE_READY_MS - 1000);
	assert_in_range(broadcasts, 1, 30 * (NODES - 1));
}

static void test_address_stays_while_nodes_see_a_failure_one_after_the_other(void **state)
{
	int first;

	(void)state;
	begin(false);
	first = holder();
	nodes[first].unserved = 1;
	run(2500);
	for (int i = 0; i < NODES; i++)
		nodes[i].unserved = 1;
	run(SETTLE_MS);
	assert_int_equal(holder(), first);
}

static void test_other_frames_are_left_alone(void **state)
{
	const struct lb_announced router = station(ROUTER);
	uint8_t frame[LB_ETH_LEN + LB_ARP_LEN] = {0};
	struct lb_frame parsed = {frame, frame + sizeof(frame), sizeof(frame)};
	struct lb_announce *table;

	(void)state;
	begin(false);
	table = &nodes[holder()].table;
	lb_write_arp_request(frame, &router, 1);
	assert_false(lb_announce_receive(table, &parsed, LINK + 1, now_ms));
	parsed.end--;
	assert_false(lb_announce_receive(table, &parsed, LINK, now_ms));
	parsed.end++;
	frame[LB_ETH_LEN + LB_ARP_TARGET]++;
	assert_false(lb_announce_receive(table, &parsed, LINK, now_ms));
	frame[LB_ETH_LEN + LB_ARP_TARGET]--;
	assert_true(lb_announce_receive(table, &parsed, LINK, now_ms));
}

/* RFC 4861 sections 4.3 and 7.2.4: the router at fe80::1 asks, and then a host with no address yet (RFC 4862). */
static void test_solicitations(void **state)
{
	static const uint8_t asking[LB_ND_FRAME] = {
	    0x33, 0x33, 0xff,        0xab, 0xcd, 200, 2,    0,    0,    0,    0,        ROUTER, 0x86,  0xdd,
	    0x60, 0,    0,           0,    0,    32,  58,   255,  0xfe, 0x80, [37] = 1, 0xff,   2,     [49] = 1,
	    0xff, 0xab, 0xcd,        200,  135,  0,   0xae, 0x77, 0,    0,    0,        0,      0x20,  1,
	    0x0d, 0xb8, [75] = 0xab, 0xcd, 200,  1,   1,    2,    0,    0,    0,        0,      ROUTER};
	static const uint8_t answer[LB_ND_FRAME] = {
	    2,    0,        0,   0, 0,    ROUTER, 2,    0,    0, 0,    0,    0,           0x86, 0xdd, 0x60,
	    0,    0,        0,   0, 32,   58,     255,  0x20, 1, 0x0d, 0xb8, [35] = 0xab, 0xcd, 200,  0xfe,
	    0x80, [53] = 1, 136, 0, 0x1c, 0xc8,   0x60, 0,    0, 0,    0x20, 1,           0x0d, 0xb8, [75] = 0xab,
	    0xcd, 200,      2,   1, 2,    0,      0,    0,    0, 0};
	static const int spoilt[] = {LB_ETH_LEN + LB_IP6_HOPS, LB_ETH_LEN + LB_IP6_NEXT, LB_ND_CHECKSUM};
	struct lb_announce6 *table = &nodes[0].table6;
	uint8_t in[LB_ND_FRAME], out[LB_ND_FRAME] = {0};

	(void)state;
	begin(false);
	entry_of(0)->term = 0;
	assert_int_equal(lb_announce6_receive(table, asking, out, LINK, now_ms), 0);
	entry_of(0)->term = 1;
	assert_int_equal(lb_announce6_receive(table, asking, out, LINK + 1, now_ms), 0);
	for (size_t i = 0; i < sizeof(spoilt) / sizeof(spoilt[0]); i++) {
		memcpy(in, asking, sizeof(in));
		in[spoilt[i]]--;
		assert_int_equal(lb_announce6_receive(table, in, out, LINK, now_ms), 0);
	}
	assert_int_equal(lb_announce6_receive(table, asking, out, LINK, now_ms), 86);
	assert_memory_equal(out, answer, sizeof(out));
	assert_true(lb_addr6_equal(lb_nd_solicited_node(address6(200)), lb_addr6_load(asking + LB_ETH_LEN + LB_IP6_DADDR)));

	memcpy(in, asking, sizeof(in));
	memset(in + LB_ETH_LEN + LB_IP6_SADDR, 0, 16);
	memset(in + LB_ND_MAC_OPTION, 0, 8);
	in[LB_ETH_LEN + LB_IP6_PAYLOAD + 1] = 24;
	lb_store16(in + LB_ND_CHECKSUM, 0);
	lb_store16(in + LB_ND_CHECKSUM, (uint16_t)~lb_nd_sum(in));
	memset(out, 0, sizeof(out));
	assert_int_equal(lb_announce6_receive(table, in, out, LINK, now_ms), 86);
	assert_memory_equal(out, "\x33\x33\0\0\0\1", 6);
	assert_memory_equal(out + LB_ETH_LEN + LB_IP6_DADDR, ((uint8_t[16]){0xff, 2, [15] = 1}), 16);
	assert_int_equal(out[LB_ND_FLAGS], LB_ND_OVERRIDE);
	assert_false(announce_has_foreign(entry_of(0), now_ms));
}

static int seed(void **state)
{
	const char *given = getenv("FL_SEED");

	(void)state;
	address_count = 1;
	is_tied = false;
	random_state = given ? strtoull(given, NULL, 0) : 1;
	print_message("FL_SEED=%" PRIu64 "\n", random_state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_single_events_follow_the_model, seed),
	    cmocka_unit_test_setup(test_overlapping_events_with_loss_converge, seed),
	    cmocka_unit_test_setup(test_many_addresses_follow_the_model, seed),
	    cmocka_unit_test_setup(test_broadcasts_do_not_grow_with_the_addresses, seed),
	    cmocka_unit_test_setup(test_address_stays_while_nodes_see_a_failure_one_after_the_other, seed),
	    cmocka_unit_test_setup(test_restart_keeps_the_address, seed),
	    cmocka_unit_test_setup(test_holder_without_daemon_yields_after_a_partition, seed),
	    cmocka_unit_test_setup(test_returning_node_waits_for_an_isolated_holder, seed),
	    cmocka_unit_test_setup(test_foreign_address_is_reported_and_left_alone, seed),
	    cmocka_unit_test_setup(test_holder_reports_a_newcomer_and_does_not_fight, seed),
	    cmocka_unit_test_setup(test_another_cluster_is_foreign, seed),
	    cmocka_unit_test_setup(test_changes_of_the_key_move_no_address, seed),
	    cmocka_unit_test_setup(test_dead_holder_with_another_key_is_replaced, seed),
	    cmocka_unit_test_setup(test_terms_wrap_around, seed),
	    cmocka_unit_test_setup(test_only_the_holder_broadcasts, seed),
	    cmocka_unit_test_setup(test_a_successor_comes_before_the_third_retransmission, seed),
	    cmocka_unit_test_setup(test_a_node_without_its_peers_flows_takes_nothing, seed),
	    cmocka_unit_test_setup(test_a_source_stays_at_home_while_that_node_forwards, seed),
	};
	const struct CMUnitTest arp[] = {
	    cmocka_unit_test_setup(test_owner_of_a_contested_address_gets_answers, seed),
	    cmocka_unit_test_setup(test_other_frames_are_left_alone, seed),
	};
	const struct CMUnitTest nd[] = {cmocka_unit_test_setup(test_solicitations, seed)};
	int failed = cmocka_run_group_tests(tests, NULL, NULL);

	failed += cmocka_run_group_tests(arp, NULL, NULL);
	ipv6 = true;
	failed += cmocka_run_group_tests(tests, NULL, NULL);
	return failed + cmocka_run_group_tests(nd, NULL, NULL);
}

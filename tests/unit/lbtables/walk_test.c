/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The walk and its proof (lb_walk.h, lb_roster.h), and the resets that wait for it (lb_reply.h). No ring gives a
 * hint here: task 1.1 is the slot's only owner, so node 1 is the origin.
 */
#include "tests/unit/lbtables/four_nodes.h"

static int start_without_hints(void **state)
{
	start(state);
	rings(4, 0, BACKEND(1, 1));
	return 0;
}

/* The walk has ended at the slot's owner, whose reset goes to the client. */
#define assert_proved(w, wanted)                                                                    \
	do {                                                                                        \
		assert_way_to_task(w, wanted);                                                      \
		assert_verdict(task_sends(1, 1, TCP_RST), LB_REPLY_TUNNEL, LB_REASON_REPLY_TUNNEL); \
	} while (0)
#define assert_not_proved(w, wanted) assert_way(w, wanted, LB_DROP, LB_REASON_DROP_SEARCH)

static void walk_finds_any_task_in_either_direction(void **state)
{
	struct way w;

	(void)state;
	for (uint8_t direction = STEP_UP; direction <= (uint8_t)STEP_DOWN; direction++) {
		const struct packet_spec s = segment(direction);

		for (unsigned int where = 0; where < NODES; where++)
			for (uint32_t task = 1; task <= NODE_TASKS; task++) {
				forget_flows_and_redirects();
				open_at(where, task, &s);
				travel(&w, &s);
				assert_delivered(&w.packet, &s, where, task, WEB_TARGET);
				travel(&w, &s);
				assert_delivered(&w.packet, &s, where, task, WEB_TARGET);
				assert_int_equal(w.hops, where == 1 ? 1 : 2);
			}
	}
}

static void retransmissions_walk_in_both_directions(void **state)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	uint32_t up_by_id = 0, up_by_time = 0;
	struct way w;

	(void)state;
	mark(3, LB_NODE_SILENT);
	for (s.id = 200; s.id; s.id--) {
		travel(&w, &s);
		up_by_id += strstr(w.text, "/up") != NULL;
	}
	for (int i = 0; i < 200; i++) { /* the very same bytes */
		node[1].env.ticks++;
		travel(&w, &s);
		up_by_time += strstr(w.text, "/up") != NULL;
	}
	assert_in_range(up_by_id, 70, 130);
	assert_in_range(up_by_time, 70, 130);
}

static void full_walk_lets_the_owner_reset(void **state)
{
	const struct packet_spec s = segment(STEP_DOWN);
	struct way w;

	(void)state;
	travel(&w, &s);
	assert_proved(w, "0 1 0/down 3/down 2/down 1/down");
	assert_int_equal(node[1].env.reasons.packets[LB_REASON_SEARCH_UNKNOWN], 1);
}

static void proof_needs_the_digest_and_the_count(void **state)
{
	enum { DIGEST = NODE_DIGEST | 0xf };
	static const struct {
		uint32_t digest;
		uint8_t count;
	} wrong[] = {{0, 3}, {DIGEST ^ 1, 3}, {DIGEST ^ 1U << 31, 3}, {DIGEST, 2}, {DIGEST, 4}, {DIGEST, 0}};
	struct search_spec back = {NODE_VTEP(0), NODE_VTEP(1), NODE_VTEP(1), NODE_VTEP(0), .step = STEP_UP};
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
		back.word = wrong[i].digest;
		back.asked = wrong[i].count;
		travel_from(&w, &s, &back);
		assert_not_proved(w, "1");
	}
	back.word = DIGEST;
	back.asked = 3;
	travel_from(&w, &s, &back);
	assert_proved(w, "1");
}

/* Node 2 counts, and passes the walk on to the right node. Only its digest differs. */
static void witness_with_another_roster_voids_the_proof(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	node_roster(&node[2], (const uint8_t[NODES]){[0] = NODE_ABSENT});
	travel(&w, &s);
	assert_not_proved(w, "0 1 2/up 3/up 0/up 1/up");
}

/* The origin has not heard of node 3. Its neighbours have, and lead the walk there. */
static void origin_with_an_old_roster_does_not_prove(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	node_roster(&node[1], (const uint8_t[NODES]){[3] = NODE_ABSENT});
	travel(&w, &s);
	assert_not_proved(w, "0 1 2/up 3/up 0/up 1/up");
}

static void silent_node_is_skipped_and_blocks_the_proof(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	mark(2, LB_NODE_LOST);
	travel(&w, &s);
	assert_not_proved(w, "0 1 3/up 0/up 1/up");
	open_at(3, 2, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 3/up 1/found 3/redirect");
}

static void silent_node_that_is_marked_down_is_no_witness(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	mark(2, LB_NODE_DOWN | LB_NODE_LOST);
	travel(&w, &s);
	assert_proved(w, "0 1 3/up 0/up 1/up");
}

/* Its own roster differs, because no node marks itself down. */
static void node_that_is_marked_down_but_answers_is_asked(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	mark(2, LB_NODE_DOWN);
	travel(&w, &s);
	assert_proved(w, "0 1 2/up* 3/up 0/up 1/up");
	forget_flows_and_redirects();
	open_at(2, 2, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up* 1/found 2/redirect");
}

static void node_without_a_roster_drops_the_packet(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	node[3].tables.backends[0].word[0] = 0;
	travel(&w, &s);
	assert_not_proved(w, "0 1 2/up 3/up");
	node[1].tables.backends[0].word[0] = 0;
	travel(&w, &s);
	assert_not_proved(w, "0 1");
}

static void node_that_hears_no_witness_does_not_prove(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	node_roster(&node[1], (const uint8_t[NODES]){LB_NODE_LOST, 0, LB_NODE_LOST, LB_NODE_LOST});
	travel(&w, &s);
	assert_not_proved(w, "0 1");
	node_roster_alone(&node[1]);
	travel(&w, &s);
	assert_proved(w, "0 1");
}

static void walk_passes_a_node_that_knows_neither_port_nor_frontend(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	publish(&node[2], 0, 0);
	memset(node[2].tables.index, 0, NODE_INDEX_BUCKETS * sizeof(*node[2].tables.index));
	node_via(&node[2], VIA_VTEP + 1, NODE_VTEP(1), NODE_VTEP(1));
	open_at(3, 2, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up 3/up 1/found 3/redirect");
}

/* Node 1 stands still, and node 3 has joined since: it gets no answers to its probes. */
static void finder_delivers_at_once_if_the_origin_is_silent(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	node_roster(&node[3], (const uint8_t[NODES]){[1] = LB_NODE_SILENT});
	open_at(3, 2, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up 3/up");
}

static void walk_asks_more_tasks_than_one_batch(void **state)
{
	enum { LAST = LB_TASKS_MAX - 1 };
	const struct packet_spec s = segment(STEP_UP);
	struct lb_task *tasks = node[2].tables.tasks;
	struct way w;

	(void)state;
	for (uint32_t id = NODE_TASKS + 1; id <= LAST; id++) {
		tasks[id] = (struct lb_task){.addr_be = BE32(IP4(10, 200, 0, 0) + id), .ifindex = id, .netns = 1};
		tasks[id - 1].next = (uint16_t)id;
	}
	kernels_open(&kernels[2], IP4(10, 200, 0, 0) + LAST, CLIENT_PORT, LB_SOCKET_ESTABLISHED);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up 1/found 2/redirect");
	assert_int_equal(w.verdict.task, LAST);
}

static void entry_nodes_kernel_resets_if_no_task_is_left(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	node[1].tables.tasks[1].addr_be = 0;
	travel(&w, &s);
	assert_way(w, "0 1 2/up 3/up 0/up 1/up 0/unknown", LB_PASS, LB_REASON_SEARCH_UNKNOWN);
	assert_int_equal(w.verdict.strip, 50);
}

/* RFC 9293 section 3.5.2: a reset is never answered. */
static void unknown_reset_is_dropped(void **state)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_RST);
	struct way w;

	(void)state;
	steer(&s, STEP_UP);
	travel(&w, &s);
	assert_way(w, "0 1 2/up 3/up 0/up 1/up", LB_DROP, LB_REASON_SEARCH_UNKNOWN);
}

static void ack_of_a_syn_cookie_opens_its_flow_after_one_walk(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up 3/up 0/up 1/up");
	assert_verdict(task_sends(1, 1, TCP_ACK), LB_REPLY_TUNNEL, LB_REASON_REPLY_TUNNEL);
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
	assert_verdict(task_sends(1, 1, TCP_RST), LB_DROP, LB_REASON_RESET_WITHHELD);
}

/* Task 1.1 has a flow left from an earlier connection of that name. */
static void reset_without_ack_is_withheld_and_the_next_packet_searches(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	open_at(1, 1, &s);
	open_at(2, 2, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
	assert_verdict(task_sends(1, 1, TCP_RST), LB_DROP, LB_REASON_RESET_WITHHELD);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up 1/found 2/redirect");
	assert_verdict(task_sends(1, 1, TCP_RST), LB_DROP, LB_REASON_RESET_WITHHELD);
}

static void withheld_reset_passes_after_the_next_walk(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	open_at(1, 1, &s);
	assert_verdict(task_sends(1, 1, TCP_RST), LB_DROP, LB_REASON_RESET_WITHHELD);
	travel(&w, &s);
	assert_proved(w, "0 1 2/up 3/up 0/up 1/up");
	assert_verdict(task_sends(1, 1, TCP_RST), LB_DROP, LB_REASON_RESET_WITHHELD); /* one for each proof */
}

static void proof_lasts_for_two_ticks(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	for (uint32_t ticks = 2; ticks <= 3; ticks++) {
		forget_flows_and_redirects();
		travel(&w, &s);
		node[1].env.ticks += ticks;
		assert_int_equal(task_sends(1, 1, TCP_RST).reason, ticks == 2 ? LB_REASON_REPLY_TUNNEL : LB_REASON_RESET_WITHHELD);
	}
}

static void refusal_with_ack_passes_at_once(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_SYN);

	(void)state;
	open_at(1, 1, &s);
	assert_verdict(task_sends(1, 1, TCP_RST | TCP_ACK), LB_REPLY_TUNNEL, LB_REASON_REPLY_TUNNEL);
}

static void flood_from_one_address_stalls_no_other_client(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct packet_spec stray = request(NODE_ADDR(0), TCP_RST);
	uint32_t walks = 0;
	struct way w;

	(void)state;
	stray.saddr = CLIENT + 1;
	steer(&stray, STEP_UP);
	do {
		assert_true(walks++ <= 125000 / NODE_TASKS);
		travel(&w, &stray);
	} while (w.verdict.reason == LB_REASON_SEARCH_UNKNOWN);
	assert_way(w, "0 1 2/up", LB_DROP, LB_REASON_DROP_SEARCH_BUDGET);
	open_at(3, 2, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up 3/up 1/found 3/redirect");
	for (unsigned int i = 0; i < NODES; i++) /* a redirect needs no budget */
		node[i].env.budget.total = INT64_MAX;
	travel(&w, &s);
	assert_way_to_task(w, "0 1 3/redirect");
}

enum { VIEWS = 3 }; /* generations 1 to 3 */

/* Every way in which four nodes can own three generations, with each node knowing any of them as its newest. */
static void connection_is_found_whatever_rings_the_nodes_know(void **state)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	unsigned int owner[VIEWS + 1] = {0};
	struct way w;

	(void)state;
	for (unsigned int code = 0; code < NODES * NODES * NODES; code++) {
		for (unsigned int g = 1, rest = code; g <= VIEWS; g++, rest /= NODES) {
			owner[g] = rest % NODES;
			rings(g, g - 1, BACKEND(owner[g], g));
		}
		for (unsigned int i = 0; i < VIEWS * VIEWS * VIEWS * VIEWS * VIEWS; i++) {
			const uint32_t opened = 1 + i % VIEWS;

			for (unsigned int n = 0, rest = i / VIEWS; n < NODES; n++, rest /= VIEWS)
				publish(&node[n], 1 + rest % VIEWS, 0);
			forget_flows_and_redirects();
			open_at(owner[opened], opened, &s);
			s.id++;
			travel(&w, &s);
			assert_delivered(&w.packet, &s, owner[opened], opened, WEB_TARGET);
		}
	}
}

#define WALK_TEST(name) cmocka_unit_test_setup_teardown(name, start_without_hints, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    WALK_TEST(walk_finds_any_task_in_either_direction),
	    WALK_TEST(retransmissions_walk_in_both_directions),
	    WALK_TEST(full_walk_lets_the_owner_reset),
	    WALK_TEST(proof_needs_the_digest_and_the_count),
	    WALK_TEST(witness_with_another_roster_voids_the_proof),
	    WALK_TEST(origin_with_an_old_roster_does_not_prove),
	    WALK_TEST(silent_node_is_skipped_and_blocks_the_proof),
	    WALK_TEST(silent_node_that_is_marked_down_is_no_witness),
	    WALK_TEST(node_that_is_marked_down_but_answers_is_asked),
	    WALK_TEST(node_without_a_roster_drops_the_packet),
	    WALK_TEST(node_that_hears_no_witness_does_not_prove),
	    WALK_TEST(walk_passes_a_node_that_knows_neither_port_nor_frontend),
	    WALK_TEST(finder_delivers_at_once_if_the_origin_is_silent),
	    WALK_TEST(walk_asks_more_tasks_than_one_batch),
	    WALK_TEST(entry_nodes_kernel_resets_if_no_task_is_left),
	    WALK_TEST(unknown_reset_is_dropped),
	    WALK_TEST(ack_of_a_syn_cookie_opens_its_flow_after_one_walk),
	    WALK_TEST(reset_without_ack_is_withheld_and_the_next_packet_searches),
	    WALK_TEST(withheld_reset_passes_after_the_next_walk),
	    WALK_TEST(proof_lasts_for_two_ticks),
	    WALK_TEST(refusal_with_ack_passes_at_once),
	    WALK_TEST(flood_from_one_address_stalls_no_other_client),
	    WALK_TEST(connection_is_found_whatever_rings_the_nodes_know),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A search up to its walk (lb_search.h, lb_hop.h, lb_redirect.h, lb_ask.h): hints, redirects, sockets, and the
 * bytes of each step. The expected headers are written from the table in lb_types.h. Node n's VTEP is 0a09000a
 * plus n, and the VNI is 001000.
 */
#include "tests/unit/lbtables/four_nodes.h"

static void hint_found_and_redirect_have_their_format(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	rings(2, 1, BACKEND(2, 3));
	rings(3, 2, BACKEND(1, 1));
	open_at(2, 3, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/32 1/found 2/redirect");
	assert_string_equal(w.header[0], "08000000 00100000 020000ff0101 0a100a09000a");
	assert_string_equal(w.header[1], "080a0900 0010000b 020000ff0203 0e0c0a09000a");
	assert_string_equal(w.header[2], "080a0900 0010000c 0a8200000003 120c0a09000a");
	assert_string_equal(w.header[3], "080a0900 0010000b 0a8100000003 12ff0a09000a");
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/redirect");
	assert_string_equal(w.header[1], "080a0900 0010000b 0a8100000003 12000a09000a");
	assert_delivered(&w.packet, &s, 2, 3, WEB_TARGET);
}

static void keep_has_its_format(void **state)
{
	const struct packet_spec s = query(NODE_ADDR(0));
	struct way w;

	(void)state;
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/32 3/321 1/keep");
	assert_string_equal(w.header[3], "080a0900 0010000b 020000ff0101 0eff0a09000a");
	assert_delivered(&w.packet, &s, 1, 1, DNS_TARGET);
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
}

static void walk_and_unknown_have_their_format(void **state)
{
	struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/32 3/321 1/walk 2/up 3/up 0/up 1/up");
	w.header[3][22] = 0; /* WALK has no word, and its count means nothing */
	assert_string_equal(w.header[3], "080a0900 0010000b 0a83");
	assert_string_equal(w.header[4], "080a0900 0010000b 0a8451de000f 12000a09000a");
	assert_string_equal(w.header[7], "080a0900 0010000b 0a8451de000f 12030a09000a");

	forget_flows_and_redirects();
	mark(3, LB_NODE_DOWN);
	rings(4, 0, BACKEND(1, 1));
	node_ring1(&node[1], 4, 0, BACKEND(2, 1));
	node_ring1(&node[2], 4, 0, BACKEND(2, 1));
	steer(&s, STEP_DOWN);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/1 1/walk 0/down 3/down* 2/down 1/down 2/unknown");
	assert_string_equal(w.header[4], "080a0900 0010000b 0ac551de0007 12010a09000a");
	assert_string_equal(w.header[5], "080a0900 0010000b 0a8551de0007 12010a09000a");
	assert_string_equal(w.header[7], "080a0900 0010000b 0a8651de0007 12020a09000a");
}

static void entry_node_reports_a_narrow_hop_to_the_client(void **state)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct packet sent;
	struct way w;

	(void)state;
	open_at(2, 1, &s);
	node_backend_mtu(&node[1], BACKEND(2, 1), 1200);
	s.fragment = FRAG_DF;
	s.payload = 1200 - 40 + 1;
	travel(&w, &s);
	assert_way(w, "0 1 0/big", LB_ICMP, LB_REASON_ICMP_TOO_BIG);
	assert_string_equal(w.header[1], "080a0900 0010000b 0a87000004b0 120c0a09000a");
	packet_build(&sent, &s);
	assert_int_equal(get32(packet_at(&w.packet, 26)), NODE_ADDR(0));
	assert_int_equal(get32(packet_at(&w.packet, 30)), CLIENT);
	assert_int_equal(get16(packet_at(&w.packet, 34)), 0x0304);
	assert_int_equal(get16(packet_at(&w.packet, 40)), 1200);
	assert_memory_equal(packet_at(&w.packet, 42), packet_at(&sent, 14), 28);
	s.payload--;
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/32 1/found 2/redirect");
}

static void probe_is_answered_and_the_answer_is_noted(void **state)
{
	const struct packet_spec s = {.saddr = NODE_VTEP(3), .daddr = NODE_VTEP(1)};
	struct search_spec probe = {NODE_VTEP(3), NODE_VTEP(1), .entry = NODE_VTEP(3), .step = STEP_PROBE};
	struct way w;

	(void)state;
	travel_from(&w, &s, &probe);
	assert_way(w, "1 3/answer", LB_DROP, LB_REASON_TUNNEL_PROBE);
	assert_string_equal(w.header[0], "08000000 00100000 0a8900000000 12000a09000b");
	for (unsigned int i = 0; i < NODES * NODES; i++)
		assert_int_equal(node_roster_entry(&node[i / NODES], i % NODES)->heard, i == 3 * NODES + 1);
	mark(3, NODE_ABSENT);
	travel_from(&w, &s, &probe);
	assert_way(w, "1", LB_DROP, LB_REASON_DROP_UNKNOWN_NODE);
}

static void answers_about_claims_are_noted_in_their_batch(void **state)
{
	const struct packet_spec s = {.saddr = NODE_VTEP(3), .daddr = NODE_VTEP(1)};
	uint64_t *noted = lb_answers_word(node[3].tables.backends, 7);
	struct way w;

	(void)state;
	node[1].tables.tasks[1].drains = true;
	node[1].tables.tasks[2].claimed = true;
	node[1].tables.tasks[3].claimed = true;
	node[1].tables.tasks[3].drains = true;
	*noted = 7;
	/* Node 1 has no task 0, and batch 3 has the same word. */
	for (uint32_t task = 0; task <= 4; task++) {
		const struct search_spec query = {NODE_VTEP(3),
						  NODE_VTEP(1),
						  TASK_ADDR(1, task),
						  NODE_VTEP(3),
						  .word = (task + 12) % 16 << 16 | (task < 4 ? 7 : 3),
						  .step = STEP_PROBE};

		travel_from(&w, &s, &query);
		assert_int_equal(w.verdict.reason, LB_REASON_TUNNEL_PROBE);
	}
	assert_int_equal(*noted, 0x8000c000f0000007);
}

/* Release 6699dbd writes 0e, the generations asked and the entry node, and leaves VXLAN's reserved bytes 0. */
static void hint_of_6699dbd_is_delivered_without_a_return(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	const struct search_spec hint = {NODE_VTEP(1), NODE_VTEP(2), .entry = NODE_VTEP(0), .word = BACKEND(2, 1), .asked = 0x0c};
	struct way w;

	(void)state;
	open_at(3, 1, &s);
	travel_from(&w, &s, &hint);
	assert_way_to_task(w, "2 3/321");
	assert_string_equal(w.header[0], "08000000 00100000 020000ff0301 0e0e0a09000a");
	assert_int_equal(task_sends(3, 1, TCP_ACK).vtep_be, BE32(NODE_VTEP(0)));
}

/* The newest owner may be of that release, and drop any other step. If it is not, it walks. */
static void search_of_6699dbd_ends_with_keep(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	const struct search_spec hint = {NODE_VTEP(2), NODE_VTEP(3), .entry = NODE_VTEP(0), .word = BACKEND(3, 1), .asked = 0x0e};
	struct way w;

	(void)state;
	open_at(2, 3, &s);
	travel_from(&w, &s, &hint);
	assert_way_to_task(w, "3 1/keep 2/up 1/found 2/redirect");
	assert_string_equal(w.header[0], "08000000 00100000 020000ff0101 0eff0a09000a");
}

static void syn_goes_to_the_newest_owner(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_SYN);
	struct way w;

	(void)state;
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
	assert_delivered(&w.packet, &s, 1, 1, WEB_TARGET);
}

/* The entry node has not heard yet that the task drains. */
static void syn_for_a_draining_task_is_handed_on(void **state)
{
	const struct packet_spec syn = request(NODE_ADDR(0), TCP_SYN), ack = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	publish(&node[0], 2, 0);
	open_at(2, 1, &syn);
	node[2].tables.tasks[1].drains = true;
	travel(&w, &syn); /* a retransmission stays */
	assert_way_to_task(w, "0 2");
	task_sends(2, 1, TCP_RST | TCP_ACK);
	travel(&w, &syn);
	assert_way_to_task(w, "0 2 1/keep");
	travel(&w, &ack); /* the closed flow must not take it for a late packet */
	assert_way_to_task(w, "0 2 1/32 2/found 1/redirect");
	forget_flows_and_redirects();
	publish(&node[2], 2, 0); /* no other owner is left */
	travel(&w, &syn);
	assert_way_to_task(w, "0 2");
}

static void syn_leaves_a_draining_task_that_has_ignored_it(void **state)
{
	const struct packet_spec syn = request(NODE_ADDR(0), TCP_SYN);
	struct way w;

	(void)state;
	publish(&node[0], 2, 0);
	for (int answered = 0; answered < 2; answered++) {
		forget_flows_and_redirects();
		node[2].tables.tasks[1].drains = false;
		open_at(2, 1, &syn);
		if (answered)
			task_sends(2, 1, TCP_SYN | TCP_ACK);
		node[2].env.ticks += LB_RECENT_TICKS + 1;
		travel(&w, &syn);
		assert_way_to_task(w, "0 2");
		node[2].tables.tasks[1].drains = true;
		travel(&w, &syn);
		assert_way_to_task(w, answered ? "0 2" : "0 2 1/keep");
	}
}

static bool udp_closed;

static bool udp_is_closed(void *context, const struct lb_task *task)
{
	(void)context, (void)task;
	return udp_closed;
}

static void udp_leaves_a_draining_task_that_has_closed_its_socket(void **state)
{
	const struct packet_spec s = query(NODE_ADDR(0));
	const struct search_spec keep = {NODE_VTEP(1), NODE_VTEP(2), .entry = NODE_VTEP(0), .word = BACKEND(2, 1), .asked = 0xff};
	struct lb_task *task = &node[2].tables.tasks[1];
	struct way w;

	(void)state;
	travel_from(&w, &s, &keep);
	assert_delivered(&w.packet, &s, 2, 1, DNS_TARGET);
	node[2].env.udp_is_closed = udp_is_closed;
	task->netns = 1;
	for (int step = 0; step < 3; step++) { /* closed alone; draining alone; both */
		udp_closed = step != 1;
		task->drains = step != 0;
		travel(&w, &s);
		assert_delivered(&w.packet, &s, step < 2 ? 2 : 1, 1, DNS_TARGET);
	}
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
}

/* Each node has heard only that its own task drains. */
static void syn_is_handed_on_at_most_twice(void **state)
{
	const struct packet_spec syn = request(NODE_ADDR(0), TCP_SYN);
	struct way w;

	(void)state;
	for (unsigned int i = 1; i < NODES; i++) {
		node_ring1(&node[i], 3, 0, BACKEND(i % 3 + 1, 1));
		node[i].tables.tasks[1].drains = true;
	}
	travel(&w, &syn);
	assert_way_to_task(w, "0 1 2/keep 3/keep");
}

static void reply_returns_through_the_entry_node_after_a_search(void **state)
{
	const struct packet_spec r = answer(3, 1, false);
	struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	for (s.tos = 0; s.tos < 4; s.tos++) { /* RFC 6040: each hop keeps the mark */
		forget_flows_and_redirects();
		open_at(3, 1, &s);
		travel(&w, &s);
		assert_way_to_task(w, "0 1 2/32 3/321 1/found 3/redirect");
		assert_delivered(&w.packet, &s, 3, 1, WEB_TARGET);
	}
	packet_build(&w.packet, &r);
	assert_verdict(node_from_task(&node[3], &w.packet, TASK_IFINDEX(3, 1)), LB_REPLY_TUNNEL, LB_REASON_REPLY_TUNNEL);
	assert_int_equal(get32(packet_at(&w.packet, 30)), NODE_VTEP(0));
	assert_verdict(node_uplink(&node[0], &w.packet), LB_RETURN, LB_REASON_TUNNEL_RETURN);
	assert_replied(&w.packet, 0, &r, NODE_ADDR(0), WEB);
}

static void icmp_error_searches_and_makes_no_flow(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct packet quoted;
	struct way w;

	(void)state;
	packet_build(&quoted, &(struct packet_spec){NODE_ADDR(0), CLIENT, WEB, .dport = CLIENT_PORT});
	packet_icmp(&w.packet, CLIENT, NODE_ADDR(0), 3, 4, 1400, &quoted, 28);
	go_on(&w, 0);
	assert_verdict(w.verdict, LB_DROP, LB_REASON_DROP_ICMP_NO_FLOW);
	open_at(2, 1, &s);
	packet_icmp(&w.packet, CLIENT, NODE_ADDR(0), 3, 4, 1400, &quoted, 28);
	go_on(&w, 0);
	assert_way_to_task(w, "0 1 2/32 1/found 2/redirect");
	assert_true(icmp_check_valid(packet_at(&w.packet, 14)));
	assert_int_equal(get32(packet_at(&w.packet, 30)), TASK_ADDR(2, 1));
}

static void older_owner_on_the_same_node_costs_no_hop(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	open_at(1, 1, &s);
	for (uint32_t ring = 4; ring <= 5; ring++) { /* by a hint, then by its redirect alone */
		rings(ring, ring == 4 ? 3 : 0, BACKEND(1, 2));
		travel(&w, &s);
		assert_way_to_task(w, "0 1");
		assert_delivered(&w.packet, &s, 1, 1, WEB_TARGET);
	}
}

static void entry_node_is_the_origin_for_its_own_task(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	open_at(2, 1, &s);
	rings(4, 3, BACKEND(0, 1));
	travel(&w, &s);
	assert_way_to_task(w, "0 1/43 2/432 0/found 2/redirect");
	travel(&w, &s);
	assert_way_to_task(w, "0 2/redirect");
}

static void entry_node_searches_if_the_owner_is_down(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	open_at(2, 1, &s);
	node_backend_kind(&node[0], BACKEND(1, 1), LB_BACKEND_DOWN);
	travel(&w, &s);
	assert_way_to_task(w, "0 2/2 0/found 2/redirect");
}

static void hints_skip_dead_owners_and_wait_for_unresolved_ones(void **state)
{
	const struct packet_spec s = query(NODE_ADDR(0));
	struct way w;

	(void)state;
	mark(2, LB_NODE_SILENT); /* it has never answered, so it may be of release 6699dbd */
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/32 3/321 1/keep");
	forget_flows_and_redirects();
	mark(2, LB_NODE_LOST);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 3/31 1/keep");
	forget_flows_and_redirects();
	mark(2, 0);
	node_backend_kind(&node[1], BACKEND(2, 1), LB_BACKEND_UNRESOLVED);
	travel(&w, &s);
	assert_way(w, "0 1", LB_PASS, LB_REASON_ENTRY_UNRESOLVED);
	node_backend_kind(&node[1], BACKEND(2, 1), LB_BACKEND_DOWN);
	node_backend_kind(&node[3], BACKEND(2, 1), LB_BACKEND_DOWN);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 3/31 1/keep");
}

static void wrong_redirect_costs_a_search_and_is_corrected(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	open_at(2, 1, &s);
	travel(&w, &s);
	memset(node[2].tables.flows, 0, FLOW_BUCKETS * sizeof(*node[2].tables.flows));
	open_at(3, 1, &s);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/redirect 1/32 3/321 1/found 3/redirect");
	travel(&w, &s);
	assert_way_to_task(w, "0 1 3/redirect");
}

static void redirect_to_a_silent_node_is_not_followed(void **state)
{
	const struct packet_spec s = segment(STEP_UP);
	struct way w;

	(void)state;
	open_at(2, 1, &s);
	travel(&w, &s);
	rings(4, 0, BACKEND(1, 1));
	mark(2, LB_NODE_LOST);
	travel(&w, &s);
	assert_way(w, "0 1 3/up 0/up 1/up", LB_DROP, LB_REASON_DROP_SEARCH);
}

static void socket_restores_a_lost_flow(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	for (int socket = LB_SOCKET_HANDSHAKE; socket <= LB_SOCKET_CLOSING; socket++) {
		forget_flows_and_redirects();
		kernels[2].count = 0;
		kernels_open(&kernels[2], TASK_ADDR(2, 1), CLIENT_PORT, (enum lb_socket_state)socket);
		assert_verdict(task_sends(2, 1, TCP_ACK), LB_PASS, LB_REASON_REPLY_NO_FLOW);
		travel(&w, &s);
		assert_way_to_task(w, "0 1 2/32 1/found 2/redirect");
		assert_verdict(task_sends(2, 1, TCP_ACK), LB_REPLY_TUNNEL, LB_REASON_REPLY_TUNNEL);
	}
}

/* Such a socket may be that of a connection from the same port to another frontend. */
static void socket_with_far_numbers_gets_no_packet_and_voids_the_proof(void **state)
{
	static const struct {
		int32_t seq, ack;
		bool near;
	} cases[] = {
	    {(1 << 22) - 1, 1 - (1 << 22), true},
	    {1 - (1 << 22), (1 << 22) - 1, true},
	    {(1 << 22) + 1, 0, false},
	    {-(1 << 22) - 1, 0, false},
	    {0, (1 << 22) + 1, false},
	    {0, -(1 << 22) - 1, false},
	};
	const struct packet_spec s = segment(STEP_UP);
	struct kernel_socket *socket = kernels_open(&kernels[3], TASK_ADDR(3, 2), CLIENT_PORT, LB_SOCKET_ESTABLISHED);
	struct way w;

	(void)state;
	rings(4, 0, BACKEND(1, 1));
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		forget_flows_and_redirects();
		socket->rcv_nxt = PACKET_SEQ + (uint32_t)cases[i].seq;
		socket->snd_una = PACKET_ACK + (uint32_t)cases[i].ack;
		travel(&w, &s);
		if (cases[i].near)
			assert_way_to_task(w, "0 1 2/up 3/up 1/found 3/redirect");
		else
			assert_way(w, "0 1 2/up 3/up 0/up 1/up", LB_DROP, LB_REASON_DROP_SEARCH);
	}
}

static void closed_flow_takes_late_packets_for_two_ticks(void **state)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);
	struct way w;

	(void)state;
	rings(4, 0, BACKEND(1, 1));
	open_at(1, 1, &s);
	open_at(2, 2, &s);
	task_sends(1, 1, TCP_RST | TCP_ACK);
	node[1].env.ticks += 2;
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
	node[1].env.ticks++;
	steer(&s, STEP_UP);
	travel(&w, &s);
	assert_way_to_task(w, "0 1 2/up 1/found 2/redirect");
}

static void socket_reopens_a_flow_that_a_forged_reset_has_closed(void **state)
{
	const struct packet_spec s = request(NODE_ADDR(0), TCP_ACK), reset = request(NODE_ADDR(0), TCP_RST);
	struct way w;

	(void)state;
	open_at(1, 1, &s);
	kernels_open(&kernels[1], TASK_ADDR(1, 1), CLIENT_PORT, LB_SOCKET_ESTABLISHED);
	travel(&w, &reset);
	node[1].env.ticks += 3;
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
	kernels[1].count = 0; /* the flow alone does it now */
	node[1].env.ticks += 3;
	travel(&w, &s);
	assert_way_to_task(w, "0 1");
}

/* Any step and count, with a redirect at each node that leads to the next one: go_on bounds the hops. */
static void every_frame_comes_to_an_end(void **state)
{
	struct way w;

	(void)state;
	for (uint32_t i = 0; i < 2 * 129 * 256; i++) {
		const struct packet_spec s = i % 2 ? query(NODE_ADDR(0)) : request(NODE_ADDR(0), TCP_ACK);
		const uint32_t step = i / 2 % 129, asked = i / 2 / 129, origin = asked % (NODES + 1);
		const struct search_spec frame = {NODE_VTEP(0),
						  NODE_VTEP(2),
						  origin < NODES ? NODE_VTEP(origin) : 0,
						  NODE_VTEP(0),
						  step ? 1 : BACKEND(2, 1),
						  .step = (uint8_t)(step ? 0x7f + step : 0),
						  (uint8_t)asked};
		const uint64_t hash =
		    lb_flow_hash(node[0].tables.config->key, BE32(s.saddr), BE32(s.daddr), BE16(s.sport), BE16(s.dport), s.proto);

		for (unsigned int n = 0; n < NODES; n++) {
			memset(node[n].tables.flows, 0, FLOW_BUCKETS * sizeof(*node[n].tables.flows));
			lb_env_redirects(&node[n].env, (uint32_t)hash)->way[0] =
			    (struct lb_redirect){hash, 1ULL << 32 | BE32(NODE_VTEP((n + 1) % NODES))};
			node[n].env.now_ns += 1000 * 1000;
		}
		travel_from(&w, &s, &frame);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    MESH_TEST(hint_found_and_redirect_have_their_format),
	    MESH_TEST(keep_has_its_format),
	    MESH_TEST(walk_and_unknown_have_their_format),
	    MESH_TEST(entry_node_reports_a_narrow_hop_to_the_client),
	    MESH_TEST(probe_is_answered_and_the_answer_is_noted),
	    MESH_TEST(answers_about_claims_are_noted_in_their_batch),
	    MESH_TEST(hint_of_6699dbd_is_delivered_without_a_return),
	    MESH_TEST(search_of_6699dbd_ends_with_keep),
	    MESH_TEST(syn_goes_to_the_newest_owner),
	    MESH_TEST(syn_for_a_draining_task_is_handed_on),
	    MESH_TEST(syn_leaves_a_draining_task_that_has_ignored_it),
	    MESH_TEST(udp_leaves_a_draining_task_that_has_closed_its_socket),
	    MESH_TEST(syn_is_handed_on_at_most_twice),
	    MESH_TEST(reply_returns_through_the_entry_node_after_a_search),
	    MESH_TEST(icmp_error_searches_and_makes_no_flow),
	    MESH_TEST(older_owner_on_the_same_node_costs_no_hop),
	    MESH_TEST(entry_node_is_the_origin_for_its_own_task),
	    MESH_TEST(entry_node_searches_if_the_owner_is_down),
	    MESH_TEST(hints_skip_dead_owners_and_wait_for_unresolved_ones),
	    MESH_TEST(wrong_redirect_costs_a_search_and_is_corrected),
	    MESH_TEST(redirect_to_a_silent_node_is_not_followed),
	    MESH_TEST(socket_restores_a_lost_flow),
	    MESH_TEST(socket_with_far_numbers_gets_no_packet_and_voids_the_proof),
	    MESH_TEST(closed_flow_takes_late_packets_for_two_ticks),
	    MESH_TEST(socket_reopens_a_flow_that_a_forged_reset_has_closed),
	    MESH_TEST(every_frame_comes_to_an_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

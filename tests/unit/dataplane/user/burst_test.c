// SPDX-License-Identifier: BSD-2-Clause
/* FAIRLEAD_MODE_IN_PROCESS by its public functions: refusals, next hops, fragments, growth. */
#include "tests/unit/dataplane/user/edge.h"

#include "lbtables/lb_types.h"

#define CLIENT         IP4(203, 0, 113, 7)
#define TASK(text, on) SERVER(text, .node = (on))

static const uint8_t neighbour[6] = {2, 0, 0, 0, 0, 0x77}, no_mac[6];
static struct fairlead_worker *worker;
static struct fairlead *lb;
static struct packet packet;

static struct fairlead_frame send_packet(void)
{
	struct fairlead_frame frame = edge_frame(&packet);

	fairlead_burst(worker, &frame, 1);
	return frame;
}

static struct fairlead_frame send_segment(uint32_t client, uint16_t port, uint8_t flags)
{
	packet_build(&packet, &(struct packet_spec){client, EDGE, 40000, port, .tcp_flags = flags});
	return send_packet();
}

static void expect(struct fairlead_frame frame, enum fairlead_verdict verdict, const char *reason, const uint8_t *mac)
{
	assert_string_equal(fairlead_reason_name(frame.reason), reason);
	assert_int_equal(frame.verdict, verdict);
	if (mac) {
		assert_memory_equal(frame.data, mac, 6);
		assert_memory_equal(frame.data + 6, packet_mac_node, 6);
	}
}

static void expect_question(struct fairlead_frame frame, const char *reason, const char *next_hop)
{
	char text[FAIRLEAD_ADDRESS_TEXT_SIZE];

	expect(frame, FAIRLEAD_RESOLVE, reason, no_mac);
	assert_string_equal(fairlead_address_format(&frame.next_hop, text), next_hop);
}

static void publish(const char *name, uint16_t port, const char *options, struct fairlead_backend backend)
{
	WORKS(set_service(lb, name, port, options, &backend, 1));
	WORKS(fairlead_commit(lb));
}

static void test_bad_options(void **state)
{
	const struct fairlead_address own = address("192.0.2.10"), loopback = address("127.0.0.1");
	struct fairlead_options o = {.size = sizeof(o), .mode = FAIRLEAD_MODE_IN_PROCESS};
	const struct fairlead_range range = {address("10.0.0.1"), address("10.0.0.2")};
	struct fairlead *other;

	(void)state;
	FAILS(fairlead_open(&o, &other), EINVAL, "options.addresses: list");
	o.addresses = &loopback;
	o.address_count = 1;
	FAILS(fairlead_open(&o, &other), EINVAL, "options.addresses[0]");
	o.addresses = &own;
	FAILS(fairlead_open(&o, &other), EINVAL, "options.mac");
	o.mac[0] = 2;
	FAILS(fairlead_open(&o, &other), EINVAL, "options.mtu is 0");
	o.mode = FAIRLEAD_MODE_TC;
	FAILS(fairlead_open(&o, &other), EINVAL, "only to FAIRLEAD_MODE_IN_PROCESS");
	FAILS(fairlead_next_hop_set(lb, &range, neighbour), EINVAL, "is no prefix");
	FAILS(edge_route(lb, "::/0", no_mac), EINVAL, "mac: ");
}

static void test_refusals_change_nothing(void **state)
{
	(void)state;
	expect(send_segment(CLIENT, 80, TCP_SYN), FAIRLEAD_PASS, "not_ours", NULL);
	edge_join(lb);
	publish("web", 80, NULL, (struct fairlead_backend)TASK("10.1.0.1", "n1"));
	WORKS(set_service(lb, "web", 80, NULL, &(struct fairlead_backend)SERVER("10.1.0.2", .node = "edge", .interface = "veth0"),
			  1));
	FAILS(fairlead_check(lb), EOPNOTSUPP, "a backend is a namespace on this node");
	FAILS(fairlead_commit(lb), EOPNOTSUPP, "let the kernel forward");
	WORKS(set_service(lb, "own", 81, NULL, &(struct fairlead_backend)SERVER("127.0.0.1", .port = 8081), 1));
	FAILS(fairlead_commit(lb), EOPNOTSUPP, "a server is this node itself");
	WORKS(set_service(lb, "vip", 82, "addresses=192.0.2.80 announce=arp", &(struct fairlead_backend)SERVER("10.2.0.1"), 1));
	FAILS(fairlead_commit(lb), EOPNOTSUPP, "no address is announced");
	expect_question(send_segment(CLIENT, 80, TCP_SYN), "entry_remote", "192.0.2.1");
}

static void test_next_hops(void **state)
{
	struct fairlead_range host;

	(void)state;
	publish("nat", 80, NULL, (struct fairlead_backend)SERVER("10.2.0.1"));
	publish("dr", 81, NULL, (struct fairlead_backend)SERVER("10.2.0.2", .forward = FAIRLEAD_FORWARD_DR));
	publish("six", 82, NULL, (struct fairlead_backend)SERVER("2001:db8:2::1"));
	expect_question(send_segment(CLIENT, 80, TCP_SYN), "server_request", "10.2.0.1");
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	expect(send_segment(CLIENT, 80, TCP_SYN), FAIRLEAD_SEND, "server_request", packet_mac_router);
	expect_question(send_segment(CLIENT, 81, TCP_SYN), "server_request", "10.2.0.2");
	expect_question(send_segment(CLIENT, 82, TCP_SYN), "server_request", "2001:db8:2::1");
	WORKS(edge_route(lb, "10.2.0.0/23", NULL));
	WORKS(edge_route(lb, "10.2.0.2", neighbour));
	WORKS(edge_route(lb, "2001:db8:2::/65", neighbour));
	expect_question(send_segment(CLIENT, 80, TCP_SYN), "server_request", "10.2.0.1");
	expect(send_segment(CLIENT, 81, TCP_SYN), FAIRLEAD_SEND, "server_request", neighbour);
	expect(send_segment(CLIENT, 82, TCP_SYN), FAIRLEAD_SEND, "server_request", neighbour);
	WORKS(fairlead_range_parse("10.2.0.2", &host));
	WORKS(fairlead_next_hop_remove(lb, &host));
	FAILS(fairlead_next_hop_remove(lb, &host), ENOENT, "no next hop");
	expect_question(send_segment(CLIENT, 81, TCP_SYN), "server_request", "10.2.0.2");
}

static void test_access_rate_and_headroom(void **state)
{
	const struct fairlead_backend server = SERVER("10.2.0.1", .forward = FAIRLEAD_FORWARD_GUE);
	const struct fairlead_range allowed = {address("203.0.113.0"), address("203.0.113.255")};
	const struct fairlead_port port = {.size = sizeof(port), .published = 80};
	const struct fairlead_service service = {.size = sizeof(service),
						 .name = "web",
						 .ports = &port,
						 .port_count = 1,
						 .backends = &server,
						 .backend_count = 1,
						 .options = "rate=1",
						 .allow = &allowed,
						 .allow_count = 1};
	struct fairlead_frame frame;

	(void)state;
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	WORKS(fairlead_service_set(lb, &service));
	WORKS(fairlead_commit(lb));
	expect(send_segment(IP4(198, 18, 0, 1), 80, TCP_SYN), FAIRLEAD_DROP, "drop_access", NULL);
	for (uint16_t i = 0; i < 1000 && !edge_counted(lb, "drop_rate"); i++) {
		packet_build(&packet, &(struct packet_spec){CLIENT, EDGE, (uint16_t)(1024 + i), 80, .tcp_flags = TCP_SYN});
		frame = send_packet();
		assert_true(i || frame.verdict == FAIRLEAD_SEND);
	}
	assert_int_equal(edge_counted(lb, "drop_rate"), 1);
	packet_build(&packet, &(struct packet_spec){CLIENT + 1, EDGE, 40000, 80, .tcp_flags = TCP_SYN});
	frame = edge_frame(&packet);
	frame.headroom = 31;
	fairlead_burst(worker, &frame, 1);
	expect(frame, FAIRLEAD_DROP, "drop_headroom", NULL);
	assert_int_equal(edge_counted(lb, "drop_headroom"), 1);
}

static void test_split(void **state)
{
	static struct packet whole, second;
	struct fairlead_frame pieces[2];

	(void)state;
	edge_join(lb);
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	publish("web", 80, NULL, (struct fairlead_backend)TASK("10.1.0.1", "n1"));
	packet_build(&packet, &(struct packet_spec){CLIENT, EDGE, 40000, 80, .id = 9, .payload = 1460, .tcp_flags = TCP_ACK});
	whole = packet;
	pieces[0] = send_packet();
	expect(pieces[0], FAIRLEAD_SPLIT, "entry_cut", NULL);
	pieces[1] = (struct fairlead_frame){.data = second.bytes + PACKET_HEAD, .length = 40, .headroom = PACKET_HEAD};
	FAILS(fairlead_split(&pieces[0], &pieces[1]), ENOBUFS, "90 bytes");
	pieces[1].length = pieces[0].length;
	WORKS(fairlead_split(&pieces[0], &pieces[1]));
	FAILS(fairlead_split(&pieces[0], &pieces[1]), EINVAL, "needs no split");
	fairlead_burst(worker, pieces, 2);
	for (uint32_t i = 0; i < 2; i++) {
		const uint8_t *ip = pieces[i].data + 64;

		expect(pieces[i], FAIRLEAD_SEND, "entry_remote", packet_mac_router);
		assert_true(ip_check_valid(ip));
		assert_int_equal(get16(ip + 6), i ? 1424 / 8 : FRAG_MF);
		assert_int_equal(l4_length(ip), i ? 56 : 1424);
		assert_int_equal(pieces[i].length, 64U + get16(ip + 2));
		assert_memory_equal(ip + 20, packet_at(&whole, 34 + i * 1424), l4_length(ip));
	}
	packet_build(&packet,
		     &(struct packet_spec){CLIENT, EDGE, 40000, 80, .fragment = FRAG_DF, .payload = 1460, .tcp_flags = TCP_ACK});
	expect(send_packet(), FAIRLEAD_SEND, "icmp_too_big", packet_mac_router);
}

/* n1 tells the entry node that a search has found the connection nowhere. */
static void test_unknown_connection_is_reset(void **state)
{
	static const uint8_t inner_macs[12] = {LB_MAC_PREFIX, LB_STEP_UNKNOWN, 0, 0, 0, 0, LB_MAC_PREFIX_SEARCH, 0, 192, 0, 2, 10};
	struct fairlead_frame frame;

	(void)state;
	edge_join(lb);
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	publish("web", 80, NULL, (struct fairlead_backend)TASK("10.1.0.1", "n1"));
	frame = send_segment(CLIENT, 80, TCP_ACK);
	memcpy(frame.data, packet_mac_node, 6);
	put32(frame.data + 26, IP4(192, 0, 2, 1));
	put32(frame.data + 30, EDGE);
	memcpy(frame.data + 50, inner_macs, sizeof(inner_macs));
	fairlead_burst(worker, &frame, 1);
	expect(frame, FAIRLEAD_SEND, "search_unknown", packet_mac_router);
	assert_int_equal(frame.length, 54);
	assert_int_equal(get32(frame.data + 30), CLIENT);
	assert_true(frame.data[47] == TCP_RST && ip_check_valid(frame.data + 14) && l4_check_valid(frame.data + 14));
}

/* Each round would overflow the table of the round before last. */
static void test_flow_table_grows(void **state)
{
	enum { FLOWS = 1 << 13 };
	static uint16_t ports[FLOWS];
	struct fairlead_counters counters = {.size = sizeof(counters)};
	struct fairlead_trace_result traced = {.size = sizeof(traced)};

	(void)state;
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	publish("web", 80, NULL, (struct fairlead_backend)SERVER("10.2.0.1"));
	for (uint32_t i = 0; i < FLOWS; i++) {
		const struct fairlead_frame frame = send_segment(CLIENT + i, 80, TCP_SYN);

		expect(frame, FAIRLEAD_SEND, "server_request", NULL);
		ports[i] = get16(frame.data + 34);
		if (!(i & (i + 1)))
			WORKS(fairlead_work(lb));
	}
	for (uint32_t i = 0; i < FLOWS; i++)
		assert_int_equal(get16(send_segment(CLIENT + i, 80, TCP_ACK).data + 34), ports[i]);
	fairlead_worker_close(worker);
	WORKS(fairlead_backend_counters(lb, "web", &counters, 1));
	assert_int_equal(counters.connections, FLOWS);
	assert_int_equal(counters.active_connections, FLOWS);
	assert_int_equal(counters.packets, 2 * FLOWS);
	WORKS(fairlead_worker_open(lb, &worker));
	WORKS(fairlead_trace(lb,
			     &(struct fairlead_packet){sizeof(struct fairlead_packet), address("203.0.113.7"),
						       address("192.0.2.10"), 40000, 80, .flags = FAIRLEAD_MID_FLOW},
			     &traced));
	assert_int_equal(traced.decision, FAIRLEAD_DECISION_FORWARD);
}

/* A service that outgrows its entries gets new ones. */
static void test_counters_follow_backends(void **state)
{
	struct fairlead_backend tasks[40];
	struct fairlead_counters counters[2] = {{.size = sizeof(counters[0])}};

	(void)state;
	for (size_t i = 0; i < COUNT(tasks); i++) {
		tasks[i] = (struct fairlead_backend)TASK("10.1.0.1", "n1");
		tasks[i].address.bytes[2] = (uint8_t)i;
	}
	edge_join(lb);
	publish("web", 80, NULL, tasks[0]);
	send_segment(CLIENT, 80, TCP_SYN);
	WORKS(set_service(lb, "web", 80, NULL, tasks, COUNT(tasks)));
	WORKS(fairlead_commit(lb));
	WORKS(fairlead_backend_counters(lb, "web", counters, 2));
	assert_int_equal(counters[0].connections, 1);
	assert_int_equal(counters[1].connections, 0);
}

/* A commit skips the parts that stay as they were. */
static void test_service_leaves_and_returns(void **state)
{
	(void)state;
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	for (int round = 0; round < 2; round++) {
		publish("web", 80, NULL, (struct fairlead_backend)SERVER("10.2.0.1"));
		expect(send_segment(CLIENT + (uint32_t)round, 80, TCP_SYN), FAIRLEAD_SEND, "server_request", packet_mac_router);
		WORKS(fairlead_service_remove(lb, "web"));
		WORKS(fairlead_commit(lb));
		expect(send_segment(CLIENT + 2, 80, TCP_SYN), FAIRLEAD_PASS, "not_ours", NULL);
	}
	publish("six", 80, "addresses=2001:db8:1::10", (struct fairlead_backend)SERVER("10.2.0.1"));
	packet6_build(&packet, IP6(9, 0, 1), IP6(1, 0, 0x10),
		      &(struct packet_spec){.sport = 40000, .dport = 80, .tcp_flags = TCP_SYN});
	expect(send_packet(), FAIRLEAD_SEND, "server_request", packet_mac_router);
}

static int open_edge(void **state);
static int close_edge(void **state);

/* The second handle starts with a small table, and does not list the flows' server. */
static void test_flows_move_to_another_handle(void **state)
{
	enum { FLOWS = 5000 };
	static struct fairlead_flow flows[FLOWS + 100];
	static uint8_t translated[FLOWS][12];
	uint64_t cursor = 0;
	int count = 0;

	FAILS(fairlead_flows_export(lb, &cursor, flows, 1), ENODATA, "commit");
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	publish("web", 80, "scheduler=wlc", (struct fairlead_backend)SERVER("10.2.0.1"));
	for (uint32_t n = 0; n < FLOWS; n++) {
		memcpy(translated[n], send_segment(CLIENT + n, 80, TCP_SYN).data + 26, sizeof(*translated));
		if (n % 32 == 0)
			WORKS(fairlead_work(lb));
	}
	for (int more; (more = fairlead_flows_export(lb, &cursor, flows + count, 100)); count += more)
		WORKS(more);
	assert_int_equal(count, FLOWS);
	close_edge(state);
	open_edge(state);
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	publish("other", 81, NULL, (struct fairlead_backend)SERVER("10.2.0.1"));
	assert_int_equal(fairlead_flows_import(lb, flows, 10, 0), 0);
	publish("web", 80, "scheduler=wlc", (struct fairlead_backend)SERVER("10.2.0.2"));
	FAILS(fairlead_flows_import(lb, flows, FLOWS + 1, 0), EPROTONOSUPPORT, "flows[5000]: has version 0");
	flows[FLOWS].version = FAIRLEAD_FLOW_VERSION;
	FAILS(fairlead_flows_import(lb, flows, FLOWS + 1, 0), EINVAL, "flows[5000]: is damaged");
	assert_string_equal(fairlead_reason_name(send_segment(CLIENT, 80, TCP_ACK).reason), "server_reset");
	for (uint32_t n = 0; n < FLOWS; n += 10)
		assert_int_equal(fairlead_flows_import(lb, flows + n, 10, 0), 10);
	for (uint32_t n = 0; n < FLOWS; n++)
		assert_memory_equal(send_segment(CLIENT + n, 80, TCP_ACK).data + 26, translated[n], sizeof(*translated));
}

static void test_flow_events_reach_the_caller(void **state)
{
	struct fairlead_flow_event events[4] = {{.size = sizeof(events[0])}};
	uint8_t translated[12];

	FAILS(fairlead_flow_events_set(lb, 1), ENODATA, "commit");
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	publish("web", 80, "scheduler=wlc", (struct fairlead_backend)SERVER("10.2.0.1"));
	FAILS(fairlead_flow_events_take(lb, events, 4), ENODATA, "fairlead_flow_events_set");
	WORKS(fairlead_flow_events_set(lb, 1));
	memcpy(translated, send_segment(CLIENT, 80, TCP_SYN).data + 26, sizeof(translated));
	assert_int_equal(fairlead_flow_events_take(lb, events, 4), 1);
	assert_int_equal(events[0].type, FAIRLEAD_FLOW_OPENED);
	assert_string_equal(events[0].service, "web");
	assert_int_equal(get32(events[0].client.bytes), CLIENT);
	assert_memory_equal(events[0].source.bytes, translated, 4);
	assert_memory_equal(events[0].server.bytes, translated + 4, 4);
	assert_int_equal(events[0].source_port, get16(translated + 8));
	assert_int_equal(fairlead_flow_events_take(lb, events, 4), 0);

	for (uint32_t n = 0; n < 70000; n++) {
		send_segment(CLIENT + 1, 80, n % 2 ? TCP_RST : TCP_SYN);
		if (n % 32 == 0)
			WORKS(fairlead_work(lb));
	}
	events[1].size = sizeof(events[1]);
	assert_int_equal(fairlead_flow_events_take(lb, events + 1, 1), 1);
	assert_true(events[1].missed > 0);

	close_edge(state);
	open_edge(state);
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	publish("web", 80, "scheduler=wlc", (struct fairlead_backend)SERVER("10.2.0.1"));
	assert_int_equal(fairlead_flows_import(lb, &events[0].flow, 1, 0), 1);
	assert_memory_equal(send_segment(CLIENT, 80, TCP_ACK).data + 26, translated, sizeof(translated));
}

static int open_edge(void **state)
{
	(void)state;
	lb = edge_open(256);
	return fairlead_worker_open(lb, &worker);
}

static int close_edge(void **state)
{
	(void)state;
	fairlead_worker_close(worker);
	fairlead_close(lb);
	return 0;
}

int main(void)
{
#define EDGE_TEST(test) cmocka_unit_test_setup_teardown(test, open_edge, close_edge)
	const struct CMUnitTest tests[] = {EDGE_TEST(test_bad_options),
					   EDGE_TEST(test_refusals_change_nothing),
					   EDGE_TEST(test_next_hops),
					   EDGE_TEST(test_access_rate_and_headroom),
					   EDGE_TEST(test_split),
					   EDGE_TEST(test_flow_events_reach_the_caller),
					   EDGE_TEST(test_flows_move_to_another_handle),
					   EDGE_TEST(test_flow_table_grows),
					   EDGE_TEST(test_counters_follow_backends),
					   EDGE_TEST(test_service_leaves_and_returns),
					   EDGE_TEST(test_unknown_connection_is_reset)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

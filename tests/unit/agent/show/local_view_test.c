/* SPDX-License-Identifier: BSD-2-Clause */
/* The words that `fairlead` takes for this node's data plane, and a packet's way through the tables. */
#include "dataplane/version.h"
#include "tests/unit/agent/show/view.h"

#include "agent/show/trace.h"

static void words(void **state)
{
	static const struct {
		const char *words, *why;
	} cases[] = {
	    {"", "unknown command: "},
	    {"nonsense", "unknown command: nonsense"},
	    {"counters backends", "accepts no arguments"},
	    {"names a b", "requires at most 1 argument"},
	    {"flows --limit x", "invalid argument \"x\" for \"--limit\" flag: it needs a number"},
	    {"flows --limit -1", "it needs a number"},
	    {"trace --size 65001", "it needs a number up to 65000"},
	    {"watch --one-in 3", "it needs a power of two up to 1048576"},
	    {"watch --one-in 0", "it needs a power of two up to 1048576"},
	    {"watch --one-in 2097152", "it needs a power of two up to 1048576"},
	    {"trace", "trace needs --src ADDRESS:PORT, not nothing"},
	    {"trace --src 203.0.113.7", "trace needs --src ADDRESS:PORT, not 203.0.113.7"},
	    {"trace --src nowhere:1", "trace needs --src ADDRESS:PORT, not nowhere:1"},
	    {"trace --src :1", "not :1"},
	    {"trace --src 203.0.113.7:0", "not 203.0.113.7:0"},
	    {"trace --src 203.0.113.7:65536", "not 203.0.113.7:65536"},
	    {"trace --src 203.0.113.7:1", "trace needs --dst NODE:PORT or ADDRESS:PORT, not nothing"},
	};

	char longest[300] = "trace --src ";

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		assert_refused(cases[i].words, 2, cases[i].why);
	/* A name of DNS has 255 characters at most. */
	memset(longest + strlen(longest), 'a', 256);
	strcat(longest, ":1");
	assert_refused(longest, 2, "trace needs --src ADDRESS:PORT, not aaa");
	assert_shown("flows --help", "Usage: fairlead flows [OPTIONS] [SERVICE]");
	char version[80];

	snprintf(version, sizeof(version), "fairlead %s\n", build_version);
	assert_shown("--version", version);
}

static void no_data_plane(void **state)
{
	(void)state;
	view.refused = -ENOENT;
	assert_refused("services", 1, "fairlead: no data plane is attached");
}

static void a_new_connection(void **state)
{
	(void)state;
	assert_shown("trace --udp --src 203.0.113.7:40000 --dst host0:9000 --size 100",
		     "packet: udp 203.0.113.7:40000 -> 192.0.2.10:9000, 128 bytes\n"
		     "published port 9000: service one, target port 53, return dsr\n"
		     "access: open to everybody\n"
		     "generation 1: 1 slots, checksum 00000000, slot 0:\n"
		     "task 10.255.1.1 on host1, weight 1, active, VTEP 10.9.0.11\n"
		     "verdict: encapsulate (entry_remote: ");
	assert_shown("trace --udp --src 203.0.113.7:40000 --dst 192.0.2.10:9000",
		     "outer: 10.9.0.10 -> 10.9.0.11, next hop 02:00:00:00:01:01, UDP ");
	assert_shown("trace --udp --src 203.0.113.7:40000 --dst 192.0.2.10:9000",
		     " -> 4789, VNI 4096, inner MAC 02:00:00:ff:01:01\n");
	/* The flow that it would make is not made. */
	assert_int_equal(view.node.tables.flows[0].way[0].key, 0);
}

static void to_a_task_here(void **state)
{
	(void)state;
	node_ring1(&view.node, 2, 1, 0);
	view.node.tables.rings[2].backends = WEB_BACKENDS;
	assert_shown("trace --src 203.0.113.7:40000 --dst 192.0.2.10:8000",
		     "packet: tcp 203.0.113.7:40000 -> 192.0.2.10:8000, 40 bytes, SYN\n");
	assert_shown("trace --src 203.0.113.7:40000 --dst 192.0.2.10:8000",
		     "task 10.255.0.1 on host0, weight 2, active, on this node\nolder generation "
		     "1: 4 slots");
	assert_shown("trace --src 203.0.113.7:40000 --dst 192.0.2.10:8000",
		     "verdict: deliver (entry_local: ");
	assert_shown("trace --src 203.0.113.7:40000 --dst 192.0.2.10:8000",
		     "task 10.255.0.1 port 80, interface 1, MAC 02:00:00:ff:00:01\n");
	assert_shown("trace --mid-flow --src 203.0.113.7:40000 --dst 192.0.2.10:8000",
		     "40 bytes, mid-flow\n");
}

static void to_nobody(void **state)
{
	(void)state;
	assert_shown("trace --src 203.0.113.7:40000 --dst 192.0.2.10:22",
		     "port 22 is not published\nverdict: pass to the kernel (");
	assert_shown("trace --src 203.0.113.7:40000 --dst 192.0.2.99:8000",
		     "192.0.2.99 is not an address of this node, nor a virtual IP\n");
	node_ring1(&view.node, 3, 0, LB_NO_BACKEND & 0xffff);
	view.node.tables.rings[3].size = 0;
	assert_shown("trace --udp --src 203.0.113.7:40000 --dst 192.0.2.10:9000", "; no backend\n");
}

static void a_trace_names_the_rule_that_decides(void **state)
{
	static const struct {
		uint32_t rule;
		const char *words;
	} all[] = {
	    {LB_ACCESS_NO_RULE, "let in, as no rule is about such clients"},
	    {7, "let in by line 7 of this node's access rules"},
	    {LB_ACCESS_SERVICE, "let in, being on the service's list"},
	    {LB_ACCESS_SERVICE | LB_ACCESS_DROP, "kept out, not being on the service's list"},
	    {LB_ACCESS_ELSEWHERE, "not published at 192.0.2.10"},
	    {7 | LB_ACCESS_DROP, "kept out by line 7"},
	};
	static const char trace[] = "trace --src 203.0.113.7:40000 --dst host0:8000";
	struct lb_tables *tables = &view.node.tables;
	struct lb_access *of_port = &tables->access[LB_ACCESS_UNIT],
			 *of_nodes = of_port + LB_ACCESS_UNIT;

	(void)state;
	for (uint32_t i = 0; i < LB_PORTS_MAX; i++)
		tables->ports[i].access = tables->ports[i].ring != 0;
	of_port[0].value = of_nodes[0].value = 1; /* row, for every client */
	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
		of_port[1].value = all[i].rule;
		assert_shown(trace, all[i].words);
	}
	tables->access[0].value = 2;
	assert_shown(trace, "let in, as 203.0.113.7 is a node of this mesh");
}

/* RFC 1071, byte by byte. */
static uint32_t sum_of(const uint8_t *bytes, size_t length)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < length; i++)
		sum += i % 2 ? bytes[i] : bytes[i] * 256U;
	return sum;
}

static void a_trace_begins_with_a_packet_that_is_valid(void **state)
{
	(void)state;
	for (int udp = 0; udp < 2; udp++) {
		const struct trace trace = {.saddr_be = 0x01020304,
					    .daddr_be = 0x05060708,
					    .sport_be = 9,
					    .dport_be = 10,
					    .protocol = udp ? 17 : 6,
					    .payload = 3};
		const uint32_t length = (udp ? 8U : 20U) + 3;
		uint8_t frame[64] = {0};

		assert_int_equal(trace_frame(frame, &trace), 34 + length);
		assert_int_equal(sum_of(frame + 14, 20) % 0xffff, 0);
		assert_int_equal(
		    (sum_of(frame + 26, 8 + length) + trace.protocol + length) % 0xffff, 0);
	}
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, view_set_up, view_tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(words),
	    CASE(no_data_plane),
	    CASE(a_new_connection),
	    CASE(to_a_task_here),
	    CASE(to_nobody),
	    CASE(a_trace_names_the_rule_that_decides),
	    CASE(a_trace_begins_with_a_packet_that_is_valid),
	};

	return cmocka_run_group_tests_name("local_view", tests, NULL, NULL);
}

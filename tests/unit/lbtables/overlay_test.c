/* SPDX-License-Identifier: BSD-2-Clause */
/* What tasks on overlay networks send to each other, and what comes for them out of the tunnel. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/lbtables/outer.h"
#include "tests/unit/lbtables/overlay_bed.h"

static struct node node;
static struct bed bed;


static int setup(void **state)
{
	static const uint32_t ifindex[BED_LINKS] = {RED1, RED2, BLUE1};

	(void)state;
	node_start(&node, 0, 16);
	bed_start(&bed, &node, ifindex);
	return 0;
}
static int teardown(void **state)
{
	(void)state;
	node_stop(&node);
	return 0;
}

/* From one address of 10.0.1.0/24 to another, as a task sends it. */
static struct packet_spec to(uint32_t from, uint32_t where, uint8_t proto)
{
	return (struct packet_spec){.saddr = ON(from),
				    .daddr = ON(where),
				    .sport = 40000,
				    .dport = 80,
				    .proto = proto,
				    .payload = 100,
				    .eth_dst = bed_gateway};
}

static void test_here(void **state)
{
	const struct packet_spec s = to(1, 2, PROTO_TCP);
	struct packet p, before;
	uint8_t mac[6];

	(void)state;
	packet_build(&p, &s);
	before = p;
	const struct lb_verdict v = bed_from_task(&node, &p, RED1);
	assert_verdict(v, LB_DELIVER, LB_REASON_OVERLAY_LOCAL);
	assert_int_equal(v.ifindex, RED2);
	assert_memory_equal(packet_at(&p, 0), bed_mac(mac, RED, 2), 6);
	assert_int_equal(p.length, before.length);
	assert_memory_equal(packet_at(&p, 6), packet_at(&before, 6), p.length - 6);
}

static void test_elsewhere(void **state)
{
	uint8_t mac[6];
	struct outer_expected e = {.saddr = NODE_VTEP(0),
				   .daddr = NODE_VTEP(1),
				   .inner_dst = bed_mac(mac, RED, 3),
				   .inner_src = packet_mac_router,
				   .vni = RED};
	struct packet_spec s = to(1, 3, PROTO_UDP);
	struct packet p, before;

	(void)state;
	for (uint8_t tos = 0; tos < 8; tos++) {
		s.tos = e.inner_tos = tos;
		packet_build(&p, &s);
		before = p;
		e.inner_length = p.length;
		assert_verdict(bed_from_task(&node, &p, RED1), LB_TUNNEL, LB_REASON_OVERLAY_REMOTE);
		assert_null(outer_problem(packet_at(&p, 0), p.length, &e));
		assert_memory_equal(packet_at(&p, 64), packet_at(&before, 14), before.length - 14);
	}
}

/* The same address on another network is another task. */
static void test_networks_apart(void **state)
{
	struct outer_expected e = {.saddr = NODE_VTEP(0), .daddr = NODE_VTEP(1), .vni = BLUE};
	struct packet_spec s = to(1, 2, PROTO_TCP);
	struct packet p;

	(void)state;
	packet_build(&p, &s);
	e.inner_length = p.length;
	assert_verdict(bed_from_task(&node, &p, BLUE1), LB_TUNNEL, LB_REASON_OVERLAY_REMOTE);
	assert_null(outer_problem(packet_at(&p, 0), p.length, &e));
	s = to(1, 3, PROTO_TCP); /* of the red one alone */
	packet_build(&p, &s);
	assert_verdict(bed_from_task(&node, &p, BLUE1), LB_PASS, LB_REASON_OVERLAY_OUT);
}

static void test_left_alone(void **state)
{
	struct packet_spec s = to(2, 3, PROTO_TCP);
	struct packet p, before;

	(void)state;
	packet_build(&p, &s);
	before = p;
	assert_verdict(bed_from_task(&node, &p, RED1), LB_PASS, LB_REASON_OVERLAY_FORGED);
	assert_verdict(bed_from_task(&node, &p, 99), LB_PASS, LB_REASON_NOT_OURS);
	s = to(1, 0, PROTO_TCP);
	s.daddr = CLIENT;
	assert_memory_equal(p.bytes, before.bytes, sizeof(p.bytes));
	packet_build(&p, &s);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_PASS, LB_REASON_OVERLAY_OUT);
	s = to(1, 9, 50); /* a virtual IP has no other protocols than TCP, UDP and ping */
	packet_build(&p, &s);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_PASS, LB_REASON_OVERLAY_OUT);
}

/* It would arrive with this node's address. */
static void test_forged_tunnel(void **state)
{
	struct packet_spec s = to(1, 0, PROTO_UDP);
	struct packet p;

	(void)state;
	s.dport = 4789;
	s.daddr = NODE_VTEP(1);
	packet_build(&p, &s);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_DROP, LB_REASON_DROP_FORGED_TUNNEL);
	s.saddr = TASK_ADDR(0, 1);
	packet_build(&p, &s);
	assert_verdict(node_from_task(&node, &p, TASK_IFINDEX(0, 1)), LB_DROP,
		       LB_REASON_DROP_FORGED_TUNNEL);
	s.daddr = CLIENT;
	packet_build(&p, &s);
	assert_verdict(node_from_task(&node, &p, TASK_IFINDEX(0, 1)), LB_PASS,
		       LB_REASON_REPLY_NO_FLOW);
}

/* As much as the way to its node carries, and no more. */
static void test_too_long(void **state)
{
	static const struct lb_path path = {BE32(NODE_VTEP(1)), 1350};
	struct packet_spec s = to(1, 3, PROTO_UDP);
	struct packet p;

	(void)state;
	node.env.paths = &path;
	node.env.path_count = 1;
	for (int narrow = 0; narrow < 2; narrow++) {
		const uint16_t mtu = narrow ? 1350 : NODE_INNER_MTU;

		node.tables.config->flags = narrow ? LB_CONFIG_PATHS : 0;
		s.payload = (uint16_t)(mtu - 28);
		packet_build(&p, &s);
		assert_verdict(bed_from_task(&node, &p, RED1), LB_TUNNEL, LB_REASON_OVERLAY_REMOTE);
		s.payload++;
		packet_build(&p, &s);
		assert_verdict(bed_from_task(&node, &p, RED1), LB_ICMP, LB_REASON_ICMP_TOO_BIG);
		assert_int_equal(get16(packet_at(&p, 34)), 0x0304);
		assert_int_equal(get16(packet_at(&p, 40)), mtu);
		assert_int_equal(get32(packet_at(&p, 30)), ON(1));
		assert_true(icmp_check_valid(packet_at(&p, 14)));
	}
}

/* RFC 9293 section 3.5.2: the numbers that the peer takes a reset by. */
static void test_reset(void **state)
{
	static const struct {
		uint8_t flags, answer;
		uint32_t sequence, acknowledged;
	} cases[] = {
	    {TCP_SYN, TCP_RST | TCP_ACK, 0, 0x01020304 + 100 + 1},
	    {TCP_FIN, TCP_RST | TCP_ACK, 0, 0x01020304 + 100 + 1},
	    {TCP_ACK | TCP_PSH, TCP_RST, 0x05060708, 0},
	    {TCP_SYN | TCP_ACK, TCP_RST, 0x05060708, 0},
	};
	struct packet_spec s = to(1, 4, PROTO_TCP);
	struct packet p;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const uint8_t *ip = packet_at(&p, 14), *tcp = ip + 20;

		s.tcp_flags = cases[i].flags;
		s.tcp_options = (uint8_t)i;
		packet_build(&p, &s);
		ip = packet_at(&p, 14);
		tcp = ip + 20;
		assert_verdict(bed_from_task(&node, &p, RED1), LB_RESET, LB_REASON_OVERLAY_GONE);
		assert_int_equal(p.length, 54);
		assert_memory_equal(packet_at(&p, 0), packet_mac_router, 6);
		assert_memory_equal(packet_at(&p, 6), bed_gateway, 6);
		assert_int_equal(get32(ip + 12), ON(4));
		assert_int_equal(get32(ip + 16), ON(1));
		assert_int_equal(get16(ip + 2), 40);
		assert_true(ip_check_valid(ip));
		assert_true(l4_check_valid(ip));
		/* What the kernel writes if it has not done so yet: the sum from the header on. */
		assert_int_equal(~sum16(tcp, 20, 0) & 0xffff, get16(tcp + 16));
		assert_int_equal(get16(tcp), 80);
		assert_int_equal(get16(tcp + 2), 40000);
		assert_int_equal(get32(tcp + 4), cases[i].sequence);
		assert_int_equal(get32(tcp + 8), cases[i].acknowledged);
		assert_int_equal(tcp[12], 0x50);
		assert_int_equal(tcp[13], cases[i].answer);
	}
	s.tcp_flags = TCP_RST;
	packet_build(&p, &s);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_DROP, LB_REASON_OVERLAY_GONE);
}

static void ping(struct packet *p, uint32_t from, uint32_t where, uint8_t type, uint16_t fragment)
{
	struct packet_spec s = to(from, where, PROTO_UDP);
	uint8_t *icmp;

	s.fragment = fragment;
	packet_build(p, &s);
	packet_at(p, 14)[9] = PROTO_ICMP;
	ip_check_set(packet_at(p, 14));
	if (fragment & 0x1fff)
		return;
	icmp = packet_at(p, 34);
	icmp[0] = type;
	icmp[1] = 0;
	put16(icmp + 2, 0);
	put16(icmp + 2, ~sum16(icmp, l4_length(packet_at(p, 14)), 0) & 0xffff);
}

static void test_unreachable(void **state)
{
	const struct packet_spec s = to(1, 4, PROTO_UDP);
	struct packet p;

	(void)state;
	packet_build(&p, &s);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_ICMP, LB_REASON_OVERLAY_GONE);
	assert_int_equal(get16(packet_at(&p, 34)), 0x0303);
	assert_int_equal(get32(packet_at(&p, 26)), ON(4));
	ping(&p, 1, 4, 8, 0);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_ICMP, LB_REASON_OVERLAY_GONE);
	assert_int_equal(get16(packet_at(&p, 34)), 0x0301);
	ping(&p, 1, 4, 3, 0); /* RFC 1812 section 4.3.2.7: no error about an error */
	assert_verdict(bed_from_task(&node, &p, RED1), LB_DROP, LB_REASON_OVERLAY_GONE);
	ping(&p, 1, 4, 0, 100);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_DROP, LB_REASON_OVERLAY_GONE);
}

static void test_echo(void **state)
{
	static const uint16_t fragments[] = {0, FRAG_MF, FRAG_MF | 100, 200};
	struct packet p;

	(void)state;
	for (size_t i = 0; i < 4; i++) {
		ping(&p, 1, 9, 8, fragments[i]);
		assert_verdict(bed_from_task(&node, &p, RED1), LB_TURN, LB_REASON_OVERLAY_ECHO);
		assert_int_equal(get32(packet_at(&p, 26)), ON(9));
		assert_int_equal(get32(packet_at(&p, 30)), ON(1));
		assert_true(ip_check_valid(packet_at(&p, 14)));
		assert_memory_equal(packet_at(&p, 0), packet_mac_router, 6);
		if (i < 2) {
			assert_int_equal(packet_at(&p, 34)[0], 0);
			assert_true(icmp_check_valid(packet_at(&p, 14)));
		}
	}
	ping(&p, 1, 9, 13, 0);
	assert_verdict(bed_from_task(&node, &p, RED1), LB_PASS, LB_REASON_OVERLAY_OUT);
}

static void test_arp(void **state)
{
	static const struct {
		uint32_t from, wanted;
		uint8_t action;
	} cases[] = {
	    {ON(1), ON(3), LB_TURN}, {ON(1), ON(200), LB_TURN},
	    {ON(1), ON(1), LB_PASS}, /* announces it (RFC 5227) */
	    {0, ON(1), LB_PASS},     /* looks whether it is free */
	    {ON(2), ON(3), LB_PASS},
	};
	struct packet p;
	uint8_t mac[6];

	(void)state;
	bed_mac(mac, RED, 1);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		packet_arp(&p, mac, cases[i].from, cases[i].wanted);
		assert_int_equal(bed_from_task(&node, &p, RED1).action, cases[i].action);
		if (cases[i].action != LB_TURN)
			continue;
		assert_memory_equal(packet_at(&p, 0), mac, 6);
		assert_int_equal(get16(packet_at(&p, 20)), 2);
		assert_memory_equal(packet_at(&p, 22), bed_gateway, 6);
		assert_int_equal(get32(packet_at(&p, 28)), cases[i].wanted);
		assert_memory_equal(packet_at(&p, 32), mac, 6);
		assert_int_equal(get32(packet_at(&p, 38)), cases[i].from);
	}
}

/* From node 1, or whoever says so, to a task of node 0. */
static void tunnelled(struct packet *p, uint32_t sender, uint32_t vni, uint32_t where, uint8_t tos)
{
	struct packet_spec s = to(3, where, PROTO_TCP);
	const struct tunnel_spec t = {.saddr = sender,
				      .daddr = NODE_VTEP(0),
				      .vni = vni,
				      .tos = tos,
				      .inner_dst = bed_gateway,
				      .inner_src = packet_mac_router};

	s.tos = ECN_ECT0;
	packet_build(p, &s);
	packet_tunnel(p, &t);
}

static void test_arrived(void **state)
{
	struct packet p, before;
	uint8_t mac[6];

	(void)state;
	tunnelled(&p, NODE_VTEP(1), RED, 1, 0);
	before = p;
	const struct lb_verdict v = bed_uplink(&node, &p);
	assert_verdict(v, LB_DELIVER, LB_REASON_OVERLAY_DELIVER);
	assert_int_equal(v.ifindex, RED1);
	assert_int_equal(p.length, before.length - 50);
	assert_memory_equal(packet_at(&p, 0), bed_mac(mac, RED, 1), 6);
	assert_memory_equal(packet_at(&p, 6), packet_at(&before, 56), p.length - 6);
	tunnelled(&p, NODE_VTEP(1), BLUE, 1, 0);
	assert_int_equal(bed_uplink(&node, &p).ifindex, BLUE1);
}

static void test_arrived_for_others(void **state)
{
	struct packet p, before;

	(void)state;
	tunnelled(&p, CLIENT, RED, 1, 0);
	before = p;
	assert_verdict(bed_uplink(&node, &p), LB_PASS, LB_REASON_OVERLAY_STRANGER);
	assert_memory_equal(p.bytes, before.bytes, sizeof(p.bytes));
	tunnelled(&p, NODE_VTEP(1), RED + 5, 1, 0);
	assert_verdict(bed_uplink(&node, &p), LB_PASS, LB_REASON_TUNNEL_NOT_OURS);
	tunnelled(&p, NODE_VTEP(1), RED, 3, 0); /* back to another node, never */
	assert_verdict(bed_uplink(&node, &p), LB_PASS, LB_REASON_TUNNEL_NOT_OURS);
	tunnelled(&p, NODE_VTEP(1), RED, 4, 0);
	assert_verdict(bed_uplink(&node, &p), LB_PASS, LB_REASON_TUNNEL_NOT_OURS);
	tunnelled(&p, NODE_VTEP(1), RED, 1, 0);
	put16(packet_at(&p, 38), 60); /* UDP length */
	assert_verdict(bed_uplink(&node, &p), LB_DROP, LB_REASON_DROP_MALFORMED);
}

/* RFC 6040 section 4.2: a mark set on the way reaches the task. */
static void test_arrived_marked(void **state)
{
	struct packet p;

	(void)state;
	tunnelled(&p, NODE_VTEP(1), RED, 1, ECN_CE);
	assert_verdict(bed_uplink(&node, &p), LB_DELIVER, LB_REASON_OVERLAY_DELIVER);
	assert_int_equal(packet_at(&p, 14)[1], ECN_CE);
	assert_true(ip_check_valid(packet_at(&p, 14)));
	tunnelled(&p, NODE_VTEP(1), RED, 1, ECN_CE);
	packet_at(&p, 64)[1] = ECN_NOT;
	assert_verdict(bed_uplink(&node, &p), LB_DROP, LB_REASON_DROP_ECN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_here),           cmocka_unit_test(test_elsewhere),
	    cmocka_unit_test(test_networks_apart), cmocka_unit_test(test_left_alone),
	    cmocka_unit_test(test_forged_tunnel),  cmocka_unit_test(test_too_long),
	    cmocka_unit_test(test_reset),          cmocka_unit_test(test_unreachable),
	    cmocka_unit_test(test_echo),           cmocka_unit_test(test_arp),
	    cmocka_unit_test(test_arrived),        cmocka_unit_test(test_arrived_for_others),
	    cmocka_unit_test(test_arrived_marked),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}

// SPDX-License-Identifier: BSD-2-Clause
/* Single packets: lb_direct.h, lb_direct_write.h, and the source ports of lb_open.h. */
#include "tests/unit/lbtables/director/cases.h"

static struct outcome send_spec(struct packet *p, const struct packet_spec *s)
{
	packet_build(p, s);
	return bed_send(bed, p, false);
}

/* A client's SYN, 203.0.0.1:40000 to 198.51.100.80:8000, with DSCP 46, ECT(0), DF and TTL 64. */
static void assert_tunnelled(uint8_t forward, const uint8_t *headers, uint32_t length)
{
	static const uint8_t inner[] = {0x45, 0xba, 0, 40, 0x12, 0x34, 0x40, 0, 63, 6, 0x33, 0x5d, 203, 0, 0, 1, 198, 51, 100, 80};
	struct packet_spec s = bed_spec(client(0), TCP_SYN);
	struct packet p;

	s.tos = 0xba;
	s.id = 0x1234;
	s.fragment = FRAG_DF;
	serve(BALANCING_RR, forward, "1");
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_TO_SERVER);
	assert_memory_equal(packet_at(&p, 0), ((uint8_t[]){2, 1, 10, 0, 0, 1, 2, 0, 0, 0, 0, 0x10, 8, 0}), 14);
	assert_memory_equal(packet_at(&p, 14 + length), inner, sizeof(inner));
	/* The ID and the source port are the sender's choice, and the bed has verified the checksum. */
	put16(packet_at(&p, 18), 0);
	put16(packet_at(&p, 24), 0);
	put16(packet_at(&p, 34), 0);
	assert_memory_equal(packet_at(&p, 14), headers, length);
}

/* RFC 2003 section 3.1: TOS and DF are copied, the protocol is 4, and the inner TTL falls by one. */
static void ipip(void **state)
{
	static const uint8_t headers[] = {0x45, 0xba, 0, 60, 0, 0, 0x40, 0, 64, 4, 0, 0, 192, 0, 2, 10, 10, 0, 0, 1};

	(void)state;
	assert_tunnelled(LB_FORWARD_IPIP, headers, sizeof(headers));
}

/* draft-ietf-intarea-gue-09 section 3.1: port 6080; variant 0, no control bit, no extension, protocol 4, no flags. */
static void gue(void **state)
{
	static const uint8_t headers[] = {0x45, 0xba, 0, 72, 0, 0, 0x40, 0,    64, 17, 0, 0, 192, 0, 2, 10,
					  10,   0,    0, 1,  0, 0, 0x17, 0xc0, 0,  52, 0, 0, 0,   4, 0, 0};

	(void)state;
	assert_tunnelled(LB_FORWARD_GUE, headers, sizeof(headers));
}

/* Section 5.11: a flow keeps its source port, and flows differ in it. */
static void gue_ports_spread_flows(void **state)
{
	uint32_t queues = 0;

	(void)state;
	serve(BALANCING_RR, LB_FORWARD_GUE, "1");
	for (uint32_t i = 0; i < 200; i++) {
		const struct packet_spec syn = bed_spec(client(i), TCP_SYN), ack = bed_spec(client(i), TCP_ACK);
		struct packet first, second;

		send_spec(&first, &syn);
		send_spec(&second, &ack);
		assert_int_equal(get16(packet_at(&first, 34)), get16(packet_at(&second, 34)));
		queues |= 1U << get16(packet_at(&first, 34)) % 16;
	}
	assert_int_equal(queues, 0xffff);
}

/* RFC 1191 section 4. */
static void assert_mtu(struct tuple t, uint32_t mtu)
{
	struct packet_spec s = bed_spec(t, TCP_ACK);
	struct outcome o;
	struct packet p;

	s.fragment = FRAG_DF;
	s.payload = (uint16_t)(mtu - 40);
	o = send_spec(&p, &s);
	assert_true(bed_is_forwarded(&o));
	s.payload++;
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_ICMP);
	assert_int_equal(get16(packet_at(&p, 34)), 0x0304);
	assert_int_equal(get16(packet_at(&p, 40)), mtu);
	s.fragment = 0;
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_CUT);
}

/* RFC 2003 section 5.1: the encapsulator keeps the tunnel's MTU as soft state. */
static void a_tunnel_learns_and_forgets_its_path_mtu(void **state)
{
	(void)state;
	for (uint8_t forward = LB_FORWARD_IPIP; forward <= (uint8_t)LB_FORWARD_GUE; forward++) {
		const uint32_t headers = forward == LB_FORWARD_IPIP ? 20 : 32;
		const struct packet_spec s = bed_spec(client(0), TCP_ACK);
		struct packet sent, error;

		serve(BALANCING_RR, forward, "1");
		establish(client(0));
		assert_mtu(client(0), 1500 - headers);
		send_spec(&sent, &s);
		for (uint32_t byte = 0; byte < 2; byte++) { /* another server; an unknown flow */
			*packet_at(&sent, byte ? 14 + headers + 21 : 33) ^= 2;
			packet_icmp(&error, BED_ROUTER, BED_NODE, 3, 4, 900, &sent, headers + 28);
			assert_int_equal(bed_send(bed, &error, false).action, LB_DIRECT_SKIP);
			*packet_at(&sent, byte ? 14 + headers + 21 : 33) ^= 2;
		}
		for (uint16_t mtu = 1300; mtu <= 1400; mtu += 100) {
			packet_icmp(&error, BED_ROUTER, BED_NODE, 3, 4, mtu, &sent, headers + 28);
			assert_int_equal(bed_send(bed, &error, false).reason, LB_REASON_SERVER_PATH_MTU);
		}
		pass(590);
		assert_mtu(client(0), 1300 - headers);
		pass(20);
		assert_mtu(client(0), 1500 - headers);
	}
}

static void translated_packets_must_fit(void **state)
{
	(void)state;
	for (uint8_t forward = LB_FORWARD_FULLNAT; forward <= (uint8_t)LB_FORWARD_NAT; forward++) {
		serve(BALANCING_RR, forward, "1");
		assert_mtu(tuple_reverse(establish(client(0)).tuple), 1500);
		assert_mtu(client(0), 1500);
	}
}

static void what_is_not_forwarded(void **state)
{
	const struct packet_spec syn = bed_spec(client(0), TCP_SYN);
	struct packet_spec s = syn;
	struct packet p;

	(void)state;
	serve(BALANCING_RR, LB_FORWARD_DR, "1");
	s.ttl = 1;
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_ICMP);
	assert_int_equal(*packet_at(&p, 34), 11);
	s = syn;
	s.eth_dst = packet_mac_router; /* flooded by a switch */
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_LEAVE);
	s = syn;
	s.dport++;
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_SKIP);
	s = syn;
	s.daddr++;
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_SKIP);
	s = syn;
	s.fragment = 10;
	s.payload = 64;
	assert_int_equal(send_spec(&p, &s).action, LB_DIRECT_SKIP);
	assert_int_equal(bed_request(bed, client(0), TCP_ACK).action, LB_DIRECT_RESET);
	assert_int_equal(bed_request(bed, client(0), TCP_RST).action, LB_DIRECT_DROP);
	assert_int_equal(bed_audit(bed), 0);
}

/* Both ends ignore a reset with a wrong sequence number. */
static void a_connection_outlives_a_stray_reset(void **state)
{
	(void)state;
	for (int forward = LB_FORWARD_FULLNAT; forward <= LB_FORWARD_GUE; forward++) {
		struct outcome first, later;

		serve(BALANCING_RR, (uint8_t)forward, "11");
		first = establish(client(0));
		bed_request(bed, client(0), TCP_RST);
		bed_request(bed, client(0), TCP_ACK);
		pass(600);
		later = bed_request(bed, client(0), TCP_ACK);
		assert_true(bed_is_forwarded(&later) && later.server == first.server && tuple_equals(later.tuple, first.tuple));
	}
}

/* XDP decides, and tc decides again. */
static void a_syn_with_fin_is_scheduled_once(void **state)
{
	(void)state;
	serve(BALANCING_RR, LB_FORWARD_NAT, "11");
	for (int i = 0; i < 3; i++)
		assert_int_equal(server_of(client(0), TCP_SYN | TCP_FIN), 2);
}

/* A client gives up on a hung server without a packet, and uses its port again while the entry still exists. */
static void a_draining_server_loses_the_syns_that_it_ignored(void **state)
{
	static const uint8_t forwards[] = {LB_FORWARD_FULLNAT, LB_FORWARD_NAT, LB_FORWARD_DR, LB_FORWARD_IPIP};

	(void)state;
	for (size_t i = 0; i < sizeof(forwards); i++) {
		const uint8_t forward = forwards[i];
		struct outcome answered;

		serve(BALANCING_RR, forward, "1");
		assert_int_equal(server_of(client(0), TCP_SYN), 1);
		answered = bed_request(bed, client(1), TCP_SYN);
		if (forward < LB_FORWARD_DR)
			bed_reply(bed, &answered, TCP_SYN | TCP_ACK);
		servers[1].state = LB_SERVER_DRAIN;
		servers[++service.server_count] = bed_server(2, forward, 1);
		apply();
		assert_int_equal(server_of(client(0), TCP_SYN), 1); /* its answer may be on the way */
		pass(10);
		assert_int_equal(server_of(client(0), TCP_SYN), 2);
		assert_int_equal(server_of(client(1), TCP_SYN), forward < LB_FORWARD_DR ? 1 : 2);
	}
}

static void a_flow_that_lost_its_port_gets_one_verdict(void **state)
{
	int action;

	(void)state;
	serve(BALANCING_MH, LB_FORWARD_FULLNAT, "1");
	bed->tables.director.director->shared_count = 1;
	assert_int_equal(server_of(client(0), TCP_SYN), 1);
	pass(10);
	assert_int_equal(server_of(client(1), TCP_SYN), 1);
	servers[1].state = LB_SERVER_DOWN;
	servers[++service.server_count] = bed_server(2, LB_FORWARD_DR, 1);
	apply();
	action = bed_request(bed, client(0), TCP_ACK).action;
	assert_int_equal(bed_request(bed, client(0), TCP_ACK).action, action);
}

/* Behind fullnat's one address the server would mix up the fragments of clients that count alike. */
static void fragments_of_two_clients_get_different_ids(void **state)
{
	struct packet p[2];

	(void)state;
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "1");
	for (uint32_t i = 0; i < 2; i++) {
		struct packet_spec s = bed_spec(client(i * 1000), 0);

		s.id = 7;
		s.fragment = FRAG_MF;
		assert_int_equal(send_spec(&p[i], &s).action, LB_DIRECT_TO_SERVER);
	}
	assert_int_not_equal(get16(packet_at(&p[0], 18)), get16(packet_at(&p[1], 18)));
}

/* Opens and closes connections of new clients until one is refused. Returns how many there were. */
static uint32_t use_up_ports(uint32_t first_client)
{
	for (uint32_t count = 0;; count++) {
		const struct tuple t = client(first_client + count);
		const struct outcome o = bed_request(bed, t, TCP_SYN);

		if (o.action == LB_DIRECT_DROP) {
			assert_int_equal(o.reason, LB_REASON_DROP_SOURCE_PORTS);
			return count;
		}
		bed_reply(bed, &o, TCP_SYN | TCP_ACK);
		bed_request(bed, t, TCP_FIN | TCP_ACK);
		bed_reply(bed, &o, TCP_FIN | TCP_ACK);
	}
}

static void ports_run_out_late_and_rest_a_minute(void **state)
{
	(void)state;
	bed_close(bed);
	bed = bed_open(1 << 14, 1);
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "1");
	assert_in_range(use_up_ports(0), 31744 * 80 / 100, 31744);
	bed->env.now_ns += 66 * BED_SECOND;
	assert_in_range(use_up_ports(100000), 0, 31744 * 15 / 100);
	assert_int_equal(server_of(client(0), TCP_SYN), 1);
	bed->env.now_ns += 4 * BED_SECOND;
	assert_in_range(use_up_ports(200000), 31744 * 65 / 100, 31744);
}

/* The connections of a minute fill the table so far that some find both groups full. */
static void ports_rest_in_a_crowded_table(void **state)
{
	enum { RATE = 55, SECONDS = 1200 };
	static uint64_t closed_ns[65536];

	(void)state;
	bed_close(bed);
	bed = bed_open(1024, 1);
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "1");
	for (uint32_t i = 0; i < RATE * SECONDS; i++) {
		const struct outcome o = establish(client(i));
		uint64_t *closed = &closed_ns[o.tuple.sport];

		assert_true(!*closed || bed->env.now_ns - *closed >= 66 * BED_SECOND);
		bed_reply(bed, &o, TCP_FIN | TCP_ACK);
		bed_request(bed, client(i), TCP_FIN | TCP_ACK);
		*closed = bed->env.now_ns;
		bed->env.now_ns += BED_SECOND / RATE;
		if (i % (4 * RATE) == 0)
			bed_sweep(bed);
	}
}

static void a_flood_of_syns_evicts_no_open_connection(void **state)
{
	struct outcome open[100];
	uint32_t admitted = 0;

	(void)state;
	bed_close(bed);
	bed = bed_open(64, 1);
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "111");
	for (uint32_t i = 0; i < 100; i++)
		open[i] = establish(client(i));
	for (uint32_t i = 0; i < 20000; i++) {
		bed->env.now_ns += BED_SECOND / 500;
		admitted += server_of(client(1000 + i), TCP_SYN) != 0;
	}
	assert_in_range(admitted, 19000, 20000);
	for (uint32_t i = 0; i < 100; i++) {
		assert_true(tuple_equals(bed_reply(bed, &open[i], TCP_ACK).tuple, tuple_reverse(client(i))));
		assert_true(tuple_equals(bed_request(bed, client(i), TCP_ACK).tuple, open[i].tuple));
	}
}

static void a_syn_that_finds_no_room_leaves_no_entry(void **state)
{
	uint32_t admitted = 0;

	(void)state;
	bed_close(bed);
	bed = bed_open(32, 1);
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "111");
	for (uint32_t i = 0; i < 1000; i++) {
		if (server_of(client(i), TCP_SYN)) {
			establish(client(i));
			admitted++;
		}
		assert_int_equal(bed_audit(bed), 2 * admitted);
	}
	assert_in_range(admitted, 100, 128);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(ipip),
	    CASE(gue),
	    CASE(gue_ports_spread_flows),
	    CASE(a_tunnel_learns_and_forgets_its_path_mtu),
	    CASE(translated_packets_must_fit),
	    CASE(what_is_not_forwarded),
	    CASE(a_connection_outlives_a_stray_reset),
	    CASE(a_syn_with_fin_is_scheduled_once),
	    CASE(a_draining_server_loses_the_syns_that_it_ignored),
	    CASE(a_flow_that_lost_its_port_gets_one_verdict),
	    CASE(fragments_of_two_clients_get_different_ids),
	    CASE(ports_run_out_late_and_rest_a_minute),
	    CASE(ports_rest_in_a_crowded_table),
	    CASE(a_flood_of_syns_evicts_no_open_connection),
	    CASE(a_syn_that_finds_no_room_leaves_no_entry),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

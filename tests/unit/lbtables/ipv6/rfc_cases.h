/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_IPV6_RFC_CASES_H
#define FL_TESTS_UNIT_LBTABLES_IPV6_RFC_CASES_H
/*
 * Packets written down from the RFCs, and the bytes that must come out. The host build, tc and XDP run the same cases.
 * A case that sends a frame and expects none relies on the next expect(), or on the teardown's wire_silent().
 */
#include "tests/unit/lbtables/ipv6/exchange.h"

enum { IPV6_MTU_MIN = 1280, FRAGMENT_ID = 0x1234abcd };

/* RFC 8200 section 3, RFC 7915 sections 4.1 and 5.1: the class stays, and the label does unless the packet is translated. */
static void test_requests_and_replies(void **state)
{
	(void)state;
	for (uint32_t entry = 0; entry < 2; entry++)
		FOR_BOTH_TASKS (service)
			FOR_BOTH_PROTOCOLS (proto) {
				struct talk t = open_talk(service, proto, entry);

				t.spec.tos = 0xb8 | ECN_ECT0;
				t.spec.id = 0xbeef;
				t.spec.ttl = 255;
				t.spec.payload = 1001;
				assert_request_passes(&t);
				assert_reply_passes(&t);
			}
}

static void test_transit(void **state)
{
	(void)state;
	FOR_BOTH_PROTOCOLS (proto) {
		struct talk t = new_talk(REMOTE, proto);

		t.frontend = VIP6;
		t.spec.tos = 0x28 | ECN_ECT1;
		send_frame(OUTSIDE, client_request(&t));
		expect_tunnelled(client_request(&t), false);
		send_frame(OUTSIDE, from_node1(client_reply(&t), 0, ECN_ECT1));
		expect(OUTSIDE, client_reply(&t));
		t.frontend = FRONTEND6(1); /* the node neither takes nor returns another node's packets */
		send_frame(OUTSIDE, client_request(&t));
		send_frame(OUTSIDE, from_node1(client_reply(&t), 0, ECN_ECT1));
	}
}

/* RFC 6040 section 4.2, figure 4, by inner and outer field. */
static void test_congestion_marks(void **state)
{
	enum { DROP = 4 };
	static const uint8_t figure[4][4] = {{ECN_NOT, ECN_NOT, ECN_NOT, DROP},
					     {ECN_ECT1, ECN_ECT1, ECN_ECT1, ECN_CE},
					     {ECN_ECT0, ECN_ECT1, ECN_ECT0, ECN_CE},
					     {ECN_CE, ECN_CE, ECN_CE, ECN_CE}};

	(void)state;
	FOR_BOTH_TASKS (service) {
		struct talk t = open_talk(service, PROTO_TCP, 1);

		t.spec.id = 0xffff;
		for (uint8_t i = 0; i < 16; i++) {
			t.spec.tos = (uint8_t)(0xfc | i / 4);
			send_frame(OUTSIDE, from_node1(client_request(&t), talk_task(&t), i % 4));
			t.spec.tos = 0xfc | figure[i / 4][i % 4];
			if (figure[i / 4][i % 4] != DROP)
				expect(task_end(&t), task_request(&t));
		}
	}
}

/* RFC 8200 section 3, RFC 4443 section 3.3. */
static void test_hop_limit(void **state)
{
	(void)state;
	FOR_BOTH_TASKS (service)
		FOR_BOTH_PROTOCOLS (proto) {
			struct talk t = open_talk(service, proto, 0);

			t.spec.ttl = 2;
			assert_request_passes(&t);
			assert_reply_passes(&t);
			t.spec.ttl = 1;
			send_frame(task_end(&t), task_reply(&t));
			send_frame(OUTSIDE, client_request(&t));
			expect_error(OUTSIDE, false, client_request(&t), ERROR6_TIME_EXCEEDED, 0, 0);
		}
}

/* RFC 4443 sections 3.1 and 2.4 (e): no error about an error, or for a source that names no single host. */
static void test_port_unreachable(void **state)
{
	(void)state;
	FOR_BOTH_PROTOCOLS (proto) {
		struct talk t = new_talk(EMPTY, proto);
		struct packet about = client_reply(&t), error;

		t.spec.tcp_flags = TCP_SYN;
		for (t.spec.payload = 0; t.spec.payload < 200; t.spec.payload += 33) {
			send_frame(OUTSIDE, client_request(&t));
			expect_error(OUTSIDE, false, client_request(&t), ERROR6_UNREACHABLE, 4, 0);
		}
		packet6_error(&error, &(struct error6){ROUTER6, t.frontend, ERROR6_UNREACHABLE, .hops = 1}, &about);
		send_frame(OUTSIDE, error);
		t.client.s6_addr[0] = 0xff;
		send_frame(OUTSIDE, client_request(&t));
		t.client = in6addr_any;
		send_frame(OUTSIDE, client_request(&t));
	}
}

static uint16_t payload_for(const struct talk *t, uint32_t ipv6_length)
{
	return (uint16_t)(ipv6_length - 40 - (t->spec.proto == PROTO_TCP ? 20 : 8));
}

/* RFC 4443 section 3.2. */
static void test_entry_answers_too_big(void **state)
{
	(void)state;
	FOR_BOTH_PROTOCOLS (proto) {
		struct talk t = new_talk(REMOTE, proto);

		t.spec.payload = payload_for(&t, NODE_INNER_MTU);
		send_frame(OUTSIDE, client_request(&t));
		expect_tunnelled(client_request(&t), false);
		t.spec.payload++;
		send_frame(OUTSIDE, client_request(&t));
		expect_error(OUTSIDE, false, client_request(&t), ERROR6_TOO_BIG, 0, NODE_INNER_MTU);
	}
}

/* The node's own "fragmentation needed" (RFC 1191) about an IPv4 task's reply. */
static void expect_needs_fragmenting(const struct talk *t, uint32_t mtu)
{
	struct packet got, about = task_reply(t);
	struct wire_aside aside = {0};
	const uint8_t *ip;

	wire_take(TASK2, &got, &aside);
	ip = packet_at(&got, 14);
	assert_true(ip_check_valid(ip));
	assert_true(aside.open || icmp_check_valid(ip)); /* a task's kernel does not check an open one */
	assert_int_equal(get32(ip + 16), TASK_ADDR(0, 2));
	assert_int_equal(get16(ip + 20), 3 << 8 | 4);
	assert_int_equal(get32(ip + 24), mtu);
	assert_memory_equal(ip + 28, packet_at(&about, 14), 20 + 4);
}

/* An IPv4 task must leave room for the longer header (RFC 7915 section 4). For UDP the error also allows for a fragment header. */
static void test_task_is_told_too_big(void **state)
{
	(void)state;
	FOR_BOTH_PROTOCOLS (proto) {
		const uint32_t spare = proto == PROTO_UDP ? 8 : 0;
		struct talk t = open_talk(NATIVE, proto, 1);

		t.spec.payload = payload_for(&t, NODE_INNER_MTU);
		assert_reply_passes(&t);
		t.spec.payload++;
		send_frame(TASK1, task_reply(&t));
		expect_error(TASK1, false, task_reply(&t), ERROR6_TOO_BIG, 0, NODE_INNER_MTU);
		for (uint32_t entry = 0; entry < 2; entry++) {
			const uint32_t mtu = entry ? NODE_INNER_MTU : NODE_MTU;

			t = open_talk(TRANSLATED, proto, entry);
			t.spec.payload = payload_for(&t, mtu);
			assert_reply_passes(&t);
			t.spec.payload++;
			send_frame(TASK2, task_reply(&t));
			expect_needs_fragmenting(&t, mtu - 20 - spare);
		}
	}
}

/* A router's error about the talk's reply. quoted: that reply, or its first fragment. */
static struct packet router_error(const struct talk *t, struct packet quoted, uint8_t type, uint8_t code, uint32_t word)
{
	struct packet p;

	packet6_error(&p, &(struct error6){ROUTER6, t->frontend, type, code, .word = word}, &quoted);
	return p;
}

/* RFC 5508 section 4: the quote is translated back too. Its transport checksum may stay as it is (REQ-3). */
static void expect_error_at_native_task(struct packet error)
{
	const struct in6_addr task = TASK6;
	uint8_t *ip = packet_at(&error, 14), *quote = ip + 48;

	task_mac(packet_at(&error, 0), 0, 1);
	gateway_mac(packet_at(&error, 6), 0);
	ip[7]--;
	memcpy(ip + 24, &task, 16);
	memcpy(quote + 8, &task, 16);
	put16(quote + upper_layer(quote).at, MESH6_TARGET);
	upper_check_set(ip);
	expect(TASK1, error);
}

/* RFC 7915 sections 5.2 and 5.3. */
static void expect_error_at_ipv4_task(const struct talk *t, struct packet quoted, uint8_t type, uint8_t code, uint16_t mtu)
{
	const struct upper_layer u = upper_layer(packet_at(&quoted, 14));
	struct packet about = task_reply(t), want;
	uint8_t *ip = packet_at(&about, 14);

	put16(ip + 2, 20 + u.length);
	ip[8] = *packet_at(&quoted, 14 + 7);
	ip_check_set(ip);
	memcpy(ip + 24, packet_at(&quoted, 14 + u.at + 4), 4);
	packet_icmp(&want, get32(ip + 16), TASK_ADDR(0, 2), type, code, mtu, &about, 28);
	task_mac(packet_at(&want, 0), 0, 2);
	gateway_mac(packet_at(&want, 6), 0);
	ip = packet_at(&want, 14);
	put16(ip + 6, FRAG_DF);
	ip[8]--;
	ip_check_set(ip);
	expect(TASK2, want);
}

static void assert_errors_reach_task(const struct talk *t, struct packet quoted)
{
	const uint16_t less = t->spec.proto == PROTO_TCP ? 20 : 28;
	const struct {
		uint8_t type, code;
		uint32_t word;
		uint8_t type4, code4; /* type 0: an IPv4 task gets none */
	} errors[] = {
	    {ERROR6_TOO_BIG, 0, IPV6_MTU_MIN - 1, 0, 0}, /* RFC 8201 section 4 */
	    {ERROR6_TOO_BIG, 0, 0x10000 + 600, 0, 0},
	    {ERROR6_PARAMETER, 0, 6, 0, 0},
	    {ERROR6_TOO_BIG, 0, IPV6_MTU_MIN, 3, 4},
	    {ERROR6_UNREACHABLE, 0, 0, 3, 1},
	    {ERROR6_UNREACHABLE, 1, 0, 3, 10},
	    {ERROR6_UNREACHABLE, 3, 0, 3, 1},
	    {ERROR6_UNREACHABLE, 4, 0, 3, 3},
	    {ERROR6_TIME_EXCEEDED, 0, 0, 11, 0},
	    {ERROR6_TIME_EXCEEDED, 1, 0, 11, 1},
	};

	for (size_t i = 0; i < sizeof(errors) / sizeof(*errors); i++) {
		const struct packet error = router_error(t, quoted, errors[i].type, errors[i].code, errors[i].word);

		client_sends(t, error);
		if (t->service == NATIVE)
			expect_error_at_native_task(error);
		else if (errors[i].type4)
			expect_error_at_ipv4_task(t, quoted, errors[i].type4, errors[i].code4,
						  (uint16_t)(errors[i].word ? errors[i].word - less : 0));
	}
}

static void test_errors_reach_the_task(void **state)
{
	(void)state;
	for (uint32_t entry = 0; entry < 2; entry++)
		FOR_BOTH_TASKS (service)
			FOR_BOTH_PROTOCOLS (proto) {
				struct talk t = open_talk(service, proto, entry);
				struct packet quoted = client_reply(&t);

				assert_errors_reach_task(&t, quoted);
				t.spec.payload = 2000;
				quoted = client_reply(&t);
				packet_fragment(&quoted, FRAGMENT_ID, 0, 1400);
				assert_errors_reach_task(&t, quoted);
			}
}

/* The error takes its flow's way, whichever router has sent it. */
static void test_errors_pass_the_entry(void **state)
{
	const struct talk t = new_talk(REMOTE, PROTO_TCP);
	const struct packet error = router_error(&t, client_reply(&t), ERROR6_TOO_BIG, 0, IPV6_MTU_MIN);

	(void)state;
	send_frame(OUTSIDE, error);
	expect_tunnelled(error, false);
}

static void test_other_icmp_reaches_no_task(void **state)
{
	const struct talk t = open_talk(NATIVE, PROTO_UDP, 0);
	struct packet quoted = client_reply(&t), error;
	struct talk other = t;

	(void)state;
	send_frame(OUTSIDE, router_error(&t, quoted, 128, 0, 0)); /* an echo request */
	packet6_error(&error, &(struct error6){ROUTER6, t.frontend, ERROR6_UNREACHABLE, .quoted = 47}, &quoted);
	send_frame(OUTSIDE, error);
	other.frontend = VIP6; /* it quotes another address than its own destination */
	send_frame(OUTSIDE, router_error(&other, quoted, ERROR6_UNREACHABLE, 4, 0));
	other = new_talk(NATIVE, PROTO_UDP); /* no flow */
	send_frame(OUTSIDE, router_error(&other, client_reply(&other), ERROR6_UNREACHABLE, 4, 0));
	packet_fragment(&quoted, FRAGMENT_ID, 0, 16);
	*packet_at(&quoted, 14 + 40 + 3) = 8; /* a later fragment, whose data look like the ports */
	send_frame(OUTSIDE, router_error(&t, quoted, ERROR6_UNREACHABLE, 4, 0));
}

static void test_native_task_sends_an_error(void **state)
{
	(void)state;
	for (uint32_t entry = 0; entry < 2; entry++) {
		const struct talk t = open_talk(NATIVE, PROTO_UDP, entry);
		struct packet about = task_request(&t), error;

		packet6_error(&error, &(struct error6){TASK6, t.client, ERROR6_UNREACHABLE, .code = 4}, &about);
		task_mac(packet_at(&error, 6), 0, 1);
		gateway_mac(packet_at(&error, 0), 0);
		send_frame(TASK1, error);
		memcpy(packet_at(&about, 14 + 24), &t.frontend, 16);
		put16(packet_at(&about, 14 + 42), MESH6_PORT + NATIVE);
		packet6_error(&error, &(struct error6){t.frontend, t.client, ERROR6_UNREACHABLE, 4, .hops = 63}, &about);
		client_expects(&t, error);
	}
}

/* RFC 7915 sections 4.2 and 4.3. */
static void test_ipv4_task_sends_errors(void **state)
{
	static const struct {
		uint8_t type4, code4;
		uint16_t mtu4;
		uint8_t type, code; /* type 0: none */
		uint16_t mtu;
	} errors[] = {
	    {12, 0, 0, 0, 0, 0},
	    {3, 2, 0, 0, 0, 0},
	    {3, 3, 0, ERROR6_UNREACHABLE, 4, 0},
	    {3, 1, 0, ERROR6_UNREACHABLE, 0, 0},
	    {3, 10, 0, ERROR6_UNREACHABLE, 1, 0},
	    {3, 13, 0, ERROR6_UNREACHABLE, 1, 0},
	    {3, 4, 1400, ERROR6_TOO_BIG, 0, 1420},
	    {3, 4, 576, ERROR6_TOO_BIG, 0, IPV6_MTU_MIN},
	    {11, 1, 0, ERROR6_TIME_EXCEEDED, 1, 0},
	};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof(errors) / sizeof(*errors); i++) {
		struct talk t = open_talk(TRANSLATED, PROTO_UDP, i % 2);
		struct packet got = task_request(&t), sent = client_request(&t), error;

		packet_icmp(&error, TASK_ADDR(0, 2), get32(packet_at(&got, 26)), errors[i / 2].type4, errors[i / 2].code4,
			    errors[i / 2].mtu4, &got, i % 4 < 2 ? 28 : got.length - 14);
		task_mac(packet_at(&error, 6), 0, 2);
		gateway_mac(packet_at(&error, 0), 0);
		send_frame(TASK2, error);
		*packet_at(&sent, 14 + 7) = 63;
		memcpy(packet_at(&sent, 14 + 46), packet_at(&got, 14 + 26), 2); /* the checksum is not translated */
		packet6_error(
		    &error,
		    &(struct error6){t.frontend, t.client, errors[i / 2].type, errors[i / 2].code, 63, errors[i / 2].mtu, 48},
		    &sent);
		if (errors[i / 2].type)
			client_expects(&t, error);
	}
}

struct chain {
	struct {
		uint8_t kind, length;
	} headers[5];
};

static struct packet with_chain(struct packet p, const struct chain *chain)
{
	for (int i = 5; i-- > 0;)
		if (chain->headers[i].length)
			packet6_extend(&p, chain->headers[i].kind, chain->headers[i].length);
	return p;
}

/* RFC 8200 section 4. A translation leaves the headers out (RFC 7915 section 5.1). */
static void test_extension_headers(void **state)
{
	static const struct chain chains[] = {
	    {{{NEXT_HOP_BY_HOP, 8}}}, {{{NEXT_OPTIONS, 16}}},
	    {{{NEXT_ROUTING, 24}}},   {{{NEXT_FRAGMENT, 8}}}, /* atomic (RFC 6946) */
	    {{{NEXT_OPTIONS, 128}}},  {{{NEXT_HOP_BY_HOP, 8}, {NEXT_ROUTING, 104}, {NEXT_FRAGMENT, 8}, {NEXT_OPTIONS, 8}}},
	};

	(void)state;
	for (uint32_t i = 0; i < 2 * sizeof(chains) / sizeof(*chains); i++)
		FOR_BOTH_PROTOCOLS (proto) {
			const struct chain *chain = &chains[i / 2];
			struct talk t = open_talk(NATIVE, proto, i % 2);

			client_sends(&t, with_chain(client_request(&t), chain));
			expect(TASK1, with_chain(task_request(&t), chain));
			send_frame(TASK1, with_chain(task_reply(&t), chain));
			client_expects(&t, with_chain(client_reply(&t), chain));
			t = open_talk(TRANSLATED, proto, i % 2);
			client_sends(&t, with_chain(client_request(&t), chain));
			expect(TASK2, task_request(&t));
			t = new_talk(REMOTE, proto);
			send_frame(OUTSIDE, with_chain(client_request(&t), chain));
			expect_tunnelled(with_chain(client_request(&t), chain), false);
		}
}

/* RFC 8200 sections 4.1 and 4.4; RFC 8504 section 5.3 allows the limits. */
static void test_refused_extension_headers(void **state)
{
	static const struct chain chains[] = {
	    {{{NEXT_OPTIONS, 8}, {NEXT_HOP_BY_HOP, 8}}},
	    {{{NEXT_OPTIONS, 136}}},
	    {{{NEXT_HOP_BY_HOP, 64}, {NEXT_OPTIONS, 72}}},
	    {{{NEXT_OPTIONS, 8}, {NEXT_OPTIONS, 8}, {NEXT_OPTIONS, 8}, {NEXT_OPTIONS, 8}, {NEXT_OPTIONS, 8}}},
	};

	(void)state;
	for (uint32_t i = 0; i < 4; i++) {
		const struct talk t = open_talk(i / 2 ? TRANSLATED : NATIVE, PROTO_UDP, i % 2);
		struct packet p = client_request(&t);

		for (size_t c = 0; c < sizeof(chains) / sizeof(*chains); c++)
			client_sends(&t, with_chain(p, &chains[c]));
		packet6_extend(&p, NEXT_ROUTING, 24)[3] = 1; /* a segment is left */
		client_sends(&t, p);
		p = client_request(&t);
		packet6_extend(&p, NEXT_OPTIONS, 8)[1] = 9; /* it ends behind the packet */
		client_sends(&t, p);
	}
}

static struct packet part(struct packet p, uint32_t id, uint32_t from)
{
	packet_fragment(&p, id, from, from + 1200);
	return p;
}

/* RFC 8200 section 4.5; RFC 7915 sections 4.1 and 5.1.1. An IPv4 task's fragments get its address into their ID. */
static void test_fragments(void **state)
{
	const uint32_t task_sum = (TASK_ADDR(0, 2) >> 16) + (TASK_ADDR(0, 2) & 0xffff);

	(void)state;
	for (uint32_t i = 0; i < 4; i++)
		FOR_BOTH_PROTOCOLS (proto) {
			struct talk t = open_talk(i / 2 ? TRANSLATED : NATIVE, proto, i % 2), far = new_talk(REMOTE, proto);
			const uint32_t id = FRAGMENT_ID + t.spec.sport, far_id = id + 1;
			const uint32_t reply_id = i / 2 ? task_sum << 16 | (id & 0xffff) : id;

			t.spec.payload = far.spec.payload = 2900;
			for (uint32_t from = 0; from < 2900; from += 1200) {
				client_sends(&t, part(client_request(&t), id, from));
				expect(task_end(&t), part(task_request(&t), id & (i / 2 ? 0xffff : ~0U), from));
				send_frame(task_end(&t), part(task_reply(&t), id & (i / 2 ? 0xffff : ~0U), from));
				client_expects(&t, part(client_reply(&t), reply_id, from));
				send_frame(OUTSIDE, part(client_request(&far), far_id, from));
				expect_tunnelled(part(client_request(&far), far_id, from), false);
				send_frame(OUTSIDE, from_node1(part(client_reply(&far), far_id, from), 0, 0));
				expect(OUTSIDE, part(client_reply(&far), far_id, from));
			}
		}
}

/* RFC 8200 section 4.5: the first fragment must have the whole upper-layer header. */
static void test_first_fragment_without_its_header(void **state)
{
	const struct talk t = open_talk(NATIVE, PROTO_TCP, 0);
	struct packet p = client_request(&t);

	(void)state;
	packet_fragment(&p, FRAGMENT_ID, 0, 16);
	send_frame(OUTSIDE, p);
}

/* RFC 8200 section 8.1, RFC 7915 section 4.5. */
static void test_udp_without_checksum(void **state)
{
	(void)state;
	for (uint32_t entry = 0; entry < 2; entry++)
		FOR_BOTH_TASKS (service) {
			struct talk t = open_talk(service, PROTO_UDP, entry), far = new_talk(REMOTE, PROTO_UDP);

			t.spec.no_check = far.spec.no_check = true;
			client_sends(&t, client_request(&t));
			send_frame(task_end(&t), task_reply(&t));
			send_frame(OUTSIDE, client_request(&far));
		}
}

/* Changes the payload of both packets alike, so that the checksum of *out computes to 0. */
static void make_sum_zero(struct packet *in, struct packet *out)
{
	uint8_t *from = packet_at(in, 14), *to = packet_at(out, 14), *udp = to + upper_layer(to).at;

	put16(udp + 8, sum16(udp + 6, 2, get16(udp + 8)));
	memcpy(from + upper_layer(from).at + 8, udp + 8, 2);
	upper_check_set(from);
	upper_check_set(to);
	assert_int_equal(get16(udp + 6), 0xffff);
}

/* RFC 768: it is sent as all ones. */
static void test_udp_checksum_that_computes_to_zero(void **state)
{
	(void)state;
	for (uint32_t entry = 0; entry < 2; entry++)
		FOR_BOTH_TASKS (service) {
			const struct talk t = open_talk(service, PROTO_UDP, entry);
			struct packet in = client_request(&t), out = task_request(&t);

			make_sum_zero(&in, &out);
			client_sends(&t, in);
			expect(task_end(&t), out);
			in = task_reply(&t);
			out = client_reply(&t);
			make_sum_zero(&in, &out);
			send_frame(task_end(&t), in);
			client_expects(&t, out);
		}
}

static struct packet with_mss(struct packet p, uint16_t mss)
{
	packet_set_mss(&p, mss);
	return p;
}

/* RFC 6691: an IPv4 task counts with a header that is 20 bytes shorter. */
static void test_mss(void **state)
{
	enum { FITS = NODE_INNER_MTU - 60 };
	static const struct {
		enum service6 service;
		uint16_t offered, task_gets, answered, client_gets;
	} cases[] = {{NATIVE, 1440, 1440, FITS, FITS}, {TRANSLATED, 1440, FITS, FITS + 20, FITS}, {TRANSLATED, 1220, 1220, 10, 10}};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(*cases); i++) {
		struct talk t = new_talk(cases[i / 2].service, PROTO_TCP);

		t.frontend = FRONTEND6(i % 2);
		t.spec.tcp_options = 1;
		t.spec.tcp_flags = TCP_SYN;
		client_sends(&t, with_mss(client_request(&t), cases[i / 2].offered));
		expect(task_end(&t), with_mss(task_request(&t), cases[i / 2].task_gets));
		t.spec.tcp_flags = TCP_SYN | TCP_ACK;
		send_frame(task_end(&t), with_mss(task_reply(&t), cases[i / 2].answered));
		client_expects(&t, with_mss(client_reply(&t), cases[i / 2].client_gets));
	}
}

/* RFC 9293 section 3.5.2, after a walk has proved that no task has the connection. */
static void test_reset(void **state)
{
	const struct search_spec proof = {NODE_VTEP(1), NODE_VTEP(0), NODE_VTEP(1), NODE_VTEP(0), .step = STEP_UNKNOWN};
	static const uint8_t flags[] = {TCP_RST | TCP_ACK, TCP_ACK, TCP_FIN};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof(flags); i++) {
		struct talk t = new_talk(EMPTY, PROTO_TCP);
		const bool acks = flags[i / 2] & TCP_ACK;
		struct packet p, want;

		t.spec.tcp_flags = flags[i / 2];
		p = client_request(&t);
		if (i % 2)
			packet6_extend(&p, NEXT_OPTIONS, 16);
		packet_search(&p, &proof);
		send_frame(OUTSIDE, p);
		if (flags[i / 2] & TCP_RST)
			continue;
		t.spec = (struct packet_spec){.sport = t.spec.sport, .ttl = 65, .tcp_flags = acks ? TCP_RST : TCP_RST | TCP_ACK};
		want = client_reply(&t);
		wire_take(OUTSIDE, &p, NULL);
		put32(packet_at(&want, 54 + 4), acks ? 0x05060708 : 0);
		put32(packet_at(&want, 54 + 8), acks ? 0 : 0x01020304 + 45 + 1);
		memcpy(packet_at(&want, 54 + 14), packet_at(&p, 54 + 14), 4); /* the window takes part in the checksum */
		assert_true(upper_check_valid(packet_at(&want, 14)));
		assert_packet(&p, 0, &want);
	}
}

/* The second twin gets an alias port, and each twin gets its own replies. */
static void test_twins(void **state)
{
	struct in6_addr twins[2] = {CLIENT6, IP6(0xc11e, 0x4321, 0)};

	(void)state;
	twins_search(mesh6_key, twins);
	FOR_BOTH_TASKS (service)
		FOR_BOTH_PROTOCOLS (proto) {
			struct talk first = new_talk(service, proto), second, seen;
			struct packet p;

			first.client = twins[0];
			first.spec.tcp_flags = TCP_SYN;
			assert_request_passes(&first);
			second = first;
			second.client = twins[1];
			client_sends(&second, client_request(&second));
			wire_take(task_end(&second), &p, NULL);
			first.spec.tcp_flags = second.spec.tcp_flags = TCP_ACK;
			seen = second;
			seen.spec.sport = get16(packet_at(&p, service == NATIVE ? 54 : 34));
			assert_int_not_equal(seen.spec.sport, first.spec.sport);
			for (int round = 0; round < 2; round++) {
				send_frame(task_end(&seen), task_reply(&seen));
				client_expects(&second, client_reply(&second));
				assert_reply_passes(&first);
				client_sends(&second, client_request(&second));
				expect(task_end(&seen), task_request(&seen));
				assert_request_passes(&first);
			}
			if (service ==
			    NATIVE) /* the task's own packet to the second twin's port must not take the first one's flow */
				send_frame(TASK1, task_reply(&second));
		}
}

/* After both FINs the first twin's socket may still have data to repeat. */
static void test_twin_leaves_a_closed_flow_alone(void **state)
{
	struct in6_addr twins[2] = {CLIENT6, IP6(0xc11e, 0x4321, 0)};
	struct talk first = new_talk(NATIVE, PROTO_TCP), second;
	struct packet p;

	(void)state;
	twins_search(mesh6_key, twins);
	first.client = twins[0];
	first.spec.tcp_flags = TCP_SYN;
	second = first;
	second.client = twins[1];
	assert_request_passes(&first);
	first.spec.tcp_flags = TCP_FIN | TCP_ACK;
	assert_reply_passes(&first);
	assert_request_passes(&first);
	client_sends(&second, client_request(&second));
	wire_take(TASK1, &p, NULL);
	assert_int_not_equal(get16(packet_at(&p, 54)), first.spec.sport);
	assert_reply_passes(&first);
}

#define RFC_CASES(test)                                                                                                       \
	test(test_requests_and_replies), test(test_transit), test(test_congestion_marks), test(test_hop_limit),               \
	    test(test_port_unreachable), test(test_entry_answers_too_big), test(test_task_is_told_too_big),                   \
	    test(test_errors_reach_the_task), test(test_errors_pass_the_entry), test(test_other_icmp_reaches_no_task),        \
	    test(test_native_task_sends_an_error), test(test_ipv4_task_sends_errors), test(test_extension_headers),           \
	    test(test_refused_extension_headers), test(test_fragments), test(test_first_fragment_without_its_header),         \
	    test(test_udp_without_checksum), test(test_udp_checksum_that_computes_to_zero), test(test_mss), test(test_reset), \
	    test(test_twins), test(test_twin_leaves_a_closed_flow_alone)
#endif

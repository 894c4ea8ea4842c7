// SPDX-License-Identifier: BSD-2-Clause
/* lb_packet.h at its bounds: the shortest packet of each kind, and one byte of it changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lbtables/packet/lb_packet.h"
#include "tests/unit/lbtables/packets.h"

enum { OK = LB_PARSED_OK, OTHER = LB_PARSED_OTHER, BAD = LB_PARSED_MALFORMED };
enum { NODE = 0x0a000001, PEER = 0x0a000002 };

static struct packet p;
static struct lb_ip parsed;

/* Returns its IP header. ICMP: an error about the node's TCP. */
static uint8_t *shortest(uint8_t proto)
{
	struct packet cause;

	packet_build(&cause, &(struct packet_spec){.saddr = NODE, .daddr = PEER});
	if (proto == PROTO_ICMP)
		packet_icmp(&p, PEER, NODE, 3, 4, 1400, &cause, 28);
	else
		packet_build(&p,
			     &(struct packet_spec){.saddr = PEER, .daddr = NODE, .proto = proto});
	return packet_at(&p, 14);
}

/* elsewhere: bytes at its end that lie in another buffer. */
static enum lb_parsed parse(uint32_t elsewhere)
{
	const uint8_t *end = packet_at(&p, p.length - elsewhere);
	const enum lb_parsed ip = lb_parse_ip(&parsed, packet_at(&p, 14), end, p.length - 14);

	return ip == LB_PARSED_OK ? lb_parse_l4(&parsed, end) : ip;
}

static void one_byte_decides(void **state)
{
	static const struct {
		const char *what;
		uint8_t proto, at, value, wanted;
	} cases[] = {
	    {"version 6", PROTO_TCP, 0, 0x65, BAD},
	    {"an IP header of 16 bytes", PROTO_TCP, 0, 0x44, BAD},
	    {"longer than the frame", PROTO_TCP, 3, 41, BAD},
	    {"shorter than its IP header", PROTO_TCP, 3, 19, BAD},
	    {"no room for TCP", PROTO_TCP, 3, 39, BAD},
	    {"a TCP header of 16 bytes", PROTO_TCP, 32, 0x40, BAD},
	    {"TCP options beyond the end", PROTO_TCP, 32, 0x60, BAD},
	    {"SCTP", PROTO_TCP, 9, 132, OTHER},
	    {"no room for UDP", PROTO_UDP, 3, 27, BAD},
	    {"UDP of 7 bytes", PROTO_UDP, 25, 7, BAD},
	    {"UDP beyond the end", PROTO_UDP, 25, 9, BAD},
	    {"an IP header alone", PROTO_ICMP, 3, 20, OTHER},
	    {"a short quote", PROTO_ICMP, 3, 55, OTHER},
	    {"ICMP's first fragment", PROTO_ICMP, 6, 0x20, OTHER},
	    {"ICMP's later fragment", PROTO_ICMP, 7, 1, OTHER},
	    {"time exceeded", PROTO_ICMP, 20, 11, OK},
	    {"parameter problem", PROTO_ICMP, 20, 12, OK},
	    {"redirect", PROTO_ICMP, 20, 5, OTHER},
	    {"quoted options", PROTO_ICMP, 28, 0x46, OTHER},
	    {"about a later fragment", PROTO_ICMP, 35, 1, OTHER},
	    {"about UDP", PROTO_ICMP, 37, PROTO_UDP, OK},
	    {"about ICMP", PROTO_ICMP, 37, PROTO_ICMP, OTHER},
	    {"about another's packet", PROTO_ICMP, 43, 9, OTHER},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		shortest(cases[i].proto)[cases[i].at] = cases[i].value;
		if (parse(0) != cases[i].wanted)
			fail_msg("%s: %d", cases[i].what, parse(0));
	}
}

static void headers_must_lie_in_the_first_buffer(void **state)
{
	static const uint8_t protos[] = {PROTO_TCP, PROTO_UDP, PROTO_ICMP};

	(void)state;
	for (size_t i = 0; i < sizeof(protos); i++) {
		shortest(protos[i]);
		assert_int_equal(parse(0), OK);
		assert_int_equal(parse(1), protos[i] == PROTO_ICMP ? OTHER : BAD);
	}
	put16(shortest(PROTO_UDP) + 6, 1); /* a later fragment has only one */
	assert_int_equal(parse(8), OK);
	assert_int_equal(parse(9), BAD);
}

static void a_fragment_is_the_first_or_a_later_one(void **state)
{
	static const uint16_t fields[] = {0, FRAG_MF | 1, FRAG_MF, 0x1000, FRAG_DF};

	(void)state;
	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		put16(shortest(PROTO_UDP) + 6, fields[i]);
		assert_int_equal(parse(0), OK);
		assert_int_equal(parsed.fragment_first, i == 2);
		assert_int_equal(parsed.fragment_later, i == 1 || i == 3);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(one_byte_decides),
	    cmocka_unit_test(headers_must_lie_in_the_first_buffer),
	    cmocka_unit_test(a_fragment_is_the_first_or_a_later_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

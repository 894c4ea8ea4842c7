/* SPDX-License-Identifier: BSD-2-Clause */
/* What the kernel's half of the election does with single frames of ARP and neighbour discovery. */
#include "tests/unit/lbtables/announce/cases.h"

#define ARRIVAL(link) (&(struct lb_heard){.at_ms = site.now_ms, .ifindex = (link)})

static void test_owner_of_a_contested_address_gets_answers(void **state)
{
	struct lb_announce *table;

	(void)state;
	begin();
	table = &site.nodes[holder()].first.table;
	table->entries[table->count++] = (struct lb_announced){.addr_be = network_entry(ROUTER, ROUTER).addr_be, .ifindex = LINK};
	assert_ptr_equal(&site.nodes[network_resolve()].first.table, table);
	assert_true(announce_has_foreign(&table->entries[table->count - 1], site.now_ms));
}

static void test_other_frames_are_left_alone(void **state)
{
	const struct lb_announced router = network_entry(ROUTER, FIRST_ADDRESS);
	uint8_t frame[LB_ETH_LEN + LB_ARP_LEN] = {0};
	struct lb_frame parsed = {frame, frame + sizeof(frame), sizeof(frame)};
	struct lb_announce *table;

	(void)state;
	begin();
	table = &site.nodes[holder()].first.table;
	lb_write_arp_request(frame, &router, 1);
	assert_false(lb_announce_receive(table, &parsed, ARRIVAL(LINK + 1)));
	parsed.end--;
	assert_false(lb_announce_receive(table, &parsed, ARRIVAL(LINK)));
	parsed.end++;
	frame[LB_ETH_LEN + LB_ARP_TARGET]++;
	assert_false(lb_announce_receive(table, &parsed, ARRIVAL(LINK)));
	frame[LB_ETH_LEN + LB_ARP_TARGET]--;
	assert_true(lb_announce_receive(table, &parsed, ARRIVAL(LINK)));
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
	struct lb_announce6 *table = &site.nodes[0].first.table6;
	uint8_t in[LB_ND_FRAME], out[LB_ND_FRAME] = {0};

	(void)state;
	begin();
	entry_of(0)->term = 0;
	assert_int_equal(lb_announce6_receive(table, asking, out, ARRIVAL(LINK)), 0);
	entry_of(0)->term = 1;
	assert_int_equal(lb_announce6_receive(table, asking, out, ARRIVAL(LINK + 1)), 0);
	for (size_t i = 0; i < sizeof(spoilt) / sizeof(spoilt[0]); i++) {
		memcpy(in, asking, sizeof(in));
		in[spoilt[i]]--;
		assert_int_equal(lb_announce6_receive(table, in, out, ARRIVAL(LINK)), 0);
	}
	assert_int_equal(lb_announce6_receive(table, asking, out, ARRIVAL(LINK)), 86);
	assert_memory_equal(out, answer, sizeof(out));
	assert_true(
	    lb_addr6_equal(lb_nd_solicited_node(table->addresses[0].addr), lb_addr6_load(asking + LB_ETH_LEN + LB_IP6_DADDR)));

	memcpy(in, asking, sizeof(in));
	memset(in + LB_ETH_LEN + LB_IP6_SADDR, 0, 16);
	memset(in + LB_ND_MAC_OPTION, 0, 8);
	in[LB_ETH_LEN + LB_IP6_PAYLOAD + 1] = 24;
	lb_store16(in + LB_ND_CHECKSUM, 0);
	lb_store16(in + LB_ND_CHECKSUM, (uint16_t)~lb_nd_sum(in));
	memset(out, 0, sizeof(out));
	assert_int_equal(lb_announce6_receive(table, in, out, ARRIVAL(LINK)), 86);
	assert_memory_equal(out, "\x33\x33\0\0\0\1", 6);
	assert_memory_equal(out + LB_ETH_LEN + LB_IP6_DADDR, ((uint8_t[16]){0xff, 2, [15] = 1}), 16);
	assert_int_equal(out[LB_ND_FLAGS], LB_ND_OVERRIDE);
	assert_false(announce_has_foreign(entry_of(0), site.now_ms));
}

int main(void)
{
	const struct CMUnitTest arp[] = {
	    cmocka_unit_test_setup(test_owner_of_a_contested_address_gets_answers, seed),
	    cmocka_unit_test_setup(test_other_frames_are_left_alone, seed),
	};
	const struct CMUnitTest nd[] = {cmocka_unit_test_setup(test_solicitations, seed)};
	const int failed = cmocka_run_group_tests(arp, NULL, NULL);

	plan.ipv6 = true;
	return failed + cmocka_run_group_tests(nd, NULL, NULL);
}

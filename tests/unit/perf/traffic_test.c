// SPDX-License-Identifier: BSD-2-Clause
/* The clients and servers of `fairlead-bench connections` must notice what a balancer gets wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "perf/connections/cases.h"

enum { SYN_FLIGHT = 0, REQUEST_FLIGHT = 2, LAST_FLIGHT = 5 };

static struct traffic traffic;
static struct connection connection;

static void begin(void)
{
	sockets_free(&traffic.sockets);
	memset(&traffic, 0, sizeof(traffic));
	traffic.service = (struct traffic_service){.address = address_mapped(0xc0000201), .port = 80};
	traffic_connect(&traffic, &connection);
}

/* A plain router carries the flights before this one, which stays under way. */
static void send_up_to(uint32_t last)
{
	for (uint32_t i = 0; i <= last; i++) {
		if (i)
			traffic_receive(&traffic);
		assert_int_equal(traffic_send(&traffic, &bench_cases[0].flights[i], &(struct connection *){&connection}, 1), 0);
	}
}

static void expect_fault(const char *words)
{
	traffic_receive(&traffic);
	assert_int_equal(traffic.counts.wrong, 1);
	assert_non_null(strstr(traffic.first_fault, words));
}

static void any_changed_byte_is_wrong(void **state)
{
	(void)state;
	for (uint32_t at = 12; at < 82; at++) {
		begin();
		send_up_to(REQUEST_FLIGHT);
		traffic.frames[1].bytes[at] ^= 0x10;
		expect_fault("request");
	}
}

static void a_changed_field_is_wrong_despite_its_checksum(void **state)
{
	static const struct {
		size_t at;
		const char *words;
	} fields[] = {
	    {offsetof(struct segment, tuple.from) + 15, "address"},
	    {offsetof(struct segment, tuple.to_port), "port"},
	    {offsetof(struct segment, seq), "sequence"},
	    {offsetof(struct segment, ack), "sequence"},
	    {offsetof(struct segment, echo), "timestamp"},
	    {offsetof(struct segment, has_stamp), "timestamp"},
	    {offsetof(struct segment, flags), "flags"},
	    {offsetof(struct segment, data), "data"},
	};
	struct segment s;

	(void)state;
	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
		begin();
		send_up_to(REQUEST_FLIGHT);
		assert_null(segment_read(&traffic.frames[1], &s));
		((uint8_t *)&s)[fields[i].at] ^= 1;
		segment_write(&s, &traffic.frames[1]);
		expect_fault(fields[i].words);
	}
}

static void a_syn_must_reach_a_server(void **state)
{
	(void)state;
	begin();
	traffic.service.server_count = 2;
	traffic.service.first_server = address_mapped(0xcb007101);
	send_up_to(SYN_FLIGHT);
	expect_fault("address");
}

static void reconnect_after(uint32_t flight)
{
	send_up_to(flight);
	traffic_receive(&traffic);
	traffic.next_number--;
	traffic_connect(&traffic, &connection);
}

static void an_open_tuple_is_not_given_twice(void **state)
{
	(void)state;
	begin();
	reconnect_after(REQUEST_FLIGHT);
	send_up_to(SYN_FLIGHT);
	expect_fault("another open connection");
}

static void time_wait_is_that_of_linux(void **state)
{
	enum { USED = 1 + SEGMENT_DATA_BYTES + 1 }; /* sequence numbers of a client */
	static const struct {
		bool had_stamps, has_stamps;
		int32_t stamp, seq; /* against the last one, and the next one expected */
		uint32_t after_ms;
		bool is_refused;
	} rows[] = {
	    {true, true, 1, -1, 0, false},      {true, true, -1, 1, 0, true},   {true, true, 0, 1, 0, false},
	    {true, true, 0, 0, 0, true},        {true, false, -1, 1, 0, false}, {true, false, 1, -1, 0, true},
	    {false, true, -1, 1, 0, false},     {false, true, 1, -1, 0, true},  {true, true, -1, -1, 60000, true},
	    {true, true, -1, -1, 65000, false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		begin();
		connection.client.has_stamps = rows[i].had_stamps;
		reconnect_after(LAST_FLIGHT);
		assert_int_equal(sockets_reserve(&traffic.sockets, 1000, 0), 0); /* a growth forgets nothing */
		traffic.now_ms = rows[i].after_ms;
		connection.client.has_stamps = rows[i].has_stamps;
		connection.client.stamp_offset += (uint32_t)rows[i].stamp - rows[i].after_ms;
		connection.client.send_next += (uint32_t)(USED + rows[i].seq);
		send_up_to(LAST_FLIGHT);
		assert_string_equal(traffic.first_fault, "");
		assert_int_equal(traffic.counts.refused_syns, rows[i].is_refused);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(any_changed_byte_is_wrong),  cmocka_unit_test(a_changed_field_is_wrong_despite_its_checksum),
	    cmocka_unit_test(a_syn_must_reach_a_server),  cmocka_unit_test(an_open_tuple_is_not_given_twice),
	    cmocka_unit_test(time_wait_is_that_of_linux),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

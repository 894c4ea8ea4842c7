// SPDX-License-Identifier: BSD-2-Clause
/* The ring of flow events, with writers on threads and a reader that falls behind. */
#include "lbtables/events/reader.h"

#include <pthread.h>
#include <stdlib.h>

#include "lbtables/director/lb_director_host.h"
#include "tests/unit/lbtables/director/cases.h"

enum { WRITERS = 3, EACH = 4 * LB_EVENT_SLOTS, BATCH = 64 };

static struct lb_events *ring;

static int open_ring(void **state)
{
	open_bed(state);
	ring = bed->tables.director.events = calloc(1, sizeof(*ring));
	events_set_wanted(ring, LB_EVENTS_FOR_CALLER, true);
	return 0;
}

static int close_ring(void **state)
{
	close_bed(state);
	free(ring);
	return 0;
}

static void write_event(uint32_t writer, uint32_t number)
{
	struct lb_env env = bed->env;
	const struct lb_conn conn = {.addrs = writer, .ports = number, .to_ports = ~number, .to_addrs = number * 3ULL + writer};

	lb_event_report(&env, &conn, LB_EVENT_OPENED, 0);
}

static void *write_many(void *writer)
{
	for (uint32_t number = 1; number <= EACH; number++)
		write_event(*(const uint32_t *)writer, number);
	return NULL;
}

static void each_event_is_taken_whole_or_counted_as_lost(void **state)
{
	struct event_reader reader = event_reader_at_head(ring);
	uint32_t writers[WRITERS], last[WRITERS] = {0};
	pthread_t threads[WRITERS];
	uint64_t taken = 0, now_ns = 1;

	(void)state;
	for (uint32_t i = 0; i < WRITERS; i++) {
		writers[i] = i;
		assert_int_equal(pthread_create(&threads[i], NULL, write_many, &writers[i]), 0);
	}
	while (reader.position < (uint64_t)WRITERS * EACH) {
		struct flow_event events[BATCH];
		const uint32_t count = event_reader_take(&reader, events, BATCH, now_ns += 1000);

		for (const struct flow_event *e = events; e < events + count; e++) {
			assert_in_range(e->conn.addrs, 0, WRITERS - 1);
			assert_true(e->conn.to_ports == ~e->conn.ports && e->conn.to_addrs == e->conn.ports * 3ULL + e->conn.addrs);
			assert_true(e->conn.ports > last[e->conn.addrs]);
			last[e->conn.addrs] = e->conn.ports;
		}
		taken += count;
	}
	for (uint32_t i = 0; i < WRITERS; i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(taken + reader.lost, WRITERS * EACH);
}

static void an_overtaken_reader_goes_on_with_the_newest(void **state)
{
	struct event_reader reader = event_reader_at_head(ring);
	struct flow_event event;

	(void)state;
	for (uint32_t number = 0; number < 3 * LB_EVENT_SLOTS; number++)
		write_event(0, number);
	assert_int_equal(event_reader_take(&reader, &event, 1, 1), 1);
	assert_int_equal(event.conn.ports, reader.lost);
	assert_in_range(reader.lost, 2 * LB_EVENT_SLOTS, 3 * LB_EVENT_SLOTS - 1);
}

static void a_killed_writer_costs_one_event(void **state)
{
	struct event_reader reader = event_reader_at_head(ring);
	struct flow_event event;

	(void)state;
	ring->head++;
	write_event(0, 7);
	assert_int_equal(event_reader_take(&reader, &event, 1, 1), 0);
	assert_int_equal(event_reader_take(&reader, &event, 1, BED_SECOND), 1);
	assert_int_equal(event.conn.ports, 7);
	assert_int_equal(reader.lost, 1);
}

static void nothing_is_written_for_no_reader(void **state)
{
	(void)state;
	events_set_wanted(ring, LB_EVENTS_FOR_CALLER, false);
	serve(BALANCING_RR, LB_FORWARD_FULLNAT, "1");
	establish(client(1));
	assert_int_equal(ring->head, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(each_event_is_taken_whole_or_counted_as_lost, open_ring, close_ring),
	    cmocka_unit_test_setup_teardown(an_overtaken_reader_goes_on_with_the_newest, open_ring, close_ring),
	    cmocka_unit_test_setup_teardown(a_killed_writer_costs_one_event, open_ring, close_ring),
	    cmocka_unit_test_setup_teardown(nothing_is_written_for_no_reader, open_ring, close_ring),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

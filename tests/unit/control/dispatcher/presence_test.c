/* SPDX-License-Identifier: BSD-2-Clause */
/* When a node counts as gone, and what the store says of it. */
#include "control/dispatcher/presence.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PERIOD = 200, DOWN = 3000 };

static void silence_makes_suspect_then_down(void **state)
{
	struct presence_times times;
	int64_t next = INT64_MAX;

	(void)state;
	presence_heard(&times, PERIOD, DOWN, 1000);
	assert_int_equal(presence_at(&times, 1600, &next), PRESENCE_HERE); /* three are missing */
	assert_int_equal(next, 1700);
	next = INT64_MAX;
	assert_int_equal(presence_at(&times, 1700, &next), PRESENCE_SUSPECT);
	assert_int_equal(next, 4000);
	assert_int_equal(presence_at(&times, 4000, &next), PRESENCE_DOWN);
	presence_heard(&times, PERIOD, DOWN, 3999);
	assert_int_equal(presence_at(&times, 4000, &next), PRESENCE_HERE);
}

static void rare_heartbeats_give_more_time(void **state)
{
	struct presence_times times;
	int64_t next = INT64_MAX;

	(void)state;
	presence_heard(&times, 1000, DOWN, 0);
	assert_int_equal(presence_at(&times, 3400, &next), PRESENCE_HERE);
	assert_int_equal(presence_at(&times, 4400, &next), PRESENCE_SUSPECT);
	assert_int_equal(presence_at(&times, 4500, &next), PRESENCE_DOWN);
}

static void a_lost_connection_is_suspect_and_a_farewell_is_final(void **state)
{
	struct presence_times times;
	int64_t next = INT64_MAX;

	(void)state;
	presence_lost(&times, DOWN, 500);
	assert_int_equal(presence_at(&times, 500, &next), PRESENCE_SUSPECT);
	presence_excuse(&times, 100);
	assert_int_equal(presence_at(&times, 3599, &next), PRESENCE_SUSPECT);
	assert_int_equal(presence_at(&times, 3600, &next), PRESENCE_DOWN);
	presence_left(&times, 500);
	assert_int_equal(presence_at(&times, 500, &next), PRESENCE_DOWN);
}

/* Its daemon is away, its machine is not: tasks stay where they are, but not for ever. */
static void a_machine_that_answers_is_waited_for(void **state)
{
	struct presence_times times;
	int64_t next = INT64_MAX;

	(void)state;
	presence_lost(&times, DOWN, 0);
	for (int64_t now = 500; now <= 14500; now += 500) {
		presence_answered(&times, DOWN, now);
		assert_int_equal(presence_at(&times, now, &next), PRESENCE_SUSPECT);
	}
	assert_int_equal(presence_at(&times, 14999, &next), PRESENCE_SUSPECT);
	assert_int_equal(presence_at(&times, 15000, &next), PRESENCE_DOWN);
	/* It answers no more: as if the machine had been lost then. */
	presence_lost(&times, DOWN, 0);
	presence_answered(&times, DOWN, 2000);
	assert_int_equal(presence_at(&times, 4999, &next), PRESENCE_SUSPECT);
	assert_int_equal(presence_at(&times, 5000, &next), PRESENCE_DOWN);
	presence_left(&times, 500);
	presence_answered(&times, DOWN, 600);
	assert_int_equal(presence_at(&times, 600, &next), PRESENCE_DOWN);
}

static bool is_silent(const struct presence_times *times, int64_t now)
{
	int64_t next = INT64_MAX;

	return presence_is_due(times->silent, now, &next);
}

static void a_dead_machine_is_silent_as_soon_as_it_is_suspect(void **state)
{
	struct presence_times times;

	(void)state;
	presence_heard(&times, PERIOD, DOWN, 0);
	presence_probing(&times, PERIOD, times.probe);
	assert_int_equal(times.silent, times.suspect);
	/* A leader that probes late waits for the answer all the same. */
	presence_probing(&times, PERIOD, 690);
	assert_false(is_silent(&times, 900));
	assert_true(is_silent(&times, 990));
}

static void a_machine_that_answers_is_never_silent(void **state)
{
	struct presence_times times;
	int64_t now = 100;

	(void)state;
	presence_heard(&times, PERIOD, DOWN, 0);
	presence_lost(&times, DOWN, now);
	assert_int_equal(times.probe, now);
	for (; now < 10000; now += 2 * PRESENCE_PROBE_MS) { /* every other probe is lost */
		assert_false(is_silent(&times, now));
		presence_answered(&times, DOWN, now);
	}
	assert_true(is_silent(&times, now + PRESENCE_PROBE_MS));
}

static void the_store_says_what_swarm_says(void **state)
{
	Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	struct presence_words words = {.description = &description, .address = "127.0.0.2"}, nothing = {0};
	struct presence_draft ready, down, again;
	Fl__Node node = FL__NODE__INIT;

	(void)state;
	description.hostname = (char *)(uintptr_t) "worker1";
	assert_int_equal(presence_write(&node, PRESENCE_HERE, &words, &ready), 1);
	assert_int_equal(ready.status.state, FL__NODE_STATUS__STATE__READY);
	assert_null(ready.status.message);
	assert_string_equal(ready.status.addr, "127.0.0.2");
	assert_string_equal(ready.node.description->hostname, "worker1");
	assert_int_equal(presence_write(&ready.node, PRESENCE_HERE, &words, &again), 0);
	/* What is wrong with it though it is here, by its own word. */
	description.problem = (char *)(uintptr_t) "no mesh";
	assert_int_equal(presence_write(&ready.node, PRESENCE_HERE, &words, &again), 1);
	assert_string_equal(again.status.message, "no mesh");
	description.problem = NULL;
	assert_int_equal(presence_write(&ready.node, PRESENCE_SUSPECT, &nothing, &again), 0);
	assert_int_equal(presence_write(&ready.node, PRESENCE_DOWN, &nothing, &down), 1);
	assert_int_equal(down.status.state, FL__NODE_STATUS__STATE__DOWN);
	assert_string_equal(down.status.message, "heartbeat failure");
	assert_string_equal(down.status.addr, "127.0.0.2");
	assert_int_equal(presence_write(&down.node, PRESENCE_SUSPECT, &nothing, &again), 0);
	assert_int_equal(presence_write(&down.node, PRESENCE_HERE, &nothing, &again), 1);
	assert_null(again.status.message);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(silence_makes_suspect_then_down),
	    cmocka_unit_test(rare_heartbeats_give_more_time),
	    cmocka_unit_test(a_lost_connection_is_suspect_and_a_farewell_is_final),
	    cmocka_unit_test(a_machine_that_answers_is_waited_for),
	    cmocka_unit_test(a_dead_machine_is_silent_as_soon_as_it_is_suspect),
	    cmocka_unit_test(a_machine_that_answers_is_never_silent),
	    cmocka_unit_test(the_store_says_what_swarm_says),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

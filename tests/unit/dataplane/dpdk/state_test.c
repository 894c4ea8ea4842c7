// SPDX-License-Identifier: BSD-2-Clause
/* The file that fairlead-dpdk shares: a forwarder's view of it, and a daemon's. */
#include "dataplane/dpdk/state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <unistd.h>

#include "tests/unit/alone.h"
#include "tests/unit/refusal.h"

#define PATH "/run/dpdk.state"
enum { BACKENDS = 3 };

static struct dpdk_state forwarder, reader;

static int start_forwarder(void)
{
	return dpdk_state_create(PATH, DPDK_LCORES_MAX, BACKENDS, false, &forwarder, NULL);
}

static int begin(void **state)
{
	(void)state;
	return start_forwarder() || dpdk_state_open(PATH, &reader);
}

static int end(void **state)
{
	(void)state;
	dpdk_state_close(&forwarder);
	dpdk_state_close(&reader);
	return unlink(PATH);
}

static int start_another(void)
{
	struct dpdk_state another;

	return dpdk_state_create(PATH, 1, BACKENDS, false, &another, NULL) ? 0 : -EEXIST;
}

static const char *was_turned_away(int err)
{
	return err ? "two forwarders run" : NULL;
}

static void one_forwarder_runs_at_a_time(void **state)
{
	(void)state;
	assert_true(dpdk_state_alive(&reader));
	assert_int_equal(start_forwarder(), -EBUSY);
	refuse_each_call(&(struct trial){NULL, start_another, was_turned_away});
	dpdk_state_close(&forwarder);
	assert_false(dpdk_state_alive(&reader));
}

static const char *goes_on_counting(int err)
{
	uint64_t sent;

	if (err && start_forwarder())
		return "the first try stands in the way";
	sent = dpdk_state_counters(&forwarder, 0)->sent;
	dpdk_state_close(&forwarder);
	return sent == 12 ? NULL : "counters are lost";
}

static void the_next_forwarder_inherits_the_sums(void **state)
{
	(void)state;
	dpdk_state_counters(&forwarder, 0)->sent = 5;
	dpdk_state_counters(&forwarder, DPDK_LCORES_MAX - 1)->sent = 7;
	dpdk_state_close(&forwarder);
	refuse_each_call(&(struct trial){NULL, start_forwarder, goes_on_counting});
	assert_int_equal(dpdk_state_create(PATH, 1, BACKENDS + 1, false, &forwarder, NULL), 0);
	assert_int_equal(dpdk_state_counters(&forwarder, 0)->sent, 0); /* of other tables */
}

static void the_director_has_a_part_of_its_own(void **state)
{
	struct lb_reason_counters all = {0}, ipv6 = {0};
	const uint32_t id = LB_SERVERS_MAX - 1;
	struct dpdk_state cut;
	off_t older_bytes;

	(void)state;
	assert_null(dpdk_state_director(&forwarder, 0));
	dpdk_state_clear_server(&reader, id);
	dpdk_state_counters(&forwarder, 1)->sent = 5;
	dpdk_state_close(&forwarder);
	assert_int_equal(dpdk_state_create(PATH, 2, BACKENDS, true, &forwarder, NULL), 0);
	for (uint32_t i = 0; i < 2; i++) {
		dpdk_state_director(&forwarder, i)->reasons[0] = 10 + i; /* as 0.2.0 counts */
		dpdk_state_other_reasons(&forwarder, i)->packets[LB_REASON_SERVER_REQUEST] = 100;
		dpdk_state_director(&forwarder, i)->servers[id].flows = 20 + i;
		dpdk_state_director(&forwarder, i)->servers[1].flows = 1;
		dpdk_state_outcomes(&forwarder, i)[id].refused = 30 + i;
		dpdk_state_outcomes(&forwarder, i)[1].refused = 1;
	}
	dpdk_state_clear_server(&forwarder, 1);
	dpdk_state_close(&forwarder);
	assert_int_equal(dpdk_state_create(PATH, 1, BACKENDS, true, &forwarder, NULL), 0);
	assert_int_equal(dpdk_state_counters(&forwarder, 0)->sent, 5);
	dpdk_state_add_reasons(&forwarder, &all, &ipv6);
	assert_int_equal(all.packets[LB_REASON_SERVER_REQUEST], 221);
	assert_int_equal(dpdk_state_director(&forwarder, 0)->servers[id].flows, 41);
	assert_int_equal(dpdk_state_director(&forwarder, 0)->servers[1].flows, 0);
	assert_int_equal(dpdk_state_outcomes(&forwarder, 0)[id].refused, 61);
	assert_int_equal(dpdk_state_outcomes(&forwarder, 0)[1].refused, 0);
	older_bytes = (char *)dpdk_state_syn_times(&forwarder) - (char *)forwarder.shared;
	assert_int_equal(truncate(PATH, older_bytes), 0); /* as an earlier release has it */
	assert_int_equal(dpdk_state_open(PATH, &cut), 0);
	assert_null(dpdk_state_outcomes(&cut, 0));
	dpdk_state_close(&cut);
	assert_int_equal(truncate(PATH, older_bytes - 1), 0);
	assert_int_equal(dpdk_state_open(PATH, &cut), -EPROTO);
}

static void files_of_another_layout_are_refused_and_replaced(void **state)
{
	struct dpdk_state other;

	(void)state;
	assert_int_equal(dpdk_state_open("/run/none", &other), -ENOENT);
	assert_false(dpdk_state_alive(&other));
	assert_true(dpdk_state_grace(&other, 0));
	forwarder.shared->magic++;
	assert_int_equal(dpdk_state_open(PATH, &other), -EPROTO);
	forwarder.shared->magic--;
	assert_int_equal(truncate(PATH, (off_t)forwarder.bytes - 1), 0);
	assert_int_equal(dpdk_state_open(PATH, &other), -EPROTO);
	assert_int_equal(truncate(PATH, 0), 0);
	assert_int_equal(dpdk_state_open(PATH, &other), -EPROTO);
	dpdk_state_close(&forwarder);
	assert_int_equal(start_forwarder(), 0);
}

static void counters_follow_their_backend(void **state)
{
	struct lb_backend_counters *of = dpdk_state_counters(&forwarder, 1)->backends;

	(void)state;
	of[0].packets = 9;
	dpdk_state_move(&reader, 0, BACKENDS - 1);
	dpdk_state_move(&reader, 0, BACKENDS);
	dpdk_state_move(&reader, UINT32_MAX, 0);
	assert_int_equal(of[0].packets, 0);
	assert_int_equal(of[BACKENDS - 1].packets, 9);
	assert_int_equal(of[BACKENDS].packets, 0);
}

static void a_grace_period_waits_for_lcores_that_read(void **state)
{
	uint64_t token;

	(void)state;
	assert_true(dpdk_state_grace(&reader, 0));
	dpdk_state_quiet(forwarder.shared, DPDK_LCORES_MAX - 1);
	token = dpdk_state_raise(&reader);
	assert_false(dpdk_state_seen(&reader, token));
	dpdk_state_quiet(forwarder.shared, DPDK_LCORES_MAX - 1);
	assert_true(dpdk_state_seen(&reader, token));
	assert_false(dpdk_state_grace(&reader, 1));
	dpdk_state_close(&forwarder);
	assert_true(dpdk_state_grace(&reader, 1));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(one_forwarder_runs_at_a_time),
	    TEST(the_next_forwarder_inherits_the_sums),
	    TEST(the_director_has_a_part_of_its_own),
	    TEST(files_of_another_layout_are_refused_and_replaced),
	    TEST(counters_follow_their_backend),
	    TEST(a_grace_period_waits_for_lcores_that_read),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}

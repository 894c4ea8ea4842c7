/* SPDX-License-Identifier: BSD-2-Clause */
/* Rates from the counters of a data plane (view.h), by a clock of the test's own. */
#include "agent/page/traffic.h"

#include "tests/unit/agent/show/view.h"

static uint64_t now_ns;
static struct traffic traffic;
static uv_loop_t loop;

uint64_t __wrap_uv_hrtime(void);
uint64_t __wrap_uv_hrtime(void)
{
	return now_ns;
}

static int set_up(void **state)
{
	traffic = (struct traffic){.loop = &loop, .board = board_new(), .run_dir = view.run_dir};
	if (view_set_up(state))
		return -1;
	/* A real task's MAC ends in all of its address. */
	for (int i = WEB_BACKENDS + 1; i <= ONE_BACKENDS; i++)
		view.node.tables.backends[i].t.inner_dst[2] = 10;
	return uv_loop_init(&loop);
}

static int tear_down(void **state)
{
	traffic_forget(&traffic);
	board_free(traffic.board);
	return uv_loop_close(&loop) || view_tear_down(state);
}

/* Two seconds later the counters are so many times what view.h begins with: all the board has. */
static const char *look(uint32_t times)
{
	static char text[2048];
	struct board_place place = {0};

	now_ns += UINT64_C(2000000000);
	view.times = times;
	traffic_look(&traffic);
	traffic_look(&traffic); /* it is busy */
	uv_run(&loop, UV_RUN_DEFAULT);
	text[board_read(traffic.board, &place, text, sizeof(text) - 1)] = 0;
	return strchr(text, '[');
}

/* Task 1 of host1 is of two services: backends 41 and 50. */
static const char once_a_second[] = "[[\"10.255.0.1\",{\"in\":10,\"out\":1000,\"new\":7}],"
				    "[\"10.255.1.1\",{\"in\":9100,\"out\":0,\"new\":2091}],"
				    "[\"10.255.2.1\",{\"in\":4200,\"out\":0,\"new\":1042}],"
				    "[\"10.255.0.2\",{\"in\":20,\"out\":2000,\"new\":14}],"
				    "[\"10.255.0.3\",{\"in\":30,\"out\":3000,\"new\":21}],"
				    "[\"link/10.9.0.11\",{\"in\":9100,\"out\":0,\"new\":2091}],"
				    "[\"link/10.9.0.12\",{\"in\":4200,\"out\":0,\"new\":1042}]]}";
static const char nothing[] = "[]}";

static void rates_are_of_two_looks(void **state)
{
	(void)state;
	node_port(&view.node, 8001, false, 2, 81, 0); /* another of web, which is counted once */
	assert_string_equal(look(5), nothing);
	assert_string_equal(look(7), once_a_second);
	assert_string_equal(look(7), nothing);
	assert_int_equal(view.opened, 3);
}

static void counters_begin_anew(void **state)
{
	(void)state;
	look(100);
	assert_string_equal(look(2), once_a_second);
}

static void tasks_come_and_go(void **state)
{
	struct lb_task *tasks = view.node.tables.tasks;
	const char *text;

	(void)state;
	look(2);
	tasks[1].addr_be = BE32(TASK_ADDR(0, 9));
	text = look(4);
	assert_null(strstr(text, "10.255.0.1\""));
	assert_non_null(strstr(text, "10.255.0.9\",{\"in\":20,"));
	assert_non_null(strstr(text, "10.255.0.3\",{\"in\":30,"));
}

static void the_data_plane_is_away(void **state)
{
	(void)state;
	look(1);
	view.refused = -ENOENT;
	assert_string_equal(look(2), nothing);
	view.refused = 0;
	assert_string_equal(look(3), nothing);
	assert_string_equal(look(5), once_a_second);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(rates_are_of_two_looks, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(counters_begin_anew, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(tasks_come_and_go, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(the_data_plane_is_away, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

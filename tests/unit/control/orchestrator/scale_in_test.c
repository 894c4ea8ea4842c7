// SPDX-License-Identifier: BSD-2-Clause
#include "control/orchestrator/scale_in.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SLOTS = 4 };

/* Slots 1 and 2 are on one node, 3 and 4 on another. */
static const struct scene {
	double connections[SLOTS], cores[SLOTS];
	size_t kept;
	const char *staying;
} scenes[] = {
    {{0}, {0}, 4, "1234"},
    {{0}, {0}, 2, "1-3-"},
    {{0, 0, 0, 1}, {0}, 1, "---4"},
    {{0, 0, 1, 1}, {0}, 2, "--34"},         /* clients before the spread */
    {{0}, {0, 0, 0.5, 0.1}, 2, "--34"},     /* behind a proxy */
    {{0, 0, 0, 9}, {0}, 2, "1--4"},         /* the busy task counts for its node */
    {{100, 101, 110, 111}, {0}, 2, "-2-4"}, /* similar loads */
    {{0, 0, 100, 101}, {0}, 1, "---4"},
    {{0}, {0, 0, 0.01, 0.02}, 2, "1--4"}, /* health checks */
    {{0, 1, 0, 0}, {0.02, 0, 0.02, 0.02}, 1, "-2--"},
};

static void play(const struct scene *scene)
{
	static char nodes[SLOTS][2] = {"a", "a", "b", "b"};
	struct scale_in_task tasks[SLOTS];
	Fl__Task stored[SLOTS];
	char staying[] = "----";

	for (size_t i = 0; i < SLOTS; i++) {
		stored[i] = (Fl__Task){.slot = i + 1, .node_id = nodes[i]};
		tasks[i] =
		    (struct scale_in_task){.task = &stored[i], .connections = scene->connections[i], .cores = scene->cores[i]};
	}
	scale_in_order(tasks, SLOTS, scene->kept);
	for (size_t i = 0; i < scene->kept; i++)
		staying[tasks[i].task->slot - 1] = (char)('0' + tasks[i].task->slot);
	assert_string_equal(staying, scene->staying);
}

static void test_who_stays(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(scenes) / sizeof(scenes[0]); i++)
		play(&scenes[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_who_stays)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

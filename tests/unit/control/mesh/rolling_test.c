/* SPDX-License-Identifier: BSD-2-Clause */
/* Services that are updated or scaled: how many slots move, and how many changes are made. */
#include "tests/unit/control/mesh/told.h"

enum { ROLLING = 10, ROLLING_SIZE = 3079 };

/* Builds the next ring. owners: task numbers by slot. Returns how many slots changed hands. */
static uint32_t follow_ring(uint8_t owners[ROLLING_SIZE])
{
	const Fl__MeshService *web;
	const uint16_t *places;
	uint32_t moved = 0;

	tell(&bed, &node);
	web = service_of(&node, "web");
	places = (const uint16_t *)(const void *)web->ring->owners.data;
	assert_int_equal(web->ring->size, ROLLING_SIZE);
	for (uint32_t s = 0; s < ROLLING_SIZE; s++) {
		const uint8_t owner = (uint8_t)atoi(web->backends[places[s]]->task_id + 1);

		moved += owners[s] != owner;
		owners[s] = owner;
	}
	return moved;
}

/* A moved slot costs its connections a search, so each step moves only one task's share. */
static void test_rolling_update(void **state)
{
	enum { SHARE = ROLLING_SIZE / ROLLING };
	uint8_t owners[ROLLING_SIZE] = {0};
	char id[16];

	(void)state;
	for (int i = 0; i < ROLLING; i++) {
		snprintf(id, sizeof(id), "t%d", i);
		run_task(id, i % 2 ? "n1" : "n2");
	}
	follow_ring(owners);
	for (int i = 0; i < ROLLING; i++) {
		snprintf(id, sizeof(id), "t%d", i);
		move_task(c, id, FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
		assert_in_range(follow_ring(owners), SHARE, SHARE + 1);
		move_task(c, id, FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__SHUTDOWN);
		snprintf(id, sizeof(id), "t%d", ROLLING + i);
		run_task(id, "n3");
		assert_in_range(follow_ring(owners), SHARE, SHARE + 1);
	}
}

/* A patient table makes one change of tasks that start together; whatever else happens is not kept waiting. */
static void test_tasks_that_start_together(void **state)
{
	(void)state;
	run_task("a", "n1");
	mesh_table_be_patient(bed.table, true);
	assert_string_equal(backends("web"), "a@n1");
	place_task(c, "b", "web", "n2");
	place_task(c, "d", "web", "n1");
	place_task(c, "e", "web", "n2");
	move_task(c, "b", FL__TASK_STATE__STARTING, FL__TASK_STATE__RUNNING);
	move_task(c, "d", FL__TASK_STATE__PREPARING, FL__TASK_STATE__RUNNING);
	move_task(c, "e", FL__TASK_STATE__STARTING, FL__TASK_STATE__RUNNING);

	move_task(c, "b", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	assert_string_equal(backends("web"), "a@n1");
	assert_true(mesh_table_gathers(bed.table));
	move_task(c, "d", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	assert_string_equal(backends("web"), "a@n1");
	/* The last one has come to nothing. */
	move_task(c, "e", FL__TASK_STATE__FAILED, FL__TASK_STATE__RUNNING);
	assert_string_equal(backends("web"), "a@n1 b@n2 d@n1");
	assert_false(mesh_table_gathers(bed.table));

	/* Nor is a task that ends kept in the ring because another starts. */
	place_task(c, "f", "web", "n2");
	move_task(c, "f", FL__TASK_STATE__STARTING, FL__TASK_STATE__RUNNING);
	place_task(c, "g", "web", "n2");
	move_task(c, "g", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	assert_string_equal(backends("web"), "a@n1 b@n2 d@n1");
	move_task(c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	assert_string_equal(backends("web"), "a@n1:drain b@n2 d@n1 g@n2");
	assert_false(mesh_table_gathers(bed.table));

	/* Patience has an end. */
	place_task(c, "h", "web", "n2");
	move_task(c, "h", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	assert_string_equal(backends("web"), "a@n1:drain b@n2 d@n1 g@n2");
	mesh_table_be_patient(bed.table, false);
	assert_string_equal(backends("web"), "a@n1:drain b@n2 d@n1 g@n2 h@n2");
}

int main(void)
{
#define MESH_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
	    MESH_TEST(test_rolling_update),
	    MESH_TEST(test_tasks_that_start_together),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

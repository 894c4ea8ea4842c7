/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A new leader that is short of memory tells the whole mesh or says that it cannot
 * (tests/unit/refusal.h): table.c, service.c, ports.c, access.c, overlay.c, update.c.
 */
#include <errno.h>

#include "tests/unit/control/mesh/bed.h"
#include "tests/unit/refusal.h"

static struct mesh_bed bed;
static struct mesh_state node;
static Fl__MeshUpdate *inherited;
static uint8_t told[1 << 16];
static size_t told_size;

static int take_over(void)
{
	struct mesh_table *table = mesh_table_new();
	const uint32_t address = 0x0a0000c0;
	const void *bytes = NULL;
	uint64_t base = 0;
	int rc = table ? mesh_table_reset(table, view(&bed.c), inherited) : -ENOMEM;

	rc = rc ? rc : mesh_table_set_addresses(table, "n1", &address, 1);
	rc = rc ? rc : mesh_table_build(table);
	if (!rc)
		bytes = mesh_table_update(table, &base, &told_size);
	if (!rc && told_size > sizeof(told))
		rc = -ENOMEM;
	else if (!rc && bytes)
		memcpy(told, bytes, told_size);
	if (table)
		mesh_table_free(table);
	return rc;
}

static const char *is_whole_or_refused(int err)
{
	static char text[2 * sizeof(told) + 1];
	Fl__MeshUpdate *update;

	if (err)
		return err == -ENOMEM && refusal_errno() ? NULL : "it fails for another reason";
	update = told_size ? fl__mesh_update__unpack(NULL, told_size, told) : NULL;
	if (!update)
		return "it tells nothing";
	update->version = 0; /* each leader draws its own */
	told_size = fl__mesh_update__pack(update, told);
	fl__mesh_update__free_unpacked(update, NULL);
	for (size_t i = 0; i < told_size; i++)
		snprintf(text + 2 * i, 3, "%02x", told[i]);
	return refusal_same_text(text) ? NULL : "it tells another mesh";
}

static int setup(void **state)
{
	static const char *const tasks[][3] = {
	    {"a", "web", "n1"}, {"b", "web", "n2"}, {"c", "db", "n2"}};
	struct cluster *c = &bed.c;

	(void)state;
	bed_open(&bed);
	put_node(c, "n1", "192.0.2.1", false);
	put_node(c, "n2", "192.0.2.2", false);
	put_network(c, (struct test_network){.id = "back", .subnets = "172.16.1.0/24"});
	cluster_run(c);
	put_service(c, (struct test_service){.id = "web",
					     .networks = "back",
					     .ports = "8000:80,u53:53",
					     .allow = "10.0.0.0/8"});
	put_service(c, (struct test_service){.id = "db", .networks = "back:database"});
	cluster_run(c);
	for (size_t i = 0; i < COUNT(tasks); i++) {
		place_task(c, tasks[i][0], tasks[i][1], tasks[i][2]);
		move_task(c, tasks[i][0], FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	}
	tell(&bed, &node);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	free(inherited);
	mesh_state_clear(&node);
	bed_close(&bed);
	return 0;
}

static void from_the_store_alone(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){NULL, take_over, is_whole_or_refused});
}

static void with_what_the_last_leader_told(void **state)
{
	(void)state;
	inherited = mesh_state_message(&node);
	assert_non_null(inherited);
	refuse_each_call(&(struct trial){NULL, take_over, is_whole_or_refused});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(from_the_store_alone),
	    cmocka_unit_test(with_what_the_last_leader_told),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}

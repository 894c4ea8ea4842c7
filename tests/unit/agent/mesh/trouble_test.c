/* SPDX-License-Identifier: BSD-2-Clause */
/* A data plane that is slow or refuses, updates that contradict themselves, an agent that starts anew. */
#include "tests/unit/agent/mesh/noted.h"

/* A new agent knows it before any leader speaks; what a crash left half written is passed over. */
static void test_kept_on_disk(void **state)
{
	char path[128], before[sizeof(plane.text)];
	uint64_t version;
	FILE *f;

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	run_task("b", "n2");
	hear();
	run_task("d", "n2");
	strcpy(before, hear());
	version = mesh_apply_version(mesh);
	close_mesh();

	snprintf(path, sizeof(path), "%s/mesh", folder);
	f = fopen(path, "ae");
	assert_non_null(f);
	fputs("half a message", f);
	fclose(f);
	plane.text[0] = '\0';
	open_mesh();
	assert_true(mesh_apply_version(mesh) == version);
	turn();
	assert_int_equal(plane.opened, 1); /* not before it is known who we are */
	mesh_apply_set_node(mesh, "n1", vtep);
	turn();
	assert_string_equal(plane.text, before);
	/* And goes on from there. */
	run_task("e", "n2");
	hear();
	version = mesh_apply_version(mesh);
	close_mesh();
	open_mesh();
	assert_true(mesh_apply_version(mesh) == version);
	assert_int_equal(mesh_apply_current(mesh)->services[0]->n_backends, 3);
}

/* The loop goes on while the kernel takes its time. What it had when that began stays as it was;
 * what comes meanwhile is applied after it, together. */
static void test_slow_data_plane(void **state)
{
	const struct network_link link = {.address.s_addr = htonl(0x0a000063)};
	uint32_t a;

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	run_task("a", "n1");
	a = address_of("a");
	mesh_apply_set_task(mesh, "a", "fl-a0", &link);
	assert_heard("web %u=active,fl-a0", a);

	plane.gated = true;
	mesh_apply_drain_task(mesh, "a");
	uv_run(&loop, UV_RUN_NOWAIT);
	run_task("b", "n2");
	hear_out();
	for (char id[] = "t0"; id[1] <= '9'; id[1]++) /* the list of tasks moves */
		assert_int_equal(mesh_apply_set_task(mesh, id, "fl-t", &link), 0);
	cluster_delete(c, STORE_SERVICE, "web");
	move_task(c, "a", FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__REMOVE);
	move_task(c, "b", FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__REMOVE);
	hear_out();
	uv_run(&loop, UV_RUN_NOWAIT);
	assert_false(mesh_apply_has_followed(mesh));
	assert_string_equal(drained, "");
	uv_sem_post(&plane.gate);
	while (!*drained)
		uv_run(&loop, UV_RUN_ONCE);
	uv_sem_post(&plane.gate);
	turn();
	assert_int_equal(plane.applied, 3);
	assert_string_equal(plane.text, "");

	/* Leaving, and stopping, wait for it too. */
	mkdir(pins, 0700);
	mesh_apply_set_task(mesh, "c", "fl-c0", &link);
	uv_run(&loop, UV_RUN_NOWAIT);
	mesh_apply_set_node(mesh, NULL, (struct in_addr){0});
	assert_int_equal(plane.detached, 0);
	uv_sem_post(&plane.gate);
	turn();
	assert_int_equal(plane.closed, 1);
	assert_int_equal(plane.detached, 1);
	plane.gated = false;
}

/* docker restart during a slow apply, which has the interfaces of the run before. */
static void test_apply_of_an_earlier_run(void **state)
{
	const struct network_plan plan = {.task_id = "h", .links = {{.vni = 4097}}, .link_count = 1};

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	hear();
	plane.gated = true;
	assert_int_equal(mesh_apply_join(mesh, &plan), 0);
	uv_run(&loop, UV_RUN_NOWAIT);
	mesh_apply_remove_task(mesh, "h");
	assert_int_equal(mesh_apply_join(mesh, &plan), 0);
	uv_sem_post(&plane.gate);
	while (plane.applied < 3)
		uv_run(&loop, UV_RUN_NOWAIT);
	assert_int_equal(mesh_apply_way(mesh, "h"), MESH_WAY_NONE);
	uv_sem_post(&plane.gate);
	turn();
	assert_int_equal(mesh_apply_way(mesh, "h"), MESH_WAY_HERE);
}

/* The assignment comes first, and the mesh with the new service during a slow apply. */
static void test_names_of_a_new_service(void **state)
{
	const struct network_plan plan = {.task_id = "d", .links = {{.vni = 5001}}, .link_count = 1};

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	put_network(c, (struct test_network){.id = "back", .subnets = "172.16.1.0/24", .vni = "5001"});
	cluster_run(c);
	hear();
	plane.gated = true;
	assert_int_equal(mesh_apply_join(mesh, &plan), 0);
	uv_run(&loop, UV_RUN_NOWAIT);
	put_service(c, (struct test_service){.id = "db", .networks = "back"});
	cluster_run(c);
	place_task(c, "d", "db", "n1");
	move_task(c, "d", FL__TASK_STATE__ASSIGNED, FL__TASK_STATE__RUNNING);
	hear_out();
	assert_int_equal(name_count, 0);
	mesh_apply_hurry_names(mesh);
	assert_int_equal(name_count, 2); /* db and tasks.db */

	uv_sem_post(&plane.gate);
	while (mesh_apply_way(mesh, "d") == MESH_WAY_NONE)
		uv_run(&loop, UV_RUN_ONCE);
	assert_int_equal(name_count, 2);
	assert_false(mesh_apply_has_names(mesh, "d"));
	uv_sem_post(&plane.gate);
	turn();
	assert_true(mesh_apply_has_names(mesh, "d"));

	mesh_apply_remove_task(mesh, "d");
	assert_int_equal(mesh_apply_join(mesh, &plan), 0);
	assert_false(mesh_apply_has_names(mesh, "d"));
}

static void test_bad_updates(void **state)
{
	Fl__MeshUpdate update = FL__MESH_UPDATE__INIT;
	Fl__MeshService service = FL__MESH_SERVICE__INIT, *list = &service;
	char before[sizeof(plane.text)];

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	run_task("b", "n2");
	strcpy(before, hear());
	update.version = update.since = 5;
	assert_int_equal(mesh_apply_update(mesh, &update), -ESTALE);
	assert_non_null(mesh_apply_current(mesh));
	update.since = mesh_apply_version(mesh);
	update.services = &list;
	update.n_services = 1;
	service.id = t("web");
	assert_int_equal(mesh_apply_update(mesh, &update), -EBADMSG);
	assert_null(mesh_apply_current(mesh));
	turn();
	assert_string_equal(plane.text, before); /* what was good stays */
	assert_string_equal(hear(), before);     /* all is told again */
}

static void test_tries_again(void **state)
{
	const unsigned int second = 1100;
	uint64_t until;

	(void)state;
	plane.fail = -ENOSPC;
	mesh_apply_set_node(mesh, "n1", vtep);
	hear();
	assert_int_equal(plane.applied, 1);
	plane.fail = 0;
	uv_update_time(&loop);
	until = uv_now(&loop) + 10 * second;
	while (plane.applied < 2 && uv_now(&loop) < until)
		uv_run(&loop, UV_RUN_ONCE);
	turn();
	assert_string_equal(plane.text, "web");
}

/* As by DHCP after a boot: the pause that has grown meanwhile does not count. */
static void test_late_address(void **state)
{
	(void)state;
	plane.refused = -EINVAL;
	mesh_apply_set_node(mesh, "n1", vtep);
	hear();
	assert_int_equal(plane.opened, 1);
	mesh_apply_set_addresses6(mesh, &in6addr_loopback, 1);
	turn();
	assert_int_equal(plane.opened, 2);
	plane.refused = 0;
	assert_int_equal(mesh_apply_set_addresses(mesh, &vtep, 1), 0);
	turn();
	assert_string_equal(plane.text, "web");
}

/* A second of CPU for each try: not again for each change, and it is said once. */
static void test_refused(void **state)
{
	const struct network_link link = {.address.s_addr = htonl(0x0a000063)};
	const unsigned int changes = 40;

	(void)state;
	plane.refused = -EACCES;
	mesh_apply_set_node(mesh, "n1", vtep);
	hear();
	assert_int_equal(plane.opened, 1);
	assert_string_equal(mesh_apply_problem(mesh), "the kernel refuses it");
	assert_string_equal(mesh_apply_description(mesh), "");
	for (unsigned int i = 0; i < changes; i++) {
		assert_int_equal(mesh_apply_set_task(mesh, "a", "fl-a0", &link), 0);
		turn();
	}
	assert_in_range(plane.opened, 1, changes / 4);
	assert_int_equal(said, 1);
	/* Who wants to stop a task does not wait for it. */
	assert_int_equal(mesh_apply_drain_task(mesh, "a"), 0);
	turn();
	assert_string_equal(drained, "a");
	plane.refused = 0;
	while (!*mesh_apply_description(mesh))
		uv_run(&loop, UV_RUN_ONCE);
	assert_string_equal(mesh_apply_description(mesh), "noted");
	assert_string_equal(mesh_apply_problem(mesh), "");
	assert_int_equal(said, 2);
}

static void test_retry(void **state)
{
	static const uint64_t pauses[] = {1000, 2000, 4000, 8000, 16000, 32000, 60000, 60000};
	struct retry retry = {0};
	uint64_t now = 5;

	(void)state;
	assert_int_equal(retry_wait_ms(&retry, now), 0);
	for (size_t i = 0; i < COUNT(pauses); i++) {
		retry_failed(&retry, now);
		assert_int_equal(retry_wait_ms(&retry, now), pauses[i]);
		assert_int_equal(retry_wait_ms(&retry, now + pauses[i] - 1), 1);
		assert_int_equal(retry_wait_ms(&retry, now + pauses[i]), 0);
		retry.hurries = true; /* something has changed */
		assert_int_equal(retry_wait_ms(&retry, now), pauses[i] / 4);
		now += pauses[i];
	}
	/* Many failures at once are one. */
	retry = (struct retry){0};
	for (int i = 0; i < 10; i++)
		retry_failed(&retry, now += 10);
	assert_int_equal(retry_wait_ms(&retry, now), 1000);
}

/* With its NIC given to DPDK, a node can join a cluster only through the data plane. */
static void test_open_without_a_cluster(void **state)
{
	(void)state;
	plane.carries_the_node = true;
	assert_int_equal(mesh_apply_set_addresses(mesh, &vtep, 1), 0);
	turn();
	assert_int_equal(plane.opened, 1);
	assert_int_equal(plane.applied, 0);
	assert_string_equal(mesh_apply_description(mesh), "noted");
	assert_int_equal(mesh_apply_set_node(mesh, "n1", vtep), 0);
	assert_heard("web");
	assert_int_equal(plane.opened, 1);
	assert_int_equal(mesh_apply_set_node(mesh, NULL, vtep), 0);
	turn();
	assert_int_equal(plane.opened - plane.closed, 1);
}

int main(void)
{
#define MESH_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
	    MESH_TEST(test_kept_on_disk),
	    MESH_TEST(test_bad_updates),
	    MESH_TEST(test_slow_data_plane),
	    MESH_TEST(test_tries_again),
	    MESH_TEST(test_late_address),
	    MESH_TEST(test_refused),
	    cmocka_unit_test(test_retry),
	    MESH_TEST(test_open_without_a_cluster),
	    MESH_TEST(test_apply_of_an_earlier_run),
	    MESH_TEST(test_names_of_a_new_service),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

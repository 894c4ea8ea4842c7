/* SPDX-License-Identifier: BSD-2-Clause */
/* What the leader says and what this node knows, as the data plane gets it. */
#include "tests/unit/agent/mesh/noted.h"

/* With the mesh, before any task needs it. */
static void test_attaches_in_a_cluster(void **state)
{
	(void)state;
	cluster_delete(c, STORE_SERVICE, "web");
	mesh_apply_set_node(mesh, "n1", vtep);
	turn();
	assert_int_equal(plane.opened, 0);
	assert_heard("");
	assert_int_equal(plane.opened, 1);
	put_service(c, (struct test_service){.id = "web", .ports = "8000:80"});
	cluster_run(c);
	assert_heard("web");
	assert_int_equal(plane.opened, 1);
	assert_int_equal(plane.peers, 1);
	assert_int_equal(plane.vias, 2);
	assert_int_equal(plane.addresses, 1);
	cluster_delete(c, STORE_SERVICE, "web");
	assert_heard("");
	assert_int_equal(plane.closed, 0); /* stays */
	/* A swarm that is left leaves nothing. */
	mkdir(pins, 0700);
	mesh_apply_set_node(mesh, NULL, (struct in_addr){0});
	assert_int_equal(plane.closed, 1);
	assert_int_equal(plane.detached, 1);
	assert_int_equal(mesh_apply_version(mesh), 0);
	assert_null(mesh_apply_current(mesh));
}

/* It takes connections when both have named it, whoever speaks first. */
static void test_local_tasks(void **state)
{
	uint32_t a, b, generation;
	const struct network_link link = {.address.s_addr = htonl(0x0a000063)};

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	run_task("a", "n1");
	run_task("b", "n2");
	a = address_of("a");
	b = address_of("b");
	assert_heard("web %u=down %u=active", a, b);
	mesh_apply_set_task(mesh, "a", "fl-a0", &link);
	mesh_apply_set_task(mesh, "late", "fl-l0", &link);
	assert_int_equal(mesh_apply_way(mesh, "a"), MESH_WAY_NONE);
	turn();
	assert_int_equal(mesh_apply_way(mesh, "a"), MESH_WAY_LED);
	assert_int_equal(mesh_apply_way(mesh, "late"), MESH_WAY_HERE);
	assert_heard("web %u=active,fl-a0 %u=active", a, b);
	assert_in_range(plane.slots[0], 515, 516);
	assert_int_equal(plane.tasks, 2); /* also the one that nobody has named */

	/* Without the leader, at once; and then as the leader has it. */
	generation = plane.generation;
	assert_int_equal(mesh_apply_drain_task(mesh, "a"), 0);
	assert_string_equal(drained, "");
	turn();
	assert_string_equal(drained, "a");
	assert_int_equal(plane.slots[0], 0);
	assert_int_equal(plane.slots[1], 1031);
	assert_int_equal(plane.generation, generation + 1);
	move_task(c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	assert_heard("web %u=drain,fl-a0 %u=active", a, b);
	assert_int_equal(plane.slots[0], 0);
	assert_int_equal(plane.generation, generation + 1);
	mesh_apply_remove_task(mesh, "a");
	turn();
	assert_heard("web %u=down %u=active", a, b);

	/* The last one keeps what it has: nobody else is there to take it. */
	move_task(c, "b", FL__TASK_STATE__FAILED, FL__TASK_STATE__RUNNING);
	run_task("late", "n1");
	hear();
	generation = plane.generation;
	assert_int_equal(mesh_apply_drain_task(mesh, "late"), 0);
	turn();
	assert_string_equal(drained, "late");
	assert_int_equal(mesh_apply_drain_task(mesh, "nobody"), -ENOENT);
	assert_int_equal(plane.generation, generation);
}

/* A task is called running once connections reach it, so the leader sends them before. */
static void test_starting(void **state)
{
	const struct network_link link = {.address.s_addr = htonl(0x0a000063)};

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	place_task(c, "a", "web", "n1");
	mesh_apply_set_task(mesh, "a", "fl-a0", &link);
	move_task(c, "a", FL__TASK_STATE__STARTING, FL__TASK_STATE__RUNNING);
	set_health(c, "a", false);
	assert_heard("web");
	assert_int_equal(mesh_apply_way(mesh, "a"), MESH_WAY_HERE);
	assert_true(mesh_apply_publishes(mesh, &(struct dp_port){.protocol = IPPROTO_TCP, .published = 8000}));
	assert_false(mesh_apply_publishes(mesh, &(struct dp_port){.protocol = IPPROTO_UDP, .published = 8000}));
	assert_false(mesh_apply_publishes(mesh, &(struct dp_port){.protocol = IPPROTO_TCP, .published = 80}));
	set_health(c, "a", true);
	assert_heard("web %u=active,fl-a0", address_of("a"));
	assert_int_equal(mesh_apply_way(mesh, "a"), MESH_WAY_LED);
}

/* Ports of host mode: a service that only this node has, as long as the task does not end. */
static void test_published_here(void **state)
{
	const struct network_link link = {.address.s_addr = htonl(0x0a000063)};
	const struct dp_port port = {.protocol = 6, .published = 8005, .target = 80};

	(void)state;
	cluster_delete(c, STORE_SERVICE, "web");
	mesh_apply_set_node(mesh, "n1", vtep);
	hear();
	assert_int_equal(mesh_apply_publish_here(mesh, "h", &port, 1), -ENOENT);
	mesh_apply_set_task(mesh, "h", "fl-h0", &link);
	assert_int_equal(mesh_apply_publish_here(mesh, "h", &port, 1), 0);
	turn();
	assert_int_equal(mesh_apply_way(mesh, "h"), MESH_WAY_HERE);
	assert_string_equal(plane.text, "h 99=active,fl-h0");
	mesh_apply_drain_task(mesh, "h");
	turn();
	assert_string_equal(plane.text, "h 99=drain,fl-h0");
	mesh_apply_remove_task(mesh, "h");
	turn();
	assert_string_equal(plane.text, "");
}

/* docker restart: its interfaces are new ones, by the same names. */
static void test_runs_again(void **state)
{
	const struct network_link link = {.address.s_addr = htonl(0x0a000063), .vni = 4097};
	struct network_plan plan = {.task_id = "h", .links = {link}, .link_count = 1};

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	hear();
	assert_int_equal(mesh_apply_join(mesh, &plan), 0);
	assert_int_equal(mesh_apply_way(mesh, "h"), MESH_WAY_NONE);
	turn();
	assert_int_equal(mesh_apply_way(mesh, "h"), MESH_WAY_HERE);
	mesh_apply_remove_task(mesh, "h");
	turn();
	assert_int_equal(mesh_apply_join(mesh, &plan), 0);
	assert_int_equal(mesh_apply_way(mesh, "h"), MESH_WAY_NONE);
	turn();
	assert_int_equal(mesh_apply_way(mesh, "h"), MESH_WAY_HERE);
}

/* What the node knows of itself holds at once, also while nobody leads. */
static void test_own_addresses(void **state)
{
	const struct in_addr list[] = {
	    {htonl(0xc0000201)}, {htonl(0x0a000005)}, {htonl(0xac110001)}};
	const uint32_t elsewhere[] = {htonl(0x0a000005)};

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	mesh_table_set_addresses(bed.table, "n1", (const uint32_t[]){htonl(0x0a000007)}, 1);
	hear();
	assert_string_equal(plane.own, "2.1 0.7"); /* as the leader knows it */
	assert_int_equal(mesh_apply_set_addresses(mesh, list, 3), 0);
	turn();
	assert_string_equal(plane.own, "2.1 0.5 0.1");
	assert_int_equal(plane.addresses, 3);
	/* A leader of an older release tells others nothing of them. */
	mesh_apply_set_addresses(mesh, NULL, 0);
	turn();
	assert_string_equal(plane.own, "2.1 0.7");
	/* One moves to another node: that is another way in. */
	mesh_table_set_addresses(bed.table, "n1", NULL, 0);
	mesh_table_set_addresses(bed.table, "n2", elsewhere, 1);
	mesh_apply_set_addresses(mesh, list, 1);
	hear();
	assert_string_equal(plane.own, "2.1");
	assert_int_equal(plane.vias, 3);
	assert_int_equal(plane.peers, 1);
}

static void test_own_ipv6_addresses_cost_nothing_until_used(void **state)
{
	const struct in6_addr own = {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, [15] = 1}};
	unsigned int before;

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	hear();
	before = plane.applied;
	mesh_apply_set_addresses6(mesh, &own, 1);
	turn();
	assert_int_equal(plane.applied, before);
	put_service(&bed.c, (struct test_service){.id = "six", .ports = "8006:80", .balancing = "families=ipv6"});
	cluster_run(&bed.c);
	hear();
	before = plane.applied;
	mesh_apply_set_addresses6(mesh, NULL, 0);
	turn();
	assert_int_equal(plane.applied, before + 1);
}

static const char *read_names(void)
{
	static char text[1024];
	char path[128];
	FILE *f;

	snprintf(path, sizeof(path), "%s/names", folder);
	f = fopen(path, "re");
	assert_non_null(f);
	memset(text, 0, sizeof(text));
	assert_true(fread(text, 1, sizeof(text) - 1, f) > 0);
	fclose(f);
	return text;
}

static void test_names(void **state)
{
	const struct in_addr known_by = {htonl(0x0a000005)};
	const char *text;
	char line[128];
	uint32_t b;

	(void)state;
	mesh_apply_set_node(mesh, "n1", vtep);
	run_task("b", "n2");
	b = address_of("b");
	hear();
	text = read_names();
	assert_non_null(strstr(text, "node n1 010200c0 010200c0 self\n"));
	assert_non_null(strstr(text, "node n2 020200c0 020200c0\n"));
	assert_non_null(strstr(text, "port web 6 8000\n"));
	snprintf(line, sizeof(line), "backend web n2 %02x00000a 02420a0000%02x 1 active\n", b, b);
	assert_non_null(strstr(text, line));
	/* What `fairlead trace --dst n1:8000` takes. */
	mesh_apply_set_addresses(mesh, &known_by, 1);
	turn();
	text = read_names();
	assert_non_null(strstr(text, "node n1 010200c0 0500000a self\n"));
	assert_null(strstr(text, "node n1 010200c0 010200c0"));
}

int main(void)
{
#define MESH_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
	    MESH_TEST(test_attaches_in_a_cluster),
	    MESH_TEST(test_local_tasks),
	    MESH_TEST(test_published_here),
	    MESH_TEST(test_runs_again),
	    MESH_TEST(test_starting),
	    MESH_TEST(test_names),
	    MESH_TEST(test_own_addresses),
	    MESH_TEST(test_own_ipv6_addresses_cost_nothing_until_used),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

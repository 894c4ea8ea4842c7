/* SPDX-License-Identifier: BSD-2-Clause */
/* What nodes are told of services, tasks and nodes, and how much is sent for it. */
#include "tests/unit/control/mesh/told.h"

static void end_task(const char *id)
{
	move_task(c, id, FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__SHUTDOWN);
}

/* How many slots a place has. */
static uint32_t share(uint32_t place)
{
	const Fl__MeshRing *ring = service_of(&node, "web")->ring;
	const uint16_t *owners = (const uint16_t *)(const void *)ring->owners.data;
	uint32_t slots = 0;

	for (uint32_t s = 0; s < ring->size; s++)
		slots += owners[s] == place;
	return slots;
}

static uint32_t generation(void)
{
	return (uint32_t)service_of(&node, "web")->ring->generation;
}

static void test_nodes_and_services(void **state)
{
	const Fl__MeshService *web;

	(void)state;
	assert_string_equal(backends("web"), "");
	assert_int_equal(node.nodes.count, 3);
	assert_int_equal(node.vni, 4096);
	assert_int_equal(node.vxlan_port, 4789);
	assert_int_equal(mesh_state_node(&node, "n2")->vtep, htonl(0xc0000202));
	assert_int_equal(mesh_state_node(&node, "n2")->n_addresses, 1);
	web = service_of(&node, "web");
	assert_string_equal(web->name, "web");
	assert_int_equal(web->n_ports, 1);
	assert_int_equal(web->ports[0]->published, 8000);
	assert_int_equal(web->ports[0]->target, 80);
	assert_int_equal(web->ring->size, 0);

	run_task("a", "n1");
	assert_string_equal(backends("web"), "a@n1");
	assert_int_equal(share(0), 1); /* one is enough for one */
	run_task("b", "n2");
	run_task("c", "n1");
	assert_string_equal(backends("web"), "a@n1 b@n2 c@n1");
	assert_in_range(share(1), 1031 / 3, 1031 / 3 + 1);

	/* Ports of the mesh alone, and what has none is not in it. */
	put_service(c, (struct test_service){.id = "db", .ports = "h5432:5432"});
	put_service(c, (struct test_service){.id = "dns", .ports = "u53:5353,h80:80,443:8443"});
	put_service(c, (struct test_service){.id = "job"});
	cluster_run(c);
	assert_string_equal(backends("db"), "none");
	assert_string_equal(backends("job"), "none");
	assert_string_equal(backends("dns"), "");
	assert_int_equal(service_of(&node, "dns")->n_ports, 2);
	cluster_delete(c, STORE_SERVICE, "dns");
	assert_string_equal(backends("dns"), "none");
	cluster_delete(c, STORE_NODE, "n3");
	tell(&bed, &node);
	assert_null(mesh_state_node(&node, "n3"));
}

/* A task's way through the mesh. */
static void test_life_of_a_task(void **state)
{
	(void)state;
	run_task("a", "n1");
	place_task(c, "b", "web", "n2");
	move_task(c, "b", FL__TASK_STATE__STARTING, FL__TASK_STATE__RUNNING);
	assert_string_equal(backends("web"), "a@n1");
	move_task(c, "b", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	set_health(c, "b", false);
	assert_string_equal(backends("web"), "a@n1 b@n2:drain");
	assert_int_equal(share(0), 1);
	set_health(c, "b", true);
	assert_string_equal(backends("web"), "a@n1 b@n2");
	assert_in_range(share(1), 515, 516);
	move_task(c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	assert_string_equal(backends("web"), "a@n1:drain b@n2");
	assert_int_equal(share(1), 1031); /* a ring never shrinks */
	move_task(c, "a", FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__SHUTDOWN);
	assert_string_equal(backends("web"), "- b@n2");
	run_task("z", "n3"); /* and it is taken again */
	assert_string_equal(backends("web"), "z@n3 b@n2");
	move_task(c, "b", FL__TASK_STATE__FAILED, FL__TASK_STATE__RUNNING);
	run_task("y", "n3"); /* not while b's slots are b's: they are told apart by places */
	assert_string_equal(backends("web"), "z@n3 - y@n3");
	assert_int_equal(share(1), 0);
}

/* A guess about nodes takes new connections from them, but never from all. */
/* Tasks are replaced one by one, and listen where they were made to. */
static void test_ports_change(void **state)
{
	(void)state;
	run_task("a", "n1");
	run_task("b", "n2");
	put_service(c, (struct test_service){.id = "web", .ports = "8000:81,9000:90"});
	cluster_run(c);
	assert_string_equal(ports("web"), "8000:80 9000:90");
	assert_string_equal(backends("web"), "a@n1 b@n2");
	run_task("d", "n3");
	assert_string_equal(ports("web"), "8000:81 9000:90");
	assert_string_equal(backends("web"), "a@n1:drain b@n2:drain d@n3");
	end_task("a");
	end_task("b");
	assert_string_equal(backends("web"), "- - d@n3");
}

/* What is open on a port that is published no more goes on as long as its task. */
static void test_ports_that_are_left(void **state)
{
	(void)state;
	run_task("a", "n1");
	run_task("b", "n2");
	put_service(c, (struct test_service){.id = "web", .ports = "8001:80"});
	cluster_run(c);
	assert_string_equal(ports("web"), "8001:80 8000:80");
	assert_string_equal(backends("web"), "a@n1 b@n2");
	end_task("a");
	cluster_delete(c, STORE_SERVICE, "web");
	assert_string_equal(ports("web"), "8000:80");
	assert_string_equal(backends("web"), "- b@n2:drain");
	assert_int_equal(service_of(&node, "web")->ring->size, 0); /* nothing new */
	/* Unless somebody else publishes it. */
	put_service(c, (struct test_service){.id = "other", .ports = "8000:8080"});
	cluster_run(c);
	assert_string_equal(backends("web"), "none");
	assert_string_equal(ports("other"), "8000:8080");
}

/* As the node has it, "all" where the service says nothing. */
static const char *allowed(const char *service)
{
	static char text[128];
	const Fl__MeshService *found = service_of(&node, service);
	size_t length = 0;

	snprintf(text, sizeof(text), "all");
	for (size_t i = 0; i < found->n_allowed; i += 2)
		length += (size_t)snprintf(text + length, sizeof(text) - length, "%s%08x-%08x",
					   i ? " " : "", found->allowed[i], found->allowed[i + 1]);
	return text;
}

static void test_who_may_reach_it(void **state)
{
	struct test_service web = {.id = "web", .ports = "8000:80"};

	(void)state;
	run_task("a", "n1");
	assert_string_equal(backends("web"), "a@n1");
	assert_string_equal(allowed("web"), "all");
	web.allow = "10.0.0.0/8,192.0.2.7";
	put_service(c, web);
	cluster_run(c);
	assert_string_equal(backends("web"), "a@n1");
	assert_string_equal(allowed("web"), "0a000000-0affffff c0000207-c0000207");
	run_task("b", "n2");
	assert_string_equal(backends("web"), "a@n1 b@n2");
	assert_string_equal(allowed("web"), "0a000000-0affffff c0000207-c0000207");
	web.allow = "2001:db8::/32"; /* an older node reads only the IPv4 part */
	put_service(c, web);
	cluster_run(c);
	backends("web");
	assert_string_equal(allowed("web"), "00000000-00000000");
	assert_int_equal(service_of(&node, "web")->n_allowed6, 4);
	assert_int_equal(service_of(&node, "web")->allowed6[2], 0x20010db8ffffffff);
	/* As a manager of the release before took it: nobody, rather than all. */
	web.allow = "office";
	put_service(c, web);
	cluster_run(c);
	backends("web");
	assert_string_equal(allowed("web"), "00000000-00000000");
	web.allow = NULL;
	put_service(c, web);
	cluster_run(c);
	backends("web");
	assert_string_equal(allowed("web"), "all");
	/* It is so until its last task has gone. */
	web.allow = "192.0.2.7";
	put_service(c, web);
	cluster_run(c);
	backends("web");
	cluster_delete(c, STORE_SERVICE, "web");
	assert_string_equal(backends("web"), "a@n1:drain b@n2:drain");
	assert_string_equal(allowed("web"), "c0000207-c0000207");
}

static void test_who_is_denied(void **state)
{
	static const struct {
		const char *allow, *deny, *told;
	} rows[] = {
	    {NULL, "192.0.2.7", "00000000-c0000206 c0000208-ffffffff"},
	    {"10.0.0.0/8", "10.128.0.0/9,192.0.2.7", "0a000000-0a7fffff"},
	    {"10.0.0.0/8", "10.0.0.0/7", "00000000-00000000"},
	    {NULL, "0.0.0.0/0,::/0", "00000000-00000000"},
	    {NULL, "office", "00000000-00000000"},
	    {NULL, NULL, "all"},
	};

	(void)state;
	run_task("a", "n1");
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		put_service(c,
			    (struct test_service){.id = "web", .ports = "8000:80", .allow = rows[i].allow, .deny = rows[i].deny});
		cluster_run(c);
		backends("web");
		assert_string_equal(allowed("web"), rows[i].told);
	}
}

static void test_suspects(void **state)
{
	(void)state;
	run_task("a", "n1");
	run_task("b", "n2");
	run_task("c", "n2");
	assert_string_equal(backends("web"), "a@n1 b@n2 c@n2");
	mesh_table_suspect(bed.table, "n2", true);
	assert_string_equal(backends("web"), "a@n1 b@n2:drain c@n2:drain");
	assert_int_equal(share(0), 1031);
	mesh_table_suspect(bed.table, "n1", true);
	assert_string_equal(backends("web"), "a@n1 b@n2 c@n2");
	mesh_table_suspect(bed.table, "n2", false);
	assert_string_equal(backends("web"), "a@n1:drain b@n2 c@n2");
	/* Down is no guess. */
	put_node(c, "n2", "192.0.2.2", true);
	assert_string_equal(backends("web"), "a@n1 - -");
	put_node(c, "n1", "192.0.2.1", true);
	assert_string_equal(backends("web"), "- - -");
	assert_int_equal(service_of(&node, "web")->ring->size, 0);
	assert_int_equal(node.nodes.count, 3); /* their addresses stay ways in */
	put_node(c, "n2", "192.0.2.2", false);
	assert_string_equal(backends("web"), "b@n2 c@n2 -");
}

/* What is sent for a change is of its size, not of the service's. */
static void test_changes_are_small(void **state)
{
	char id[16];
	size_t whole;
	struct mesh_state late = {0};

	(void)state;
	for (int i = 0; i < 100; i++) {
		snprintf(id, sizeof(id), "t%03d", i);
		run_task(id, i % 2 ? "n1" : "n2");
	}
	whole = tell(&bed, &node);
	assert_true(whole > 32771 * 2);
	assert_int_equal(tell(&bed, &node), 0);
	move_task(c, "t050", FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	assert_in_range(tell(&bed, &node), 500, 5000); /* 327 slots */
	move_task(c, "t050", FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__SHUTDOWN);
	assert_in_range(tell(&bed, &node), 50, 200);
	tell(&bed, &late);
	assert_same_mesh(&node, &late);

	/* When most places are free the others move together; the ring is the same. */
	for (int i = 0; i < 80; i++) {
		snprintf(id, sizeof(id), "t%03d", i);
		move_task(c, id, FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__SHUTDOWN);
		if (i % 10 == 0)
			tell(&bed, &node);
	}
	tell(&bed, &node);
	assert_in_range(service_of(&node, "web")->n_backends, 20, 40);
	tell(&bed, &late);
	assert_same_mesh(&node, &late);
	mesh_state_clear(&late);
}

static void change_leader(struct mesh_state *leaders)
{
	Fl__MeshUpdate *mesh = leaders ? mesh_state_message(leaders) : NULL;

	assert_int_equal(mesh_table_reset(bed.table, view(c), mesh), 0);
	free(mesh);
}

static void test_new_leader_knows(void **state)
{
	struct mesh_state late = {0};
	uint32_t before, kept;
	uint64_t version;

	(void)state;
	run_task("a", "n1");
	run_task("b", "n2");
	tell(&bed, &late);
	run_task("c", "n3");
	run_task("d", "n3");
	assert_string_equal(backends("web"), "a@n1 b@n2 c@n3 d@n3");
	before = generation();
	kept = share(0);
	version = mesh_table_version(bed.table);

	/* Nobody has to be told anything but the version. */
	change_leader(&node);
	assert_int_not_equal(mesh_table_version(bed.table), version);
	assert_in_range(tell(&bed, &node), 10, 100);
	assert_int_equal(generation(), before);
	move_task(c, "d", FL__TASK_STATE__FAILED, FL__TASK_STATE__RUNNING);
	change_leader(&node); /* which has not heard of that */
	assert_string_equal(backends("web"), "a@n1 b@n2 c@n3 -");
	assert_int_equal(generation(), before + 1);
	assert_true(share(0) > kept);
	/* Who knows less than the new leader's node has to be told all. */
	assert_true(tell(&bed, &late) > 1031 * 2);
	assert_same_mesh(&node, &late);
	/* The task is forgotten: its slots still were its own. */
	tell(&bed, &node);
	cluster_delete(c, STORE_TASK, "c");
	change_leader(&node);
	assert_string_equal(backends("web"), "a@n1 b@n2 - -");
	assert_int_equal(generation(), before + 2);
	assert_int_equal(share(2), 0);
	mesh_state_clear(&late);
}

static void test_new_leader_knows_nothing(void **state)
{
	Fl__MeshUpdate *mesh;

	(void)state;
	run_task("a", "n1");
	run_task("b", "n2");
	assert_string_equal(backends("web"), "a@n1 b@n2");
	change_leader(NULL);
	assert_true(tell(&bed, &node) > 1031 * 2);
	assert_string_equal(backends("web"), "a@n1 b@n2");
	/* What is inherited is not trusted: another ring than its checksum says. */
	mesh = mesh_state_message(&node);
	mesh->services[0]->ring->checksum++;
	assert_int_equal(mesh_table_reset(bed.table, view(c), mesh), 0);
	mesh->services[0]->ring->checksum--;
	free(mesh);
	assert_true(tell(&bed, &node) > 1031 * 2);
	assert_in_range(share(0), 515, 516);
}

/* "192.0.2.2 10.0.0.5": as all nodes are told of one. */
static const char *addresses(const char *id)
{
	static char text[1024];
	const Fl__MeshNode *found;

	tell(&bed, &node);
	found = mesh_state_node(&node, id);
	text[0] = '\0';
	for (size_t i = 0; found && i < found->n_addresses; i++) {
		const uint32_t address = ntohl(found->addresses[i]);

		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%u.%u.%u.%u",
			 i ? " " : "", address >> 24, address >> 16 & 255, address >> 8 & 255,
			 address & 255);
	}
	return text;
}

static void own_addresses(const char *id, size_t count, const char *const *texts)
{
	uint32_t list[8];

	for (size_t i = 0; i < count; i++)
		assert_int_equal(inet_pton(AF_INET, texts[i], &list[i]), 1);
	assert_int_equal(mesh_table_set_addresses(bed.table, id, list, count), 0);
}

#define OWN(id, ...)                                                                               \
	own_addresses(id, COUNT(((const char *const[]){__VA_ARGS__})),                             \
		      (const char *const[]){__VA_ARGS__})

static void test_own_addresses(void **state)
{
	uint64_t version;

	(void)state;
	assert_string_equal(addresses("n2"), "192.0.2.2");
	OWN("n2", "192.0.2.2", "172.17.0.1", "10.0.0.5");
	assert_string_equal(addresses("n2"), "192.0.2.2 10.0.0.5 172.17.0.1");
	/* Bridges have the same one everywhere. */
	OWN("n3", "192.0.2.3", "172.17.0.1");
	assert_string_equal(addresses("n3"), "192.0.2.3 172.17.0.1");
	/* Nothing but the order: nobody is told. */
	version = mesh_table_version(bed.table);
	OWN("n2", "10.0.0.5", "172.17.0.1", "192.0.2.2");
	assert_int_equal(tell(&bed, &node), 0);
	assert_true(mesh_table_version(bed.table) == version);
	/* It moves, and a small message says so. */
	OWN("n2", "192.0.2.2", "172.17.0.1");
	OWN("n3", "192.0.2.3", "172.17.0.1", "10.0.0.5");
	assert_in_range(tell(&bed, &node), 20, 150);
	assert_string_equal(addresses("n2"), "192.0.2.2 172.17.0.1");
	assert_string_equal(addresses("n3"), "192.0.2.3 10.0.0.5 172.17.0.1");

	/* The next leader goes on with them, until the node itself tells. */
	change_leader(&node);
	assert_in_range(tell(&bed, &node), 10, 100);
	assert_string_equal(addresses("n3"), "192.0.2.3 10.0.0.5 172.17.0.1");
	mesh_table_set_addresses(bed.table, "n3", NULL, 0);
	assert_string_equal(addresses("n3"), "192.0.2.3");
	assert_string_equal(addresses("n2"), "192.0.2.2 172.17.0.1");
	mesh_table_set_addresses(bed.table, "nobody", NULL, 0);
}

/* What a node's uplink carries is told to all, when it changes, and by the next leader too. */
static void test_mtu(void **state)
{
	uint64_t version;

	(void)state;
	tell(&bed, &node);
	assert_int_equal(mesh_state_node(&node, "n2")->mtu, 0);
	mesh_table_set_mtu(bed.table, "n2", 1400);
	assert_in_range(tell(&bed, &node), 10, 150);
	assert_int_equal(mesh_state_node(&node, "n2")->mtu, 1400);
	assert_int_equal(mesh_state_node(&node, "n1")->mtu, 0);
	version = mesh_table_version(bed.table);
	mesh_table_set_mtu(bed.table, "n2", 1400);
	mesh_table_set_mtu(bed.table, "nobody", 1400);
	assert_int_equal(tell(&bed, &node), 0);
	assert_true(mesh_table_version(bed.table) == version);
	change_leader(&node);
	tell(&bed, &node);
	assert_int_equal(mesh_state_node(&node, "n2")->mtu, 1400);
	mesh_table_set_mtu(bed.table, "n2", 0); /* restarted as an earlier release */
	tell(&bed, &node);
	assert_int_equal(mesh_state_node(&node, "n2")->mtu, 0);
}

/* The mark reaches all nodes, also for a node without tasks, and outlives the leader. */
static void test_down_nodes_are_marked(void **state)
{
	(void)state;
	put_node(c, "n9", "192.0.2.9", false);
	tell(&bed, &node);
	assert_false(mesh_state_node(&node, "n9")->has_down);
	put_node(c, "n9", "192.0.2.9", true);
	assert_in_range(tell(&bed, &node), 10, 150);
	assert_true(mesh_state_node(&node, "n9")->down);
	assert_false(mesh_state_node(&node, "n1")->down);
	change_leader(&node);
	assert_in_range(tell(&bed, &node), 1, 30); /* only the new version */
	assert_true(mesh_state_node(&node, "n9")->down);
	put_node(c, "n9", "192.0.2.9", false);
	change_leader(&node);
	tell(&bed, &node);
	assert_false(mesh_state_node(&node, "n9")->down);
}

static void set_availability(const char *id, Fl__NodeSpec__Availability availability)
{
	Fl__Node changed = *(const Fl__Node *)store_get(view(c), STORE_NODE, id);
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;

	spec.has_availability = true;
	spec.availability = availability;
	changed.spec = &spec;
	cluster_put(c, &changed.base);
}

static void test_drained_nodes_are_marked(void **state)
{
	(void)state;
	put_node(c, "n9", "192.0.2.9", false);
	tell(&bed, &node);
	set_availability("n9", FL__NODE_SPEC__AVAILABILITY__DRAIN);
	tell(&bed, &node);
	assert_true(mesh_state_node(&node, "n9")->drained);
	change_leader(&node);
	set_availability("n9", FL__NODE_SPEC__AVAILABILITY__PAUSE);
	tell(&bed, &node);
	assert_false(mesh_state_node(&node, "n9")->drained);
}

/* All of them have to fit into the data planes' index. */
static void test_many_addresses_of_many_nodes(void **state)
{
	uint32_t list[MESH_NODE_ADDRESSES_MAX + 10];
	char id[16], address[32];
	size_t count = 0;

	(void)state;
	for (size_t i = 0; i < COUNT(list); i++)
		list[i] = htonl(0x0a000001 + (uint32_t)i);
	mesh_table_set_addresses(bed.table, "n1", list, COUNT(list));
	tell(&bed, &node);
	assert_int_equal(mesh_state_node(&node, "n1")->n_addresses, MESH_NODE_ADDRESSES_MAX);
	for (int i = 0; i < 300; i++) {
		snprintf(id, sizeof(id), "m%d", i);
		snprintf(address, sizeof(address), "198.51.%d.%d", i / 250, i % 250 + 1);
		put_node(c, id, address, false);
		mesh_table_set_addresses(bed.table, id, list, COUNT(list));
	}
	tell(&bed, &node);
	for (size_t i = 0; i < node.nodes.count; i++)
		count += mesh_state_node_at(&node, i)->n_addresses;
	assert_int_equal(node.nodes.count, 303);
	assert_in_range(count, MESH_ADDRESSES_MAX / 2, MESH_ADDRESSES_MAX);
	assert_int_equal(mesh_state_node(&node, "m7")->addresses[0], htonl(0xc6330008));
}

static void test_same_bytes_for_all(void **state)
{
	uint64_t a = 0, b = 0;
	size_t size;
	const void *bytes;

	(void)state;
	assert_int_equal(mesh_table_build(bed.table), 0);
	bytes = mesh_table_update(bed.table, &a, &size);
	assert_non_null(bytes);
	assert_ptr_equal(mesh_table_update(bed.table, &b, &size), bytes);
	assert_int_equal(a, b);
	assert_null(mesh_table_update(bed.table, &a, &size));
	assert_int_equal(size, 0);
}

/* More was removed since than the leader remembers: it is told everything, and what is gone goes. */
static void test_who_is_far_behind(void **unused)
{
	(void)unused;
	put_node(&bed.c, "stays", "192.0.2.1", false);
	put_node(&bed.c, "goes", "192.0.2.2", false);
	tell(&bed, &node);
	cluster_delete(&bed.c, STORE_NODE, "goes");
	for (unsigned int i = 0; i <= MESH_REMOVED_MAX; i++) {
		char id[16];

		snprintf(id, sizeof(id), "n%u", i);
		put_node(&bed.c, id, "192.0.2.3", false);
		assert_int_equal(mesh_table_build(bed.table), 0);
		cluster_delete(&bed.c, STORE_NODE, id);
	}
	tell(&bed, &node);
	assert_non_null(mesh_state_node(&node, "stays"));
	assert_null(mesh_state_node(&node, "goes"));
}

int main(void)
{
#define MESH_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
	    MESH_TEST(test_nodes_and_services),
	    MESH_TEST(test_life_of_a_task),
	    MESH_TEST(test_ports_change),
	    MESH_TEST(test_ports_that_are_left),
	    MESH_TEST(test_who_may_reach_it),
	    MESH_TEST(test_who_is_denied),
	    MESH_TEST(test_suspects),
	    MESH_TEST(test_changes_are_small),
	    MESH_TEST(test_new_leader_knows),
	    MESH_TEST(test_new_leader_knows_nothing),
	    MESH_TEST(test_same_bytes_for_all),
	    MESH_TEST(test_own_addresses),
	    MESH_TEST(test_mtu),
	    MESH_TEST(test_down_nodes_are_marked),
	    MESH_TEST(test_drained_nodes_are_marked),
	    MESH_TEST(test_many_addresses_of_many_nodes),
	    MESH_TEST(test_who_is_far_behind),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

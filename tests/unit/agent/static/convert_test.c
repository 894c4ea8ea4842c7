/* SPDX-License-Identifier: BSD-2-Clause */
/* What a data plane is told of a mesh file. */
#include "dataplane/library/convert.h"

#include "tests/unit/agent/static/documents.h"

static struct mesh *mesh;
static struct dp_plan made;

static int set_up(void **state)
{
	char *json = quoted(full);
	struct error error;

	(void)state;
	assert_int_equal(parse(json, strlen(json), &mesh, &error), 0);
	free(json);
	return static_mesh_make(mesh, &(struct host){0}, &made);
}

static int tear_down(void **state)
{
	(void)state;
	dp_plan_free(&made);
	mesh_free(mesh);
	return 0;
}

static void is_address(struct in_addr address, const char *text)
{
	assert_string_equal(inet_ntoa(address), text);
}

static void the_node(void **state)
{
	const struct dp_mesh *dp = &made.dp;

	(void)state;
	is_address(dp->vtep, "10.99.0.1");
	assert_int_equal(dp->vni, 77);
	assert_int_equal(dp->vxlan_port, 8472);
	assert_int_equal(dp->key[15], 15);
	assert_int_equal(dp->address_count, 3); /* its own, and the virtual IP */
	is_address(dp->addresses[0], "10.99.0.1");
	is_address(dp->addresses[1], "198.51.100.1");
	is_address(dp->addresses[2], "192.0.2.10");
	assert_int_equal(dp->peer_count, 2);
	is_address(dp->peers[0], "10.99.0.2");
	is_address(dp->peers[1], "10.99.0.3");
	assert_int_equal(dp->peer_mtus[0], 1400);
	assert_int_equal(dp->peer_mtus[1], 0);
}

/* Each address of each node, and the virtual IP by each. */
static void ways_in(void **state)
{
	static const char *const all[][2] = {
	    {"10.99.0.1", "10.99.0.1"},  {"198.51.100.1", "10.99.0.1"},
	    {"192.0.2.10", "10.99.0.1"}, {"198.51.100.2", "10.99.0.2"},
	    {"192.0.2.10", "10.99.0.2"}, {"10.99.0.3", "10.99.0.3"},
	    {"192.0.2.10", "10.99.0.3"}};

	(void)state;
	assert_int_equal(made.dp.via_count, COUNT(all));
	for (size_t i = 0; i < COUNT(all); i++) {
		is_address((struct in_addr){made.dp.vias[i].addr_be}, all[i][0]);
		is_address((struct in_addr){made.dp.vias[i].vtep_be}, all[i][1]);
	}
}

static void services(void **state)
{
	const struct dp_service *web = &made.dp.services[0], *db = &made.dp.services[1];

	(void)state;
	assert_int_equal(made.dp.service_count, 2);
	assert_string_equal(web->name, "web");
	assert_true(web->balancing.dsr);
	assert_false(db->balancing.dsr);
	assert_int_equal(web->ring_size, 1031);
	assert_int_equal(web->port_count, 2);
	assert_int_equal(web->ports[0].protocol, IPPROTO_TCP);
	assert_int_equal(web->ports[1].protocol, IPPROTO_UDP);
	assert_int_equal(web->ports[1].published, 8000);
	assert_int_equal(web->ports[1].target, 81);
	assert_int_equal(db->port_count, 1);
	assert_int_equal(db->ports[0].published, 65535);
	assert_int_equal(web->backend_count, 2);
	is_address(web->backends[0].address, "10.1.1.2");
	assert_true(web->backends[0].local);
	assert_string_equal(web->backends[0].interface, "veth-web1");
	is_address(web->backends[0].gateway, "10.1.1.1");
	assert_int_equal(web->backends[0].weight, 3);
	assert_int_equal(web->backends[0].state, DP_ACTIVE);
	assert_memory_equal(web->backends[0].mac, "\x02\x42\x0a\x01\x01\x02", 6);
	assert_false(web->backends[1].local);
	assert_int_equal(web->backends[1].state, DP_DRAIN);
	is_address(web->backends[1].vtep, "10.99.0.2");
	assert_int_equal(db->backends[0].state, DP_DOWN);
	is_address(db->backends[1].address, "10.1.2.2");
}

static void remake(const char *from, const char *to)
{
	char *json = edited(full, from, to);

	tear_down(NULL);
	assert_int_equal(parse(json, strlen(json), &mesh, NULL), 0);
	free(json);
	assert_int_equal(static_mesh_make(mesh, &(struct host){0}, &made), 0);
}

static void a_peer_is_down(void **state)
{
	(void)state;
	assert_false(made.dp.peers_down[0]);
	remake("'up'", "'down'");
	assert_true(made.dp.peers_down[0]);
	assert_false(made.dp.peers_down[1]);
	assert_int_equal(made.dp.services[1].backends[1].state, DP_DOWN);
	assert_int_equal(made.dp.services[0].backends[0].state, DP_ACTIVE);
	assert_int_equal(made.dp.services[0].backends[1].state, DP_DOWN);
}

static void this_node_is_down(void **state)
{
	(void)state;
	remake("'name': 'host1',", "'name': 'host1', 'state': 'down',");
	assert_false(made.dp.peers_down[0]);
	assert_int_equal(made.dp.services[0].backends[0].state, DP_DRAIN);
	assert_int_equal(made.dp.services[1].backends[0].state, DP_DOWN);
}

static void this_node_is_drained(void **state)
{
	(void)state;
	assert_false(made.dp.drained);
	remake("'name': 'host1',", "'name': 'host1', 'state': 'drain',");
	assert_true(made.dp.drained);
	assert_int_equal(made.dp.services[0].backends[0].state, DP_DRAIN);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {CASE(the_node), CASE(ways_in), CASE(services),
					   CASE(a_peer_is_down), CASE(this_node_is_down),
					   CASE(this_node_is_drained)};

	return cmocka_run_group_tests_name("convert", tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* What node n1 applies of the mesh in told.h, with what it knows itself. */
#include "tests/unit/agent/mesh/told.h"

static struct mesh_local locals[2];
static struct mesh_self self;
static struct dp_plan plan;

static int begin(void **unused)
{
	set_up(unused);
	locals[0] = (struct mesh_local){
	    .task_id = text("a"), .interface = "fla0", .address = {htonl(0x0a000002)}};
	locals[1] = (struct mesh_local){.task_id = text("c"), .interface = "flc0"};
	self = (struct mesh_self){.node_id = "n1",
				  .vtep = {htonl(0xc0000201)},
				  .tunnel = {htonl(0xc0000201)},
				  .tasks = locals,
				  .task_count = 2};
	return mesh_state_update(&state, &told.update);
}

static int end(void **unused)
{
	dp_plan_free(&plan);
	return tear_down(unused);
}

static const struct dp_mesh *make(void)
{
	dp_plan_free(&plan);
	assert_int_equal(mesh_plan_make(&state, &self, &plan), 0);
	return &plan.dp;
}

static void drained(void **unused)
{
	(void)unused;
	told.nodes[1].has_drained = told.nodes[1].drained = true;
	assert_int_equal(mesh_state_update(&state, &told.update), 0);
	assert_false(make()->drained);
	told.nodes[0].has_drained = told.nodes[0].drained = true;
	assert_int_equal(mesh_state_update(&state, &told.update), 0);
	assert_true(make()->drained);
}

static void addresses(void **unused)
{
	const struct in_addr own[] = {{htonl(0xcb007107)}};
	const struct dp_mesh *dp = make();

	(void)unused;
	assert_int_equal(dp->vni, 4096);
	assert_int_equal(dp->vxlan_port, 4789);
	assert_int_equal(dp->address_count, 2); /* each once */
	assert_int_equal(dp->addresses[1].s_addr, told.addresses[0][1]);
	assert_int_equal(dp->via_count, 4);
	assert_int_equal(dp->vias[3].addr_be, told.addresses[1][1]);
	assert_int_equal(dp->vias[3].vtep_be, told.nodes[1].vtep);
	assert_int_equal(dp->peer_count, 1);
	assert_int_equal(dp->peers[0].s_addr, told.nodes[1].vtep);
	assert_int_equal(dp->peer_mtus[0], 1400);
	assert_false(dp->follows_addresses);
	/* What the node knows of itself is newer. */
	self.addresses = own;
	self.address_count = 1;
	dp = make();
	assert_int_equal(dp->address_count, 2);
	assert_int_equal(dp->addresses[1].s_addr, own[0].s_addr);
	assert_true(dp->follows_addresses);
	self.tunnel.s_addr = htonl(0x0a090909);
	assert_int_equal(make()->address_count, 3);
	assert_int_equal(make()->addresses[0].s_addr, self.tunnel.s_addr);
}

static void a_peer_is_down(void **unused)
{
	Fl__MeshNode again = told.nodes[1], *nodes[] = {&told.nodes[0], &told.nodes[1], &again};
	Fl__MeshUpdate *saved;
	struct mesh_state loaded = {0};

	(void)unused;
	assert_false(make()->peers_down[0]);
	told.nodes[1].has_down = told.nodes[1].down = true;
	assert_int_equal(mesh_state_update(&state, &told.update), 0);
	assert_true(make()->peers_down[0]);
	/* The journal is rewritten from this message. */
	saved = mesh_state_message(&state);
	assert_int_equal(mesh_state_update(&loaded, saved), 0);
	assert_true(mesh_state_node(&loaded, "n2")->down);
	free(saved);
	mesh_state_clear(&loaded);
	/* The same machine joins under a new ID. */
	again.id = text("n3");
	told.update.nodes = nodes;
	told.update.n_nodes = 3;
	assert_int_equal(mesh_state_update(&state, &told.update), 0);
	assert_int_equal(make()->peer_count, 2);
	assert_false(plan.dp.peers_down[0] || plan.dp.peers_down[1]);
}

static void services_and_tasks(void **unused)
{
	const struct dp_service *web = &make()->services[0];

	(void)unused;
	assert_int_equal(plan.dp.service_count, 1);
	assert_int_equal(web->ports[0].protocol, IPPROTO_TCP);
	assert_int_equal(web->ports[0].published, 8000);
	assert_int_equal(web->ports[0].target, 80);
	assert_true(web->backends[0].local);
	assert_string_equal(web->backends[0].interface, "fla0");
	assert_int_equal(web->backends[0].state, DP_ACTIVE);
	assert_false(web->backends[1].local);
	assert_int_equal(web->backends[1].vtep.s_addr, told.nodes[1].vtep);
	assert_int_equal(web->backends[1].weight, 2);
	assert_int_equal(plan.dp.task_count, 1); /* the other has no port in the mesh */
	locals[0].ended = 5;
	assert_int_equal(make()->services[0].backends[0].state, DP_DOWN);
	assert_int_equal(plan.dp.tasks[0].state, DP_DOWN);
	self.task_count = 0; /* its interface is not known yet */
	assert_int_equal(make()->services[0].backends[0].state, DP_DOWN);
}

/* Before the leader's ring is without it. */
static void one_that_drains(void **unused)
{
	const struct tables_given *given;

	(void)unused;
	locals[0].drains = true;
	given = make()->services[0].given;
	assert_int_equal(plan.dp.services[0].backends[0].state, DP_DRAIN);
	assert_int_equal(plan.dp.tasks[0].state, DP_DRAIN);
	assert_int_equal(given->generation, told.ring.generation + 1);
	for (uint32_t i = 0; i < given->size; i++)
		assert_int_equal(given->owners[i], 1);
}

static void one_that_is_ejected(void **unused)
{
	(void)unused;
	told.backends[0].state = FL__MESH_BACKEND__STATE__DRAIN;
	told.backends[0].has_ejected = told.backends[0].ejected = true;
	assert_int_equal(mesh_state_update(&state, &told.update), 0);
	assert_int_equal(make()->tasks[0].state, DP_DRAIN);
}

/* Without a leader, its slots would lead nowhere for good. */
static void one_that_has_ended(void **unused)
{
	const struct tables_given *given;

	(void)unused;
	locals[0].ended = 1;
	given = make()->services[0].given;
	for (uint32_t i = 0; i < given->size; i++)
		assert_int_equal(given->owners[i], 1);
}

/* --publish mode=host */
static void ports_of_this_node_alone(void **unused)
{
	struct dp_port port = {.protocol = IPPROTO_UDP, .published = 53, .target = 5353};
	const struct dp_service *service;

	(void)unused;
	locals[1].ports = &port;
	locals[1].port_count = 1;
	locals[1].address.s_addr = htonl(0x0a000009);
	service = &make()->services[1];
	assert_int_equal(plan.dp.service_count, 2);
	assert_string_equal(service->name, "c");
	assert_int_equal(service->ports[0].published, 53);
	assert_int_equal(service->backend_count, 1);
	assert_string_equal(service->backends[0].interface, "flc0");
	assert_true(service->backends[0].local);
	locals[1].ended = 1;
	assert_int_equal(make()->service_count, 1);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
	    CASE(addresses),       CASE(a_peer_is_down),      CASE(services_and_tasks),
	    CASE(one_that_drains), CASE(one_that_has_ended),  CASE(ports_of_this_node_alone),
	    CASE(drained),         CASE(one_that_is_ejected),
	};

	return cmocka_run_group_tests_name("plan", tests, NULL, NULL);
}

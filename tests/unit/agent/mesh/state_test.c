/* SPDX-License-Identifier: BSD-2-Clause */
/* The mesh as it is told: what is taken in, and each thing that is not. */
#include "tests/unit/agent/mesh/told.h"

static int take(void)
{
	return mesh_state_update(&state, &told.update);
}

static void it_is_taken(void **unused)
{
	Fl__MeshUpdate *message;

	(void)unused;
	told.update.has_takes_starting = told.update.takes_starting = true;
	assert_int_equal(take(), 0);
	assert_int_equal(state.version, 1);
	assert_int_equal(state.vni, 4096);
	assert_true(state.takes_starting);
	assert_int_equal(state.nodes.count, 2);
	assert_int_equal(mesh_state_node(&state, "n2")->mtu, 1400);
	assert_null(mesh_state_node(&state, "n3"));
	assert_string_equal(mesh_state_service(&state, 0)->name, "web");
	message = mesh_state_message(&state);
	assert_int_equal(message->n_nodes, 2);
	assert_int_equal(message->n_services, 1);
	assert_int_equal(message->version, 1);
	assert_true(message->complete && message->takes_starting);
	free(message);
}

/* One thing is wrong each time; then all is to be told again. */
static void what_contradicts_itself(void **unused)
{
	static uint32_t odd[] = {1}, turned[] = {2, 1}, good[] = {0, 1};
	Fl__MeshService *const s = &told.service;

	(void)unused;
#define BAD(change)                                                                                \
	do {                                                                                       \
		set_up(NULL);                                                                      \
		change;                                                                            \
		assert_int_equal(take(), -EBADMSG);                                                \
		assert_int_equal(state.version, 0);                                                \
	} while (0)
	BAD(told.update.version = 0);
	BAD(told.update.key.len = 15);
	BAD(told.update.vni = 1 << 24);
	BAD(told.update.vxlan_port = 0);
	BAD(told.update.vxlan_port = 65536);
	BAD(told.nodes[1].id = NULL);
	BAD(told.nodes[1].vtep = 0);
	BAD(s->id = NULL);
	BAD(s->name = NULL);
	BAD(s->ring = NULL);
	BAD(s->n_ports = 0);
	BAD(told.port.published = 0);
	BAD(told.port.published = 65536);
	BAD(told.port.target = 0);
	BAD(told.port.target = 65536);
	BAD(told.port.protocol = FL__PORT_CONFIG__PROTOCOL__SCTP);
	BAD((s->allowed = odd, s->n_allowed = 1));
	BAD((s->allowed = turned, s->n_allowed = 2));
	BAD(told.backends[0].mac.len = 5);
	BAD(told.backends[0].weight = LB_WEIGHT_MAX + 1);
	BAD(told.backends[0].task_id = NULL);
	BAD(told.backends[0].node_id = NULL);
	BAD(told.backends[0].address = 0);
	BAD(told.ring.size = RING - 1);
	BAD(told.ring.checksum++);
	BAD(told.owners[0] = 2);
	/* And these are as good. */
	set_up(NULL);
	s->allowed = good;
	s->n_allowed = 2;
	told.port.published = told.port.target = told.update.vxlan_port = 65535;
	told.update.vni = (1 << 24) - 1;
	told.backends[0].state = FL__MESH_BACKEND__STATE__DOWN; /* nothing else is known of it */
	told.backends[0].task_id = told.backends[0].node_id = NULL;
	told.backends[0].address = 0;
	assert_int_equal(take(), 0);
}

/* Leaders and journals of earlier releases have older generations in field 6 of a ring. */
static void a_ring_with_older_generations(void **unused)
{
	uint8_t step[] = {4, 0x0a, 2, 0, 1}; /* its length; field 1, packed: slot 0 was place 1's */
	ProtobufCMessageUnknownField older = {6, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, sizeof(step),
					      step};

	(void)unused;
	told.ring.base.unknown_fields = &older;
	told.ring.base.n_unknown_fields = 1;
	assert_int_equal(take(), 0); /* which packs and unpacks it */
	assert_memory_equal(mesh_state_service(&state, 0)->ring->owners.data, told.owners,
			    sizeof(told.owners));
}

static void changes_of_another_version(void **unused)
{
	(void)unused;
	told.update.complete = false;
	assert_int_equal(take(), -ESTALE); /* nothing is known yet */
	told.update.complete = true;
	assert_int_equal(take(), 0);
	next();
	told.update.since = 7;
	assert_int_equal(take(), -ESTALE);
	assert_int_equal(state.version, 1);
	told.update.since = 1;
	assert_int_equal(take(), 0);
	assert_int_equal(state.version, 2);
	assert_int_equal(state.services.count, 1);
}

/* What a complete mesh does not name goes, when the last message of it is there. */
static void told_in_several_messages(void **unused)
{
	(void)unused;
	assert_int_equal(take(), 0);
	told.update.version = 2;
	told.update.has_more = told.update.more = true;
	told.update.n_services = 0;
	told.update.n_nodes = 1;
	assert_int_equal(take(), 0);
	assert_true(state.more);
	assert_int_equal(state.services.count, 1);
	assert_int_equal(state.nodes.count, 2);
	next();
	told.update.more = false;
	assert_int_equal(take(), 0);
	assert_int_equal(state.services.count, 0);
	assert_int_equal(state.nodes.count, 1);
}

static void what_goes(void **unused)
{
	char *nodes[] = {text("n2"), text("n9")}, *services[] = {text("s1"), text("s9")};

	(void)unused;
	assert_int_equal(take(), 0);
	next();
	told.update.removed_nodes = nodes;
	told.update.n_removed_nodes = 2;
	assert_int_equal(take(), 0);
	assert_null(mesh_state_node(&state, "n2"));
	assert_non_null(mesh_state_node(&state, "n1"));
	next();
	told.update.removed_services = services;
	told.update.n_removed_services = 2;
	/* Another thread reads it: it stays where it is. */
	const Fl__MeshService *service = mesh_state_service(&state, 0);
	mesh_state_lend(&state);
	assert_int_equal(take(), 0);
	assert_int_equal(state.services.count, 0);
	assert_string_equal(service->name, "web");
	mesh_state_take_back(&state);
	assert_null(state.gone);
}

/* Only what is new of a service comes: one backend, and slots that moved. */
static void changes_of_a_service(void **unused)
{
	uint32_t moved[2 * RING];
	uint16_t before[RING];
	size_t count = 0;

	(void)unused;
	assert_int_equal(take(), 0);
	memcpy(before, told.owners, sizeof(before));
	told.backends[1].weight = 9;
	make_ring();
	for (uint32_t i = 0; i < RING; i++) {
		if (before[i] == told.owners[i])
			continue;
		moved[count++] = i;
		moved[count++] = told.owners[i];
	}
	assert_true(count > 0);
	next();
	told.update.n_services = 1;
	told.service.has_change = told.service.change = told.service.has_places = true;
	told.service.places = 2;
	told.backend_list[0] = &told.backends[1];
	told.backends[1].has_place = true;
	told.backends[1].place = 1;
	told.service.n_backends = 1;
	told.ring.has_owners = false;
	told.ring.owners.len = 0;
	told.ring.moved = moved;
	told.ring.n_moved = count;
	assert_int_equal(take(), 0);
	const Fl__MeshService *service = mesh_state_service(&state, 0);
	assert_int_equal(service->n_backends, 2);
	assert_string_equal(service->backends[0]->task_id, "a");
	assert_int_equal(service->backends[1]->weight, 9);
	assert_memory_equal(service->ring->owners.data, told.owners, sizeof(told.owners));
	assert_false(service->change);
	/* Out of the list; of a service that is not known; slots by halves. */
	next();
	told.update.n_services = 1;
	told.backends[1].place = 2;
	assert_int_equal(take(), -EBADMSG);
	told.backends[1].place = 1;
	told.service.id = text("s2");
	told.update.since = state.version = 3;
	assert_int_equal(take(), -EBADMSG);
	told.service.id = text("s1");
	told.ring.n_moved = count - 1;
	told.update.since = state.version = 3;
	assert_int_equal(take(), -EBADMSG);
	told.ring.n_moved = count;
	told.service.places = LB_SERVICE_BACKENDS_MAX;
	told.update.since = state.version = 3;
	assert_int_equal(take(), -EBADMSG);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(it_is_taken),
	    CASE(what_contradicts_itself),
	    CASE(a_ring_with_older_generations),
	    CASE(changes_of_another_version),
	    CASE(told_in_several_messages),
	    CASE(what_goes),
	    CASE(changes_of_a_service),
	};

	return cmocka_run_group_tests_name("state", tests, NULL, NULL);
}

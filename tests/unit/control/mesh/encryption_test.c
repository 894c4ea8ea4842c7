/* SPDX-License-Identifier: BSD-2-Clause */
/* Encrypted networks: which nodes the cluster admits, and the keys' way from the store into a node's plan. */
#include <errno.h>

#include "agent/mesh/encryption.h"
#include "control/store/encryption.h"
#include "tests/unit/control/mesh/told.h"

static struct dp_plan plan;
static struct mesh_encryption encryption;
static struct mesh_link overlay_link = {.vni = 5000};
static struct mesh_local task = {.links = &overlay_link, .link_count = 1};

static struct dp_keys keys_of(uint32_t epoch, uint8_t byte)
{
	struct dp_keys keys = {0};

	keys.slot[dp_key_slot(epoch)] = (struct dp_key){.epoch = epoch, .public_key = {byte}};
	return keys;
}

static void describe(const char *id, struct dp_keys keys)
{
	Fl__Node changed = *(const Fl__Node *)store_get(view(c), STORE_NODE, id);
	Fl__NodeDescription description = *changed.description;
	struct tunnel_keys_message message;

	description.has_knows_encryption = description.knows_encryption = true;
	description.n_tunnel_keys = tunnel_keys_write(&keys, &message);
	description.tunnel_keys = message.list;
	changed.description = &description;
	cluster_put(c, &changed.base);
	cluster_run(c);
}

static void encrypt_ingress(void)
{
	Fl__Network network = *(const Fl__Network *)store_get(view(c), STORE_NETWORK, bed.table->ingress);

	network.has_encrypted = network.encrypted = true;
	cluster_put(c, &network.base);
	cluster_run(c);
}

/* Of n1. */
static const struct dp_encryption *make_plan(void)
{
	const struct mesh_self self = {.node_id = "n1", .vtep = {htonl(0xc0000201)}, .tasks = &task, .task_count = 1};

	mesh_encryption_free(&encryption);
	plan.dp.encryption = NULL;
	assert_int_equal(mesh_encryption_plan(&node, &self, &plan, &encryption), 0);
	return plan.dp.encryption;
}

static void test_older_nodes(void **state)
{
	const Fl__NodeDescription older = FL__NODE_DESCRIPTION__INIT;
	Fl__NodeDescription newer = older;
	struct error error;

	(void)state;
	newer.knows_encryption = true;
	describe("n1", (struct dp_keys){0});
	describe("n2", (struct dp_keys){0});
	put_node(c, "n3", "192.0.2.3", true);
	assert_int_equal(encryption_check_nodes(view(c), &error), -EINVAL);
	assert_non_null(strstr(error.message, "node n3 runs an older release"));
	describe("n3", (struct dp_keys){0});
	assert_int_equal(encryption_check_nodes(view(c), &error), 0);

	tell(&bed, &node);
	assert_int_equal(encryption_admit_node(view(c), &older, &error), 0);
	encrypt_ingress();
	assert_int_equal(encryption_admit_node(view(c), &older, &error), -EINVAL);
	assert_int_equal(encryption_admit_node(view(c), NULL, &error), -EINVAL);
	assert_int_equal(encryption_admit_node(view(c), &newer, &error), 0);
}

static void test_keys_reach_the_plan(void **state)
{
	const struct dp_keys own = keys_of(7, 1), other = keys_of(7, 2);

	(void)state;
	describe("n2", other);
	tell(&bed, &node);
	overlay_link.encrypted = false;
	assert_null(make_plan());
	overlay_link.encrypted = true;
	assert_false(make_plan()->ingress);
	assert_int_equal(encryption.dp.network_count, 1);
	assert_int_equal(encryption.dp.peer_count, 1);
	assert_memory_equal(&encryption.peers[0].keys, &other, sizeof(other));

	assert_false(mesh_encryption_is_published(&node, "n1", &own));
	describe("n1", own);
	tell(&bed, &node);
	assert_true(mesh_encryption_is_published(&node, "n1", &own));

	put_node(c, "n2", "192.0.2.2", true); /* the machine joins again as n4 */
	put_node(c, "n4", "192.0.2.2", false);
	describe("n2", other);
	describe("n4", keys_of(7, 4));
	tell(&bed, &node);
	assert_int_equal(make_plan()->peer_count, 1);
	assert_int_equal(encryption.peers[0].keys.slot[1].public_key[0], 4);

	task.ended = 1;
	assert_int_equal(make_plan()->network_count, 0);
	task.ended = 0;
}

static void test_an_older_leader_cannot_switch_it_off(void **state)
{
	struct dp_service service = {.balancing.dsr = 1};
	struct mesh_state restarted = {0};
	Fl__MeshUpdate *whole;

	(void)state;
	tell(&bed, &node);
	encrypt_ingress();
	tell(&bed, &node);
	whole = mesh_state_message(&node);
	assert_int_equal(mesh_state_update(&restarted, whole), 0);
	whole->encryption = NULL;
	assert_int_equal(mesh_state_update(&restarted, whole), 0);
	free(whole);
	mesh_state_clear(&node);
	node = restarted;

	plan = (struct dp_plan){.services = &service, .dp.service_count = 1};
	assert_true(make_plan()->ingress);
	assert_false(service.balancing.dsr);
	dp_plan_free(&plan);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_older_nodes, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_keys_reach_the_plan, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_an_older_leader_cannot_switch_it_off, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

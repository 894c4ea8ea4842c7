// SPDX-License-Identifier: BSD-2-Clause
/* Nodes that rotate their keys by rotation.h, each at its own pace and with its own delay behind the leader. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "dataplane/kernel/tunnel/rotation.h"

enum { NODES = 4, STEPS = 4000, HISTORIES = 100 };

struct node {
	struct dp_keys keys;
	uint32_t listed[DP_KEY_SLOTS][NODES]; /* the epoch of that peer's key on the device; 0: none */
	uint32_t shaken[NODES], way[NODES];   /* epochs */
	size_t version;                       /* of the mesh that it has */
	bool due, down;
};

static struct node nodes[NODES];
static struct dp_keys mesh[2 * STEPS][NODES];
static size_t version;
static unsigned int seed;

static void publish(size_t n)
{
	memcpy(mesh[version + 1], mesh[version], sizeof(mesh[0]));
	mesh[++version][n] = nodes[n].keys;
}

static bool lists(size_t n, size_t peer, uint32_t epoch)
{
	return epoch && nodes[n].keys.slot[dp_key_slot(epoch)].epoch == epoch && nodes[n].listed[dp_key_slot(epoch)][peer] == epoch;
}

static void shake_hands(size_t a, size_t b)
{
	const uint32_t epoch = dp_keys_newest(&nodes[a].keys);

	if (lists(a, b, epoch) && lists(b, a, epoch))
		nodes[a].shaken[b] = nodes[b].shaken[a] = epoch;
}

static void follow_keys(size_t n)
{
	struct node *node = &nodes[n];
	struct dp_key_peer peers[NODES];
	struct dp_encryption cluster = {.peers = peers};
	uint32_t epoch;

	for (size_t i = 0; i < NODES; i++)
		if (i != n && dp_keys_newest(&mesh[node->version][i]))
			peers[cluster.peer_count++] = (struct dp_key_peer){.down = nodes[i].down, .keys = mesh[node->version][i]};
	epoch = rotation_epoch(&node->keys, &cluster, node->due);
	if (epoch == dp_keys_newest(&node->keys))
		return;
	node->keys.slot[dp_key_slot(epoch)] = (struct dp_key){.epoch = epoch};
	node->due = false;
}

/* As key_devices_follow. */
static void apply(size_t n)
{
	struct node *node = &nodes[n];
	uint32_t newest, needed = 0;
	struct dp_key *older;

	follow_keys(n);
	newest = dp_keys_newest(&node->keys);
	older = &node->keys.slot[dp_key_slot(newest + 1)];
	older->idle = older->epoch != 0;
	for (size_t i = 0; i < NODES; i++) {
		const struct dp_keys *peer = &mesh[node->version][i];

		if (i == n)
			continue;
		node->way[i] = rotation_way(&node->keys, peer, node->way[i], node->shaken[i] == newest);
		for (unsigned int slot = 0; slot < DP_KEY_SLOTS; slot++)
			node->listed[slot][i] =
			    rotation_keeps_peer(&node->keys, slot, peer, node->way[i]) ? peer->slot[slot].epoch : 0;
		needed += node->listed[dp_key_slot(newest + 1)][i];
		if (node->way[i] && node->way[i] != newest && !nodes[i].down)
			older->idle = 0;
	}
	if (!needed)
		*older = (struct dp_key){0};
}

static bool reaches(size_t a, size_t b)
{
	return lists(a, b, nodes[a].way[b]) && lists(b, a, nodes[a].way[b]);
}

static void settle(void)
{
	for (size_t round = 0; round < 12; round++)
		for (size_t n = 0; n < NODES; n++) {
			if (nodes[n].down)
				continue;
			nodes[n].version = version;
			apply(n);
			publish(n);
			for (size_t i = 0; i < NODES; i++)
				shake_hands(n, i);
		}
}

static void begin(void)
{
	memset(nodes, 0, sizeof(nodes));
	version = 0;
	settle();
}

static void step(void)
{
	const size_t n = (size_t)rand_r(&seed) % NODES;
	const int what = rand_r(&seed) % 100;

	if (what < 2)
		nodes[n].due = true;
	else if (what < 30)
		publish(n);
	else if (what < 50)
		shake_hands(n, (size_t)rand_r(&seed) % NODES);
	else if (what < 75)
		nodes[n].version += (size_t)rand_r(&seed) % (version - nodes[n].version + 1);
	else
		apply(n);
}

static void no_order_of_events_loses_a_packet(void **state)
{
	(void)state;
	for (size_t history = 0; history < HISTORIES; history++) {
		begin();
		for (size_t i = 0; i < STEPS; i++) {
			step();
			for (size_t pair = 0; pair < (size_t)NODES * NODES; pair++)
				assert_true(pair / NODES == pair % NODES || reaches(pair / NODES, pair % NODES));
		}
		for (size_t n = 0; n < NODES; n++)
			nodes[n].due = false;
		settle();
		assert_true(dp_keys_newest(&nodes[0].keys) > 2);
		for (size_t n = 0; n < NODES; n++) {
			assert_memory_equal(&nodes[n].keys, &nodes[0].keys, sizeof(nodes[0].keys));
			assert_false(nodes[n].keys.slot[0].epoch && nodes[n].keys.slot[1].epoch);
		}
	}
}

static void a_node_that_is_down_keeps_its_key_for_one_rotation(void **state)
{
	(void)state;
	begin();
	nodes[3].down = nodes[0].due = true;
	settle();
	assert_int_equal(nodes[0].way[1], 2);
	assert_false(lists(0, 1, 1));
	assert_true(reaches(0, 3) && reaches(3, 0));
	nodes[0].due = true;
	settle();
	assert_int_equal(nodes[0].way[1], 3);
	assert_int_equal(nodes[0].way[3], 0);
	nodes[3].down = false;
	settle();
	assert_true(reaches(0, 3) && reaches(3, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(no_order_of_events_loses_a_packet),
	    cmocka_unit_test(a_node_that_is_down_keeps_its_key_for_one_rotation),
	};
	const char *given = getenv("FL_SEED");

	seed = given ? (unsigned int)strtoul(given, NULL, 0) : (unsigned int)time(NULL);
	printf("FL_SEED=%u\n", seed);
	return cmocka_run_group_tests(tests, NULL, NULL);
}

// SPDX-License-Identifier: BSD-2-Clause
/* Which directors of a large cluster copy flows. A set of nodes has a bit for each, the oldest lowest. */
#include "control/mesh/teams.h"
#include "control/store/balancing.h"
#include "tests/unit/control/mesh/told.h"

enum { FIRST_16 = 0xffff };

/* Later nodes have lower IDs and addresses, so that no order but their age helps. */
static const char *id_of(int number)
{
	static char id[16];

	snprintf(id, sizeof(id), "m%d", 99 - number);
	return id;
}

static void put(int number, bool down)
{
	char address[32];

	snprintf(address, sizeof(address), "192.0.2.%d", 99 - number);
	c->now += 1000;
	put_node(c, id_of(number), address, down);
}

static Fl__Node stored(int number)
{
	return *(const Fl__Node *)store_get(view(c), STORE_NODE, id_of(number));
}

static const Fl__MeshPool *pool_of(const char *service)
{
	tell(&bed, &node);
	return service_of(&node, service)->pool;
}

static uint32_t set_of(char *const *ids, size_t count)
{
	uint32_t set = 0;

	for (size_t i = 0; i < count; i++)
		set |= 1U << (99 - strtol(ids[i] + 1, NULL, 10));
	return set;
}

static uint32_t directors(void)
{
	const Fl__MeshPool *pool = pool_of("web");

	return set_of(pool->directors, pool->n_directors);
}

static uint32_t directors_later(void)
{
	static uint64_t now_ms;

	tell(&bed, &node);
	mesh_table_set_time(bed.table, now_ms += 60000);
	return directors();
}

static void elect_another_leader(void)
{
	Fl__MeshUpdate *last = mesh_state_message(&node);

	assert_int_equal(mesh_table_reset(bed.table, view(c), last), 0);
	free(last);
}

static int grow_to_20(void **state)
{
	(void)state;
	bed_open(&bed);
	for (int i = 0; i < 16; i++)
		put(i, false);
	put_service(
	    c, (struct test_service){.id = "web", .ports = "80:80", .balancing = "forward=nat address=192.0.2.200 announce=arp"});
	put_service(c, (struct test_service){.id = "wide", .ports = "81:80", .balancing = "forward=nat"});
	cluster_run(c);
	assert_false(pool_of("web")->is_constrained);
	for (int i = 16; i < 20; i++)
		put(i, false);
	return 0;
}

static void a_join_displaces_nobody(void **state)
{
	const Fl__MeshPool *wide = pool_of("wide");

	(void)state;
	assert_false(wide->is_constrained);
	assert_int_equal(set_of(wide->copiers, wide->n_copiers), FIRST_16);
	assert_int_equal(directors(), FIRST_16);
}

static void a_dead_node_is_replaced_for_good(void **state)
{
	const uint32_t replaced = (FIRST_16 & ~(1 << 3)) | 1 << 17;

	(void)state;
	put(3, true);
	put(16, true);
	assert_int_equal(directors_later(), FIRST_16); /* its kernel may hold the address */
	assert_int_equal(mesh_table_suspect(bed.table, id_of(3), true), 0);
	assert_int_equal(directors_later(), replaced);
	put(3, false);
	elect_another_leader();
	assert_int_equal(directors_later(), replaced);
}

static void a_drained_node_hands_over_first(void **state)
{
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	Fl__Node drained = stored(0);

	(void)state;
	spec.has_availability = true;
	spec.availability = FL__NODE_SPEC__AVAILABILITY__DRAIN;
	drained.spec = &spec;
	cluster_put(c, &drained.base);
	assert_int_equal(directors(), FIRST_16);
	assert_int_equal(directors_later(), FIRST_16 << 1);
}

static void only_nodes_on_the_link_stand_by(void **state)
{
	(void)state;
	for (int i = 0; i < 20; i++) {
		Fl__Node changed = stored(i);
		Fl__NodeDescription description = *changed.description;

		description.addresses = (char *[]){t(i < 18 ? "192.0.2.1/25" : "192.0.2.129/25")};
		description.n_addresses = 1;
		changed.description = &description;
		cluster_put(c, &changed.base);
	}
	assert_int_equal(directors(), 3 << 18);
}

static void upgrade(int number)
{
	Fl__Node changed = stored(number);
	Fl__NodeDescription description = *changed.description;

	description.has_balancing_level = true;
	description.balancing_level = BALANCING_SYNC_KEY_LEVEL;
	changed.description = &description;
	cluster_put(c, &changed.base);
}

static void the_copies_get_their_key_with_the_last_upgrade(void **state)
{
	uint8_t key[sizeof(node.key)];

	(void)state;
	for (int i = 0; i < 20; i++) {
		assert_false(pool_of("wide")->has_sync_key);
		upgrade(i);
	}
	assert_int_equal(pool_of("wide")->sync_key.len, sizeof(key));
	memcpy(key, pool_of("wide")->sync_key.data, sizeof(key));
	assert_memory_not_equal(key, node.key, sizeof(key));
	elect_another_leader();
	assert_memory_equal(key, pool_of("web")->sync_key.data, sizeof(key));
}

/* The first team is full. The second has one candidate in it, the third has two, and the last has all nodes. */
static void overlapping_teams_give_no_node_too_many_peers(void **state)
{
	static const uint32_t candidates[] = {FIRST_16, 0x30001, 0x40006, 0xfffff}, chosen[] = {FIRST_16, 0x30000, 0x6, FIRST_16};
	struct team teams[4] = {{.announces = true}};
	uint8_t claims[4][20];

	(void)state;
	for (int team = 0; team < 4; team++) {
		const uint8_t claim = team ? TEAM_FIT : TEAM_MEMBER;

		for (int i = 0; i < 20; i++)
			claims[team][i] = candidates[team] >> i & 1 ? claim : TEAM_NO_CANDIDATE;
		teams[team].claims = claims[team];
		teams[team].candidate_count = (uint32_t)__builtin_popcount(candidates[team]);
	}
	assert_int_equal(teams_choose(teams, 4, 20), 0);
	for (int team = 0; team < 4; team++)
		for (uint32_t i = 0; i < 20; i++)
			assert_int_equal(team_nodes_have(&teams[team].members, i), chosen[team] >> i & 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_join_displaces_nobody, grow_to_20, teardown),
	    cmocka_unit_test_setup_teardown(a_dead_node_is_replaced_for_good, grow_to_20, teardown),
	    cmocka_unit_test_setup_teardown(a_drained_node_hands_over_first, grow_to_20, teardown),
	    cmocka_unit_test_setup_teardown(only_nodes_on_the_link_stand_by, grow_to_20, teardown),
	    cmocka_unit_test_setup_teardown(the_copies_get_their_key_with_the_last_upgrade, grow_to_20, teardown),
	    cmocka_unit_test(overlapping_teams_give_no_node_too_many_peers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* Whom a socket is led to that asks for a virtual IP. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lbtables/lb_host.h"
#include "lbtables/overlay/lb_vip.h"

#include "tests/unit/lbtables/packets.h"

enum { RED = 4097, BLUE = 4098, TASK = 77, OTHER = 78, MEMBERS = 3, CALLERS = 1000 /* namespaces from here on are on RED too */ };
#define ON(n) LB_BE32(IP4(10, 0, 1, n))

/* Network RED: tasks .1 to .3 behind .200, nobody behind .201. The namespace TASK is on it, OTHER
 * on BLUE. */
static struct {
	struct lb_endpoint tasks[MEMBERS], vip, empty;
	uint32_t members[MEMBERS];
	uint32_t known_members;
} tables;
static struct lb_config config = {.key = {1, 2}, .table_key = 0x9e3779b97f4a7c15};
static struct lb_flow_bucket bindings[64];
static struct lb_env node = {.tables = &(struct lb_tables){.config = &config, .bindings = bindings, .binding_buckets = 64}};

lb_inline uint64_t lb_env_near(struct lb_env *env, uint32_t word)
{
	(void)env;
	return word == lb_near_word(ON(0)) ? lb_near_bit(ON(0)) : 0;
}
lb_inline const uint32_t *lb_env_subnet(struct lb_env *env, const struct lb_subnet_key *key)
{
	static const uint32_t red_be = LB_VNI_BE(RED), blue_be = LB_VNI_BE(BLUE);

	(void)env;
	assert_int_equal(key->bits, 96);
	if ((key->addr_be & 0xffffff) != (ON(0) & 0xffffff) || key->namespace[1])
		return NULL;
	if (key->namespace[0] >= CALLERS)
		return &red_be;
	return key->namespace[0] == TASK ? &red_be : key->namespace[0] == OTHER ? &blue_be : NULL;
}
lb_inline const uint32_t *lb_env_member(struct lb_env *env, const struct lb_member_key *key)
{
	const uint32_t index = LB_BE32(key->index_be);

	(void)env;
	for (uint32_t i = 0; tables.vip.affinity_s && i < tables.known_members; i++)
		if (key->index_be == tables.members[i])
			return &tables.members[i];
	return key->vip.addr_be == ON(200) && index < tables.known_members ? &tables.members[index]
									   : NULL;
}
lb_inline struct lb_endpoint *lb_env_endpoint(struct lb_env *env, const struct lb_endpoint_key *key)
{
	(void)env;
	if (key->vni_be != LB_VNI_BE(RED))
		return NULL;
	for (uint32_t i = 0; i < MEMBERS; i++)
		if (key->addr_be == ON(i + 1))
			return &tables.tasks[i];
	return key->addr_be == ON(200)   ? &tables.vip
	       : key->addr_be == ON(201) ? &tables.empty
					 : NULL;
}

static int setup(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < MEMBERS; i++) {
		tables.tasks[i] =
		    (struct lb_endpoint){.kind = i ? LB_ENDPOINT_ELSEWHERE : LB_ENDPOINT_HERE};
		tables.members[i] = ON(i + 1);
	}
	tables.vip = (struct lb_endpoint){.kind = LB_ENDPOINT_VIP, .members = MEMBERS};
	tables.empty = (struct lb_endpoint){.kind = LB_ENDPOINT_VIP};
	tables.known_members = MEMBERS;
	return 0;
}

/* The last byte of who it is; 0: refused; -1: it is no virtual IP. */
static int ask(uint64_t namespace, uint32_t addr_be)
{
	struct lb_endpoint_key key;
	struct lb_endpoint *vip = lb_vip_find(&node, namespace, addr_be, &key);
	const uint32_t task_be = vip ? lb_vip_pick(&node, namespace, &key, vip) : 0;

	if (task_be)
		lb_vip_bind(&node, namespace, &key, vip, task_be);
	return vip ? (int)(task_be >> 24) : -1;
}

static void test_each_in_turn(void **state)
{
	(void)state;
	for (int i = 0; i < 7; i++)
		assert_int_equal(ask(TASK, ON(200)), 1 + i % MEMBERS);
	assert_int_equal(ask(TASK, ON(201)), 0);
}

static void test_not_meant(void **state)
{
	struct lb_env env = {0};

	(void)state;
	assert_int_equal(ask(TASK, ON(1)), -1);    /* a task itself */
	assert_int_equal(ask(OTHER, ON(200)), -1); /* on another network nobody has it */
	assert_int_equal(ask(TASK + (1ULL << 32), ON(200)), -1);
	assert_int_equal(ask(TASK, LB_BE32(IP4(10, 0, 2, 200))), -1);
	assert_true(lb_is_near(&env, ON(200)));
	assert_false(lb_is_near(&env, LB_BE32(IP4(10, 1, 1, 200))));
	assert_false(lb_is_near(&env, LB_BE32(IP4(10, 64, 1, 200))));
}

/* Between two stores of a change: a member that is gone, or not there yet, is passed over. */
static void test_changing(void **state)
{
	(void)state;
	tables.tasks[1].kind = LB_ENDPOINT_GONE;
	for (int i = 0; i < 6; i++)
		assert_int_equal(ask(TASK, ON(200)), i % 2 ? 3 : 1);
	tables.known_members = 1;
	for (int i = 0; i < 6; i++)
		assert_int_equal(ask(TASK, ON(200)), 1);
	tables.tasks[0].kind = LB_ENDPOINT_GONE;
	assert_int_equal(ask(TASK, ON(200)), 0);
}

static void test_sh(void **state)
{
	int counts[MEMBERS + 1] = {0};

	(void)state;
	tables.vip.by_source = 1;
	for (uint64_t caller = CALLERS; caller < CALLERS + 300; caller++) {
		const int task = ask(caller, ON(200));

		assert_int_equal(ask(caller, ON(200)), task);
		counts[task]++;
	}
	for (int task = 1; task <= MEMBERS; task++)
		assert_in_range(counts[task], 70, 130);
	tables.tasks[1].kind = LB_ENDPOINT_GONE;
	for (uint64_t caller = CALLERS; caller < CALLERS + 30; caller++)
		assert_true(ask(caller, ON(200)) % 2);
}

static void test_affinity(void **state)
{
	(void)state;
	tables.vip.affinity_s = 60;
	for (int round = 0; round < 3; round++) {
		for (int caller = 0; caller < 4; caller++)
			assert_int_equal(ask(CALLERS + (uint64_t)caller, ON(200)), 1 + caller % MEMBERS);
		node.now_ns += 60 * 1000000000ULL;
	}
	/* Task 3 drains: it is still reached, but no member. */
	tables.vip.members = tables.known_members = 2;
	assert_int_equal(ask(CALLERS + 2, ON(200)), 1);
	tables.vip.members = tables.known_members = MEMBERS;
	assert_int_equal(ask(CALLERS + 2, ON(200)), 1);
	node.now_ns += 61 * 1000000000ULL;
	assert_int_equal(ask(CALLERS + 2, ON(200)), 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_each_in_turn, setup),
	    cmocka_unit_test_setup(test_not_meant, setup),
	    cmocka_unit_test_setup(test_changing, setup),
	    cmocka_unit_test_setup(test_sh, setup),
	    cmocka_unit_test_setup(test_affinity, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

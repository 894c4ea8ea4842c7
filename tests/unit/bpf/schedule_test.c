/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Schedulers in BPF against the host build (pair.h): random settings and frames of every step give the same
 * verdicts, bytes, loads and bindings. The cluster in memory tests what the host build decides.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <time.h>

#include "tests/unit/bpf/pair.h"

enum { RING = 1, ROUNDS = 48, FRAMES = 150, CLIENTS = 4, HOUR_S = 3600 };

static struct pair pair;
static unsigned int seed = 1;

static uint32_t below(uint32_t bound)
{
	return (uint32_t)rand_r(&seed) % bound;
}

static void choose_settings(struct lb_tables *t, uint32_t round)
{
	struct lb_settings *s = &t->settings[RING];

	*s = (struct lb_settings){.measure = (uint8_t)(round % (LB_MEASURE_TWO + 1)),
				  .flags = LB_SETTINGS_PLACES | LB_SETTINGS_COUNTS | LB_SETTINGS_HINTS,
				  .max_connections = below(3),
				  .affinity_s = below(2) * HOUR_S,
				  .first_local = BACKEND(0, 1),
				  .local_count = NODE_TASKS,
				  .former_prefix = (uint8_t)(below(2) * 24),
				  .lag_bits = 6};
	s->source_prefix = s->affinity_s || below(2) ? 32 : 0;
	s->flags |= below(4) ? 0 : LB_SETTINGS_ALONE;
	for (uint32_t task = 1; task <= NODE_TASKS; task++) {
		t->backends[BACKEND(0, task)].turn.stride = below(4);
		t->backends[BACKEND(0, task)].turn.next = BACKEND(0, task % NODE_TASKS + 1);
	}
	for (uint32_t udp = 0; udp < 2; udp++)
		t->ports[udp << 16 | CORPUS_PORT].flags = s->source_prefix ? LB_PORT_SETTINGS : 0;
}

static struct corpus_choice choose_frame(void)
{
	static const enum corpus_shape shapes[] = {SHAPE_SYN, SHAPE_SYN, SHAPE_SYN, SHAPE_SYN,
						   SHAPE_ACK, SHAPE_FIN, SHAPE_RST, SHAPE_UDP};
	struct corpus_choice c = {.wrap = (enum corpus_wrap[]){WRAP_NONE, WRAP_TUNNEL, WRAP_TUNNEL, WRAP_TASK}[below(4)],
				  .shape = shapes[below(8)],
				  .client = below(CLIENTS),
				  .client_port = 40000 + below(6),
				  .task = 1 + below(NODE_TASKS),
				  .asked = 256,
				  .entry = 1,
				  .addr = 1};

	if (c.wrap == WRAP_TUNNEL && (c.shape == SHAPE_SYN || c.shape == SHAPE_UDP) && below(4)) {
		c.step = (uint8_t)(LB_STEP_OFFER + below(LB_STEP_FULL - LB_STEP_OFFER + 1));
		c.asked = below(2 * LB_STAGE_FULL);
		c.origin = below(NODES);
		c.word = c.step == LB_STEP_DECLINED ? LB_STEP_OFFER + below(3) : below(2) ? below(4) : below(200);
	}
	return c;
}

/* The bindings' times differ: the host's clock stands still. */
static void compare_state(void)
{
	struct lb_env *host = &pair.host.env;
	struct lb_tables maps = pair.bpf.maps;
	static struct lb_env bpf;

	maps.binding_buckets = LB_BINDING_BUCKETS;
	bpf.tables = &maps;
	for (uint32_t client = 0; client < CLIENTS; client++) {
		const uint64_t key = BE32(CLIENT + client);

		assert_int_equal(lb_binding_find(&bpf, key, HOUR_S), lb_binding_find(host, key, HOUR_S));
	}
	assert_memory_equal(maps.loads, host->tables->loads, (NODE_TASKS + 1) * sizeof(*maps.loads));
	assert_memory_equal(&maps.settings[RING], &host->tables->settings[RING], sizeof(*maps.settings));
}

static uint64_t coarse_seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return (uint64_t)now.tv_sec;
}

/* False: a clock has ticked, so that the two may differ with reason. */
static bool play_round(uint32_t round)
{
	uint64_t began_s;
	uint32_t ticks;

	seed = round;
	pair.tc_alone = round / (LB_MEASURE_TWO + 1) % 2;
	pair_restart(&pair);
	memset(pair.bpf.maps.loads, 0, (NODE_TASKS + 1) * sizeof(*pair.bpf.maps.loads));
	memset(pair.bpf.maps.bindings, 0, LB_BINDING_BUCKETS * sizeof(*pair.bpf.maps.bindings));
	choose_settings(&pair.host.tables, round);
	pair_tables_changed(&pair);
	began_s = coarse_seconds();
	ticks = pair.host.env.ticks;
	for (uint32_t i = 0; i < FRAMES; i++) {
		const struct corpus_choice c = choose_frame();
		const enum hook uplink = pair.tc_alone ? HOOK_UPLINK_SKB : HOOK_UPLINK;
		struct packet in;
		bool agree;

		corpus_build(&in, &c);
		agree = pair_run(&pair, c.wrap == WRAP_TASK ? HOOK_TASK : uplink, pair.bpf.task[c.task], &in);
		if (pair.host.env.ticks != ticks || coarse_seconds() > began_s + 1)
			return false;
		if (!agree)
			fail_msg("round %u, frame %u, step %x: %s", round, i, c.step, pair.problem);
		compare_state();
	}
	return true;
}

static void bpf_schedules_as_the_host_does(void **state)
{
	(void)state;
	for (uint32_t round = 0; round < ROUNDS; round++)
		while (!play_round(round)) {
			bpf_node_reasons(&pair.bpf, pair.counted);
			for (uint32_t i = 0; i < LB_REASON_COUNT; i++)
				pair.counted[i] -= pair.host.env.reasons.packets[i];
		}
	for (uint32_t hook = HOOK_UPLINK; hook < HOOKS; hook += HOOK_UPLINK_SKB) {
		assert_true(pair.seen[hook][LB_REASON_SEARCH_SCHEDULER] > 100);
		assert_true(pair.seen[hook][LB_REASON_TASKS_FULL] > 10);
		assert_true(pair.seen[hook][LB_REASON_TUNNEL_DELIVER] > 100);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(bpf_schedules_as_the_host_does)};
	int failed;

	if (!bpf_node_namespace()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	if (bpf_node_load(&pair.bpf))
		return 1;
	pair.unjudged = true;
	corpus_node(&pair.host);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	node_stop(&pair.host);
	bpf_node_stop(&pair.bpf);
	return failed;
}

// SPDX-License-Identifier: BSD-2-Clause
/*
 * Two equal nodes get the same seeded frames. One takes lb_fast6.h first, the other only the whole decision. They must let
 * the same bytes out and keep the same flows, and judge6.h must agree. FL_SEED and FL_MUTATIONS choose the run.
 */
#include <inttypes.h>

#include "tests/unit/lbtables/ipv6/node6.h"
/* after the host's accessors */
#include "tests/unit/lbtables/fast6.h"
#include "tests/unit/lbtables/golden.h"
#include "tests/unit/lbtables/ipv6/frames6.h"
#include "tests/unit/lbtables/ipv6/judge6.h"

enum { BUCKETS = 4, FRAMES_A_TICK = 16, FRAMES_A_TABLE = 64, BACKENDS = 1 << 12 };

static struct side {
	struct node6 node;
	struct lb_task_counters tasks[3];
	struct lb_backend_counters backends[BACKENDS];
} quick, whole;

static void start(struct side *side)
{
	node6_start(&side->node, BUCKETS);
	side->node.env.task_counters = side->tasks;
	side->node.env.backend_counters = side->backends;
}

static bool decide_fast(struct packet *p, struct lb_verdict *v)
{
	struct lb_host_frame f = {.bytes = p->bytes, .head = p->head, .length = p->length, .size = sizeof(p->bytes)};
	const struct lb_frame frame = lb_host_frame_of(&f);
	const bool decided = lb_is_for_uplink6(quick.node.tables.config, &frame) && fast6_decide(&quick.node.env, &f, v);

	p->head = f.head;
	p->length = f.length;
	return decided;
}

/* With the marks of aliases, after which a task's SYNs take the slow path. */
static void empty(struct node6 *node)
{
	memset(node->tables.ipv6.flows, 0, BUCKETS * sizeof(struct lb_flow_bucket6));
	memset(node->env.marks, 0, sizeof(node->env.marks));
}

/* emptied: the flow table never fills, so SYNs find an empty way. */
static void compare_frames(bool emptied)
{
	const char *seed = getenv("FL_SEED"), *count = getenv("FL_MUTATIONS");
	const uint64_t frames = count ? strtoull(count, NULL, 0) : 100000;
	struct draws6 draws = draws6_start(seed ? strtoull(seed, NULL, 0) : 1);
	uint32_t fast[LB_DELIVER_TRANSLATED + 1] = {0}, opened = 0;

	quick = whole = (struct side){0};
	start(&quick);
	start(&whole);
	for (uint64_t i = 0; i < frames; i++) {
		struct packet in, a, b;
		const uint32_t task = draw6_frame(&draws, &in);
		struct lb_verdict got, want;
		const char *problem;

		if (emptied && i % FRAMES_A_TABLE == 0) {
			empty(&quick.node);
			empty(&whole.node);
		}
		a = b = in;
		quick.node.env.ticks = whole.node.env.ticks = (uint32_t)(1000 + i / FRAMES_A_TICK);
		quick.node.env.now_ns = whole.node.env.now_ns = (uint64_t)whole.node.env.ticks << 30;
		if (!task && decide_fast(&a, &got)) {
			fast[got.action]++;
			opened += got.reason == LB_REASON_TUNNEL_DELIVER &&
				  *packet_at(&in, LB_OUTER_LEN + LB_AT_L4_6 + LB_TCP_FLAGS) & LB_TCP_SYN;
		} else {
			got = node6_decide(&quick.node.env, task, &a);
		}
		want = node6_decide(&whole.node.env, task, &b);
		problem = judge6(packet_at(&in, 0), in.length, packet_at(&b, 0), b.length, &want);
		if (problem || got.action != want.action || got.reason != want.reason)
			fail_msg("frame %" PRIu64 ": %s; action %u, reason %u", i, problem ? problem : "the verdicts differ",
				 want.action, want.reason);
		assert_unchanged(&a, &b);
		assert_memory_equal(quick.node.tables.ipv6.flows, whole.node.tables.ipv6.flows,
				    BUCKETS * sizeof(struct lb_flow_bucket6));
	}
	assert_memory_equal(quick.tasks, whole.tasks, sizeof(quick.tasks));
	assert_memory_equal(quick.backends, whole.backends, sizeof(quick.backends));
	assert_true(fast[LB_PASS] && fast[LB_ENCAP] && fast[LB_DELIVER] && fast[LB_DELIVER_TRANSLATED]);
	assert_true(!emptied || opened);
	print_message("fast: %u passed, %u tunnelled, %u delivered, %u translated, %u opened\n", fast[LB_PASS], fast[LB_ENCAP],
		      fast[LB_DELIVER], fast[LB_DELIVER_TRANSLATED], opened);
	node6_stop(&quick.node);
	node6_stop(&whole.node);
}

static void test_seeded_frames(void **state)
{
	(void)state;
	compare_frames(false);
}

static void test_seeded_frames_with_room(void **state)
{
	(void)state;
	compare_frames(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_seeded_frames), cmocka_unit_test(test_seeded_frames_with_room)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

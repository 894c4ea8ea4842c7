// SPDX-License-Identifier: BSD-2-Clause
/*
 * A node of a mesh without tasks: fairlead_burst must leave the bytes that BPF and the host build leave, while the tables
 * change between frames. unit/bpf/director_test.c does the same for servers.
 *
 *   IPv4 frame --> BPF (BPF_PROG_TEST_RUN) == host build (pair.h) == in process
 *   IPv6 frame --> host build, which differential6.h holds to BPF == in process
 *
 * Needs root for bpf(); skipped elsewhere. FL_SEED=<seed> replays a run, FL_PACKETS=<count> sets its length.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <time.h>

#include "lbtables/lb_reason_text.h"
#include "tests/unit/bpf/mutate.h"
#include "tests/unit/bpf/pair.h"
#include "tests/unit/dataplane/user/user_side.h"
#include "tests/unit/lbtables/ipv6/frames6.h"
#include "tests/unit/lbtables/ipv6/node6.h"

enum { PACKETS_DEFAULT = 20000, RESTART = 1024, ROUND6 = 200, VERDICTS = FAIRLEAD_SPLIT + 1 };

static uint64_t seed, packets, resets, actions[LB_DELIVER_TRANSLATED + 1], verdicts[VERDICTS];

/* Each local backend becomes a copy of a remote one. */
static void remove_tasks(struct lb_tables *t, uint32_t backends)
{
	const union lb_backend *remote = NULL;

	for (uint32_t i = 1; i < backends && !remote; i++)
		remote = lb_backend_kind(&t->backends[i]) == LB_BACKEND_REMOTE ? &t->backends[i] : NULL;
	assert_non_null(remote);
	for (uint32_t i = 1; i < backends; i++)
		if (lb_backend_kind(&t->backends[i]) == LB_BACKEND_LOCAL)
			t->backends[i] = *remote;
	memset(t->tasks, 0, 16 * sizeof(*t->tasks));
	for (struct lb_index_entry *e = t->index->way; e < t->index->way + (size_t)t->index_buckets * LB_WAYS; e++)
		if (e->kind != LB_INDEX_VIA && e->kind != LB_INDEX_ADDRESS6)
			*e = (struct lb_index_entry){0};
}

static enum fairlead_verdict verdict_of(const struct lb_verdict *v)
{
	if (v->action == LB_PASS)
		return v->reason == LB_REASON_ENTRY_CUT ? FAIRLEAD_SPLIT : FAIRLEAD_PASS;
	return v->action == LB_DROP ? FAIRLEAD_DROP : FAIRLEAD_SEND;
}

/* The other builds leave this reset to the kernel. The generator's damaged segments may get none. */
static void check_reset(const struct fairlead_frame *frame, const uint8_t *segment)
{
	const uint8_t *ip = frame->data + LB_AT_IP, *tcp = ip + (ip_is_6(segment) ? 40 : 20);
	const size_t size = ip_is_6(segment) ? 16 : 4, source = ip_is_6(segment) ? 8 : 12;

	if (frame->verdict == FAIRLEAD_DROP)
		return;
	resets++;
	assert_int_equal(frame->verdict, FAIRLEAD_SEND);
	assert_memory_equal(frame->data, packet_mac_router, 6);
	assert_memory_equal(ip + source + size, segment + source, size);
	assert_int_equal(get16(tcp + 2), get16(segment + upper_layer(segment).at));
	assert_true((tcp[13] & TCP_RST) && upper_check_valid(ip) && frame->data + frame->length == tcp + 20);
}

static void compare(const struct lb_env *host, const struct packet *in, const struct lb_verdict *v, struct packet *want)
{
	struct packet got = *in;
	const struct fairlead_frame frame = user_side_run(host->tables, host->ticks, &got);
	const bool routed = v->action == LB_RETURN || (v->action == LB_ICMP && v->strip);

	actions[v->action]++;
	verdicts[frame.verdict]++;
	/* XDP leaves it to tc, which has the kernel find the next hop; here the router is one. */
	if (v->reason == LB_REASON_ENTRY_UNRESOLVED) {
		assert_int_equal(frame.verdict, FAIRLEAD_SEND);
		assert_memory_equal(frame.data, packet_mac_router, 6);
		assert_true(ip_check_valid(frame.data + LB_AT_IP));
		return;
	}
	assert_string_equal(lb_reason_name(frame.reason), lb_reason_name(v->reason));
	if (v->action == LB_PASS && v->reason == LB_REASON_SEARCH_UNKNOWN) {
		check_reset(&frame, packet_at(want, v->strip + (uint32_t)LB_AT_IP));
		return;
	}
	assert_int_equal(frame.verdict, verdict_of(v));
	if (frame.verdict == FAIRLEAD_DROP)
		return;
	if (routed) {
		memcpy(packet_at(want, 0), packet_mac_router, 6);
		memcpy(packet_at(want, 6), packet_mac_node, 6);
	}
	assert_int_equal(got.length, want->length);
	assert_memory_equal(frame.data, packet_at(want, 0), got.length);
	if (frame.verdict == FAIRLEAD_SPLIT)
		assert_int_equal(frame.mtu, v->icmp_mtu);
}

static void report(void)
{
	print_message("%" PRIu64 " frames, 0 differences: passed %" PRIu64 ", dropped %" PRIu64 ", encapsulated %" PRIu64
		      ", passed on %" PRIu64 ", returned %" PRIu64 ", answered %" PRIu64 ", reset %" PRIu64 ", to split %" PRIu64
		      "\n",
		      packets, actions[LB_PASS], actions[LB_DROP], actions[LB_ENCAP], actions[LB_REENCAP], actions[LB_RETURN],
		      actions[LB_ICMP], resets, verdicts[FAIRLEAD_SPLIT]);
	for (int action = LB_PASS; action <= LB_ICMP; action++)
		assert_true((actions[action] == 0) == (action == LB_DELIVER) || packets < PACKETS_DEFAULT);
	resets = 0;
	memset(actions, 0, sizeof(actions));
	memset(verdicts, 0, sizeof(verdicts));
}

static void test_ipv4(void **state)
{
	static struct pair pair = {.unjudged = true};
	struct mutator m = {.state = seed};
	uint64_t forgotten = 0;

	(void)state;
	assert_int_equal(bpf_node_load(&pair.bpf), 0);
	corpus_node(&pair.host);
	for (uint64_t i = 0; i < packets; i++) {
		const bool changes = !mutator_below(&m, 24);
		struct corpus_choice c;
		struct packet in;

		if (i % RESTART == 0)
			pair_restart(&pair);
		if (changes)
			mutate_tables(&m, &pair.host);
		if (changes || i % RESTART == 0) {
			remove_tasks(&pair.host.tables, NODE_ROSTER);
			pair_tables_changed(&pair);
		}
		if (forgotten != pair.forgotten)
			user_side_forget();
		forgotten = pair.forgotten;
		mutate_choice(&m, &pair.host, &c);
		c.wrap = c.wrap == WRAP_TASK ? WRAP_NONE : c.wrap;
		corpus_build(&in, &c);
		mutate_packet(&m, &in, c.wrap != WRAP_NONE);
		if (!pair_run(&pair, HOOK_UPLINK, 0, &in))
			fail_msg("BPF and host: %s", pair.problem);
		compare(&pair.host.env, &in, &pair.verdict, &pair.out);
	}
	assert_true(verdicts[FAIRLEAD_SPLIT] || packets < PACKETS_DEFAULT);
	report();
	node_stop(&pair.host);
	bpf_node_stop(&pair.bpf);
}

static void test_ipv6(void **state)
{
	static struct node6 node;
	struct draws6 draws = draws6_start(seed);

	(void)state;
	node6_start(&node, 16);
	remove_tasks(&node.tables, node.tables.backend_count);
	for (uint64_t i = 0; i < packets; i++) {
		struct packet in, want;
		struct lb_verdict v;

		while (draw6_frame(&draws, &in))
			continue;
		if (i % ROUND6 == 0 || node.env.fragment_next > LB_HOST_FRAGMENTS - 2) {
			node6_new_env(&node.env, &node.tables);
			user_side_forget();
		}
		node.env.ticks = 1;
		node.env.budget = (struct lb_budget){0};
		want = in;
		v = node6_decide(&node.env, 0, &want);
		compare(&node.env, &in, &v, &want);
	}
	assert_true(resets || packets < PACKETS_DEFAULT);
	report();
	node6_stop(&node);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_ipv4), cmocka_unit_test(test_ipv6)};
	const char *given = getenv("FL_SEED"), *count = getenv("FL_PACKETS");
	int failed;

	if (!bpf_node_namespace()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	seed = given ? strtoull(given, NULL, 0) : (uint64_t)time(NULL);
	packets = count ? strtoull(count, NULL, 0) : PACKETS_DEFAULT;
	print_message("FL_SEED=%" PRIu64 "\n", seed);
	user_side_open();
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	user_side_close();
	return failed;
}

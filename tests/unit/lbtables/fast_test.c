/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The short ways (lb_*_fast.h) against lb_uplink: two equal nodes are given the same packets, and one of
 * them asks the short ways first. Bytes, verdicts, counters and flows must stay the same.
 *
 * FL_SEED=<seed> replays a run.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <time.h>

#include "tests/unit/lbtables/corpus.h"
/* after the host's environment */
#include "lbtables/mesh/lb_open_fast.h"

enum { PACKETS = 400000, TAKEN_MIN = PACKETS / 100 };

struct side {
	struct node node;
	struct lb_floods floods;
	struct lb_backend_counters backends[NODE_BACKENDS];
	struct lb_task_counters tasks[NODE_TASKS + 1];
};

static struct side general, quick;
static uint32_t by_entry, by_task, by_task_here, by_open, by_open_here;

static void side_start(struct side *s)
{
	memset(s, 0, sizeof(*s));
	corpus_node(&s->node);
	s->node.env.floods = &s->floods;
	s->node.env.backend_counters = s->backends;
	s->node.env.task_counters = s->tasks;
}

static int start(void **state)
{
	(void)state;
	side_start(&general);
	side_start(&quick);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	node_stop(&general.node);
	node_stop(&quick.node);
	return 0;
}

static struct lb_host_frame frame_of(struct packet *p)
{
	return (struct lb_host_frame){p->bytes, p->head, p->length, sizeof(p->bytes)};
}

static bool carry_out(struct lb_env *env, struct lb_host_frame *f, struct lb_verdict *v, uint32_t *taken)
{
	++*taken;
	lb_env_count(env, (enum lb_reason)v->reason);
	assert_true(lb_host_apply(env, f, v));
	return true;
}

/* As a target does it. False: neither way is for this packet, and nothing has changed. */
static bool ask_quick(struct lb_env *env, struct lb_host_frame *f, struct lb_verdict *v)
{
	const struct lb_frame frame = {f->bytes + f->head, f->bytes + f->head + f->length,
				       f->length};
	struct lb_fast fast;
	uint32_t via;

	*v = (struct lb_verdict){0};
	if (!lb_is_for_node(env, env->tables->config, &frame, &v->reason)) {
		if (v->reason != LB_REASON_NOT_OURS)
			lb_env_count(env, (enum lb_reason)v->reason);
		return true;
	}
	if (lb_task_fast(env, env->tables->config, &frame, v))
		return carry_out(env, f, v, &by_task);
	if (lb_open_fast(env, env->tables->config, &frame, v))
		return carry_out(env, f, v, &by_open);
	lb_entry_fast(env, env->tables->config, &frame, &fast);
	via = fast.task ? lb_via_find(env, env->tables->config, lb_load32(frame.data + 30),
				      env->tables->config->vtep_be)
			: 0;
	if (fast.task && lb_task_fast_here(env, env->tables->config, &frame, &fast, v))
		return carry_out(env, f, v, &by_task_here);
	if (fast.task && lb_open_fast_here(env, env->tables->config, &frame, &fast, via, v))
		return carry_out(env, f, v, &by_open_here);
	if (!fast.template)
		return fast.foreign;
	by_entry++;
	lb_env_count_backend(env, fast.backend, fast.total, fast.opening);
	lb_env_count(env, LB_REASON_ENTRY_REMOTE);
	f->head -= LB_OUTER_LEN;
	f->length += LB_OUTER_LEN;
	lb_write_fast(f->bytes + f->head, &fast, frame.length);
	*v = (struct lb_verdict){.action = LB_ENCAP, .reason = LB_REASON_ENTRY_REMOTE};
	return true;
}

static void compare(const struct packet *in)
{
	struct packet a = *in, b = *in;
	struct lb_host_frame fa = frame_of(&a), fb = frame_of(&b);
	struct lb_verdict va, vb;

	if (!ask_quick(&quick.node.env, &fb, &vb))
		lb_host_uplink(&quick.node.env, &fb, &vb);
	lb_host_uplink(&general.node.env, &fa, &va);
	assert_int_equal(va.action, vb.action);
	assert_int_equal(va.reason, vb.reason);
	assert_int_equal(va.ifindex, vb.ifindex);
	assert_int_equal(fa.head, fb.head);
	assert_int_equal(fa.length, fb.length);
	assert_memory_equal(a.bytes + fa.head, b.bytes + fb.head, fa.length);
}

/* Few of each, so that connections go on. */
static void choose(uint64_t random, struct corpus_choice *c)
{
	static const enum corpus_shape often[] = {SHAPE_DATA, SHAPE_DATA, SHAPE_ACK, SHAPE_SYN};

	c->wrap = random % 8 < 5 ? WRAP_TUNNEL : random % 8 == 7 ? WRAP_RETURN : WRAP_NONE;
	c->shape =
	    random >> 4 & 7 ? often[random >> 7 & 3] : (enum corpus_shape)(random / 512 % SHAPES);
	c->port = random >> 20 & 3 ? 0 : (uint32_t)(random / 64 % CORPUS_PORTS);
	c->client = random >> 24 & 3;
	c->client_port = 40000 + (random >> 26 & 3);
	c->addr = random >> 28 & 3;
	c->task = 1 + (random >> 30 & 1);
	c->asked = random >> 32 & 7 ? 256 : random >> 40 & 255;
	c->entry = random >> 35 & 7 ? 1 : 2 + (random >> 41 & 3);
	c->origin = random >> 54 & 3;
	if (c->asked < 256 && random >> 56 & 1)
		corpus_choose_step(c, (uint32_t)(random >> 57) % CORPUS_STEPS);
	c->outer_tos = random >> 48 & 7 ? 0 : random >> 44 & 3;
	c->tos = random >> 51 & 7 ? 0 : random >> 46 & 3;
}

static uint64_t next_random(uint64_t *state)
{
	uint64_t x = *state += 0x9e3779b97f4a7c15ULL; /* splitmix64, Steele et al. 2014 */

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return x ^ x >> 31;
}

static void assert_same_counters(void)
{
	assert_memory_equal(general.backends, quick.backends, sizeof(general.backends));
	assert_memory_equal(general.tasks, quick.tasks, sizeof(general.tasks));
	assert_memory_equal(&general.node.env.reasons, &quick.node.env.reasons,
			    sizeof(general.node.env.reasons));
}

static void same_as_the_general_way(void **state)
{
	const char *given = getenv("FL_SEED");
	uint64_t seed = given ? strtoull(given, NULL, 0) : (uint64_t)time(NULL);
	const struct lb_tables *one = &general.node.tables, *other = &quick.node.tables;

	(void)state;
	fprintf(stderr, "FL_SEED=%llu\n", (unsigned long long)seed);
	for (uint32_t i = 0; i < PACKETS; i++) {
		struct corpus_choice c = {.id = (uint16_t)i};
		struct packet p;

		choose(next_random(&seed), &c);
		general.node.env.ticks = quick.node.env.ticks = i / 1000;
		corpus_build(&p, &c);
		compare(&p);
		assert_memory_equal(one->flows, other->flows,
				    one->flow_buckets * sizeof(*one->flows));
	}
	assert_same_counters();
	assert_in_range(by_entry, TAKEN_MIN, PACKETS);
	assert_in_range(by_task, TAKEN_MIN, PACKETS);
	assert_in_range(by_task_here, TAKEN_MIN / 4, PACKETS);
}

/* Few connections go on, and the table overflows: SYNs meet free ways, evictions, spilled flows and each option that
 * concerns a new flow, switched at random. */
static void new_connections_as_by_the_general_way(void **state)
{
	const char *given = getenv("FL_SEED");
	uint64_t seed = given ? strtoull(given, NULL, 0) : (uint64_t)time(NULL);
	struct side *const sides[] = {&general, &quick};
	const struct lb_tables *one = &general.node.tables, *other = &quick.node.tables;

	fprintf(stderr, "FL_SEED=%llu\n", (unsigned long long)seed);
	by_open = by_open_here = 0;
	for (uint32_t i = 0; i < PACKETS / 4; i++) {
		const uint64_t random = next_random(&seed), options = next_random(&seed);
		struct corpus_choice c = {.id = (uint16_t)i};
		struct packet p;

		if (i % 1024 == 0) { /* a task's first alias ends its fast SYNs */
			assert_same_counters();
			stop(state);
			start(state);
		}
		choose(next_random(&seed), &c);
		c.client_port = (uint16_t)(40000 + random % (i / 1024 % 2 ? 400 : 20000));
		c.shape = random >> 32 & 3 ? SHAPE_SYN : c.shape;
		for (int s = 0; s < 2; s++) {
			struct lb_tables *t = &sides[s]->node.tables;
			struct lb_settings *settings = &t->settings[t->ports[CORPUS_PORT].ring];

			sides[s]->node.env.ticks = i / 20;
			sides[s]->node.env.now_ns = i * 1000000ULL;
			if (i % 64)
				continue;
			settings->syn_cookies = options & 3 ? (options & 4 ? 0 : 20) : LB_SYN_COOKIES_OFF;
			settings->flags = (options >> 3 & 1 ? LB_SETTINGS_COUNTS : 0) | (options >> 4 & 7 ? 0 : LB_SETTINGS_PLACES);
			t->tasks[1].drains = !(options >> 8 & 7);
		}
		corpus_build(&p, &c);
		compare(&p);
		assert_memory_equal(one->flows, other->flows, one->flow_buckets * sizeof(*one->flows));
		assert_memory_equal(one->loads, other->loads, (NODE_TASKS + 1) * sizeof(*one->loads));
		for (uint32_t task = 1; task <= NODE_TASKS; task++)
			assert_memory_equal(lb_syn_guard_of(&general.floods, task),
					    lb_syn_guard_of(&quick.floods, task), sizeof(struct lb_syn_guard));
	}
	assert_same_counters();
	assert_in_range(by_open, TAKEN_MIN / 2, PACKETS);
	assert_in_range(by_open_here, TAKEN_MIN / 16, PACKETS);
}

/* The general way would answer the same, only later. */
static void whom_the_rules_let_in_takes_the_short_way(void **state)
{
	enum { REMOTE = 6 }; /* the corpus' port whose one task is on another node */

	stop(state);
	start(state);
	for (uint32_t access = 0; access <= CORPUS_ACCESS; access++) {
		general.node.tables.ports[CORPUS_PORT + REMOTE].access = access & 0xfff;
		quick.node.tables.ports[CORPUS_PORT + REMOTE].access = access & 0xfff;
		for (uint32_t client = 0; client < 4; client++) {
			const struct corpus_choice c = {
			    .shape = SHAPE_DATA, .port = REMOTE, .client = client};
			struct packet p;

			corpus_build(&p, &c);
			by_entry = 0;
			compare(&p);
			assert_int_equal(by_entry,
					 !corpus_keeps_out(access, CLIENT + client, NODE_ADDR(0)));
		}
	}
}

/* Instead of the flow, two of the same key in its bucket, to ports that have all its port's bits between them. */
static void split_flow(const struct lb_tables *t)
{
	for (uint32_t i = 0; i < t->flow_buckets * LB_WAYS; i++) {
		struct lb_flow *way = &t->flows[i / LB_WAYS].way[i % LB_WAYS];
		const uint64_t port = way->value & 0xffff00000000ULL;
		const uint64_t one = port & -port, rest = port & ~one;

		if (!way->key)
			continue;
		assert_int_not_equal(rest, 0);
		t->flows[i / LB_WAYS] = (struct lb_flow_bucket){
		    .way = {{way->key, way->value & ~one}, {way->key, way->value & ~rest}}};
		return;
	}
	fail_msg("no flow was made");
}

/* A client may use one port for connections to several published ports of a task. */
static void a_port_used_for_two_connections(void **state)
{
	struct corpus_choice c = {.shape = SHAPE_SYN,
				  .wrap = WRAP_TUNNEL,
				  .client_port = 40000,
				  .asked = 256,
				  .task = 1,
				  .entry = 1,
				  .addr = 2};
	struct packet p;

	stop(state);
	start(state);
	corpus_build(&p, &c);
	compare(&p);
	c.shape = SHAPE_DATA;
	corpus_build(&p, &c);
	by_task = 0;
	compare(&p);
	assert_int_equal(by_task, 1);
	split_flow(&general.node.tables);
	split_flow(&quick.node.tables);
	compare(&p);
	assert_int_equal(by_task, 1);
	assert_memory_equal(general.node.tables.flows, quick.node.tables.flows,
			    general.node.tables.flow_buckets * sizeof(struct lb_flow_bucket));
}

/* Each byte of the headers with each value, and the frame cut at each length. */
static void compare_neighbours_of(const struct packet *opening, const struct packet *good)
{
	for (uint32_t at = 0; at < good->length && at < 110; at++) {
		struct packet p = *good;

		for (uint32_t value = 0; value < 256; value++) {
			compare(opening); /* the last one may have closed the flow */
			*packet_at(&p, at) = (uint8_t)value;
			compare(&p);
		}
		p = *good;
		p.length = at;
		compare(&p);
	}
	assert_memory_equal(general.node.tables.flows, quick.node.tables.flows,
			    general.node.tables.flow_buckets * sizeof(struct lb_flow_bucket));
}

static void packets_that_are_nearly_the_common_one(void **state)
{
	uint32_t *const ways[] = {&by_entry, &by_task, &by_task_here};
	uint64_t seed = 1;

	stop(state);
	start(state);
	/* For each way a packet that takes it: without data, as short as can be, and with some. */
	for (uint32_t found = 0, tries = 0; found < 6; tries++) {
		struct corpus_choice c = {0};
		struct packet opening, good;

		assert_true(tries < 10000);
		choose(next_random(&seed), &c);
		c.shape = SHAPE_SYN;
		corpus_build(&opening, &c);
		compare(&opening);
		c.shape = found % 2 ? SHAPE_DATA : SHAPE_ACK;
		corpus_build(&good, &c);
		*ways[found / 2] = 0;
		compare(&good);
		if (*ways[found / 2]) {
			compare_neighbours_of(&opening, &good);
			found++;
		}
	}
}

/* Each byte of a SYN's headers with each value, at an empty table. */
static void syns_that_are_nearly_the_common_one(void **state)
{
	uint32_t *const ways[] = {&by_open, &by_open_here};
	const size_t size = general.node.tables.flow_buckets * sizeof(struct lb_flow_bucket);
	uint64_t seed = 1;

	stop(state);
	start(state);
	for (uint32_t found = 0, tries = 0; found < 2; tries++) {
		struct corpus_choice c = {0};
		struct packet syn;

		assert_true(tries < 10000);
		choose(next_random(&seed), &c);
		c.shape = SHAPE_SYN;
		corpus_build(&syn, &c);
		*ways[found] = 0;
		compare(&syn);
		if (!*ways[found])
			continue;
		for (uint32_t i = 0; i < syn.length * 256; i++) {
			struct packet p = syn;

			memset(general.node.tables.flows, 0, size);
			memset(quick.node.tables.flows, 0, size);
			general.node.env.now_ns = quick.node.env.now_ns += 10000000; /* below the cookies' threshold */
			*packet_at(&p, i / 256) = (uint8_t)i;
			compare(&p);
			assert_memory_equal(general.node.tables.flows, quick.node.tables.flows, size);
		}
		assert_in_range(*ways[found], 1000, UINT32_MAX);
		found++;
	}
	assert_same_counters();
}

static void a_flow_is_found_in_each_way_of_its_bucket(void **state)
{
	(void)state;
	for (int i = 0; i < LB_WAYS; i++) {
		struct lb_flow_bucket bucket = {0};
		uint64_t value;

		bucket.way[i] = (struct lb_flow){.key = 7, .value = 9};
		assert_ptr_equal(lb_task_fast_flow(&bucket, 7, &value), &bucket.way[i]);
		assert_int_equal(value, 9);
	}
}

/* Both ways share the first look, so their comparison says nothing of it. */
static void the_first_look_takes_unicast_ipv4_alone(void **state)
{
	struct lb_env *env = &quick.node.env;
	struct lb_frame frame;
	struct packet p;
	uint8_t reason;

	(void)state;
	packet_build(&p, &(struct packet_spec){.saddr = CLIENT, .daddr = NODE_ADDR(0)});
	frame = (struct lb_frame){packet_at(&p, 0), packet_at(&p, 33), p.length};
	assert_false(lb_is_for_node(env, env->tables->config, &frame, &reason));
	frame.end++;
	assert_true(lb_is_for_node(env, env->tables->config, &frame, &reason));
	frame.data[0] ^= 1;
	assert_false(lb_is_for_node(env, env->tables->config, &frame, &reason));
	frame.data[0] ^= 1;
	put16(frame.data + 12, 0x86dd);
	assert_false(lb_is_for_node(env, env->tables->config, &frame, &reason));
	assert_int_equal(reason, LB_REASON_NOT_OURS);
}

static void a_frame_without_room_in_front_is_dropped(void **state)
{
	struct packet p = {.head = LB_ICMP_ROOM - 1, .length = 100};
	struct lb_host_frame f = frame_of(&p);

	(void)state;
	assert_false(lb_host_apply(&quick.node.env, &f, &(struct lb_verdict){.action = LB_ICMP}));
	f.head = LB_OUTER_LEN - 1;
	assert_false(lb_host_apply(&quick.node.env, &f, &(struct lb_verdict){.action = LB_ENCAP}));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(same_as_the_general_way),
	    cmocka_unit_test(new_connections_as_by_the_general_way),
	    cmocka_unit_test(syns_that_are_nearly_the_common_one),
	    cmocka_unit_test(whom_the_rules_let_in_takes_the_short_way),
	    cmocka_unit_test(a_port_used_for_two_connections),
	    cmocka_unit_test(packets_that_are_nearly_the_common_one),
	    cmocka_unit_test(a_flow_is_found_in_each_way_of_its_bucket),
	    cmocka_unit_test(the_first_look_takes_unicast_ipv4_alone),
	    cmocka_unit_test(a_frame_without_room_in_front_is_dropped),
	};

	return cmocka_run_group_tests(tests, start, stop);
}

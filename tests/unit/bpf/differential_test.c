/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * BPF against the host build: the same packets and tables give the same verdicts and bytes
 * (pair.h), and none that the slow model forbids (oracle.h). Needs root for bpf() and a network
 * namespace of its own; skipped elsewhere.
 *
 *   FL_SEED=<seed> replays a random run, FL_MUTATIONS=<count> sets its length.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <time.h>

#include "tests/unit/bpf/mutate.h"
#include "tests/unit/bpf/pair.h"

enum { MUTATIONS_DEFAULT = 100000 };

static void show(const char *what, const struct packet *p)
{
	fprintf(stderr, "%s, %u bytes:", what, p->length);
	for (uint32_t i = 0; i < p->length && i < 200; i++)
		fprintf(stderr, "%s%02x", i % 2 ? "" : " ", p->bytes[p->head + i]);
	fprintf(stderr, "\n");
}

static void must_run(struct pair *p, enum hook hook, uint32_t ifindex, const struct packet *in,
		     const struct corpus_choice *c)
{
	if (pair_run(p, hook, ifindex, in))
		return;
	show("frame", in);
	if (c)
		fprintf(stderr,
			"wrap %u shape %u port %u task %u asked %x entry %u addr %u tos %u/%u step %x\n",
			c->wrap, c->shape, CORPUS_PORT + c->port, c->task, c->asked, c->entry,
			c->addr, c->outer_tos, c->tos, c->step);
	fail_msg("hook %u: %s", hook, p->problem);
}

static enum hook hook_of(const struct pair *p, const struct corpus_choice *c)
{
	return c->wrap == WRAP_TASK ? HOOK_TASK : p->tc_alone ? HOOK_UPLINK_SKB : HOOK_UPLINK;
}

static void must_run_choice(struct pair *p, const struct corpus_choice *c)
{
	struct packet in;

	corpus_build(&in, c);
	must_run(p, hook_of(p, c), p->bpf.task[c->task & 3], &in, c);
}

static void set_redirect(struct pair *p, bool on)
{
	uint16_t *flags = &p->host.tables.config->flags;

	*flags = (uint16_t)(on ? *flags | LB_CONFIG_TX_REDIRECT : *flags & ~LB_CONFIG_TX_REDIRECT);
	pair_tables_changed(p);
}

/* Every kind of packet to every kind of service, whole. */
static void run_kinds(struct pair *p)
{
	static const uint32_t tasks[] = {1, 2, 9}, asked[] = {256, 0, 2, 4, 14, 255},
			      entries[] = {0, 1, NODES, NODES + 1};
	struct corpus_choice c = {.client_port = 40000};

	for (c.shape = 0; c.shape < SHAPES; c.shape++)
		for (c.port = 0; c.port < CORPUS_PORTS; c.port++) {
			c.id++;
			c.wrap = WRAP_NONE;
			for (c.addr = 0; c.addr < 3; c.addr++)
				for (c.client = 0; c.client < 4; c.client++)
					must_run_choice(p, &c);
			c.client = 0;
			c.wrap = WRAP_RETURN;
			for (c.addr = 0; c.addr < 3; c.addr++)
				must_run_choice(p, &c);
			c.wrap = WRAP_TUNNEL;
			c.addr = 2;
			for (uint32_t i = 0; i < 3 * 6 * 4; i++) {
				c.task = tasks[i % 3];
				c.asked = asked[i / 3 % 6];
				c.entry = entries[i / 18];
				c.origin = i % 5 == 4 ? NODES + 1 : i % 5;
				must_run_choice(p, &c);
			}
			for (uint32_t i = 0; i < 2 * CORPUS_STEPS; i++) {
				corpus_choose_step(&c, i / 2);
				c.entry = i % 2;
				c.addr = 2 * c.entry;
				must_run_choice(p, &c);
			}
			c.step = 0;
			c.wrap = WRAP_TASK;
			for (c.task = 1; c.task < 4; c.task++)
				must_run_choice(p, &c);
		}
}

static void test_kinds(void **state)
{
	struct pair *p = *state;

	pair_restart(p);
	run_kinds(p);
	set_redirect(p, true);
	run_kinds(p);
	assert_true(p->known_routes > 100);
}

/* RFC 6040: all outer and inner marks, for a task and on the way back. */
static void test_ecn(void **state)
{
	struct corpus_choice c = {
	    .shape = SHAPE_SYN, .port = 7, .client_port = 40000, .task = 1, .addr = 2, .entry = 1};
	struct pair *p = *state;

	pair_restart(p);
	for (uint8_t i = 0; i < 96; i++) {
		c.shape = i / 32 == 1 ? SHAPE_SYN : SHAPE_DATA; /* searches, opens a flow, has one */
		c.wrap = i & 16 ? WRAP_RETURN : WRAP_TUNNEL;
		c.addr = i & 16 ? 0 : 2;
		c.outer_tos = i & 3;
		c.tos = (i >> 2 & 3) | 0x48;
		must_run_choice(p, &c);
	}
}

static const uint32_t service_kinds[] = {0, 2, 3, 6, 7, 8, 10, 12};

/* One packet of each kind, through f. */
static void each_kind(struct pair *p, void (*f)(struct pair *p, const struct corpus_choice *c))
{
	struct corpus_choice c = {.client_port = 40000, .task = 1, .entry = 1};

	for (c.wrap = 0; c.wrap < WRAPS; c.wrap++)
		for (c.shape = 0; c.shape < SHAPES; c.shape++)
			for (uint32_t i = 0; i < 8; i++) {
				c.port = service_kinds[i];
				c.addr = c.wrap == WRAP_TUNNEL ? 2 : 0;
				c.id++;
				f(p, &c);
			}
	c.wrap = WRAP_TUNNEL;
	for (uint32_t i = 0; i < 4 * CORPUS_STEPS; i++) {
		corpus_choose_step(&c, i / 4);
		c.shape = i & 1 ? SHAPE_UDP : SHAPE_DATA;
		c.port = i & 2 ? 7 : 2;
		c.entry = c.port == 7;
		c.addr = 2 * c.entry;
		f(p, &c);
	}
}

static void run_truncated(struct pair *p, const struct corpus_choice *c)
{
	struct packet in;
	uint32_t length;

	if (c->shape == SHAPE_BIG || c->shape == SHAPE_OVERSIZE || c->shape == SHAPE_TRAILER ||
	    c->shape == SHAPE_LONG)
		return;
	corpus_build(&in, c);
	length = in.length;
	for (in.length = 14; in.length < length; in.length++)
		must_run(p, hook_of(p, c), p->bpf.task[1], &in, c);
}
static void test_truncated(void **state)
{
	struct pair *p = *state;

	pair_restart(p);
	each_kind(p, run_truncated);
}

static void run_value(struct pair *p, const struct corpus_choice *c, struct packet *in,
		      uint32_t offset, uint32_t width, uint32_t value)
{
	uint8_t *at = packet_at(in, offset), old[2] = {at[0], at[1]};

	if (offset + width > in->length)
		return;
	if (width == 1)
		at[0] = (uint8_t)value;
	else
		put16(at, value);
	must_run(p, hook_of(p, c), p->bpf.task[1], in, c);
	memcpy(at, old, 2);
}

/* All wrong lengths of one layer, whose IP header is at ip. */
static void run_layer(struct pair *p, const struct corpus_choice *c, struct packet *in, uint32_t ip)
{
	uint32_t total = get16(packet_at(in, ip + 2)),
		 l4 = ip + ip_header_length(packet_at(in, ip));

	for (uint32_t i = 0; i < 256; i++) {
		if (i >> 4 == 4 || i % 16 == 5)
			run_value(p, c, in, ip, 1, i); /* version, IHL */
		if (i < 16)
			run_value(p, c, in, l4 + 12, 1, i << 4); /* TCP offset */
		if (i < 64)
			run_value(p, c, in, ip + 2, 2, i);
		if (i < 32) {
			run_value(p, c, in, ip + 2, 2, total - 16 + i);
			run_value(p, c, in, l4 + 4, 2, i);
			run_value(p, c, in, l4 + 4, 2, total - 36 + i);
		}
		if (i < 8) {
			run_value(p, c, in, ip + 6, 2, i << 13);
			run_value(p, c, in, ip + 6, 2, i << 13 | 1);
			run_value(p, c, in, ip + 2, 2, 0xffff - i);
			run_value(p, c, in, l4 + 4, 2, 0xffff - i);
		}
		if (i % 4 == 0)
			run_value(p, c, in, ip + 9, 1, i / 4); /* protocol */
		if (i % 8 == 0)
			run_value(p, c, in, ip + 8, 1, i / 8); /* TTL */
	}
}
static void run_lengths(struct pair *p, const struct corpus_choice *c)
{
	struct packet in;

	if (c->port == 2 || c->port >= 8)
		return;
	corpus_build(&in, c);
	run_layer(p, c, &in, 14);
	if (c->wrap != WRAP_TUNNEL && c->wrap != WRAP_RETURN)
		return;
	run_layer(p, c, &in, 64);
	for (uint32_t i = 0; i < 256; i++) {
		run_value(p, c, &in, 42, 1, i); /* VXLAN flags */
		if (i < 32)
			run_value(p, c, &in, 46 + i / 8, 1, 1U << i % 8); /* VNI */
		run_value(p, c, &in, 57, 1, i); /* kind, or whom it asked */
		if (c->step)
			run_value(p, c, &in, 51, 1, i);
	}
}
static void test_lengths(void **state)
{
	struct pair *p = *state;

	pair_restart(p);
	each_kind(p, run_lengths);
}

/* tc behind XDP decides as that does. */
static void run_skb(struct pair *p, const struct corpus_choice *c)
{
	struct packet in;

	if (c->wrap == WRAP_TASK)
		return;
	corpus_build(&in, c);
	must_run(p, HOOK_UPLINK_SKB, p->bpf.uplink, &in, c);
}
static void test_uplink_skb(void **state)
{
	struct pair *p = *state;

	pair_restart(p);
	each_kind(p, run_skb);
	each_kind(p, run_skb);
}

static void must_end_in(struct pair *p, const struct corpus_choice *c, enum lb_reason reason)
{
	must_run_choice(p, c);
	assert_string_equal(pair_reason_name[p->verdict.reason], pair_reason_name[reason]);
}

/* A handshake with task 1, straight from the client or through node 1. */
static void establish(struct pair *p, struct corpus_choice c)
{
	const enum corpus_wrap wrap = c.wrap;
	const uint32_t port = c.client_port;

	c.shape = SHAPE_SYN;
	must_end_in(p, &c, wrap ? LB_REASON_TUNNEL_DELIVER : LB_REASON_ENTRY_LOCAL);
	c.client_port = get16(packet_at(&p->out, 34));
	c.wrap = WRAP_TASK;
	c.shape = SHAPE_SYN_ACK;
	must_end_in(p, &c, wrap ? LB_REASON_REPLY_TUNNEL : LB_REASON_REPLY_DIRECT);
	c.client_port = port;
	c.wrap = wrap;
	c.shape = SHAPE_ACK;
	must_end_in(p, &c, wrap ? LB_REASON_TUNNEL_DELIVER : LB_REASON_ENTRY_LOCAL);
}

static void use_one_bucket(struct pair *p)
{
	p->host.tables.config->flow_mask = 0;
	pair_tables_changed(p);
}

/* Fills one bucket and the spill table, and then uses each flow in both directions. */
static void test_spill(void **state)
{
	enum { ROOM = LB_WAYS + LB_HOST_SPILLED };
	struct corpus_choice c = {.port = 7, .task = 1};
	struct pair *p = *state;

	pair_restart(p);
	use_one_bucket(p);
	for (c.client_port = 1; c.client_port <= ROOM; c.client_port++) {
		establish(p, c);
		pair_pass_time(p, 1);
	}
	c.shape = SHAPE_SYN;
	must_end_in(p, &c, LB_REASON_DROP_FLOW_FULL);
	for (c.client_port = 1; c.client_port <= ROOM; c.client_port++) {
		c.wrap = c.client_port & 1 ? WRAP_TASK : WRAP_NONE;
		c.shape = c.client_port & 2 ? SHAPE_FIN : c.client_port > ROOM / 2 ? SHAPE_RST : SHAPE_DATA;
		must_end_in(p, &c,
			    c.wrap == WRAP_NONE    ? LB_REASON_ENTRY_LOCAL
			    : c.shape == SHAPE_RST ? LB_REASON_RESET_WITHHELD
						   : LB_REASON_REPLY_DIRECT);
	}
}

/* A second connection from one port gets each of its aliases in turn, which the client then uses itself. */
static void test_aliases(void **state)
{
	struct corpus_choice own = {.port = 7, .client_port = 40000, .task = 1};
	struct corpus_choice second = {.port = 7, .client_port = 40000, .task = 1, .addr = 1};
	struct pair *p = *state;

	pair_restart(p);
	for (uint32_t taken = 0; taken <= LB_ALIAS_MAX; taken++) {
		establish(p, own);
		second.shape = SHAPE_SYN;
		must_run_choice(p, &second);
		if (p->verdict.action != LB_DELIVER)
			break;
		own.client_port = get16(packet_at(&p->out, 34));
		second.shape = SHAPE_RST;
		must_end_in(p, &second, LB_REASON_ENTRY_LOCAL);
	}
	assert_int_equal(p->verdict.reason, LB_REASON_DROP_FLOW_CONFLICT);
}

static void store_alias(struct pair *p)
{
	node_stored_alias(&p->host, 0,
			  &(struct stored_alias){.client_port = 40000,
						 .alias = 40001,
						 .port = CORPUS_PORT + 7,
						 .target = CORPUS_TCP_TARGET,
						 .via = 1,
						 .ticks = 5 << 22 | (p->host.env.ticks & LB_FLOW_TICKS_MASK)});
	mirror_all(&p->bpf, &p->host.env);
}

static void test_stored_alias(void **state)
{
	struct corpus_choice c = {.shape = SHAPE_DATA, .port = 7, .client_port = 40000, .task = 1};
	struct pair *p = *state;

	pair_restart(p);
	store_alias(p);
	must_end_in(p, &c, LB_REASON_ENTRY_LOCAL);
	assert_int_equal(get16(packet_at(&p->out, 34)), 40001);
	c.wrap = WRAP_TASK;
	c.client_port = 40001;
	must_end_in(p, &c, LB_REASON_REPLY_DIRECT);
	assert_int_equal(get16(packet_at(&p->out, 36)), 40000);
}

/* The fast path takes the way in from the flow, and the whole decision from the index. */
static void test_gone_task_without_index(void **state)
{
	const struct corpus_choice c = {.shape = SHAPE_DATA, .port = 7, .client_port = 40000, .task = 1};
	struct pair *p = *state;

	pair_restart(p);
	establish(p, c);
	p->host.tables.tasks[1].addr_be = 0;
	memset(p->host.tables.index, 0, NODE_INDEX_BUCKETS * sizeof(*p->host.tables.index));
	pair_tables_changed(p);
	must_end_in(p, &c, LB_REASON_SEARCH_WALK);
}

/* A packet that was found leaves a redirect, which the next one follows; a walk needs budget. */
static void test_redirect_and_budget(void **state)
{
	const struct corpus_choice next = {.shape = SHAPE_DATA, .port = 7, .client_port = 40000};
	struct corpus_choice c = next;
	struct pair *p = *state;

	pair_restart(p);
	must_end_in(p, &next, LB_REASON_SEARCH_WALK);
	c.wrap = WRAP_TUNNEL;
	c.step = STEP_FOUND;
	c.origin = 2;
	c.word = 3;
	must_end_in(p, &c, LB_REASON_SEARCH_REDIRECT);
	pair_set_budget(p, true);
	must_end_in(p, &next, LB_REASON_SEARCH_REDIRECT);
	c.step = STEP_UP;
	must_end_in(p, &c, LB_REASON_DROP_SEARCH_BUDGET);
}

/* Each round of mutations starts from another state. */
static void restart_mutated(struct pair *p, struct mutator *m)
{
	pair_restart(p);
	if (!mutator_below(m, 3))
		use_one_bucket(p);
	if (!mutator_below(m, 3))
		store_alias(p);
	for (uint32_t i = mutator_below(m, 2) * 12; i; i--)
		establish(p, (struct corpus_choice){.port = 7, .task = 1, .client_port = 40001 + i});
	if (!mutator_below(m, 16))
		pair_set_budget(p, true);
}

/* Random packets of random kinds, damaged, while tables change. */
static void test_mutations(void **state)
{
	const char *seed = getenv("FL_SEED"), *count = getenv("FL_MUTATIONS");
	uint64_t n = count ? strtoull(count, NULL, 0) : MUTATIONS_DEFAULT;
	struct pair *p = *state;
	struct corpus_choice c;
	struct timespec start, end;
	struct packet in;
	struct mutator m = {.state = seed ? strtoull(seed, NULL, 0) : (uint64_t)time(NULL)};

	print_message("FL_SEED=%" PRIu64 " FL_MUTATIONS=%" PRIu64 "\n", m.state, n);
	clock_gettime(CLOCK_MONOTONIC, &start);
	pair_restart(p);
	for (uint64_t i = 0; i < n; i++) {
		if (i % 1024 == 1023)
			restart_mutated(p, &m);
		if (!mutator_below(&m, 24)) {
			mutate_tables(&m, &p->host);
			pair_tables_changed(p);
		}
		if (!mutator_below(&m, 8))
			pair_pass_time(p, mutator_below(&m, 3));
		mutate_choice(&m, &p->host, &c);
		corpus_build(&in, &c);
		mutate_packet(&m, &in, c.wrap == WRAP_TUNNEL || c.wrap == WRAP_RETURN);
		must_run(p, hook_of(p, &c), p->bpf.task[c.task & 3], &in, &c);
	}
	clock_gettime(CLOCK_MONOTONIC, &end);
	print_message("%" PRIu64 " mutations in %.1f s\n", n,
		      (double)(end.tv_sec - start.tv_sec) +
			  (double)(end.tv_nsec - start.tv_nsec) / 1e9);
}

/* Of task 1, after all waits have ended. The clocks differ, and so do the times of answers. */
static struct lb_outcomes final_outcomes(const struct lb_outcome_counters *by_cpu, int cpus, uint32_t ticks)
{
	struct lb_outcomes sum = {0};

	for (int i = 0; i < cpus; i++)
		lb_outcomes_add(&sum, &by_cpu[i], ticks + 100);
	sum.answer_us = 0;
	memset(sum.answer_times, 0, sizeof(sum.answer_times));
	return sum;
}

/* Handshakes in any order: each packet adds the same to the outcomes of both. */
static void test_outcomes(void **state)
{
	static const enum corpus_shape shapes[] = {SHAPE_SYN, SHAPE_SYN, SHAPE_ACK, SHAPE_SYN_ACK, SHAPE_RST, SHAPE_FIN};
	struct pair *p = *state;
	const int fd = bpf_map__fd(p->bpf.xdp->maps.fl_task_outcomes);
	struct lb_outcome_counters *bpf = calloc((size_t)p->bpf.cpus, sizeof(*bpf)), host[NODE_TASKS + 1];
	struct lb_outcomes all = {0};
	struct mutator m = {.state = 1};

	pair_restart(p);
	p->unjudged = true;
	p->host.env.task_outcomes = host;
	for (uint32_t i = 0; i < 3000; i++) {
		struct corpus_choice c = {.port = 7, .task = 1, .client_port = 1 + i / 64 + mutator_below(&m, 3)};
		struct lb_outcomes got, want;
		struct packet in;
		uint32_t ticks;

		c.shape = shapes[mutator_below(&m, sizeof(shapes) / sizeof(shapes[0]))];
		c.wrap = c.shape == SHAPE_SYN_ACK || (c.shape != SHAPE_SYN && mutator_below(&m, 2)) ? WRAP_TASK : WRAP_NONE;
		corpus_build(&in, &c);
		if (c.shape == SHAPE_RST) {
			*packet_at(&in, LB_AT_L4 + LB_TCP_FLAGS) |= TCP_ACK;
			l4_check_set(packet_at(&in, LB_AT_IP), l4_length(packet_at(&in, LB_AT_IP)));
		}
		pair_pass_time(p, !mutator_below(&m, 16));
		memset(host, 0, sizeof(host));
		memset(bpf, 0, (size_t)p->bpf.cpus * sizeof(*bpf));
		assert_int_equal(bpf_map_update_elem(fd, &c.task, bpf, BPF_ANY), 0);
		ticks = p->host.env.ticks;
		must_run(p, hook_of(p, &c), p->bpf.task[1], &in, &c);
		assert_int_equal(bpf_map_lookup_elem(fd, &c.task, bpf), 0);
		got = final_outcomes(bpf, p->bpf.cpus, ticks);
		want = final_outcomes(&host[1], 1, ticks);
		if (ticks == p->host.env.ticks) /* else BPF has run twice */
			assert_memory_equal(&got, &want, sizeof(got));
		lb_outcomes_add(&all, &host[1], ticks + 100);
	}
	assert_true(all.answered && all.refused && all.unanswered && all.completed && all.resets);
	p->host.env.task_outcomes = NULL;
	p->unjudged = false;
	free(bpf);
}

/* Where the uplink has no XDP program tc answers, counts and forwards all by itself. */
static void test_tc_alone(void **state)
{
	struct pair *p = *state;

	p->tc_alone = true;
	test_kinds(state);
	test_ecn(state);
	test_truncated(state);
	test_lengths(state);
	test_spill(state);
	test_aliases(state);
	test_stored_alias(state);
	test_redirect_and_budget(state);
	test_mutations(state);
	p->tc_alone = false;
}

/* Every way of every bucket is being written by another CPU: the packet is dropped, not lost track
 * of. */
static void test_busy(void **state)
{
	struct corpus_choice c = {.shape = SHAPE_SYN, .port = 7, .client_port = 40000};
	struct pair *p = *state;
	uint64_t before = p->seen[HOOK_UPLINK][LB_REASON_DROP_FLOW_RACE];

	pair_restart(p);
	for (uint32_t i = 0; i < CORPUS_FLOW_BUCKETS * LB_WAYS; i++) {
		p->host.tables.flows[i / LB_WAYS].way[i % LB_WAYS].key = LB_FLOW_BUSY;
		p->bpf.maps.flows[i / LB_WAYS].way[i % LB_WAYS].key = LB_FLOW_BUSY;
	}
	must_run_choice(p, &c);
	assert_int_equal(p->seen[HOOK_UPLINK][LB_REASON_DROP_FLOW_RACE], before + 1);
}

/* What tc says of a SYN for an address, and whether it counts that as one for a new address. */
static uint32_t ask_address(struct pair *p, uint32_t addr, uint16_t port, bool *counted)
{
	struct packet_spec s = {.saddr = CLIENT,
				.daddr = addr,
				.sport = 40000,
				.dport = port,
				.proto = PROTO_TCP,
				.tcp_flags = TCP_SYN};
	uint64_t before[LB_REASONS_MAX], after[LB_REASONS_MAX];
	struct bpf_run run;
	struct packet in;

	packet_build(&in, &s);
	bpf_node_reasons(&p->bpf, before);
	assert_int_equal(bpf_node_run(&p->bpf, HOOK_UPLINK_SKB, p->bpf.uplink, &in, &run), 0);
	bpf_node_reasons(&p->bpf, after);
	*counted = after[LB_REASON_DROP_NEW_ADDRESS] != before[LB_REASON_DROP_NEW_ADDRESS];
	return run.retval;
}

/* The machine has an address that the tables do not know yet. */
static void test_new_address(void **state)
{
	enum { OPEN = CORPUS_PORT, LISTENED = CORPUS_PORT + 1, NOT_PUBLISHED = 22 };
	const uint32_t new = IP4(192, 0, 2, 77), elsewhere = IP4(192, 0, 2, 78);
	const struct {
		uint64_t until;
		uint32_t addr;
		uint16_t port;
		bool dropped;
	} cases[] = {
	    {UINT64_MAX, new, OPEN, true},
	    {UINT64_MAX, new, LISTENED, false},
	    {UINT64_MAX, new, NOT_PUBLISHED, false},
	    {UINT64_MAX, elsewhere, OPEN, false}, /* forwarded, were it for the kernel */
	    {0, new, OPEN, false},                /* nobody follows the machine's addresses */
	    {1, new, OPEN, false},                /* or not any more */
	};
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(LISTENED)};
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct pair *p = *state;
	const uint32_t zero = 0;
	bool counted;

	pair_restart(p);
	p->bpf.maps.config->uplink_ifindex = p->bpf.uplink;
	assert_true(shell("ip address add 192.0.2.77/32 dev up0"));
	assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(listen(fd, 1), 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		assert_int_equal(bpf_map_update_elem(bpf_map__fd(p->bpf.tc->maps.fl_follows), &zero,
						     &cases[i].until, BPF_ANY),
				 0);
		assert_int_equal(ask_address(p, cases[i].addr, cases[i].port, &counted),
				 cases[i].dropped ? TC_ACT_SHOT : (uint32_t)TC_ACT_UNSPEC);
		assert_int_equal(counted, cases[i].dropped);
	}
	close(fd);
	assert_true(shell("ip address del 192.0.2.77/32 dev up0"));
	p->bpf.maps.config->uplink_ifindex = p->host.tables.config->uplink_ifindex;
}

/* Both sides get the same token buckets: full, or charged so far ahead that the kernel's clock does not matter. */
static void run_limited(struct pair *p, struct lb_floods *mapped, const struct corpus_choice *c, bool spent)
{
	struct lb_env *env = &p->host.env;
	struct timespec now;
	struct packet in;

	corpus_build(&in, c);
	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	memset(env->floods->rates, 0, sizeof(env->floods->rates));
	env->now_ns = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec + 990000000;
	if (spent)
		lb_rate_charge(env, env->tables->ports[CORPUS_PORT + c->port].ring, BE32(get32(packet_at(&in, 26))), 1);
	memcpy(mapped->rates, env->floods->rates, sizeof(mapped->rates));
	must_run(p, hook_of(p, c), 0, &in, c);
}

static void test_rate(void **state)
{
	static struct lb_floods floods;
	struct pair *p = *state;
	struct lb_floods *mapped = bpf_node_map(p->bpf.xdp->maps.fl_floods);
	struct corpus_choice c = {.client_port = 40000, .wrap = WRAP_NONE};
	uint32_t unresolved = 0; /* ports whose SYNs tc charges, and the host build leaves to it */

	assert_non_null(mapped);
	p->floods = mapped;
	for (uint32_t run = 0; run < 4; run++) {
		p->tc_alone = run & 1;
		pair_restart(p);
		p->host.env.floods = &floods;
		for (uint32_t ring = 0; ring < NODE_RINGS; ring++)
			p->host.tables.settings[ring] = (struct lb_settings){.rate = 1, .rate_prefix = 24};
		for (uint32_t port = CORPUS_PORT; port < CORPUS_PORT + CORPUS_PORTS; port++)
			p->host.tables.ports[port].flags |= LB_PORT_SETTINGS;
		pair_tables_changed(p);
		for (c.shape = 0; c.shape < SHAPES; c.shape++)
			for (c.port = 0; c.port < CORPUS_PORTS; c.port++, c.id++) {
				run_limited(p, mapped, &c, run & 2 && !(p->tc_alone && unresolved >> c.port & 1));
				unresolved |= (uint32_t)(p->verdict.reason == LB_REASON_ENTRY_UNRESOLVED) << c.port;
			}
	}
	p->tc_alone = false;
}

/* The first two are of sockets, and no packet's; the third has a test above, and IPsec its own. Overlay networks: overlay_test.c. */
static bool is_out_of_reach(uint32_t reason)
{
	if (reason >= LB_REASON_OVERLAY_LOCAL && reason <= LB_REASON_VIP_REFUSED)
		return true;
	if (reason == LB_REASON_SEARCH_SCHEDULER || reason == LB_REASON_TASKS_FULL) /* schedule_test.c */
		return true;
	if (reason >= LB_REASON_SYN_COOKIE_SENT && reason <= LB_REASON_SYN_COOKIE_DECLINED)
		return true; /* they need a listener: cookie_test.c */
	return reason == LB_REASON_SOCKET_LED || reason == LB_REASON_SOCKET_REFUSED ||
	       reason == LB_REASON_DROP_NEW_ADDRESS || reason == LB_REASON_DROP_IPSEC;
}

static void test_coverage(void **state)
{
	const struct pair *p = *state;
	uint32_t missing = 0;

	print_message("%-22s %10s %10s %10s\n", "reason", "uplink", "task", "uplink skb");
	for (uint32_t i = 0; i < LB_REASON_DIRECTOR_FIRST; i++) {
		uint64_t sum = p->host.env.reasons.packets[i];

		for (int hook = 0; hook < HOOKS; hook++)
			sum += p->seen[hook][i];
		print_message("%-22s %10" PRIu64 " %10" PRIu64 " %10" PRIu64 "%s\n",
			      pair_reason_name[i], p->seen[0][i], p->seen[1][i], p->seen[2][i],
			      sum ? "" : " never");
		if (!sum && !is_out_of_reach(i))
			missing++;
	}
	print_message("flow_evicted %" PRIu64 ", flow_aliased %" PRIu64 ", %" PRIu64 " runs\n",
		      p->host.env.reasons.packets[LB_REASON_FLOW_EVICTED],
		      p->host.env.reasons.packets[LB_REASON_FLOW_ALIASED], p->runs);
	assert_int_equal(missing, 0);
}

static int setup(void **state)
{
	static struct pair pair;
	struct pair *p = &pair;
	cpu_set_t one;
	int err;

	/* Per-CPU counters and the LRU maps' local lists: one CPU. */
	CPU_ZERO(&one);
	CPU_SET((unsigned int)sched_getcpu(), &one);
	sched_setaffinity(0, sizeof(one), &one);
	err = bpf_node_load(&p->bpf);
	if (err) {
		fprintf(stderr, "# the BPF objects do not load: %s\n", strerror(-err));
		return err;
	}
	corpus_node(&p->host);
	bpf_node_fill(&p->bpf, &p->host.tables);
	*state = p;
	return 0;
}
static int teardown(void **state)
{
	struct pair *p = *state;

	if (!p)
		return 0;
	node_stop(&p->host);
	bpf_node_stop(&p->bpf);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_kinds),
	    cmocka_unit_test(test_ecn),
	    cmocka_unit_test(test_truncated),
	    cmocka_unit_test(test_lengths),
	    cmocka_unit_test(test_uplink_skb),
	    cmocka_unit_test(test_busy),
	    cmocka_unit_test(test_spill),
	    cmocka_unit_test(test_aliases),
	    cmocka_unit_test(test_stored_alias),
	    cmocka_unit_test(test_gone_task_without_index),
	    cmocka_unit_test(test_redirect_and_budget),
	    cmocka_unit_test(test_mutations),
	    cmocka_unit_test(test_outcomes),
	    cmocka_unit_test(test_tc_alone),
	    cmocka_unit_test(test_rate),
	    cmocka_unit_test(test_new_address),
	    cmocka_unit_test(test_coverage),
	};

	if (!bpf_node_namespace()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, setup, teardown);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_DIFFERENTIAL6_H
#define FL_TESTS_UNIT_BPF_DIFFERENTIAL6_H
/*
 * The driver's attached programs and their tail calls, run by BPF_PROG_TEST_RUN, against the host build. Both read the
 * driver's tables and keep flows of their own. Each round begins without any, and ends when the kernel's clock ticks.
 * FL_SEED and FL_MUTATIONS choose the run.
 */
#include <bpf/bpf.h>
#include <inttypes.h>
#include <linux/pkt_cls.h>
#include <sys/mman.h>

#include "tests/unit/bpf/wire_node.h"
#include "tests/unit/lbtables/ipv6/frames6.h"
#include "tests/unit/lbtables/ipv6/node6.h"

enum {
	ROUND_FRAMES = 400, /* fewer than the limits on errors and on walks allow */
	PROBLEMS_SHOWN = 8,
	SKB_MIN = 14 + 40, /* the kernel makes no skb of less than an IP header */
	FLOW_BUCKETS = 1024 / LB_WAYS,
	TEST_CHECKSUM_COMPLETE = 1 << 2, /* Linux 6.11 gives the skb its sum, and fails with EBADMSG if that is wrong afterwards */
};

struct differential {
	struct xdp_maps driver;
	struct lb_tables tables;
	struct lb_config6 config;
	struct lb_flow_bucket6 flows[FLOW_BUCKETS];
	struct lb_env env;
	struct packet want, got;
	int clock;
	uint32_t sum_flag;
	uint32_t actions[LB_DELIVER_TRANSLATED + 1];
};

static inline int test_run(int program, const void *context, uint32_t size, uint32_t flags, struct packet *p)
{
	struct packet in = *p;
	LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = packet_at(&in, 0), .data_size_in = in.length, .data_out = packet_at(p, 0),
		    .data_size_out = PACKET_MAX, .ctx_in = context, .ctx_size_in = size, .flags = flags);
	const int err = bpf_prog_test_run_opts(program, &opts);

	p->length = opts.data_size_out;
	return err ? err - 100 : (int)opts.retval;
}

static inline int run_clock(const struct differential *d, uint32_t flags)
{
	return test_run(d->clock, NULL, 0, flags, &(struct packet){.length = 64});
}

static inline int load_clock(void)
{
	const struct bpf_insn ticks[] = {
	    {.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_jiffies64},
	    {.code = BPF_ALU64 | BPF_RSH | BPF_K, .dst_reg = BPF_REG_0, .imm = 8},
	    {.code = BPF_ALU64 | BPF_AND | BPF_K, .dst_reg = BPF_REG_0, .imm = INT32_MAX},
	    {.code = BPF_JMP | BPF_EXIT},
	};

	return bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "ticks", "BSD", ticks, 4, NULL);
}

/* Returns how many entries it had. */
static inline uint32_t empty_hash(int map)
{
	uint32_t count = 0;
	uint64_t key[8];

	for (; !bpf_map_get_next_key(map, NULL, key); count++)
		assert_int_equal(bpf_map_delete_elem(map, key), 0);
	return count;
}

static inline struct bpf_map_info info_of(int map)
{
	struct bpf_map_info info = {0};
	uint32_t size = sizeof(info);

	assert_int_equal(bpf_obj_get_info_by_fd(map, &info, &size), 0);
	return info;
}

/* The driver keeps no descriptor of it. This one lasts as long as the process. */
static inline int attached_xdp_program(void)
{
	static uint32_t known;
	static int program;
	uint32_t id = 0;

	assert_int_equal(bpf_xdp_query_id((int)dp->attached, 0, &id), 0);
	if (id != known)
		program = bpf_prog_get_fd_by_id(id);
	known = id;
	return program;
}

static inline void zero_array(int map)
{
	const struct bpf_map_info info = info_of(map);
	const size_t cpus = info.type == BPF_MAP_TYPE_PERCPU_ARRAY ? (size_t)libbpf_num_possible_cpus() : 1;
	uint32_t count = info.max_entries, *keys = test_calloc(count, sizeof(*keys));
	void *zeros = test_calloc(count * cpus, info.value_size);

	for (uint32_t i = 0; i < count; i++)
		keys[i] = i;
	assert_int_equal(bpf_map_update_batch(map, keys, zeros, &count, NULL), 0);
	test_free(zeros);
	test_free(keys);
}

static inline void begin_round(struct differential *d)
{
	memset(d->driver.tables.ipv6.flows, 0, sizeof(d->flows));
	memset(d->flows, 0, sizeof(d->flows));
	empty_hash(dp->maps.fd[XDP_MAP_SPILL6]);
	empty_hash(dp->maps.fd[XDP_MAP_FRAGMENTS]);
	empty_hash(dp->maps.fd[XDP_MAP_HELD]);
	zero_array(dp->maps.fd[XDP_MAP_MARKS]);
	zero_array(dp->maps.fd[XDP_MAP_REDIRECTS]);
	zero_array(dp->maps.fd[XDP_MAP_CPU]);
	node6_new_env(&d->env, &d->tables);
	d->env.ticks = (uint32_t)run_clock(d, 0);
}

/* A frame's way through XDP and tc. Returns tc's action, or the one that XDP's corresponds to. */
static inline int run_programs(const struct differential *d, uint32_t ifindex, const struct lb_verdict *v, struct packet *p)
{
	const uint32_t uplink = d->tables.config->uplink_ifindex;
	const struct __sk_buff skb = {.ifindex = ifindex ? ifindex : uplink};
	const struct xdp_md md = {.data_end = p->length, .ingress_ifindex = uplink};
	/* Cutting an skb's tail makes it CHECKSUM_NONE, but Linux 6.12's test run still compares the stale sum. */
	const bool keeps_sum = v->action == LB_DELIVER || (v->action == LB_DELIVER_TRANSLATED && !d->env.packet6.front.ends);

	if (!ifindex && mode == DP_UPLINK_XDP) {
		const int action = test_run(attached_xdp_program(), &md, sizeof(md), 0, p);

		if (action == XDP_DROP)
			return TC_ACT_SHOT;
		if (action == XDP_TX || action == XDP_REDIRECT)
			return TC_ACT_REDIRECT;
		assert_int_equal(action, XDP_PASS);
		assert_true((v->action != LB_ENCAP && v->action != LB_REENCAP) || d->env.packet6.fragment_be);
	}
	return test_run(loader_program(dp, ifindex ? FL_PROGRAM_TASK : FL_PROGRAM_UPLINK), &skb, sizeof(skb),
			keeps_sum ? d->sum_flag : 0, p);
}

/* tc's own ICMPv6 errors may differ in two fields of their quote, and so in their checksum. */
static inline void allow_closed_quote(const struct differential *d, struct packet *got, struct packet *want)
{
	const struct lb_packet6 *p6 = &d->env.packet6;
	const uint32_t altered = 14 + 48 + 40 + upper_check_offset(p6->proto) - 2;

	if (!ip_is_6(packet_at(want, 14)) || p6->header != 40 || altered + 4 > want->length)
		return;
	memcpy(packet_at(want, altered), packet_at(got, altered), 4);
	upper_check_set(packet_at(want, 14));
	if (get16(packet_at(want, 56)) % 0xffff == get16(packet_at(got, 56)) % 0xffff) /* both zeros of RFC 1624 */
		memcpy(packet_at(want, 56), packet_at(got, 56), 2);
}

/* The kernel writes the Ethernet header of what tc sends into the tunnel. */
static inline bool same_packet(struct packet *got, struct packet *want, const struct lb_verdict *v)
{
	const uint32_t from = v->action == LB_ENCAP || v->action == LB_REPLY_TUNNEL ? 14 : 12;

	return got->length == want->length && memcmp(packet_at(got, from), packet_at(want, from), got->length - from) == 0;
}

static inline const char *flows_difference(const struct differential *d)
{
	return memcmp(d->driver.tables.ipv6.flows, d->flows, sizeof(d->flows)) != 0 ? "the flows" : NULL;
}

/* The first difference, or NULL. */
static inline const char *compare_frame(struct differential *d, uint32_t task, const struct packet *in)
{
	const uint32_t ifindex = task ? if_nametoindex(task == 1 ? "task1" : "task2") : 0;
	struct packet *want = memcpy(&d->want, in, sizeof(*in)), *got = memcpy(&d->got, in, sizeof(*in));
	const struct lb_verdict v = node6_decide(&d->env, ifindex, want);
	const int action = run_programs(d, ifindex, &v, got);
	int wanted = v.action == LB_DROP ? TC_ACT_SHOT : TC_ACT_REDIRECT;

	d->actions[v.action]++;
	/* tc holds a fragment that is ahead of its first one. Such a fragment changes no state in the host build. */
	if (action == TC_ACT_STOLEN && empty_hash(dp->maps.fd[XDP_MAP_HELD]))
		return flows_difference(d);
	if (v.action == LB_PASS && v.reason == LB_REASON_SEARCH_UNKNOWN)
		wanted = node6_reset(&d->env, &v, want) ? TC_ACT_REDIRECT : TC_ACT_SHOT;
	else if (v.action == LB_PASS && !(task && v.reason == LB_REASON_ENTRY_CUT)) /* that one goes to the cutter */
		wanted = TC_ACT_UNSPEC;
	if (action != wanted)
		return action == -EBADMSG - 100 ? "the skb's running checksum" : "the action";
	if (v.action == LB_ICMP)
		allow_closed_quote(d, got, want);
	if (wanted != TC_ACT_SHOT && !same_packet(got, want, &v))
		return "the bytes";
	return flows_difference(d);
}

static inline void print_frame(const char *name, struct packet *p)
{
	char text[2 * 180 + 1] = "";

	for (size_t i = 0; i < p->length && i < sizeof(text) / 2; i++)
		snprintf(text + 2 * i, 3, "%02x", *packet_at(p, (uint32_t)i));
	print_error("%-4s %s (%u bytes)\n", name, text, p->length);
}

/* The driver maps only the parts that it writes. These mappings last as long as the process. */
static inline void *whole_map(enum xdp_map id)
{
	const int map = dp->maps.fd[id];
	const struct bpf_map_info info = info_of(map);
	void *at = mmap(NULL, (size_t)info.value_size * info.max_entries, PROT_READ | PROT_WRITE, MAP_SHARED, map, 0);

	assert_ptr_not_equal(at, MAP_FAILED);
	return at;
}

static inline void open_tables(struct differential *d)
{
	struct lb_tables *l = &d->tables;

	assert_int_equal(xdp_maps_open(&d->driver, dp->pin_dir, XDP_MAPS_WRITE, NULL), 0);
	assert_int_equal(xdp_maps_reach_census(&d->driver), 0);
	*l = dp->maps.tables;
	l->ports = whole_map(XDP_MAP_PORTS);
	l->rings = whole_map(XDP_MAP_RINGS);
	l->settings = whole_map(XDP_MAP_SETTINGS);
	l->slots = whole_map(XDP_MAP_SLOTS);
	l->backends = whole_map(XDP_MAP_BACKENDS);
	l->tasks = whole_map(XDP_MAP_TASKS);
	l->vias = whole_map(XDP_MAP_VIAS);
	l->index = whole_map(XDP_MAP_INDEX);
	l->flows = whole_map(XDP_MAP_FLOWS);
	l->loads = NULL;
	l->ipv6 = d->driver.tables.ipv6;
	d->config = *l->ipv6.config;
	l->ipv6.config = &d->config;
	l->ipv6.flows = d->flows;
	assert_int_equal(d->config.flow_mask, FLOW_BUCKETS - 1);
}

static void test_differential(void **state)
{
	static struct differential d;
	const char *seed = getenv("FL_SEED"), *count = getenv("FL_MUTATIONS");
	const uint64_t frames = count ? strtoull(count, NULL, 0) : 30000;
	struct draws6 draws = draws6_start(seed ? strtoull(seed, NULL, 0) : 1);
	uint32_t problems = 0;

	(void)state;
	memset(&d, 0, sizeof(d));
	open_tables(&d);
	d.clock = load_clock();
	d.sum_flag = run_clock(&d, TEST_CHECKSUM_COMPLETE) >= 0 ? TEST_CHECKSUM_COMPLETE : 0;
	for (uint64_t i = 0; i < frames && problems < PROBLEMS_SHOWN; i++) {
		struct packet in;
		const uint32_t task = draw6_frame(&draws, &in);
		const char *problem;

		if (i % ROUND_FRAMES == 0 || d.env.fragment_next > LB_HOST_FRAGMENTS - 2)
			begin_round(&d);
		problem = in.length >= SKB_MIN ? compare_frame(&d, task, &in) : NULL;
		if ((uint32_t)run_clock(&d, 0) != d.env.ticks) {
			begin_round(&d);
		} else if (problem) {
			print_error("frame %" PRIu64 " from task %u: host and BPF differ in %s\n", i, task, problem);
			print_frame("in", &in);
			print_frame("host", &d.want);
			print_frame("BPF", &d.got);
			problems++;
			begin_round(&d);
		}
	}
	begin_round(&d);
	close(d.clock);
	xdp_maps_close(&d.driver);
	assert_int_equal(problems, 0);
	for (uint32_t action = LB_PASS; action <= LB_REPLY_TUNNEL; action++)
		assert_int_not_equal(d.actions[action], 0);
	assert_int_not_equal(d.actions[LB_DELIVER_TRANSLATED], 0);
}
#endif

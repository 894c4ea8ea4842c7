/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Packets of overlay networks: BPF against the host build. The same frames and tables
 * (overlay_bed.h) give the same bytes, whatever was done to the frame before. Needs root, as
 * differential_test.c does.
 *
 *   FL_SEED=<seed> replays a random run. OVERLAY_COST=1: says what a packet costs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <linux/pkt_cls.h>
#include <time.h>

#include "lbtables/lb_reason_text.h"
#include "tests/unit/bpf/overlay_node.h"

enum { MUTATIONS = 100000, SHAPES_MAX = 6, ROUNDS = 200000, VIP_PACKETS = 5000 };

static struct node host;
static struct bpf_node bpf;
static struct bed bed;

struct random {
	uint64_t state;
};
static uint32_t next(struct random *random, uint32_t below)
{
	random->state = random->state * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(random->state >> 33) % below;
}

/* From a task to one of the bed's addresses, or to nobody. */
static void make(struct packet *p, struct random *random)
{
	static const uint8_t protocols[] = {PROTO_TCP, PROTO_UDP, PROTO_ICMP, 50};
	static const uint16_t fragments[] = {0, 0, 0, FRAG_DF, FRAG_MF, 100};
	struct packet_spec s = {.saddr = ON(1 + (next(random, 8) == 0)),
				.daddr = ON(1 + next(random, 10)),
				.sport = 40000,
				.dport = 80,
				.payload = (uint16_t)next(random, 1500),
				.fragment = fragments[next(random, 6)],
				.tos = (uint8_t)next(random, 256),
				.tcp_flags = (uint8_t)next(random, 32),
				.eth_dst = bed_gateway};
	uint8_t mac[6];

	if (!next(random, 20)) {
		packet_arp(p, bed_mac(mac, RED, 1), ON(1), ON(next(random, 10)));
		return;
	}
	s.proto = protocols[next(random, 4)];
	packet_build(p, &s);
	if (s.proto == PROTO_ICMP && next(random, 4))
		packet_at(p, 34)[0] = 8;
}

static void mutate(struct packet *p, struct random *random)
{
	for (uint32_t i = next(random, 3); i; i--)
		packet_at(p, next(random, p->length < 80 ? p->length : 80))[0] =
		    (uint8_t)next(random, 256);
	if (!next(random, 10))
		p->length = 34 + next(random, p->length - 33);
}

static const struct bpf_program *program_of(bool from_task)
{
	return from_task ? bpf.tc->progs.fl_overlay : bpf.tc->progs.fl_uplink_skb;
}

/* A packet for the kernel goes on to the filters behind. */
static uint32_t expected(const struct lb_verdict *v)
{
	if (v->action == LB_PASS)
		return (uint32_t)TC_ACT_UNSPEC;
	return v->action == LB_DROP ? TC_ACT_SHOT : TC_ACT_REDIRECT;
}

/* The host holds no fragments. */
static void forget_held(void)
{
	const int map = bpf_map__fd(bpf.tc->maps.fl_held);
	uint32_t key[4];

	assert_int_equal(bpf_map_get_next_key(map, NULL, key), 0);
	assert_int_equal(bpf_map_delete_elem(map, key), 0);
}

static void compare(bool from_task, const struct packet *in)
{
	const uint32_t ifindex = from_task ? bed.links[0].ifindex : bpf.uplink;
	struct packet out = *in;
	struct bpf_run got;
	struct lb_verdict v;

	assert_int_equal(bpf_run_tc(program_of(from_task), ifindex, 0, in, &got), 0);
	v = from_task ? bed_from_task(&host, &out, ifindex) : bed_uplink(&host, &out);
	if (got.retval != expected(&v))
		fail_msg("%s: host says action %u, BPF %u", lb_reason_name(v.reason), v.action,
			 got.retval);
	if (v.reason == LB_REASON_FRAGMENT_HELD)
		forget_held();
	if (v.action == LB_DROP)
		return;
	/* The kernel finds the next hop of the outer header. */
	assert_int_equal(got.length, out.length);
	assert_memory_equal(got.bytes + 12, packet_at(&out, 12), out.length - 12);
	if (v.action != LB_TUNNEL)
		assert_memory_equal(got.bytes, packet_at(&out, 0), 12);
}

static struct random random_start(void)
{
	const char *text = getenv("FL_SEED");
	struct random random = {text ? strtoull(text, NULL, 0) : (uint64_t)time(NULL)};

	print_message("FL_SEED=%llu\n", (unsigned long long)random.state);
	return random;
}

static void test_from_task(void **state)
{
	struct random random = random_start();
	struct packet p;

	(void)state;
	for (uint32_t i = 0; i < MUTATIONS; i++) {
		make(&p, &random);
		if (i % 2)
			mutate(&p, &random);
		compare(true, &p);
	}
	for (uint32_t reason = LB_REASON_OVERLAY_LOCAL; reason <= LB_REASON_OVERLAY_FORGED;
	     reason++)
		if (reason != LB_REASON_OVERLAY_DELIVER)
			assert_true(host.env.reasons.packets[reason] > 100);
	assert_true(host.env.reasons.packets[LB_REASON_ICMP_TOO_BIG] > 100);
}

static void tunnel(struct packet *p, struct random *random)
{
	const struct tunnel_spec t = {.saddr = next(random, 8) ? NODE_VTEP(1) : CLIENT,
				      .daddr = NODE_VTEP(0),
				      .vni = next(random, 4) ? RED : BLUE,
				      .tos = (uint8_t)next(random, 4),
				      .inner_dst = bed_gateway,
				      .inner_src = packet_mac_router};

	make(p, random);
	packet_tunnel(p, &t);
}

static void test_from_tunnel(void **state)
{
	struct random random = random_start();
	struct packet p;

	(void)state;
	for (uint32_t i = 0; i < MUTATIONS; i++) {
		tunnel(&p, &random);
		if (i % 2)
			mutate(&p, &random);
		compare(false, &p);
	}
	assert_true(host.env.reasons.packets[LB_REASON_OVERLAY_DELIVER] > 100);
	assert_true(host.env.reasons.packets[LB_REASON_OVERLAY_STRANGER] > 100);
}

/* Tasks .1 to .3 become the virtual IP's members, and no direct datagram is remembered. */
static void add_members(void)
{
	bed.endpoints[BED_VIP].endpoint.members = BED_MEMBERS;
	overlay_node_fill(&bpf, &host, &bed);
	for (uint32_t i = 0; i < 2 * BED_MEMBERS; i++) {
		const uint32_t addr_be = bed.members[i / 2] = BE32(ON(1 + i / 2));
		const struct lb_member_key key = {bed.endpoints[BED_VIP].key, i % 2 ? addr_be : BE32(i / 2)};

		assert_int_equal(bpf_map_update_elem(bpf_map__fd(bpf.tc->maps.fl_members), &key, &addr_be, BPF_ANY), 0);
	}
	for (uint32_t slot = 0; slot < LB_VIP_DIRECT_SLOTS; slot++) {
		bed.flows.direct[slot] = 0;
		bpf_map_update_elem(bpf_map__fd(bpf.tc->maps.fl_vip_direct), &slot, &bed.flows.direct[slot], BPF_ANY);
	}
}

/* Requests to the virtual IP and to its task .3, answers of .3 to each port that it may have seen, and errors. */
static void test_virtual_ip(void **state)
{
	static const uint8_t flags[] = {TCP_SYN, TCP_ACK, TCP_ACK, TCP_ACK | TCP_FIN};
	const struct tunnel_spec t = {
	    .saddr = NODE_VTEP(1), .daddr = NODE_VTEP(0), .vni = RED, .inner_dst = bed_gateway, .inner_src = packet_mac_router};
	struct random random = random_start();

	(void)state;
	add_members();
	for (uint32_t i = 0; i < VIP_PACKETS; i++) {
		const struct lb_vip_key *known = &bed.flows.at[next(&random, bed.flows.count + 1)].key;
		const bool answers = known->scope & LB_VIP_SCOPE_INBOUND && known->tuple.saddr_be == BE32(ON(3));
		struct packet_spec s = {.saddr = ON(1), .daddr = next(&random, 4) ? ON(9) : ON(3), .dport = 80, .eth_dst = bed_gateway};
		struct packet p, quoted;

		s.sport = (uint16_t)(40000 + next(&random, 12));
		s.proto = next(&random, 2) ? PROTO_UDP : PROTO_TCP;
		s.tcp_flags = flags[next(&random, 4)];
		s.payload = (uint16_t)next(&random, 1500);
		s.no_check = s.proto == PROTO_UDP && !next(&random, 8);
		if (answers)
			s = (struct packet_spec){.saddr = ON(3), .daddr = ON(1), .sport = 80, .dport = lb_swap16(known->tuple.dport_be),
						 .proto = s.proto, .tcp_flags = s.tcp_flags};
		packet_build(&p, &s);
		if (!next(&random, 8)) {
			packet_build(&quoted, &(struct packet_spec){.saddr = s.daddr, .daddr = s.saddr, .sport = s.dport,
								    .dport = s.sport, .proto = s.proto});
			packet_icmp(&p, s.saddr, s.daddr, 3, 3, 0, &quoted, 28);
		}
		if (answers)
			packet_tunnel(&p, &t);
		compare(!answers, &p);
	}
	assert_true(host.env.reasons.packets[LB_REASON_VIP_REQUEST] > 100);
	assert_true(host.env.reasons.packets[LB_REASON_VIP_ANSWER] > 20);
}

static uint32_t median_cost(const struct bpf_program *program, uint32_t ifindex,
			    const struct packet *p)
{
	static uint32_t cost[4096]; /* how often a run took so many ns */
	struct bpf_run out;
	uint32_t seen = 0, ns;

	memset(cost, 0, sizeof(cost));
	for (uint32_t i = 0; i < ROUNDS; i++) {
		bpf_run_tc(program, ifindex, 0, p, &out);
		cost[out.duration_ns < 4095 ? out.duration_ns : 4095]++;
	}
	for (ns = 0; seen < ROUNDS / 2; ns++)
		seen += cost[ns];
	return ns - 1;
}

static void test_cost(void **state)
{
	struct packet_spec s = {
	    .saddr = ON(1), .daddr = ON(2), .sport = 40000, .dport = 80, .payload = 1000};
	const struct tunnel_spec t = {.saddr = NODE_VTEP(1),
				      .daddr = NODE_VTEP(0),
				      .vni = RED,
				      .inner_dst = bed_gateway,
				      .inner_src = packet_mac_router};
	const uint32_t link = bed.links[0].ifindex;
	struct packet p;

	(void)state;
	if (!getenv("OVERLAY_COST"))
		skip();
	packet_build(&p, &s);
	print_message("empty program %u ns\n", median_cost(bpf.tc->progs.fl_drop, link, &p));
	print_message("to a task here %u ns\n", median_cost(program_of(true), link, &p));
	s.daddr = ON(3);
	packet_build(&p, &s);
	print_message("to another node %u ns\n", median_cost(program_of(true), link, &p));
	s.daddr = ON(1);
	packet_build(&p, &s);
	packet_tunnel(&p, &t);
	print_message("out of the tunnel %u ns\n", median_cost(program_of(false), bpf.uplink, &p));
}

static int setup(void **state)
{
	uint32_t ifindex[BED_LINKS];

	(void)state;
	if (bpf_node_load(&bpf))
		return -1;
	memcpy(ifindex, bpf.task + 1, sizeof(ifindex));
	node_start(&host, 0, CORPUS_FLOW_BUCKETS);
	host.tables.config->uplink_ifindex = bpf.uplink;
	bed_start(&bed, &host, ifindex);
	overlay_node_fill(&bpf, &host, &bed);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	bpf_node_stop(&bpf);
	node_stop(&host);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_from_task),
	    cmocka_unit_test(test_from_tunnel),
	    cmocka_unit_test(test_cost),
	    cmocka_unit_test(test_virtual_ip), /* last: it leaves flows */
	};

	if (!bpf_node_namespace()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, setup, teardown);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Virtual IPs by packet, on the network RED of overlay_bed.h: the client .1 asks the virtual IP .9. Its backends are
 * the client itself, .2 on the same node and .3 on another. FL_SEED=<seed> replays the random history.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <time.h>

#include "tests/unit/lbtables/overlay_bed.h"

enum { ASKER = 1, NEAR = 2, FAR = 3, VIRTUAL = 9, SERVICE = 53, STEPS = 40000, PORTS = 6 };
#define SECOND          1000000000ULL
#define COUNTED(reason) node.env.reasons.packets[LB_REASON_##reason]

static struct node node;
static struct bed bed;

/* Addresses by their last byte. to 0: the packet did not arrive. */
struct ends {
	uint32_t from, to;
	uint16_t sport, dport;
};
static struct lb_verdict verdict;
static struct packet packet;

static bool is_same(struct ends a, struct ends b)
{
	return a.from == b.from && a.to == b.to && a.sport == b.sport && a.dport == b.dport;
}
#define assert_ends(got, ...) assert_true(is_same(got, (struct ends){__VA_ARGS__}))

static struct ends reverse(struct ends e)
{
	return (struct ends){e.to, e.from, e.dport, e.sport};
}

/* mask: bit n stands for task n. */
static void set_members(uint32_t mask)
{
	struct lb_endpoint *vip = &bed.endpoints[BED_VIP].endpoint;

	vip->members = 0;
	for (uint32_t task = ASKER; task <= FAR; task++)
		if (mask >> task & 1)
			bed.members[vip->members++] = BE32(ON(task));
}

static void set_running(uint32_t task, bool runs)
{
	bed.endpoints[task - 1].endpoint.kind = !runs ? LB_ENDPOINT_GONE : task == FAR ? LB_ENDPOINT_ELSEWHERE : LB_ENDPOINT_HERE;
}

/* Takes the packet from a task to the one that the node gives it to, and leaves it as it arrives there. */
static struct ends carry(uint32_t sender)
{
	const uint8_t *ip;

	if (sender == FAR) {
		packet_tunnel(&packet, &(struct tunnel_spec){.saddr = NODE_VTEP(1),
							     .daddr = NODE_VTEP(0),
							     .vni = RED,
							     .inner_dst = bed_gateway,
							     .inner_src = packet_mac_router});
		verdict = bed_uplink(&node, &packet);
	} else {
		verdict = bed_from_task(&node, &packet, sender == ASKER ? RED1 : RED2);
	}
	if (verdict.action != LB_DELIVER && verdict.action != LB_TUNNEL)
		return (struct ends){0};
	if (verdict.action == LB_TUNNEL) {
		packet.head += LB_OUTER_LEN;
		packet.length -= LB_OUTER_LEN;
	}
	ip = packet_at(&packet, 14);
	assert_true(ip_check_valid(ip));
	assert_int_equal(ip[19], verdict.action == LB_TUNNEL ? FAR : verdict.ifindex == RED1 ? ASKER : NEAR);
	if (!(get16(ip + 6) & 0x3fff))
		assert_true(ip[9] == PROTO_ICMP ? icmp_check_valid(ip) : l4_check_valid(ip));
	return (struct ends){ip[15], ip[19], get16(ip + 20), get16(ip + 22)};
}

static void build(struct ends e, struct packet_spec s)
{
	s.saddr = ON(e.from);
	s.daddr = ON(e.to);
	s.sport = e.sport;
	s.dport = e.dport;
	s.payload = s.payload ? s.payload : 16;
	packet_build(&packet, &s);
}

static struct ends udp(struct ends e)
{
	build(e, (struct packet_spec){.proto = PROTO_UDP});
	return carry(e.from);
}

static struct ends tcp(struct ends e, uint8_t flags)
{
	build(e, (struct packet_spec){.proto = PROTO_TCP, .tcp_flags = flags});
	return carry(e.from);
}

static struct ends asking(uint32_t to, uint32_t port)
{
	return (struct ends){ASKER, to, (uint16_t)port, SERVICE};
}

/* Returns the connection as its backend sees it. */
static struct ends connect_from(uint32_t port)
{
	const struct ends own = asking(VIRTUAL, port), seen = tcp(own, TCP_SYN);

	if (!seen.to)
		return seen;
	assert_true(is_same(tcp(reverse(seen), TCP_SYN | TCP_ACK), reverse(own)));
	assert_true(is_same(tcp(own, TCP_ACK), seen));
	return seen;
}

static int setup(void **state)
{
	(void)state;
	node_start(&node, 0, 16);
	bed_start(&bed, &node, (const uint32_t[]){RED1, RED2, BLUE1});
	set_members(1 << FAR);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	node_stop(&node);
	return 0;
}

static void a_flow_leaves_a_draining_task_and_still_gets_its_answers(void **state)
{
	const struct ends own = asking(VIRTUAL, 40000);

	(void)state;
	assert_ends(udp(own), ASKER, FAR, 40000, SERVICE);
	set_members(0); /* there is no other yet */
	assert_ends(udp(own), ASKER, FAR, 40000, SERVICE);
	assert_int_equal(udp(asking(VIRTUAL, 40001)).to, 0);
	assert_verdict(verdict, LB_ICMP, LB_REASON_VIP_NO_TASK);
	set_members(1 << NEAR);
	assert_ends(udp(own), ASKER, NEAR, 40000, SERVICE);
	assert_int_equal(COUNTED(VIP_MOVED), 1);
	assert_ends(udp((struct ends){FAR, ASKER, SERVICE, 40000}), VIRTUAL, ASKER, SERVICE, 40000);
	assert_ends(udp((struct ends){NEAR, ASKER, SERVICE, 40000}), VIRTUAL, ASKER, SERVICE, 40000);
}

static void other_traffic_gets_no_entry(void **state)
{
	(void)state;
	assert_ends(udp(asking(FAR, 40000)), ASKER, FAR, 40000, SERVICE);
	assert_int_equal(bed.flows.count + bed.links[0].link.translates, 0);
	udp(asking(VIRTUAL, 40001));
	assert_ends(tcp(asking(FAR, 40001), TCP_SYN), ASKER, FAR, 40001, SERVICE);
	assert_ends(udp(asking(FAR, 40002)), ASKER, FAR, 40002, SERVICE);
	assert_int_equal(bed.flows.count, 2);
}

static void udp_follows_sh_and_affinity_as_the_tasks_sockets_do(void **state)
{
	struct lb_endpoint *vip = &bed.endpoints[BED_VIP].endpoint;
	const struct lb_endpoint_key *key = &bed.endpoints[BED_VIP].key;
	uint32_t port = 40000, bound;

	(void)state;
	set_members(1 << NEAR | 1 << FAR);
	assert_int_equal(udp(asking(VIRTUAL, 1)).to + udp(asking(VIRTUAL, 2)).to, NEAR + FAR);
	vip->by_source = 1;
	for (uint32_t caller = 1; caller < 20; caller++) {
		bed.endpoints[0].endpoint.caller = caller;
		assert_int_equal(udp(asking(VIRTUAL, port++)).to, lb_vip_pick(&node.env, caller, key, vip) >> 24);
	}
	vip->by_source = 0;
	vip->affinity_s = 60;
	bound = udp(asking(VIRTUAL, port)).to;
	for (int i = 0; i < 3; i++) { /* the flow's datagrams renew the binding */
		node.env.now_ns += 50 * SECOND;
		udp(asking(VIRTUAL, port));
	}
	assert_int_equal(udp(asking(VIRTUAL, port + 1)).to, bound);
	assert_int_equal(udp(asking(VIRTUAL, port + 2)).to, bound);
}

static void tcp_stays_with_its_task_until_that_is_gone(void **state)
{
	const struct ends own = asking(VIRTUAL, 40000), seen = connect_from(40000);

	(void)state;
	assert_in_range(seen.sport, 1024, 32767); /* the task's own sockets may use 40000 */
	set_members(1 << NEAR);
	node.env.now_ns += 86400 * SECOND;
	assert_true(is_same(tcp(own, TCP_ACK), seen));
	set_running(FAR, false);
	tcp(own, TCP_ACK);
	assert_verdict(verdict, LB_RESET, LB_REASON_VIP_NO_FLOW);
	assert_int_equal(connect_from(40000).to, NEAR);
	tcp(asking(VIRTUAL, 40001), TCP_ACK);
	assert_verdict(verdict, LB_RESET, LB_REASON_VIP_NO_FLOW);
	set_members(0);
	tcp(asking(VIRTUAL, 40001), TCP_SYN);
	assert_verdict(verdict, LB_RESET, LB_REASON_VIP_NO_TASK);
}

static void a_full_table_evicts_idle_flows_but_no_open_connection(void **state)
{
	struct ends seen[4];

	(void)state;
	bed.flows.limit = 8;
	for (uint32_t i = 0; i < 3; i++)
		seen[i] = connect_from(40000 + i);
	for (uint32_t i = 0; i < 20; i++) {
		node.env.now_ns += 2 * SECOND;
		assert_ends(udp(reverse(udp(asking(VIRTUAL, 50000 + i)))), VIRTUAL, ASKER, SERVICE, (uint16_t)(50000 + i));
	}
	assert_int_equal(COUNTED(VIP_EVICTED), 2 * 19);
	node.env.now_ns += 2 * SECOND;
	seen[3] = connect_from(40003);
	node.env.now_ns += 2 * SECOND;
	udp(asking(VIRTUAL, 50000));
	assert_verdict(verdict, LB_DROP, LB_REASON_DROP_VIP_FULL);
	for (uint32_t i = 0; i < 4; i++)
		assert_true(is_same(tcp(reverse(seen[i]), TCP_ACK), reverse(asking(VIRTUAL, 40000 + i))));
	tcp(asking(VIRTUAL, 40000), TCP_FIN | TCP_ACK);
	tcp(reverse(seen[0]), TCP_FIN | TCP_ACK);
	node.env.now_ns += 2 * SECOND;
	assert_int_equal(udp(asking(VIRTUAL, 50000)).to, FAR);
}

static void new_flows_remove_expired_ones(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < 100; i++)
		udp(asking(VIRTUAL, 40000 + i));
	node.env.now_ns += 310 * SECOND;
	assert_int_equal(udp((struct ends){FAR, ASKER, SERVICE, 40000}).from, FAR);
	for (uint32_t i = 0; i < 50; i++)
		udp(asking(VIRTUAL, 50000 + i));
	assert_int_equal(bed.flows.count, 100);
	assert_int_equal(COUNTED(VIP_EVICTED), 0);
}

/* The receiver of the last packet answers it with port unreachable, and the sender must recognize its own. */
static void assert_error_returns(struct ends sent, struct ends seen)
{
	const struct packet quoted = packet;
	const uint8_t *quote;
	struct ends error;

	packet_icmp(&packet, ON(seen.to), ON(seen.from), 3, 3, 0, &quoted, 28);
	error = carry(seen.to);
	quote = packet_at(&packet, 42);
	assert_true(error.from == sent.to && error.to == sent.from && ip_check_valid(quote));
	assert_ends(sent, quote[15], quote[19], get16(quote + 20), get16(quote + 22));
}

static void icmp_errors_are_translated_in_both_directions(void **state)
{
	(void)state;
	for (uint32_t task = ASKER; task <= FAR; task++) {
		const struct ends own = asking(VIRTUAL, 40000 + task);
		struct ends seen;

		set_members(1U << task);
		if (task != ASKER)
			udp(asking(task, own.sport)); /* so that the flow has an alias */
		seen = udp(own);
		assert_int_equal(seen.sport != own.sport, task != ASKER);
		assert_error_returns(own, seen);
		assert_error_returns(reverse(seen), udp(reverse(seen)));
	}
	build(asking(VIRTUAL, 40000), (struct packet_spec){.proto = PROTO_UDP, .payload = 1472, .fragment = FRAG_DF});
	carry(ASKER);
	assert_verdict(verdict, LB_ICMP, LB_REASON_ICMP_TOO_BIG);
	assert_int_equal(get32(packet_at(&packet, 42 + 16)), ON(VIRTUAL));
}

static struct ends fragment(struct ends e, uint16_t id, uint16_t field)
{
	build(e, (struct packet_spec){.proto = PROTO_UDP, .id = id, .fragment = field});
	return carry(e.from);
}

/* The last fragment is held before the first one, and follows it afterwards. */
static struct ends carry_fragments(struct ends e, uint16_t id)
{
	struct ends first, last;

	fragment(e, id, 3);
	assert_verdict(verdict, LB_DROP, LB_REASON_FRAGMENT_HELD);
	first = fragment(e, id, FRAG_MF);
	last = fragment(e, id, 3);
	assert_true(last.from == first.from && last.to == first.to);
	return first;
}

static void fragments_follow_the_first_one(void **state)
{
	(void)state;
	for (uint32_t task = ASKER; task <= FAR; task++) {
		const struct ends own = asking(VIRTUAL, 40000 + task);
		struct ends seen;

		set_members(1U << task);
		seen = carry_fragments(own, 7);
		assert_int_equal(seen.to, task);
		assert_true(is_same(carry_fragments(reverse(seen), 8), reverse(own)));
		node.env.now_ns += 4 * SECOND; /* the IDs come again */
	}
	assert_ends(carry_fragments((struct ends){FAR, ASKER, 1, 2}, 8), FAR, ASKER, 1, 2);
}

/* The model: what runs, and the last question from each port to each address. */
struct model {
	uint64_t random;
	uint32_t running, members;
	struct question {
		struct ends own, seen;
		uint64_t at_ns;
	} questions[PORTS][3];
};

static uint32_t next(struct model *m, uint32_t below)
{
	m->random = m->random * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(m->random >> 33) % below;
}

static bool is_within(const struct question *q, uint64_t seconds)
{
	return q->seen.to && node.env.now_ns - q->at_ns < seconds * SECOND;
}

static void ask(struct model *m, struct question *q, struct ends own)
{
	const uint32_t before = q->seen.to ? 1U << q->seen.to & m->running : 0;
	const struct ends seen = udp(own);
	const uint32_t now = seen.to ? 1U << seen.to : 0;

	if (own.to != VIRTUAL)
		assert_int_equal(now, 1U << own.to & m->running);
	else if (is_within(q, 290) && (before & m->members || (before && !m->members)))
		assert_true(is_same(seen, q->seen));
	else if (m->members)
		assert_true(now & m->members);
	else
		assert_true(!now || now == before || !q->seen.to); /* a flow may find its last task again */
	assert_true(!now || (seen.dport == own.dport && seen.from == (seen.to == ASKER ? VIRTUAL : ASKER)));
	*q = (struct question){own, seen, node.env.now_ns};
}

/* Tasks start, drain and end. A flow to one that has ended is over, whatever comes later. */
static void change(struct model *m)
{
	node.env.now_ns += 2 * SECOND; /* no address is another task's at once */
	m->running = (next(m, 16) | next(m, 16) | 1U << ASKER) & 14;
	m->members = m->running & (next(m, 16) | next(m, 16));
	set_running(NEAR, m->running >> NEAR & 1);
	set_running(FAR, m->running >> FAR & 1);
	set_members(m->members);
	for (uint32_t i = 0; i < PORTS * 3; i++)
		if (!(m->running >> m->questions[i / 3][i % 3].seen.to & 1))
			m->questions[i / 3][i % 3].at_ns = node.env.now_ns - 1000 * SECOND;
}

static void each_answer_comes_from_the_address_that_was_asked(void **state)
{
	static const uint32_t addresses[] = {VIRTUAL, NEAR, FAR};
	const char *seed = getenv("FL_SEED");
	struct model m = {.random = seed ? strtoull(seed, NULL, 0) : (uint64_t)time(NULL)};

	(void)state;
	print_message("FL_SEED=%llu\n", (unsigned long long)m.random);
	node.env.now_ns = 1000 * SECOND;
	change(&m);
	for (uint32_t step = 0; step < STEPS; step++) {
		const uint32_t port = next(&m, PORTS), address = next(&m, 3), what = next(&m, 100);
		struct question *q = &m.questions[port][address];

		if (what < 45)
			ask(&m, q, asking(addresses[address], port ? 40000 + port : SERVICE));
		else if (what < 92 && is_within(q, 29))
			assert_true(is_same(udp(reverse(q->seen)), reverse(q->own)));
		else if (what >= 98)
			change(&m);
		else if (what >= 92)
			node.env.now_ns += next(&m, next(&m, 10) ? 10 : 500) * SECOND;
		if (what >= 45 && what < 92 && is_within(q, 29) && q->own.to == VIRTUAL)
			q->at_ns = node.env.now_ns; /* an answer renews the flow too */
		assert_int_equal(bed.flows.tail - bed.flows.head, bed.flows.count);
	}
	assert_true(COUNTED(VIP_ALIASED) > 100 && COUNTED(VIP_MOVED) > 100 && COUNTED(VIP_NO_TASK) > 10);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(a_flow_leaves_a_draining_task_and_still_gets_its_answers),
	    TEST(other_traffic_gets_no_entry),
	    TEST(udp_follows_sh_and_affinity_as_the_tasks_sockets_do),
	    TEST(tcp_stays_with_its_task_until_that_is_gone),
	    TEST(a_full_table_evicts_idle_flows_but_no_open_connection),
	    TEST(new_flows_remove_expired_ones),
	    TEST(icmp_errors_are_translated_in_both_directions),
	    TEST(fragments_follow_the_first_one),
	    TEST(each_answer_comes_from_the_address_that_was_asked),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

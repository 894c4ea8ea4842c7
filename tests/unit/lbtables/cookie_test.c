/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * SYN cookies with packets and a clock by hand: lb_cookie.h, lb_syn.h, lb_listener.h. A function stands in for the
 * tasks' listeners; tests/unit/bpf/cookie_test.c has a real one.
 */
#include "tests/unit/lbtables/kernels.h"
#include "tests/unit/lbtables/syns.h"

enum { THRESHOLD = 5, TASK_MSS = 1410, TASK_SCALE = 7, TASK_WINDOW = 0x7fff /* packets.h's */, OFFSET = 1 << 30 };
#define SECOND_NS (1ULL << 30)

static const struct syn_options all = {.mss = 1460, .timestamps = true, .sack = true, .scales = true, .scale = 9},
				plain = {.mss = 1460};
static struct node a;
static struct kernels kernels;
static struct lb_floods floods;
static enum lb_cookie_status listeners; /* what they say of a SYN */
static uint32_t asked;
static uint16_t next_port;

static uint32_t cookie_of(const struct lb_cookie_query *q, uint32_t seq)
{
	return (q->client_be * 31 + q->task_be) * 31 + ((uint32_t)q->client_port_be << 16 | q->port_be) + seq;
}

static int listener_answers(void *context, const struct lb_task *task, struct lb_cookie_query *q)
{
	(void)context;
	asked++;
	assert_int_equal(q->task_be, task->addr_be);
	assert_int_equal(q->port_be, BE16(WEB_TARGET));
	if (q->flags == TCP_ACK)
		return BE32(q->ack_seq_be) - 1 == cookie_of(q, BE32(q->seq_be) - 1) ? LB_COOKIE_YES : LB_COOKIE_NO;
	q->cookie = cookie_of(q, BE32(q->seq_be));
	return (int)listeners;
}

static int start(void **state)
{
	(void)state;
	node_start(&a, 0, 1024);
	node_roster(&a, NULL);
	node_ring1(&a, 1, 0, BACKEND(0, 1));
	publish(&a, 1, 0);
	kernels_start(&kernels, &a);
	a.tables.settings[1].syn_cookies = THRESHOLD;
	a.env.floods = memset(&floods, 0, sizeof(floods));
	a.env.cookie = listener_answers;
	a.env.now_ns = 1000 * SECOND_NS;
	listeners = LB_COOKIE_YES;
	asked = 0;
	next_port = 1024;
	return 0;
}

static int stop(void **state)
{
	(void)state;
	node_stop(&a);
	return 0;
}

static uint32_t now_ms(void)
{
	return (uint32_t)(a.env.now_ns / 1000000);
}

static uint64_t counted(enum lb_reason reason)
{
	return a.env.reasons.packets[reason];
}

static uint32_t flow_count(void)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < a.tables.flow_buckets * LB_WAYS; i++)
		count += a.tables.flows[i / LB_WAYS].way[i % LB_WAYS].key != 0;
	return count;
}

/* Task 1 sends a SYN-ACK, as Linux lays it out. */
static void task_answers(uint16_t mss, bool timestamps, uint32_t offset)
{
	uint8_t options[20] = {2, 4, 0, 0, 4, 2, [16] = 1, 3, 3, TASK_SCALE};
	struct packet_spec s = answer(0, 1, false);
	struct packet p;

	s.payload = 0;
	put16(options + 2, mss);
	timestamps_put(options + 6, now_ms() + offset, SYN_TIMESTAMP);
	segment_build(&p, s, options, timestamps ? sizeof(options) : 4);
	node_from_task(&a, &p, TASK_IFINDEX(0, 1));
}

static struct packet_spec new_syn(unsigned int entry)
{
	struct packet_spec s = request(NODE_ADDR(entry), TCP_SYN);

	s.sport = next_port++;
	return s;
}

static uint8_t knock(const struct syn_options *offer)
{
	struct packet p;

	syn_build(&p, new_syn(0), offer);
	return node_uplink(&a, &p).action;
}

/* Up to the SYN from which the node learns. */
static void flood(void)
{
	for (int i = 0; i <= THRESHOLD; i++)
		assert_int_equal(knock(&all), LB_DELIVER);
	task_answers(TASK_MSS, true, 0);
}

static struct syn_ack take_cookie(const struct packet_spec *s, const struct syn_options *offer)
{
	struct packet p;

	syn_build(&p, *s, offer);
	assert_verdict(node_uplink(&a, &p), LB_SYN_ACK, LB_REASON_SYN_COOKIE_SENT);
	return syn_ack_read(&p, s);
}

static struct lb_verdict complete(struct packet_spec s, const struct syn_ack *cookie)
{
	struct packet p;

	s.tcp_flags = TCP_ACK;
	ack_build(&p, s, cookie);
	return node_uplink(&a, &p);
}

static void no_kernel_is_asked_up_to_the_threshold(void **state)
{
	(void)state;
	for (int second = 0; second < 3; second++, a.env.now_ns += SECOND_NS)
		for (int i = 0; i < THRESHOLD; i++)
			assert_int_equal(knock(&all), LB_DELIVER);
	assert_int_equal(asked, 0);
	a.tables.settings[1].syn_cookies = 0;
	for (int i = 0; i < LB_SYN_COOKIES_DEFAULT; i++)
		knock(&all);
	assert_int_equal(asked, 0);
	knock(&all);
	assert_int_equal(asked, 1);
}

static void busy_task_is_asked_once_per_tick(void **state)
{
	(void)state;
	listeners = LB_COOKIE_NO;
	for (int tick = 0; tick < 3; tick++, a.env.now_ns += 4000000)
		for (int i = 0; i < 100; i++)
			assert_int_equal(knock(&all), LB_DELIVER);
	assert_int_equal(asked, 3);
	assert_int_equal(counted(LB_REASON_SYN_COOKIE_DECLINED), 0);
}

/* The task gets one SYN every two seconds, and its SYN-ACK teaches the node again. */
static void lasting_flood_makes_next_to_no_flows_and_then_ends(void **state)
{
	(void)state;
	flood();
	for (int i = 0; i < 20 * 256; i++, a.env.now_ns += SECOND_NS / 256)
		if (knock(&all) == LB_DELIVER)
			task_answers(TASK_MSS, true, 0);
	assert_int_equal(flow_count(), THRESHOLD + 1 + 9);
	assert_int_equal(counted(LB_REASON_SYN_COOKIE_DECLINED), 1 + 9);
	a.env.now_ns += 2 * SECOND_NS;
	asked = 0;
	assert_int_equal(knock(&all), LB_DELIVER);
	assert_int_equal(asked, 0);
}

static void timestamp_carries_the_options_and_is_not_ahead(void **state)
{
	(void)state;
	flood();
	for (int ms = 0; ms < 130; ms++, a.env.now_ns += 1000000) {
		const struct packet_spec s = new_syn(0);
		const struct syn_ack cookie = take_cookie(&s, &all);

		assert_int_equal(cookie.timestamp & 0x3f, 0x10 | all.scale);
		assert_int_equal(cookie.echo, SYN_TIMESTAMP);
		assert_in_range(now_ms() - cookie.timestamp, 0, 63);
		assert_int_equal(cookie.options.mss, TASK_MSS);
		assert_int_equal(cookie.options.scale, TASK_SCALE);
		assert_int_equal(cookie.window, TASK_WINDOW);
	}
}

static void ack_makes_an_established_flow_without_a_search(void **state)
{
	const struct packet_spec s = new_syn(0);
	struct syn_ack cookie;

	(void)state;
	flood();
	cookie = take_cookie(&s, &all);
	assert_int_equal(flow_count(), THRESHOLD + 1);
	a.env.now_ns += 100 * SECOND_NS;
	assert_verdict(complete(s, &cookie), LB_DELIVER, LB_REASON_ENTRY_LOCAL);
	assert_int_equal(flow_count(), THRESHOLD + 2);
	assert_verdict(complete(s, &cookie), LB_DELIVER, LB_REASON_ENTRY_LOCAL);
	assert_int_equal(counted(LB_REASON_SYN_COOKIE_ACCEPTED), 1);
	assert_int_equal(a.env.budget.total, 0);
}

static void wrong_cookie_makes_no_flow(void **state)
{
	const struct packet_spec s = new_syn(0);
	struct syn_ack cookie;

	(void)state;
	flood();
	cookie = take_cookie(&s, &all);
	cookie.seq++;
	assert_verdict(complete(s, &cookie), LB_ENCAP, LB_REASON_SEARCH_WALK);
	assert_int_equal(flow_count(), THRESHOLD + 1);
}

static void ack_finds_its_task_after_the_ring_or_the_option_has_changed(void **state)
{
	const struct packet_spec s = new_syn(0);
	struct syn_ack cookie;
	struct lb_verdict v;

	(void)state;
	flood();
	cookie = take_cookie(&s, &all);
	node_ring1(&a, 2, 1, BACKEND(0, 2));
	publish(&a, 2, 0);
	a.tables.settings[2].syn_cookies = LB_SYN_COOKIES_OFF;
	v = complete(s, &cookie);
	assert_verdict(v, LB_DELIVER, LB_REASON_ENTRY_LOCAL);
	assert_int_equal(v.task, 1);
}

/* The ring names task 2, whose turn never comes. */
static void scheduler_chooses_the_task_and_the_ack_finds_it(void **state)
{
	const struct packet_spec s = new_syn(0);
	struct lb_settings *settings = &a.tables.settings[1];
	struct syn_ack cookie;
	struct lb_verdict v;

	(void)state;
	flood();
	node_ring1(&a, 1, 0, BACKEND(0, 2));
	*settings = (struct lb_settings){.syn_cookies = THRESHOLD,
					 .measure = LB_MEASURE_TURN,
					 .flags = LB_SETTINGS_PLACES | LB_SETTINGS_HINT_LOCAL | LB_SETTINGS_ALONE,
					 .first_local = BACKEND(0, 1),
					 .local_count = 1};
	a.tables.backends[BACKEND(0, 1)].turn.next = BACKEND(0, 1);
	a.tables.backends[BACKEND(0, 1)].turn.stride = 1;
	cookie = take_cookie(&s, &all);
	v = complete(s, &cookie);
	assert_verdict(v, LB_DELIVER, LB_REASON_ENTRY_LOCAL);
	assert_int_equal(v.task, 1);
	assert_int_equal(a.env.budget.total, 0);
}

static void walk_delivers_an_ack_at_once(void **state)
{
	struct packet_spec s = new_syn(0);
	struct syn_ack cookie;
	struct packet p;

	(void)state;
	flood();
	cookie = take_cookie(&s, &all);
	s.tcp_flags = TCP_ACK;
	ack_build(&p, s, &cookie);
	packet_search(&p, &(struct search_spec){NODE_VTEP(1), NODE_VTEP(0), NODE_VTEP(1), NODE_VTEP(0), 7, .step = STEP_UP});
	assert_verdict(node_uplink(&a, &p), LB_DELIVER, LB_REASON_TUNNEL_DELIVER);
}

static void syn_whose_port_has_a_flow_goes_to_the_task(void **state)
{
	struct packet_spec s = new_syn(0);
	struct packet p;

	(void)state;
	next_port = s.sport;
	flood();
	syn_build(&p, s, &all);
	assert_int_equal(node_uplink(&a, &p).action, LB_DELIVER);
	s.daddr = VIP;
	syn_build(&p, s, &all);
	assert_int_equal(node_uplink(&a, &p).action, LB_DELIVER);
	assert_int_equal(counted(LB_REASON_FLOW_ALIASED), 1);
}

static void options_that_the_listener_has_not_shown_go_to_the_task(void **state)
{
	(void)state;
	for (int i = 0; i <= THRESHOLD; i++)
		knock(&plain);
	task_answers(TASK_MSS, false, 0);
	assert_int_equal(knock(&plain), LB_SYN_ACK);
	assert_int_equal(knock(&all), LB_DELIVER);
	task_answers(TASK_MSS, true, 0);
	assert_int_equal(knock(&all), LB_SYN_ACK);
}

static void one_offset_before_the_flood_outweighs_a_timestamp_that_fits(void **state)
{
	(void)state;
	task_answers(TASK_MSS, true, OFFSET);
	a.env.now_ns += 30 * SECOND_NS;
	flood();
	assert_int_equal(knock(&all), LB_DELIVER);
	assert_int_equal(knock(&plain), LB_SYN_ACK);
	a.env.now_ns += 30 * SECOND_NS;
	flood();
	assert_int_equal(knock(&all), LB_SYN_ACK);
}

static void one_clients_small_path_mtu_is_not_learned(void **state)
{
	const struct packet_spec s = new_syn(0);

	(void)state;
	flood();
	task_answers(512, true, 0);
	assert_int_equal(take_cookie(&s, &all).options.mss, TASK_MSS);
}

static void xdp_leaves_a_syn_to_tc_without_a_next_hop(void **state)
{
	struct packet p, sent;

	(void)state;
	flood();
	syn_build(&sent, new_syn(1), &all);
	tunnelled(&sent, 1, 0, 1, 0);
	p = sent;
	assert_verdict(node_uplink(&a, &p), LB_SYN_ACK, LB_REASON_SYN_COOKIE_SENT);
	assert_int_equal(get32(packet_at(&p, 30)), NODE_VTEP(1));
	node_backend_kind(&a, NODE_ROSTER + 2, LB_BACKEND_UNRESOLVED);
	p = sent;
	assert_verdict(node_uplink(&a, &p), LB_PASS, LB_REASON_NOT_OURS);
	assert_int_equal(p.length, sent.length);
	assert_memory_equal(packet_at(&p, 0), packet_at(&sent, 0), sent.length);
}

static void syns_that_linux_ignores_get_no_answer(void **state)
{
	static const uint32_t sources[] = {0, IP4(127, 0, 0, 1), IP4(224, 0, 0, 1), UINT32_MAX, CLIENT};

	(void)state;
	flood();
	for (size_t i = 0; i < sizeof(sources) / sizeof(*sources); i++) {
		struct packet_spec s = new_syn(0);
		struct packet p;

		s.saddr = sources[i];
		s.tcp_flags |= s.saddr == CLIENT ? TCP_FIN : 0;
		syn_build(&p, s, &all);
		assert_verdict(node_uplink(&a, &p), LB_DROP, LB_REASON_DROP_MALFORMED);
	}
}

/* Options of any content, with a fixed seed: the answer is well formed, and exactly as long as the SYN's headers. */
static void any_options_get_a_well_formed_answer(void **state)
{
	static const uint8_t likely[] = {0, 1, 1, 1, 2, 4, 3, 3, 4, 2, 8, 10, 15, 255};
	unsigned int seed = 1;

	(void)state;
	flood();
	for (int i = 0; i < 50000; i++) {
		const uint32_t length = 4 * ((uint32_t)rand_r(&seed) % 11);
		const struct packet_spec s = new_syn(0);
		uint8_t options[41];
		struct packet p;

		for (uint32_t at = 0, pick = 0; at < length; at++) {
			pick = rand_r(&seed) % 2 ? pick + 1 : (uint32_t)rand_r(&seed);
			options[at] = likely[pick % sizeof(likely)];
		}
		segment_build(&p, s, options, length);
		assert_int_equal(node_uplink(&a, &p).action, LB_SYN_ACK);
		assert_int_equal(syn_ack_read(&p, &s).frame_length, 54 + length);
	}
}

#define COOKIE_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    COOKIE_TEST(no_kernel_is_asked_up_to_the_threshold),
	    COOKIE_TEST(busy_task_is_asked_once_per_tick),
	    COOKIE_TEST(lasting_flood_makes_next_to_no_flows_and_then_ends),
	    COOKIE_TEST(timestamp_carries_the_options_and_is_not_ahead),
	    COOKIE_TEST(ack_makes_an_established_flow_without_a_search),
	    COOKIE_TEST(wrong_cookie_makes_no_flow),
	    COOKIE_TEST(ack_finds_its_task_after_the_ring_or_the_option_has_changed),
	    COOKIE_TEST(scheduler_chooses_the_task_and_the_ack_finds_it),
	    COOKIE_TEST(walk_delivers_an_ack_at_once),
	    COOKIE_TEST(syn_whose_port_has_a_flow_goes_to_the_task),
	    COOKIE_TEST(options_that_the_listener_has_not_shown_go_to_the_task),
	    COOKIE_TEST(one_offset_before_the_flood_outweighs_a_timestamp_that_fits),
	    COOKIE_TEST(one_clients_small_path_mtu_is_not_learned),
	    COOKIE_TEST(xdp_leaves_a_syn_to_tc_without_a_next_hop),
	    COOKIE_TEST(syns_that_linux_ignores_get_no_answer),
	    COOKIE_TEST(any_options_get_a_well_formed_answer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

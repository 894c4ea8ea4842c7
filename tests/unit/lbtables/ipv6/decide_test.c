// SPDX-License-Identifier: BSD-2-Clause
/* The host build of the decision for IPv6 clients: rfc_cases.h, SYN cookies, and source prefixes. */
#include "tests/unit/lbtables/ipv6/node6.h"
#include "tests/unit/lbtables/ipv6/rfc_cases.h"

enum { THRESHOLD = 3, COOKIE = 0x0c00c1e0 };

static struct node6 node;
static struct lb_floods floods;
static struct {
	struct packet packet;
	enum wire_end end;
	bool waits;
} out;

/* These stand in for wire.c. */
void wire_silent(void)
{
	if (out.waits)
		fail_msg("a frame of %u bytes came out at end %d", out.packet.length, out.end);
}

void wire_take(enum wire_end end, struct packet *p, struct wire_aside *aside)
{
	(void)aside;
	assert_true(out.waits);
	assert_int_equal(out.end, end);
	*p = out.packet;
	out.waits = false;
}

static void send_frame(enum wire_end end, struct packet p)
{
	const struct lb_verdict v = node6_decide(&node.env, end == OUTSIDE ? 0 : TASK_IFINDEX(0, 1U + end - TASK1), &p);

	wire_silent();
	out.waits =
	    v.action == LB_PASS ? v.reason == LB_REASON_SEARCH_UNKNOWN && node6_reset(&node.env, &v, &p) : v.action != LB_DROP;
	out.packet = p;
	if (v.action == LB_DELIVER || v.action == LB_DELIVER_TRANSLATED)
		out.end = v.ifindex == TASK_IFINDEX(0, 1) ? TASK1 : TASK2;
	else
		out.end = v.action == LB_ICMP ? end : OUTSIDE;
}

static bool tc_answers(enum wire_end end, bool tunnelled)
{
	(void)end, (void)tunnelled;
	return false;
}

static int start(void **state)
{
	(void)state;
	node6_start(&node, 1024);
	node.env.floods = memset(&floods, 0, sizeof(floods));
	out.waits = false;
	return 0;
}

static int stop(void **state)
{
	(void)state;
	node6_stop(&node);
	wire_silent();
	return 0;
}

/* A listener whose SYN queue is full. It must be asked in its own family. */
static int listener_answers(void *context, const struct lb_task *task, struct lb_cookie_query *q)
{
	const struct lb_packet6 *p6 = &node.env.packet6;
	const struct in6_addr client = CLIENT6, own = TASK6;

	(void)context;
	assert_int_equal(p6->translated, task->ifindex == TASK_IFINDEX(0, 2));
	if (p6->translated) {
		assert_int_equal(BE32(q->client_be), pseudo_address_of(mesh6_key, client));
	} else {
		assert_memory_equal(&p6->tuple.client, &client, 16);
		assert_memory_equal(&p6->tuple.task, &own, 16);
	}
	if (q->flags == TCP_ACK)
		return BE32(q->ack_seq_be) == COOKIE + 1 ? LB_COOKIE_YES : LB_COOKIE_NO;
	assert_int_equal(BE32(q->mss_option_be) & 0xffff, p6->translated ? NODE_INNER_MTU - 60 : 1440);
	q->cookie = COOKIE;
	return LB_COOKIE_YES;
}

static struct talk send_syn(enum service6 service, uint32_t entry)
{
	struct talk t = new_talk(service, PROTO_TCP);

	t.frontend = FRONTEND6(entry);
	t.spec = (struct packet_spec){.sport = t.spec.sport, .tcp_flags = TCP_SYN, .tcp_options = 1};
	client_sends(&t, with_mss(client_request(&t), 1440));
	return t;
}

static struct packet with_numbers(struct packet p, uint32_t seq, uint32_t ack)
{
	uint8_t *ip = packet_at(&p, 14);

	put32(ip + upper_layer(ip).at + 4, seq);
	put32(ip + upper_layer(ip).at + 8, ack);
	upper_check_set(ip);
	return p;
}

/* RFC 4987 section 3.6. The SYN-ACK is the one that the task would have sent, after its translation. */
static void test_syn_cookies(void **state)
{
	(void)state;
	node.env.cookie = listener_answers;
	FOR_BOTH_TASKS (service) {
		const uint16_t mss = NODE_INNER_MTU - 60;
		struct packet p;
		struct talk t;

		node6_publish(&node, service, "syn-cookies=3");
		for (int i = 0; i <= THRESHOLD; i++) {
			t = send_syn(service, 0);
			wire_take(task_end(&t), &p, NULL);
		}
		t.spec.tcp_flags = TCP_SYN | TCP_ACK;
		send_frame(task_end(&t), with_mss(task_reply(&t), service == NATIVE ? mss : mss + 20));
		client_expects(&t, with_mss(client_reply(&t), mss));
		for (uint32_t entry = 0; entry < 2; entry++) {
			t = send_syn(service, entry);
			t.spec.tcp_flags = TCP_SYN | TCP_ACK;
			t.spec.ttl = LB_SYN_ACK_TTL + 1;
			client_expects(&t, with_numbers(with_mss(client_reply(&t), mss), COOKIE, 0x01020305));
			t.spec = (struct packet_spec){.sport = t.spec.sport};
			client_sends(&t, with_numbers(client_request(&t), 0x01020305, COOKIE + 1));
			expect(task_end(&t), with_numbers(task_request(&t), 0x01020305, COOKIE + 1));
			assert_reply_passes(&t);
		}
	}
	assert_int_equal(node.env.reasons.packets[LB_REASON_SYN_COOKIE_ACCEPTED], 4);
}

static struct lb_verdict knock(struct in6_addr client)
{
	struct talk t = new_talk(REMOTE, PROTO_TCP);
	struct packet p;

	t.client = client;
	t.spec.tcp_flags = TCP_SYN;
	p = client_request(&t);
	return node6_decide(&node.env, 0, &p);
}

/* CLIENT6 with one bit inverted; bit 0 is the first. */
static struct in6_addr client_but(uint32_t bit)
{
	struct in6_addr client = CLIENT6;

	client.s6_addr[bit / 8] ^= (uint8_t)(0x80 >> bit % 8);
	return client;
}

static void test_rate_by_prefix(void **state)
{
	static const struct {
		const char *options;
		uint32_t prefix;
	} cases[] = {{"rate=1", 64}, {"rate=1,/24", 64}, {"rate=1,/32,/45", 45}, {"rate=1,/32,/65", 65}, {"rate=1,/32,/127", 127}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		node6_publish(&node, REMOTE, cases[i].options);
		node.env.now_ns += 2ULL << 30;
		assert_int_equal(knock(CLIENT6).action, LB_ENCAP);
		for (uint32_t bit = 8; bit < 128; bit++)
			assert_int_equal(knock(client_but(bit)).reason,
					 bit < cases[i].prefix ? LB_REASON_ENTRY_REMOTE : LB_REASON_DROP_RATE);
		for (int n = 0; n < 3; n++) /* nodes are exempt */
			assert_int_equal(knock(FRONTEND6(1)).action, LB_ENCAP);
	}
}

/* Of 100 backends, two prefixes seldom get the same. */
static void test_affinity_by_prefix(void **state)
{
	enum { BACKENDS = 100 };
	static const struct {
		const char *options;
		uint32_t prefix;
	} cases[] = {{"affinity=1m", 128}, {"scheduler=sh", 128}, {"affinity=1m,/24,/56", 56}, {"affinity=1m,/32,/100", 100}};
	const struct tables_port port = {lb_port_index6(BE16(MESH6_PORT + REMOTE), false), BE16(MESH6_TARGET), 0};
	struct tables_backend backends[BACKENDS];
	struct tables_service service = {
	    .name = REMOTE + 1, .ports = &port, .port_count = 1, .backends = backends, .backend_count = BACKENDS};

	(void)state;
	for (uint32_t i = 0; i < BACKENDS; i++) {
		backends[i] = (struct tables_backend){.weight = 1, .vtep_be = BE32(NODE_VTEP(1))};
		task_mac(backends[i].mac, 1, i + 1);
	}
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		uint32_t own, alike = 0;

		service.balancing = balancing_parse_line(cases[i].options);
		assert_int_equal(tables_set_service(node.writer, &service, NULL), 0);
		own = knock(CLIENT6).backend;
		assert_int_equal(knock(CLIENT6).backend, own);
		for (uint32_t bit = cases[i].prefix; bit < 128; bit++)
			assert_int_equal(knock(client_but(bit)).backend, own);
		for (uint32_t bit = 8; bit < cases[i].prefix; bit++)
			alike += knock(client_but(bit)).backend == own;
		assert_in_range(alike, 0, 5);
		assert_int_not_equal(knock(client_but(cases[i].prefix - 1)).backend, own);
	}
}

struct keys {
	uint64_t ipv4, ipv6;
};

static uint32_t remote_ring(void)
{
	return node.tables.ipv6.ports[lb_port_index(BE16(MESH6_PORT + REMOTE), false)].ring;
}

/* Publishes the options, and returns the binding keys of two clients that are the first of all their prefixes. */
static struct keys keys_with(const char *options)
{
	uint64_t keys[2];

	node6_publish(&node, REMOTE, options);
	node.env.packet6.client = (struct lb_addr6){{0xb80d0120}};
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		const uint32_t ring = remote_ring();

		node.env.ipv6 = ipv6;
		keys[ipv6] =
		    lb_binding_key(&node.env, ring, &node.tables.rings[ring], &node.tables.settings[ring], BE32(0x0a000000));
	}
	return (struct keys){keys[0], keys[1]};
}

static void test_a_binding_is_of_one_prefix_length(void **state)
{
	const struct keys whole = keys_with("affinity=1m"), wide4 = keys_with("affinity=1m,/24"),
			  wide6 = keys_with("affinity=2m,/32,/64");

	(void)state;
	assert_int_not_equal(wide4.ipv4, whole.ipv4);
	assert_int_equal(wide4.ipv6, whole.ipv6);
	assert_int_equal(wide6.ipv4, whole.ipv4);
	assert_int_not_equal(wide6.ipv6, whole.ipv6);
}

/* 0.2.0 set none of the flags from 1 << 6 on, and its keys were the service and the masked client alone. */
static void test_bindings_outlast_an_upgrade(void **state)
{
	struct keys old, now;

	(void)state;
	old = keys_with("affinity=1m,/24,/64");
	old.ipv4 = (uint64_t)node.tables.rings[remote_ring()].service << 32 | (uint32_t)old.ipv4;
	old.ipv6 = (uint64_t)node.tables.rings[remote_ring()].service << 32 | (uint32_t)old.ipv6;
	node.tables.settings[remote_ring()].flags &= (1 << 6) - 1;
	now = keys_with("scheduler=lc affinity=2m,/24,/64");
	assert_memory_equal(&now, &old, sizeof(old));
	now = keys_with("affinity=1m,/32,/64");
	assert_int_not_equal(now.ipv4, old.ipv4);
	assert_int_equal(now.ipv6, old.ipv6);
	assert_int_equal(keys_with("affinity=1m,/32,/48").ipv4, now.ipv4);
	assert_int_not_equal(keys_with("affinity=1m,/32,/48").ipv6, old.ipv6);
}

#define NODE_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    RFC_CASES(NODE_TEST),
	    NODE_TEST(test_syn_cookies),
	    NODE_TEST(test_rate_by_prefix),
	    NODE_TEST(test_affinity_by_prefix),
	    NODE_TEST(test_a_binding_is_of_one_prefix_length),
	    NODE_TEST(test_bindings_outlast_an_upgrade),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

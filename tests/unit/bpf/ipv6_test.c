// SPDX-License-Identifier: BSD-2-Clause
/*
 * IPv6 clients at the real driver, by tc and by XDP: rfc_cases.h on real links, also with checksums that are left to a card;
 * segments that are merged; and the differential test.
 */
#include <net/if.h>
#include <sys/socket.h>

#include "tests/unit/bpf/differential6.h"
#include "tests/unit/lbtables/ipv6/rfc_cases.h"

static bool leaves_checksums_open;
static int listeners[2];

/* As a kernel would: only of a whole, plain TCP or UDP packet. XDP meets no such frame. */
static bool may_leave_open(enum wire_end end, struct packet *p)
{
	const uint8_t *ip = packet_at(p, wire_ip_offset(p));
	const uint8_t proto = ip[ip_is_6(ip) ? 6 : 9];

	if ((end == OUTSIDE && mode == DP_UPLINK_XDP) || (proto != PROTO_TCP && proto != PROTO_UDP))
		return false;
	return !upper_layer(ip).more && !upper_layer(ip).offset && upper_check_valid(ip) &&
	       get16(ip + upper_layer(ip).at + upper_check_offset(proto)) % 0xffff;
}

static void send_frame(enum wire_end end, struct packet p)
{
	wire_send(end, &p, &(struct wire_aside){.open = leaves_checksums_open && may_leave_open(end, &p)});
}

static bool tc_answers(enum wire_end end, bool tunnelled)
{
	return end != OUTSIDE || tunnelled || mode != DP_UPLINK_XDP;
}

static void listen_as_task1(void)
{
	const struct sockaddr_in6 any = {.sin6_family = AF_INET6, .sin6_port = htons(MESH6_TARGET)};

	for (int udp = 0; udp < 2; udp++) {
		listeners[udp] = socket(AF_INET6, (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
		assert_int_equal(setsockopt(listeners[udp], IPPROTO_IPV6, IPV6_V6ONLY, &(int){1}, sizeof(int)), 0);
		assert_int_equal(bind(listeners[udp], (const struct sockaddr *)&any, sizeof(any)), 0);
	}
	assert_int_equal(listen(listeners[0], 16), 0);
}

/* The frontends are not the kernel's addresses, so it answers nothing. Without a second interface XDP makes its own errors. */
static void give_uplink_ipv6(void)
{
	wire_shell("set -e; cd /proc/sys/net/ipv6/conf; echo 0 > up0/accept_dad; echo 0 > up0/accept_ra\n"
		   "echo 0 > lo/disable_ipv6; echo 0 > up0/disable_ipv6; ip address add 2001:db8::a/64 dev up0\n"
		   "ip neighbour add 2001:db8::1 lladdr 02:00:00:00:00:fe dev up0 nud permanent\n"
		   "ip route add default via 2001:db8::1; ip address flush dev lan0\n");
}

/* The node starts with wire_node.h's mesh, which has no IPv6, and then gets that of mesh6.h. */
static int open_node6(void **state)
{
	static const char *const names[SERVICES6] = {"native", "translated", "remote", "empty"};
	static struct dp_service services[SERVICES6];
	static struct dp_port ports[SERVICES6][2];
	static struct dp_backend backends[SERVICES6];
	static struct dp_via6 vias[4];

	if (open_node(state))
		return -1;
	backends[NATIVE] = backends[TRANSLATED] = told.here;
	backends[NATIVE].address6 = TASK6;
	backends[TRANSLATED].address = ADDR(TASK_ADDR(0, 2));
	backends[TRANSLATED].interface = "task2";
	task_mac(backends[TRANSLATED].mac, 0, 2);
	backends[REMOTE] = told.far;
	for (int i = 0; i < SERVICES6; i++) {
		vias[i] = (struct dp_via6){i < 2 ? FRONTEND6(i) : VIP6, ADDR(NODE_VTEP(i % 2))};
		for (int udp = 0; udp < 2; udp++)
			ports[i][udp] = (struct dp_port){.protocol = udp ? IPPROTO_UDP : IPPROTO_TCP,
							 .published = (uint16_t)(MESH6_PORT + i),
							 .target = MESH6_TARGET};
		services[i] = (struct dp_service){.name = names[i],
						  .ports = ports[i],
						  .port_count = 2,
						  .backends = &backends[i],
						  .backend_count = i != EMPTY,
						  .balancing = {.families = BALANCING_IPV6, .syn_cookies = LB_SYN_COOKIES_OFF}};
	}
	told.vias[1] = told.vias[2];
	told.mesh.address_count = 1;
	told.mesh.via_count = 2;
	told.mesh.vias6 = vias;
	told.mesh.via6_count = 4;
	told.mesh.services = services;
	told.mesh.service_count = SERVICES6;
	memcpy(told.mesh.key, mesh6_key, sizeof(told.mesh.key));
	apply();
	return 0;
}

enum { SEGMENT = 1000, SEGMENTS = 3 };

static void send_merged(enum wire_end end, struct packet p)
{
	wire_send(end, &p, &(struct wire_aside){.open = true, .segment = SEGMENT});
}

/* The uplink cuts what leaves by it. */
static struct packet segment_number(struct packet p, uint32_t number)
{
	uint8_t *ip = packet_at(&p, 14), *data = ip + 60;

	memmove(data, data + number * SEGMENT, SEGMENT);
	put32(ip + 44, get32(ip + 44) + number * SEGMENT);
	put16(ip + 4, 20 + SEGMENT);
	p.length = 14 + 60 + SEGMENT;
	upper_check_set(ip);
	return p;
}

static void test_merged_replies(void **state)
{
	(void)state;
	if (mode == DP_UPLINK_XDP) /* a veth cuts the frames for XDP, and XDP's frames need a peer that merges */
		return;
	wire_set_merging(false);
	for (uint32_t entry = 0; entry < 2; entry++)
		FOR_BOTH_TASKS (service) {
			struct talk t = open_talk(service, PROTO_TCP, entry);

			t.spec.payload = SEGMENTS * SEGMENT;
			send_merged(task_end(&t), task_reply(&t));
			for (uint32_t i = 0; i < SEGMENTS; i++)
				client_expects(&t, segment_number(client_reply(&t), i));
		}
}

static void test_merged_requests(void **state)
{
	struct talk t;

	(void)state;
	if (mode == DP_UPLINK_XDP)
		return;
	FOR_BOTH_TASKS (service) {
		struct packet got, want;
		struct wire_aside aside;

		t = open_talk(service, PROTO_TCP, 0);
		t.spec.payload = SEGMENTS * SEGMENT;
		send_merged(OUTSIDE, client_request(&t));
		wire_take(task_end(&t), &got, &aside);
		want = task_request(&t);
		assert_int_equal(aside.segment, SEGMENT);
		assert_packet(&got, 0, &want);
	}
	t.service = REMOTE;
	send_merged(OUTSIDE, client_request(&t));
	for (uint32_t i = 0; i < SEGMENTS; i++)
		expect_tunnelled(segment_number(client_request(&t), i), false);
}

static void test_fragments_out_of_order(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < 4; i++) {
		struct talk t = open_talk(i / 2 ? TRANSLATED : NATIVE, PROTO_UDP, i % 2);

		t.spec.payload = 2000;
		client_sends(&t, part(client_request(&t), t.spec.sport, 1200));
		client_sends(&t, part(client_request(&t), t.spec.sport, 0));
		expect(task_end(&t), part(task_request(&t), t.spec.sport, 0));
		expect(task_end(&t), part(task_request(&t), t.spec.sport, 1200));
	}
}

static int leave_open(void **state)
{
	(void)state;
	leaves_checksums_open = true;
	return 0;
}

static int fill_in(void **state)
{
	leaves_checksums_open = false;
	return be_silent(state);
}

#define OPEN_TEST(name) {#name ", open checksums", name, leave_open, fill_in, NULL}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    RFC_CASES(WIRE_TEST),         RFC_CASES(OPEN_TEST),           WIRE_TEST(test_fragments_out_of_order),
	    WIRE_TEST(test_differential), WIRE_TEST(test_merged_replies), WIRE_TEST(test_merged_requests),
	};
	int failed;

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	give_uplink_ipv6();
	wire_far_call(listen_as_task1);
	mode = DP_UPLINK_TC;
	failed = cmocka_run_group_tests_name("tc", tests, open_node6, close_node);
	wire_set_merging(true);
	mode = DP_UPLINK_XDP;
	return failed + cmocka_run_group_tests_name("xdp", tests, open_node6, close_node);
}

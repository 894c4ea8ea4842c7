/* SPDX-License-Identifier: BSD-2-Clause */
/* What a node says itself to frames on its wires, and what it counts. icmp.h, new_address.h,
 * made_up.h, skb.h. */
#include <arpa/inet.h>
#include <sched.h>

#include "tests/unit/bpf/wire_node.h"

static void test_icmp_errors(void **state)
{
	struct packet_spec s = from_client(false), reply = from_task(false);
	struct packet p;

	(void)state;
	s.ttl = 1;
	assert_icmp(OUTSIDE, &s, 11, 0, 0);
	s.ttl = 2;
	s.dport = WEB + FAR;
	s.fragment = FRAG_DF;
	s.payload = 1411; /* one byte more than the tunnel takes */
	assert_icmp(OUTSIDE, &s, 3, 4, 1450);
	s.payload = 1410;
	send_spec(OUTSIDE, &s);
	wire_take(OUTSIDE, &p, NULL);
	assert_tunnelled(&p, &s);
	s.dport = WEB + NOBODY;
	s.payload = 0;
	assert_icmp(OUTSIDE, &s, 3, 3, 0);
	s = from_client(true);
	s.dport = DNS + NOBODY;
	assert_icmp(OUTSIDE, &s, 3, 3, 0);
	/* A task hears it of its reply, which is to go back through node 1. */
	s = from_client(false);
	s.daddr = NODE_ADDR(1);
	packet_build(&p, &s);
	tunnelled(&p, 1, 0, 1, 0);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(TASK1, &p, NULL);
	reply.fragment = FRAG_DF;
	reply.payload = 1411;
	assert_icmp(TASK1, &reply, 3, 4, 1450);
}

/* About TCP whose checksum was left open the error is right when somebody has filled it in. It
 * quotes the whole header where the kernel does not cut a frame before that checksum. */
static void test_icmp_about_open_checksum(void **state)
{
	const struct wire_aside open = {.open = true};
	struct packet_spec s = from_client(false);
	struct packet p, cause;

	(void)state;
	if (mode == DP_UPLINK_XDP)
		return;
	s.ttl = 1;
	packet_build(&cause, &s);
	wire_send(OUTSIDE, &cause, &open);
	wire_take(OUTSIDE, &p, NULL);
	assert_true(p.length == 14 + 20 + 8 + 40 || p.length == 14 + 20 + 8 + 28);
	assert_int_equal(get16(packet_at(&p, 16)), p.length - 14);
	assert_true(ip_check_valid(packet_at(&p, 14)) && icmp_check_valid(packet_at(&p, 14)));
	assert_int_equal(get16(packet_at(&p, 34)), 11 << 8);
	assert_memory_equal(packet_at(&p, 42), packet_at(&cause, 14), 28);
}

/* RFC 826 */
static void test_arp(void **state)
{
	uint8_t mac[6], gateway[6];
	struct packet p;

	(void)state;
	packet_arp(&p, task_mac(mac, 0, 1), TASK_ADDR(0, 1), TASK_GATEWAY(0));
	wire_send(TASK1, &p, NULL);
	wire_take(TASK1, &p, NULL);
	assert_int_equal(p.length, 42);
	assert_macs(&p, mac, gateway_mac(gateway, 0));
	assert_int_equal(get16(packet_at(&p, 20)), 2);
	assert_memory_equal(packet_at(&p, 22), gateway, 6);
	assert_int_equal(get32(packet_at(&p, 28)), TASK_GATEWAY(0));
	assert_memory_equal(packet_at(&p, 32), mac, 6);
	assert_int_equal(get32(packet_at(&p, 38)), TASK_ADDR(0, 1));
}

struct counted {
	struct lb_reason_counters reasons;
	struct lb_task_counters task;
	struct lb_backend_counters far;
};

static struct counted count(void)
{
	const struct lb_tables *t;
	struct counted c;
	struct dp_view *view;
	uint32_t task = 0;

	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, NULL), 0);
	t = dp_view_tables(view);
	for (uint32_t id = 1; id < LB_TASKS_MAX && !task; id++)
		if (t->tasks[id].addr_be == BE32(TASK_ADDR(0, 1)))
			task = id;
	assert_int_equal(dp_view_reasons(view, &c.reasons, NULL), 0);
	assert_int_equal(dp_view_task(view, task, &c.task), 0);
	assert_int_equal(dp_view_backend(view, t->rings[t->ports[WEB + FAR].ring].backends, &c.far),
			 0);
	dp_view_close(view);
	return c;
}

enum { NO_WAYS = 3 };
static const char *const no_ways[NO_WAYS] = {"blackhole", "unreachable", "prohibit"};

static void set_route(const char *verb, const char *type, uint32_t addr)
{
	char command[80];

	snprintf(command, sizeof(command), "ip route %s %s %s", verb, type, inet_ntoa(ADDR(addr)));
	wire_shell(command);
}

/* Nodes know each other by address: by an interface that leads to nobody of that address none speaks. */
static void test_made_up_tunnel(void **state)
{
	struct packet_spec s = from_client(false);
	uint64_t before = count().reasons.packets[LB_REASON_DROP_UNKNOWN_NODE];
	struct packet p;

	(void)state;
	s.daddr = NODE_ADDR(1);
	packet_build(&p, &s);
	tunnelled(&p, 1, 0, 1, 0);
	memcpy(packet_at(&p, 0), mac_lan, 6);
	/* As where containers are: what they send is forwarded. */
	wire_shell("echo 1 >/proc/sys/net/ipv4/conf/lan0/forwarding");
	wire_send(LAN, &p, NULL);
	wire_silent();
	for (size_t i = 0; i < NO_WAYS; i++) {
		set_route("add", no_ways[i], NODE_VTEP(1));
		wire_send(LAN, &p, NULL);
		wire_silent();
		set_route("del", no_ways[i], NODE_VTEP(1));
	}
	wire_shell("echo 0 >/proc/sys/net/ipv4/conf/lan0/forwarding");
	assert_int_equal(count().reasons.packets[LB_REASON_DROP_UNKNOWN_NODE],
			 before + 1 + NO_WAYS);
}

/* Whom the node's routes shut out hears no task, and is not asked for by ARP. */
static void test_client_without_a_route(void **state)
{
	const struct packet_spec s = from_client(false), reply = from_task(false);
	struct packet p;

	(void)state;
	send_spec(OUTSIDE, &s);
	wire_take(TASK1, &p, NULL);
	for (size_t i = 0; i < NO_WAYS; i++) {
		set_route("add", no_ways[i], CLIENT);
		send_spec(TASK1, &reply);
		wire_silent();
		set_route("del", no_ways[i], CLIENT);
	}
	send_spec(TASK1, &reply);
	wire_take(OUTSIDE, &p, NULL);
}

static void test_counters(void **state)
{
	struct packet_spec s = from_client(false), reply = from_task(false);
	struct counted before = count(), after;
	struct packet p;

	(void)state;
	s.payload = 100; /* 140 bytes of IP */
	for (int i = 0; i < 3; i++) {
		send_spec(OUTSIDE, &s);
		wire_take(TASK1, &p, NULL);
		s.tcp_flags = TCP_ACK;
	}
	reply.payload = 200;
	for (int i = 0; i < 2; i++) {
		send_spec(TASK1, &reply);
		wire_take(OUTSIDE, &p, NULL);
	}
	s.dport = WEB + FAR;
	s.tcp_flags = TCP_SYN;
	for (int i = 0; i < 5; i++) {
		send_spec(OUTSIDE, &s);
		wire_take(OUTSIDE, &p, NULL);
		s.tcp_flags = TCP_ACK;
	}
	after = count();
	assert_int_equal(after.task.rx_packets - before.task.rx_packets, 3);
	assert_int_equal(after.task.rx_bytes - before.task.rx_bytes, 3 * 140);
	assert_int_equal(after.task.tx_packets - before.task.tx_packets, 2);
	assert_int_equal(after.task.tx_bytes - before.task.tx_bytes, 2 * 240);
	assert_int_equal(after.task.flows - before.task.flows, 1);
	assert_int_equal(after.far.packets - before.far.packets, 5);
	assert_int_equal(after.far.bytes - before.far.bytes, 5 * 140);
	assert_int_equal(after.far.flows - before.far.flows, 1);
	for (int i = 0; i < LB_REASON_COUNT; i++)
		assert_int_equal(after.reasons.packets[i] - before.reasons.packets[i],
				 i == LB_REASON_ENTRY_LOCAL    ? 3
				 : i == LB_REASON_REPLY_DIRECT ? 2
				 : i == LB_REASON_ENTRY_REMOTE ? 5
							       : 0);
}

/* A datagram that is cut counts as such once, however many parts it takes. */
static void test_cut_counts(void **state)
{
	const uint32_t narrow = 650; /* node 1's uplink: 600 bytes go through the tunnel */
	struct packet_spec s = from_client(true);
	struct counted before, after;
	struct packet p;

	(void)state;
	told.mesh.peer_mtus = &narrow;
	apply();
	before = count();
	s.dport = DNS + FAR;
	s.payload = 1460;
	s.id = client_port;
	send_spec(OUTSIDE, &s);
	for (int i = 0; i < 3; i++)
		wire_take(OUTSIDE, &p, NULL);
	after = count();
	assert_int_equal(after.reasons.packets[LB_REASON_ENTRY_CUT] -
			     before.reasons.packets[LB_REASON_ENTRY_CUT],
			 1);
	assert_int_equal(after.reasons.packets[LB_REASON_ENTRY_REMOTE] -
			     before.reasons.packets[LB_REASON_ENTRY_REMOTE],
			 3);
	tell();
	apply();
}

/* A flow is as old as `fairlead flows` takes it for: lb_types.h draws its entry. */
static void test_age(void **state)
{
	const struct packet_spec s = from_client(false);
	const struct lb_tables *t;
	struct dp_view *view;
	struct packet p;
	uint32_t found = 0;
	double tick_s;

	(void)state;
	send_spec(OUTSIDE, &s);
	wire_take(TASK1, &p, NULL);
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, NULL), 0);
	t = dp_view_tables(view);
	for (uint32_t i = 0; i < t->flow_buckets * LB_WAYS; i++) {
		const struct lb_flow *flow = &t->flows[i / LB_WAYS].way[i % LB_WAYS];
		const uint32_t ticks = (uint32_t)(flow->value >> 5) & 0x7ffffff;

		if ((uint32_t)flow->key != BE32(CLIENT) ||
		    (uint16_t)(flow->key >> 32) != BE16(client_port))
			continue;
		found++;
		assert_in_range((dp_view_ticks(view, &tick_s) - ticks) & 0x7ffffff, 0, 60);
	}
	assert_int_equal(found, 1);
	dp_view_close(view);
}

static void listen_at(uint32_t addr, uint16_t port, int *fd)
{
	const struct sockaddr_in at = {
	    .sin_family = AF_INET, .sin_port = BE16(port), .sin_addr = ADDR(addr)};

	*fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (bind(*fd, (const struct sockaddr *)&at, sizeof(at)) || listen(*fd, 1))
		fail_msg("cannot listen: %s", strerror(errno));
}

/* A keepalived address is the machine's before the mesh knows it: no connection is reset
 * meanwhile. */
static void test_new_address(void **state)
{
	struct packet_spec s = from_client(false);
	uint64_t dropped = count().reasons.packets[LB_REASON_DROP_NEW_ADDRESS];
	struct packet p;
	int listening;

	(void)state;
	told.mesh.follows_addresses = true;
	apply();
	wire_shell("ip address add 192.0.2.99/24 dev up0; ip route add blackhole 198.51.100.200");
	s.tcp_flags = TCP_ACK;
	s.daddr = IP4(198, 51, 100, 200); /* no address of this machine's */
	send_spec(OUTSIDE, &s);
	s.daddr = IP4(192, 0, 2, 99);
	send_spec(OUTSIDE, &s);
	wire_silent();
	assert_int_equal(count().reasons.packets[LB_REASON_DROP_NEW_ADDRESS], dropped + 1);
	s.tcp_flags = TCP_SYN;
	send_spec(OUTSIDE, &s);
	wire_silent();
	listen_at(s.daddr, WEB, &listening); /* a program of the node's own */
	send_spec(OUTSIDE, &s);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(packet_at(&p, 34)[13], TCP_SYN | TCP_ACK);
	close(listening);
	s.tcp_flags = TCP_ACK;
	s.sport++;
	s.dport = 9; /* nobody listens there, and that is said at once */
	send_spec(OUTSIDE, &s);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(packet_at(&p, 34)[13], TCP_RST);
	told.mesh.follows_addresses = false;
	apply();
	s.dport = WEB;
	send_spec(OUTSIDE, &s);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(packet_at(&p, 34)[13], TCP_RST);
	wire_shell("ip address del 192.0.2.99/24 dev up0; ip route del blackhole 198.51.100.200");
}

static uint64_t sent_by_uplink(void)
{
	FILE *f = fopen("/sys/class/net/up0/statistics/tx_packets", "re");
	unsigned long long count = 0;

	assert_non_null(f);
	assert_int_equal(fscanf(f, "%llu", &count), 1);
	fclose(f);
	return count;
}

static double seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* RFC 1812 section 4.3.2.8: 1,000 a second on each CPU, however many are asked for. */
static void test_icmp_limit(void **state)
{
	struct packet_spec s = from_client(false);
	const uint64_t before = sent_by_uplink();
	const double start = seconds();
	double most;
	uint64_t sent;
	cpu_set_t all, one;

	(void)state;
	CPU_ZERO(&one);
	CPU_SET((size_t)sched_getcpu(), &one);
	assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
	assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
	s.ttl = 1;
	for (int i = 0; i < 5000; i++)
		send_spec(OUTSIDE, &s);
	assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
	wire_forget();
	sent = sent_by_uplink() - before;
	most = 1000 * (2 + (seconds() - start));
	assert_true(sent >= 900 && (double)sent <= most);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    WIRE_TEST(test_icmp_errors), WIRE_TEST(test_icmp_about_open_checksum),
	    WIRE_TEST(test_arp),         WIRE_TEST(test_made_up_tunnel),
	    WIRE_TEST(test_counters),    WIRE_TEST(test_cut_counts),
	    WIRE_TEST(test_age),         WIRE_TEST(test_new_address),
	    WIRE_TEST(test_client_without_a_route),
	    WIRE_TEST(test_icmp_limit), /* last: nothing is left of this second */
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return WIRE_RUN(tests);
}

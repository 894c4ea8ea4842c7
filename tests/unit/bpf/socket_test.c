/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Published ports for programs on the node and in its tasks, asked by real sockets: whom they
 * reach, and whom they hear that it is. socket.bpf.c and vip.h.
 */
#include "tests/unit/bpf/socket_node.h"

#define SOURCE "169.254.255.42" /* what a task sees of the node's own connections */
#define NODE   "10.9.0.10"       /* and of its datagrams */

/* The task takes the connection, and sees it come from there. */
static void assert_accepted(const char *from)
{
	struct sockaddr_storage peer;
	socklen_t size = sizeof(peer);
	const int fd = accept(web, (struct sockaddr *)&peer, &size);

	assert_true(fd >= 0);
	assert_int_equal(strncmp(text_of(&peer), from, strlen(from)), 0);
	close(fd);
}

/* The task gets a datagram from there, and answers. */
static void assert_answered(int at, const char *from)
{
	struct sockaddr_storage peer;
	socklen_t size = sizeof(peer);
	char byte;

	assert_int_equal(recvfrom(at, &byte, 1, 0, (struct sockaddr *)&peer, &size), 1);
	assert_int_equal(strncmp(text_of(&peer), from, strlen(from)), 0);
	assert_int_equal(sendto(at, &byte, 1, 0, (const struct sockaddr *)&peer, size), 1);
}

static void assert_tcp(const char *asked, const char *told, const char *from)
{
	const int fd = new_socket(asked, SOCK_STREAM);

	assert_int_equal(dial(fd, asked, WEB), 0);
	assert_accepted(from);
	assert_string_equal(peer_of(fd), told);
	close(fd);
}

static void assert_udp(const char *asked, const char *told)
{
	const int fd = new_socket(asked, SOCK_DGRAM);
	struct sockaddr_storage peer;
	socklen_t size = sizeof(peer);
	char byte = 'x';

	assert_int_equal(dial(fd, asked, DNS), 0);
	assert_string_equal(peer_of(fd), told);
	assert_int_equal(send(fd, &byte, 1, 0), 1);
	assert_answered(dns, NODE);
	assert_int_equal(recvfrom(fd, &byte, 1, 0, (struct sockaddr *)&peer, &size), 1);
	assert_string_equal(text_of(&peer), told);
	close(fd);
}

/* bpf/README.md: "programs of the node are led when they ask for". */
static void a_program_of_the_node_reaches_the_task_and_hears_whom_it_asked(void **state)
{
	static const char *const names[][2] = {
	    {"127.0.0.1", "127.0.0.1"},
	    {"127.9.8.7", "127.9.8.7"},
	    {"0.0.0.0", "127.0.0.1"}, /* what connect() makes of it */
	    {"192.0.2.10", "192.0.2.10"},
	    {"::1", "[::1]"},
	    {"::", "[::1]"},
	    {"::ffff:127.0.0.1", "[::ffff:127.0.0.1]"},
	    {"::ffff:192.0.2.10", "[::ffff:192.0.2.10]"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		char told[PEER_TEXT];

		snprintf(told, sizeof(told), "%s:%u", names[i][1], WEB);
		assert_tcp(names[i][0], told, SOURCE);
		snprintf(told, sizeof(told), "%s:%u", names[i][1], DNS);
		assert_udp(names[i][0], told);
	}
}

/* Its program may drop what does not come from whom it asked. */
static void unconnected_udp_hears_from_each_port_that_it_asked(void **state)
{
	const int fd = new_socket("127.0.0.1", SOCK_DGRAM);

	(void)state;
	for (int i = 0; i < 4; i++) {
		const uint16_t port = i % 2 ? TIME : DNS;
		struct sockaddr_storage to, from;
		const socklen_t size = address_of("127.0.0.1", port, &to);
		socklen_t got = sizeof(from);
		char byte = 'x', asked[PEER_TEXT];

		assert_int_equal(sendto(fd, &byte, 1, 0, (const struct sockaddr *)&to, size), 1);
		assert_answered(port == DNS ? dns : ntp, NODE);
		assert_int_equal(recvfrom(fd, &byte, 1, 0, (struct sockaddr *)&from, &got), 1);
		snprintf(asked, sizeof(asked), "127.0.0.1:%u", port);
		assert_string_equal(text_of(&from), asked);
	}
	close(fd);
}

/* Left alone, and so refused as where nobody listens. */
static void others_are_left_alone(void **state)
{
	const struct sockaddr_in loopback = {.sin_family = AF_INET, .sin_addr = ADDR(0x7f000001)};
	int fd = new_socket("127.0.0.1", SOCK_STREAM);

	(void)state;
	assert_int_equal(bind(fd, (const struct sockaddr *)&loopback, sizeof(loopback)), 0);
	assert_int_equal(dial(fd, "127.0.0.1", WEB), ECONNREFUSED);
	close(fd);
	fd = new_socket("127.0.0.1", SOCK_STREAM);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, "lo", 3), 0);
	assert_int_equal(dial(fd, "127.0.0.1", WEB), ECONNREFUSED);
	close(fd);
	assert_int_equal(try_dial(SOCK_STREAM, "127.0.0.1", WEB + 2), ECONNREFUSED);
	assert_int_equal(try_dial(SOCK_STREAM, "127.0.0.1", DNS), ECONNREFUSED); /* UDP's alone */
	/* ping connects to some port, which means nothing. */
	wire_shell("echo 0 0 >/proc/sys/net/ipv4/ping_group_range");
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, IPPROTO_ICMP);
	assert_int_equal(dial(fd, "127.0.0.1", WEB), 0);
	assert_string_equal(peer_of(fd), "127.0.0.1:8000");
	close(fd);
}

static struct lb_reason_counters counted(void)
{
	struct lb_reason_counters now;
	struct dp_view *view;

	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), 0);
	assert_int_equal(dp_view_reasons(view, &now, NULL), 0);
	dp_view_close(view);
	return now;
}

static void a_service_without_a_task_refuses_at_once(void **state)
{
	const struct lb_reason_counters before = counted();
	struct lb_reason_counters after;

	(void)state;
	assert_tcp("127.0.0.1", "127.0.0.1:8000", SOURCE);
	services[0].backend_count = services[1].backend_count = 0;
	apply();
	assert_int_equal(try_dial(SOCK_STREAM, "127.0.0.1", WEB), ECONNREFUSED);
	assert_int_equal(try_dial(SOCK_STREAM, "::1", WEB), ECONNREFUSED);
	assert_int_equal(try_dial(SOCK_STREAM, "192.0.2.10", WEB), ECONNREFUSED);
	after = counted();
	assert_int_equal(after.packets[LB_REASON_SOCKET_LED] - before.packets[LB_REASON_SOCKET_LED],
			 1);
	assert_int_equal(
	    after.packets[LB_REASON_SOCKET_REFUSED] - before.packets[LB_REASON_SOCKET_REFUSED], 3);
	services[0].backend_count = services[1].backend_count = 1;
	apply();
}

/* Its own loopback is its own. */
static void a_task_reaches_published_ports_at_the_nodes_addresses(void **state)
{
	(void)state;
	enter(IN_TASK);
	assert_tcp("192.0.2.10", "192.0.2.10:8000", "10.255.0.3"); /* here it is the task itself */
	assert_int_equal(try_dial(SOCK_STREAM, "127.0.0.1", WEB), ECONNREFUSED);
	enter(HERE);
}

/* -- virtual IPs: two tasks behind 10.20.0.100 on the network that the task is on ---------------- */
enum { VNI = 5000 };
#define ON_NETWORK(n) IP4(10, 20, 0, (n))

static struct in_addr members[2] = {{BE32(ON_NETWORK(1))}, {BE32(ON_NETWORK(2))}};
static struct dp_vip vip = {VNI, {BE32(ON_NETWORK(100))}, members, 2, 0, false};
static struct dp_endpoint endpoints[2] = {
    {VNI, {BE32(ON_NETWORK(1))}, {BE32(NODE_VTEP(1))}, NULL, {2, 0, 0, 0, 9, 1}, .task = NULL},
    {VNI, {BE32(ON_NETWORK(2))}, {BE32(NODE_VTEP(1))}, NULL, {2, 0, 0, 0, 9, 2}, .task = NULL},
};
static const struct dp_subnet subnet = {VNI, {BE32(ON_NETWORK(0))}, 24};
static const struct dp_space space = {"one", &subnet, 1};

enum { MEMBER_PORT = 81 };
static int member_listener;

/* The task that a connection to the virtual IP goes to: 1 or 2. The task has both addresses on its loopback. */
static int member_of_new_socket(void)
{
	const int fd = new_socket("127.0.0.1", SOCK_STREAM);
	struct sockaddr_in local = {0};
	socklen_t size = sizeof(local);
	int accepted;

	assert_int_equal(dial(fd, "10.20.0.100", MEMBER_PORT), 0);
	accepted = accept(member_listener, NULL, NULL);
	assert_int_equal(getsockname(accepted, (struct sockaddr *)&local, &size), 0);
	close(accepted);
	close(fd);
	return (int)(ntohl(local.sin_addr.s_addr) & 0xff);
}

static void set_vip(uint32_t first, uint32_t count, uint32_t affinity_s, bool by_source)
{
	vip = (struct dp_vip){VNI, vip.address, members + first, count, affinity_s, by_source};
	enter(HERE);
	apply();
	enter(IN_TASK);
}

static void check_sh_and_affinity(void)
{
	int member;

	set_vip(0, 2, 0, true);
	member = member_of_new_socket();
	for (int i = 0; i < 3; i++)
		assert_int_equal(member_of_new_socket(), member);
	/* The caller keeps its task when another one comes, and leaves it when it drains. */
	for (uint32_t only = 0; only < 2; only++) {
		set_vip(only, 1, 600, false);
		assert_int_equal(member_of_new_socket(), 1 + only);
		set_vip(0, 2, 600, false);
		for (int i = 0; i < 3; i++)
			assert_int_equal(member_of_new_socket(), 1 + only);
	}
	set_vip(0, 2, 0, false);
}

static void a_virtual_ip_leads_to_each_task_in_turn(void **state)
{
	const struct dp_overlay overlay = {endpoints, 2, &vip, 1, NULL, 0, &space, 1};
	const struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(MEMBER_PORT)};
	int first, one;

	(void)state;
	enter(IN_TASK);
	wire_shell("ip address add 10.20.0.1/32 dev lo; ip address add 10.20.0.2/24 dev lo");
	member_listener = new_socket("127.0.0.1", SOCK_STREAM);
	assert_int_equal(bind(member_listener, (const struct sockaddr *)&any, sizeof(any)), 0);
	assert_int_equal(listen(member_listener, 1), 0);
	mesh.overlay = &overlay;
	enter(HERE);
	apply();
	enter(IN_TASK);
	first = member_of_new_socket();
	assert_in_range(first, 1, 2);
	assert_int_equal(member_of_new_socket(), 3 - first);
	check_sh_and_affinity();
	enter(HERE);
	vip.member_count = 0;
	apply();
	enter(IN_TASK);
	assert_int_equal(try_dial(SOCK_STREAM, "10.20.0.100", 80), ECONNREFUSED);
	assert_int_equal(try_dial(SOCK_DGRAM, "10.20.0.100", 53), 0); /* its packets are translated, or refused */
	close(member_listener);
	enter(HERE);
	/* The node itself is on no such network. */
	one = new_socket("127.0.0.1", SOCK_DGRAM);
	assert_int_equal(dial(one, "10.20.0.100", 53), 0);
	close(one);
}

static int start(void **state)
{
	static char folder[] = "/tmp/fl-spaces-XXXXXX";
	struct dp_options o = options(DP_UPLINK_TC);
	char path[64];

	(void)state;
	make_task();
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/one", folder);
	close(open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
	enter(IN_TASK);
	assert_int_equal(mount("/proc/self/ns/net", path, NULL, MS_BIND, NULL), 0);
	enter(HERE);
	o.cgroup = "";
	o.namespaces = folder;
	open_node(o, NULL);
	apply();
	assert_string_equal(dp->no_sockets, "");
	return 0;
}

static int end(void **state)
{
	char path[64];

	snprintf(path, sizeof(path), "%s/one", dp->namespaces.folder);
	umount2(path, MNT_DETACH);
	unlink(path);
	rmdir(dp->namespaces.folder);
	return teardown(state);
}

static int tests(void)
{
	const struct CMUnitTest all[] = {
	    cmocka_unit_test(a_program_of_the_node_reaches_the_task_and_hears_whom_it_asked),
	    cmocka_unit_test(unconnected_udp_hears_from_each_port_that_it_asked),
	    cmocka_unit_test(others_are_left_alone),
	    cmocka_unit_test(a_service_without_a_task_refuses_at_once),
	    cmocka_unit_test(a_task_reaches_published_ports_at_the_nodes_addresses),
	    cmocka_unit_test(a_virtual_ip_leads_to_each_task_in_turn),
	};

	if (!wire_make() || !mount_groups())
		return 77;
	return cmocka_run_group_tests(all, start, end);
}

int main(void)
{
	const int status = in_a_group(tests);

	if (status == 77)
		printf("1..0 # SKIP bpf(), cgroup2 and network namespaces need root\n");
	return status;
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* UDP from real sockets of the node and of a task to the node's own published ports (lb_hairpin.h, hairpin.h). */
#include "tests/unit/bpf/socket_node.h"

enum { LONGEST = 60000 };

static char bytes[LONGEST + 1];

static void send_to(int fd, const char *name, uint16_t port, size_t length)
{
	struct sockaddr_storage to;
	const socklen_t size = address_of(name, port, &to);

	assert_int_equal(sendto(fd, bytes, length, 0, (struct sockaddr *)&to, size), length);
}

static void echo(int server, size_t length)
{
	struct sockaddr_storage peer;
	socklen_t size = sizeof(peer);

	assert_int_equal(recvfrom(server, bytes, sizeof(bytes), 0, (struct sockaddr *)&peer, &size), length);
	assert_int_equal(sendto(server, bytes, length, 0, (struct sockaddr *)&peer, size), length);
}

static void assert_reply(int fd, const char *name, uint16_t port, size_t length)
{
	struct sockaddr_storage from, asked;
	socklen_t size = sizeof(from);
	char text[PEER_TEXT];

	address_of(name, port, &asked);
	snprintf(text, sizeof(text), "%s", text_of(&asked));
	assert_int_equal(recvfrom(fd, bytes, sizeof(bytes), 0, (struct sockaddr *)&from, &size), length);
	assert_string_equal(text_of(&from), text);
}

static void assert_served(int fd, const char *name, uint16_t port, int server)
{
	send_to(fd, name, port, 1);
	echo(server, 1);
	assert_reply(fd, name, port, 1);
}

static int socket_in(int space, const char *name)
{
	int fd;

	enter(space);
	fd = new_socket(name, SOCK_DGRAM);
	enter(HERE);
	return fd;
}

static int bound(const char *name, uint16_t port, int type)
{
	struct sockaddr_storage at;
	const socklen_t size = address_of(name, port, &at);
	const int fd = new_socket(name, type);

	assert_int_equal(bind(fd, (struct sockaddr *)&at, size), 0);
	assert_int_equal(type == SOCK_STREAM ? listen(fd, 4) : 0, 0);
	return fd;
}

static const struct {
	int space;
	const char *name;
} clients[] = {{HERE, "127.0.0.1"},  {HERE, "::ffff:127.0.0.1"}, {HERE, "::1"},
	       {HERE, "192.0.2.10"}, {IN_TASK, "192.0.2.10"},    {IN_TASK, "::ffff:192.0.2.10"}};
enum { CLIENTS = sizeof(clients) / sizeof(clients[0]) };

/* Another target port plays the new task. */
static void a_connected_socket_outlives_its_backend(void **state)
{
	int fds[CLIENTS];

	(void)state;
	services[1].backend_count = 0;
	apply();
	for (int i = 0; i < CLIENTS; i++) {
		fds[i] = socket_in(clients[i].space, clients[i].name);
		assert_int_equal(dial(fds[i], clients[i].name, DNS), 0);
		assert_int_equal(send(fds[i], bytes, 1, 0), 1);
		assert_int_equal(recv(fds[i], bytes, 1, 0), -1);
		assert_int_equal(errno, ECONNREFUSED); /* by ICMP, as from a closed port */
	}
	services[1].backend_count = 1;
	for (int round = 0; round < 2; round++) {
		ports[1].target = round ? 53 : 123;
		apply();
		for (int i = 0; i < CLIENTS; i++) {
			assert_int_equal(send(fds[i], bytes, 1, 0), 1);
			echo(round ? dns : ntp, 1);
			assert_reply(fds[i], clients[i].name, DNS, 1);
		}
	}
	for (int i = 0; i < CLIENTS; i++)
		close(fds[i]);
}

static void each_of_many_peers_answers_from_its_own_address(void **state)
{
	enum { PEERS = 40 };
	const int fd = new_socket("127.0.0.1", SOCK_DGRAM);
	char names[PEERS][24] = {"192.0.2.10"};

	(void)state;
	for (int i = 1; i < PEERS; i++)
		snprintf(names[i], sizeof(names[i]), "127.0.1.%d", i);
	for (int i = 0; i < PEERS; i++)
		send_to(fd, names[i], DNS, 1);
	for (int i = 0; i < PEERS; i++) {
		echo(dns, 1);
		assert_reply(fd, names[i], DNS, 1);
	}
	close(fd);
}

static void a_socket_that_is_bound_to_loopback_is_served(void **state)
{
	const int fd = bound("127.0.0.1", 0, SOCK_DGRAM);

	(void)state;
	assert_served(fd, "127.0.0.1", DNS, dns);
	assert_served(fd, "192.0.2.10", DNS, dns);
	close(fd);
}

static void long_datagrams_pass_both_ways(void **state)
{
	static const size_t lengths[] = {1400, 1472, 3000, LONGEST};

	(void)state;
	for (int space = HERE; space <= IN_TASK; space++) {
		const char *name = space == HERE ? "127.0.0.1" : "192.0.2.10";
		const int fd = socket_in(space, name);

		for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
			send_to(fd, name, DNS, lengths[i]);
			echo(dns, lengths[i]);
			assert_reply(fd, name, DNS, lengths[i]);
		}
		close(fd);
	}
}

static void a_program_keeps_its_loopback_address(void **state)
{
	const int fd = new_socket("127.0.0.1", SOCK_DGRAM);
	int program;

	(void)state;
	assert_int_equal(dial(fd, "127.0.0.53", DNS), 0);
	assert_served(fd, "127.0.0.53", DNS, dns);
	program = bound("127.0.0.53", DNS, SOCK_DGRAM);
	assert_served(fd, "127.0.0.53", DNS, program);
	assert_int_equal(dial(fd, "127.0.0.1", DNS), 0);
	assert_served(fd, "127.0.0.1", DNS, dns);
	close(program);
	close(fd);
	for (int i = 0; i < 2; i++) {
		const char *name = i ? "::1" : "127.0.0.53";

		program = bound(name, WEB, SOCK_STREAM);
		assert_int_equal(try_dial(SOCK_STREAM, name, WEB), 0);
		assert_int_equal(close(accept(program, NULL, NULL)), 0);
		assert_int_equal(try_dial(SOCK_STREAM, "127.0.0.1", WEB), 0);
		assert_int_equal(close(accept(web, NULL, NULL)), 0);
		close(program);
	}
}

/* docker run -p 127.0.0.1:8001:53/udp; then beside another container's port at another address. */
static void a_port_is_published_at_loopback_alone(void **state)
{
	const struct dp_port before[2] = {ports[1], ports[2]};
	const int fd = new_socket("127.0.0.1", SOCK_DGRAM);

	(void)state;
	ports[1].at[ports[1].at_count++] = ADDR(0x7f000001);
	apply();
	assert_served(fd, "127.0.0.1", DNS, dns);
	assert_int_equal(dial(fd, "192.0.2.10", DNS), 0);
	assert_int_equal(send(fd, bytes, 1, 0), 1);
	assert_int_equal(recv(fd, bytes, 1, 0), -1);
	assert_int_equal(errno, ECONNREFUSED);
	ports[2].published = DNS;
	ports[2].at[ports[2].at_count++] = ADDR(NODE_ADDR(0));
	apply();
	assert_int_equal(dial(fd, "192.0.2.10", DNS), 0);
	assert_served(fd, "192.0.2.10", DNS, ntp);
	assert_int_equal(dial(fd, "127.0.0.1", DNS), 0);
	assert_served(fd, "127.0.0.1", DNS, dns);
	close(fd);
	memcpy(&ports[1], before, sizeof(before));
	apply();
}

static void the_node_and_its_tasks_are_under_no_access_rule(void **state)
{
	static const struct access_range others = {IP4(203, 0, 113, 0), IP4(203, 0, 113, 255)};

	(void)state;
	services[1].allowed = &others;
	services[1].allowed_count = 1;
	apply();
	for (int i = 0; i < CLIENTS; i++) {
		const int fd = socket_in(clients[i].space, clients[i].name);

		assert_int_equal(dial(fd, clients[i].name, DNS), 0);
		assert_int_equal(send(fd, bytes, 3000, 0), 3000);
		echo(dns, 3000);
		close(fd);
	}
	services[1].allowed_count = 0;
	apply();
}

static void an_mptcp_socket_hears_the_address_that_it_asked(void **state)
{
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_MPTCP);

	(void)state;
	if (fd < 0)
		skip();
	assert_int_equal(dial(fd, "127.0.0.7", WEB), 0);
	assert_string_equal(peer_of(fd), "127.0.0.7:8000");
	close(accept(web, NULL, NULL));
	close(fd);
}

static void a_new_daemon_keeps_the_clients(void **state)
{
	const int fd = new_socket("127.0.0.1", SOCK_DGRAM);
	struct dp_options o = options(DP_UPLINK_TC);

	(void)state;
	send_to(fd, "192.0.2.10", DNS, 1);
	dataplane_xdp.close(dp);
	o.cgroup = "";
	open_node(o, NULL);
	apply();
	echo(dns, 1);
	assert_reply(fd, "192.0.2.10", DNS, 1);
	close(fd);
}

static void without_udp_ports_loopback_has_no_filter(void **state)
{
	(void)state;
	assert_non_null(strstr(said("tc filter show dev lo ingress"), "fl_loopback"));
	mesh.service_count = 1;
	apply();
	assert_string_equal(said("tc filter show dev lo ingress"), "");
	assert_non_null(strstr(said("ip route show table local"), "unreachable 0.241.0.0/16"));
	hairpin_remove();
	assert_null(strstr(said("ip route show table local"), "0.241."));
}

static int start(void **state)
{
	struct dp_options o = options(DP_UPLINK_TC);

	(void)state;
	make_task();
	wire_shell("echo 0 >/proc/sys/net/ipv6/conf/lo/disable_ipv6");
	wire_shell("echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter");
	o.cgroup = "";
	open_node(o, NULL);
	apply();
	return 0;
}

static int tests(void)
{
	const struct CMUnitTest all[] = {
	    cmocka_unit_test(a_connected_socket_outlives_its_backend),
	    cmocka_unit_test(each_of_many_peers_answers_from_its_own_address),
	    cmocka_unit_test(a_socket_that_is_bound_to_loopback_is_served),
	    cmocka_unit_test(long_datagrams_pass_both_ways),
	    cmocka_unit_test(a_program_keeps_its_loopback_address),
	    cmocka_unit_test(a_port_is_published_at_loopback_alone),
	    cmocka_unit_test(the_node_and_its_tasks_are_under_no_access_rule),
	    cmocka_unit_test(an_mptcp_socket_hears_the_address_that_it_asked),
	    cmocka_unit_test(a_new_daemon_keeps_the_clients),
	    cmocka_unit_test(without_udp_ports_loopback_has_no_filter),
	};

	if (!wire_make() || !mount_groups())
		return 77;
	return cmocka_run_group_tests(all, start, teardown);
}

int main(void)
{
	const int status = in_a_group(tests);

	if (status == 77)
		printf("1..0 # SKIP bpf(), cgroup2 and network namespaces need root\n");
	return status;
}

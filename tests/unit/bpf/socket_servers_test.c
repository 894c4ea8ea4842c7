/* SPDX-License-Identifier: BSD-2-Clause */
/* Sockets of the node that connect to a service with servers (lb_dial_server.h). The task's namespace plays a server. */
#include "tests/unit/bpf/socket_node.h"

#include <poll.h>

enum { SOCKETS = 300, FIRST = 9000 };

static struct director_server servers[3];

/* Three servers at one address, which their ports tell apart. */
static void publish(uint8_t scheduler)
{
	for (uint16_t i = 0; i < 3; i++)
		servers[i] = (struct director_server){
		    .addr_be = BE32(TASK), .port_be = htons(FIRST + i), .weight = 1, .state = LB_SERVER_ACTIVE};
	for (int i = 0; i < 2; i++)
		services[i] = (struct dp_service){.name = i ? "udp" : "tcp",
						  .ports = &ports[i],
						  .port_count = 1,
						  .servers = servers,
						  .server_count = 3,
						  .balancing.scheduler = scheduler};
	mesh.service_count = 2;
	apply();
}

static int listeners[2][3]; /* TCP, UDP */

/* The server whose listener is readable. */
static int readable(bool udp)
{
	struct pollfd fds[3];

	for (int i = 0; i < 3; i++)
		fds[i] = (struct pollfd){.fd = listeners[udp][i], .events = POLLIN};
	assert_int_equal(poll(fds, 3, 10000), 1);
	return fds[0].revents ? 0 : fds[1].revents ? 1 : 2;
}

static int connect_once(const char *name, const char *told)
{
	const int fd = new_socket(name, SOCK_STREAM);
	int server;

	assert_int_equal(dial(fd, name, WEB), 0);
	assert_string_equal(peer_of(fd), told);
	server = readable(false);
	close(accept(listeners[0][server], NULL, NULL));
	close(fd);
	return server;
}

static int next_server(void)
{
	return connect_once("127.0.0.1", "127.0.0.1:8000");
}

static void sockets_take_the_schedulers_turns(void **state)
{
	(void)state;
	publish(BALANCING_RR);
	assert_int_equal(next_server(), 2);
	assert_int_equal(connect_once("192.0.2.10", "192.0.2.10:8000"), 1);
	assert_int_equal(connect_once("::1", "[::1]:8000"), 0);
	servers[2].state = LB_SERVER_FAILED;
	servers[1].state = LB_SERVER_DRAIN;
	apply();
	assert_int_equal(next_server(), 0);
	assert_int_equal(next_server(), 0);
	servers[0].state = LB_SERVER_DOWN;
	apply();
	assert_int_equal(try_dial(SOCK_STREAM, "127.0.0.1", WEB), ECONNREFUSED);
}

/* A count outside these bounds is more than six standard deviations away. */
static void sockets_are_spread_by_weight(void **state)
{
	static const uint8_t schedulers[] = {BALANCING_MH, BALANCING_WLC};

	(void)state;
	for (size_t s = 0; s < 2; s++) {
		int counts[3] = {0};

		publish(schedulers[s]);
		servers[0].weight = 4;
		servers[1].state = LB_SERVER_FAILED;
		apply();
		for (int i = 0; i < SOCKETS; i++)
			counts[next_server()]++;
		assert_int_equal(counts[1], 0);
		assert_in_range(counts[2], 15, 105);
	}
}

static void affinity_binds_the_node(void **state)
{
	int first;

	(void)state;
	publish(BALANCING_RR);
	services[0].balancing.affinity_s = 60;
	services[0].balancing.affinity_prefix = 32;
	apply();
	first = next_server();
	for (int i = 0; i < 4; i++)
		assert_int_equal(next_server(), first);
}

static void an_unconnected_udp_socket_keeps_its_server(void **state)
{
	const int fd = new_socket("127.0.0.1", SOCK_DGRAM);
	struct sockaddr_storage to, from;
	const socklen_t length = address_of("127.0.0.1", DNS, &to);
	int first = -1;

	(void)state;
	publish(BALANCING_RR);
	for (int i = 0; i < 4; i++) {
		socklen_t size = sizeof(from);
		char byte = 'x';

		assert_int_equal(sendto(fd, &byte, 1, 0, (struct sockaddr *)&to, length), 1);
		first = i ? first : readable(true);
		assert_int_equal(readable(true), first);
		assert_int_equal(recvfrom(listeners[1][first], &byte, 1, 0, (struct sockaddr *)&from, &size), 1);
		assert_int_equal(sendto(listeners[1][first], &byte, 1, 0, (struct sockaddr *)&from, size), 1);
		assert_int_equal(recvfrom(fd, &byte, 1, 0, (struct sockaddr *)&from, &size), 1);
		assert_string_equal(text_of(&from), "127.0.0.1:8001");
	}
	close(fd);
}

/* Returns the server that has answered. */
static int ask(int fd)
{
	struct sockaddr_storage from;
	socklen_t size = sizeof(from);
	char byte = 'x';
	int server;

	assert_int_equal(send(fd, &byte, 1, 0), 1);
	server = readable(true);
	assert_int_equal(recvfrom(listeners[1][server], &byte, 1, 0, (struct sockaddr *)&from, &size), 1);
	assert_int_equal(sendto(listeners[1][server], &byte, 1, 0, (struct sockaddr *)&from, size), 1);
	assert_int_equal(recv(fd, &byte, 1, 0), 1);
	return server;
}

static void a_connected_udp_socket_leaves_a_failed_server(void **state)
{
	(void)state;
	for (uint8_t forward = LB_FORWARD_FULLNAT; forward <= (uint8_t)LB_FORWARD_GUE; forward++) {
		const char *name = forward % 2 ? "127.0.0.1" : "192.0.2.10";
		const int fd = new_socket(name, SOCK_DGRAM);
		int first;

		publish(BALANCING_RR);
		for (int i = 0; i < 3 && forward != LB_FORWARD_LOCAL; i++)
			servers[i].forward = forward;
		apply();
		assert_int_equal(dial(fd, name, DNS), 0);
		first = ask(fd);
		servers[first].state = LB_SERVER_FAILED;
		apply();
		assert_int_not_equal(ask(fd), first);
		close(fd);
	}
}

static void udp_reaches_a_server_on_the_node(void **state)
{
	const int remote = listeners[1][0];

	(void)state;
	publish(BALANCING_RR);
	servers[0].addr_be = BE32(NODE_ADDR(0));
	servers[0].forward = LB_FORWARD_LOCAL;
	services[1].server_count = 1;
	apply();
	listeners[1][0] = listen_in_task(SOCK_DGRAM, FIRST);
	for (int i = 0; i < 2; i++) {
		const char *name = i ? "127.0.0.1" : "192.0.2.10";
		const int fd = new_socket(name, SOCK_DGRAM);

		assert_int_equal(dial(fd, name, DNS), 0);
		assert_int_equal(ask(fd), 0);
		close(fd);
	}
	close(listeners[1][0]);
	listeners[1][0] = remote;
}

static void a_local_server_at_the_published_port_is_not_balanced(void **state)
{
	int listener;

	(void)state;
	publish(BALANCING_RR);
	servers[2] = (struct director_server){.addr_be = BE32(NODE_ADDR(0)),
					      .port_be = htons(WEB),
					      .weight = 1,
					      .forward = LB_FORWARD_LOCAL,
					      .state = LB_SERVER_FAILED};
	apply();
	assert_int_equal(try_dial(SOCK_STREAM, "192.0.2.10", WEB), ECONNREFUSED);
	assert_int_equal(try_dial(SOCK_STREAM, "127.0.0.1", WEB), ECONNREFUSED);
	listener = listen_in_task(SOCK_STREAM, WEB);
	assert_int_equal(try_dial(SOCK_STREAM, "192.0.2.10", WEB), 0);
	assert_int_equal(poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, 10000), 1);
	close(listener);
}

static int start(void **state)
{
	struct dp_options o = options(DP_UPLINK_TC);

	(void)state;
	make_task();
	enter(IN_TASK);
	for (uint16_t i = 0; i < 6; i++)
		listeners[i / 3][i % 3] = listen_in_task(i / 3 ? SOCK_DGRAM : SOCK_STREAM, FIRST + i % 3);
	enter(HERE);
	wire_shell("ip address add 10.255.0.254/32 dev task3"); /* an interface with an address gets the replies translated */
	o.cgroup = "";
	o.servers = true;
	open_node(o, NULL);
	assert_string_equal(dp->no_sockets, "");
	return 0;
}

static int tests(void)
{
	const struct CMUnitTest all[] = {
	    cmocka_unit_test(sockets_take_the_schedulers_turns),
	    cmocka_unit_test(sockets_are_spread_by_weight),
	    cmocka_unit_test(affinity_binds_the_node),
	    cmocka_unit_test(an_unconnected_udp_socket_keeps_its_server),
	    cmocka_unit_test(a_connected_udp_socket_leaves_a_failed_server),
	    cmocka_unit_test(udp_reaches_a_server_on_the_node),
	    cmocka_unit_test(a_local_server_at_the_published_port_is_not_balanced),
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

/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A task's network as the kernel has it, and connections through it.
 *
 *	node                               task t1
 *	lo 192.0.2.1, fl<t1>0 ------------ eth0 10.0.0.5/24, default via 10.0.0.1
 *	              fl<t1>1 ------------ eth1 10.0.1.3/24
 */
#include "agent/network/network.h"

#include "tests/unit/shell.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/alone.h"

#define FOLDER  "/run/netns"
#define IN_TASK "nsenter --net=" FOLDER "/t1 "

static struct error error;
static struct network_plan plan;

static struct in_addr at(unsigned int c, unsigned int d)
{
	return (struct in_addr){htonl(10U << 24 | c << 8 | d)};
}

static int set_up(void **state)
{
	(void)state;
	plan = (struct network_plan){.task_id = "t1", .link_count = 2};
	plan.links[0] = (struct network_link){.address = at(0, 5),
					      .gateway = at(0, 1),
					      .prefix = 24,
					      .mtu = 1400,
					      .mac = {2, 0x42, 10, 0, 0, 5},
					      .subnets = {{at(0, 5), 24}},
					      .subnet_count = 1};
	plan.links[1] = (struct network_link){.address = at(1, 3),
					      .gateway = at(1, 1),
					      .prefix = 24,
					      .mtu = 1450,
					      .mac = {2, 0x42, 10, 0, 1, 3},
					      .subnets = {{at(1, 3), 24}, {at(2, 77), 25}},
					      .subnet_count = 2};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	assert_int_equal(network_remove(FOLDER, "t1"), 0);
	/* The kernel takes a namespace's links away some time after it. */
	shell("timeout 20 sh -c 'while ip link | grep -q flt1; do sleep 0.01; done'");
	return 0;
}

static void make(void)
{
	assert_int_equal(network_make(FOLDER, &plan, &error), 0);
}

static void links_addresses_and_routes(void **state)
{
	(void)state;
	make();
	assert_shows("ip link show flt10", "mtu 1400");
	assert_shows("ip link show flt11", "mtu 1450");
	assert_shows("ip route", "10.0.0.5 dev flt10");
	assert_shows("ip neighbour show dev flt11", "10.0.1.3 lladdr 02:42:0a:00:01:03 PERMANENT");
	assert_shows("cat /proc/sys/net/ipv4/conf/flt10/forwarding", "1");
	assert_shows("cat /proc/sys/net/ipv6/conf/flt10/disable_ipv6", "1");
	assert_shows(IN_TASK "ip address show eth0", "inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0");
	assert_shows(IN_TASK "ip address show eth0", "link/ether 02:42:0a:00:00:05");
	assert_shows(IN_TASK "ip address show eth0", "mtu 1400");
	assert_shows(IN_TASK "ip route", "default via 10.0.0.1 dev eth0");
	/* By the gateway, because no wire joins a network's tasks. */
	assert_shows(IN_TASK "ip route get 10.0.1.9", "via 10.0.1.1 dev eth1");
	assert_shows(IN_TASK "ip route get 10.0.2.9", "via 10.0.1.1 dev eth1");
	assert_shows(IN_TASK "ip route", "10.0.1.0/24 dev eth1 proto kernel scope link src 10.0.1.3");
	assert_shows(IN_TASK "ip route", "10.0.2.0/25 dev eth1");
	assert_shows(IN_TASK "ip route | grep -c via", "1");
	assert_shows(IN_TASK "ip neighbour",
		     "10.0.0.1 dev eth0 lladdr 02:c2:0a:00:00:05 PERMANENT");
	assert_shows(IN_TASK "cat /proc/sys/net/ipv4/tcp_timestamps", "1");
	assert_shows(IN_TASK "ip link show lo", "UP");
	/* What XDP redirects there is received only then. */
	assert_shows(IN_TASK "ethtool -k eth0", "generic-receive-offload: on");
	assert_shows(IN_TASK "ethtool -k eth1", "generic-receive-offload: on");
	assert_int_equal(network_remove(FOLDER, "t1"), 0);
	assert_int_equal(access(FOLDER "/t1", F_OK), -1);
	assert_int_equal(network_remove(FOLDER, "t1"), 0);
}

/* Its gateway is one that nobody has: it is fixed. */
static void without_a_gateway(void **state)
{
	(void)state;
	plan.link_count = 1;
	plan.links[0].gateway.s_addr = 0;
	make();
	assert_shows(IN_TASK "ip route", "10.0.0.0/24 dev eth0");
	assert_hides(IN_TASK "ip route", "default");
}

static void no_links(void **state)
{
	(void)state;
	plan.link_count = 0;
	make();
	assert_shows(IN_TASK "ip -o link | wc -l", "1");
	assert_shows(IN_TASK "ip link", "lo: <LOOPBACK,UP");
	assert_hides("ip link", "flt1");
}

/* Of an attempt that was cut short. */
static void an_interface_that_is_there(void **state)
{
	(void)state;
	shell("ip link add flt10 type bridge");
	make();
	assert_shows("ip -d link show flt10", "veth");
	assert_int_equal(network_make(FOLDER, &plan, &error), -EEXIST);
	assert_string_equal(error.message, "cannot make the task's network: File exists");
}

static void nothing_stays_of_a_failure(void **state)
{
	(void)state;
	plan.links[1].mtu = 1; /* less than any link may have */
	assert_int_equal(network_make(FOLDER, &plan, &error), -EINVAL);
	assert_int_equal(access(FOLDER "/t1", F_OK), -1);
	assert_true(network_make("/nowhere", &plan, &error) < 0);
}

/* -- connections ---------------------------------------------------------------------------------- */
static int node_listener(struct sockaddr_in *address)
{
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t size = sizeof(*address);

	*address =
	    (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(0xc0000201)};
	assert_int_equal(bind(fd, (struct sockaddr *)address, size), 0);
	assert_int_equal(listen(fd, 1), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)address, &size), 0);
	return fd;
}

/* From the task's namespace. */
static int connect_from_task(const struct sockaddr_in *address)
{
	const int home = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	const int task = open(FOLDER "/t1", O_RDONLY | O_CLOEXEC);
	int fd;

	assert_int_equal(setns(task, CLONE_NEWNET), 0);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(setns(home, CLONE_NEWNET), 0);
	close(home);
	close(task);
	assert_int_equal(connect(fd, (const struct sockaddr *)address, sizeof(*address)), 0);
	return fd;
}

static void until_its_clients_have_all(void **state)
{
	static char bytes[64 << 10];
	struct sockaddr_in address;
	int listener, server, client;
	bool is = true;

	(void)state;
	make();
	listener = node_listener(&address);
	server = connect_from_task(&address); /* the task's end */
	client = accept(listener, NULL, NULL);
	assert_true(client >= 0);
	assert_false(network_is_sending(FOLDER, "t1")); /* it is open */
	while (send(server, bytes, sizeof(bytes), MSG_DONTWAIT) > 0)
		;
	close(server);
	assert_true(network_is_sending(FOLDER, "t1"));
	assert_false(network_is_sending(FOLDER, "t2"));
	while (read(client, bytes, sizeof(bytes)) > 0)
		;
	for (int i = 0; i < 1000 && is; i++) { /* until the last acknowledgement is there */
		is = network_is_sending(FOLDER, "t1");
		usleep(is ? 1000 : 0);
	}
	assert_false(is);
	close(client);
	close(listener);
}

static void assert_translates(void)
{
	struct sockaddr_in address, peer;
	socklen_t size = sizeof(peer);
	const int listener = node_listener(&address), server = connect_from_task(&address);
	const int client = accept(listener, (struct sockaddr *)&peer, &size);
	bool translated;

	assert_int_equal(peer.sin_addr.s_addr, plan.links[0].node_address.s_addr);
	assert_int_equal(network_node_address("t1", 1, &translated).s_addr, plan.links[1].node_address.s_addr);
	assert_true(translated);
	assert_hides("ip route", "10.0.");
	assert_shows(IN_TASK "ip route get 10.0.1.9 from 10.0.0.5", "dev eth0");
	assert_shows(IN_TASK "ip route get 10.0.1.9", "dev eth1");
	assert_int_equal(setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)), 0);
	close(server);
	close(client);
	close(listener);
}

static void node_local_addresses(void **state)
{
	(void)state;
	plan.publishes = true;
	for (unsigned int i = 0; i < plan.link_count; i++)
		plan.links[i].node_address = network_choose_node_address();
	make();
	assert_translates();
}

static void links_of_an_older_release(void **state)
{
	bool translated;

	(void)state;
	plan.publishes = true;
	make();
	for (unsigned int i = 0; i < plan.link_count; i++) {
		plan.links[i].node_address = network_node_address("t1", i, &translated);
		assert_false(translated);
	}
	for (int again = 0; again < 2; again++) {
		assert_int_equal(network_translate(FOLDER, &plan), 0);
		assert_translates();
	}
}

/* -- names and uplinks ------------------------------------------------------------------------------ */
static void names_of_interfaces(void **state)
{
	char name[IF_NAMESIZE];

	(void)state;
	network_interface("abcdefghijklmnop", 3, name);
	assert_string_equal(name, "flabcdefghijkl3");
	assert_true(network_is_interface(name));
	assert_false(network_is_interface("fl0"));
	assert_false(network_is_interface("enabcdefghijkl3"));
}

/* The tunnel's headers take 50 bytes of 1500. */
static void what_an_uplink_leaves(void **state)
{
	char name[IF_NAMESIZE] = "";

	(void)state;
	shell("ip link add up0 mtu 9000 type bridge && ip address add 192.0.2.7/24 dev up0");
	assert_int_equal(network_mtu("up0"), 8950);
	assert_int_equal(network_mtu("nothing"), 1450);
	assert_int_equal(network_mtu(NULL), 1450);
	shell("ip link set up0 mtu 626");
	assert_int_equal(network_mtu("up0"), 576);
	shell("ip link set up0 mtu 625");
	assert_int_equal(network_mtu("up0"), 1450);
	assert_int_equal(network_uplink((struct in_addr){htonl(0xc0000207)}, name), 0);
	assert_string_equal(name, "up0");
	assert_int_equal(network_uplink((struct in_addr){htonl(0xc0000208)}, name), -ENODEV);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(links_addresses_and_routes),
	    CASE(without_a_gateway),
	    CASE(no_links),
	    CASE(an_interface_that_is_there),
	    CASE(nothing_stays_of_a_failure),
	    CASE(until_its_clients_have_all),
	    CASE(node_local_addresses),
	    CASE(links_of_an_older_release),
	    cmocka_unit_test(names_of_interfaces),
	    cmocka_unit_test(what_an_uplink_leaves),
	};

	alone_enter();
	if (mkdir(FOLDER, 0700) ||
	    system("ip link set lo up && ip address add 192.0.2.1/32 dev lo"))
		return 1;
	return cmocka_run_group_tests_name("network", tests, NULL, NULL);
}

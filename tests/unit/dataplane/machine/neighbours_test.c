/* SPDX-License-Identifier: BSD-2-Clause */
/* Where other nodes are from here, as the kernel says. On the links of wire.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>

#include "dataplane/machine/neighbours.h"
#include "tests/unit/bpf/wire.h"

#define ADDR(a) ((struct in_addr){BE32(a)})

static struct neighbours *n;

static int resolve(uint32_t address, uint8_t mac[6], uint32_t *mtu, struct in_addr *hop)
{
	memset(mac, 0, 6);
	return neighbours_resolve(n, ADDR(address), if_nametoindex("up0"), mac, mtu, hop);
}

static void test_resolve(void **state)
{
	static const uint8_t node1[6] = {2, 0, 0, 0, 1, 1};
	struct in_addr hop = {0};
	uint32_t mtu = 7;
	uint8_t mac[6];

	(void)state;
	assert_int_equal(resolve(NODE_VTEP(1), mac, &mtu, &hop), 0);
	assert_memory_equal(mac, node1, 6);
	assert_int_equal(mtu, 0);
	assert_int_equal(hop.s_addr, BE32(NODE_VTEP(1)));
	/* By the gateway, over a route that carries less. */
	wire_shell("ip route add 203.0.113.0/24 via 192.0.2.1 mtu 1300");
	assert_int_equal(resolve(CLIENT, mac, &mtu, &hop), 0);
	assert_memory_equal(mac, packet_mac_router, 6);
	assert_int_equal(mtu, 1300);
	assert_int_equal(hop.s_addr, BE32(IP4(192, 0, 2, 1)));
	wire_shell("ip route del 203.0.113.0/24");
	assert_int_equal(resolve(CLIENT, mac, NULL, NULL), 0);
	/* By another interface. */
	assert_int_equal(resolve(IP4(192, 168, 7, 1), mac, &mtu, &hop), -EHOSTUNREACH);
	assert_int_equal(hop.s_addr, BE32(IP4(192, 0, 2, 1)));
	wire_silent();
}

/* What the administrator has set stays, and is not asked for. */
static void test_permanent(void **state)
{
	uint8_t mac[6];

	(void)state;
	for (int i = 0; i < 3; i++)
		assert_int_equal(resolve(NODE_VTEP(1), mac, NULL, NULL), 0);
	wire_shell("ip neighbour show 10.9.0.11 dev up0 | grep -q PERMANENT");
	wire_silent();
}

/* Not known yet: the kernel asks, and hears. */
static void test_unknown(void **state)
{
	static const uint8_t there[6] = {2, 0, 0, 0, 1, 2};
	struct in_addr hop = {7};
	struct packet p;
	uint8_t mac[6];

	(void)state;
	neighbours_heard(n, NULL);
	assert_int_equal(resolve(NODE_VTEP(2), mac, NULL, &hop), -ENOENT);
	assert_int_equal(hop.s_addr, 7);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(get16(packet_at(&p, 12)), 0x0806);
	assert_int_equal(get32(packet_at(&p, 38)), NODE_VTEP(2));
	packet_arp(&p, there, NODE_VTEP(2), NODE_VTEP(0));
	packet_at(&p, 21)[0] = 2; /* RFC 826: the reply, to who asked */
	memcpy(packet_at(&p, 0), packet_mac_node, 6);
	memcpy(packet_at(&p, 32), packet_mac_node, 6);
	wire_send(OUTSIDE, &p, NULL);
	for (int i = 0; i < 100 && resolve(NODE_VTEP(2), mac, NULL, &hop); i++)
		poll(NULL, 0, 10);
	assert_memory_equal(mac, there, 6);
	assert_int_equal(hop.s_addr, BE32(NODE_VTEP(2)));
	wire_forget();
}

static bool heard(const char *command, bool *addresses)
{
	struct pollfd ready = {.fd = neighbours_fd(n), .events = POLLIN};

	while (neighbours_heard(n, NULL))
		;
	assert_int_equal(poll(&ready, 1, 0), 0);
	*addresses = false;
	wire_shell(command);
	poll(&ready, 1, 100);
	return neighbours_heard(n, addresses);
}

static void test_news(void **state)
{
	bool addresses;

	(void)state;
	assert_false(heard("true", &addresses));
	assert_true(heard("ip address add 192.0.2.50/24 dev up0", &addresses) && addresses);
	assert_true(heard("ip address del 192.0.2.50/24 dev up0", &addresses) && addresses);
	assert_true(
	    heard("ip neighbour add 192.0.2.51 lladdr 02:00:00:00:00:51 dev up0", &addresses));
	assert_false(addresses);
	assert_true(heard("ip route add 203.0.113.0/24 via 192.0.2.1", &addresses) && !addresses);
	/* Last: the kernel goes on telling of a link for up to a second. */
	assert_true(heard("ip link set lan0 down", &addresses) && addresses);
	wire_shell("ip link set lan0 up");
}

/* Nothing else leaves by the link from that address, and nobody else is there. */
static void test_source(void **state)
{
	const uint32_t task1 = if_nametoindex("task1");

	(void)state;
	for (int i = 0; i < 2; i++)
		assert_int_equal(neighbours_set_source(n, ADDR(IP4(169, 254, 255, 42)), task1), 0);
	wire_shell("ip -4 -o address show dev task1 | grep 'inet 169.254.255.42/32 scope link'");
	assert_int_equal(neighbours_set_source(n, ADDR(IP4(169, 254, 255, 42)), 9999), -ENODEV);
}

static int setup(void **state)
{
	(void)state;
	n = neighbours_open();
	return n ? 0 : -1;
}

static int teardown(void **state)
{
	(void)state;
	neighbours_close(n);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_resolve), cmocka_unit_test(test_permanent),
	    cmocka_unit_test(test_unknown), cmocka_unit_test(test_news),
	    cmocka_unit_test(test_source),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, setup, teardown);
}

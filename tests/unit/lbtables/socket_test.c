/* SPDX-License-Identifier: BSD-2-Clause */
/* Whom a socket of the node, or of one of its tasks, gets for a published port. */
#include "tests/unit/lbtables/golden.h"

#include "lbtables/frontend/lb_socket.h"

#define LOOPBACK IP4(127, 0, 0, 1)
enum { SOCKETS = 2000 };

static struct node a;

static int start(void **state)
{
	(void)state;
	node_start(&a, 0, 16);
	return 0;
}
static int stop(void **state)
{
	(void)state;
	node_stop(&a);
	return 0;
}

static struct lb_dial dial(uint32_t addr, uint16_t port)
{
	return (struct lb_dial){.socket = 7,
				.addr_be = BE32(addr),
				.port_be = BE16(port),
				.udp = port == DNS,
				.home = true};
}

static void assert_peer(const struct lb_dial *d, uint32_t addr, uint16_t port)
{
	struct lb_peer peer = {0};

	assert_int_equal(lb_dial(&a.env, d, &peer), LB_DIAL_CONNECT);
	assert_int_equal(peer.addr_be, BE32(addr));
	assert_int_equal(peer.port_be, BE16(port));
}
static void assert_dialled(const struct lb_dial *d, enum lb_dialled wanted)
{
	struct lb_peer peer = {.addr_be = 1, .port_be = 2};

	assert_int_equal(lb_dial(&a.env, d, &peer), wanted);
}

/* UDP gets no backend here: it keeps its address, or gets a stand-in for it. */
static void assert_udp_peer(const struct lb_dial *d, uint32_t addr)
{
	struct lb_peer peer = {0};

	assert_int_equal(lb_dial(&a.env, d, &peer), LB_DIAL_CONNECT);
	assert_int_equal(peer.port_be, d->port_be);
	if (lb_is_stand_in(peer.addr_be))
		peer.addr_be = a.tables.vias[lb_stand_in_via(peer.addr_be)].addr_be;
	assert_int_equal(peer.addr_be, BE32(addr));
}

/* -p 127.0.0.1:80:80, and a list that keeps everybody out: rules are not about the node's own. */
static void published_at_one_address(void **state)
{
	static const struct lb_access rows[] = {
	    {BE32(LOOPBACK), 1},
	    {0, LB_ACCESS_SERVICE | LB_ACCESS_DROP},
	    {0, 1},
	    {0, LB_ACCESS_ELSEWHERE},
	};
	const uint32_t here[] = {LOOPBACK, 0}, elsewhere[] = {IP4(127, 0, 0, 2), NODE_ADDR(0), VIP};

	(void)state;
	node_ring1(&a, 1, 0, BACKEND(0, 2));
	publish(&a, 1, 0);
	memcpy(&a.tables.access[LB_ACCESS_UNIT], rows, sizeof(rows));
	a.tables.ports[WEB].access = 1;
	for (size_t i = 0; i < sizeof(here) / sizeof(here[0]); i++) {
		const struct lb_dial web = dial(here[i], WEB);

		assert_dialled(&web, LB_DIAL_CONNECT);
	}
	for (size_t i = 0; i < sizeof(elsewhere) / sizeof(elsewhere[0]); i++) {
		const struct lb_dial web = dial(elsewhere[i], WEB);

		assert_dialled(&web, LB_DIAL_LEAVE);
	}
}

static void addresses_of_the_node(void **state)
{
	const uint32_t own[] = {LOOPBACK, IP4(127, 9, 8, 7), 0, NODE_ADDR(0), VIP, NODE_VTEP(0)};
	const uint32_t other[] = {NODE_ADDR(1), NODE_VTEP(1), TASK_ADDR(0, 1), CLIENT,
				  IP4(126, 0, 0, 1)};

	(void)state;
	node_ring1(&a, 1, 0, BACKEND(0, 2));
	publish(&a, 1, 0);
	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
		struct lb_dial web = dial(own[i], WEB), dns = dial(own[i], DNS);

		assert_peer(&web, TASK_ADDR(0, 2), WEB_TARGET);
		assert_udp_peer(&dns, own[i] ? own[i] : LOOPBACK);
		web.home = false; /* a task's own loopback is the task's */
		if (i < 3)
			assert_dialled(&web, LB_DIAL_LEAVE);
		else
			assert_peer(&web, TASK_ADDR(0, 2), WEB_TARGET);
	}
	for (size_t i = 0; i < sizeof(other) / sizeof(other[0]); i++) {
		const struct lb_dial web = dial(other[i], WEB);

		assert_dialled(&web, LB_DIAL_LEAVE);
	}
}

static void ports_that_are_not_published(void **state)
{
	struct lb_dial d = dial(LOOPBACK, WEB + 1);

	(void)state;
	node_ring1(&a, 1, 0, BACKEND(0, 2));
	publish(&a, 1, 0);
	assert_dialled(&d, LB_DIAL_LEAVE);
	d = dial(LOOPBACK, WEB);
	d.udp = true; /* of TCP alone */
	assert_dialled(&d, LB_DIAL_LEAVE);
}

/* That node takes the connection in as it does a client's. */
static void task_of_another_node(void **state)
{
	const struct lb_dial d = dial(LOOPBACK, WEB);

	(void)state;
	node_ring1(&a, 1, 0, BACKEND(2, 3));
	publish(&a, 1, 0);
	assert_peer(&d, NODE_VTEP(2), WEB);
	node_backend_kind(&a, BACKEND(2, 3), LB_BACKEND_UNRESOLVED); /* the kernel finds it */
	assert_peer(&d, NODE_VTEP(2), WEB);
	node_backend_kind(&a, BACKEND(2, 3), LB_BACKEND_DOWN);
	assert_dialled(&d, LB_DIAL_REFUSE);
}

static void nobody_is_there(void **state)
{
	const struct lb_dial d = dial(NODE_ADDR(0), WEB);

	(void)state;
	node_ring(&a, 1, 0, NULL, 0);
	publish(&a, 1, 0);
	assert_dialled(&d, LB_DIAL_REFUSE);
}

/* By weight, which is by slots; and each socket always to the same, for what it sends unconnected.
 */
static void sockets_are_spread(void **state)
{
	const uint32_t slots[] = {BACKEND(0, 1), BACKEND(0, 2), BACKEND(1, 1), BACKEND(0, 2)};
	uint32_t to_first = 0, to_second = 0, to_other = 0;
	struct lb_dial d = dial(LOOPBACK, WEB);

	(void)state;
	node_ring(&a, 1, 0, slots, 4);
	publish(&a, 1, 0);
	for (d.socket = 1; d.socket <= SOCKETS; d.socket++) {
		struct lb_peer peer = {0}, again = {0};

		assert_int_equal(lb_dial(&a.env, &d, &peer), LB_DIAL_CONNECT);
		assert_int_equal(lb_dial(&a.env, &d, &again), LB_DIAL_CONNECT);
		assert_int_equal(peer.addr_be, again.addr_be);
		to_first += peer.addr_be == BE32(TASK_ADDR(0, 1));
		to_second += peer.addr_be == BE32(TASK_ADDR(0, 2));
		to_other += peer.addr_be == BE32(NODE_VTEP(1));
	}
	assert_int_equal(to_first + to_second + to_other, SOCKETS);
	assert_in_range(to_first, SOCKETS / 5, SOCKETS * 3 / 10);
	assert_in_range(to_second, SOCKETS * 9 / 20, SOCKETS * 11 / 20);
}

/* The ring still names it, because the leader has not heard yet. */
static void task_that_drains(void **state)
{
	const uint32_t slots[] = {BACKEND(0, 1), BACKEND(0, 2), BACKEND(0, 2), BACKEND(0, 2)};
	struct lb_dial d = dial(LOOPBACK, WEB);
	uint32_t to_it = 0;

	(void)state;
	node_ring(&a, 1, 0, slots, 4);
	publish(&a, 1, 0);
	a.tables.tasks[1].drains = 1;
	for (d.socket = 1; d.socket <= SOCKETS; d.socket++) {
		struct lb_peer peer = {0};

		assert_int_equal(lb_dial(&a.env, &d, &peer), LB_DIAL_CONNECT);
		to_it += peer.addr_be != BE32(TASK_ADDR(0, 2));
	}
	assert_in_range(to_it, 0, 3);
	node_ring1(&a, 1, 0, BACKEND(0, 1)); /* it is all that is left, and still answers */
	assert_peer(&d, TASK_ADDR(0, 1), WEB_TARGET);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(addresses_of_the_node, start, stop),
	    cmocka_unit_test_setup_teardown(published_at_one_address, start, stop),
	    cmocka_unit_test_setup_teardown(ports_that_are_not_published, start, stop),
	    cmocka_unit_test_setup_teardown(task_of_another_node, start, stop),
	    cmocka_unit_test_setup_teardown(nobody_is_there, start, stop),
	    cmocka_unit_test_setup_teardown(sockets_are_spread, start, stop),
	    cmocka_unit_test_setup_teardown(task_that_drains, start, stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

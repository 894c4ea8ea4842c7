/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/announce/list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* order matters */
#include <cmocka.h>

enum { SERVICES = 40, PEERS = 99 };
#define NODE(n) LB_BE32(0x0a630000U + (n))
#define VIP(n)  LB_BE32(0xc0000200U + (n))

static struct dp_service services[SERVICES];
static struct in_addr own[2], peers[PEERS];
static struct lb_via via;
static struct dp_mesh mesh;
static struct announce_list list;

static int set_up(void **state)
{
	(void)state;
	own[0].s_addr = NODE(1);
	own[1].s_addr = NODE(200);
	via = (struct lb_via){NODE(1), NODE(1)};
	for (uint32_t i = 0; i < PEERS; i++)
		peers[i].s_addr = NODE(i + 2);
	for (uint32_t i = 0; i < SERVICES; i++)
		services[i] = (struct dp_service){0};
	mesh = (struct dp_mesh){.vtep = own[0],
				.addresses = own,
				.address_count = 2,
				.vias = &via,
				.via_count = 1,
				.peers = peers,
				.peer_count = 2,
				.services = services,
				.service_count = SERVICES};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	announce_list_free(&list);
	return 0;
}

static void add(uint32_t service, enum balancing_announce method, uint32_t addr_be)
{
	struct balancing *options = &services[service].balancing;

	options->announce = (uint8_t)method;
	options->addresses_be[options->address_count++] = addr_be;
}

static void mesh_without_announcements_stays(void **state)
{
	(void)state;
	add(0, BALANCING_ANNOUNCE_NONE, VIP(1));
	assert_int_equal(announce_list_make(&mesh, &list), 0);
	assert_int_equal(list.count, 0);
	assert_ptr_equal(list.mesh.addresses, own);
	assert_int_equal(list.mesh.via_count, 1);
}

static void every_node_has_each_address_once(void **state)
{
	const uint32_t addresses[] = {NODE(1), VIP(1), VIP(2), NODE(200)};

	(void)state;
	add(0, BALANCING_ANNOUNCE_ARP, VIP(2));
	add(1, BALANCING_ANNOUNCE_ROUTE, VIP(1));
	add(1, BALANCING_ANNOUNCE_ROUTE, VIP(2));
	assert_int_equal(announce_list_make(&mesh, &list), 0);
	assert_int_equal(list.count, 2);
	assert_int_equal(list.items[0].methods, LB_ANNOUNCE_ROUTE);
	assert_int_equal(list.items[1].methods, LB_ANNOUNCE_ARP | LB_ANNOUNCE_ROUTE);
	assert_int_equal(list.mesh.address_count, 4);
	assert_memory_equal(list.mesh.addresses, addresses, sizeof(addresses));
	assert_int_equal(list.mesh.via_count, 1 + 2 * 3);
	for (uint32_t i = 0; i < 2 * 3; i++) {
		assert_int_equal(list.mesh.vias[1 + i].addr_be, VIP(1 + i / 3));
		assert_int_equal(list.mesh.vias[1 + i].vtep_be, NODE(1 + i % 3));
	}
}

static void address_of_another_node_is_marked(void **state)
{
	(void)state;
	add(0, BALANCING_ANNOUNCE_ROUTE, NODE(3));
	add(0, BALANCING_ANNOUNCE_ROUTE, VIP(1));
	assert_int_equal(announce_list_make(&mesh, &list), 0);
	assert_true(list.items[0].is_vtep);
	assert_false(list.items[1].is_vtep);
}

static void highest_addresses_are_skipped(void **state)
{
	const uint32_t all = SERVICES * BALANCING_ADDRESSES_MAX;

	(void)state;
	for (uint32_t i = 0; i < all; i++)
		add(i % SERVICES, BALANCING_ANNOUNCE_ARP, VIP(all - i));
	assert_int_equal(announce_list_make(&mesh, &list), 0);
	assert_int_equal(list.count, LB_ANNOUNCED_MAX);
	assert_int_equal(list.skipped, all - LB_ANNOUNCED_MAX);
	announce_list_free(&list);
	mesh.peer_count = PEERS;
	assert_int_equal(announce_list_make(&mesh, &list), 0);
	assert_int_equal(list.count, 40);
	assert_int_equal(ip_address_to4(list.items[39].address).s_addr, VIP(40));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {CASE(mesh_without_announcements_stays), CASE(every_node_has_each_address_once),
					   CASE(address_of_another_node_is_marked), CASE(highest_addresses_are_skipped)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

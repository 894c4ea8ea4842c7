// SPDX-License-Identifier: BSD-2-Clause
/* The writer of IPv6 addresses (tables6.c), as the decision sees its work. */
#include <errno.h>

#include "tests/unit/lbtables/golden.h"
#include "tests/unit/lbtables/ipv6/node6.h"

enum { IDS = LB_ADDRESSES6_MAX - 1, OWN = LB_ADDRESS6_OWN | LB_ADDRESS6_NODE, UNKNOWN = 0x100 };

static struct node6 node;
static struct tables_address6 list[IDS + 1];

static int start(void **state)
{
	(void)state;
	node6_start(&node, 16);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	node6_stop(&node);
	return 0;
}

static void restart_writer(void)
{
	tables_close(node.writer);
	assert_int_equal(tables_open(&node.tables, node6_grace, NULL, &node.writer), 0);
}

static uint32_t handle_of(struct in6_addr address)
{
	return tables_handle(node.writer, &address);
}

/* As the decision finds them. Its id must be the writer's. */
static uint32_t flags_of(struct in6_addr address)
{
	uint32_t id;
	const struct lb_address6 *entry = lb_address6_find(&node.env, node.tables.config, address6_pack(&address), &id);

	assert_int_equal(entry ? lb_handle(id) : 0, handle_of(address));
	return entry ? entry->flags : UNKNOWN;
}

/* VIP6, and count - 1 addresses in that network. */
static int set_many(uint32_t network, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		list[i] = (struct tables_address6){i == count - 1 ? VIP6 : IP6(network, i, 1), OWN};
	return tables_set_addresses6(node.writer, list, count);
}

static void test_flags_of_both_entries(void **state)
{
	(void)state;
	assert_int_equal(flags_of(VIP6), OWN);
	assert_int_equal(flags_of(FRONTEND6(1)), LB_ADDRESS6_NODE);
	assert_int_equal(flags_of(CLIENT6), UNKNOWN);
	assert_true(lb_is_handle(handle_of(VIP6)));
}

static void test_an_unlisted_address_keeps_its_handle(void **state)
{
	const uint32_t handle_be = handle_of(FRONTEND6(0));
	const struct in6_addr named = address6_of_handle(&node.tables, handle_be), wanted = FRONTEND6(0);

	(void)state;
	assert_memory_equal(&named, &wanted, sizeof(named));
	for (uint32_t network = 0x100; network < 0x108; network++) {
		assert_int_equal(set_many(network, 60), 0);
		restart_writer();
		assert_int_equal(flags_of(wanted), 0);
		assert_int_equal(handle_of(wanted), handle_be);
	}
	node6_write_vias(&node);
	assert_int_equal(flags_of(wanted), OWN);
	assert_int_equal(handle_of(wanted), handle_be);
}

/* Ids go round several times. Old addresses must leave the index, which they would fill, and the hints. */
static void test_handles_are_reused(void **state)
{
	enum { COUNT = 1000 };
	const uint32_t handle_be = handle_of(VIP6);

	(void)state;
	for (uint32_t network = 0x100; network < 0x140; network++) {
		assert_int_equal(set_many(network, COUNT), 0);
		if (network % 2)
			restart_writer();
		for (uint32_t i = 0; i < COUNT - 1; i++) {
			assert_int_equal(flags_of(IP6(network, i, 1)), OWN);
			assert_int_equal(flags_of(IP6(network - 1, i, 1)), UNKNOWN);
		}
		assert_int_equal(handle_of(VIP6), handle_be);
	}
}

static void test_refused_lists_change_nothing(void **state)
{
	(void)state;
	assert_int_equal(set_many(0x100, IDS + 1), -ENOSPC);
	list[1].address.s6_addr[0] = 0xff;
	assert_int_equal(tables_set_addresses6(node.writer, list, 2), -EINVAL);
	list[1].address = in6addr_loopback;
	assert_int_equal(tables_set_addresses6(node.writer, list, 2), -EINVAL);
	assert_int_equal(flags_of(VIP6), OWN);
	assert_int_equal(flags_of(FRONTEND6(0)), OWN);
	assert_int_equal(flags_of(list[0].address), UNKNOWN);
	assert_int_equal(set_many(0x100, 1000), 0);
}

static uint8_t reply_from(uint32_t task, struct in6_addr address, const struct talk *t)
{
	struct packet p = task_reply(t);

	memcpy(packet_at(&p, 14 + 8), &address, 16);
	return node6_decide(&node.env, TASK_IFINDEX(0, task), &p).reason;
}

static void test_tasks_change_their_addresses(void **state)
{
	const struct talk t = {CLIENT6, VIP6, NATIVE, {.sport = 40000, .proto = PROTO_UDP}};
	const struct in6_addr other = IP6(0xff, 0, 2), swapped[2][2] = {{TASK6, other}, {other, TASK6}};
	struct packet p = client_request(&t);

	(void)state;
	assert_int_equal(node6_decide(&node.env, 0, &p).action, LB_DELIVER);
	for (uint32_t i = 0; i < 4; i++) {
		assert_int_equal(tables_set_tasks6(node.writer, swapped[i % 2], node.task_ids, 2), 0);
		if (i / 2)
			restart_writer();
		assert_int_equal(reply_from(1, swapped[i % 2][0], &t), LB_REASON_REPLY_DIRECT);
		assert_int_equal(reply_from(2, swapped[i % 2][1], &t), LB_REASON_REPLY_NO_FLOW);
		assert_int_equal(reply_from(2, swapped[i % 2][0], &t), LB_REASON_NOT_OURS);
	}
	assert_int_equal(tables_set_tasks6(node.writer, NULL, NULL, 0), 0);
	assert_int_equal(reply_from(1, other, &t), LB_REASON_NOT_OURS);
	node.env.ticks++;
	p = client_request(&t);
	assert_int_equal(node6_decide(&node.env, 0, &p).action, LB_DELIVER_TRANSLATED);
}

static void test_a_new_writer_keeps_flows_and_ports(void **state)
{
	struct talk t = {CLIENT6, VIP6, NATIVE, {.sport = 40000, .tcp_flags = TCP_SYN}};
	struct packet p = client_request(&t);

	(void)state;
	assert_int_equal(node6_decide(&node.env, 0, &p).action, LB_DELIVER);
	restart_writer();
	node6_write_vias(&node);
	node6_write_tasks(&node);
	tables_reclaim(node.writer);
	assert_int_equal(tables_usage(node.writer).ports, 2 * SERVICES6);
	assert_int_equal(reply_from(1, TASK6, &t), LB_REASON_REPLY_DIRECT);
	t.service = REMOTE;
	p = client_request(&t);
	assert_int_equal(node6_decide(&node.env, 0, &p).action, LB_ENCAP);
}

#define NODE_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    NODE_TEST(test_flags_of_both_entries),        NODE_TEST(test_an_unlisted_address_keeps_its_handle),
	    NODE_TEST(test_handles_are_reused),           NODE_TEST(test_refused_lists_change_nothing),
	    NODE_TEST(test_tasks_change_their_addresses), NODE_TEST(test_a_new_writer_keeps_flows_and_ports),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

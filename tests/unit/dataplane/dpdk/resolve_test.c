// SPDX-License-Identifier: BSD-2-Clause
/* resolve.c and next_hop.c, with stand-ins for the kernel's neighbours and for the clock. */
#include "dataplane/dpdk/resolve.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <time.h>

#include <cmocka.h>

#include "dataplane/machine/neighbours.h"
#include "tests/unit/dataplane/dpdk/eal.h"

enum { IFINDEX = 7, FRAMES = 4 * RESOLVE_WAITING_MAX, CLIENT = 0x0a0b0c0d, OTHER = 0x0a0b0c0e };

static const uint8_t own_mac[6] = {2, 0, 0, 0, 0, 1};
static struct rte_mempool *pool;
static struct next_hops *hops;
static struct resolver *resolver;
static uint64_t clock_ms;

static struct neighbours {
	int of_client, of_others; /* what neighbours_resolve() returns */
	uint8_t card;		  /* the last byte of every Ethernet address */
	unsigned int questions;
	unsigned int found_after; /* so many questions, CLIENT is found */
	bool news, no_sockets;
} kernel;

struct neighbours *neighbours_open(void)
{
	return kernel.no_sockets ? NULL : &kernel;
}

void neighbours_close(struct neighbours *n)
{
	(void)n;
}

int neighbours_fd(const struct neighbours *n)
{
	(void)n;
	return -1;
}

bool neighbours_heard(struct neighbours *n, bool *addresses)
{
	const bool news = n->news;

	(void)addresses;
	n->news = false;
	return news;
}

static void mac_of(uint32_t addr_be, uint8_t mac[6])
{
	mac[0] = 2;
	memcpy(mac + 1, &addr_be, 4);
	mac[5] = kernel.card;
}

int neighbours_resolve(struct neighbours *n, struct in_addr address, uint32_t ifindex,
		       uint8_t mac[6], uint32_t *mtu, struct in_addr *hop)
{
	const int err = address.s_addr == CLIENT ? n->of_client : n->of_others;

	(void)mtu, (void)hop;
	assert_int_equal(ifindex, IFINDEX);
	if (++n->questions == n->found_after)
		n->of_client = 0;
	if (!err)
		mac_of(address.s_addr, mac);
	return err;
}

int neighbours_resolve6(struct neighbours *n, const struct in6_addr *address, uint32_t ifindex, uint8_t mac[6])
{
	(void)n, (void)address, (void)ifindex, (void)mac;
	fail_msg("the resolver took an IPv4 address for an IPv6 one");
	return -EINVAL;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
	assert_int_equal(clock, CLOCK_MONOTONIC);
	*now = (struct timespec){(time_t)(clock_ms / 1000), (long)(clock_ms % 1000 * 1000000)};
	return 0;
}

static void work_after(uint64_t ms)
{
	clock_ms += ms;
	resolver_work(resolver, 0);
}

static struct resolver *open_for_two_lcores(void)
{
	/* No machine has the second one's node. */
	static const int nodes[] = {0, RTE_MAX_NUMA_NODES - 1};

	return resolver_open(hops, IFINDEX, own_mac, 2, nodes);
}

static int begin(void **state)
{
	(void)state;
	kernel = (struct neighbours){.of_client = -ENOENT};
	clock_ms = 7998;
	hops = next_hops_open(RESOLVE_KNOWN_MAX);
	resolver = open_for_two_lcores();
	assert_non_null(resolver);
	work_after(0);
	return 0;
}

static int end(void **state)
{
	(void)state;
	resolver_close(resolver);
	next_hops_close(hops);
	assert_int_equal(rte_mempool_in_use_count(pool), 0);
	return 0;
}

/* A frame has its number behind the Ethernet addresses. */
static bool ask(unsigned int lcore, uint32_t addr_be, uint8_t number)
{
	struct rte_mbuf *frame = rte_pktmbuf_alloc(pool);

	memset(rte_pktmbuf_append(frame, 60), number, 60);
	return resolver_ask(resolver, lcore, addr_be, frame);
}

static void assert_ready(unsigned int lcore, uint32_t addr_be, uint8_t number)
{
	uint8_t expected[13] = {[12] = number};
	struct rte_mbuf *frame;

	mac_of(addr_be, expected);
	memcpy(expected + 6, own_mac, 6);
	assert_int_equal(resolver_ready(resolver, lcore, &frame, 1), 1);
	assert_memory_equal(rte_pktmbuf_mtod(frame, void *), expected, sizeof(expected));
	rte_pktmbuf_free(frame);
}

static void assert_none_ready(void)
{
	struct rte_mbuf *frame;

	assert_int_equal(resolver_ready(resolver, 0, &frame, 1), 0);
	assert_int_equal(resolver_ready(resolver, 1, &frame, 1), 0);
}

/* Clients 1 to count. */
static void learn_clients(uint32_t count)
{
	for (uint32_t addr_be = 1; addr_be <= count; addr_be++) {
		ask(0, addr_be, 0);
		work_after(0);
		assert_ready(0, addr_be, 0);
	}
	kernel.questions = 0;
}

static void frames_go_back_to_their_lcores(void **state)
{
	(void)state;
	assert_true(ask(0, CLIENT, 1));
	assert_true(ask(1, OTHER, 2));
	assert_true(ask(0, OTHER, 3));
	work_after(0);
	assert_ready(1, OTHER, 2);
	assert_ready(0, OTHER, 3);
	assert_none_ready();
	assert_int_equal(kernel.questions, 2);
	assert_non_null(next_hops_find(hops, OTHER));
	assert_null(next_hops_find(hops, CLIENT));
	assert_int_equal(resolver_counters(resolver).asked, 3);
	assert_int_equal(resolver_counters(resolver).resolved, 2);
}

static void a_new_frame_does_not_overtake_one_that_waits(void **state)
{
	(void)state;
	ask(0, CLIENT, 1);
	work_after(0);
	kernel.of_client = 0;
	ask(0, CLIENT, 2);
	work_after(1);
	work_after(4);
	assert_ready(0, CLIENT, 1);
	assert_ready(0, CLIENT, 2);
}

static void frames_keep_their_order_if_the_client_is_found_between_them(void **state)
{
	(void)state;
	kernel.found_after = 1;
	ask(0, CLIENT, 1);
	ask(0, CLIENT, 2);
	work_after(0);
	work_after(5);
	assert_ready(0, CLIENT, 1);
	assert_ready(0, CLIENT, 2);
}

static void the_kernel_is_asked_once_for_all_frames_of_a_client(void **state)
{
	(void)state;
	for (uint8_t i = 0; i < 100; i++)
		ask(0, CLIENT, i);
	work_after(0);
	work_after(4);
	assert_int_equal(kernel.questions, 1);
	work_after(1);
	assert_int_equal(kernel.questions, 2);
}

static void each_frame_waits_for_a_second(void **state)
{
	(void)state;
	ask(0, CLIENT, 1);
	work_after(0);
	ask(0, CLIENT, 2);
	work_after(995);
	assert_int_equal(resolver_counters(resolver).timed_out, 0);
	work_after(5);
	assert_int_equal(resolver_counters(resolver).timed_out, 1);
	kernel.of_client = 0;
	work_after(5);
	assert_ready(0, CLIENT, 2);
	assert_int_equal(resolver_counters(resolver).unreachable, 0);
}

static void without_a_route_nothing_waits(void **state)
{
	(void)state;
	kernel.of_client = -EHOSTUNREACH;
	ask(0, CLIENT, 1);
	work_after(0);
	assert_int_equal(rte_mempool_in_use_count(pool), 0);
	assert_int_equal(resolver_counters(resolver).unreachable, 1);
	assert_int_equal(resolver_counters(resolver).timed_out, 0);
}

static void too_many_frames_are_dropped(void **state)
{
	unsigned int taken = 0;

	(void)state;
	while (taken < FRAMES - 1 && ask(0, CLIENT, 0))
		taken++;
	assert_in_range(taken, RESOLVE_WAITING_MAX + 1, 2 * RESOLVE_WAITING_MAX);
	assert_int_equal(rte_mempool_in_use_count(pool), taken);
	work_after(0);
	assert_int_equal(resolver_counters(resolver).asked, RESOLVE_WAITING_MAX);
}

static void an_lcore_that_takes_nothing_back_does_not_empty_the_pool(void **state)
{
	(void)state;
	for (int i = 0; i < FRAMES - 1; i++) {
		ask(1, OTHER, 0);
		work_after(0);
	}
	assert_in_range(rte_mempool_in_use_count(pool), 1, 2 * RESOLVE_WAITING_MAX);
}

static void known_clients_are_asked_about_each_second(void **state)
{
	(void)state;
	learn_clients(3);
	kernel.card = 9;
	work_after(999);
	assert_int_equal(kernel.questions, 0);
	work_after(1);
	assert_int_equal(kernel.questions, 3);
	for (uint32_t addr_be = 1; addr_be <= 3; addr_be++)
		assert_int_equal(next_hops_find(hops, addr_be)->dst[5], 9);
	kernel.of_others = -EHOSTUNREACH;
	work_after(1000);
	for (uint32_t addr_be = 1; addr_be <= 3; addr_be++)
		assert_null(next_hops_find(hops, addr_be));
	work_after(1000);
	assert_int_equal(kernel.questions, 6);
}

static void news_does_not_wait_for_that_second(void **state)
{
	(void)state;
	learn_clients(3);
	kernel.card = 9;
	kernel.news = true;
	work_after(49);
	assert_int_equal(kernel.questions, 0);
	work_after(1);
	assert_int_equal(next_hops_find(hops, 3)->dst[5], 9);
	work_after(999);
	assert_int_equal(kernel.questions, 3);
}

static void many_clients_are_bounded_in_memory_and_questions(void **state)
{
	(void)state;
	learn_clients(RESOLVE_KNOWN_MAX + 5000);
	for (uint32_t addr_be = 1; addr_be <= RESOLVE_KNOWN_MAX + 5000; addr_be++)
		assert_int_equal(!!next_hops_find(hops, addr_be), addr_be > 5000);
	kernel.news = true;
	work_after(1);
	work_after(999);
	assert_int_equal(kernel.questions, 5000);
	work_after(1000);
	assert_int_equal(kernel.questions, 5000 + 500);
}

static void a_full_cache_holds_no_frame_back(void **state)
{
	(void)state;
	resolver_close(resolver);
	next_hops_close(hops);
	hops = next_hops_open(8);
	resolver = open_for_two_lcores();
	learn_clients(20);
	assert_int_equal(next_hops_set(hops, OTHER, &(struct next_hop){0}), -ENOSPC);
	work_after(1000);
	assert_int_equal(kernel.questions, 8);
}

static void a_failed_start_leaves_nothing_behind(void **state)
{
	(void)state;
	resolver_close(resolver);
	kernel.no_sockets = true;
	assert_null(open_for_two_lcores());
	kernel.no_sockets = false;
	resolver = open_for_two_lcores();
	assert_non_null(resolver);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(frames_go_back_to_their_lcores),
	    TEST(a_new_frame_does_not_overtake_one_that_waits),
	    TEST(frames_keep_their_order_if_the_client_is_found_between_them),
	    TEST(the_kernel_is_asked_once_for_all_frames_of_a_client),
	    TEST(each_frame_waits_for_a_second),
	    TEST(without_a_route_nothing_waits),
	    TEST(too_many_frames_are_dropped),
	    TEST(an_lcore_that_takes_nothing_back_does_not_empty_the_pool),
	    TEST(known_clients_are_asked_about_each_second),
	    TEST(news_does_not_wait_for_that_second),
	    TEST(many_clients_are_bounded_in_memory_and_questions),
	    TEST(a_full_cache_holds_no_frame_back),
	    TEST(a_failed_start_leaves_nothing_behind),
	};
	int failed;

	if (!eal_start())
		return 1;
	pool = rte_pktmbuf_pool_create("frames", FRAMES, 0, 0, 256, SOCKET_ID_ANY);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	rte_eal_cleanup();
	return failed;
}

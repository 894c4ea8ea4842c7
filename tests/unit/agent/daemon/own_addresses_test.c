/* SPDX-License-Identifier: BSD-2-Clause */
/* In a network namespace of its own, where nothing but the test changes addresses. */
#include "agent/daemon/own_addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include <cmocka.h>

enum { PATIENCE_MS = 20000, TOGGLES = 100 };

static uv_loop_t loop;
static struct own_addresses *own;
static unsigned int changes, told;

static void changed(void *context)
{
	(void)context;
	changes++;
}

static void ip(const char *format, ...)
{
	char command[256] = "ip ";
	va_list args;

	va_start(args, format);
	vsnprintf(command + 3, sizeof(command) - 3, format, args);
	va_end(args);
	assert_int_equal(system(command), 0);
}

/* "192.0.2.7 192.0.2.8" */
static const char *list(void)
{
	static char text[OWN_ADDRESSES_MAX * INET_ADDRSTRLEN];
	const struct own_addresses_list *now = own_addresses(own);

	text[0] = 0;
	for (size_t i = 0; i < now->count; i++) {
		char *end = text + strlen(text);

		end += sprintf(end, i ? " " : "");
		inet_ntop(AF_INET, &now->address[i], end, INET_ADDRSTRLEN);
	}
	return text;
}

static char others_list[OWN_ADDRESSES_MAX * INET_ADDRSTRLEN];

static const char *last_told(void)
{
	return others_list;
}

static void tell(void *context)
{
	(void)context;
	told++;
	strcpy(others_list, list());
}

static const struct own_addresses_events EVENTS = {.changed = changed, .tell = tell};

static void wake(uv_timer_t *timer)
{
	(void)timer;
}

/* The loop turns until it is so, of what it has (list) or of what others were told (last_told). */
static void wait_until(const char *(*said)(void), const char *wanted)
{
	const uint64_t end = uv_now(&loop) + PATIENCE_MS;
	uv_timer_t timer;

	uv_timer_init(&loop, &timer);
	uv_timer_start(&timer, wake, 10, 10);
	while (strcmp(said(), wanted) && uv_now(&loop) < end)
		uv_run(&loop, UV_RUN_ONCE);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_NOWAIT);
	assert_string_equal(said(), wanted);
}

static void wait_for(const char *wanted)
{
	wait_until(list, wanted);
}

static int set_up(void **state)
{
	(void)state;
	if (unshare(CLONE_NEWNET) || uv_loop_init(&loop))
		return -1;
	ip("link set lo up");
	ip("address add 192.0.2.7/32 dev lo");
	changes = told = 0;
	return own_addresses_open(&loop, &EVENTS, &own);
}

static int tear_down(void **state)
{
	(void)state;
	own_addresses_close(own);
	uv_run(&loop, UV_RUN_DEFAULT);
	return uv_loop_close(&loop);
}

static void addresses_come_and_go(void **state)
{
	(void)state;
	assert_string_equal(list(), "192.0.2.7"); /* and not 127.0.0.1 */
	ip("link add fl0123456789ab0 type bridge");
	ip("address add 192.0.2.9/32 dev fl0123456789ab0");
	ip("link add flannel.1 type bridge");
	ip("address add 169.254.3.4/16 dev flannel.1");
	wait_for("192.0.2.7 169.254.3.4"); /* a task's link is none of the node's */
	assert_true(told > 0);
	ip("address del 192.0.2.7/32 dev lo");
	wait_for("169.254.3.4");
	ip("address add 198.51.100.1 peer 198.51.100.2 dev lo");
	wait_for("198.51.100.1 169.254.3.4");
}

static const char *list6(void)
{
	static char text[INET6_ADDRSTRLEN];
	const struct own_addresses_list *now = own_addresses(own);

	return now->count6 == 1 ? inet_ntop(AF_INET6, &now->address6[0], text, sizeof(text)) : "not one";
}

static void only_usable_ipv6_addresses_count(void **state)
{
	(void)state;
	ip("link add one type bridge");
	ip("address add 2001:db8::1/64 dev one"); /* tentative, because the link is down */
	ip("address add fe80::1/64 dev lo");
	ip("address add 2001:db8::2/128 dev lo");
	wait_until(list6, "2001:db8::2");
	assert_int_equal(own_addresses_mtu6(own, &own_addresses(own)->address6[0]), 65536);
	assert_int_equal(changes, 0);
}

/* As a virtual address on two interfaces, or with two lengths of its network. */
static void one_address_counts_once(void **state)
{
	(void)state;
	ip("link add one type bridge");
	ip("address add 192.0.2.7/24 dev one");
	ip("address add 192.0.2.8/24 dev one");
	wait_for("192.0.2.7 192.0.2.8");
}

static void mtu_is_followed(void **state)
{
	struct in_addr address;

	(void)state;
	inet_pton(AF_INET, "192.0.2.7", &address);
	assert_int_equal(own_addresses_mtu(own, address), 65536);
	ip("link set lo mtu 1400");
	while (!changes) /* it comes, or the test's time is up */
		uv_run(&loop, UV_RUN_ONCE);
	assert_int_equal(own_addresses_mtu(own, address), 1400);
	assert_int_equal(own_addresses_mtu(own, (struct in_addr){0}), 0);
}

static void one_that_does_not_settle_is_told_of_rarely(void **state)
{
	(void)state;
	for (unsigned int i = 0; i < TOGGLES; i++) {
		ip("address %s 192.0.2.8/32 dev lo", i % 2 ? "del" : "add");
		wait_for(i % 2 ? "192.0.2.7" : "192.0.2.7 192.0.2.8"); /* here at once, each time */
	}
	assert_int_equal(changes, TOGGLES);
	assert_in_range(told, 1, TOGGLES / 2);
	ip("address add 192.0.2.9/32 dev lo");
	wait_for("192.0.2.7 192.0.2.9");
	wait_until(last_told, "192.0.2.7 192.0.2.9");
}

static void without_a_socket_there_are_none(void **state)
{
	struct own_addresses *other = NULL;
	struct rlimit before, none;

	(void)state;
	getrlimit(RLIMIT_NOFILE, &before);
	none = (struct rlimit){0, before.rlim_max};
	setrlimit(RLIMIT_NOFILE, &none);
	assert_int_equal(own_addresses_open(&loop, &EVENTS, &other), -EMFILE);
	setrlimit(RLIMIT_NOFILE, &before);
	assert_null(other);
}

static void more_than_are_told(void **state)
{
	(void)state;
	for (int i = 0; i < OWN_ADDRESSES_MAX + 5; i++)
		ip("address add 10.0.0.%d/32 dev lo", i + 1);
	own_addresses_close(own);
	assert_int_equal(own_addresses_open(&loop, &EVENTS, &own), 0);
	assert_int_equal(own_addresses(own)->count, OWN_ADDRESSES_MAX);
	assert_int_equal(own_addresses(own)->left_out, 6);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    TEST(addresses_come_and_go), TEST(one_address_counts_once),
	    TEST(mtu_is_followed),       TEST(one_that_does_not_settle_is_told_of_rarely),
	    TEST(more_than_are_told),
	    TEST(only_usable_ipv6_addresses_count),
	    TEST(without_a_socket_there_are_none),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

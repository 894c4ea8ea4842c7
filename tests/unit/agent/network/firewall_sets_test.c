/* SPDX-License-Identifier: BSD-2-Clause */
/* What tasks may do, as nft shows it. */
#include "agent/network/firewall_sets.h"

#include "tests/unit/shell.h"

#include <arpa/inet.h>
#include <errno.h>

#include "agent/network/firewall.h"
#include "tests/unit/alone.h"

static struct firewall_sets sets;

static int set_up(void **state)
{
	const struct firewall_want want = {.tasks = true, .sets = &sets};
	static struct firewall_plan plan;

	(void)state;
	if (firewall_plan(&want, &plan) || !plan.makes_sets)
		return -1;
	shell("nft '%s'", plan.script);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	firewall_sets_free(&sets);
	return system("nft flush ruleset");
}

static struct in_addr at(unsigned int c, unsigned int d)
{
	return (struct in_addr){htonl(10U << 24 | c << 8 | d)};
}

static void fill(void)
{
	firewall_sets_address(&sets, "flt10", at(0, 5));
	firewall_sets_member(&sets, at(0, 5), 24, at(0, 5));
	firewall_sets_published(&sets, at(0, 5), IPPROTO_TCP, 80);
	firewall_sets_published(&sets, at(0, 5), IPPROTO_UDP, 53);
	firewall_sets_outgoing(&sets, at(0, 5));
	firewall_sets_tunnel(&sets, at(9, 9), 4789);
}

static const char *elements(const char *set)
{
	return shell("nft -n list set ip fairlead %s | sed -n '/elements/,$p' | tr -d ' \\n\\t'",
		     set);
}

static void as_nft_shows_them(void **state)
{
	(void)state;
	fill();
	assert_int_equal(firewall_sets_add(&sets), 0);
	assert_string_equal(elements("addresses"), "elements={\"flt10\".10.0.0.5}}}");
	assert_string_equal(elements("members"), "elements={10.0.0.0/24.10.0.0.5}}}");
	assert_non_null(strstr(elements("published"), "10.0.0.5.6.80"));
	assert_non_null(strstr(elements("published"), "10.0.0.5.17.53"));
	assert_string_equal(elements("outgoing"), "elements={10.0.0.5}}}");
	assert_string_equal(elements("tunnels"), "elements={10.0.9.9.4789}}}");
	assert_int_equal(firewall_sets_add(&sets), 0); /* what is there may be added */
	assert_int_equal(firewall_sets_remove(&sets), 0);
	assert_string_equal(elements("members"), "");
	assert_string_equal(elements("published"), "");
	assert_int_equal(firewall_sets_remove(&sets), 0); /* and what is gone removed */
}

static void subnets_of_all_sizes(void **state)
{
	(void)state;
	firewall_sets_member(&sets, at(1, 77), 25, at(1, 3));
	firewall_sets_member(&sets, at(2, 2), 32, at(2, 2));
	firewall_sets_member(&sets, at(2, 2), 0, at(3, 3));
	assert_int_equal(firewall_sets_add(&sets), 0);
	assert_non_null(strstr(elements("members"), "10.0.1.0/25.10.0.1.3"));
	assert_non_null(strstr(elements("members"), "10.0.2.2.10.0.2.2"));
	assert_non_null(strstr(elements("members"), "0.0.0.0/0.10.0.3.3"));
}

/* One of them being gone already. */
static void the_rest_is_removed(void **state)
{
	(void)state;
	fill();
	assert_int_equal(firewall_sets_add(&sets), 0);
	shell("nft delete element ip fairlead outgoing { 10.0.0.5 }");
	assert_int_equal(firewall_sets_remove(&sets), 0);
	assert_string_equal(elements("addresses"), "");
	assert_string_equal(elements("tunnels"), "");
}

static void nothing_else_is_in_them(void **state)
{
	struct firewall_sets all = {0};

	(void)state;
	shell("nft add element ip fairlead outgoing { 10.0.7.7 }");
	fill();
	firewall_sets_append(&all, &sets);
	assert_int_equal(all.count, sets.count);
	assert_int_equal(firewall_sets_replace(&all), 0);
	assert_string_equal(elements("outgoing"), "elements={10.0.0.5}}}");
	firewall_sets_free(&all);
	assert_int_equal(all.count, 0);
	assert_int_equal(firewall_sets_replace(&all), 0);
	assert_string_equal(elements("outgoing"), "");
}

static void more_than_a_few(void **state)
{
	(void)state;
	for (unsigned int i = 0; i < 2000; i++)
		firewall_sets_outgoing(&sets, at(i >> 8, i & 255));
	assert_int_equal(firewall_sets_add(&sets), 0);
	assert_int_equal(
	    atoi(shell("nft list set ip fairlead outgoing | tr ',' '\\n' | grep -c '10\\.0'")),
	    2000);
}

static void without_the_table(void **state)
{
	struct firewall_sets all = {.failed = true};

	(void)state;
	assert_int_equal(firewall_sets_add(&all), -ENOMEM);
	assert_int_equal(firewall_sets_replace(&all), -ENOMEM);
	firewall_sets_append(&sets, &all);
	assert_int_equal(firewall_sets_add(&sets), -ENOMEM);
	sets.failed = false;
	shell("nft flush ruleset");
	assert_int_equal(firewall_sets_add(&sets), 0); /* nothing */
	assert_int_equal(firewall_sets_remove(&sets), 0);
	fill();
	assert_int_equal(firewall_sets_add(&sets), -ENOENT);
	assert_int_equal(firewall_sets_replace(&sets), -ENOENT);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(as_nft_shows_them),       CASE(subnets_of_all_sizes), CASE(the_rest_is_removed),
	    CASE(nothing_else_is_in_them), CASE(more_than_a_few),      CASE(without_the_table),
	};

	alone_enter();
	return cmocka_run_group_tests_name("firewall_sets", tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* Which interfaces' packets a node passes on, and whether it is a router anyway. */
#include "agent/network/forwarding.h"
#include "agent/network/forwarding6.h"

#include "tests/unit/shell.h"

#include <errno.h>
#include <unistd.h>

#include "tests/unit/alone.h"

#define CONF "/proc/sys/net/ipv4/conf/"

static int set_up(void **state)
{
	(void)state;
	return system(
	    "for i in up0 out0 lan0 flt10; do ip link add $i type bridge; ip link set $i up; done; "
	    "ip address add 192.0.2.1/24 dev out0; ip route add default via 192.0.2.9; "
	    "ip route add 198.51.100.0/24 dev lan0");
}

static int tear_down(void **state)
{
	(void)state;
	return system("for i in up0 out0 lan0 flt10; do ip link delete $i; done; echo 0 >" CONF
		      "all/forwarding");
}

static bool is_on(const char *interface)
{
	return *shell("cat " CONF "%s/forwarding", interface) == '1';
}

static void one_interface(void **state)
{
	(void)state;
	assert_int_equal(forwarding_set("up0", true), 0);
	assert_true(is_on("up0"));
	assert_false(is_on("lan0"));
	assert_int_equal(forwarding_set("up0", false), 0);
	assert_false(is_on("up0"));
	assert_int_equal(forwarding_set("nothing", true), -ENOENT);
	assert_int_equal(forwarding_set("nothing", false), 0); /* it is off */
}

/* Answers come in there. */
static void the_way_out(void **state)
{
	(void)state;
	assert_int_equal(forwarding_set_outside("up0", true), 0);
	assert_true(is_on("up0") && is_on("out0"));
	assert_false(is_on("lan0"));
	assert_false(forwarding_is_wanted("up0")); /* that was for tasks */
	assert_true(forwarding_is_wanted(NULL));
	assert_int_equal(forwarding_set_outside("", false), 0);
	assert_false(is_on("out0"));
	assert_true(is_on("up0"));
	assert_int_equal(forwarding_set_outside("nothing", true), -ENOENT);
	assert_true(is_on("out0"));
}

static void a_router(void **state)
{
	(void)state;
	assert_false(forwarding_is_wanted("up0"));
	forwarding_set("flt10", true);
	forwarding_set("default", true);
	assert_false(forwarding_is_wanted("up0"));
	forwarding_set("default", false);
	forwarding_set("lan0", true);
	assert_true(forwarding_is_wanted("up0"));
	forwarding_set("lan0", false);
	assert_false(forwarding_is_wanted("up0"));
	forwarding_set("all", true);
	assert_true(forwarding_is_wanted("up0"));
}

/* sysctl --system. The kernel switches single interfaces off after it has told of all. */
static void others_switch_it(void **state)
{
	const int fd = forwarding_watch();

	(void)state;
	assert_true(fd >= 0);
	assert_false(forwarding_heard(fd));
	forwarding_set("lan0", true);
	assert_false(forwarding_heard(fd));
	shell("echo 1 >" CONF "all/forwarding");
	assert_true(forwarding_heard(fd));
	assert_false(forwarding_heard(fd)); /* all is read */
	shell("echo 0 >" CONF "lan0/forwarding");
	assert_true(forwarding_heard(fd));
	close(fd);
}

static void ipv6_leaves_the_interfaces_as_they_are(void **state)
{
	static const char show[] = "cd /proc/sys/net/ipv6/conf; cat all/forwarding default/forwarding lo/forwarding up0/forwarding "
				   "up0/accept_ra | tr -d '\\n'";

	(void)state;
	assert_int_equal(ipv6_setting_set("lo", "forwarding", '1'), 0);
	assert_int_equal(forwarding6_set(true), 0);
	assert_shows(show, "10101");
	assert_false(forwarding6_is_wanted(false));
	assert_int_equal(forwarding6_set(false), 0);
	assert_shows(show, "00101");
	assert_int_equal(ipv6_setting_set("all", "forwarding", '1'), 0);
	assert_true(forwarding6_is_wanted(true));
	assert_int_equal(ipv6_setting_set("default", "forwarding", '0'), 0);
	assert_true(forwarding6_is_wanted(false));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(one_interface),
	    CASE(the_way_out),
	    CASE(a_router),
	    CASE(others_switch_it),
	    CASE(ipv6_leaves_the_interfaces_as_they_are),
	};

	alone_enter();
	return cmocka_run_group_tests_name("forwarding", tests, NULL, NULL);
}

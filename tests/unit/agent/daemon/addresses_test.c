/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct node_addresses result;
static struct error error;
static bool alone; /* on a machine of our own, which has these: */

static bool make_machine(void)
{
	return !unshare(CLONE_NEWNET) &&
	       !system(
		   "ip link set lo up && ip link add out0 type bridge && ip link add docker0 type "
		   "bridge && ip address add 10.1.2.9/24 dev out0 && ip address add "
		   "169.254.7.7/16 dev out0 && ip address add 172.17.0.1/16 dev docker0 && "
		   "ip link set out0 up && ip link set docker0 up && ip link add down0 type bridge "
		   "&& "
		   "ip address add 10.5.0.1/24 dev down0");
}

static void ip(const char *command)
{
	if (system(command))
		fail_msg("%s", command);
}

static void the_only_address_that_leads_out_is_taken(void **state)
{
	(void)state;
	if (!alone)
		skip();
	assert_int_equal(addresses_resolve("0.0.0.0:2377", NULL, NULL, NULL, &result, &error), 0);
	assert_string_equal(result.advertise, "10.1.2.9:2377");
	assert_int_equal(result.data_path.s_addr, inet_addr("10.1.2.9"));
}

static int resolve(const char *listen, const char *advertise, const char *data_path)
{
	error = (struct error){0};
	return addresses_resolve(listen, advertise, data_path, NULL, &result, &error);
}

/* Nobody can know which of them other machines reach. */
static void one_of_several_has_to_be_named(void **state)
{
	(void)state;
	if (!alone)
		skip();
	ip("ip address add 10.1.2.10/24 dev out0");
	assert_int_equal(resolve(NULL, NULL, NULL), -EINVAL);
	assert_string_equal(
	    error.message,
	    "could not choose an IP address to advertise since this system has multiple "
	    "addresses on interface out0 (10.1.2.9 and 10.1.2.10)");
	assert_int_equal(resolve(NULL, "docker0", NULL), 0);
	assert_string_equal(result.advertise, "172.17.0.1:2377");
	ip("ip address del 10.1.2.10/24 dev out0 && ip link add out1 type bridge && ip link set "
	   "out1 up && "
	   "ip address add 10.3.0.1/24 dev out1");
	assert_int_equal(resolve(NULL, NULL, NULL), -EINVAL);
	assert_string_equal(
	    error.message,
	    "could not choose an IP address to advertise since this system has multiple "
	    "addresses on different interfaces (10.1.2.9 on out0 and 10.3.0.1 on out1)");
	ip("ip address add 10.3.0.2/24 dev out1");
	assert_int_equal(resolve(NULL, "out1", NULL), -EINVAL);
	assert_string_equal(
	    error.message, "interface out1 has more than one IPv4 address (10.3.0.1 and 10.3.0.2)");
	assert_int_equal(resolve("out1", "10.1.2.9", NULL), -EINVAL);
	/* Where a node listens on one, it advertises that one. */
	assert_int_equal(resolve("10.3.0.2", NULL, NULL), 0);
	assert_string_equal(result.advertise, "10.3.0.2:2377");
	assert_int_equal(result.data_path.s_addr, inet_addr("10.3.0.2"));
	assert_true(result.own);
	ip("ip link del out1");
}

static void interfaces_without_an_address(void **state)
{
	(void)state;
	if (!alone)
		skip();
	assert_int_equal(resolve("down0", NULL, NULL), -EINVAL); /* it is down */
	assert_string_equal(error.message, "interface down0 has no usable IPv4 or IPv6 address");
	ip("ip address flush dev out0");
	assert_int_equal(resolve(NULL, NULL, NULL), -EINVAL);
	assert_string_equal(error.message, "could not find the system's IP address");
	/* Known by one that is not this machine's, it does not know where tunnels could end. */
	assert_int_equal(resolve(NULL, "198.51.100.1", NULL), -EINVAL);
	assert_string_equal(
	    error.message,
	    "must specify a listening address because the address to advertise is not "
	    "recognized as a system address, and a system's IP address to use could not "
	    "be uniquely identified");
	assert_int_equal(resolve(NULL, "198.51.100.1", "198.51.100.2"), -EINVAL);
	ip("ip address add 10.1.2.9/24 dev out0");
	assert_int_equal(resolve(NULL, "198.51.100.1", NULL), 0);
	assert_int_equal(result.data_path.s_addr, inet_addr("10.1.2.9"));
}

/* By DHCP: there is one way out, so that is it. Who advertises the port of another keeps that. */
static void another_address_without_a_manager_to_ask(void **state)
{
	(void)state;
	if (!alone)
		skip();
	assert_int_equal(resolve("10.1.2.9:4001", "10.1.2.9:4000", NULL), 0);
	assert_false(addresses_follow(&result, NULL));
	ip("ip address add 10.1.2.77/24 dev out0 && ip address del 10.1.2.9/24 dev out0; "
	   "ip address replace 10.1.2.77/24 dev out0");
	assert_true(addresses_follow(&result, NULL));
	assert_string_equal(result.host, "10.1.2.77");
	assert_string_equal(result.listen, "10.1.2.77:4001");
	assert_string_equal(result.advertise, "10.1.2.77:4000");
	assert_int_equal(result.data_path.s_addr, inet_addr("10.1.2.77"));
	assert_int_equal(result.tunnel.s_addr, inet_addr("10.1.2.77"));
	ip("ip address flush dev out0");
	assert_false(addresses_follow(&result, NULL)); /* there is none to follow to */
	assert_string_equal(result.host, "10.1.2.77");
	ip("ip address add 10.1.2.9/24 dev out0");
	/* Others use one that the network translates; only where tunnels end has moved. */
	assert_int_equal(resolve(NULL, "198.51.100.1", "198.51.100.2"), 0);
	assert_int_equal(result.tunnel.s_addr, inet_addr("10.1.2.9"));
	ip("ip address flush dev out0 && ip address add 10.1.2.9/24 dev out0");
}

static void a_machine_with_ipv6_alone(void **state)
{
	(void)state;
	if (!alone || access("/proc/sys/net/ipv6", F_OK))
		skip();
	ip("ip address flush dev out0 && ip address add fe80::9/64 dev out0 nodad && ip address add 2001:db8::9/64 dev out0 nodad && "
	   "ip address add 2001:db8::8/64 dev out0 nodad preferred_lft 0");
	assert_int_equal(resolve("0.0.0.0:2377", NULL, NULL), 0);
	assert_string_equal(result.listen, "[::]:2377");
	assert_string_equal(result.advertise, "[2001:db8::9]:2377");
	assert_string_equal(ip_address_text(addresses_data_path(&result)).text, "2001:db8::9");
	assert_int_equal(resolve(NULL, "2001:DB8:0::9", "out0"), 0);
	assert_true(result.own);
	assert_false(addresses_follow(&result, NULL));
	ip("ip address add 2001:db8::a/64 dev out0 nodad && ip address del 2001:db8::9/64 dev out0");
	assert_true(addresses_follow(&result, NULL));
	assert_string_equal(ip_address_text(addresses_data_path(&result)).text, "2001:db8::a");
	assert_int_equal(resolve(NULL, "2001:db8::a", "fe80::9"), -EINVAL);
	assert_non_null(strstr(error.message, "fe80::9 cannot be the data path address"));
	ip("ip address add 2001:db8::9/64 dev out0 nodad");
	assert_int_equal(resolve(NULL, "out0", NULL), -EINVAL);
	assert_non_null(strstr(error.message, "interface out0 has more than one IPv6 address"));
	ip("ip address flush dev out0 && ip address add 10.1.2.9/24 dev out0");
}

static void the_way_from_the_machine_itself(void **state)
{
	static const struct {
		const char *listen, *here;
	} cases[] = {{"0.0.0.0:2377", "127.0.0.1:2377"},
		     {"[::]:4000", "[::1]:4000"},
		     {"10.1.2.3:4000", "10.1.2.3:4000"},
		     {"[2001:db8::1]:4000", "[2001:db8::1]:4000"}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct node_addresses addresses = {0};
		char here[ADDRESSES_TEXT];

		strcpy(addresses.listen, cases[i].listen);
		addresses_here(&addresses, here);
		assert_string_equal(here, cases[i].here);
	}
}

static void ports_and_brackets(void **state)
{
	static const struct {
		const char *listen, *is; /* NULL: it is refused */
	} cases[] = {{"", "0.0.0.0:2377"},
		     {":4000", "0.0.0.0:4000"},
		     {"10.1.2.3", "10.1.2.3:2377"},
		     {"10.1.2.3:65535", "10.1.2.3:65535"},
		     {"10.1.2.3:65536", NULL},
		     {"10.1.2.3:4000x", NULL},
		     {"10.1.2.3:", NULL},
		     {"::", "[::]:2377"},
		     {"2001:db8::1", "[2001:db8::1]:2377"},
		     {"[2001:db8::1]", "[2001:db8::1]:2377"},
		     {"[2001:db8::1]:4000", "[2001:db8::1]:4000"},
		     {"[2001:db8::1", NULL},
		     {"[", NULL}};
	char much[2 * ADDRESSES_TEXT];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		if (resolve(cases[i].listen, "10.1.2.3", "10.1.2.3") != (cases[i].is ? 0 : -EINVAL))
			fail_msg("%s: %s", cases[i].listen, error.message);
		if (cases[i].is)
			assert_string_equal(result.listen, cases[i].is);
	}
	memset(much, '1', sizeof(much) - 1);
	much[sizeof(much) - 1] = 0;
	assert_int_equal(resolve(much, "10.1.2.3", "10.1.2.3"), -EINVAL);
}

static void given_addresses(void **state)
{
	(void)state;
	assert_int_equal(addresses_resolve("0.0.0.0:2377", "10.1.2.3", "", NULL, &result, &error),
			 0);
	assert_string_equal(result.listen, "0.0.0.0:2377");
	assert_string_equal(result.advertise, "10.1.2.3:2377");
	assert_string_equal(result.host, "10.1.2.3");

	assert_int_equal(
	    addresses_resolve("10.1.2.3:4000", NULL, "10.9.9.9", NULL, &result, &error), 0);
	assert_string_equal(result.advertise, "10.1.2.3:4000");
	assert_int_equal(result.data_path.s_addr, inet_addr("10.9.9.9"));

	assert_int_equal(addresses_resolve(NULL, "10.1.2.3:5000", NULL, NULL, &result, &error),
			 0);
	assert_string_equal(result.listen, "0.0.0.0:2377");
	assert_string_equal(result.advertise, "10.1.2.3:5000");

	assert_int_equal(
	    addresses_resolve(NULL, "[2001:db8::1]:5000", "10.1.2.3", NULL, &result, &error), 0);
	assert_string_equal(result.advertise, "[2001:db8::1]:5000");
	assert_string_equal(result.host, "2001:db8::1");
}

static void interfaces_stand_for_their_address(void **state)
{
	(void)state;
	assert_int_equal(addresses_resolve("lo", "lo:4000", "lo", NULL, &result, &error), 0);
	assert_string_equal(result.listen, "127.0.0.1:2377");
	assert_string_equal(result.advertise, "127.0.0.1:4000");
	assert_int_equal(result.data_path.s_addr, inet_addr("127.0.0.1"));
}

/* A manager sees by which of its addresses a node comes: it need not be told. */
static void who_joins_is_known_by_its_way(void **state)
{
	const struct sockaddr_in manager = {.sin_family = AF_INET,
					    .sin_port = htons(2377),
					    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

	(void)state;
	assert_int_equal(addresses_resolve("0.0.0.0:2377", NULL, NULL,
					   (const struct sockaddr *)&manager, &result, &error),
			 0);
	assert_string_equal(result.advertise, "127.0.0.1:2377");
}

/* A cloud's network translates 198.51.100.1 (RFC 5737: nobody's) to the machine's own address, on
 * which alone tunnels arrive. */
static void known_by_an_address_that_is_translated(void **state)
{
	const struct sockaddr_in manager = {.sin_family = AF_INET,
					    .sin_port = htons(2377),
					    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const struct sockaddr *there = (const struct sockaddr *)&manager;
	char here[ADDRESSES_TEXT];

	(void)state;
	assert_int_equal(
	    addresses_resolve("0.0.0.0:4001", "198.51.100.1:4000", NULL, there, &result, &error),
	    0);
	assert_string_equal(result.advertise, "198.51.100.1:4000");
	assert_false(result.own);
	assert_int_equal(result.data_path.s_addr, htonl(INADDR_LOOPBACK));
	assert_false(addresses_follow(&result, there)); /* it never was its own */
	addresses_here(&result, here);
	assert_string_equal(here, "127.0.0.1:4001");
	assert_int_equal(
	    addresses_resolve("127.0.0.1:4001", "198.51.100.1", NULL, NULL, &result, &error), 0);
	assert_int_equal(result.data_path.s_addr, htonl(INADDR_LOOPBACK));
	assert_int_equal(result.tunnel.s_addr, htonl(INADDR_LOOPBACK));
	/* Others may be without another way. */
	assert_int_equal(
	    addresses_resolve(NULL, "198.51.100.1", "198.51.100.2", there, &result, &error), 0);
	assert_int_equal(result.data_path.s_addr, inet_addr("198.51.100.2"));
	assert_int_equal(result.tunnel.s_addr, htonl(INADDR_LOOPBACK));
	assert_false(addresses_follow(&result, there));
	/* A node of before noted what it advertises, and nothing else. */
	result.data_path.s_addr = inet_addr("198.51.100.1");
	result.tunnel.s_addr = 0;
	assert_true(addresses_follow(&result, there));
	assert_int_equal(result.data_path.s_addr, htonl(INADDR_LOOPBACK));
	assert_string_equal(result.host, "198.51.100.1");
}

static void a_machine_has_another_address(void **state)
{
	const struct sockaddr_in manager = {.sin_family = AF_INET,
					    .sin_port = htons(2377),
					    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const struct sockaddr *there = (const struct sockaddr *)&manager;

	(void)state;
	assert_int_equal(
	    addresses_resolve("0.0.0.0:2377", "198.51.100.1:4000", NULL, NULL, &result, &error),
	    0);
	result.own = true;
	result.data_path.s_addr = result.tunnel.s_addr = inet_addr("198.51.100.1");
	assert_true(addresses_follow(&result, there));
	assert_string_equal(result.host, "127.0.0.1");
	assert_string_equal(result.advertise, "127.0.0.1:4000");
	assert_string_equal(result.listen, "0.0.0.0:2377");
	assert_int_equal(result.data_path.s_addr, htonl(INADDR_LOOPBACK));
	assert_false(addresses_follow(&result, there));
}

static void refused_in_dockers_words(void **state)
{
	static const struct {
		const char *listen, *advertise, *data_path, *says;
	} cases[] = {
	    {"nowhere0", NULL, NULL, "listen address must be an IP address or network interface"},
	    {"0.0.0.0:70000", "10.1.2.3", NULL, "listen address must be"},
	    {"0.0.0.0:", "10.1.2.3", NULL, "listen address must be"},
	    {NULL, "0.0.0.0", NULL, "advertise address must be a non-zero IP address"},
	    {NULL, "10.1.2", NULL, "advertise address must be"},
	    {NULL, "10.1.2.3", "10.1.2.3:4789", "data path address must be"},
	    {NULL, "2001:db8::1", NULL, "2001:db8::1 cannot be the data path address"},
	};
	const struct node_addresses before = result;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(addresses_resolve(cases[i].listen, cases[i].advertise,
						   cases[i].data_path, NULL, &result, &error),
				 -EINVAL);
		if (!strstr(error.message, cases[i].says))
			fail_msg("\"%s\" does not say \"%s\"", error.message, cases[i].says);
	}
	assert_memory_equal(&before, &result, sizeof(before));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_only_address_that_leads_out_is_taken),
	    cmocka_unit_test(one_of_several_has_to_be_named),
	    cmocka_unit_test(interfaces_without_an_address),
	    cmocka_unit_test(another_address_without_a_manager_to_ask),
	    cmocka_unit_test(a_machine_with_ipv6_alone),
	    cmocka_unit_test(the_way_from_the_machine_itself),
	    cmocka_unit_test(ports_and_brackets),
	    cmocka_unit_test(given_addresses),
	    cmocka_unit_test(interfaces_stand_for_their_address),
	    cmocka_unit_test(who_joins_is_known_by_its_way),
	    cmocka_unit_test(known_by_an_address_that_is_translated),
	    cmocka_unit_test(a_machine_has_another_address),
	    cmocka_unit_test(refused_in_dockers_words),
	};

	alone = make_machine();
	return cmocka_run_group_tests(tests, NULL, NULL);
}

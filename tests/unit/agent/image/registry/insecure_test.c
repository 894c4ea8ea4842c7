/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/registry/insecure.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void test_names_and_networks(void **state)
{
	static const char *const entries[] = {"registry.example:5000", "10.1.0.0/17",
					      "2001:db8::/33", "docker.io", NULL};
	static const struct {
		const char *domain;
		bool insecure;
	} cases[] = {
	    {"registry.example:5000", true},   {"10.1.0.1", true},    {"10.1.127.255:5000", true},
	    {"[2001:db8:7fff::1]:5000", true}, {"10.1.128.0", false}, {"10.2.0.1:5000", false},
	    {"[2001:db8:8000::1]", false},     {"docker.io", false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		if (registry_is_insecure(entries, cases[i].domain) != cases[i].insecure)
			fail_msg("%s", cases[i].domain);
	}
}

static void test_names_without_networks(void **state)
{
	static const char *const entries[] = {"registry.example", NULL};

	(void)state;
	assert_true(registry_is_insecure(entries, "registry.example"));
	assert_false(registry_is_insecure(entries, "registry.example:5000"));
	assert_false(registry_is_insecure(entries, "other.example"));
	assert_false(registry_is_insecure(NULL, "registry.example"));
}

static void test_loopback(void **state)
{
	static const char *const yes[] = {"localhost", "localhost:5000", "127.0.0.1:5000",
					  "127.9.9.9", "[::1]:5000"};
	static const char *const no[] = {"127.example.com", "localhost.example", "128.0.0.1",
					 "[::2]:5000", "docker.io"};

	(void)state;
	for (size_t i = 0; i < 5; i++) {
		assert_true(registry_is_loopback(yes[i]) && registry_is_insecure(NULL, yes[i]));
		assert_false(registry_is_loopback(no[i]) || registry_is_insecure(NULL, no[i]));
	}
}

static void test_entries(void **state)
{
	static const char *const good[][2] = {{"registry:5000", "registry:5000"},
					      {"registry:65535", "registry:65535"},
					      {"HTTP://registry", "registry"},
					      {"https://10.0.0.1:5000", "10.0.0.1:5000"},
					      {"[fd00::1]:5000", "[fd00::1]:5000"},
					      {"10.0.0.0/8", "10.0.0.0/8"}};
	static const char *const bad[] = {"",
					  "registry:",
					  "registry:0",
					  "registry:65536",
					  "registry/web",
					  "10.0.0.0/33",
					  "ftp://registry",
					  "a b",
					  "[fd00::1"};
	struct error error;
	const char *name;

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		assert_int_equal(insecure_registry_check(good[i][0], &name, &error), 0);
		assert_string_equal(name, good[i][1]);
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		if (insecure_registry_check(bad[i], &name, &error) != -EINVAL)
			fail_msg("%s", bad[i]);
	}
}

static void test_networks_as_they_are_shown(void **state)
{
	char text[INSECURE_NETWORK_TEXT];

	(void)state;
	assert_true(insecure_registry_network("10.1.2.3/12", text));
	assert_string_equal(text, "10.0.0.0/12");
	assert_true(insecure_registry_network("FD00::1/64", text));
	assert_string_equal(text, "fd00::/64");
	assert_false(insecure_registry_network("registry:5000", text));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_names_and_networks),
	    cmocka_unit_test(test_names_without_networks),
	    cmocka_unit_test(test_loopback),
	    cmocka_unit_test(test_entries),
	    cmocka_unit_test(test_networks_as_they_are_shown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}

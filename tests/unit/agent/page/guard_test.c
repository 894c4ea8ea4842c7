/* SPDX-License-Identifier: BSD-2-Clause */
/* Who may read the page. */
#include "agent/page/guard.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define TOKEN "0123456789abcdef"

static void addresses(void **state)
{
	static const struct {
		const char *text;
		int rc;
		bool is_loopback;
	} cases[] = {
	    {"127.0.0.1:9324", 0, true},    {"127.8.0.1:1", 0, true}, {"[::1]:9324", 0, true},
	    {"0.0.0.0:9324", 0, false},     {"[::]:9324", 0, false},  {"10.0.0.1:9324", 0, false},
	    {"localhost:9324", -EINVAL, 0}, {"9324", -EINVAL, 0},     {"127.0.0.1", -EINVAL, 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct error error = {0};
		bool is_loopback = false;

		print_message("%s\n", cases[i].text);
		assert_int_equal(guard_read_address(cases[i].text, &is_loopback, &error),
				 cases[i].rc);
		assert_int_equal(is_loopback, cases[i].is_loopback);
	}
}

static void tokens(void **state)
{
	static const struct {
		const char *text;
		int rc;
	} cases[] = {{TOKEN, 0},
		     {TOKEN "\n", 0},
		     {TOKEN "\r\n", 0},
		     {"", -EINVAL},
		     {"short\n", -EINVAL},
		     {TOKEN "\nsecond\n", -EINVAL},
		     {"with space " TOKEN, -EINVAL}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct error error = {0};
		char text[64];

		snprintf(text, sizeof(text), "%s", cases[i].text);
		assert_int_equal(guard_read_token(text, "file", &error), cases[i].rc);
		if (!cases[i].rc)
			assert_string_equal(text, TOKEN);
		else
			assert_non_null(strstr(error.message, "openssl rand -hex 16"));
	}
}

static void names_of_others_are_refused(void **state)
{
	static const struct guard open = {0}, certified = {.has_certificates = true};
	static const char *const own[] = {"127.0.0.1:9324", "127.0.0.1",  "localhost:9324",
					  "LocalHost",      "[::1]:9324", "10.0.0.1:80"},
				 *const others[] = {"evil.example:9324", "localhost.evil.example",
						    "127.0.0.1.evil.example", "", "[evil"};

	(void)state;
	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
		assert_int_equal(guard_check(&open, own[i], NULL, NULL), GUARD_WELCOME);
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		assert_int_equal(guard_check(&open, others[i], NULL, NULL), GUARD_FOREIGN);
	assert_int_equal(guard_check(&open, NULL, NULL, NULL), GUARD_FOREIGN);
	assert_int_equal(guard_check(&certified, "node1.example:9324", NULL, NULL), GUARD_WELCOME);
}

static void other_sites_are_refused(void **state)
{
	static const struct guard open = {0};
	static const char host[] = "localhost:9324";

	(void)state;
	assert_int_equal(guard_check(&open, host, "http://localhost:9324", NULL), GUARD_WELCOME);
	assert_int_equal(guard_check(&open, host, "http://localhost:8000", NULL), GUARD_FOREIGN);
	assert_int_equal(guard_check(&open, host, "https://evil.example", NULL), GUARD_FOREIGN);
	assert_int_equal(guard_check(&open, host, "null", NULL), GUARD_FOREIGN);
}

static void the_token_opens(void **state)
{
	static const struct guard guard = {.token = TOKEN};
	static const char host[] = "node1.example:9324";

	(void)state;
	assert_int_equal(guard_check(&guard, host, NULL, "Bearer " TOKEN), GUARD_WELCOME);
	/* "me:" and the token; then with its last letter wrong, and without a colon. */
	assert_int_equal(guard_check(&guard, host, NULL, "Basic bWU6MDEyMzQ1Njc4OWFiY2RlZg=="),
			 GUARD_WELCOME);
	assert_int_equal(guard_check(&guard, host, NULL, "Basic bWU6MDEyMzQ1Njc4OWFiY2RlZw=="),
			 GUARD_NO_TOKEN);
	assert_int_equal(guard_check(&guard, host, NULL, "Basic bWU="), GUARD_NO_TOKEN);
	assert_int_equal(guard_check(&guard, host, NULL, "Basic !"), GUARD_NO_TOKEN);
	assert_int_equal(guard_check(&guard, host, NULL, "Bearer " TOKEN "0"), GUARD_NO_TOKEN);
	assert_int_equal(guard_check(&guard, host, NULL, "Bearer "), GUARD_NO_TOKEN);
	assert_int_equal(guard_check(&guard, host, NULL, NULL), GUARD_NO_TOKEN);
	assert_int_equal(guard_check(&guard, host, "https://evil.example", "Bearer " TOKEN),
			 GUARD_FOREIGN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(addresses),
	    cmocka_unit_test(tokens),
	    cmocka_unit_test(names_of_others_are_refused),
	    cmocka_unit_test(other_sites_are_refused),
	    cmocka_unit_test(the_token_opens),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

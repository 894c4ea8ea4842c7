/* SPDX-License-Identifier: BSD-2-Clause */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "control/api/redact.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

/* JSON with ' for ". */
static json_t *parse(const char *text)
{
	AUTO_FREE char *copy = strdup(text);
	json_t *json;

	for (char *at = strchr(copy, '\''); at; at = strchr(at, '\''))
		*at = '"';
	json = json_loads(copy, 0, NULL);
	assert_non_null(json);
	return json;
}

static void check(api_redactor *redact, const char *answer, const char *wanted)
{
	AUTO_JSON json_t *given = parse(answer), *untouched = parse(answer), *expected = parse(wanted), *shown = redact(given);
	AUTO_FREE char *got = json_dumps(shown, JSON_SORT_KEYS), *text = json_dumps(expected, JSON_SORT_KEYS);

	assert_string_equal(got, text);
	assert_true(json_equal(given, untouched));
}

static void test_a_file_loses_its_keys_wherever_it_stands(void **state)
{
	(void)state;
	check(api_redact_mesh, "{'key': 'x', 'sync': true, 'sync_key': 'x'}", "{'sync': true}");
	check(api_redact_mesh, "[1, {'file': {'key': 'x', 'services': []}}]", "[1, {'file': {'services': []}}]");
}

static void test_a_check_keeps_only_known_keys(void **state)
{
	(void)state;
	check(api_redact_mesh, "{'check': {'type': 'tcp', 'fall': 2}}", "{'check': {'type': 'tcp', 'fall': 2}}");
	check(api_redact_mesh, "{'backends': [{'check': {'type': 'http', 'novel': 'x', 'also': [{'port': 1, 'send': 'x'}]}}]}",
	      "{'backends': [{'check': {'type': 'http', 'also': [{'port': 1, 'hidden': ['send']}], 'hidden': ['novel']}}]}");
}

static void test_a_difference_loses_the_values_of_checks(void **state)
{
	(void)state;
	check(api_redact_mesh,
	      "['~ check: check: {x} -> none', '~ web: backend check: check: {x', '~ check: weight: 1 -> 2', '', '~']",
	      "['~ check: check', '~ web: backend check: check', '~ check: weight: 1 -> 2', '', '~']");
}

static void test_a_service_keeps_only_known_fields(void **state)
{
	(void)state;
	check(api_redact_services,
	      "[{'ID': '1', 'Novel': 'x', 'PreviousSpec': {'Name': 'x'}, 'Spec': {'Name': 'web', 'Labels': {'password': 'x',"
	      " 'fairlead.lb.check': 'x', 'fairlead.lb.check.10.0.0.1': 'x', 'fairlead.lb.server.10.0.0.1': 'weight=2'},"
	      " 'TaskTemplate': {'ContainerSpec': {'Image': 'web:1', 'Env': ['x']}}}}]",
	      "[{'ID': '1', 'Spec': {'Name': 'web', 'Labels': {'fairlead.lb.server.10.0.0.1': 'weight=2'},"
	      " 'TaskTemplate': {'ContainerSpec': {'Image': 'web:1'}}}}]");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_a_file_loses_its_keys_wherever_it_stands),
	    cmocka_unit_test(test_a_check_keeps_only_known_keys),
	    cmocka_unit_test(test_a_difference_loses_the_values_of_checks),
	    cmocka_unit_test(test_a_service_keeps_only_known_fields),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

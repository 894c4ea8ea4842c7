/* SPDX-License-Identifier: BSD-2-Clause */
/* The `check` object and its regular expressions. */
#include "tests/unit/agent/checks/bed.h"

#include <errno.h>

#include "agent/checks/pattern.h"
#include "agent/supervisor/targets.h"
#include "control/base/cleanup.h"

static void defaults_are_those_of_the_manual(void **state)
{
	AUTO_FREE struct check_spec *http = spec_of("{'type':'http'}", NULL);
	AUTO_FREE struct check_spec *slow = spec_of("{'type':'dns','interval':'1m'}", NULL);
	AUTO_FREE struct check_spec *fast = spec_of("{'type':'udp','interval':'0.3s'}", NULL);

	(void)state;
	assert_int_equal(http->timing.interval_ms, 2000);
	assert_int_equal(http->timing.timeout_ms, 1200);
	assert_int_equal(http->timing.rise, 2);
	assert_int_equal(http->timing.fall, 3);
	for (long status = -1; status < 1000; status++)
		assert_int_equal(check_status_passes(&http->request, status), status >= 200 && status < 400);
	assert_int_equal(slow->timing.timeout_ms, 5000);
	assert_int_equal(fast->timing.timeout_ms, 150);
	assert_false(fast->request.require_reply);
}

/* Equal to the byte, because equal checks must share a probe. */
static void a_backend_changes_keys_or_replaces_the_check(void **state)
{
	static const char *const cases[][3] = {
	    {"{'type':'http','path':'/long/path','rise':5}", "{'path':'/x','port':81}",
	     "{'type':'http','path':'/x','rise':5,'port':81}"},
	    {"{'type':'http','path':'/x','rise':5}", "{'type':'tcp'}", "{'type':'tcp'}"},
	    {"{'type':'tcp'}", "{'interval':'500ms'}", "{'type':'tcp','interval':'0.5s'}"},
	    {"{'type':'tcp','timeout':'1s'}", "{'interval':'500ms'}", "{'type':'tcp','interval':'0.5s'}"},
	    {"{'type':'tcp','timeout':'1s'}", "{'interval':'9s'}", "{'type':'tcp','interval':'9s'}"},
	    {"{'type':'tcp','timeout':'300ms'}", "{'interval':'9s'}", "{'type':'tcp','interval':'9s','timeout':'300ms'}"},
	    {"{'type':'https','ca':'/ca.pem'}", "{'verify':false}", "{'type':'https'}"},
	    {"{'type':'udp','send':'long text'}", "{'send_hex':'4a4B'}", "{'type':'udp','send':'JK'}"},
	    {"{'type':'http','status':500}", "{'status':['200-202',204]}", "{'type':'http','status':[204,'200',201,202]}"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		AUTO_FREE struct check_spec *service = spec_of(cases[i][0], NULL);
		AUTO_FREE struct check_spec *backend = spec_of(cases[i][1], service);
		AUTO_FREE struct check_spec *expected = spec_of(cases[i][2], NULL);

		assert_memory_equal(backend, expected, sizeof(*expected));
	}
}

static void checks_that_cannot_work_are_refused(void **state)
{
	static const char *const cases[][2] = {
	    {"'tcp'", "must be an object"},
	    {"{}", "type: missing"},
	    {"{'type':'smtp'}", "use one of"},
	    {"{'type':'tcp','intervall':'1s'}", "did you mean \"interval\""},
	    {"{'type':'tcp','path':'/'}", "path: does not apply to a check of type \"tcp\""},
	    {"{'type':'none','rise':1}", "does not apply"},
	    {"{'type':'tcp','interval':2}", "with its unit"},
	    {"{'type':'tcp','interval':'99ms'}", "from 100ms"},
	    {"{'type':'tcp','interval':'2h'}", "to 1h"},
	    {"{'type':'tcp','timeout':'3s'}", "longer than \"interval\""},
	    {"{'type':'tcp','fall':0}", "use 1 to 100"},
	    {"{'type':'tcp','address':'224.0.0.1'}", "multicast"},
	    {"{'type':'http','path':'health'}", "begin with \"/\""},
	    {"{'type':'http','path':'/a b'}", "%20"},
	    {"{'type':'http','host':'http://web'}", "is not a host"},
	    {"{'type':'http','method':'GET /'}", "is not a method"},
	    {"{'type':'http','headers':{'A':'b\\r\\nC: d'}}", "one line"},
	    {"{'type':'http','headers':{'host':'b'}}", "key \"host\""},
	    {"{'type':'http','status':[]}", "must be a status"},
	    {"{'type':'http','status':[200,'300-200']}", "status[1]"},
	    {"{'type':'http','status':'200-600'}", "must be a status"},
	    {"{'type':'http','status':'200-300-400'}", "must be a status"},
	    {"{'type':'http','method':'HEAD','expect':'ok'}", "use GET"},
	    {"{'type':'http','expect':''}", "has 0 bytes"},
	    {"{'type':'http','regex':'a)(b'}", "unmatched closing parenthesis, at offset 1"},
	    {"{'type':'https','verify':'yes'}", "true or false"},
	    {"{'type':'https','ca':'/ca.pem','verify':false}", "remove one"},
	    {"{'type':'https','ca':'ca.pem'}", "absolute"},
	    {"{'type':'udp','send_hex':'abc'}", "pairs of hex digits"},
	    {"{'type':'udp','send':'a','send_hex':'ab'}", "remove one"},
	    {"{'type':'udp','expect':'a','require_reply':false}", "need a reply"},
	    {"{'type':'dns','name':'a..b'}", "not a domain name"},
	    {"{'type':'dns','name':'a b'}", "not a domain name"},
	    {"{'type':'command'}", "\"command\" is missing"},
	    {"{'type':'command','command':'/bin/true x'}", "no shell"},
	    {"{'type':'command','command':['true']}", "absolute"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct check_spec *spec = NULL;
		struct error error;

		if (spec_read(cases[i][0], NULL, &spec, &error) != -EINVAL)
			fail_msg("accepted: %s", cases[i][0]);
		assert_contains(error.message, cases[i][1]);
		assert_null(spec);
	}
}

static void a_check_goes_to_a_port_of_its_protocol(void **state)
{
	struct dp_port ports[] = {{.protocol = IPPROTO_UDP}, {.protocol = IPPROTO_TCP}};
	struct static_service service = {.ports = ports, .port_count = 2};
	AUTO_FREE struct check_spec *http = spec_of("{'type':'http'}", NULL);
	AUTO_FREE struct check_spec *dns = spec_of("{'type':'dns'}", NULL);

	(void)state;
	assert_ptr_equal(targets_port(&service, http), &ports[1]);
	assert_ptr_equal(targets_port(&service, dns), &ports[0]);
	service.port_count = 1;
	assert_ptr_equal(targets_port(&service, http), &ports[0]);
}

static int match(const char *regex, const char *bytes, size_t size)
{
	struct check_pattern *pattern = NULL;
	int rc;

	assert_int_equal(check_pattern_compile(regex, &pattern, NULL), 0);
	rc = check_pattern_match(pattern, bytes, size);
	check_pattern_free(pattern);
	return rc;
}

static void a_regex_searches_every_line_within_a_limit(void **state)
{
	static char body[CHECK_ANSWER_BYTES_MAX];

	(void)state;
	assert_int_equal(match("^OK$", "state:\r\nOK\r\n", 12), 1);
	assert_int_equal(match("^OK$", "NOT OK\n", 7), 0);
	assert_int_equal(match("up|(?i)READY \\d+", "\0\xff ready 42", 11), 1);
	assert_int_equal(match("a.*b", "a\nb", 3), 0);
	memset(body, 'a', sizeof(body));
	assert_int_equal(match("a.*\\d", body, sizeof(body)), -E2BIG);
	body[sizeof(body) - 1] = 'z';
	assert_int_equal(match("(x|y|az)$", body, sizeof(body)), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(defaults_are_those_of_the_manual),
	    cmocka_unit_test(a_backend_changes_keys_or_replaces_the_check),
	    cmocka_unit_test(checks_that_cannot_work_are_refused),
	    cmocka_unit_test(a_check_goes_to_a_port_of_its_protocol),
	    cmocka_unit_test(a_regex_searches_every_line_within_a_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/image/change.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Each after those before it, and what the config is then. */
static void test_changes(void **state)
{
	static const char *const cases[][2] = {
	    {"CMD echo $A", "{\"Cmd\":[\"/bin/sh\",\"-c\",\"echo $A\"]}"},
	    {"cmd [\"httpd\", \"-f\"]", "{\"Cmd\":[\"httpd\",\"-f\"]}"},
	    {"ENTRYPOINT [\"/init\"]", "{\"Entrypoint\":[\"/init\"]}"},
	    {"ENV A=1 B=\"two words\" C=a\\ b", "{\"Env\":[\"A=1\",\"B=two words\",\"C=a b\"]}"},
	    {"ENV A the rest = all", "{\"Env\":[\"A=the rest = all\",\"B=two words\",\"C=a b\"]}"},
	    {"EXPOSE 80 53/udp 90-91",
	     "{\"ExposedPorts\":{\"53/udp\":{},\"80/tcp\":{},\"90/tcp\":{},\"91/tcp\":{}}}"},
	    {"HEALTHCHECK --interval=1m --retries=3 CMD true",
	     "{\"Healthcheck\":{\"Interval\":60000000000,\"Retries\":3,"
	     "\"Test\":[\"CMD-SHELL\",\"true\"]}}"},
	    {"HEALTHCHECK CMD [\"/check\", \"-q\"]",
	     "{\"Healthcheck\":{\"Test\":[\"CMD\",\"/check\",\"-q\"]}}"},
	    {"HEALTHCHECK NONE", "{\"Healthcheck\":{\"Test\":[\"NONE\"]}}"},
	    {"LABEL a=1 b='x y'", "{\"Labels\":{\"a\":\"1\",\"b\":\"x y\"}}"},
	    {"ONBUILD RUN make", "{\"OnBuild\":[\"RUN make\"]}"},
	    {"STOPSIGNAL SIGQUIT", "{\"StopSignal\":\"SIGQUIT\"}"},
	    {"USER web:web", "{\"User\":\"web:web\"}"},
	    {"VOLUME /a /b", "{\"Volumes\":{\"/a\":{},\"/b\":{}}}"},
	    {"VOLUME [\"/c d\"]", "{\"Volumes\":{\"/a\":{},\"/b\":{},\"/c d\":{}}}"},
	    {"WORKDIR /srv", "{\"WorkingDir\":\"/srv\"}"},
	    {"WORKDIR www", "{\"WorkingDir\":\"/srv/www\"}"},
	};
	json_t *run = json_object();

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct error error = {0};
		json_t *wanted = json_loads(cases[i][1], 0, NULL), *value;
		const char *key = json_object_iter_key(json_object_iter(wanted));
		if (image_change_apply(run, cases[i][0], &error))
			fail_msg("%s: %s", cases[i][0], error.message);
		value = json_object_get(run, key);
		if (!json_equal(value, json_object_get(wanted, key)))
			fail_msg("%s: %s", cases[i][0], json_dumps(value, JSON_ENCODE_ANY));
		json_decref(wanted);
	}
	json_decref(run);
}

static void test_what_is_none(void **state)
{
	static const char *const cases[][2] = {
	    {"RUN make", "RUN is not a valid change command"},
	    {"", " is not a valid change command"},
	    {"CMD", "CMD requires at least one argument"},
	    {"ENV A", "A must have two arguments"},
	    {"ENV A=1 B", "can't find = in \"B\""},
	    {"LABEL a=\"1", "can't find = in"},
	    {"EXPOSE 80 http", "Invalid containerPort: http"},
	    {"EXPOSE 65536", "Invalid containerPort: 65536"},
	    {"EXPOSE 9-8", "Invalid containerPort: 9-8"},
	    {"HEALTHCHECK --interval=x CMD true", "duration"},
	    {"HEALTHCHECK --odd=1 CMD true", "unknown flag: --odd=1"},
	    {"HEALTHCHECK CMD", "neither NONE nor CMD and a command"},
	    {"USER \xff", "is not valid UTF-8"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct error error = {0};
		json_t *run = json_object();
		assert_int_equal(image_change_apply(run, cases[i][0], &error), -EINVAL);
		if (!strstr(error.message, cases[i][1]))
			fail_msg("%s: %s", cases[i][0], error.message);
		json_decref(run);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_changes),
					   cmocka_unit_test(test_what_is_none)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* What crun is told of docker exec's command: the container's own process, but for what was asked. */
#include "agent/container/exec_spec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "agent/oci/capabilities.h"
#include "control/base/json_auto.h"
#include "tests/unit/alone.h"

#define FOLDER "/tmp/container"
#define SPEC   "/tmp/exec.json"

static const struct container_view view = {.folder = FOLDER};

static int set_up(void **state)
{
	(void)state;
	alone_write(FOLDER "/config.json", "{\"process\":{\"terminal\":true,\"user\":{\"uid\":1,"
					   "\"gid\":2},\"args\":[\"server\"],\"cwd\":\"/srv\","
					   "\"env\":[\"PATH=/"
					   "bin\",\"A=1\"],\"capabilities\":{\"bounding\":[\"CAP_"
					   "CHOWN\"]},\"noNewPrivileges\":true}}");
	alone_write(FOLDER "/merged/etc/passwd", "web:x:1000:1001::/www:/bin/sh\n");
	return 0;
}

static json_t *write_it(const struct exec_options *options)
{
	struct error error = {0};
	json_t *spec;

	if (exec_spec_write(&view, options, SPEC, &error))
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
	spec = json_loads(alone_read(SPEC), 0, NULL);
	assert_non_null(spec);
	return spec;
}

static void assert_json(const json_t *spec, const char *key, const char *wanted)
{
	AUTO_JSON json_t *value = json_loads(wanted, JSON_DECODE_ANY, NULL);

	assert_non_null(value);
	if (!json_equal(json_object_get(spec, key), value))
		fail_msg("%s: %s", key, json_dumps(json_object_get(spec, key), JSON_ENCODE_ANY));
}

static void plain_it_is_as_the_container_is(void **state)
{
	static const char *const args[] = {"ls", "-l", NULL};
	AUTO_JSON json_t *spec =
	    write_it(&(struct exec_options){.args = args, .user = "", .workdir = ""});

	(void)state;
	assert_json(spec, "args", "[\"ls\",\"-l\"]");
	assert_json(spec, "terminal", "false");
	assert_json(spec, "cwd", "\"/srv\"");
	assert_json(spec, "env", "[\"PATH=/bin\",\"A=1\"]");
	assert_json(spec, "capabilities", "{\"bounding\":[\"CAP_CHOWN\"]}");
	assert_json(spec, "noNewPrivileges", "true");
	assert_int_equal(json_number_or(json_object_get(spec, "user"), "uid", 0), 1);
}

static void what_is_asked_for(void **state)
{
	static const char *const args[] = {"ls", NULL}, *const env[] = {"A=2", "B=3", "PATH", NULL};
	AUTO_JSON json_t *spec = write_it(&(struct exec_options){.args = args,
								 .env = env,
								 .user = "web",
								 .workdir = "/tmp",
								 .tty = true,
								 .rows = 41,
								 .columns = 151,
								 .privileged = true});
	const json_t *bounding = json_object_get(json_object_get(spec, "capabilities"), "bounding");

	(void)state;
	assert_json(spec, "terminal", "true");
	assert_json(spec, "consoleSize", "{\"height\":41,\"width\":151}");
	assert_json(spec, "cwd", "\"/tmp\"");
	assert_json(spec, "env", "[\"A=2\",\"HOME=/www\",\"TERM=xterm\",\"B=3\"]");
	assert_int_equal(json_array_size(bounding), __builtin_popcountll(capabilities_of_host()));
	assert_int_equal(json_number_or(json_object_get(spec, "user"), "uid", 0), 1000);
	assert_int_equal(json_number_or(json_object_get(spec, "user"), "gid", 0), 1001);
}

static void what_cannot_be(void **state)
{
	static const char *const args[] = {"ls", NULL}, *const none[] = {NULL},
				 *const binary[] = {"\xff", NULL};
	static const struct {
		struct exec_options options;
		int rc;
		const char *error;
	} cases[] = {
	    {{.args = NULL}, -EINVAL, "No exec command specified"},
	    {{.args = none}, -EINVAL, "No exec command specified"},
	    {{.args = binary}, -EINVAL, "Cmd: holds text that is not UTF-8"},
	    {{.args = args, .user = "me"},
	     -ENOENT,
	     "unable to find user me: no matching entries in passwd file"},
	};
	struct error error;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(exec_spec_write(&view, &cases[i].options, SPEC, &error),
				 cases[i].rc);
		assert_string_equal(error.message, cases[i].error);
	}
	assert_int_equal(
	    exec_spec_write(&view, &(struct exec_options){.args = args}, "/tmp/absent/x", &error),
	    -ENOENT);
	for (int i = 0; i < 2; i++) {
		alone_write(FOLDER "/config.json", i ? "{\"process\":{}}" : "{");
		assert_int_equal(
		    exec_spec_write(&view, &(struct exec_options){.args = args}, SPEC, &error),
		    -EIO);
		assert_string_equal(error.message, FOLDER "/config.json: is damaged");
	}
	assert_int_equal(exec_spec_write(&(struct container_view){.folder = "/tmp/absent"},
					 &(struct exec_options){.args = args}, SPEC, &error),
			 -ENOENT);
}

static void why_it_did_not_start_in_dockers_words(void **state)
{
#define BEFORE "OCI runtime exec failed: exec failed: unable to start container process: "
	char text[256];

	(void)state;
	exec_spec_refusal("executable file `x` not found in $PATH: No such file or directory\n",
			  "x", text, sizeof(text));
	assert_string_equal(text,
			    BEFORE "exec: \"x\": executable file not found in $PATH: unknown");
	exec_spec_refusal("chdir: No such file or directory\nmore\n", "x", text, sizeof(text));
	assert_string_equal(text, BEFORE "chdir: No such file or directory: unknown");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(plain_it_is_as_the_container_is, set_up),
	    cmocka_unit_test_setup(what_is_asked_for, set_up),
	    cmocka_unit_test_setup(what_cannot_be, set_up),
	    cmocka_unit_test(why_it_did_not_start_in_dockers_words),
	};

	alone_enter();
	return cmocka_run_group_tests_name("exec_spec", tests, NULL, NULL);
}

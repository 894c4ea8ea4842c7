/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/settings.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct settings settings;
static struct error error;

/* Words, the last NULL. */
static int read_words(char **words)
{
	int count = 0;

	while (words[count])
		count++;
	optind = 0; /* getopt begins anew */
	error = (struct error){0};
	settings_release(&settings);
	return settings_read(count, words, &settings, &error);
}
#define READ(...) read_words((char *[]){(char *)"fairleadd", __VA_ARGS__, NULL})

static char *write_file(const char *text)
{
	static char path[64];
	int fd;

	strcpy(path, "/tmp/fairlead-settings-XXXXXX");
	fd = mkstemp(path);
	assert_true(fd >= 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
	return path;
}

static void defaults_and_flags(void **state)
{
	(void)state;
	assert_int_equal(READ("--state-dir", "/x", "--label", "a=1", "--label", "b", "-l", "warn"),
			 0);
	assert_string_equal(settings.state_dir, "/x");
	assert_string_equal(settings.run_dir, "/run/fairlead");
	assert_string_equal(settings.docker_socket, "/var/run/docker.sock");
	assert_string_equal(settings.labels[1], "b");
	assert_null(settings.labels[2]);
	assert_int_equal(settings.log_level, LOG_WARN);
}

static void generic_resources(void **state)
{
	(void)state;
	assert_int_equal(READ("--node-generic-resource", "ssd=4", "--node-generic-resource",
			      "gpu=ID1", "--node-generic-resource", "gpu=ID2"),
			 0);
	assert_int_equal(settings_resource_amount(settings.generic_resources[0]), 4);
	assert_int_equal(settings_resource_amount(settings.generic_resources[1]), -1);
	assert_int_equal(READ("--node-generic-resource", "gpu"), -EINVAL);
	assert_string_equal(error.message, "could not parse GenericResource: incorrect term gpu, "
					   "missing '=' or malformed expression");
	assert_int_equal(READ("--node-generic-resource", "gpu=-1"), -EINVAL);
	assert_int_equal(
	    READ("--node-generic-resource", "gpu=ID1", "--node-generic-resource", "gpu=1"),
	    -EINVAL);
}

static void file_and_flags_are_joined(void **state)
{
	char *path =
	    write_file("{\"uplink\": \"eth1\", \"label\": [\"zone=a\"], \"log-level\": \"error\"}");

	(void)state;
	assert_int_equal(READ("--config-file", path, "--label", "x=1"), 0);
	assert_string_equal(settings.uplink, "eth1");
	assert_string_equal(settings.labels[0], "x=1");
	assert_string_equal(settings.labels[1], "zone=a");
	assert_int_equal(settings.log_level, LOG_ERROR);
	unlink(path);
}

/* Files that were written for dockerd: its names of lists, and what it takes for a registry. */
static void registries_without_certificates(void **state)
{
	char *path = write_file("{\"insecure-registries\": [\"10.0.0.0/8\", \"http://hub:5000\"], "
				"\"labels\": [\"zone=a\"]}");

	(void)state;
	assert_int_equal(READ("--config-file", path, "--insecure-registry", "other"), 0);
	assert_string_equal(settings.insecure_registries[0], "other");
	assert_string_equal(settings.insecure_registries[1], "10.0.0.0/8");
	assert_string_equal(settings.insecure_registries[2], "hub:5000");
	assert_string_equal(settings.labels[0], "zone=a");
	unlink(path);
	assert_int_equal(READ("--insecure-registry", "hub:5000/web"), -EINVAL);
	assert_string_equal(error.message,
			    "insecure registry hub:5000/web is not valid: HOST, HOST:PORT "
			    "or a network like 10.0.0.0/8");
}

static void certificates_open_tcp(void **state)
{
	char *path = write_file("{\"host\": [\"tcp://0.0.0.0:2376\"], \"tlsverify\": true, "
				"\"tlscacert\": \"a\", \"tlscert\": \"b\"}");

	(void)state;
	assert_int_equal(READ("--config-file", path, "--tlskey", "c"), 0);
	assert_true(settings.tls_verify);
	assert_string_equal(settings.tls_key, "c");
	assert_int_not_equal(READ("--config-file", path), 0);
	unlink(path);
}

/* In dockerd's words, where it has some. */
static void what_is_wrong_is_named(void **state)
{
	static const struct {
		const char *file, *says;
	} cases[] = {
	    {"{\"up-link\": \"eth1\"}",
	     "the following directives don't match any configuration option: up-link"},
	    {"{\"state-dir\": \"/y\"}", "the following directives are specified both as a flag and "
					"in the configuration file: state-dir"},
	    {"{\"uplink\": 5}", "\"uplink\" is to be a text"},
	    {"{\"label\": \"a\"}", "\"label\" is to be a list of texts"},
	    {"{\"label\": [1]}", "\"label\" is to be a list of texts"},
	    {"{\"log-level\": \"loud\"}", "invalid logging level: loud"},
	    {"{\"config-file\": \"x\"}", "don't match any configuration option: config-file"},
	    {"{\"tlsverify\": 1}", "\"tlsverify\" is to be true or false"},
	    {"{\"host\": [\"tcp://0.0.0.0:2376\"]}", "(--tlsverify is missing)"},
	    {"{\"host\": [\"tcp://0.0.0.0:2376\"], \"tlsverify\": false}",
	     "(--tlsverify is missing)"},
	    {"{\"host\": [\"tcp://0.0.0.0:2376\"], \"tlsverify\": true, \"tlscacert\": \"a\"}",
	     "(--tlscert is missing)"},
	    {"{\"host\": [\"fd://\"]}", "answers at unix://PATH"},
	    {"{\"docker-socket\": \"no\"}", "the full path of a socket, or \"none\""},
	    {"[]", "it is to be an object"},
	    {"{", "line 1"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char *path = write_file(cases[i].file);

		assert_int_not_equal(READ("--config-file", path, "--state-dir", "/x"), 0);
		if (!strstr(error.message, cases[i].says))
			fail_msg("%s: \"%s\" does not say \"%s\"", cases[i].file, error.message,
				 cases[i].says);
		unlink(path);
	}
	assert_int_equal(READ("--log-level", "loud"), -EINVAL);
	assert_int_equal(READ("surplus"), -EINVAL);
	assert_non_null(strstr(error.message, "surplus"));
	assert_int_not_equal(READ("--config-file", "/nowhere/daemon.json"), 0);
}

/* Words and their refusal; NULL: they are good. */
static void refuses(const char *message, char **words)
{
	const int rc = read_words(words);

	if (!message && rc)
		fail_msg("%s is refused: %s", words[2], error.message);
	if (message && (rc != -EINVAL || !strstr(error.message, message)))
		fail_msg("%s: %d, \"%s\" does not say \"%s\"", words[2], rc, error.message,
			 message);
}
#define REFUSES(message, ...) refuses(message, (char *[]){(char *)"fairleadd", __VA_ARGS__, NULL})

static void amounts_and_names_do_not_mix(void **state)
{
	static const char mixed[] = "mixed discrete and named resources in expression 'gpu=";

	(void)state;
	REFUSES(NULL, "--node-generic-resource", "a=1", "--node-generic-resource", "ab=x");
	REFUSES(NULL, "--node-generic-resource", "a=0x", "--node-generic-resource", "a=b");
	REFUSES(mixed, "--node-generic-resource", "gpu=1", "--node-generic-resource", "gpu=a");
	REFUSES(mixed, "--node-generic-resource", "gpu=0", "--node-generic-resource", "gpu=a");
	REFUSES(mixed, "--node-generic-resource", "gpu=a", "--node-generic-resource", "gpu=0");
	REFUSES(mixed, "--node-generic-resource", "gpu=1", "--node-generic-resource", "gpu=1");
	REFUSES("incorrect term =4", "--node-generic-resource", "=4");
	REFUSES("incorrect term a=", "--node-generic-resource", "a=");
	REFUSES("incorrect term a=b=c", "--node-generic-resource", "a=b=c");
	REFUSES("cannot ask for negative resource ssd", "--node-generic-resource", "ssd=-4");
	assert_int_equal(settings_resource_amount("a=0"), 0);
	assert_int_equal(settings_resource_amount("a=4x"), -1);
}

/* Whoever reads it sees names of nodes and services. */
static void who_may_read_the_page(void **state)
{
	static const char open_[] = "whoever reached it would see all nodes and services";

	(void)state;
	REFUSES(NULL, "--page-addr", "127.0.0.1:9324");
	REFUSES(NULL, "--page-addr", "0.0.0.0:9324", "--page-token-file", "t");
	REFUSES(NULL, "--page-addr", "0.0.0.0:9324", "--tlsverify", "--tlscacert", "a", "--tlscert",
		"b", "--tlskey", "c");
	REFUSES(open_, "--page-addr", "0.0.0.0:9324");
	REFUSES(open_, "--page-addr", "0.0.0.0:9324", "--tlscacert", "a", "--tlscert", "b",
		"--tlskey", "c");
	REFUSES(open_, "--page-addr", "0.0.0.0:9324", "--tlsverify", "--tlscert", "b", "--tlskey",
		"c");
	REFUSES(open_, "--page-addr", "0.0.0.0:9324", "--tlsverify", "--tlscacert", "a", "--tlskey",
		"c");
	REFUSES(open_, "--page-addr", "0.0.0.0:9324", "--tlsverify", "--tlscacert", "a",
		"--tlscert", "b");
	REFUSES("--page-addr odd", "--page-addr", "odd");
	REFUSES("--page-token-file is for --page-addr, which is not set", "--page-token-file", "t");
}

/* Who reaches the API is root on the machine. */
static void tcp_wants_all_of_the_certificates(void **state)
{
	char *const host = (char *)"tcp://0.0.0.0:2376";

	(void)state;
	REFUSES(NULL, "-H", host, "--tlsverify", "--tlscacert", "a", "--tlscert", "b", "--tlskey",
		"c");
	REFUSES(NULL, "-H", "unix:///a", "-H", "unix:///b");
	REFUSES("(--tlsverify is missing)", "-H", host, "--tlscacert", "a", "--tlscert", "b",
		"--tlskey", "c");
	REFUSES("(--tlscacert is missing)", "-H", host, "--tlsverify", "--tlscert", "b", "--tlskey",
		"c");
	REFUSES("(--tlscert is missing)", "-H", host, "--tlsverify", "--tlscacert", "a", "--tlskey",
		"c");
	REFUSES("(--tlskey is missing)", "-H", "unix:///a", "-H", host, "--tlsverify",
		"--tlscacert", "a", "--tlscert", "b");
}

static void where_dockers_socket_is(void **state)
{
	(void)state;
	REFUSES(NULL, "--docker-socket", "/a");
	assert_string_equal(settings.docker_socket, "/a");
	REFUSES(NULL, "--docker-socket", "none");
	REFUSES("the full path of a socket, or \"none\"", "--docker-socket", "a");
}

static void lists_have_room_for_so_many(void **state)
{
	char *words[2 * (SETTINGS_LIST_MAX + 1) + 2] = {(char *)"fairleadd"};
	size_t count = 1;

	(void)state;
	for (int i = 0; i < SETTINGS_LIST_MAX; i++) {
		words[count++] = (char *)"--label";
		words[count++] = (char *)"a";
	}
	assert_int_equal(read_words(words), 0);
	assert_string_equal(settings.labels[SETTINGS_LIST_MAX - 1], "a");
	assert_null(settings.labels[SETTINGS_LIST_MAX]);
	words[count++] = (char *)"--label";
	words[count++] = (char *)"b";
	assert_int_equal(read_words(words), -E2BIG);
}

static void what_is_not_said_has_its_default(void **state)
{
	(void)state;
	assert_int_equal(READ("--crun", "/my/crun"), 0);
	assert_string_equal(settings.crun, "/my/crun");
	assert_string_equal(settings.state_dir, "/var/lib/fairlead");
	assert_string_equal(settings.member_address, "0.0.0.0:7946");
	assert_string_equal(settings.dataplane, "xdp");
	assert_string_equal(settings.uplink_mode, "auto");
	assert_int_equal(settings.log_level, LOG_INFO);
	assert_null(settings.hosts[0]);
	assert_false(settings.tls_verify || settings.help || settings.version || settings.check);
	assert_int_equal(READ("--log-level", "debug", "--validate"), 0);
	assert_int_equal(settings.log_level, LOG_DEBUG);
	assert_true(settings.check);
	assert_int_equal(READ("-l", "error", "-v", "-h"), 0);
	assert_int_equal(settings.log_level, LOG_ERROR);
	assert_true(settings.version && settings.help);
	/* Who asks for help needs no good file. */
	assert_int_equal(READ("--config-file", "/no/such", "--help"), 0);
	assert_int_equal(READ("--config-file", "/no/such", "--version"), 0);
	assert_int_not_equal(READ("--config-file", "/no/such", "--validate"), 0);
	assert_int_not_equal(READ("--metrics-addr", "odd"), 0);
	assert_int_equal(READ("--metrics-addr", "127.0.0.1:9323"), 0);
	assert_int_equal(READ("--no-such-flag"), -EINVAL);
	assert_string_equal(error.message, "see fairleadd --help");
}

static void flags_of_a_file(void **state)
{
	char *path = write_file("{\"tlsverify\": true, \"tlscacert\": \"a\"}");

	(void)state;
	assert_int_equal(READ("--config-file", path), 0);
	assert_true(settings.tls_verify);
	assert_int_equal(READ("--config-file", path, "--tlsverify"), -EINVAL);
	unlink(path);
	path = write_file("{\"tlsverify\": false, \"label\": []}");
	assert_int_equal(READ("--config-file", path), 0);
	assert_false(settings.tls_verify);
	assert_null(settings.labels[0]);
	unlink(path);
	path = write_file("{\"node-generic-resources\": [\"a=1\"], \"hosts\": [\"unix:///x\"]}");
	assert_int_equal(READ("--config-file", path), 0);
	assert_string_equal(settings.generic_resources[0], "a=1");
	assert_string_equal(settings.hosts[0], "unix:///x");
	unlink(path);
	/* The first thing that is wrong is told. */
	path = write_file("{\"log-level\": \"loud\", \"uplink\": 5}");
	assert_int_equal(READ("--config-file", path), -EINVAL);
	assert_non_null(strstr(error.message, "loud"));
	unlink(path);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(generic_resources),
	    cmocka_unit_test(defaults_and_flags),
	    cmocka_unit_test(file_and_flags_are_joined),
	    cmocka_unit_test(certificates_open_tcp),
	    cmocka_unit_test(what_is_wrong_is_named),
	    cmocka_unit_test(registries_without_certificates),
	    cmocka_unit_test(amounts_and_names_do_not_mix),
	    cmocka_unit_test(who_may_read_the_page),
	    cmocka_unit_test(tcp_wants_all_of_the_certificates),
	    cmocka_unit_test(where_dockers_socket_is),
	    cmocka_unit_test(lists_have_room_for_so_many),
	    cmocka_unit_test(what_is_not_said_has_its_default),
	    cmocka_unit_test(flags_of_a_file),
	};

	const int failed = cmocka_run_group_tests(tests, NULL, NULL);

	settings_release(&settings);
	return failed;
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* Options of log drivers, with docker's units, bounds and words. */
#include "agent/worker/options/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

static struct container_options options;
static struct error error;

static int set(const char *driver, const char *key, const char *value)
{
	Fl__KeyValue option = FL__KEY_VALUE__INIT, *list[] = {&option};
	Fl__Driver wanted = FL__DRIVER__INIT;

	option.key = (char *)(uintptr_t)key;
	option.value = (char *)(uintptr_t)value;
	wanted.name = (char *)(uintptr_t)driver;
	wanted.options = list;
	wanted.n_options = key ? 1 : 0;
	options = (struct container_options){0};
	return task_log_set(&wanted, &options, &error);
}

static void sizes(void **state)
{
	static const struct {
		const char *text;
		int64_t bytes; /* -1: refused */
	} cases[] = {{"5", 5},
		     {"5b", 5},
		     {"5k", 5 << 10},
		     {"5K", 5 << 10},
		     {"5kb", 5 << 10},
		     {"5m", 5 << 20},
		     {"5MB", 5 << 20},
		     {"5g", 5LL << 30},
		     {"1.5k", 1536},
		     {"5MiB", 5 << 20},
		     {"0", 0},
		     {"", -1},
		     {"m", -1},
		     {"-1", -1},
		     {"5x", -1},
		     {"5mm", -1},
		     {"5bb", -1},
		     {"8589934591g", 8589934591LL << 30},
		     {"8589934592g", -1},
		     {"99999999999999999999", -1}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(set("json-file", "max-size", cases[i].text),
				 cases[i].bytes < 0 ? -EINVAL : 0);
		if (cases[i].bytes >= 0)
			assert_int_equal(options.log_size_bytes_max, cases[i].bytes);
	}
	assert_int_equal(set("syslog", "cache-max-size", "1k"), 0);
	assert_int_equal(options.log_size_bytes_max, 1024);
	assert_int_equal(set("json-file", "max-size", NULL), -EINVAL);
	assert_string_equal(error.message, "invalid size: ''");
}

static void files(void **state)
{
	(void)state;
	assert_int_equal(set("json-file", "max-file", "1"), 0);
	assert_int_equal(options.log_files_max, 1);
	assert_int_equal(set("syslog", "cache-max-file", "7"), 0);
	assert_int_equal(options.log_files_max, 7);
	assert_int_equal(set("json-file", "max-file", "0"), -EINVAL);
	assert_string_equal(error.message, "max-file cannot be less than 1: '0'");
}

static void values_are_read_whole(void **state)
{
	(void)state;
	assert_int_equal(set("json-file", "max-file", "3x"), -EINVAL);
	assert_int_equal(set("json-file", "max-file", "4294967297"), -EINVAL);
	assert_int_equal(set("journald", "cache-disabled", "yes"), -EINVAL);
	assert_int_equal(set("journald", "cache-disabled", "True"), 0);
	assert_true(options.no_log);
	assert_int_equal(set("fluentd", "fluentd-sub-second-precision", "true"), 0);
	assert_true(options.log.sub_second);
	assert_int_equal(set("fluentd", "fluentd-request-ack", "true"), 0);
	assert_true(options.log.wants_ack);
	assert_int_equal(set("fluentd", "fluentd-async-reconnect-interval", "1.5s"), 0);
	assert_int_equal(options.log.reconnect_ms, 1500);
	assert_int_equal(set("fluentd", "fluentd-async-reconnect-interval", "1m"), -EINVAL);
}

static void drivers(void **state)
{
	static const char *const kept[] = {"local", "journald", "syslog", "fluentd"};

	(void)state;
	assert_int_equal(task_log_set(NULL, &options, &error), 0);
	assert_int_equal(set(NULL, NULL, NULL), 0);
	assert_int_equal(options.log_size_bytes_max, 0);
	assert_int_equal(options.log_files_max, 1);
	assert_null(options.log.driver);
	assert_int_equal(set("", NULL, NULL), 0);
	assert_null(options.log.driver);
	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
		assert_int_equal(set(kept[i], NULL, NULL), 0);
		assert_string_equal(options.log.driver, kept[i]);
		assert_int_equal(options.log_size_bytes_max, 20 << 20);
		assert_int_equal(options.log_files_max, 5);
		assert_false(options.no_log);
	}
	assert_int_equal(set("awslogs", NULL, NULL), -EINVAL);
	assert_int_equal(set("gelf", NULL, NULL), -EINVAL); /* it has no default address */
}

static void which_options_a_driver_takes(void **state)
{
	static const struct {
		const char *driver, *key;
		bool takes;
	} cases[] = {{"json-file", "compress", true},
		     {"json-file", "mode", true},
		     {"json-file", "cache-compress", false},
		     {"json-file", "compress cache-compress", false},
		     {"json-file", "max", false},
		     {"json-file", "syslog-address", false},
		     {"journald", "cache-compress", true},
		     {"journald", "max-size", false},
		     {"fluentd", "fluentd-async", true},
		     {"json-file", "syslog-tls-cert", false},
		     {"none", "labels", true}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		assert_int_equal(set(cases[i].driver, cases[i].key, "x"),
				 cases[i].takes ? 0 : -EINVAL);
	assert_int_equal(set("json-file", "syslog-tls-cert", "x"), -EINVAL);
	assert_string_equal(error.message,
			    "unknown log opt 'syslog-tls-cert' for json-file log driver");
}

static void what_goes_beside_each_line(void **state)
{
	const struct {
		const char *key, *const *to;
	} cases[] = {{"labels", &options.log.labels},
		     {"labels-regex", &options.log.labels_regex},
		     {"env", &options.log.env},
		     {"env-regex", &options.log.env_regex},
		     {"tag", &options.log.tag}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(set("json-file", cases[i].key, "x"), 0);
		for (size_t j = 0; j < sizeof(cases) / sizeof(cases[0]); j++)
			assert_int_equal(*cases[j].to != NULL, i == j);
	}
	assert_int_equal(set("syslog", "syslog-facility", "daemon"), 0);
	assert_string_equal(options.log.facility, "daemon");
	assert_int_equal(set("syslog", "syslog-facility", "nosuch"), -EINVAL);
	assert_int_equal(set("syslog", "syslog-format", "rfc5424"), 0);
	assert_string_equal(options.log.format, "rfc5424");
	assert_int_equal(set("gelf", "gelf-address", "udp://192.0.2.1:12201"), 0);
	assert_string_equal(options.log.address, "udp://192.0.2.1:12201");
	assert_int_equal(options.log_size_bytes_max, 20 << 20);
	assert_int_equal(options.log_files_max, 5);
	assert_int_equal(set("fluentd", "fluentd-address", "192.0.2.1:24224"), 0);
	assert_string_equal(options.log.address, "192.0.2.1:24224");
	assert_int_equal(set("journald", "cache-disabled", "1"), 0);
	assert_true(options.no_log);
	assert_int_equal(set("journald", "cache-disabled", "false"), 0);
	assert_false(options.no_log);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(sizes),
	    cmocka_unit_test(files),
	    cmocka_unit_test(values_are_read_whole),
	    cmocka_unit_test(drivers),
	    cmocka_unit_test(which_options_a_driver_takes),
	    cmocka_unit_test(what_goes_beside_each_line),
	};

	return cmocka_run_group_tests_name("log", tests, NULL, NULL);
}

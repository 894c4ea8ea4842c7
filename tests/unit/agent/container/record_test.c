/* SPDX-License-Identifier: BSD-2-Clause */
/* What the next agent finds of a container: all of it, or that it is damaged. */
#include "agent/container/record.h"
#include "control/base/nanoseconds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tests/unit/control/base/power.h"

static char folder[64];

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/record-test-XXXXXX");
	power_reset();
	return mkdtemp(folder) ? 0 : -1;
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return system(command);
}

static const char *const probe[] = {"CMD", "wget", "-q", "http://localhost/", NULL};
static const struct container_options full = {
    .id = "abc123",
    .name = "web.1",
    .image = "nginx:latest",
    .address = "10.0.0.7",
    .stop_signal = "SIGQUIT",
    .stop_grace_ns = 7 * NS_PER_S,
    .tty = true,
    .log_size_bytes_max = 12345,
    .log_files_max = 4,
    .health = {.test = probe,
	       .interval_ns = 2 * NS_PER_S,
	       .timeout_ns = 3 * NS_PER_S,
	       .retries = 9},
};

static void make(const struct container_options *options, struct container_record *record)
{
	struct error error = {0};

	if (record_make(options, NULL, record, &error))
		fail_msg("%s", error.message);
	record->cgroup_path = strdup("/fairlead/abc123");
	assert_int_equal(digest_of("x", 1, &record->image), 0);
	record->labels = json_pack("{s:s}", "a", "b");
	record->mounts = json_array();
}

static void all_of_it_comes_back(void **state)
{
	struct container_record made, read;

	(void)state;
	make(&full, &made);
	assert_int_equal(record_write(folder, &made, NULL), 0);
	assert_int_equal(record_read(folder, &read), 0);
	assert_string_equal(read.id, "abc123");
	assert_string_equal(read.name, "web.1");
	assert_string_equal(read.image_name, "nginx:latest");
	assert_string_equal(read.cgroup_path, "/fairlead/abc123");
	assert_string_equal(read.address, "10.0.0.7");
	assert_true(digest_equal(&read.image, &made.image));
	assert_int_equal(read.created_ns, made.created_ns);
	assert_int_equal(read.stop_signal, SIGQUIT);
	assert_int_equal(read.stop_grace_ns, 7 * NS_PER_S);
	assert_true(read.tty && !read.open_stdin && !read.no_log);
	assert_int_equal(read.log_size_bytes_max, 12345);
	assert_int_equal(read.log_files_max, 4);
	assert_int_equal(read.health.interval_ns, 2 * NS_PER_S);
	assert_int_equal(read.health.timeout_ns, 3 * NS_PER_S);
	assert_int_equal(read.health.start_interval_ns, 2 * NS_PER_S);
	assert_int_equal(read.health.retries, 9);
	assert_int_equal(json_array_size(read.health.test), 3); /* without "CMD" */
	assert_true(json_equal(read.labels, made.labels) && json_equal(read.args, made.args) &&
		    json_equal(read.asked, made.asked) && json_equal(read.mounts, made.mounts));
	record_release(&made);
	record_release(&read);
}

static void docker_has_defaults(void **state)
{
	const struct container_options plain = {.id = "a", .stop_grace_ns = -1};
	struct container_record made;
	const time_t now = time(NULL);

	(void)state;
	make(&plain, &made);
	assert_in_range(made.created_ns / NS_PER_S, now, time(NULL) + 1); /* time() lags a tick */
	assert_string_equal(made.name, "a");
	assert_int_equal(made.stop_signal, SIGTERM);
	assert_int_equal(made.stop_grace_ns, 10 * NS_PER_S);
	assert_int_equal(made.log_files_max, 1);
	assert_null(made.health.test);
	assert_int_equal(made.health.interval_ns, 30 * NS_PER_S);
	assert_int_equal(made.health.timeout_ns, 30 * NS_PER_S);
	assert_int_equal(made.health.start_period_ns, 0);
	assert_int_equal(made.health.start_interval_ns, 5 * NS_PER_S);
	assert_int_equal(made.health.retries, 3);
	record_release(&made);
}

/* What is not said for the container is the image's. */
static void an_image_has_defaults_of_its_own(void **state)
{
	json_t *image =
	    json_loads("{\"StopSignal\":\"SIGINT\",\"Healthcheck\":{\"Test\":[\"CMD\",\"x\"],"
		       "\"Interval\":2000000,\"Timeout\":3000000,\"StartPeriod\":4000000,"
		       "\"StartInterval\":5000000,\"Retries\":6}}",
		       0, NULL);
	struct container_record made;

	(void)state;
	for (int own = 0; own < 2; own++) {
		struct container_options options = {.id = "a"};

		if (own)
			options =
			    (struct container_options){.id = "a",
						       .stop_signal = "9",
						       .health = {.interval_ns = 7000000,
								  .timeout_ns = 7000000,
								  .start_period_ns = 7000000,
								  .start_interval_ns = 7000000,
								  .retries = 7}};
		assert_int_equal(record_make(&options, image, &made, NULL), 0);
		assert_int_equal(made.stop_signal, own ? 9 : SIGINT);
		assert_int_equal(made.health.interval_ns, own ? 7000000 : 2000000);
		assert_int_equal(made.health.timeout_ns, own ? 7000000 : 3000000);
		assert_int_equal(made.health.start_period_ns, own ? 7000000 : 4000000);
		assert_int_equal(made.health.start_interval_ns, own ? 7000000 : 5000000);
		assert_int_equal(made.health.retries, own ? 7 : 6);
		assert_string_equal(json_string_value(json_array_get(made.health.test, 0)), "x");
		record_release(&made);
	}
	json_decref(image);
}

/* The command of a check with so many words, "CMD" included; NULL: it is refused. */
static json_t *check_of(const char *kind, size_t count, json_t *image)
{
	const char *words[HEALTH_WORDS_MAX + 2] = {kind};
	const struct container_options options = {.id = "a", .health = {.test = words}};
	struct container_record made;
	json_t *test;

	for (size_t i = 1; i < count; i++)
		words[i] = "x";
	if (record_make(&options, image, &made, NULL))
		return NULL;
	test = made.health.test ? json_incref(made.health.test) : json_null();
	record_release(&made);
	return test;
}

static void what_a_check_runs(void **state)
{
	json_t *image = json_pack("{s:[ss]}", "Shell", "/bin/bash", "-lc"), *many = json_object();
	const struct {
		const char *kind;
		size_t count;
		json_t *image;
		const char *wanted; /* NULL: it is refused */
	} cases[] = {{"NONE", 1, NULL, "null"},
		     {"CMD", 3, image, "[\"x\", \"x\"]"},
		     {"CMD-SHELL", 2, NULL, "[\"/bin/sh\", \"-c\", \"x\"]"},
		     {"CMD-SHELL", 2, image, "[\"/bin/bash\", \"-lc\", \"x\"]"},
		     {"CMD", HEALTH_WORDS_MAX + 1, NULL, NULL},
		     {"CMD-SHELL", 2, many, NULL}};

	(void)state;
	json_object_set_new(many, "Shell", json_array());
	for (int i = 0; i < HEALTH_WORDS_MAX; i++)
		json_array_append_new(json_object_get(many, "Shell"), json_string("x"));
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		json_t *test = check_of(cases[i].kind, cases[i].count, cases[i].image);
		char *text = test ? json_dumps(test, JSON_ENCODE_ANY) : NULL;

		assert_int_equal(text != NULL, cases[i].wanted != NULL);
		if (text)
			assert_string_equal(text, cases[i].wanted);
		free(text);
		json_decref(test);
	}
	json_t *most = check_of("CMD", HEALTH_WORDS_MAX, NULL);
	assert_int_equal(json_array_size(most), HEALTH_WORDS_MAX - 1);
	json_decref(most);
	json_decref(image);
	json_decref(many);
}

static void what_is_refused(void **state)
{
	static const char *const unknown[] = {"RUN", "x", NULL}, *const bare[] = {"CMD", NULL};
	const struct container_options cases[] = {
	    {.id = NULL},
	    {.id = ""},
	    {.id = "../a"},
	    {.id = "a", .stop_signal = "SIGNONE"},
	    {.id = "a", .health = {.test = unknown}},
	    {.id = "a", .health = {.test = bare}},
	    {.id = "a", .health = {.interval_ns = NS_PER_S / 1000 - 1}},
	    {.id = "a", .health = {.timeout_ns = 1}},
	    {.id = "a", .health = {.start_interval_ns = 1}},
	    {.id = "a", .health = {.start_period_ns = -1}},
	    {.id = "a", .health = {.retries = 1000001}},
	};
	struct container_record made;
	struct error error;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		error = (struct error){0};
		if (record_make(&cases[i], NULL, &made, &error) != -EINVAL)
			fail_msg("case %zu", i);
		assert_true(error.message[0]);
	}
}

static void write_text(const char *text)
{
	char path[128];
	FILE *file;

	snprintf(path, sizeof(path), "%s/container.json", folder);
	file = fopen(path, "w");
	assert_true(fputs(text, file) >= 0);
	fclose(file);
}

/* What older releases did not write is as it was then. */
static void of_an_older_release(void **state)
{
	char text[512];
	struct container_record read;
	struct digest image;

	(void)state;
	assert_int_equal(digest_of("x", 1, &image), 0);
	snprintf(
	    text, sizeof(text),
	    "{\"id\":\"a\",\"name\":\"n\",\"image\":\"%s\",\"image_name\":\"i\",\"cgroup\":\"/c\","
	    "\"health\":{\"test\":[\"x\"],\"interval_ns\":5000000,\"timeout_ns\":6000000}}",
	    image.text);
	write_text(text);
	assert_int_equal(record_read(folder, &read), 0);
	assert_int_equal(read.stop_grace_ns, 10 * NS_PER_S);
	assert_int_equal(read.stop_signal, SIGTERM);
	assert_int_equal(read.log_files_max, 1);
	assert_int_equal(read.log_size_bytes_max, 0);
	assert_false(read.tty || read.open_stdin || read.no_log);
	assert_int_equal(read.health.retries, 3);
	assert_int_equal(read.health.start_interval_ns, 5000000);
	assert_int_equal(read.health.start_period_ns, 0);
	assert_null(read.address);
	record_release(&read);
}

/* Numbers that no agent wrote. */
static void what_makes_no_sense(void **state)
{
	static const char *const parts[] = {
	    "\"stop_signal\":0",
	    "\"stop_signal\":65",
	    "\"stop_grace_ns\":-1",
	    "\"health\":{\"test\":[],\"interval_ns\":5000000,\"timeout_ns\":6000000}",
	    "\"health\":{\"test\":[1],\"interval_ns\":5000000,\"timeout_ns\":6000000}",
	    "\"health\":{\"test\":[\"x\"],\"interval_ns\":999999,\"timeout_ns\":6000000}",
	    "\"health\":{\"test\":[\"x\"],\"interval_ns\":5000000,\"timeout_ns\":999999}",
	    "\"health\":{\"test\":[\"x\"],\"interval_ns\":5000000,\"timeout_ns\":6000000,"
	    "\"retries\":-1}",
	    "\"health\":{\"test\":[\"x\"],\"interval_ns\":5000000,\"timeout_ns\":6000000,"
	    "\"retries\":1000001}",
	    "\"health\":{\"test\":[\"x\"],\"interval_ns\":1000000,\"timeout_ns\":1000000,"
	    "\"retries\":1000000},"
	    "\"stop_signal\":64,\"stop_grace_ns\":0", /* the last is good */
	};
	const size_t count = sizeof(parts) / sizeof(parts[0]);
	struct container_record read;
	struct digest image;

	(void)state;
	assert_int_equal(digest_of("x", 1, &image), 0);
	for (size_t i = 0; i < count; i++) {
		char text[512];

		snprintf(text, sizeof(text),
			 "{\"id\":\"a\",\"name\":\"n\",\"image\":\"%s\",\"image_name\":\"i\","
			 "\"cgroup\":\"/c\",%s}",
			 image.text, parts[i]);
		write_text(text);
		if (record_read(folder, &read) != (i < count - 1 ? -EINVAL : 0))
			fail_msg("%s", parts[i]);
	}
	record_release(&read);
}

static void damage_is_no_container(void **state)
{
	static const char *const texts[] = {"", "{", "{}", "[]", "{\"id\":\"a\"}"};
	struct container_record read;

	(void)state;
	assert_int_equal(record_read(folder, &read), -ENOENT);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		write_text(texts[i]);
		assert_int_equal(record_read(folder, &read), -EINVAL);
	}
}

/* Its files are not synced. What the disk then has is the old one, the new one or an empty one. */
static void after_a_power_cut(void **state)
{
	struct container_record made, read;

	(void)state;
	make(&full, &made);
	assert_int_equal(record_write(folder, &made, NULL), 0);
	power_ends_at_rename(1);
	assert_int_equal(record_write(folder, &made, &(struct error){0}), -EIO);
	assert_int_equal(record_read(folder, &read), 0); /* the agent was killed, no more */
	record_release(&read);
	record_release(&made);
	power_cut(folder);
	assert_true(record_read(folder, &read) < 0);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(an_image_has_defaults_of_its_own),
	    CASE(what_a_check_runs),
	    CASE(of_an_older_release),
	    CASE(what_makes_no_sense),
	    CASE(all_of_it_comes_back),
	    CASE(docker_has_defaults),
	    CASE(what_is_refused),
	    CASE(damage_is_no_container),
	    CASE(after_a_power_cut),
	};

	return cmocka_run_group_tests_name("record", tests, NULL, NULL);
}

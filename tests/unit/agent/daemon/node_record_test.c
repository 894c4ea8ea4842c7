/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/node_record.h"

#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[] = "/tmp/node-record-XXXXXX", path[64];
static struct node_record record;
static struct error error;

static int set_up(void **state)
{
	(void)state;
	snprintf(path, sizeof(path), "%s/node.json", mkdtemp(folder));
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	unlink(path);
	return rmdir(folder);
}

static void write_text(const char *text)
{
	FILE *file = fopen(path, "w");

	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

static void what_was_written_is_read(void **state)
{
	static struct node_record all, read;
	struct stat stat_;

	(void)state;
	all = (struct node_record){.addresses = {.listen = "0.0.0.0:2377",
						 .advertise = "10.1.2.3:2377",
						 .host = "10.1.2.3",
						 .own = true},
				   .manager_count = NODE_MANAGERS_MAX,
				   .gateway_created = INT64_C(1797791425123456789)};
	all.addresses.data_path.s_addr = inet_addr("10.1.2.4");
	all.addresses.tunnel.s_addr = inet_addr("10.1.2.5");
	for (int i = 0; i < NODE_MANAGERS_MAX; i++)
		snprintf(all.managers[i], NODE_ADDRESS_SIZE, "10.0.0.%d:2377", i);
	assert_int_equal(node_record_write(folder, &all, &error), 0);
	assert_int_equal(node_record_read(folder, &read, &error), 0);
	assert_memory_equal(&read, &all, sizeof(all));
	assert_int_equal(stat(path, &stat_), 0);
	assert_int_equal(stat_.st_mode & 0777, 0600);
}

static void an_empty_one_is_one_too(void **state)
{
	static const struct node_record none;

	(void)state;
	assert_int_equal(node_record_write(folder, &none, &error), 0);
	assert_int_equal(node_record_read(folder, &record, &error), 0);
	assert_memory_equal(&record, &none, sizeof(none));
}

static void there_may_be_none(void **state)
{
	(void)state;
	unlink(path);
	assert_int_equal(node_record_read(folder, &record, &error), -ENOENT);
	assert_int_equal(node_record_read("/proc/self/fd", &record, &error), -ENOENT);
}

/* It goes on without it, and says so. */
static void damaged_ones_are_none(void **state)
{
	static const struct node_record none;
	static const char *const texts[] = {"", "{", "[]",
					    "{\"host\": \"a\", \"data_path\": \"odd\"}",
					    "{\"host\": \"a\", \"tunnel\": \"10.0.0\"}"};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		write_text(texts[i]);
		assert_int_equal(node_record_read(folder, &record, &error), -EBADMSG);
		assert_non_null(
		    strstr(error.message, "node.json is damaged: the node goes on without it"));
		assert_memory_equal(&record, &none, sizeof(none));
	}
}

/* What has no room is left out: an address that is cut would be another. */
static void texts_that_are_too_long(void **state)
{
	char text[4096], much[NODE_ADDRESS_SIZE + 1];

	(void)state;
	memset(much, 'a', NODE_ADDRESS_SIZE);
	much[NODE_ADDRESS_SIZE] = 0;
	snprintf(
	    text, sizeof(text),
	    "{\"host\": \"%s\", \"listen\": \"%.*s\", \"managers\": [\"%s\", 5, \"%s\", \"b:1\"]}",
	    much, ADDRESSES_TEXT - 1, much, much, much + 1);
	write_text(text);
	assert_int_equal(node_record_read(folder, &record, &error), 0);
	assert_string_equal(record.addresses.host, "");
	assert_int_equal(strlen(record.addresses.listen), ADDRESSES_TEXT - 1);
	assert_int_equal(record.manager_count, 2);
	assert_string_equal(record.managers[0], much + 1);
	assert_string_equal(record.managers[1], "b:1");
}

static void more_managers_than_there_is_room_for(void **state)
{
	char text[1024] = "{\"managers\": [\"first\"";

	(void)state;
	for (int i = 0; i < NODE_MANAGERS_MAX; i++)
		strcat(text, ", \"more\"");
	write_text(strcat(text, "]}"));
	assert_int_equal(node_record_read(folder, &record, &error), 0);
	assert_int_equal(record.manager_count, NODE_MANAGERS_MAX);
	assert_string_equal(record.managers[0], "first");
}

static void a_folder_that_is_not_there(void **state)
{
	(void)state;
	assert_int_equal(node_record_write("/no/such", &record, &error), -ENOENT);
	assert_string_equal(error.message,
			    "cannot write /no/such/node.json: No such file or directory");
}

static void the_fullest_record_is_read(void **state)
{
	static struct node_record full = {.manager_count = NODE_MANAGERS_MAX};

	(void)state;
	for (int i = 0; i < NODE_MANAGERS_MAX; i++)
		snprintf(full.managers[i], NODE_ADDRESS_SIZE, "m%0252d:2377", i);
	assert_int_equal(node_record_write(folder, &full, &error), 0);
	assert_int_equal(node_record_read(folder, &record, &error), 0);
	assert_memory_equal(record.managers, full.managers, sizeof(full.managers));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_was_written_is_read),
	    cmocka_unit_test(an_empty_one_is_one_too),
	    cmocka_unit_test(there_may_be_none),
	    cmocka_unit_test(damaged_ones_are_none),
	    cmocka_unit_test(texts_that_are_too_long),
	    cmocka_unit_test(more_managers_than_there_is_room_for),
	    cmocka_unit_test(a_folder_that_is_not_there),
	    cmocka_unit_test(the_fullest_record_is_read),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}

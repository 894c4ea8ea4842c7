/* SPDX-License-Identifier: BSD-2-Clause */
/* The node's file of rules on who may reach published ports. */
#include "agent/network/access_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void read_and_refused(void **state)
{
	static const struct {
		const char *text;
		size_t length;
		int rc;
		size_t rules;
	} cases[] = {
#define TEXT(text) text, sizeof(text) - 1
	    {TEXT("allow from 10.0.0.0/8 port 8000\n"), 0, 1},
	    {TEXT("# CR alone\rallow port 80\rdrop\r"), 0, 2},
	    {TEXT("\xef\xbb\xbf# marks\r\n\xef\xbb\xbf"
		  "drop\r\n"),
	     0, 1},
	    {TEXT("\xff\xfe#\0\r\0\n\0d\0r\0o\0p\0"), 0, 1},
	    {TEXT("\xfe\xff\0#\0\r\0d\0r\0o\0p"), 0, 1},
	    {TEXT("#\0\n\0d\0r\0o\0p\0"), -EINVAL, 0},
	    {TEXT("nonsense\n"), -EINVAL, 0},
	    {TEXT("\0\n"), -EINVAL, 0}};
	char path[] = "/tmp/access-test-XXXXXX";
	struct error error;

	(void)state;
	close(mkstemp(path));
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct access_rules rules = {0};
		FILE *file = fopen(path, "w");

		assert_non_null(file);
		fwrite(cases[i].text, 1, cases[i].length, file);
		fclose(file);
		assert_int_equal(access_file_read(path, &rules, &error), cases[i].rc);
		if (cases[i].rc)
			assert_non_null(strstr(error.message, "access-test-"));
		assert_int_equal(rules.count, cases[i].rules);
		access_rules_free(&rules);
	}
	unlink(path);
	assert_int_equal(access_file_read(path, &(struct access_rules){0}, &error), -ENOENT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(read_and_refused)};

	return cmocka_run_group_tests_name("access_file", tests, NULL, NULL);
}

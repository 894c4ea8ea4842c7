// SPDX-License-Identifier: BSD-2-Clause
/* Files that `fairlead swarm` is given: agent/cli/swarm/flags.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/swarm/flags.h"

/* A key of RSA 4096 has some 3,300 bytes, and a chain of certificates more. */
static void a_pem_file_is_taken_whole(void **state)
{
	AUTO_FILE FILE *file = tmpfile();
	AUTO_JSON json_t *value = NULL;
	struct error error = {0};
	char path[32];

	(void)state;
	assert_non_null(file);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fileno(file));
	assert_null(flag_pem_file.parse(path, &error));
	assert_non_null(strstr(error.message, path));
	for (int line = 0; line < 1000; line++)
		fprintf(file, "%064d\n", line);
	fflush(file);
	value = flag_pem_file.parse(path, &error);
	assert_int_equal(json_string_length(value), 65000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_pem_file_is_taken_whole)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

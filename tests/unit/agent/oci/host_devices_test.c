/* SPDX-License-Identifier: BSD-2-Clause */
/* Which of a machine's devices a privileged container has. */
#include "agent/oci/host_devices.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/alone.h"

static bool lists(const json_t *list, const char *path, const char *expected)
{
	const json_t *device;
	size_t i;

	json_array_foreach (list, i, device) {
		char text[128];

		if (strcmp(json_string_value(json_object_get(device, "path")), path) != 0)
			continue;
		snprintf(text, sizeof(text), "%s %lld:%lld %llo %lld:%lld",
			 json_string_value(json_object_get(device, "type")),
			 json_integer_value(json_object_get(device, "major")),
			 json_integer_value(json_object_get(device, "minor")),
			 json_integer_value(json_object_get(device, "fileMode")),
			 json_integer_value(json_object_get(device, "uid")),
			 json_integer_value(json_object_get(device, "gid")));
		assert_string_equal(text, expected);
		return true;
	}
	return false;
}

static void those_that_are_the_machines(void **state)
{
	json_t *list;

	(void)state;
	if (system("mkdir -p /run/d/net /run/d/pts /run/d/1/2/3/4/5/6/7/8/9 && cd /run/d && mknod "
		   "null c 1 3 && chmod 666 null && "
		   "mknod disk b 8 1 && chmod 660 disk && chown 0:6 disk && mknod net/tun c 10 200 "
		   "&& mknod pts/0 c 136 0 && "
		   "mknod console c 5 1 && touch file && ln -s null link && mknod "
		   "1/2/3/4/5/6/7/8/in c 1 3 && "
		   "mknod 1/2/3/4/5/6/7/8/9/out c 1 3"))
		skip(); /* this machine makes no devices */
	list = host_devices("/run/d");
	assert_true(lists(list, "/dev/null", "c 1:3 666 0:0"));
	assert_true(lists(list, "/dev/disk", "b 8:1 660 0:6"));
	assert_true(lists(list, "/dev/net/tun", "c 10:200 644 0:0"));
	assert_true(lists(list, "/dev/1/2/3/4/5/6/7/8/in", "c 1:3 644 0:0"));
	assert_int_equal(json_array_size(list),
			 4); /* what each container has of its own is left out */
	json_decref(list);
	list = host_devices("/nowhere");
	assert_int_equal(json_array_size(list), 0);
	json_decref(list);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(those_that_are_the_machines)};

	alone_enter();
	return cmocka_run_group_tests_name("host_devices", tests, NULL, NULL);
}

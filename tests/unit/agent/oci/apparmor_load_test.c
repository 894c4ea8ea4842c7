/* SPDX-License-Identifier: BSD-2-Clause */
/* When apparmor.c loads its profile. Plain files stand for the kernel, a script for the parser. */
#include "agent/oci/apparmor.h"

#include "tests/unit/alone.h"
#include "tests/unit/shell.h"

#define ENABLED  "/sys/module/apparmor/parameters/enabled"
#define PROFILES "/sys/kernel/security/apparmor/profiles"
#define OTHERS   "docker-default (enforce)\n" APPARMOR_PROFILE "-too (enforce)\n"

static int set_up(void **state)
{
	(void)state;
	shell("mount -t tmpfs none /sys/module && mount -t tmpfs none /sys/kernel");
	alone_write(ENABLED, "Y\n");
	alone_write(PROFILES, OTHERS);
	alone_write("/tmp/given", "");
	alone_write("/tmp/bin/apparmor_parser",
		    "#!/bin/sh\ncat > /tmp/given\n"
		    "echo '" APPARMOR_PROFILE " (enforce)' >> " PROFILES);
	shell("chmod +x /tmp/bin/apparmor_parser");
	return setenv("PATH", "/tmp/bin:/usr/bin:/bin", 1);
}

static void a_start_replaces_an_older_releases(void **state)
{
	char *text = apparmor_text("/etc/apparmor.d");

	(void)state;
	alone_write(PROFILES, APPARMOR_PROFILE " (enforce)\n");
	apparmor_free(apparmor_new());
	assert_string_equal(alone_read("/tmp/given"), text);
	free(text);
}

static void one_that_was_taken_away_is_loaded_again(void **state)
{
	struct apparmor *apparmor;

	(void)state;
	assert_false(apparmor_is_loaded());
	apparmor = apparmor_new();
	assert_true(apparmor_ready(apparmor));
	alone_write(PROFILES, OTHERS);
	assert_true(apparmor_ready(apparmor));
	assert_true(apparmor_is_loaded());
	apparmor_free(apparmor);
}

static void containers_go_without_where_it_cannot_be_had(void **state)
{
	struct apparmor *apparmor;

	(void)state;
	alone_write("/tmp/bin/apparmor_parser", "#!/bin/sh\nexit 1\n");
	apparmor = apparmor_new();
	assert_false(apparmor_ready(apparmor));
	apparmor_free(apparmor);
	alone_write(ENABLED, "N\n");
	assert_null(apparmor_new());
	assert_false(apparmor_ready(NULL));
	assert_false(apparmor_lacks_parser());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(a_start_replaces_an_older_releases, set_up),
	    cmocka_unit_test_setup(one_that_was_taken_away_is_loaded_again, set_up),
	    cmocka_unit_test_setup(containers_go_without_where_it_cannot_be_had, set_up),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* Whom tasks ask for names, by the node's resolv.conf(5) and what may stand behind it. */
#include "agent/dns/resolver.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "tests/unit/alone.h"

#define FILE_ "/run/resolv.conf"

static struct text_pool texts;
static struct resolver resolver;

static void add(char *text, const char *const *list)
{
	for (; *list; list++)
		strcat(strcat(text, " "), *list);
	strcat(text, ";");
}

/* " SERVERS; SEARCH; OPTIONS;" */
static const char *read_text(const char *text, bool shares)
{
	static char shown[1024];

	alone_write(FILE_, text);
	resolver_of_node(shares, &texts, &resolver);
	strcpy(shown, resolver.is_public ? "public" : "");
	add(shown, resolver.nameservers);
	add(shown, resolver.search);
	add(shown, resolver.options);
	return shown;
}

static int tear_down(void **state)
{
	(void)state;
	text_pool_release(&texts);
	texts = (struct text_pool){0};
	unlink("/run/systemd/resolve/resolv.conf");
	return 0;
}

static void one_file(void **state)
{
	(void)state;
	assert_string_equal(read_text("# none\nnameserver 192.0.2.1 # "
				      "it\nnameserver\t192.0.2.2\nsearch a b\nsearch c . d\n"
				      "options ndots:2 rotate ;x\nsortlist 1\n",
				      false),
			    " 192.0.2.1 192.0.2.2; c d; ndots:2 rotate;");
	assert_string_equal(read_text("nameserver 192.0.2.1\ndomain x", false), " 192.0.2.1; x;;");
	/* MAXNS */
	assert_string_equal(
	    read_text(
		"nameserver 1.1.1.1\nnameserver 1.1.1.2\nnameserver 1.1.1.3\nnameserver 1.1.1.4\n",
		false),
	    " 1.1.1.1 1.1.1.2 1.1.1.3;;;");
}

/* A task has no IPv6, and a loopback of its own. */
static void servers_that_tasks_do_not_reach(void **state)
{
	(void)state;
	assert_string_equal(read_text("nameserver fd00::1\nnameserver ::1\nnameserver "
				      "fe80::1%eth0\nnameserver 192.0.2.1\n"
				      "nameserver 127.0.0.53\nnameserver x\n",
				      false),
			    " 192.0.2.1 fd00::1;;;");
	assert_string_equal(read_text("nameserver 127.0.0.53\nsearch a\n", false),
			    "public 8.8.8.8 8.8.4.4; a;;");
	assert_string_equal(read_text("nameserver 127.0.0.53\nnameserver ::1\n", true),
			    " 127.0.0.53 ::1;;;");
}

static void bad_entries_take_no_place(void **state)
{
	static const char text[] = "nameserver ns.test\nnameserver fe80::1\nnameserver 192.0.2.1:53\n"
				   "nameserver fe80::1%eth0\nnameserver 192.0.2.1;x\n"
				   "search a..b c\nnamserver 192.0.2.2\n";
	size_t count = 0;

	(void)state;
	assert_string_equal(read_text(text, true), " fe80::1%eth0 192.0.2.1; c;;");
	while (resolver.problems[count])
		count++;
	assert_int_equal(count, 5);
	assert_string_equal(resolver.problems[0],
			    "/etc/resolv.conf: ignoring nameserver \"ns.test\": it is not an IP address");
	assert_string_equal(read_text(text, false), " 192.0.2.1; c;;");
	assert_string_equal(read_text("\xef\xbb\xbfnameserver 192.0.2.1\rsearch a\r\n", false),
			    " 192.0.2.1; a;;");
	assert_null(resolver.problems[0]);
}

/* systemd-resolved: the servers that it asks itself. */
static void behind_a_local_server(void **state)
{
	(void)state;
	alone_write("/run/systemd/resolve/resolv.conf", "nameserver 192.0.2.7\nsearch b\n");
	assert_string_equal(read_text("nameserver 127.0.0.53\nsearch a\n", false),
			    " 192.0.2.7; b;;");
	assert_string_equal(read_text("nameserver 192.0.2.1\nsearch a\n", false),
			    " 192.0.2.1; a;;");
	alone_write("/run/systemd/resolve/resolv.conf", "nameserver 127.0.0.1\nsearch b\n");
	assert_string_equal(read_text("nameserver 127.0.0.53\nsearch a\n", false),
			    "public 8.8.8.8 8.8.4.4; a;;");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_teardown(name, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(one_file),
	    CASE(servers_that_tasks_do_not_reach),
	    CASE(bad_entries_take_no_place),
	    CASE(behind_a_local_server),
	};

	alone_enter();
	alone_write(FILE_, "");
	if (mount(FILE_, "/etc/resolv.conf", NULL, MS_BIND, NULL)) /* there is none */
		return 77;
	return cmocka_run_group_tests_name("resolver", tests, NULL, NULL);
}

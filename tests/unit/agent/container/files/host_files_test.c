/* SPDX-License-Identifier: BSD-2-Clause */
/* A container's own /etc/hosts, /etc/hostname and /etc/resolv.conf. */
#include "agent/container/files/host_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/unit/alone.h"

/* docker's */
#define LOCAL                                                                                      \
	"127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\nfe00::0\tip6-localnet\n" \
	"ff00::0\tip6-mcastprefix\nff02::1\tip6-allnodes\nff02::2\tip6-allrouters\n"

static void assert_files(const struct container_options *options, const char *hosts,
			 const char *resolv_conf)
{
	struct error error = {0};

	if (host_files_write("/tmp", options, &error))
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
	assert_string_equal(alone_read("/tmp/hosts"), hosts);
	assert_string_equal(alone_read("/tmp/resolv.conf"), resolv_conf);
	assert_string_equal(alone_read("/tmp/hostname"), "me\n");
}

static void what_they_say(void **state)
{
	static const char *const
	    hosts[] = {"10.9.9.9 db store", "fd00::9 \t six", NULL},
	    *const dns[] = {"10.0.0.53", "10.0.0.54", NULL}, *const node[] = {"192.0.2.1", NULL},
	    *const search[] = {"lan", "example.org", NULL},
	    *const options[] = {"ndots:2", "rotate", NULL}, *const none[] = {NULL};
	struct stat stat_;

	(void)state;
	assert_files(&(struct container_options){.hostname = "me"}, LOCAL, "");
	assert_files(&(struct container_options){.hostname = "me",
						 .address = "10.1.0.2",
						 .hosts = hosts,
						 .dns = dns,
						 .nameservers = node,
						 .dns_search = search,
						 .dns_options = options},
		     LOCAL "10.9.9.9\tdb store\nfd00::9\tsix\n10.1.0.2\tme\n",
		     "search lan example.org\nnameserver 10.0.0.53\nnameserver 10.0.0.54\noptions "
		     "ndots:2 rotate\n");
	assert_files(
	    &(struct container_options){
		.hostname = "me", .nameservers = node, .dns_search = none, .dns_options = none},
	    LOCAL, "nameserver 192.0.2.1\n");
	/* The one that asks all of them; what was said for this container comes later, and so counts. */
	assert_files(
	    &(struct container_options){
		.hostname = "me", .name_server = "127.0.0.11", .dns = dns, .dns_options = options},
	    LOCAL, "nameserver 127.0.0.11\noptions ndots:0\noptions ndots:2 rotate\n");
	assert_int_equal(stat("/tmp/hosts", &stat_), 0);
	assert_int_equal(stat_.st_mode & 0777, 0644); /* for all of its users */
}

static void one_line_each(void **state)
{
	static const char *const bad[] = {"good", "a\nb", NULL}, *const returned[] = {"a\rb", NULL};
	static char longest[1025];
	const struct container_options cases[] = {
	    {.hostname = "a\nb"},
	    {.hostname = longest},
	    {.hostname = "me", .address = "1\n2"},
	    {.hostname = "me", .hosts = bad},
	    {.hostname = "me", .dns = bad},
	    {.hostname = "me", .nameservers = returned},
	    {.hostname = "me", .dns_search = bad},
	    {.hostname = "me", .dns_options = bad},
	};
	struct error error;

	(void)state;
	memset(longest, 'a', 1024);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		error.message[0] = '\0';
		if (host_files_write("/tmp", &cases[i], &error) != -EINVAL)
			fail_msg("case %zu", i);
		assert_string_equal(error.message,
				    "a host name, host entry or DNS option is not one line");
	}
	longest[1023] = '\0';
	assert_int_equal(host_files_write("/tmp", &cases[1], &error), 0);
	assert_int_equal(
	    host_files_write("/tmp/absent", &(struct container_options){.hostname = "me"}, &error),
	    -ENOENT);
	assert_string_equal(error.message, "/tmp/absent: No such file or directory");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(what_they_say),
					   cmocka_unit_test(one_line_each)};

	alone_enter();
	return cmocka_run_group_tests_name("host_files", tests, NULL, NULL);
}

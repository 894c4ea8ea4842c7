/* SPDX-License-Identifier: BSD-2-Clause */
/* The form of the log's lines, the nodes' names in them, and repeats. */
#include "control/base/log.h"

#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "control/base/notify.h"

static off_t read_so_far;

/* It also ends the repeats of the test before. */
static int capture(void **state)
{
	const int file = memfd_create("log", 0);
	struct stat stat;
	char stream[64];

	dup2(file, STDERR_FILENO);
	fstat(file, &stat);
	snprintf(stream, sizeof(stream), "%lu:%lu", stat.st_dev, stat.st_ino);
	if (!*state)
		setenv("JOURNAL_STREAM", stream, 1);
	notify_open();
	log_open(SEVERITY_INFO);
	log_write(SEVERITY_INFO, "begin");
	read_so_far = lseek(STDERR_FILENO, 0, SEEK_CUR);
	return 0;
}

static const char *news(void)
{
	static char text[4 * LOG_TEXT_SIZE];
	const ssize_t length = pread(STDERR_FILENO, text, sizeof(text) - 1, read_so_far);

	assert_true(length >= 0);
	read_so_far += length;
	text[length] = '\0';
	return text;
}

static const char *logged(const char *line)
{
	log_take_line(NULL, line);
	return news();
}

static void each_line_has_a_time_and_a_level(void **state)
{
#define TIME "[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z"
	regex_t form;

	(void)state;
	log_take_line(NULL, "up");
	log_take_line(NULL, "warning: down\n\nand \033out\n");
	log_write(SEVERITY_DEBUG, "hidden");
	log_write_unlocked(SEVERITY_ERROR, "hangs");
	assert_int_equal(regcomp(&form, "^" TIME " info  up\n" TIME " warn  down\n" TIME " warn  and  out\n" TIME " error hangs\n$",
				 REG_EXTENDED),
			 0);
	assert_int_equal(regexec(&form, news(), 0, NULL, 0), 0);
	regfree(&form);
}

static void the_journal_gets_priorities(void **state)
{
	(void)state;
	assert_string_equal(logged("up"), "<6>up\n");
	assert_string_equal(logged("warning: one\ntwo"), "<4>one\n<4>two\n");
	log_write(SEVERITY_ERROR, "bad");
	assert_string_equal(news(), "<3>bad\n");
	log_open(SEVERITY_WARNING);
	assert_string_equal(logged("up"), "");
	assert_string_equal(logged("warning: down"), "<4>down\n");
}

static void nodes_are_named(void **state)
{
	struct log_nodes nodes = {0};
	struct ip_address six;
	char flood[2 * LOG_TEXT_SIZE] = "";

	(void)state;
	assert_true(ip_address_parse("fd00::3", &six));
	log_nodes_add_id(&nodes, "7kq2", "host2");
	log_nodes_add_vtep(&nodes, (struct in_addr){inet_addr("10.0.0.2")}, in6addr_any, "host2");
	log_nodes_add_vtep(&nodes, (struct in_addr){inet_addr("240.0.0.3")}, six.in6, "host3");
	log_nodes_add_id(&nodes, "nameless", "");
	log_use_nodes(&nodes);
	assert_string_equal(logged("node 7kq2: refused"), "<6>node host2: refused\n");
	assert_string_equal(logged("the leader, node 10.0.0.2:2377, is gone"),
			    "<6>the leader, node host2 (10.0.0.2:2377), is gone\n");
	assert_string_equal(logged("peer [fd00::3]:4789 and node fd00::3"),
			    "<6>peer host3 ([fd00::3]:4789) and node host3 (fd00::3)\n");
	assert_string_equal(logged("node 240.0.0.3 answers"), "<6>node host3 answers\n");
	assert_string_equal(logged("node 10.0.0.22, node nameless, node [, node "),
			    "<6>node 10.0.0.22, node nameless, node [, node \n");
	assert_string_equal(logged("server 10.0.0.2:80 is up"), "<6>server 10.0.0.2:80 is up\n");
	while (strlen(flood) + 20 < sizeof(flood))
		strcat(flood, "node 10.0.0.2 ");
	assert_int_equal(strlen(logged(flood)), strlen("<6>\n") + LOG_TEXT_SIZE - 1);
}

static void repeats_are_counted(void **state)
{
	(void)state;
	for (int64_t ms = 0; ms < LOG_REPEAT_MS; ms += 1000) {
		log_write_at(SEVERITY_WARNING, "one", ms);
		log_write_at(SEVERITY_WARNING, "two", ms);
	}
	assert_string_equal(news(), "<4>one\n<4>two\n");
	log_write_at(SEVERITY_WARNING, "one", LOG_REPEAT_MS);
	log_write_at(SEVERITY_WARNING, "one", LOG_REPEAT_MS + 1);
	assert_string_equal(news(), "<4>one (60 more times)\n");
	assert_string_equal(logged("fine"), "<4>one (1 more time)\n<4>two (59 more times)\n<6>fine\n");
}

static void a_failure_after_a_recovery_is_news(void **state)
{
	(void)state;
	for (int i = 0; i < 3; i++) {
		assert_string_equal(logged("warning: down"), "<4>down\n");
		assert_string_equal(logged("up"), "<6>up\n");
	}
}

int main(void)
{
	static bool is_for_a_person;
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_prestate_setup_teardown(each_line_has_a_time_and_a_level, capture, NULL, &is_for_a_person),
	    cmocka_unit_test_setup(the_journal_gets_priorities, capture),
	    cmocka_unit_test_setup(nodes_are_named, capture),
	    cmocka_unit_test_setup(repeats_are_counted, capture),
	    cmocka_unit_test_setup(a_failure_after_a_recovery_is_news, capture),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

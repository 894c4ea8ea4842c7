/* SPDX-License-Identifier: BSD-2-Clause */
/* What the name server of this node's tasks is told of each. */
#include "tests/unit/agent/worker/bed.h"

static struct error error;

static void name(const char *expected)
{
	struct task *task = bed_task("t1");
	struct network_plan plan;

	task_plan(task, &plan);
	assert_int_equal(worker_names_open(&bed.worker, &error), 0);
	bed_forget();
	assert_int_equal(task_name(task, &plan, &error), 0);
	bed_asked(expected);
	task_drop(task);
}

static void its_networks(void **state)
{
	(void)state;
	bed_network("ing", "ingress", 0, "10.0.0.0/24", "10.0.0.1");
	bed_network("a", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_network("b", "internal", 4098, "10.0.2.0/24", "10.0.2.1");
	bed_attach("ing", "10.0.0.5/24");
	bed_attach("b", "10.0.2.3/24");
	name("names for t1 net-b=4098 internal");
	bed_attach("a", "10.0.1.3/24");
	name("names for t1 net-b=4098 net-a=4097");
}

static void what_its_user_said(void **state)
{
	char *servers[] = {(char *)(uintptr_t) "192.0.2.1", (char *)(uintptr_t) "192.0.2.2"};
	Fl__DNSConfig dns = FL__DNSCONFIG__INIT;

	(void)state;
	bed_network("a", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("a", "10.0.1.3/24");
	bed.order.container.dns_config = &dns;
	name("names for t1 net-a=4097");
	dns.nameservers = servers;
	dns.n_nameservers = 2;
	name("names for t1 net-a=4097 @192.0.2.1 @192.0.2.2");
	servers[0] = (char *)(uintptr_t) "127.0.0.11";
	name("names for t1 net-a=4097 @192.0.2.2");
}

static void check_list(const char *const *list, const char *first, const char *second)
{
	assert_string_equal(list[0], first);
	assert_string_equal(list[1], second);
	assert_null(list[2]);
}

static void bad_entries_spoil_no_list(void **state)
{
	const struct resolver node = {.problems = (const char *[]){"a bad line", NULL}};
	struct container_options made = {
	    .dns = (const char *[]){"ns.test", "192.0.2.1", "fe80::1%eth0", NULL},
	    .dns_search = (const char *[]){"a.test", "a..test", "b.test.", NULL},
	    .dns_options = (const char *[]){"rotate", "a\nnameserver 192.0.2.9", "ndots:2", NULL},
	    .hosts = (const char *[]){"192.0.2.7 db", "db 192.0.2.7", "fd00::7 a b", NULL}};
	struct task *task = bed_task("t1");
	struct text_pool texts = {0};

	(void)state;
	bed_forget();
	task_keep_usable_names(task, &node, &texts, &made);
	bed_asked("say a bad line; say warning: task t1: ignoring --dns \"ns.test\": it is not an IP address; "
		  "say warning: task t1: ignoring --dns-search \"a..test\": it is not a domain name; "
		  "say warning: task t1: ignoring --dns-option \"a\": it is not one line of at most 1,023 characters; "
		  "say warning: task t1: ignoring --host \"db 192.0.2.7\": it is not an IP address followed by a name");
	check_list(made.dns, "192.0.2.1", "fe80::1%eth0");
	check_list(made.dns_search, "a.test", "b.test.");
	check_list(made.dns_options, "rotate", "ndots:2");
	check_list(made.hosts, "192.0.2.7 db", "fd00::7 a b");
	task_keep_usable_names(task, &node, &texts, &made);
	bed_asked(""); /* the node's file is reported once */
	text_pool_release(&texts);
	task_drop(task);
}

static void who_asks(void **state)
{
	struct network_plan plan = {.link_count = 1};

	(void)state;
	assert_false(task_has_names(&plan));
	plan.links[1].vni = 3;
	assert_false(task_has_names(&plan));
	plan.link_count = 2;
	assert_true(task_has_names(&plan));
}

static void opened_once(void **state)
{
	(void)state;
	bed_fail("names", -EMFILE);
	assert_int_equal(worker_names_open(&bed.worker, &error), -EMFILE);
	bed_fail("names", 0);
	assert_int_equal(worker_names_open(&bed.worker, &error), 0);
	assert_int_equal(worker_names_open(&bed.worker, &error), 0);
	bed_asked("names; names");
}

/* Of those that the data plane has in force; none, when no task is on a network. */
static void what_names_there_are(void **state)
{
	const struct dp_overlay overlay = {0};

	(void)state;
	worker_names_tell(&bed.worker, &overlay); /* no task has asked yet */
	bed_asked("");
	assert_int_equal(worker_names_open(&bed.worker, &error), 0);
	bed_forget();
	worker_names_tell(&bed.worker, &overlay);
	worker_names_tell(&bed.worker, NULL);
	bed_asked("overlay; overlay");
	bed_fail("overlay", -ENOMEM);
	worker_names_tell(&bed.worker, &overlay);
	bed_asked("overlay; say warning: tasks hear of no new names: out of memory");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    BED_TEST(its_networks), BED_TEST(what_its_user_said),   BED_TEST(who_asks),
	    BED_TEST(opened_once),  BED_TEST(what_names_there_are), BED_TEST(bad_entries_spoil_no_list),
	};

	return cmocka_run_group_tests_name("names", tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* Rules of the firewall: tasks wait for them, and they come back when others take them away. */
#include "tests/unit/agent/worker/bed.h"

#include <stdio.h>

static struct outside *const outside = &bed.worker.outside;

/* No task has run here yet. */
static int set_up(void **state)
{
	int rc = bed_open(state);

	outside_close(outside);
	uv_run(&bed.loop, UV_RUN_NOWAIT);
	*outside = (struct outside){0};
	rc = rc || pipe(bed.watches[0]) || pipe(bed.watches[1]);
	outside_open(outside, &bed.worker);
	strcpy(bed.plan.script, "rules");
	bed.plan.lacks_rules = bed.plan.makes_rules = true;
	return rc;
}

static int tear_down(void **state)
{
	const int rc = bed_close(state);

	close(bed.watches[0][1]);
	close(bed.watches[1][1]);
	return rc;
}

static void stand(void)
{
	bed.plan = (struct firewall_plan){0};
	bed_nft(0, "");
}

static void change(int what, bool matters)
{
	bed.news = matters;
	assert_int_equal(write(bed.watches[what][1], "x", 1), 1);
	bed_pass(10);
}

static void tasks_wait_for_the_rules(void **state)
{
	(void)state;
	bed_task("t1");
	bed_run();
	assert_true(bed_has("forward by up0; nft rules; create t1; network t1 1; allow 3"));
	assert_false(bed_has("READY"));
	assert_true(bed.want.tasks);
	assert_false(bed.want.known);
	bed_forget();
	stand();
	assert_true(bed_has("t1 is READY"));
	assert_true(bed.want.known);
	assert_true(outside->stands);
	bed_forget();
	bed_task("t2"); /* has nothing to wait for */
	bed_run();
	assert_false(bed_has("nft"));
	assert_true(bed_has("t2 is RUNNING"));
}

/* Its tasks run without: their user hears why nobody reaches them. */
static void a_machine_that_refuses(void **state)
{
	static const struct {
		int code;
		const char *output, *said;
	} cases[] = {
	    {127, "", "nft is not installed (Debian: nftables)"},
	    {-1, "", "nft has not ended within 10 s; it is tried again"},
	    {1, "Error: no\nmore", "nft: Error: no"},
	};
	char said[128];

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		bed_forget();
		outside->problem[0] = '\0';
		outside->retry = (struct retry){0};
		outside->wanted = false;
		outside_want(outside, true);
		bed_asked("forward by up0; nft rules");
		bed_nft(cases[i].code, cases[i].output);
		snprintf(said, sizeof(said), "say warning: tasks have no way out: %s", cases[i].said);
		bed_asked(said);
		assert_string_equal(outside->problem, cases[i].said);
		assert_false(outside_is_awaited(outside));
		uv_timer_stop(&outside->timer);
	}
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is RUNNING"));
}

/* Said once, and tried again after a pause that grows: 1, 2, 4 s. */
static void tried_again(void **state)
{
	(void)state;
	outside_want(outside, true);
	bed_nft(1, "no");
	bed_forget();
	bed_pass(1000);
	bed_asked("");
	bed_pass(10);
	bed_asked("forward by up0; nft rules");
	bed_nft(1, "no");
	bed_asked("");
	bed_pass(2000);
	bed_asked("");
	bed_pass(10);
	bed_asked("forward by up0; nft rules");
	stand();
	bed_asked("forward by up0; say tasks have their way out now");
	assert_string_equal(outside->problem, "");
}

static void a_program_that_cannot_be_run(void **state)
{
	(void)state;
	bed_fail("nft", -EMFILE);
	outside_want(outside, true);
	bed_asked("forward by up0; nft rules; say warning: tasks have no way out: Too many open files");
	assert_false(outside->busy);
	bed_fail("nft", 0);
	bed_fail("plan rules", -EIO);
	bed_pass(5000);
	assert_true(bed_has("say warning: tasks have no way out: Input/output error"));
}

/* systemctl restart nftables */
static void others_take_them_away(void **state)
{
	(void)state;
	outside_want(outside, true);
	stand();
	bed_pass(70000);
	bed_forget();
	change(0, false); /* sets alone */
	bed_asked("");
	strcpy(bed.plan.script, "rules");
	bed.plan.lacks_rules = bed.plan.makes_rules = true;
	change(0, true);
	bed_asked("forward by up0; nft rules");
	assert_false(outside->stands);
	change(0, true); /* it is busy */
	bed_asked("");
	stand();
	assert_true(outside->stands);
	/* Somebody does it each time: they come back later. */
	strcpy(bed.plan.script, "rules");
	bed.plan.lacks_rules = bed.plan.makes_rules = true;
	bed_forget();
	change(0, true);
	assert_false(bed_has("nft"));
	bed_pass(1000);
	assert_true(bed_has("nft rules"));
}

/* sysctl --system */
static void others_switch_forwarding_off(void **state)
{
	(void)state;
	outside_want(outside, true);
	stand();
	bed_task("t1");
	bed_run();
	bed_forget();
	change(1, false);
	bed_asked("");
	change(1, true);
	bed_asked("forward flt10 1; forward by up0");
	bed.worker.first->belongings = false;
	change(1, true);
	bed_asked("forward by up0");
}

/* A router stays one; another node forwards for its tasks alone, and keeps strangers out. */
static void what_the_node_forwards(void **state)
{
	(void)state;
	outside_want(outside, true);
	stand();
	assert_true(bed.want.guard);
	assert_string_equal(bed.want.uplink, "up0");
	bed_forget();
	outside_want(outside, true);
	bed_asked("");
	outside_want(outside, false);
	bed_asked("forward no more by up0");
	assert_false(bed.want.tasks);
	assert_false(bed.want.guard);
	bed.is_router = true;
	outside_want(outside, true);
	assert_false(bed.want.guard);
	outside_want(outside, false);
	assert_false(bed_has("no more"));
	bed.is_router = false;
	bed_fail("forward by", -EROFS);
	outside_want(outside, true);
	assert_true(bed_has("say warning: tasks have no way out by up0: Read-only file system"));
}

static void in_a_cluster(void **state)
{
	Fl__MeshUpdate mesh = FL__MESH_UPDATE__INIT;
	Fl__MeshNode node = FL__MESH_NODE__INIT, *nodes[] = {&node};

	(void)state;
	bed.plan = (struct firewall_plan){0};
	node.vtep = htonl(0xc0000202);
	mesh.nodes = nodes;
	mesh.n_nodes = 1;
	mesh.vxlan_port = 4789;
	bed.mesh = &mesh;
	bed.names_allowed = true;
	outside_in_cluster(outside, true);
	bed_asked("192.0.2.2 tunnel 4789");
	assert_true(bed.want.in_cluster);
	assert_true(bed.want.guard);
	assert_false(bed.want.tasks);
	bed.want = (struct firewall_want){0};
	outside_in_cluster(outside, true);
	assert_false(bed.want.in_cluster); /* no news */
	/* The sets have its nodes' tunnels. */
	outside_follow_nodes(outside);
	assert_false(bed.want.renews);
	bed_pass(10);
	assert_true(bed.want.renews);
	bed.plan.makes_sets = true;
	outside_follow_nodes(outside);
	bed_pass(10);
	bed.plan.makes_sets = false;
	outside_in_cluster(outside, false);
	assert_true(bed.want.renews);
	assert_false(bed.want.in_cluster);
	assert_true(bed_has("forward no more by up0"));
	bed.want.renews = false;
	outside_follow_nodes(outside); /* it is in none */
	bed_pass(100);
	assert_false(bed.want.renews);
}

/* The daemon may have no other time to stop forwarding. */
static void the_daemon_ends(void **state)
{
	struct task *task;

	(void)state;
	bed.plan = (struct firewall_plan){0};
	outside->stands = true;
	task = bed_task("t1");
	bed_run();
	bed_forget();
	outside_end(outside);
	bed_asked(""); /* it goes on */
	bed_exit(task->container, 0);
	bed_forget();
	bed.worker.in_cluster = true;
	outside_end(outside);
	bed_asked("");
	bed.worker.in_cluster = false;
	outside_end(outside);
	bed_asked("forward no more by up0");
}

/* docker's bridge network, from its end. */
static void addresses_of_the_nodes_own(void **state)
{
	struct task *first, *second;

	(void)state;
	bed.plan = (struct firewall_plan){0};
	outside->stands = true;
	first = bed_task("t1");
	second = bed_task("t2");
	bed_run();
	assert_string_equal(first->order->networks_attachments[0]->addresses[0],
			    "172.17.255.254/16");
	assert_string_equal(first->order->networks_attachments[0]->network_id, "bridge");
	assert_string_equal(second->order->networks_attachments[0]->addresses[0],
			    "172.17.255.253/16");
	bed_exit(first->container, 0); /* and has let go of it */
	second = bed_task("t3");
	bed_run();
	assert_string_equal(second->order->networks_attachments[0]->addresses[0],
			    "172.17.255.254/16");
	/* One that can run again keeps it. */
	second = bed_own("c1");
	bed_run();
	assert_string_equal(second->order->networks_attachments[0]->addresses[0],
			    "172.17.255.252/16");
	second->belongings = false;
	first = bed_own("c2");
	bed_run();
	assert_string_equal(first->order->networks_attachments[0]->addresses[0],
			    "172.17.255.251/16");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(tasks_wait_for_the_rules),
	    CASE(a_machine_that_refuses),
	    CASE(tried_again),
	    CASE(a_program_that_cannot_be_run),
	    CASE(others_take_them_away),
	    CASE(others_switch_forwarding_off),
	    CASE(what_the_node_forwards),
	    CASE(in_a_cluster),
	    CASE(the_daemon_ends),
	    CASE(addresses_of_the_nodes_own),
	};

	return cmocka_run_group_tests_name("outside", tests, NULL, NULL);
}

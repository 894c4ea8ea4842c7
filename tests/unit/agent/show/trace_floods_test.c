/* SPDX-License-Identifier: BSD-2-Clause */
/* `fairlead trace` with the defences against floods: trace_floods.c. */
#include "tests/unit/agent/show/view.h"

#include <time.h>

enum { WEB = 8000 };
static const char trace[] = "trace --src 203.0.113.7:40000 --dst host0:8000";
static struct lb_floods floods;

static struct lb_settings *web_settings(void)
{
	return &view.node.tables.settings[view.node.tables.ports[WEB].ring];
}

static struct lb_floods *idle(void)
{
	return memset(&floods, 0, sizeof(floods));
}

/* Charged as the command looks, so that the test has a second to spare. */
static struct lb_floods *spent(void)
{
	struct lb_env *env = &view.node.env;
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	env->now_ns = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec + 900000000;
	env->floods = idle();
	lb_rate_charge(env, view.node.tables.ports[WEB].ring, BE32(CLIENT + 1), 1);
	return &floods;
}

static void rate_limit_is_shown_and_applied_but_not_charged(void **state)
{
	static const struct lb_floods zeros;

	(void)state;
	*web_settings() = (struct lb_settings){.rate = 1, .rate_prefix = 24};
	view.node.tables.ports[WEB].flags |= LB_PORT_SETTINGS;
	view.floods = idle;
	node_ring1(&view.node, view.node.tables.ports[WEB].ring, 0, BACKEND(0, 1));
	assert_shown(trace, "rate: at most 1 new connections a second from 203.0.113.0/24\n");
	assert_shown(trace, "verdict: deliver");
	assert_memory_equal(&floods, &zeros, sizeof(floods));
	view.floods = spent;
	assert_shown(trace, "verdict: drop (drop_rate: ");
}

static struct lb_floods *unchanged(void)
{
	return &floods;
}

static void cookies_are_shown_with_the_reason_against_them(void **state)
{
	struct lb_syn_guard *guard = lb_syn_guard_of(idle(), 1);
	const uint32_t ring = view.node.tables.ports[WEB].ring;

	(void)state;
	view.floods = unchanged;
	node_ring1(&view.node, ring, 0, BACKEND(0, 1));
	assert_shown(trace, "SYN cookies: above 1000 SYNs a second to a task whose SYN queue is full\n"
			    "not for this task: its interface does not lead to another network namespace\n");
	view.node.tables.tasks[1].netns = 1;
	assert_shown(trace, "SYN queue is full\nverdict: deliver");
	guard->offset_until = UINT32_MAX;
	assert_shown(trace, "set net.ipv4.tcp_timestamps=2");
	guard->disabled_until = UINT32_MAX;
	assert_shown(trace, "set net.ipv4.tcp_syncookies=1");
	web_settings()->syn_cookies = LB_SYN_COOKIES_OFF;
	assert_shown(trace, "SYN cookies: off\nverdict: deliver");
}

static void flooded_task_gets_a_cookie_in_a_trace_too(void **state)
{
	const uint32_t id = lb_listener_id(1, view.node.tables.ports[WEB].target_port_be);

	(void)state;
	view.floods = unchanged;
	node_ring1(&view.node, view.node.tables.ports[WEB].ring, 0, BACKEND(0, 1));
	view.node.tables.tasks[1].netns = 1;
	*lb_syn_guard_of(idle(), 1) = (struct lb_syn_guard){.over_until = UINT32_MAX, .cookies_until = UINT32_MAX};
	*lb_listener_of(&floods, id) = (struct lb_listener){.id = id, .until = {UINT32_MAX}};
	assert_shown(trace, "this task's SYN queue is full now\nverdict: answer with a SYN cookie (syn_cookie_sent: ");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, view_set_up, view_tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(rate_limit_is_shown_and_applied_but_not_charged),
	    CASE(cookies_are_shown_with_the_reason_against_them),
	    CASE(flooded_task_gets_a_cookie_in_a_trace_too),
	};

	return cmocka_run_group_tests_name("trace_floods", tests, NULL, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_SHOW_VIEW_H
#define FL_TESTS_UNIT_AGENT_SHOW_VIEW_H
/*
 * A data plane to look at, without one: tables of node 0 (tests/unit/lbtables/nodes.h) stand in for those of the kernel,
 * and the daemon has left these names.
 *
 *	web  8000/tcp -> 80    slots: task 1 here twice, of host1 once, of host2 once; one more is gone
 *	one  9000/udp -> 53    task 1 of host1
 */
#include "dataplane/watch.h"
#include "tests/unit/lbtables/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/dataplane.h"
#include "dataplane/ipsec.h"
#include "dataplane/outcomes.h"
#include "dataplane/status.h"

enum { WEB_BACKENDS = 40, WEB_GONE = WEB_BACKENDS + 3, ONE_BACKENDS = 50 };

struct view_bed {
	struct node node;
	char run_dir[64];
	int refused; /* what opening it returns */
	int unread;  /* and reading the counters */
	struct lb_reason_counters reasons, reasons6;
	uint64_t times; /* bytes and connections of tasks and backends are multiplied by it */
	struct lb_outcomes outcomes[8]; /* of tasks and servers, by id */
	struct lb_member_key called;    /* a member of a virtual IP, which has had 5 * times connections */
	int flows_unmapped; /* what reaching the flow table returns */
	struct lb_spill_key spilled6_key; /* flow 0: no IPv6 flow is spilled */
	struct lb_spilled6 spilled6;
	struct dp_status status;
	struct hook_counters hooks;
	struct lb_ipsec ipsec;
	bool has_dpdk;
	struct dp_dpdk dpdk;
	struct lb_sample sample; /* a watch gets it again and again, with this packet */
	struct packet packet;
	struct lb_floods *(*floods)(void); /* NULL: the data plane has none */
	struct lb_watch_filter filter;     /* asked for */
	uint32_t opened, closed;
};
extern struct view_bed view;

int view_set_up(void **state);
int view_tear_down(void **state);

/* Runs `fairlead WORDS --run-dir ...`. What it prints, with one space for many; its exit code. */
const char *view_show(const char *words, int *code);
#define assert_shown(words, expected)                                                              \
	do {                                                                                       \
		int code_;                                                                         \
		const char *text_ = view_show(words, &code_);                                      \
		assert_int_equal(code_, 0);                                                        \
		if (!strstr(text_, expected))                                                      \
			fail_msg("%s: no \"%s\" in\n%s", words, expected, text_);                  \
	} while (0)
#define assert_refused(words, expected_code, expected)                                             \
	do {                                                                                       \
		int code_;                                                                         \
		const char *text_ = view_show(words, &code_);                                      \
		assert_int_equal(code_, expected_code);                                            \
		if (!strstr(text_, expected))                                                      \
			fail_msg("%s: no \"%s\" in\n%s", words, expected, text_);                  \
	} while (0)
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_ANNOUNCE_CASES_H
#define FL_TESTS_UNIT_LBTABLES_ANNOUNCE_CASES_H
/* For cmocka: each case gets the default plan, which it edits before it begins the site. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
/* order matters */
#include <cmocka.h>

#include "tests/unit/lbtables/announce/simulator.h"

enum { FAILOVER_MS = 4000 };

static struct site_plan plan;

static inline void begin(void)
{
	site_begin(plan);
	site_run(FAILOVER_MS);
}

/* The only one, to which the router sends. */
static inline int holder(void)
{
	const int found = site.router_cache[0];

	assert_int_equal(site_count_holders(0), 1);
	assert_in_range(found, 0, NODES - 1);
	assert_true(site.nodes[found].is_powered && entry_of(found)->term);
	return found;
}

static inline int seed(void **state)
{
	const char *given = getenv("FL_SEED");

	(void)state;
	plan = (struct site_plan){.node_count = NODES, .address_count = 1, .ipv6 = plan.ipv6};
	site.random_state = given ? strtoull(given, NULL, 0) : 1;
	print_message("FL_SEED=%" PRIu64 "\n", site.random_state);
	return 0;
}
#endif

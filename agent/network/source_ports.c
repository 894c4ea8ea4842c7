/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/source_ports.h"

#include <stdbool.h>
#include <stdio.h>

enum {
	PORTS = SOURCE_PORTS_WORDS * 64,
	UNPRIVILEGED = 1024,
	EPHEMERAL = 32768,
	ENOUGH = 8192, /* connections to one destination */
	REST_MAX = 64, /* of the rule's text, after its list */
};

struct range {
	unsigned int first, count;
};

static bool has(const uint64_t *ports, unsigned int port)
{
	return ports[port / 64] >> (port % 64) & 1;
}

/* The next run of ports from `from` on that are published, or are not. first is PORTS if there is none. */
static struct range next_run(const uint64_t *ports, unsigned int from, bool published)
{
	struct range run = {from, 0};

	while (run.first < PORTS && has(ports, run.first) != published)
		run.first++;
	while (run.first + run.count < PORTS && has(ports, run.first + run.count) == published)
		run.count++;
	return run;
}

static struct range largest_gap(const uint64_t *ports, unsigned int from)
{
	struct range largest = {PORTS - 1, 1};

	for (struct range gap = next_run(ports, from, false); gap.count; gap = next_run(ports, gap.first + gap.count, false))
		if (gap.count >= largest.count)
			largest = gap;
	return largest;
}

void source_ports_rule(const uint64_t published[SOURCE_PORTS_WORDS], char rule[SOURCE_PORTS_RULE_MAX])
{
	int length = snprintf(rule, SOURCE_PORTS_RULE_MAX, "meta l4proto { tcp, udp } th sport { ");
	struct range to = largest_gap(published, EPHEMERAL), run = next_run(published, 0, true);

	if (to.count < ENOUGH)
		to = largest_gap(published, UNPRIVILEGED);
	/* Where the list has no room, all further ports are moved. */
	for (; run.first + run.count < EPHEMERAL && length < SOURCE_PORTS_RULE_MAX - 2 * REST_MAX;
	     run = next_run(published, run.first + run.count, true))
		length +=
		    snprintf(rule + length, REST_MAX, run.count > 1 ? "%u-%u, " : "%u, ", run.first, run.first + run.count - 1);
	snprintf(rule + length, REST_MAX, "%u-65535 } masquerade to :%u-%u", run.first < EPHEMERAL ? run.first : EPHEMERAL,
		 to.first, to.first + to.count - 1);
}

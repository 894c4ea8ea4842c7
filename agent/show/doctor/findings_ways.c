// SPDX-License-Identifier: BSD-2-Clause
/* The rules about addresses, and about the ways to the servers. The faults have their words already. */
#include <string.h>

#include "agent/show/doctor/findings.h"
#include "control/base/json_auto.h"

/* counts: of each check. */
static void say_first(json_t *all, const json_t *faults, const char *level, const char *doubt, json_t *counts)
{
	for (size_t i = 0; i < json_array_size(faults); i++) {
		const json_t *fault = json_array_get(faults, i);
		const char *check = json_text(fault, "check");
		const json_int_t count = json_number_or(counts, check, 0) + 1;

		json_object_set_new(counts, check, json_integer(count));
		if (count > FINDINGS_NAMED_MAX)
			continue;
		findings_add(all, level, check, "%s%s", json_text(fault, "text"), doubt);
		if (json_text(fault, "cure"))
			findings_cure(all, "%s", json_text(fault, "cure"));
	}
}

static void say_all(json_t *all, const json_t *faults, const char *level, const char *doubt)
{
	AUTO_JSON json_t *counts = json_object();
	const char *check;
	json_t *count;

	say_first(all, faults, level, doubt, counts);
	json_object_foreach (counts, check, count)
		if (json_integer_value(count) > FINDINGS_NAMED_MAX)
			findings_add(all, level, check, "and %lld more of this kind",
				     json_integer_value(count) - FINDINGS_NAMED_MAX);
}

static void judge_own_link(json_t *all, const struct facts *f)
{
	if (!f->ways.common_hole)
		return;
	findings_add(
	    all, FINDING_FAULT, "path-mtu",
	    "every path from this node carries only %u bytes, so large transfers hang, and its own link is the likely cause; "
	    "raise the MTU of the switch port of %s to %u",
	    f->ways.common_hole, f->uplink, f->mtu);
	findings_cure(all, "ip link set dev %s mtu %u   # if the port cannot be changed", f->uplink, f->ways.common_hole);
}

/* The daemon lists a route that has gone as a fault. */
static void remark_on_route(json_t *all, const struct facts *f)
{
	for (size_t i = 0; i < json_array_size(f->faults); i++)
		if (!strcmp(json_text(json_array_get(f->faults, i), "check"), "router"))
			return;
	if (f->no_default_route && !f->no_carrier)
		findings_add(all, FINDING_OK, "router",
			     "this node has no default route for IPv4, so it serves only the clients that its other routes cover");
}

void findings_of_ways(json_t *all, const struct facts *f)
{
	const struct way_facts *ways = &f->ways;
	size_t before;

	remark_on_route(all, f);
	before = json_array_size(all);
	judge_own_link(all, f);
	say_all(all, f->faults, FINDING_FAULT, "");
	say_all(all, f->doubts, FINDING_WARNING, " (a probe says so, but earlier clients were served)");
	say_all(all, f->risks, FINDING_WARNING, "");
	if (ways->error)
		findings_add(all, FINDING_WARNING, "ways", "the ways to the servers could not be tried: %s",
			     strerror(-ways->error));
	if (!ways->tried || json_array_size(all) != before)
		return;
	findings_add(all, FINDING_OK, "ways", "probes of the traffic's way to %u of %u servers found no fault%s", ways->tried,
		     ways->count, ways->left_to_holder ? "; only the holder of a service's address can try the way back" : "");
}

// SPDX-License-Identifier: BSD-2-Clause
/* Plays every scenario from each seed, and fails if a check did. README.md lists the variables. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "tests/unit/lbtables/cluster/cluster.h"

static const struct scenario scenarios[] = {
    {"leader", BUCKETS_ROOMY, .has_leader = true},
    {"static", BUCKETS_ROOMY, .has_leader = false},
    {"leader-deaths", BUCKETS_ROOMY, .has_leader = true, .nodes_die = true},
    {"static-deaths", BUCKETS_ROOMY, .nodes_die = true},
    {"churn", BUCKETS_ROOMY, .has_leader = true, .nodes_die = true, .churn = true},
    {"unmarked", BUCKETS_ROOMY, .nodes_die = true, .deaths_unmarked = true},
    {"down-alive", BUCKETS_ROOMY, .has_leader = true, .nodes_die = true, .down_but_alive = true},
    {"narrow", BUCKETS_ROOMY, .nodes_die = true, .narrow_paths = true},
    {"flood", BUCKETS_ROOMY, .has_leader = true, .ack_flood = true},
    {"tiny", BUCKETS_TINY, .has_leader = true, .nodes_die = true, .syn_flood = true},
    {"spill-full", BUCKETS_TINY, .spill_full = true},
    {"options", BUCKETS_ROOMY, .has_leader = true, .options = true},
    {"options-static", BUCKETS_ROOMY, .nodes_die = true, .narrow_paths = true, .options = true},
    {"options-churn", BUCKETS_ROOMY, .has_leader = true, .nodes_die = true, .churn = true, .options = true},
};
enum { SCENARIOS = sizeof(scenarios) / sizeof(*scenarios) };

static uint64_t number_from(const char *variable, uint64_t otherwise)
{
	const char *given = getenv(variable);

	return given ? strtoull(given, NULL, 0) : otherwise;
}

int main(void)
{
	const uint64_t first = number_from("FL_SEED", (uint64_t)time(NULL));
	const uint64_t seeds = number_from("FL_SEEDS", 1);
	const uint64_t changes = number_from("FL_CHANGES", 5000);
	const char *only = getenv("FL_SCENARIO");
	struct figures figures[SCENARIOS] = {0}, all = {0};

	setvbuf(stdout, NULL, _IOLBF, 0);
	for (uint64_t seed = first; seed - first < seeds; seed++) {
		printf("FL_SEED=%" PRIu64 " FL_CHANGES=%" PRIu64 "\n", seed, changes);
		for (uint32_t i = 0; i < SCENARIOS; i++)
			if (!only || strcmp(only, scenarios[i].name) == 0)
				cluster_play(&scenarios[i], cluster_mix(seed) + i, (uint32_t)((changes + i) / SCENARIOS),
					     &figures[i]);
	}
	for (uint32_t i = 0; i < SCENARIOS; i++) {
		if (figures[i].changes)
			figures_print(&figures[i], scenarios[i].name);
		figures_add(&all, &figures[i]);
	}
	figures_print(&all, "all");
	return figures_faults(&all) || !all.opened6 || all.opened6 == all.opened || (!only && !(all.translated && all.twins));
}

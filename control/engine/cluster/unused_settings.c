/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/cluster/unused_settings.h"

#include "control/base/nanoseconds.h"
#include "control/membership/founding.h"

static void warn_of_tick(const char *field, int64_t ticks, int standard, json_t *warnings)
{
	if (ticks && ticks != standard)
		json_array_append_new(
		    warnings, json_sprintf("the swarm's Raft.%s has no effect, because Raft's timeouts are fixed: set it to %d",
					   field, standard));
}

static void warn_of_raft(const Fl__RaftConfig *raft, json_t *warnings)
{
	if (raft->keep_old_snapshots)
		json_array_append_new(
		    warnings, json_string("--max-snapshots has no effect, because a manager keeps only its newest snapshot: "
					  "set it to 0 with `fairlead swarm update`"));
	warn_of_tick("ElectionTick", raft->election_tick, FOUNDING_ELECTION_TICK, warnings);
	warn_of_tick("HeartbeatTick", raft->heartbeat_tick, FOUNDING_HEARTBEAT_TICK, warnings);
}

static void warn_of_heartbeat(int64_t period_ns, json_t *warnings)
{
	const bool is_short = period_ns > 0 && period_ns < FOUNDING_HEARTBEAT_S * NS_PER_S;
	const bool is_long = period_ns > FOUNDING_HEARTBEAT_MAX_S * NS_PER_S;
	const int used_s = is_short ? FOUNDING_HEARTBEAT_S : FOUNDING_HEARTBEAT_MAX_S;

	if (is_short || is_long)
		json_array_append_new(
		    warnings,
		    json_sprintf("--dispatcher-heartbeat has no effect %s %ds: set it to %ds with `fairlead swarm update`",
				 is_short ? "below" : "above", used_s, used_s));
}

void unused_settings_of_cluster(const struct store_view *view, json_t *warnings)
{
	const Fl__Cluster *cluster = store_cluster(view);
	const Fl__ClusterSpec *spec = cluster ? cluster->spec : nullptr;

	if (spec && spec->raft)
		warn_of_raft(spec->raft, warnings);
	if (spec && spec->dispatcher)
		warn_of_heartbeat(spec->dispatcher->heartbeat_period, warnings);
}

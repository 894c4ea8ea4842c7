// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/survival.h"

#include "dataplane/clock.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/log.h"

enum { NEWS_MS = 5000 }; /* a peer's restart takes less */

static bool has_servers(const struct dp_mesh *mesh)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (mesh->services[i].server_count)
			return true;
	return false;
}

static bool has_group(const struct survival *s, uint32_t idle_directors)
{
	for (uint32_t i = 0; i < s->group_count; i++)
		if (s->groups[i].idle_directors == idle_directors)
			return true;
	return false;
}

static void list_groups(struct survival *s, const struct dp_mesh *mesh)
{
	s->group_count = 0;
	for (uint32_t i = 0; i < mesh->service_count && s->group_count < LB_POOLS_MAX; i++) {
		const struct dp_service *service = &mesh->services[i];
		struct survival_group *group = &s->groups[s->group_count];

		if (!service->server_count || has_group(s, service->idle_directors))
			continue;
		group->idle_directors = service->idle_directors;
		snprintf(group->service, sizeof(group->service), "%s", service->name);
		s->group_count++;
	}
}

static struct dp_successor best_successor(const struct survival_group *group, const struct dp_successor *peers)
{
	struct dp_successor best = {.reason = DP_SURVIVAL_NO_COPIES};

	for (uint32_t i = 0; i < DP_SYNC_NODES_MAX - 1; i++) {
		const bool directs = !(group->idle_directors >> i & 1);

		if (directs && peers[i].reason > best.reason)
			best = peers[i];
	}
	return best;
}

/* Each service needs a successor among its own directors, so the one that is worst off decides. */
static void judge_peers(struct survival *s, struct sync *sync)
{
	const struct survival_group *worst = s->groups;
	struct dp_successor peers[DP_SYNC_NODES_MAX - 1], successor;

	sync_judge(sync, peers);
	for (uint32_t i = 1; i < s->group_count; i++)
		if (best_successor(&s->groups[i], peers).reason < best_successor(worst, peers).reason)
			worst = &s->groups[i];
	successor = best_successor(worst, peers);
	s->now.reason = successor.reason;
	s->now.peer = successor.address;
	s->now.service[0] = '\0';
	if (s->group_count > 1 && successor.reason != DP_SURVIVAL_ASSURED)
		memcpy(s->now.service, worst->service, sizeof(s->now.service));
}

void survival_apply(struct dataplane *dp, const struct dp_mesh *mesh)
{
	struct dp_survival *now = &dp->servers.survival.now;

	list_groups(&dp->servers.survival, mesh);
	now->needs_copies = false;
	now->service[0] = '\0';
	if (!has_servers(mesh)) {
		now->reason = DP_SURVIVAL_NO_SERVERS;
	} else if (mesh->gap.cause) {
		now->reason = DP_SURVIVAL_CONFIGURATION;
		snprintf(now->service, sizeof(now->service), "%s", mesh->gap.service);
		snprintf(now->gap, sizeof(now->gap), "%s", mesh->gap.cause);
	} else if (mesh->sync_port) {
		now->needs_copies = true;
	} else {
		now->reason = mesh->has_successors ? DP_SURVIVAL_ASSURED : DP_SURVIVAL_ALONE;
	}
	if (now->needs_copies) {
		old_flows_apply(&dp->servers.survival.old_flows, &dp->servers.old_sources, mesh);
		return;
	}
	old_flows_reset(&dp->servers.survival.old_flows);
	now->peer = (struct ip_address){0};
	dp_survival_write(dp->pin_dir, now);
}

/* A single node is a choice, and no failure. */
static bool is_obstacle(enum dp_survival_reason reason)
{
	return reason > DP_SURVIVAL_ALONE && reason < DP_SURVIVAL_ASSURED;
}

void survival_work(struct dataplane *dp)
{
	struct survival *s = &dp->servers.survival;
	const uint32_t before = s->now.reason;

	if (!s->now.needs_copies || programs_are_detached(dp))
		return;
	judge_peers(s, dp->sync);
	old_flows_work(&s->old_flows, &dp->servers.old_sources, dp->servers.kept, &dp->maps);
	s->now.old_flows = s->old_flows.count;
	if (s->now.reason == DP_SURVIVAL_ASSURED && s->now.old_flows)
		s->now.reason = DP_SURVIVAL_OLD_FLOWS;
	s->now.written_ms = dp_now_ms();
	dp_survival_write(dp->pin_dir, &s->now);
	if (s->now.reason != before)
		s->changed_ms = s->now.written_ms;
	if (s->now.reason == s->logged || s->now.written_ms < s->changed_ms + NEWS_MS)
		return;
	s->logged = s->now.reason;
	dp_log("%s%s", is_obstacle(s->logged) ? "warning: " : "", dp_survival_text(&s->now).text);
}

void survival_close(struct dataplane *dp)
{
	struct dp_survival *now = &dp->servers.survival.now;

	old_flows_reset(&dp->servers.survival.old_flows);
	now->written_ms = 0;
	if (now->needs_copies && !programs_are_detached(dp))
		dp_survival_write(dp->pin_dir, now);
}

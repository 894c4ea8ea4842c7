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

void survival_apply(struct dataplane *dp, const struct dp_mesh *mesh)
{
	struct dp_survival *now = &dp->servers.survival.now;

	now->needs_copies = false;
	if (!has_servers(mesh)) {
		now->reason = DP_SURVIVAL_NO_SERVERS;
	} else if (mesh->gap.cause) {
		now->reason = DP_SURVIVAL_CONFIGURATION;
		snprintf(now->gap, sizeof(now->gap), "service %s: %s", mesh->gap.service, mesh->gap.cause);
	} else if (mesh->sync_port) {
		now->needs_copies = true;
	} else {
		now->reason = mesh->has_successors ? DP_SURVIVAL_ASSURED : DP_SURVIVAL_ALONE;
	}
	if (now->needs_copies)
		return;
	now->peer = (struct ip_address){0};
	dp_survival_write(dp->pin_dir, now);
}

void survival_work(struct dataplane *dp)
{
	struct survival *s = &dp->servers.survival;
	const uint32_t before = s->now.reason;

	if (!s->now.needs_copies || programs_are_detached(dp))
		return;
	s->now.peer = (struct ip_address){0};
	s->now.reason = sync_judge(dp->sync, &s->now.peer);
	s->now.written_ms = dp_now_ms();
	dp_survival_write(dp->pin_dir, &s->now);
	if (s->now.reason != before)
		s->changed_ms = s->now.written_ms;
	if (s->now.reason == s->logged || s->now.written_ms < s->changed_ms + NEWS_MS)
		return;
	s->logged = s->now.reason;
	dp_log("%s", dp_survival_text(&s->now).text);
}

void survival_close(struct dataplane *dp)
{
	struct dp_survival *now = &dp->servers.survival.now;

	now->written_ms = 0;
	if (now->needs_copies && !programs_are_detached(dp))
		dp_survival_write(dp->pin_dir, now);
}

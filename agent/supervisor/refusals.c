// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/refusals.h"

#include <inttypes.h>

#include "dataplane/clock.h"
#include "lbtables/director/ends.h"
#include "lbtables/lb_reason_text.h"

enum { LOOK_MS = 5000, SILENCE_MS = 60000 /* after a message */ };

static const struct {
	enum lb_reason reason;
	const char *cure;
} kinds[REFUSAL_KINDS] = {
    {LB_REASON_DROP_SOURCE_PORTS,
     "add servers or \"sources\"; for UDP, set \"udp_one_reply\", \"udp_no_reply\" or shorter \"timeouts\""},
    {LB_REASON_DROP_SERVER_FLOWS, "raise limits.flows, or shorten \"timeouts\""},
};

void refusals_log(struct refusals *refusals, const struct dp_view *view, void (*log)(void *context, const char *line),
		  void *context)
{
	struct lb_reason_counters counters = {0};
	char line[256];

	refusals->due_ms = dp_now_ms() + LOOK_MS;
	if (!view) {
		refusals->has_counts = true; /* a new one counts from 0 */
		return;
	}
	if (dp_view_reasons(view, &counters, NULL))
		return;
	for (size_t i = 0; i < REFUSAL_KINDS; i++) {
		const uint64_t flows = counters.packets[kinds[i].reason];

		if (refusals->has_counts && flows > refusals->flows[i]) {
			snprintf(line, sizeof(line), "warning: %s: refused %" PRIu64 " new flows; %s",
				 lb_reason_name(kinds[i].reason), flows - refusals->flows[i], kinds[i].cure);
			log(context, line);
			refusals->due_ms = dp_now_ms() + SILENCE_MS;
		}
		refusals->flows[i] = flows;
	}
	refusals->has_counts = true;
}

/* With nat the error may concern one client alone. */
bool refusals_come_from(const struct dp_view *view, struct ip_address server, uint16_t port)
{
	const struct lb_director_tables *t = &dp_view_tables(view)->director;

	for (uint32_t id = 1; t->director && id < t->server_count; id++) {
		const struct lb_server *entry = &t->servers[id];

		if (LB_ONCE(t->servers[id].refusal) >> 16 != htons(port))
			continue;
		if (entry->state == LB_SERVER_FREE || entry->forward != LB_FORWARD_FULLNAT)
			continue;
		if (ip_address_equals(ip_address_of6(director_server_address(entry)), server))
			return true;
	}
	return false;
}

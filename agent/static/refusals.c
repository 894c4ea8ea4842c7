// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/refusals.h"

#include <inttypes.h>

#include "agent/static/running.h"
#include "control/base/clock.h"
#include "lbtables/lb_reason.h"

enum { LOOK_S = 5, SILENCE_S = 60 };

static const struct {
	enum lb_reason reason;
	const char *lack;
} lacks[] = {
    {LB_REASON_DROP_SOURCE_PORTS,
     "no source port; add servers or \"sources\", or for UDP set \"udp_one_reply\" or shorter \"timeouts\""},
    {LB_REASON_DROP_SERVER_FLOWS, "the flow table full; raise limits.flows, or shorten \"timeouts\""},
};

void refusals_work(struct refusals *r, struct fairlead *lb)
{
	const int64_t now_ns = clock_steady_ns();
	const bool is_first = !r->next_ns;
	struct fairlead_reason reasons[LB_REASON_COUNT];

	reasons[0].size = sizeof(reasons[0]);
	if (now_ns < r->next_ns || fairlead_node_counters(lb, reasons, LB_REASON_COUNT) < 0)
		return;
	r->next_ns = now_ns + LOOK_S * NS_PER_S;
	for (size_t i = 0; i < sizeof(lacks) / sizeof(lacks[0]); i++) {
		const struct fairlead_reason *now = &reasons[lacks[i].reason];

		if (!is_first && now->packets > r->counts[i]) {
			static_log("%s: %" PRIu64 " new flows found %s", now->name, now->packets - r->counts[i], lacks[i].lack);
			r->next_ns = now_ns + SILENCE_S * NS_PER_S;
		}
		r->counts[i] = now->packets;
	}
}

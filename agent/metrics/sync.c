// SPDX-License-Identifier: BSD-2-Clause
#include "agent/metrics/sync.h"

#include "agent/metrics/page.h"
#include "dataplane/survival.h"
#include "dataplane/sync_status.h"

#define FOR_EACH_PEER(all, p) for (const struct dp_sync_peer *(p) = (all).peers; (p) < (all).peers + (all).peer_count; (p)++)
#define PEER(p)               "peer", ip_address_text((p)->address).text

static void print_survival(const char *pin_dir, FILE *page)
{
	static const char ready[] = "fairlead_failover_ready", obstacle[] = "fairlead_failover_obstacle";
	const struct dp_survival survival = dp_survival_read(pin_dir);

	if (survival.reason == DP_SURVIVAL_NO_SERVERS)
		return;
	page_family(page, ready, PAGE_GAUGE, "Whether connections to servers would survive the loss of this node now.");
	page_count(page, ready, survival.reason == DP_SURVIVAL_ASSURED, NULL);
	page_family(page, obstacle, PAGE_GAUGE, "1 for the reason why they would not.");
	for (enum dp_survival_reason reason = DP_SURVIVAL_ALONE; reason < DP_SURVIVAL_ASSURED; reason++)
		page_count(page, obstacle, survival.reason == reason, "reason", dp_survival_name(reason), NULL);
}

void sync_print(const char *pin_dir, FILE *page)
{
	static const char up[] = "fairlead_sync_peer_up", lag[] = "fairlead_sync_lag_seconds",
			  copies[] = "fairlead_sync_copies_total", dropped[] = "fairlead_sync_dropped_copies_total",
			  rejected[] = "fairlead_sync_rejected_total";
	struct dp_sync sync;

	print_survival(pin_dir, page);
	if (!dp_sync_read(pin_dir, &sync))
		return;
	page_family(page, up, PAGE_GAUGE, "Whether this node and the peer copy their flows to each other.");
	FOR_EACH_PEER (sync, p)
		if (!p->is_down)
			page_count(page, up, sync.written_ms && p->state == DP_SYNC_CURRENT && p->is_subscribed, PEER(p), NULL);
	page_family(page, lag, PAGE_GAUGE, "Age of the peer's flows as this node has them.");
	FOR_EACH_PEER (sync, p)
		if (!p->is_down)
			page_number(page, lag, (double)p->lag_ms / 1000, PEER(p), NULL);
	page_family(page, copies, PAGE_COUNTER, "Copies of flows and bindings.");
	FOR_EACH_PEER (sync, p) {
		page_count(page, copies, p->sent, PEER(p), "direction", "sent", NULL);
		page_count(page, copies, p->received, PEER(p), "direction", "received", NULL);
	}
	page_family(page, dropped, PAGE_COUNTER, "Copies that this node dropped.");
	FOR_EACH_PEER (sync, p) {
		page_count(page, dropped, p->full, PEER(p), "reason", "table_full", NULL);
		page_count(page, dropped, p->unknown, PEER(p), "reason", "unknown_service", NULL);
		page_count(page, dropped, p->slow, PEER(p), "reason", "slow_peer", NULL);
	}
	page_family(page, rejected, PAGE_COUNTER, "Connections from strangers, and those with a forged or replayed frame.");
	page_count(page, rejected, sync.rejected, NULL);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/mode.h"

#include <string.h>

#include "agent/metrics/page.h"
#include "dataplane/ipsec.h"
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/status.h"

static void print_hooks(FILE *page, const struct dp_view *view)
{
	static const char name[] = "fairlead_tc_behind_xdp_packets_total";
	struct hook_counters hooks;

	if (!dp_view_hooks(view, &hooks))
		return;
	page_family(page, name, PAGE_COUNTER,
		    "Packets that tc took over from XDP for a task, or decided itself although XDP is attached.");
	page_count(page, name, hooks.taken_over, "work", "taken_over", NULL);
	page_count(page, name, hooks.decided, "work", "decided", NULL);
}

static void print_ipsec(FILE *page, const struct lb_ipsec *ipsec)
{
	page_family(page, "fairlead_ipsec_policies", PAGE_GAUGE,
		    "IPsec policies of this host that touch the tunnel or a published port.");
	page_count(page, "fairlead_ipsec_policies", ipsec->policies, NULL);
	page_family(page, "fairlead_ipsec_peers", PAGE_GAUGE, "Nodes whose tunnel an IPsec policy covers.");
	page_count(page, "fairlead_ipsec_peers", ipsec->device ? ipsec->peers : 0, "state", "protected", NULL);
	page_count(page, "fairlead_ipsec_peers", ipsec->device ? 0 : ipsec->peers, "state", "refused", NULL);
}

static void print_encryption(FILE *page, const struct dp_view *view)
{
	static const char peers[] = "fairlead_encryption_peers";
	struct dp_encryption_status status;

	(void)dp_view_encryption(view, &status);
	page_family(page, "fairlead_encryption_key", PAGE_GAUGE, "Number of this node's newest WireGuard key; 0 without one.");
	page_count(page, "fairlead_encryption_key", dp_keys_newest(&status.keys), NULL);
	page_family(page, peers, PAGE_GAUGE, "Nodes that this node reaches by WireGuard, by the key in use.");
	page_count(page, peers, status.peers - status.peers_on_old_key, "key", "newest", NULL);
	page_count(page, peers, status.peers_on_old_key, "key", "old", NULL);
	page_family(page, "fairlead_encryption_problem", PAGE_GAUGE,
		    "1 if WireGuard cannot be set up, or a key rotation is stuck.");
	page_count(page, "fairlead_encryption_problem", *status.problem != 0, NULL);
}

void mode_metrics_print_refusals(FILE *page, const char *pin_dir)
{
	static const char name[] = "fairlead_dataplane_refused_programs";
	struct verifier_refusals refusals;

	verifier_read(pin_dir, &refusals);
	page_family(page, name, PAGE_GAUGE, "BPF programs that the kernel's verifier has refused.");
	page_count(page, name, refusals.count, NULL);
}

void mode_metrics_print(FILE *page, const struct dp_view *view)
{
	static const char *const modes[] = {"xdp", "tc", "dpdk"};
	const bool tc_alone = dp_view_tables(view)->config->flags & LB_CONFIG_TC_ALONE;
	struct dp_dpdk dpdk;
	const char *mode = dp_view_dpdk(view, &dpdk) ? "dpdk" : tc_alone ? "tc" : "xdp";
	struct dp_status status;
	struct lb_ipsec ipsec;

	if (dp_view_ipsec(view, &ipsec) || dp_view_tables(view)->config->flags & LB_CONFIG_NEEDS_KERNEL)
		mode = "tc";
	print_ipsec(page, &ipsec);
	print_encryption(page, view);
	dp_view_status(view, &status);
	page_family(page, "fairlead_dataplane_mode", PAGE_GAUGE, "1 for the mode that forwards on the uplink.");
	for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++)
		page_count(page, "fairlead_dataplane_mode", !strcmp(mode, modes[i]), "mode", modes[i], NULL);
	page_family(page, "fairlead_dataplane_fallback", PAGE_GAUGE,
		    "1 if tc forwards because XDP was refused or failed the self-test.");
	page_count(page, "fairlead_dataplane_fallback", tc_alone && dp_status_is_fallback(&status), NULL);
	page_family(page, "fairlead_dataplane_self_test", PAGE_GAUGE, "1 for the result of the daemon's self-test.");
	for (uint32_t i = 0; i < SELF_TEST_OUTCOMES; i++)
		page_count(page, "fairlead_dataplane_self_test", status.self_test.outcome == i, "result", self_test_name(i), NULL);
	print_hooks(page, view);
}

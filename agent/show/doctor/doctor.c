// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/doctor/doctor.h"

#include <arpa/inet.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/show/doctor/findings.h"
#include "agent/show/show.h"
#include "control/base/cleanup.h"
#include "dataplane/addresses.h"
#include "dataplane/ipsec.h"
#include "dataplane/machine/capabilities.h"
#include "dataplane/vtep6.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/frontends.h"

/* Otherwise the daemon sends no probes, and its verdicts are old. */
static bool publishes_ports(const struct lb_tables *tables)
{
	return frontends_next(tables, &(struct frontend){0});
}

static void list_peers(struct facts *facts, const struct lb_tables *tables, const struct names *names)
{
	const union {
		uint64_t word;
		struct lb_roster roster;
	} head = {.word = lb_read_once(&tables->backends[0].word[0])};
	const struct lb_roster roster = head.roster;
	const uint32_t uplink_mtu = tables->config->uplink_mtu;
	const bool probes = publishes_ports(tables);

	if (!roster.first || (uint64_t)roster.first + roster.count >= tables->backend_count)
		return;
	facts->peers = calloc(roster.count, sizeof(*facts->peers));
	for (uint32_t i = 0; facts->peers && i < roster.count; i++) {
		const union lb_backend *entry = &tables->backends[roster.first + 1 + i];
		const uint8_t flags = ((const struct lb_roster_node *)entry)->flags;
		const uint32_t mtu = lb_backend_mtu(entry) + lb_outer_length(tables->config->vtep_be);
		const char *name = names ? names_node_of_vtep(names, lb_backend_vtep(entry)) : NULL;
		struct peer_facts *peer = &facts->peers[facts->peer_count];

		if (i == roster.own)
			continue;
		facts->peer_count++;
		*peer = (struct peer_facts){.vtep_be = lb_backend_vtep(entry),
					    .down = flags & LB_NODE_DOWN,
					    .silent = probes && flags & LB_NODE_SILENT,
					    .mtu = mtu < uplink_mtu ? mtu : uplink_mtu};
		snprintf(peer->name, sizeof(peer->name), "%s", name ? name : "");
	}
}

static void read_ipsec(struct facts *facts, const struct lb_config *config, const char *pin_dir)
{
	struct lb_ipsec ipsec;

	if (!dp_ipsec_read(pin_dir, &ipsec))
		return;
	dp_ipsec_describe(&ipsec, facts->ipsec);
	facts->ipsec_cuts_off = ipsec.error || dp_ipsec_refuses_peers(&ipsec);
	for (size_t i = 0; i < facts->peer_count; i++)
		facts->peers[i].ipsec = dp_ipsec_way(pin_dir, config, facts->peers[i].vtep_be) != DP_IPSEC_DIRECT;
}

static bool is_peer(const struct facts *facts, uint32_t vtep_be)
{
	for (size_t i = 0; i < facts->peer_count; i++)
		if (facts->peers[i].vtep_be == vtep_be)
			return true;
	return false;
}

static void find_outsider(struct facts *facts, const char *pin_dir, const struct names *names)
{
	AUTO_FREE struct dp_addresses *all = dp_addresses_read(pin_dir);

	for (uint32_t i = 0; all && i < all->count; i++) {
		const struct dp_address *at = &all->at[i];

		if (at->state != DP_ADDRESS_STANDBY || !at->holder_be)
			continue;
		if (is_peer(facts, at->holder_be) || names_node_of_vtep(names, at->holder_be))
			continue;
		facts->outsider = dp_vtep_address(pin_dir, at->holder_be);
		facts->outsider_holds = at->address;
		return;
	}
}

static bool lacks_mesh(const char *run_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" DP_NO_MESH_FILE, run_dir ?: DP_RUN_DIR);
	return !access(path, F_OK);
}

static void read_mode(struct facts *facts, const struct dp_view *view)
{
	const struct lb_config *config = dp_view_tables(view)->config;

	facts->attached = true;
	facts->xdp = !(config->flags & LB_CONFIG_TC_ALONE);
	facts->vxlan_port = ntohs(config->vxlan_port_be);
	dp_view_status(view, &facts->status);
	if (config->uplink_ifindex)
		facts_of_uplink(facts, config->uplink_ifindex);
	else
		facts->uplink_gone = true;
}

static void read_peers(struct facts *facts, const struct lb_tables *tables, const char *pin_dir, const struct names *names)
{
	list_peers(facts, tables, names);
	if (names)
		find_outsider(facts, pin_dir, names);
	dp_sync_read(pin_dir, &facts->sync);
	facts->connection_log = dp_log_status_read(pin_dir);
	facts->survival = dp_survival_read(pin_dir);
	read_ipsec(facts, tables->config, pin_dir);
	for (size_t i = 0; i < facts->peer_count; i++)
		facts->peers[i].vtep6 = ip_address_to6(dp_vtep_address(pin_dir, facts->peers[i].vtep_be));
	facts_of_paths(facts, dp_vtep_address(pin_dir, tables->config->tunnel_be));
}

struct traffic {
	struct hook_counters hooks;
	struct lb_reason_counters reasons;
};

/* tc's counters enclose the verdicts' in time, so that a packet on its way never counts as lost. */
static bool begin_traffic(const struct dp_view *view, struct traffic *before)
{
	return dp_view_hooks(view, &before->hooks) && !dp_view_reasons(view, &before->reasons, NULL);
}

static void end_traffic(struct facts *facts, const struct dp_view *view, const struct traffic *before)
{
	enum { GRO_FLUSH_US = 50000 };
	struct traffic now;
	uint64_t *grown = now.reasons.packets, arrived;

	if (dp_view_reasons(view, &now.reasons, NULL))
		return;
	usleep(GRO_FLUSH_US);
	if (!dp_view_hooks(view, &now.hooks))
		return;
	for (int i = 0; i < LB_REASON_COUNT; i++)
		grown[i] -= before->reasons.packets[i];
	arrived = now.hooks.taken_over - before->hooks.taken_over + now.hooks.delivered - before->hooks.delivered;
	facts->delivered = grown[LB_REASON_ENTRY_LOCAL] + grown[LB_REASON_TUNNEL_DELIVER];
	facts->lost_before_tc = facts->delivered > arrived ? facts->delivered - arrived : 0;
	facts->balanced = facts->delivered + grown[LB_REASON_ENTRY_REMOTE] + grown[LB_REASON_TUNNEL_RETURN];
	facts->decided_at_tc = now.hooks.decided - before->hooks.decided;
	if (facts->decided_at_tc > facts->balanced)
		facts->decided_at_tc = facts->balanced;
}

/* A node that has chosen tc is not judged by XDP. */
static void run_self_test(struct facts *facts)
{
	const bool xdp = !facts->attached || facts->xdp || facts->status.tc_cause == DP_TC_SELF_TEST;
	struct self_test test = {0};

	facts->is_confined = !capabilities_have(CAPABILITY(SYS_ADMIN));
	self_test_begin(&test, xdp, &facts->self_test);
	self_test_end(&test, true, &facts->self_test);
}

static const char *text_at(const json_t *finding, const char *key)
{
	return json_string_value(json_object_get(finding, key));
}

static size_t count_level(const json_t *findings, const char *level)
{
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(findings); i++)
		count += !strcmp(text_at(json_array_get(findings, i), "level"), level);
	return count;
}

/* Takes the findings. */
static int report(json_t *findings, bool json)
{
	const size_t faults = count_level(findings, FINDING_FAULT);
	const size_t warnings = count_level(findings, FINDING_WARNING);

	if (json)
		return show_json(json_pack("{s:I, s:I, s:o}", "faults", (json_int_t)faults, "warnings", (json_int_t)warnings,
					   "findings", findings)) ||
		       faults;
	for (size_t i = 0; i < json_array_size(findings); i++) {
		const json_t *finding = json_array_get(findings, i);

		printf("%-8s %-11s %s\n", text_at(finding, "level"), text_at(finding, "check"), text_at(finding, "message"));
		if (text_at(finding, "cure"))
			printf("%-20s cure: %s\n", "", text_at(finding, "cure"));
	}
	printf("\n%zu fault%s, %zu warning%s\n", faults, faults == 1 ? "" : "s", warnings, warnings == 1 ? "" : "s");
	json_decref(findings);
	return faults != 0;
}

int doctor_main(const char *pin_dir, const char *run_dir, bool json)
{
	struct dp_view *view = NULL;
	struct error error = {0};
	struct facts facts = {0};
	struct names *names;
	struct traffic before;
	bool counts;
	int code;

	if (capabilities_require(CAPABILITIES_TO_FORWARD, "doctor", &error)) {
		fprintf(stderr, "fairlead: %s\n", error.message);
		return 1;
	}
	code = dp_view_open(pin_dir, run_dir, &view, &error);
	if (code && code != -ENOENT) {
		fprintf(stderr, "fairlead: %s\n", error.message);
		return 1;
	}
	libbpf_set_print(NULL); /* the findings say what is missing */
	counts = view && begin_traffic(view, &before);
	if (view)
		dp_dpdk_down(run_dir, facts.dpdk_error);
	facts_of_host(&facts, pin_dir ? pin_dir : DP_PIN_DIR);
	if (view)
		read_mode(&facts, view);
	else
		facts_of_uplink(&facts, 0);
	facts.lacks_mesh = lacks_mesh(run_dir);
	verifier_read(pin_dir, &facts.refusals);
	run_self_test(&facts);
	names = names_load(run_dir);
	if (view)
		read_peers(&facts, dp_view_tables(view), pin_dir, names);
	if (view)
		facts_of_ipv6(&facts, dp_view_tables(view), names);
	if (view)
		facts_of_settings(&facts, dp_view_tables(view), run_dir);
	if (view && names)
		facts_of_servers(&facts, view, names, run_dir);
	if (view)
		facts_of_ways(&facts, pin_dir, run_dir);
	if (view)
		facts_of_neighbours(&facts, run_dir);
	if (counts)
		end_traffic(&facts, view, &before);
	dp_view_close(view);
	code = report(findings_of(&facts), json);
	free(facts.peers);
	free(facts.handshakes);
	json_decref(facts.faults);
	json_decref(facts.doubts);
	json_decref(facts.risks);
	server_list_free(&facts.servers);
	names_free(names);
	return code;
}

// SPDX-License-Identifier: BSD-2-Clause
/* The rules about the data plane, the uplink and the host. */
#include "agent/show/doctor/findings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "control/base/architecture.h"
#include "dataplane/kernel/load/attach.h"

/* Less traffic than this is no evidence. */
enum { LOST_PACKETS_MIN = 3, DECIDED_PACKETS_MIN = 100 };

void findings_add(json_t *all, const char *level, const char *check, const char *format, ...)
{
	json_t *message;
	va_list args;

	va_start(args, format);
	message = json_vsprintf(format, args);
	va_end(args);
	/* An interface's name need not be UTF-8, and the finding must count all the same. */
	json_array_append_new(all, json_pack("{s:s, s:s, s:o, s:n}", "check", check, "level", level, "message",
					     message ? message : json_string(check), "cure"));
}

void findings_cure(json_t *all, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_object_set_new(json_array_get(all, json_array_size(all) - 1), "cure", json_vsprintf(format, args));
	va_end(args);
}

static void cure_by_tc(json_t *all, const struct facts *f)
{
	findings_cure(all, FINDING_RESTART "   # after adding %s",
		      f->status.containers ? "\"uplink-mode\": \"tc\" to /etc/fairlead/daemon.json"
					   : "--uplink-mode tc to its command line");
}

static void cure_by_kernel(json_t *all)
{
	findings_cure(all, "apt-get update && apt-get install linux-image-" ARCHITECTURE " && reboot");
}

static void judge_self_test(json_t *all, const struct facts *f)
{
	const char *detail = f->self_test.detail;

	switch (f->self_test.outcome) {
	case SELF_TEST_PASSED:
		findings_add(all, FINDING_OK, "self-test",
			     "UDP, TCP and tunnelled packets reach a task and return (on veths, not through the NIC)");
		break;
	case SELF_TEST_XDP_FAILED:
		findings_add(all, f->xdp ? FINDING_FAULT : FINDING_WARNING, "self-test", "with XDP on this kernel, %s; tc works",
			     detail);
		if (f->xdp)
			cure_by_tc(all, f);
		else
			cure_by_kernel(all);
		break;
	case SELF_TEST_FAILED:
		findings_add(all, FINDING_FAULT, "self-test", "on this kernel, %s", detail);
		cure_by_kernel(all);
		break;
	default:
		findings_add(all, f->attached || f->is_confined ? FINDING_WARNING : FINDING_FAULT, "self-test",
			     "it could not run: %s", detail);
	}
}

static void judge_verifier(json_t *all, const struct facts *f)
{
	for (size_t i = 0; i < f->refusals.count; i++) {
		findings_add(all, FINDING_FAULT, "verifier", "the kernel's verifier refuses the BPF program %s: %s",
			     f->refusals.at[i].program, f->refusals.at[i].reason);
		findings_cure(all,
			      FINDING_RESTART "   # after installing a build by clang 16 to 21, on Linux 6.1 or newer with BTF");
	}
}

/* The NICs' rules add the cure for a refusal. */
static void judge_tc_alone(json_t *all, const struct facts *f)
{
	findings_add(all, dp_status_is_fallback(&f->status) ? FINDING_WARNING : FINDING_OK, "mode", "tc on %s%s%s", f->uplink,
		     *f->status.reason ? ": " : "", f->status.reason);
	if (f->status.tc_cause == DP_TC_OTHER_PROGRAM)
		findings_cure(all, "ip link set dev %s xdp off && " FINDING_RESTART, f->uplink);
}

static void judge_cluster(json_t *all, const struct facts *f)
{
	if (!f->lacks_mesh)
		return;
	findings_add(all, FINDING_FAULT, "cluster",
		     "the node's saved configuration is missing or damaged, so it serves nothing until it hears a leader; start a "
		     "majority of the managers");
	findings_cure(all, "fairlead swarm init --force-new-cluster   # on one manager, and only if the others are lost for good");
}

static void judge_mode(json_t *all, const struct facts *f)
{
	if (!f->attached) {
		if (!f->lacks_mesh)
			findings_add(all, FINDING_OK, "mode",
				     "no data plane is attached, which is normal until the node joins a cluster or starts in "
				     "static mode");
	} else if (f->uplink_gone) {
		findings_add(all, FINDING_FAULT, "mode", "the uplink no longer exists, or the daemon has not set it up");
		findings_cure(all, FINDING_RESTART);
	} else if (f->tc_filter_missing || (f->xdp && f->xdp_program_missing)) {
		findings_add(all, FINDING_FAULT, "mode", "Fairlead's %s is missing on %s",
			     f->tc_filter_missing ? "tc filter" : "XDP program", f->uplink);
		findings_cure(all, FINDING_RESTART);
	} else if (f->xdp) {
		findings_add(all, FINDING_OK, "mode", "xdp on %s", f->uplink);
	} else {
		judge_tc_alone(all, f);
	}
	if (*f->dpdk_error) {
		findings_add(all, FINDING_FAULT, "dpdk", "%s", f->dpdk_error);
		findings_cure(all, "tail /run/fairlead/dpdk.log");
	}
	if (*f->ipsec) {
		findings_add(all, f->ipsec_cuts_off ? FINDING_FAULT : FINDING_WARNING, "ipsec", "%s", f->ipsec);
		findings_cure(all, "ip xfrm policy list");
	}
}

/* Real traffic is the only evidence that covers the NIC's driver. */
static void judge_traffic(json_t *all, const struct facts *f)
{
	if (!f->xdp)
		return;
	if (f->lost_before_tc >= LOST_PACKETS_MIN && f->lost_before_tc > f->delivered / 100) {
		findings_add(all, FINDING_FAULT, "traffic",
			     "%" PRIu64 " of %" PRIu64 " packets for local tasks were lost between XDP and tc during "
			     "this check: a filter or the NIC's driver drops them",
			     f->lost_before_tc, f->delivered);
		if (f->filter_count || f->tc_filter_missing)
			findings_cure(all, "tc filter show dev %s ingress", f->uplink);
		else
			cure_by_tc(all, f);
	} else if (f->delivered > f->lost_before_tc) {
		findings_add(all, FINDING_OK, "traffic", "%" PRIu64 " packets reached local tasks during this check",
			     f->delivered - f->lost_before_tc);
	}
	if (!*f->ipsec && f->decided_at_tc >= DECIDED_PACKETS_MIN && f->decided_at_tc > f->balanced / 10)
		findings_add(all, FINDING_WARNING, "traffic",
			     "tc decided %" PRIu64 " of %" PRIu64 " packets during this check although XDP is "
			     "attached: XDP cannot read the NIC's frames, or their next hop is not on the uplink",
			     f->decided_at_tc, f->balanced);
}

static void judge_uplink(json_t *all, const struct facts *f)
{
	if (f->attached && f->no_carrier) {
		findings_add(all, FINDING_FAULT, "uplink", "%s has no carrier", f->uplink);
		findings_cure(all, "ethtool %s", f->uplink);
	}
	if (f->attached && f->forwarding_off) {
		findings_add(all, FINDING_FAULT, "forwarding",
			     "forwarding is off on %s, so route lookups for replies and tasks' own connections fail", f->uplink);
		findings_cure(all, "sysctl -w net/ipv4/conf/%s/forwarding=1", f->uplink);
	}
	for (const struct filter_facts *filter = f->filters; filter < f->filters + f->filter_count; filter++) {
		if (!filter->priority) {
			findings_add(all, FINDING_WARNING, "tc-filters",
				     "a tcx program on %s runs before Fairlead's filter, and must return TCX_NEXT for "
				     "its packets",
				     filter->interface);
			findings_cure(all, "bpftool net show dev %s", filter->interface);
			continue;
		}
		findings_add(all, FINDING_WARNING, "tc-filters",
			     "a %s filter on %s runs before Fairlead's and can take its packets away; add it again "
			     "with a priority above %d",
			     filter->kind, filter->interface, ATTACH_TC_PRIORITY + 1);
		findings_cure(all, "tc filter del dev %s ingress pref %u", filter->interface, filter->priority);
	}
}

enum need { NEEDED_ALWAYS, NEEDED_BY_CONTAINERS, WANTED };

static const struct {
	const char *name;
	enum need need;
	const char *effect, *cure;
} features[FEATURES] = {
    [FEATURE_BPFFS] = {"the BPF file system", NEEDED_ALWAYS, "the data plane cannot be pinned", "mount -t bpf bpf /sys/fs/bpf"},
    [FEATURE_VETH] = {"the module veth", NEEDED_ALWAYS, "tasks cannot get an interface", "modprobe veth"},
    [FEATURE_CLSACT] = {"the module sch_ingress", NEEDED_ALWAYS, "tc programs cannot be attached", "modprobe sch_ingress"},
    [FEATURE_CLS_BPF] = {"the module cls_bpf", NEEDED_ALWAYS, "tc programs cannot be attached", "modprobe cls_bpf"},
    [FEATURE_VXLAN] = {"the module vxlan", WANTED, "GRO cannot merge TCP segments in the tunnel", "modprobe vxlan"},
    [FEATURE_CGROUP2] = {"cgroup v2", WANTED, "localhost and virtual IPs do not reach services",
			 "mkdir -p /sys/fs/cgroup/unified && mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified "
			 "&& " FINDING_RESTART},
    [FEATURE_JIT] = {"the BPF JIT compiler", WANTED, "the kernel interprets the programs",
		     "sysctl -w net.core.bpf_jit_enable=1 && " FINDING_RESTART},
    [FEATURE_OVERLAYFS] = {"the module overlay", NEEDED_BY_CONTAINERS, "containers cannot start", "modprobe overlay"},
    [FEATURE_NF_TABLES] = {"the module nf_tables", NEEDED_BY_CONTAINERS, "containers are neither isolated nor masqueraded",
			   "modprobe nf_tables"},
    [FEATURE_NFT] = {"the program nft", NEEDED_BY_CONTAINERS, "containers are neither isolated nor masqueraded",
		     "apt-get install nftables"},
    /* The daemon's --crun may name one elsewhere. */
    [FEATURE_CRUN] = {"the program crun", WANTED, "containers start only with --crun", "apt-get install crun"},
};

static void judge_features(json_t *all, const struct facts *f)
{
	const bool is_static = f->attached && !f->status.containers;
	const size_t before = json_array_size(all);

	for (int i = 0; i < FEATURES; i++) {
		const enum need need = features[i].need;

		if (!f->missing[i] || (is_static && (need == NEEDED_BY_CONTAINERS || i == FEATURE_CRUN)))
			continue;
		findings_add(
		    all, need == NEEDED_ALWAYS || (need == NEEDED_BY_CONTAINERS && f->attached) ? FINDING_FAULT : FINDING_WARNING,
		    "features", "%s is missing, so %s", features[i].name, features[i].effect);
		findings_cure(all, "%s", features[i].cure);
	}
	if (*f->status.no_sockets && !f->missing[FEATURE_CGROUP2])
		findings_add(all, FINDING_WARNING, "features", "%s: %s", features[FEATURE_CGROUP2].effect, f->status.no_sockets);
	if (json_array_size(all) == before && !f->is_confined) /* else it could not try them all */
		findings_add(all, FINDING_OK, "features", "no kernel feature or program is missing");
}

static void judge_settings(json_t *all, const struct facts *f)
{
	if (*f->edited_file) {
		findings_add(all, FINDING_WARNING, "settings", "%s has been edited, but not reloaded", f->edited_file);
		findings_cure(all, "fairlead reload");
	}
	if (*f->bypassed_rule) {
		findings_add(all, FINDING_WARNING, "settings", "published ports bypass the host's firewall, and so its rule: %s",
			     f->bypassed_rule);
		findings_cure(all, "editor /etc/fairlead/access.rules   # move the rule there");
	}
}

json_t *findings_of(const struct facts *facts)
{
	json_t *all = json_array();

	judge_self_test(all, facts);
	judge_verifier(all, facts);
	judge_cluster(all, facts);
	judge_mode(all, facts);
	judge_traffic(all, facts);
	judge_uplink(all, facts);
	findings_of_nics(all, facts);
	findings_of_peers(all, facts);
	findings_of_ipv6(all, facts);
	findings_of_servers(all, facts);
	findings_of_ways(all, facts);
	findings_of_sync(all, facts);
	findings_of_log(all, facts);
	judge_settings(all, facts);
	judge_features(all, facts);
	return all;
}

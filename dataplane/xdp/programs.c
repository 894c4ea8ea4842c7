// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/programs.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/ipsec.h"
#include "dataplane/machine/offloads.h"
#include "dataplane/machine/probe.h"
#include "dataplane/xdp/outcomes.h"
#include "dataplane/xdp/refusal.h"
#include "dataplane/xdp/sizes.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/xdp.skel.h"
#pragma GCC diagnostic pop

static uint32_t power_of_two(uint64_t n)
{
	uint32_t p = 1;

	while (p < n && p < 1U << 30)
		p *= 2;
	return p;
}

/* Entries that a new map gets; an old one keeps its own. 0: as the object says. */
static uint32_t map_entries(const struct dp_options *o, const char *pin_dir, enum xdp_map map)
{
	uint32_t pinned = xdp_maps_pinned_size(pin_dir, map);

	if (pinned || !o)
		return pinned;
	switch (map) {
	case XDP_MAP_FLOWS:
		return o->flows ? power_of_two((o->flows + LB_WAYS - 1) / LB_WAYS) : 0;
	case XDP_MAP_SPILL: /* a flow table that is filled to its size spills about an eighth */
		return o->flows / LB_WAYS > LB_SPILL_DEFAULT ? power_of_two(o->flows / LB_WAYS) : 0;
	case XDP_MAP_TASK_OUTCOMES:
		return OUTCOMES_TASK_IDS;
	case XDP_MAP_SLOTS:
		return (uint32_t)((o->slots + 3) / 4);
	case XDP_MAP_BACKENDS:
	case XDP_MAP_BACKEND_STATS:
		return (uint32_t)(o->backends ? o->backends : LB_BACKENDS_DEFAULT) + LB_ROSTER_ROOM;
	default:
		return 0;
	}
}

/* o NULL: all of them are pinned. */
static int prepare_maps(const struct dataplane *dp, struct bpf_object *object, const struct dp_options *o)
{
	const char *pin_dir = dp->pin_dir;
	char path[PATH_MAX];

	for (int i = 0; i < XDP_MAP_COUNT; i++) {
		struct bpf_map *map = bpf_object__find_map_by_name(object, xdp_map_names[i]);
		uint32_t entries = map_entries(o, pin_dir, (enum xdp_map)i);
		int err;

		if (!map)
			continue;
		snprintf(path, sizeof(path), "%s/maps/%s", pin_dir, xdp_map_names[i]);
		err = bpf_map__set_pin_path(map, path);
		if (!err && entries)
			err = bpf_map__set_max_entries(map, entries);
		if (err)
			return err;
	}
	return (dp->directs ? director_maps_prepare(object, pin_dir, o ? o->flows : 0, o ? o->slots : 0) : 0)
		   ?: sizes_prepare(object, pin_dir);
}

static int load_error(struct error *error, int err, const char *pin_dir)
{
	if (err == -EINVAL || err == -EEXIST)
		return error_set(error, err,
				 "the tables pinned under %s are of another version; remove them "
				 "with: fairlead detach",
				 pin_dir);
	return error_set(error, err, "the kernel refuses the BPF programs: %s", strerror(-err));
}

/* A result holds until the kernel or the build changes: a restart does not attach XDP that has failed. */
static void recall_self_test(struct dataplane *dp)
{
	dp_status_read(dp->pin_dir, &dp->pinned_status);
	if (!dp->tests_itself || dp->pinned_status.self_test.outcome <= SELF_TEST_RUNNING ||
	    dp->pinned_status.build != tc_programs_checksum())
		return;
	dp->status.build = dp->pinned_status.build;
	dp->status.self_test = dp->pinned_status.self_test;
}

/* In the background, because it loads all programs a second time. */
static void begin_self_test(struct dataplane *dp)
{
	if (!dp->tests_itself || dp->status.build)
		return;
	dp->status.build = tc_programs_checksum();
	self_test_begin(&dp->self_test, true, &dp->status.self_test);
}

struct new_maps {
	const struct dataplane *dp;
	const struct dp_options *options;
};

static int prepare_new_maps(const void *context, struct bpf_object *object)
{
	const struct new_maps *maps = context;

	return prepare_maps(maps->dp, object, maps->options);
}

int programs_load(struct dataplane *dp, const struct dp_options *options, struct error *error)
{
	int err;

	dp->is_new = !xdp_maps_pinned_size(dp->pin_dir, XDP_MAP_CONFIG);
	dp->directs = options->servers || director_maps_exist(dp->pin_dir);
	dp->tests_itself = options->self_test && self_test_is_enabled();
	dp->status.containers = options->namespaces != NULL;
	recall_self_test(dp);
	err = tc_programs_open(&dp->tc, (struct tc_constants){.knows_tasks = options->namespaces != NULL, .directs = dp->directs},
			       prepare_new_maps, &(struct new_maps){dp, options});
	return err ? load_error(error, err, dp->pin_dir) : 0;
}

/* What the node will surely need. One load for all saves the kernel a copy of the BTF for each. */
static uint32_t first_programs(const struct dataplane *dp, struct tc_constants constants)
{
	uint32_t set = 1U << (dp->uplink.raw ? TC_UPLINK_RAW : TC_UPLINK);

	if (dp->uplink.raw) /* the cutter has Ethernet */
		set |= 1U << TC_UPLINK;
	if (!constants.servers_only)
		set |= 1U << TC_TASK | 1U << TC_SWEEP | 1U << TC_DROP;
	if (constants.knows_tasks)
		set |= 1U << TC_OVERLAY | 1U << TC_LOOPBACK;
	return set;
}

static int load_first_programs(struct dataplane *dp, struct tc_constants constants, struct error *error)
{
	const int err = tc_programs_load(&dp->tc, first_programs(dp, constants), constants);

	return err ? load_error(error, err, dp->pin_dir) : 0;
}

/* The mesh of the daemon before is in force until the first apply. */
static bool has_tasks_or_peers(const struct dataplane *dp)
{
	struct lb_roster roster = {0};

	if (dp->maps.here[XDP_MAP_BACKENDS])
		memcpy(&roster, dp->maps.tables.backends, sizeof(roster));
	return tables_usage(dp->tables).tasks || roster.count > 1;
}

int programs_begin(struct dataplane *dp, const struct dp_options *options, struct error *error)
{
	dp->tc.constants.servers_only = options->servers_only && dp->directs && !dp->hooks.steer && !has_tasks_or_peers(dp);
	if (!dp->is_new || dp->hooks.single_thread)
		return load_first_programs(dp, dp->tc.constants, error);
	tc_programs_begin(&dp->tc, first_programs(dp, dp->tc.constants));
	return 0;
}

static bool has_only_servers(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (s->port_count && !s->server_count)
			return false;
	return !mesh->peer_count && !mesh->overlay;
}

int programs_fit(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	struct tc_constants whole = dp->tc.constants;
	int err;

	dp->is_new = false;
	if (!whole.servers_only || has_only_servers(mesh))
		return 0;
	whole.servers_only = false;
	err = load_first_programs(dp, whole, error);
	if (!err)
		dp->attached = dp->ipsec.attached = 0;
	return err;
}

/* A forwarder's sockets are bound to the uplink itself, also where that is a VLAN. */
static uint32_t xdp_interface(const struct dataplane *dp)
{
	return dp->hooks.steer ? dp->uplink.ifindex : dp->uplink.card;
}

/* The XDP object, while it is loaded and attached. */
struct attempt {
	struct fl_xdp *xdp;
	struct error why;
};

/* Opened; libxdp loads it for its dispatcher. */
static int open_xdp(struct dataplane *dp, struct attempt *attempt)
{
	struct fl_xdp *xdp;
	int err;

	fl_xdp__destroy(attempt->xdp);
	xdp = attempt->xdp = fl_xdp__open();
	if (!xdp)
		return error_set(&attempt->why, -errno, "cannot open the BPF objects: %s", strerror(errno));
	xdp->rodata->fl_vlan_be = dp->xdp_vlan_be = dp->hooks.steer ? 0 : dp->uplink.vlan_be;
	xdp->rodata->fl_icmp_per_s = PROGRAMS_ICMP_PER_S;
	xdp->rodata->fl_reorders = true;
	xdp->rodata->fl_directs = dp->directs;
	xdp->rodata->fl_servers_only = dp->tc.constants.servers_only;
	err = prepare_maps(dp, xdp->obj, NULL);
	if (!err)
		err = ipv6_prepare_xdp(dp, xdp->maps.fl_ipv6_xdp);
	if (err)
		return load_error(&attempt->why, err, dp->pin_dir);
	bpf_program__set_autoload(xdp->progs.fl_uplink, !dp->hooks.steer);
	return attach_sockets_map(xdp->maps.xsks_map, xdp->progs.fl_uplink_steer, dp->pin_dir, dp->hooks.steer, &attempt->why);
}

/* Negative unless the program for the uplink is loaded. */
static int uplink_program(const struct dataplane *dp, const struct attempt *attempt)
{
	if (!attempt->xdp)
		return -ENOENT;
	return bpf_program__fd(dp->hooks.steer ? attempt->xdp->progs.fl_uplink_steer : attempt->xdp->progs.fl_uplink);
}

static int load_xdp(struct dataplane *dp, struct attempt *attempt)
{
	int err = open_xdp(dp, attempt);

	if (err)
		return err;
	err = fl_xdp__load(attempt->xdp);
	return err ? load_error(&attempt->why, err, dp->pin_dir) : 0;
}

/* Beside another forwarder. The program decides on all frames while that has no sockets. */
static int attach_steering(struct dataplane *dp, struct attempt *attempt)
{
	dp->mode = XDP_ATTACH_STEER;
	return load_xdp(dp, attempt)
		   ?: attach_xdp_steering(dp->pin_dir, xdp_interface(dp), uplink_program(dp, attempt), &attempt->why);
}

static int attach_xdp(struct dataplane *dp, struct attempt *attempt)
{
	if (!attach_has_link(dp->pin_dir) && probe_dispatcher()) {
		int err;

		dp->mode = XDP_ATTACH_DISPATCHER;
		err = open_xdp(dp, attempt) ?: attach_xdp_dispatcher(attempt->xdp->obj, "fl_uplink", xdp_interface(dp), &attempt->why);
		if (!err || err == -EOPNOTSUPP)
			return err;
	}
	dp->mode = XDP_ATTACH_LINK; /* with a new object: what libxdp has begun to load cannot be loaded again */
	return load_xdp(dp, attempt) ?: attach_xdp_link(dp->pin_dir, xdp_interface(dp), uplink_program(dp, attempt), &attempt->why);
}

static int follow_xdp(struct dataplane *dp, const struct attempt *attempt, struct error *error)
{
	const int err = loaded_keep(&dp->xdp, attempt->xdp->obj);

	return err ? error_set(error, err, "cannot keep the XDP program's maps: %s", strerror(-err)) : ipv6_follow_xdp(dp, error);
}

/* tc has its program by now, or the tables are empty: no frame for a published port meets neither. */
static void leave_to_tc(struct dataplane *dp)
{
	attach_remove_link(dp->pin_dir);
	attach_remove_xdp(0);
	loaded_close(&dp->xdp);
	dp->mode = XDP_ATTACH_NONE;
}

static int attach_decision(struct dataplane *dp, struct interface to, struct error *error)
{
	return attach_tc(to.ifindex, tc_program(&dp->tc, to.raw ? TC_UPLINK_RAW : TC_UPLINK), error);
}

__attribute__((format(printf, 3, 4))) static void
note_cause(struct dataplane *dp, enum dp_tc_cause cause, const char *format, ...)
{
	va_list args;

	dp->status.tc_cause = cause;
	va_start(args, format);
	vsnprintf(dp->reason, sizeof(dp->reason), format, args);
	va_end(args);
}

/* EOPNOTSUPP is also the answer of several drivers to an MTU that is too large. */
static void note_refusal(struct dataplane *dp, const struct attempt *attempt)
{
	const struct error *why = &attempt->why;
	const char *driver = *dp->uplink.driver ? dp->uplink.driver : "its driver";
	char message[256] = "";

	if (why->code == -EBUSY || why->code == -EEXIST) {
		note_cause(dp, DP_TC_OTHER_PROGRAM, "%s", why->message);
		return;
	}
	if (why->code == -EOPNOTSUPP || uplink_program(dp, attempt) >= 0)
		refusal_explain(xdp_interface(dp), message, sizeof(message));
	if (strstr(message, "does not support XDP in native mode"))
		note_cause(dp, DP_TC_NO_NATIVE_XDP, "%s has no native XDP", driver);
	else if (*message)
		note_cause(dp, DP_TC_REFUSED, "%s refuses XDP: %s", driver, message);
	else if (why->code == -EOPNOTSUPP)
		note_cause(dp, DP_TC_REFUSED, "%s refuses XDP with its present settings", driver);
	else
		note_cause(dp, DP_TC_REFUSED, "%s", why->message);
}

/* Attaches XDP, or notes why tc is alone. */
static int choose_hook(struct dataplane *dp, struct attempt *attempt, struct error *error)
{
	*dp->reason = 0;
	dp->status.tc_cause = DP_TC_NONE;
	/* A veth's other end has in one piece what QUIC sends by one call, and loses it behind the tunnel. */
	if (dp->uplink.virtual_link)
		(void)offloads_switch_off(dp->uplink.name, "tx-udp-segmentation");
	if (dp->status.self_test.outcome == SELF_TEST_XDP_FAILED && dp->uplink_mode != DP_UPLINK_TC) {
		note_cause(dp, DP_TC_SELF_TEST, "XDP failed the self-test: %s",
			   dp->status.self_test.detail);
		leave_to_tc(dp);
		return 0;
	}
	if (dp->hooks.steer) {
		if (!attach_steering(dp, attempt)) {
			attach_remove_xdp(dp->uplink.ifindex);
			return follow_xdp(dp, attempt, error);
		}
		note_refusal(dp, attempt);
	} else if (dp->uplink_mode == DP_UPLINK_TC) {
		note_cause(dp, DP_TC_CONFIGURED, "as it was told");
	} else if (dp->uplink.raw) {
		note_cause(dp, DP_TC_NO_ETHERNET, "a link without Ethernet");
	} else if (dp->uplink_mode == DP_UPLINK_AUTO && dp->uplink.big_frames) {
		note_cause(dp, DP_TC_BIG_FRAMES, "%s hands on big frames, which XDP would cut",
			   dp->uplink.driver);
	} else if (!attach_xdp(dp, attempt)) {
		attach_remove_xdp(xdp_interface(dp));
		return follow_xdp(dp, attempt, error);
	} else {
		note_refusal(dp, attempt);
	}
	leave_to_tc(dp);
	return 0;
}

int programs_attach_uplink(struct dataplane *dp, struct error *error)
{
	const struct interface uplink = {dp->uplink.ifindex, dp->uplink.raw};
	struct attempt attempt = {0};
	/* tc finishes what XDP begins, so it comes first. But with empty tables XDP passes everything, and the verifier
	 * can work on both at once. */
	int err = dp->is_new ? 0 : attach_decision(dp, uplink, error);

	if (!err)
		err = choose_hook(dp, &attempt, error);
	fl_xdp__destroy(attempt.xdp);
	return err || !dp->is_new ? err : attach_decision(dp, uplink, error);
}

int programs_attach_others(struct dataplane *dp, struct error *error)
{
	int err = 0;

	if (!attach_has_tc(dp->uplink.ifindex))
		err = attach_decision(dp, (struct interface){dp->uplink.ifindex, dp->uplink.raw}, error);
	for (uint32_t i = 0; i < dp->others.count && !err; i++) {
		err = attach_decision(dp, dp->others.at[i], error);
		err = err == -ENODEV ? 0 : err; /* gone since it was listed */
	}
	if (dp->cutter.in && !err)
		err = attach_decision(dp, (struct interface){.ifindex = dp->cutter.in}, error);
	attach_remove_tc(dp->uplink.ifindex, dp->cutter.in, &dp->others);
	return err;
}

/* A detach removes the status record first, and the filters later. */
bool programs_are_detached(const struct dataplane *dp)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/status", dp->pin_dir);
	return access(path, F_OK) != 0;
}

bool programs_lack_filter(const struct dataplane *dp)
{
	bool lacks = !attach_has_tc(dp->uplink.ifindex) || hairpin_is_lost(dp->hairpin);

	for (uint32_t i = 0; i < dp->others.count && !lacks; i++)
		lacks = !attach_has_tc(dp->others.at[i].ifindex);
	return lacks && !programs_are_detached(dp);
}

static const char *mode_name(enum xdp_mode mode)
{
	switch (mode) {
	case XDP_ATTACH_DISPATCHER:
		return "through libxdp's dispatcher";
	case XDP_ATTACH_STEER:
		return "beside fairlead-dpdk";
	default:
		return "alone";
	}
}

__attribute__((format(printf, 2, 3))) static void add(struct dataplane *dp, const char *format, ...)
{
	const size_t length = strlen(dp->description);
	va_list args;

	va_start(args, format);
	vsnprintf(dp->description + length, sizeof(dp->description) - length, format, args);
	va_end(args);
}

/* A failure is tried again with the next description. */
static void pin_status(struct dataplane *dp)
{
	memcpy(dp->status.reason, dp->reason, sizeof(dp->status.reason));
	memcpy(dp->status.no_sockets, dp->no_sockets, sizeof(dp->status.no_sockets));
	if (dp->has_pinned_status && !memcmp(&dp->status, &dp->pinned_status, sizeof(dp->status)))
		return;
	if (dp_status_write(dp->pin_dir, &dp->status))
		return;
	dp->pinned_status = dp->status;
	dp->has_pinned_status = true;
}

void programs_describe(struct dataplane *dp)
{
	const struct uplink *u = &dp->uplink;
	char name[IF_NAMESIZE], ipsec[DP_IPSEC_TEXT_MAX], encryption[DP_ENCRYPTION_TEXT_MAX];

	*dp->description = 0;
	if (dp->mode == XDP_ATTACH_NONE)
		add(dp, "tc on %s (%s), MTU %u", u->name, dp->reason, u->mtu);
	else
		add(dp, "xdp on %s, %s, MTU %u", u->name, mode_name(dp->mode), u->mtu);
	for (uint32_t i = 0; i < dp->others.count; i++)
		if (if_indextoname(dp->others.at[i].ifindex, name))
			add(dp, "%s%s", i ? ", " : "; tc on ", name);
	if (dp->tunnel6.alias_be)
		add(dp, "; the tunnel runs over IPv6, so tc forwards all packets");
	dp_ipsec_describe(&dp->ipsec.status, ipsec);
	if (*ipsec)
		add(dp, "; %s", ipsec);
	encryption_describe(&dp->encryption, encryption);
	if (*encryption)
		add(dp, "; %s", encryption);
	if (*dp->no_sockets)
		add(dp,
		    "; published ports do not answer at localhost: %s; nor do services on overlay "
		    "networks answer at their virtual IPs",
		    dp->no_sockets);
	if (dp->unreserved.code)
		add(dp, "; %s", dp->unreserved.message);
	if (dp->growth.failure.code)
		add(dp, "; %s", dp->growth.failure.message);
	if (dp->status.self_test.outcome == SELF_TEST_FAILED)
		add(dp, "; the self-test failed: %s", dp->status.self_test.detail);
	pin_status(dp);
}

bool programs_follow_self_test(struct dataplane *dp)
{
	const struct self_test_result *result = &dp->status.self_test;

	if (dp->mode != XDP_ATTACH_NONE)
		begin_self_test(dp);
	self_test_end(&dp->self_test, false, &dp->status.self_test);
	if (result->outcome == dp->pinned_status.self_test.outcome)
		return false;
	pin_status(dp);
	if (result->outcome == SELF_TEST_XDP_FAILED)
		dp->attached = 0;
	return result->outcome > SELF_TEST_PASSED;
}

void programs_cancel_self_test(struct dataplane *dp)
{
	if (!dp->self_test.pid)
		return;
	self_test_cancel(&dp->self_test);
	dp->status.self_test = (struct self_test_result){0};
	pin_status(dp);
}

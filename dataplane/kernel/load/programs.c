// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/programs.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/ipsec.h"
#include "dataplane/kernel/load/dispatcher.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/refusal.h"
#include "dataplane/kernel/load/stages.h"
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/machine/capabilities.h"
#include "dataplane/machine/offloads.h"
#include "dataplane/machine/probe.h"

static int load_error(struct error *error, int err, const char *pin_dir)
{
	if (err == -EINVAL || err == -EEXIST)
		return error_set(error, err,
				 "the tables pinned under %s are of another version; remove them "
				 "with: fairlead detach",
				 pin_dir);
	return error_set(error, err, "the kernel refuses the BPF programs: %s", verifier_strerror(err));
}

/* A result holds until the kernel or the build changes: a restart does not attach XDP that has failed. */
static void recall_self_test(struct dataplane *dp)
{
	dp_status_read(dp->pin_dir, &dp->pinned_status);
	if (!dp->tests_itself || dp->pinned_status.self_test.outcome <= SELF_TEST_RUNNING ||
	    dp->pinned_status.build != object_checksum())
		return;
	dp->status.build = dp->pinned_status.build;
	dp->status.self_test = dp->pinned_status.self_test;
}

/* In the background, because it loads all programs a second time. */
static void begin_self_test(struct dataplane *dp)
{
	if (!dp->tests_itself || dp->status.build)
		return;
	dp->status.build = object_checksum();
	self_test_begin(&dp->self_test, true, &dp->status.self_test);
}

int programs_load(struct dataplane *dp, const struct dp_options *options, struct error *error)
{
	int err;

	dp->is_new = !pins_entries(dp->pin_dir, XDP_MAP_CONFIG);
	dp->loader.constants.directs = options->servers || pins_entries(dp->pin_dir, XDP_MAP_DIRECTOR);
	dp->loader.constants.knows_tasks = options->namespaces != NULL;
	dp->status.containers = options->namespaces != NULL;
	dp->tests_itself = options->self_test && self_test_is_enabled();
	recall_self_test(dp);
	dp->loader.began_ns = dp_clock_ns(CLOCK_REALTIME_COARSE);
	err = loader_open(dp, dp->loader.constants.directs ? FOR_NODE | FOR_SERVERS : FOR_NODE);
	if (err)
		return load_error(error, err, dp->pin_dir);
	stages_prune(dp->pin_dir, dp->maps.fd[XDP_MAP_STAGES], 1); /* of starts that have failed */
	return stages_pin(dp->pin_dir, dp->maps.fd[XDP_MAP_STAGES], error);
}

/* The mesh of the daemon before is in force until the first apply. */
static bool has_backends_in_force(const struct dataplane *dp)
{
	const struct tables_usage usage = tables_usage(dp->tables);

	return usage.tasks || usage.slots;
}

static bool has_peers_in_force(const struct dataplane *dp)
{
	struct lb_roster roster = {0};

	if (dp->maps.here[XDP_MAP_BACKENDS])
		memcpy(&roster, dp->maps.tables.backends, sizeof(roster));
	return roster.count > 1;
}

/* A wrong guess costs the first apply a second load. */
static bool expects_only_servers(const struct dataplane *dp, const struct dp_options *options)
{
	if (!dp->loader.constants.directs || dp->hooks.steer)
		return false;
	return dp->is_new ? options->servers_only : !has_backends_in_force(dp);
}

int programs_begin(struct dataplane *dp, const struct dp_options *options, struct error *error)
{
	struct object_constants *c = &dp->loader.constants;
	uint32_t features =
	    FOR_NODE | (c->directs ? FOR_SERVERS : 0) | (c->knows_tasks ? FOR_TASKS : 0) | (dp->uplink.raw ? FOR_RAW_UPLINK : 0);
	int err = 0;

	c->servers_only = expects_only_servers(dp, options);
	features |= c->servers_only && options->servers_alone && !has_peers_in_force(dp) ? FOR_NO_MESH : FOR_MESH;
	if (dp->is_new && !dp->hooks.single_thread)
		loader_begin(dp, features);
	else
		err = loader_add(dp, features);
	return err ? load_error(error, err, dp->pin_dir) : 0;
}

static bool tc_needs_mesh(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (s->port_count && !s->server_count)
			return true;
	return mesh->peer_count || mesh->overlay;
}

/* Until then XDP leaves the peers' probes and the refusals to tc. */
static bool xdp_needs_mesh(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (s->port_count && s->backend_count)
			return true;
	return false;
}

int programs_fit(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	int err = 0;

	dp->is_new = false;
	if (!(dp->loader.features & FOR_MESH) && tc_needs_mesh(mesh)) {
		loader_remove(dp, FOR_NO_MESH);
		err = loader_add(dp, FOR_MESH);
	}
	if (err)
		return load_error(error, err, dp->pin_dir);
	if (!dp->loader.constants.servers_only || !xdp_needs_mesh(mesh))
		return 0;
	dp->loader.constants.servers_only = false;
	if (dp->mode != XDP_ATTACH_NONE)
		dp->attached = 0;
	return 0;
}

/* A forwarder's sockets are bound to the uplink itself, also where that is a VLAN. */
static uint32_t xdp_interface(const struct dataplane *dp)
{
	return dp->hooks.steer ? dp->uplink.ifindex : dp->uplink.card;
}

/* The XDP object, while it is loaded and attached. */
struct attempt {
	struct object xdp;
	struct error why;
};

static enum program_id xdp_program(const struct dataplane *dp)
{
	return dp->hooks.steer ? FL_PROGRAM_XDP_STEER : FL_PROGRAM_XDP;
}

static const char *calls_path(char path[PATH_MAX], const struct dataplane *dp, bool dispatched)
{
	return pins_map_path(path, dp->pin_dir, map_rows[dispatched ? XDP_MAP_IPV6_DISPATCHED : XDP_MAP_IPV6_XDP].name);
}

/* The next XDP program needs callees and maps of its own kind. */
static void forget_xdp(struct dataplane *dp)
{
	if (dp->loader.features & FOR_XDP)
		loader_remove(dp, FOR_XDP | FOR_XDP_ALONE | FOR_XDP_DISPATCHED);
	xdp_maps_drop(&dp->maps, FOR_XDP);
}

/* Opened; libxdp loads it for its dispatcher. */
static int open_xdp(struct dataplane *dp, struct attempt *attempt)
{
	struct object *xdp = &attempt->xdp;
	char path[PATH_MAX];
	int err;

	object_close(xdp);
	forget_xdp(dp);
	dp->loader.constants.vlan_be = dp->hooks.steer ? 0 : dp->uplink.vlan_be;
	err = object_open(xdp, OBJECT_xdp, &dp->loader.constants, 1ULL << xdp_program(dp));
	if (err)
		return error_set(&attempt->why, err, "cannot open the BPF objects: %s", strerror(-err));
	err = xdp_maps_share(&dp->maps, xdp->bpf)
		  ?: bpf_map__set_pin_path(bpf_object__find_map_by_name(xdp->bpf, map_rows[XDP_MAP_IPV6_XDP].name),
					   calls_path(path, dp, dp->mode == XDP_ATTACH_DISPATCHER));
	if (err)
		return load_error(&attempt->why, err, dp->pin_dir);
	return dp->hooks.steer ? attach_sockets_map(bpf_object__find_map_by_name(xdp->bpf, map_rows[XDP_MAP_XSKS].name),
						    dp->pin_dir, &attempt->why)
			       : 0;
}

/* Negative unless the program for the uplink is loaded. */
static int uplink_program(const struct dataplane *dp, const struct attempt *attempt)
{
	return object_program(&attempt->xdp, xdp_program(dp));
}

static int load_xdp(struct dataplane *dp, struct attempt *attempt)
{
	int err = open_xdp(dp, attempt);

	if (err)
		return err;
	err = verifier_load(attempt->xdp.bpf, dp->pin_dir);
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
	if (!attach_has_link(dp->pin_dir) && capabilities_have(CAPABILITY(SYS_ADMIN)) && probe_dispatcher()) {
		int err;

		dp->mode = XDP_ATTACH_DISPATCHER;
		err = open_xdp(dp, attempt) ?: xdp_dispatcher_attach(attempt->xdp.bpf, xdp_interface(dp), &attempt->why);
		if (!err || err == -EOPNOTSUPP)
			return err;
	}
	dp->mode = XDP_ATTACH_LINK; /* with a new object: what libxdp has begun to load cannot be loaded again */
	return load_xdp(dp, attempt) ?: attach_xdp_link(dp->pin_dir, xdp_interface(dp), uplink_program(dp, attempt), &attempt->why);
}

/* Until its callees are loaded, XDP leaves IPv6 to tc, or to the programs of the daemon before. */
static int add_callees(struct dataplane *dp, struct error *error)
{
	const int err = loader_add(dp, FOR_XDP | (dp->mode == XDP_ATTACH_DISPATCHER ? FOR_XDP_DISPATCHED : FOR_XDP_ALONE));

	return err ? error_set(error, err, "the kernel refuses the XDP program for IPv6: %s", verifier_strerror(err)) : 0;
}

static int follow_xdp(struct dataplane *dp, const struct attempt *attempt, struct error *error)
{
	const int err = xdp_maps_adopt(&dp->maps, attempt->xdp.bpf, FOR_XDP);
	char path[PATH_MAX];

	if (err)
		return error_set(error, err, "cannot keep the XDP program's maps: %s", strerror(-err));
	unlink(calls_path(path, dp, dp->mode != XDP_ATTACH_DISPATCHER));
	return add_callees(dp, error);
}

int programs_steer_ipv6(struct dataplane *dp, struct error *error)
{
	dp->loader.constants.steers = true;
	loader_remove(dp, FOR_XDP_ALONE);
	return dp->mode == XDP_ATTACH_NONE ? 0 : add_callees(dp, error);
}

/* tc has its program by now, or the tables are empty: no frame for a published port meets neither. */
static void leave_to_tc(struct dataplane *dp)
{
	attach_remove_link(dp->pin_dir);
	attach_remove_xdp(dp->pin_dir, 0);
	forget_xdp(dp);
	dp->mode = XDP_ATTACH_NONE;
}

static int attach_decision(struct dataplane *dp, struct interface to, struct error *error)
{
	return attach_tc(to.ifindex, loader_program(dp, to.raw ? FL_PROGRAM_UPLINK_RAW : FL_PROGRAM_UPLINK), error);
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

	if (why->code == VERIFIER_REFUSED) {
		note_cause(dp, DP_TC_VERIFIER, "%s", why->message);
		return;
	}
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
			attach_remove_xdp(dp->pin_dir, dp->uplink.ifindex);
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
		attach_remove_xdp(dp->pin_dir, xdp_interface(dp));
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
	object_close(&attempt.xdp);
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

	if (!*dp->description) /* the first one ends a start that has succeeded */
		verifier_forget(dp->pin_dir, dp->loader.began_ns);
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

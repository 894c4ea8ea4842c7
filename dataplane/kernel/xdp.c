// SPDX-License-Identifier: BSD-2-Clause
/*
 * The xdp driver. What it needs to go on after a crash is in the kernel: maps, the XDP link and tc
 * filters are pinned or hang on their interface. open() finds them again, replaces the programs by
 * those of this build in one step each, and apply() changes what differs.
 */
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/dns_port.h"
#include "dataplane/dpdk/driver.h"
#include "dataplane/kernel/apply/inner_links.h"
#include "dataplane/kernel/apply/peers.h"
#include "dataplane/kernel/load/ownership.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/kernel/load/stages.h"
#include "dataplane/kernel/tunnel/key_devices.h"
#include "dataplane/kernel/view/outcomes.h"
#include "dataplane/machine/grace.h"
#include "dataplane/machine/probe.h"
#include "dataplane/sync/pinned.h"
#include "dataplane/watch.h"
#include "lbtables/write/task_ids.h"

static void grace(void *context)
{
	struct dataplane *dp = context;

	grace_wait();
	if (dp->hooks.grace)
		dp->hooks.grace(dp->hooks.context);
}

static void backend_moved(void *context, uint32_t from, uint32_t to)
{
	struct dataplane *dp = context;
	struct lb_backend_counters counters = {0};

	if (from != UINT32_MAX)
		xdp_maps_sum(&dp->maps, XDP_MAP_BACKEND_STATS, from, &counters, sizeof(counters));
	xdp_maps_store(&dp->maps, XDP_MAP_BACKEND_STATS, to, &counters, sizeof(counters));
	if (dp->hooks.moved)
		dp->hooks.moved(dp->hooks.context, from, to);
}

static void detour_spilled(void *context, const struct tables_detours *detours)
{
	const struct dataplane *dp = context;

	sweep_detour_spilled(&dp->maps, detours);
}

bool dp_uplink_mode_parse(const char *text, enum dp_uplink_mode *out)
{
	static const char *const names[] = {[DP_UPLINK_AUTO] = "auto", [DP_UPLINK_XDP] = "xdp", [DP_UPLINK_TC] = "tc"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (!strcmp(text, names[i])) {
			*out = (enum dp_uplink_mode)i;
			return true;
		}
	return false;
}

static void close_announcer(struct dataplane *dp)
{
	announcer_close(dp->announcer);
	dp->announcer = NULL;
}

/* All but the maps, and what outlives xdp_reopen. */
static void release(struct dataplane *dp)
{
	programs_cancel_self_test(dp);
	outgoing_close(&dp->outgoing);
	tables_close(dp->tables);
	loader_close(dp);
	neighbours_close(dp->neighbours);
	ipsec_close(&dp->ipsec);
	encryption_close(&dp->encryption);
	free(dp->servers.routes.substitutes);
	free(dp->peers);
	free(dp->peer_mtus);
	free(dp->peer_hops);
	liveness_free(&dp->liveness);
	mirror_free(&dp->tunnel6.vteps);
	seen_free(&dp->seen);
	compiled_free(&dp->compiled);
	orphans_free(&dp->orphans);
	networks_free(&dp->networks);
	namespaces_close(&dp->namespaces);
}

static void xdp_close(struct dataplane *dp)
{
	if (!dp)
		return;
	sync_close(dp->sync);
	flow_events_close(&dp->flow_events);
	survival_close(dp);
	close_announcer(dp);
	release(dp);
	xdp_maps_close(&dp->maps);
	if (dp->events >= 0)
		close(dp->events);
	free(dp);
}

/* Tasks that come and go must not make their table grow, so half of it stays for one apply's new ones. */
static uint32_t task_ids_in_turn(const struct dataplane *dp)
{
	enum { LEAST = 128 }; /* so that a free id rests */
	const uint32_t half = (uint32_t)LB_TASKS_MAX / 2 >> dp->growth.sizes.halvings[FL_SIZE_TASKS];

	if (half < LEAST)
		return LEAST;
	return half < OUTCOMES_TASK_IDS ? half : OUTCOMES_TASK_IDS;
}

static int open_tables(struct dataplane *dp, struct error *error)
{
	int err = xdp_maps_open(&dp->maps, dp->pin_dir, XDP_MAPS_WRITE, error);
	uint64_t jiffies;

	if (err)
		return err;
	err = tables_open(&dp->maps.tables, grace, dp, &dp->tables);
	if (err && err != -EUCLEAN)
		return error_set(error, err, "cannot map the tables: %s", strerror(-err));
	if (err)
		return error_set(error, err,
				 "the tables pinned under %s contradict themselves; remove them with: "
				 "fairlead detach",
				 dp->pin_dir);
	tables_reuse_tasks_below(dp->tables, task_ids_in_turn(dp));
	tables_on_move(dp->tables, backend_moved);
	tables_on_detour(dp->tables, detour_spilled);
	reserve_published_ports(&dp->maps.tables, dp->reserved); /* what the daemon before us reserved */
	servers_reserve(&dp->maps.tables.director, dp->reserved);
	encryption_open(dp);
	dp->neighbours = neighbours_open();
	if (!dp->neighbours)
		return error_set(error, -errno, "cannot open a netlink socket: %s", strerror(errno));
	dp->maps.is_small = dp->growth.options.grows;
	xdp_maps_rest(&dp->maps);
	jiffies = probe_jiffies(&dp->hz);
	flow_room_begin(&dp->flow_room, &dp->maps, jiffies, dp->hz);
	if (!dp->hz)
		dp->hz = 250;
	return 0;
}

static int watch_events(struct dataplane *dp, struct error *error)
{
	const int fds[] = {neighbours_fd(dp->neighbours), ipsec_fd(&dp->ipsec)};
	int rc = dp->events = dp->events < 0 ? epoll_create1(EPOLL_CLOEXEC) : dp->events;

	for (size_t i = 0; rc >= 0 && i < sizeof(fds) / sizeof(fds[0]); i++)
		if (fds[i] >= 0)
			rc = epoll_ctl(dp->events, EPOLL_CTL_ADD, fds[i], &(struct epoll_event){.events = EPOLLIN});
	return rc < 0 ? error_set(error, -errno, "cannot watch netlink: %s", strerror(errno)) : 0;
}

/* The mesh works on a machine that cannot have them; the description then says what does not. */
int xdp_attach_sockets(struct dataplane *dp, struct error *error)
{
	struct error why = {0};
	const int err =
	    dp->has_cgroup ? sockets_attach(dp->pin_dir, dp->cgroup, !dp->namespaces.folder, &dp->maps, &why) : 0;

	if (sockets_try_again(err))
		return error_set(error, err, "%s", why.message);
	dp->sockets_are_due = false;
	if (err)
		snprintf(dp->no_sockets, sizeof(dp->no_sockets), "%s", why.message);
	return 0;
}

static void init(struct dataplane *dp, const struct dp_options *o, struct xdp_hooks hooks)
{
	dp->uplink_mode = o->uplink_mode;
	dp->hooks = hooks;
	snprintf(dp->pin_dir, sizeof(dp->pin_dir), "%s", o->pin_dir ? o->pin_dir : DP_PIN_DIR);
	snprintf(dp->uplink_name, sizeof(dp->uplink_name), "%s", o->uplink);
	snprintf(dp->cgroup, sizeof(dp->cgroup), "%s", o->cgroup ? o->cgroup : "");
	dp->has_cgroup = o->cgroup != NULL;
	dp->namespaces.folder = o->namespaces;
	dp->growth.options = *o;
	if (hooks.steer) { /* fairlead-dpdk maps the tables once */
		dp->growth.options.grows = false;
		dp->growth.options.grows_by_mesh |= o->grows;
		dp->growth.options.keeps_tables = true;
	}
}

/* A new driver needs no clearing, so the pages that it never uses take no memory. */
static void init_again(struct dataplane *dp, const struct dp_options *o)
{
	const struct xdp_hooks hooks = dp->hooks;

	memset(dp, 0, offsetof(struct dataplane, events));
	init(dp, o, hooks);
}

static int start(struct dataplane *dp, const struct dp_options *o, struct error *error)
{
	int err = uplink_follow(o->uplink, &dp->uplink);

	if (err)
		error_set(error, err, "uplink %s: %s", o->uplink, strerror(-err));
	if (!err)
		err = growth_begin(dp, error);
	if (!err)
		err = programs_load(dp, o, error);
	if (!err)
		err = open_tables(dp, error);
	if (!err) {
		servers_adopt(dp);
		err = programs_begin(dp, o, error);
	}
	if (!err)
		err = flow_events_open(dp, error);
	if (!err)
		err = ipsec_open(dp, error);
	if (!err)
		err = watch_events(dp, error);
	if (!err && dp->maps.tables.ipv6.config)
		err = ipv6_start(dp, 0, error);
	if (!err) {
		announcer_follow_director(dp->announcer, dp->maps.tables.director.director);
		err = growth_switch(dp, error);
	}
	if (!err)
		err = programs_attach_uplink(dp, error);
	if (!err) {
		xdp_maps_note_aliases(&dp->maps); /* no program of an older release makes any now */
		dp_watches_unpin_samples(dp->pin_dir);
		/* A new load balancer forwards its clients' packets first. */
		dp->sockets_are_due = dp->is_new && !o->namespaces;
		err = dp->sockets_are_due ? 0 : xdp_attach_sockets(dp, error);
	}
	if (!err)
		err = growth_end(dp, error);
	if (err)
		return err;
	dp->namespaces.pin_dir = dp->pin_dir;
	namespaces_follow(&dp->namespaces);
	dp->attached = dp->uplink.ifindex;
	programs_describe(dp);
	return 0;
}

int xdp_reopen(struct dataplane *dp, struct error *error)
{
	char uplink[sizeof(dp->uplink_name)], pin_dir[sizeof(dp->pin_dir)], cgroup[sizeof(dp->cgroup)];
	struct dp_options o = dp->growth.options;
	struct xdp_maps old_maps; /* the election writes to them until the switch */
	int err;

	o.uplink = strcpy(uplink, dp->uplink_name);
	o.pin_dir = strcpy(pin_dir, dp->pin_dir);
	o.cgroup = dp->has_cgroup ? strcpy(cgroup, dp->cgroup) : NULL;
	release(dp);
	old_maps = dp->maps;
	init_again(dp, &o);
	err = start(dp, &o, error);
	if (err) {
		close_announcer(dp);
		release(dp);
		xdp_maps_close(&dp->maps);
		init_again(dp, &o);
	}
	xdp_maps_close(&old_maps);
	return err;
}

int xdp_open_with(const struct dp_options *o, const struct xdp_hooks *hooks,
		  struct dataplane **out, struct error *error)
{
	const char *pin_dir = o->pin_dir ? o->pin_dir : DP_PIN_DIR;
	struct dataplane *dp;
	int err;

	if (!o->uplink || !*o->uplink)
		return error_set(error, -EINVAL, "no uplink; name it with --uplink or \"uplink\"");
	if (strlen(pin_dir) >= sizeof(dp->pin_dir))
		return error_set(error, -ENAMETOOLONG, "path too long: %s", pin_dir);
	err = ownership_check_start(pin_dir, error);
	if (!err)
		err = pins_make_folder(pin_dir, "maps", error);
	if (err)
		return err;
	attach_warnings_only();
	dp = calloc(1, sizeof(*dp));
	if (!dp)
		return error_set(error, -ENOMEM, "out of memory");
	dp->events = -1;
	init(dp, o, hooks ? *hooks : (struct xdp_hooks){0});
	err = start(dp, o, error);
	if (!err && !dp->growth.options.grows)
		err = growth_to_first_sizes(dp, error);
	if (err < 0) {
		xdp_close(dp);
		return err;
	}
	*out = dp;
	return 0;
}

static int xdp_open(const struct dp_options *o, struct dataplane **out, struct error *error)
{
	int err = xdp_open_with(o, NULL, out, error);

	if (!err) /* of a daemon before us that ran the other driver */
		dpdk_stop(o->run_dir ? o->run_dir : DP_RUN_DIR);
	return err;
}

static int xdp_fd(const struct dataplane *dp)
{
	return dp->events;
}

static void route_probes(struct dataplane *dp)
{
	dp->liveness.ways = dp->encryption.flags & LB_CONFIG_ENCRYPTED_INGRESS ? &dp->encryption.ways : NULL;
	dp->liveness.tunnel6 = dp->tunnel6.alias_be ? &dp->tunnel6 : NULL;
}

static uint16_t xdp_ask_claims(struct dataplane *dp, uint16_t batch, const struct dp_remote *backends, uint32_t count)
{
	if (!dp->tables)
		return (uint16_t)((1U << count) - 1);
	__atomic_store_n(lb_answers_word(dp->maps.tables.backends, batch), (union lb_answers){.batch = batch}.word, __ATOMIC_SEQ_CST);
	route_probes(dp);
	return liveness_ask_claims(&dp->liveness, dp->maps.tables.config, batch, backends, count);
}

static union lb_answers xdp_answers(const struct dataplane *dp, uint16_t batch)
{
	const union lb_answers answers = {dp->tables ? lb_read_once(lb_answers_word(dp->maps.tables.backends, batch)) : 0};

	return answers.batch == batch ? answers : (union lb_answers){0};
}

/* Probes the other nodes and sweeps flows. A node without published ports has no use for either. True: apply again. */
static bool follow_connections(struct dataplane *dp)
{
	const uint64_t now_ms = dp_now_ms();

	/* A node without ports is still a witness, and its digest depends on the down nodes' probes. */
	if (!tables_usage(dp->tables).ports && !liveness_has_down_peer(&dp->liveness))
		return false;
	if (dp->loader.features & FOR_MESH) /* else it has no tasks, and so no flows */
		sweep_follow(&dp->sweep, &dp->maps, LB_FAMILY_IPV4, loader_program(dp, FL_PROGRAM_SWEEP), now_ms);
	if (dp->loader.features & FOR_IPV6)
		sweep_follow(&dp->sweep6, &dp->maps, LB_FAMILY_IPV6, loader_program(dp, FL_PROGRAM_SWEEP6), now_ms);
	route_probes(dp);
	if (liveness_probe(&dp->liveness, dp->tables, dp->maps.tables.config, now_ms)) {
		if (!xdp_maps_wake(&dp->maps))
			(void)liveness_write(&dp->liveness, dp->tables); /* else after the next probes */
		xdp_maps_rest(&dp->maps);
	}
	return peers_find_dead(dp);
}

static bool follow_machine(struct dataplane *dp)
{
	const bool policies = ipsec_work(dp);
	bool addresses = false, heard = neighbours_heard(dp->neighbours, &addresses);
	bool applies = heard && routing_follow(dp);
	struct interfaces others;
	struct uplink now;

	if (heard || dp->orphans.late)
		orphans_work(&dp->orphans);
	namespaces_follow(&dp->namespaces);
	/* Asking keeps the kernel's entries fresh, so once a second even if nothing was heard. */
	xdp_set_next_hops(dp);
	xdp_set_follows(dp);
	flow_room_follow(&dp->flow_room, &dp->maps, grace, dp);
	sysctls_repair(dp);
	dp_watches_collect(dp->pin_dir, dp->maps.fd[XDP_MAP_WATCHES]);
	applies |= follow_connections(dp);
	servers_follow_sync(dp, addresses);
	applies |= servers_work(dp, heard);
	if (!dp->has_applied) /* the apply after a growth has failed, so the node does not know what it can offer */
		close_announcer(dp);
	announcer_work(dp->announcer, addresses, xdp_announcing_node(dp));
	inner_links_follow(dp, addresses);
	if (addresses && !programs_are_detached(dp))
		hairpin_restore_route(dp->hairpin);
	if (applies || programs_follow_self_test(dp) || outgoing_work(&dp->outgoing))
		return true;
	recount_follow(&dp->recount, &dp->maps, &dp->flow_room);
	if (!uplink_follow(dp->uplink_name, &now) &&
	    (now.ifindex != dp->uplink.ifindex || now.mtu != dp->uplink.mtu ||
	     memcmp(now.mac, dp->uplink.mac, 6)))
		return true;
	if (addresses && !interfaces_read(dp->uplink.ifindex, &others) &&
	    memcmp(&others, &dp->listed, sizeof(others)))
		return true;
	if (dp->followed && programs_lack_filter(dp)) {
		dp->followed = false;
		return true;
	}
	return policies || (heard && dp->missing) || (encryption_work(&dp->encryption) && !programs_are_detached(dp));
}

static bool xdp_grow(struct dataplane *dp)
{
	return dp->tables && growth_for_traffic(dp);
}

static bool xdp_work(struct dataplane *dp)
{
	return !dp->tables || xdp_grow(dp) || follow_machine(dp);
}

static const char *xdp_describe(const struct dataplane *dp)
{
	return dp->description;
}

/* Gives back the local ports that the pinned tables publish. */
static void unreserve(const char *pin_dir)
{
	struct dataplane *dp = calloc(1, sizeof(*dp));
	uint64_t none[RESERVE_WORDS] = {0};

	if (!dp)
		return;
	if (!xdp_maps_open(&dp->maps, pin_dir, XDP_MAPS_GLANCE, NULL)) {
		reserve_published_ports(&dp->maps.tables, dp->reserved);
		servers_reserve(&dp->maps.tables.director, dp->reserved);
		reserve_ports(dp->reserved, none, NULL);
		xdp_maps_close(&dp->maps);
	}
	free(dp);
}

static int xdp_detach(const char *pin_dir, const char *run_dir, struct error *error)
{
	char path[PATH_MAX];
	int err;

	(void)run_dir;
	if (!pin_dir)
		pin_dir = DP_PIN_DIR;
	err = ownership_check_detach(pin_dir, error);
	if (err)
		return err;
	/* First: without it, a running daemon does not put the filters back. */
	snprintf(path, sizeof(path), "%s/status", pin_dir);
	unlink(path);
	announcer_detach(pin_dir);
	sockets_detach(pin_dir);
	dp_dns_detach(pin_dir);
	key_devices_remove();
	err = attach_remove_all(pin_dir, error);
	if (err)
		return err;
	hairpin_remove();
	cutter_remove();
	tunnel_port_remove();
	err = ownership_end(pin_dir, error);
	if (err)
		return err;
	unreserve(pin_dir);
	sysctls_restore(pin_dir);
	stages_unpin(pin_dir);
	sync_unpin(pin_dir);
	flow_events_unpin(pin_dir);
	dp_survival_write(pin_dir, &(struct dp_survival){.reason = DP_SURVIVAL_NO_SERVERS});
	growth_unpin(pin_dir);
	attach_remove_sockets_map(pin_dir);
	rmdir(pin_dir);
	return 0;
}

const struct dataplane_ops dataplane_xdp = {
    .name = "xdp",
    .open = xdp_open,
    .apply = xdp_apply,
    .set_servers = servers_set_alone,
    .fd = xdp_fd,
    .work = xdp_work,
    .grow = xdp_grow,
    .describe = xdp_describe,
    .close = xdp_close,
    .detach = xdp_detach,
    .ask_claims = xdp_ask_claims,
    .answers = xdp_answers,
    .open_flows = servers_open_flows,
    .close_flows = servers_close_flows,
    .set_events = flow_events_set_for_caller,
};

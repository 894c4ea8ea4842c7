// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/growth.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/carry.h"
#include "dataplane/kernel/load/demand.h"
#include "dataplane/kernel/load/held.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/machine/cutter.h"
#include "dataplane/machine/grace.h"
#include "lbtables/write/flows.h"

enum {
	PAUSE_MS = 2000, /* at most, if the daemon dies in it */
	LOOK_MS = 200,   /* grow() comes four times a second, and not to the millisecond */
	RETRY_MS = 10000,
};

struct folder {
	char path[PATH_MAX / 2 + sizeof(GROWTH_OTHER_FOLDER)];
};

static struct folder other_of(const char *pin_dir)
{
	struct folder other;

	snprintf(other.path, sizeof(other.path), "%s" GROWTH_OTHER_FOLDER, pin_dir);
	return other;
}

/* The record goes first: without it the rest counts for nothing. */
static void unpin(const char *pin_dir)
{
	char path[PATH_MAX];

	unlink(pins_map_path(path, pin_dir, map_rows[XDP_MAP_SIZES].name));
	pins_remove_folder(pins_map_path(path, pin_dir, ""));
}

static void remove_other(const char *pin_dir)
{
	const struct folder other = other_of(pin_dir);

	unpin(other.path);
	rmdir(other.path);
}

void growth_unpin(const char *pin_dir)
{
	remove_other(pin_dir);
	unpin(pin_dir);
}

/* 1: the other folder has the generation before, which programs may still use. A staged one is not older. */
static int find_retired(const struct dataplane *dp, struct fl_sizes *old)
{
	const int err = sizes_read(other_of(dp->pin_dir).path, old);

	return err && err != -ENOENT ? err : !err && old->generation < dp->growth.sizes.generation;
}

static bool has_flows_in_other(const char *pin_dir)
{
	struct fl_sizes old, next;

	if (sizes_read(other_of(pin_dir).path, &old) || sizes_read(pin_dir, &next))
		return false;
	for (const struct map_row *row = map_rows; row < map_rows + XDP_MAP_COUNT; row++)
		if (row->carry == CARRY_COUNTERS && old.halvings[row->group] != next.halvings[row->group])
			return false; /* only the new generation has all counters */
	return old.generation < next.generation && !old.has_handed_over && sizes_differ_in_flows(&old, &next);
}

int growth_open_maps_in_use(struct xdp_maps *maps, const char *pin_dir, enum xdp_maps_mode mode, struct error *error)
{
	const struct folder other = other_of(pin_dir);

	for (;;) {
		const bool is_other = has_flows_in_other(pin_dir);
		const int err = xdp_maps_open(maps, is_other ? other.path : pin_dir, mode, error);

		if (is_other == has_flows_in_other(pin_dir))
			return err;
		xdp_maps_close(maps);
	}
}

static int failure(struct error *error, int err)
{
	return err < 0 ? error_set(error, err, "cannot enlarge the tables: %s", strerror(-err)) : err;
}

int growth_begin(struct dataplane *dp, struct error *error)
{
	const int err = sizes_begin(dp->pin_dir, &dp->growth.options, &dp->growth.sizes);

	return err ? error_set(error, err, "cannot pin %s/maps/fl_sizes: %s", dp->pin_dir, strerror(-err)) : 0;
}

/* The generation before, during a switch. */
struct retired {
	struct folder folder;
	struct fl_sizes sizes;
	struct xdp_maps maps;
	struct tc_filter *filters;
	uint32_t filter_count;
};

static bool has_grown(const struct dataplane *dp, const struct retired *old, enum fl_size group)
{
	return old->sizes.halvings[group] != dp->growth.sizes.halvings[group];
}

/* until_ms 0 ends the pause. */
static int set_pause(struct dataplane *dp, struct retired *old, uint64_t until_ms)
{
	old->sizes.paused_until_ns = dp->growth.sizes.paused_until_ns = until_ms * 1000000;
	return sizes_write(old->folder.path, &old->sizes) ?: sizes_write(dp->pin_dir, &dp->growth.sizes);
}

static int bypass_xdp(const struct retired *old)
{
	struct lb_config config = *old->maps.tables.config;

	config.flags |= LB_CONFIG_RETIRED;
	return pins_write_config(old->folder.path, &config);
}

static int merge(struct dataplane *dp, const struct retired *old)
{
	const uint64_t table_key = dp->maps.tables.config->table_key;
	int err = 0;

	if (has_grown(dp, old, FL_SIZE_CONNS) && old->maps.tables.director.director) {
		/* An import may have added a server since the staging. */
		dp->maps.tables.director.director->next_server = old->maps.tables.director.director->next_server;
		director_merge(&dp->maps.tables.director, &old->maps.tables.director);
	}
	FLOW_TABLES_FOR_EACH (&old->maps.tables, from) {
		const struct flow_table to = flow_table_of(&dp->maps.tables, from.ipv6 ? LB_FAMILY_IPV6 : LB_FAMILY_IPV4);

		if (!err && has_grown(dp, old, FL_SIZE_FLOWS))
			err = flows_merge(&to, &from, flow_room_ticks(&dp->flow_room, dp_now_ms()));
	}
	return err ?: carry_group(dp->pin_dir, old->folder.path, FL_SIZE_FLOWS, table_key)
		   ?: carry_group(dp->pin_dir, old->folder.path, FL_SIZE_BINDINGS, table_key);
}

/* These are hints, or change slowly, and need no pause. */
static int merge_rest(const struct dataplane *dp, const char *from)
{
	return carry_group(dp->pin_dir, from, FL_SIZE_OUTGOING, 0) ?: carry_group(dp->pin_dir, from, FL_SIZE_REDIRECTS, 0)
		   ?: carry_group(dp->pin_dir, from, FL_SIZE_SOCKETS, 0);
}

/* A filter of another object has no successor here, and uses none of the tables. */
static int find_successors(struct dataplane *dp, struct retired *old)
{
	int err = attach_list_tc(&old->filters, &old->filter_count);

	for (struct tc_filter *f = old->filters; !err && f < old->filters + old->filter_count; f++) {
		f->successor = loader_filter_named(dp, f->program);
		err = f->successor < 0 && f->successor != -ENOENT ? f->successor : 0;
	}
	return err;
}

static int replace_filters(const struct retired *old)
{
	int err = 0;

	for (const struct tc_filter *f = old->filters; !err && f < old->filters + old->filter_count; f++) {
		err = f->successor < 0 ? 0 : attach_replace_tc(f);
		err = err == -ENODEV ? 0 : err;
	}
	return err;
}

static int switch_with_flows(struct dataplane *dp, struct retired *old)
{
	const int held = held_open();
	int err = xdp_maps_wake_servers(&dp->maps) ?: bypass_xdp(old) ?: set_pause(dp, old, dp_now_ms() + PAUSE_MS), resumed;

	grace_wait();
	err = err ?: merge(dp, old) ?: set_pause(dp, old, dp_now_ms() + PAUSE_MS) ?: replace_filters(old);
	grace_wait();
	err = err ?: merge(dp, old);
	old->sizes.has_handed_over = !err;
	resumed = set_pause(dp, old, 0);
	held_release(held);
	xdp_maps_rest(&dp->maps);
	return err ?: resumed;
}

static int switch_from(struct dataplane *dp, struct retired *old)
{
	int err = find_successors(dp, old) ?: merge_rest(dp, old->folder.path);

	if (err)
		return err;
	/* A second merge would run beside the new XDP program, which no pause stops. */
	if (old->sizes.has_handed_over || !sizes_differ_in_flows(&old->sizes, &dp->growth.sizes))
		return replace_filters(old);
	err = xdp_maps_open(&old->maps, old->folder.path, XDP_MAPS_READ, NULL);
	if (err)
		return err;
	err = switch_with_flows(dp, old);
	xdp_maps_close(&old->maps);
	return err;
}

int growth_switch(struct dataplane *dp, struct error *error)
{
	struct retired old = {.folder = other_of(dp->pin_dir)};
	int err = find_retired(dp, &old.sizes);
	struct cutter cutter;

	/* The new programs need it from their first packet, and not only after the next apply. */
	if (!cutter_find(&cutter) && cutter.out && cutter.in)
		bpf_map_update_elem(dp->maps.fd[XDP_MAP_CUTTERS], &(uint32_t){0}, &cutter, BPF_ANY);
	sync_hold_imports(dp->sync, true);
	if (err > 0)
		err = switch_from(dp, &old);
	free(old.filters);
	if (!err) {
		sync_follow_tables(dp->sync);
		connection_log_follow_tables(dp->flow_events.log);
		sync_hold_imports(dp->sync, false);
	}
	return failure(error, err);
}

int growth_end(struct dataplane *dp, struct error *error)
{
	struct fl_sizes old;
	int err = find_retired(dp, &old);

	if (err > 0) {
		if (!dp->has_cgroup) /* an earlier daemon's hooks would keep the old tables */
			sockets_detach(dp->pin_dir);
		grace_wait();
		err = merge_rest(dp, other_of(dp->pin_dir).path);
	}
	if (!err)
		remove_other(dp->pin_dir);
	return failure(error, err);
}

static int stage_and_exchange(const struct dataplane *dp, const struct fl_sizes *next)
{
	const struct folder other = other_of(dp->pin_dir);
	char staged[PATH_MAX], live[PATH_MAX];
	int err;

	snprintf(staged, sizeof(staged), "%s/maps", other.path);
	snprintf(live, sizeof(live), "%s/maps", dp->pin_dir);
	err = pins_make_folder(other.path, "maps", NULL) ?: carry_stage(other.path, dp->pin_dir, &dp->growth.sizes, next);
	if (!err && renameat2(AT_FDCWD, staged, AT_FDCWD, live, RENAME_EXCHANGE))
		err = -errno;
	if (err)
		remove_other(dp->pin_dir);
	return err;
}

static bool differs(const struct dataplane *dp, const struct fl_sizes *next)
{
	return memcmp(next->halvings, dp->growth.sizes.halvings, sizeof(next->halvings)) != 0;
}

static int grow(struct dataplane *dp, struct fl_sizes *next, struct error *error)
{
	int err;

	if (!differs(dp, next))
		return 0;
	/* The switch merges the flows that imports add meanwhile, but not their servers. */
	sync_hold_imports(dp->sync, next->halvings[FL_SIZE_SERVERS] != dp->growth.sizes.halvings[FL_SIZE_SERVERS]);
	next->generation++;
	next->paused_until_ns = 0;
	err = failure(error, stage_and_exchange(dp, next)) ?: xdp_reopen(dp, error);
	sync_hold_imports(dp->sync, true); /* until the apply that follows */
	if (err)
		sync_note_failed_growth(dp->sync);
	return err ? err : 1;
}

static bool is_full_size(const struct fl_sizes *sizes)
{
	return !memcmp(sizes->halvings, (struct fl_sizes){0}.halvings, sizeof(sizes->halvings));
}

int growth_to_first_sizes(struct dataplane *dp, struct error *error)
{
	const struct fl_sizes first = sizes_first(dp->pin_dir, &dp->growth.options);
	struct fl_sizes next = dp->growth.sizes;

	for (size_t group = 0; group < sizeof(next.halvings); group++)
		next.halvings[group] = MIN(next.halvings[group], first.halvings[group]);
	return grow(dp, &next, error);
}

int growth_for_mesh(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	struct fl_sizes next = dp->growth.is_deferred ? dp->growth.deferred : dp->growth.sizes;

	dp->growth.is_deferred = false;
	if (!is_full_size(&next))
		demand_of_mesh(dp, mesh, &next);
	return grow(dp, &next, error);
}

int growth_for_failure(struct dataplane *dp, int err, struct error *error)
{
	struct fl_sizes next = dp->growth.sizes;

	demand_of_failure(dp, err, &next);
	return grow(dp, &next, error);
}

/* Tells the driver's user, who has not asked for so long a call. */
static int grow_unasked(struct dataplane *dp, struct fl_sizes *next, struct error *error)
{
	const struct dp_growth_hook hook = dp->growth.options.growth_hook;
	int grown;

	if (!hook.call || !differs(dp, next))
		return grow(dp, next, error);
	hook.call(hook.context, true);
	grown = grow(dp, next, error);
	hook.call(hook.context, false);
	return grown;
}

bool growth_for_traffic(struct dataplane *dp)
{
	struct fl_sizes next = dp->growth.sizes;
	struct error error = {0};
	int grown;

	if (is_full_size(&next) || dp_now_ms() < dp->growth.next_look_ms || programs_are_detached(dp))
		return false;
	demand_of_failure(dp, 0, &next); /* a new roster is written between applies */
	demand_of_traffic(dp, &next);
	dp->growth.deferred = next;
	dp->growth.is_deferred = dp->growth.options.defers_growth && memcmp(&next, &dp->growth.sizes, sizeof(next)) != 0;
	grown = dp->growth.is_deferred ? 1 : grow_unasked(dp, &next, &error);
	dp->growth.failure = grown < 0 ? error : (struct error){0};
	dp->growth.next_look_ms = dp_now_ms() + (grown < 0 ? RETRY_MS : LOOK_MS);
	return grown != 0;
}

// SPDX-License-Identifier: BSD-2-Clause
/* The driver's life. */
#include "dataplane/user/driver.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/user/rcu.h"
#include "dataplane/user/worker.h"

enum {
	FLOWS_MIN_DEFAULT = 1 << 14,
	FLOWS_MAX_DEFAULT = 1 << 20,
	FLOWS_PER_GROUP = LB_CONN_WAYS / 2, /* a translated flow has two entries */
	FLOWS_LIMIT = LB_CONN_GROUPS_MAX * FLOWS_PER_GROUP,
	GROUPS_LEAST = 16,
	SLOTS_LEAST = 1 << 18,
	SLOTS_LIMIT = 1 << 30,
	BACKENDS_LIMIT = 1 << 24,
	BACKENDS_UNIT = 64,
};

void user_publish(struct user *u)
{
	const struct user_snapshot *now = u->snapshot;
	struct user_snapshot *next = &u->snapshots[now == &u->snapshots[0]];

	if (now && now->directs == u->directs && now->old_groups == u->old_groups &&
	    now->tables.director.events == u->layout.director.events &&
	    !memcmp(&now->config, u->layout.config, sizeof(now->config)))
		return;
	*next = (struct user_snapshot){u->layout, *u->layout.config, u->old_groups, u->directs};
	next->tables.config = &next->config;
	__atomic_store_n(&u->snapshot, next, __ATOMIC_RELEASE);
	user_grace(u);
}

static uint32_t groups_for(uint64_t flows)
{
	uint32_t groups = GROUPS_LEAST;

	while ((uint64_t)groups * FLOWS_PER_GROUP < flows)
		groups *= 2;
	return groups;
}

static int check_options(const struct user_options *o, struct error *error)
{
	if ((o->mac[0] & 1) || !lb_load_mac(o->mac))
		return error_set(error, -EINVAL, "options.mac is not a unicast address; set the link's own MAC address");
	if (o->mtu < LB_MTU_MIN + LB_OUTER_LEN || o->mtu > UINT16_MAX)
		return error_set(error, -EINVAL, "options.mtu is %u; set the link's MTU, from %d to %d", o->mtu,
				 LB_MTU_MIN + LB_OUTER_LEN, UINT16_MAX);
	if (o->flows_max > FLOWS_LIMIT || o->flows_min > FLOWS_LIMIT)
		return error_set(error, -EINVAL, "options.min_flows and max_flows can be at most %d", FLOWS_LIMIT);
	if (o->flows_max && o->flows_min > o->flows_max)
		return error_set(error, -EINVAL, "options.min_flows is above max_flows; lower it");
	if (o->slots > SLOTS_LIMIT || o->backends > BACKENDS_LIMIT)
		return error_set(error, -EINVAL, "options.max_slots can be at most %d, and max_backends %d", SLOTS_LIMIT,
				 BACKENDS_LIMIT);
	return 0;
}

static void set_sizes(struct user *u)
{
	const struct user_options *o = &u->options;
	const uint32_t backends = o->backends ? (uint32_t)o->backends : LB_BACKENDS_DEFAULT;
	struct lb_tables *l = &u->layout;

	l->ring_count = LB_RINGS_DEFAULT;
	l->slot_count = !o->slots ? LB_SLOTS_DEFAULT : o->slots < SLOTS_LEAST ? SLOTS_LEAST : (uint32_t)o->slots;
	l->backend_count = (backends + BACKENDS_UNIT - 1) / BACKENDS_UNIT * BACKENDS_UNIT + LB_ROSTER_ROOM;
	l->index_buckets = LB_INDEX_BUCKETS_DEFAULT;
	l->director.cell_count = l->slot_count;
	l->director.groups = groups_for(o->flows_max                       ? o->flows_max
					: o->flows_min > FLOWS_MAX_DEFAULT ? o->flows_min
									   : FLOWS_MAX_DEFAULT);
	u->groups_min = groups_for(o->flows_min ? o->flows_min : FLOWS_MIN_DEFAULT);
	if (u->groups_min > l->director.groups)
		u->groups_min = l->director.groups;
	u->groups = u->groups_min;
}

static void user_close(struct dataplane *dp)
{
	struct user *u = user_of(dp);

	if (!u)
		return;
	user_workers_free(u);
	tables_close(u->tables);
	seen_free(&u->seen);
	compiled_free(&u->compiled);
	routes_free(&u->routes);
	fragments_close(u->fragments);
	user_memory_release(u);
	free(u->layout.director.events);
	free(u->peers);
	free(u);
}

int user_open(const struct user_options *options, struct dataplane **dp, struct error *error)
{
	struct user *u;
	int err = check_options(options, error);

	if (err)
		return err;
	u = calloc(1, sizeof(*u));
	if (!u)
		return error_set(error, -ENOMEM, "out of memory");
	u->options = *options;
	set_sizes(u);
	u->fragments = fragments_open(LB_FRAGMENTS_DEFAULT);
	err = u->fragments ? user_memory_reserve(u) : -ENOMEM;
	if (!err)
		err = tables_open(&u->layout, user_grace, u, &u->tables);
	if (err) {
		user_close((struct dataplane *)u);
		return error_set(error, err,
				 "cannot reserve the tables: %s; lower options.max_flows, or raise the limit on address space",
				 strerror(-err));
	}
	user_memory_fit_flows(u);
	tables_on_move(u->tables, user_counters_move);
	user_publish(u);
	*dp = (struct dataplane *)u;
	return 0;
}

static int user_fd(const struct dataplane *dp)
{
	(void)dp;
	return -1;
}

static bool user_work(struct dataplane *dp)
{
	struct user *u = user_of(dp);

	if (u->directs)
		user_flows_work(u, env_read_clock());
	return false;
}

static int user_set_events(struct dataplane *dp, bool is_wanted, struct lb_events **out)
{
	struct user *u = user_of(dp);
	struct lb_events *old = u->layout.director.events, *ring;

	if (!u->directs)
		return -ENODATA;
	ring = is_wanted ? calloc(1, sizeof(*ring)) : NULL;
	if (is_wanted && !ring)
		return -ENOMEM;
	if (ring)
		ring->readers = LB_EVENTS_FOR_CALLER;
	u->layout.director.events = ring;
	user_publish(u);
	free(old);
	*out = ring;
	return 0;
}

static const char *user_describe(const struct dataplane *dp)
{
	(void)dp;
	return "in process: the caller's threads forward";
}

const struct dataplane_ops dataplane_user = {
    .name = "user",
    .apply = user_apply,
    .set_servers = user_set_servers,
    .fd = user_fd,
    .work = user_work,
    .grow = user_work,
    .describe = user_describe,
    .close = user_close,
    .open_flows = user_flows_open,
    .set_events = user_set_events,
};

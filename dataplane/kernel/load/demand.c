// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/demand.h"

#include <errno.h>
#include <sys/param.h>

#include "dataplane/kernel/load/carry.h"
#include "dataplane/kernel/xdp.h"
#include "lbtables/rules/ring.h"

enum {
	SLOTS_PER_ENTRY = 4,
	TASKS_BESIDES = 1,      /* one that a killed writer has left out of the index */
	VIAS_BESIDES = 2 + 256, /* set_vias in apply.c: aliases and hairpins */
	/* A growth takes a second or two, in which the table must not fill up. */
	EARLY_PERCENT = 25,
	CONNS_EARLY_PERCENT = 12, /* entries of closed connections are reused from about twice that on */
	CONNS_FAST_PERCENT = 4,   /* between two looks */
	CONNS_CROWDED_PERCENT = 40,
	LATE_PERCENT = 75,
	TRAFFIC_STEP = 3, /* doublings */
	FAILURE_STEP = 2,
	TAGS_SAMPLE = 256,
};

static void step(struct fl_sizes *sizes, enum fl_size group, uint8_t doublings)
{
	sizes->halvings[group] = sizes->halvings[group] > doublings ? (uint8_t)(sizes->halvings[group] - doublings) : 0;
}

/* A table that must grow gets twice the need. */
static void need(struct fl_sizes *sizes, enum fl_size group, uint64_t entries)
{
	if (entries <= sizes_entries(sizes, group))
		return;
	while (sizes->halvings[group] && sizes_entries(sizes, group) < 2 * entries)
		step(sizes, group, 1);
}

static uint32_t ring_size_of(const struct dp_service *s)
{
	uint64_t total = 0, lightest = UINT16_MAX;

	if (s->given || s->ring_size)
		return s->given ? s->given->size : s->ring_size;
	for (const struct dp_backend *b = s->backends; b < s->backends + s->backend_count; b++) {
		total += b->weight;
		lightest = b->weight && b->weight < lightest ? b->weight : lightest;
	}
	return ring_size_fit_equal(total / lightest);
}

static uint32_t count_local(const struct dp_backend *backends, uint32_t count)
{
	uint32_t local = 0;

	for (uint32_t i = 0; i < count; i++)
		local += backends[i].local;
	return local;
}

static void of_namespaces(struct dataplane *dp, const struct dp_mesh *mesh, struct fl_sizes *sizes)
{
	const uint64_t vias = 2ULL * mesh->via_count + mesh->via6_count + 2ULL * mesh->peer_count;
	uint64_t slots = 0, backends = 2ULL * mesh->peer_count, tasks = 0, addresses6 = mesh->via6_count;

	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		slots += s->backend_count ? ring_size_of(s) : 0;
		backends += tables_backends_taken(s->backend_count);
		tasks += count_local(s->backends, s->backend_count);
		addresses6 += s->balancing.address6_count;
	}
	need(sizes, FL_SIZE_RINGS, 2ULL * mesh->service_count);
	need(sizes, FL_SIZE_SLOTS, slots / SLOTS_PER_ENTRY);
	need(sizes, FL_SIZE_BACKENDS, backends);
	need(sizes, FL_SIZE_TASKS, tables_last_task(dp->tables) + 1 + tasks + mesh->task_count + TASKS_BESIDES);
	need(sizes, FL_SIZE_VIAS, tables_last_via(dp->tables) + 1 + vias + VIAS_BESIDES);
	/* A bucket for each entry. A task has up to three. */
	need(sizes, FL_SIZE_INDEX, vias + addresses6 + 3 * (tasks > mesh->task_count ? tasks : mesh->task_count));
	if (mesh->overlay || mesh->encryption)
		sizes->halvings[FL_SIZE_NETWORKS] = 0;
}

/* With the id 0, which means none. */
static uint32_t server_ids_used(const struct lb_director_tables *t)
{
	uint32_t used = 1;

	for (uint32_t id = 1; id < t->server_count; id++)
		used += t->servers[id].state != LB_SERVER_FREE || lb_read_once(lb_director_load(t, id));
	return used;
}

static void of_servers(const struct lb_director_tables *t, const struct dp_mesh *mesh, struct fl_sizes *sizes)
{
	const uint64_t used = server_ids_used(t);
	uint64_t pools = 1, servers = 0, cells = 0;

	for (uint32_t id = 1; id < sizes_entries(sizes, FL_SIZE_POOLS); id++)
		pools += t->pools[id].name != 0;
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (!s->server_count)
			continue;
		pools += !director_find(t, ring_name(s->name, strlen(s->name)));
		servers += s->server_count;
		cells +=
		    s->server_count + director_ring_size(&(struct director_service){
					  .server_count = s->server_count, .ring_size = s->ring_size, .balancing = s->balancing});
	}
	need(sizes, FL_SIZE_POOLS, pools);
	/* As much as the next apply of this mesh will ask for. That one may eject a server, and must not wait for a growth. */
	need(sizes, FL_SIZE_SERVERS, MAX(used, 1 + servers) + servers);
	need(sizes, FL_SIZE_CELLS, cells / SLOTS_PER_ENTRY);
}

void demand_of_mesh(struct dataplane *dp, const struct dp_mesh *mesh, struct fl_sizes *sizes)
{
	of_namespaces(dp, mesh, sizes);
	if (dp->maps.tables.director.director)
		of_servers(&dp->maps.tables.director, mesh, sizes);
}

void demand_of_failure(struct dataplane *dp, int err, struct fl_sizes *sizes)
{
	static const enum fl_size groups[] = {[LB_PART_RINGS] = FL_SIZE_RINGS,
					      [LB_PART_SLOTS] = FL_SIZE_SLOTS,
					      [LB_PART_BACKENDS] = FL_SIZE_BACKENDS,
					      [LB_PART_ACCESS] = FL_SIZE_ACCESS};
	const uint32_t parts = tables_shortage(dp->tables);
	const bool lacks_cells = dp->servers.lacks_cells;

	dp->servers.lacks_cells = false;
	for (uint32_t part = 0; part < sizeof(groups) / sizeof(groups[0]); part++)
		if (parts >> part & 1)
			step(sizes, groups[part], FAILURE_STEP);
	if (parts || err != -ENOSPC)
		return;
	if (outgoing_is_full(&dp->outgoing) && sizes->halvings[FL_SIZE_OUTGOING])
		sizes->halvings[FL_SIZE_OUTGOING] = 0;
	else
		step(sizes, lacks_cells ? FL_SIZE_CELLS : FL_SIZE_INDEX, FAILURE_STEP);
}

uint64_t demand_conns_used(const struct lb_director_tables *t)
{
	uint32_t used = 0;

	for (uint32_t i = 0; i < TAGS_SAMPLE; i++)
		used += (uint32_t)__builtin_popcountll(lb_read_once(&t->tags[i % t->groups]) & 0x8080808080808080ULL);
	return (uint64_t)used * t->groups / TAGS_SAMPLE;
}

static uint32_t percent_of_conns(const struct lb_director_tables *t, uint64_t entries)
{
	return (uint32_t)(entries * 100 / t->groups / LB_CONN_WAYS);
}

bool demand_conns_are_crowded(const struct lb_director_tables *t)
{
	return percent_of_conns(t, demand_conns_used(t)) > CONNS_CROWDED_PERCENT;
}

/* A standby gets copies of only some of the holder's entries, but all of its traffic at a failover. */
static uint64_t conns_needed(const struct dataplane *dp)
{
	const uint64_t own = demand_conns_used(&dp->maps.tables.director) + dp->growth.conns_coming;

	return MAX(own, sync_entries_of_peers(dp->sync));
}

static uint32_t percent_of(const struct dataplane *dp, enum fl_size group)
{
	const struct lb_director_tables *t = &dp->maps.tables.director;

	if (group == FL_SIZE_FLOWS)
		return flow_room_percent(&dp->flow_room, &dp->maps);
	if (group == FL_SIZE_CONNS)
		return t->director ? percent_of_conns(t, conns_needed(dp)) : 0;
	return carry_cache_percent(dp->pin_dir, group);
}

/* A second growth would pause a table that fills fast for longer, and would delay the peers' copies again. */
static bool needs_full_size(const struct dataplane *dp, enum fl_size group, uint32_t percent)
{
	if (percent > LATE_PERCENT)
		return true;
	if (group != FL_SIZE_CONNS)
		return false;
	return dp->sync || percent >= dp->growth.conns_percent + CONNS_FAST_PERCENT;
}

void demand_of_traffic(struct dataplane *dp, struct fl_sizes *sizes)
{
	if (dp->sync) /* for a server that only a peer lists */
		need(sizes, FL_SIZE_SERVERS, server_ids_used(&dp->maps.tables.director) + 1);
	for (enum fl_size group = FL_SIZE_FLOWS; group <= FL_SIZE_SOCKETS; group++) {
		const uint32_t percent = sizes->halvings[group] ? percent_of(dp, group) : 0;
		const bool is_conns = group == FL_SIZE_CONNS;

		if (percent > (is_conns ? CONNS_EARLY_PERCENT : EARLY_PERCENT))
			step(sizes, group, needs_full_size(dp, group, percent) ? 2 * TRAFFIC_STEP : TRAFFIC_STEP);
		if (is_conns)
			dp->growth.conns_percent = percent;
	}
}

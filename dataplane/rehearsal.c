// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/rehearsal.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "dataplane/announce/list.h"
#include "dataplane/kernel/apply/services.h"
#include "dataplane/mesh_parts.h"
#include "dataplane/table_memory.h"
#include "lbtables/array.h"

enum { COPY_TRIES = 3, COPY_STEP = 4096, ANY_MTU = 1500 };

struct rehearsal {
	struct lb_tables copy; /* first, for reach */
	const struct lb_tables *live;
	uint32_t reached[LB_PARTS];
	struct tables *tables;
	struct seen seen;
	struct compiled compiled;
};

/* Most of a table is zeros, which need no page in the copy. */
static void copy_bytes(void *to, const void *from, size_t size)
{
	static const char zeros[COPY_STEP];

	for (size_t at = 0, step; from && at < size; at += step) {
		step = size - at < COPY_STEP ? size - at : COPY_STEP;
		if (memcmp((const char *)from + at, zeros, step) != 0)
			memcpy((char *)to + at, (const char *)from + at, step);
	}
}
#define COPY(table, first, end)                                                               \
	copy_bytes(r->copy.table + (first), r->live->table ? r->live->table + (first) : NULL, \
		   ((end) - (first)) * sizeof(*r->copy.table))

/* For an entry that the data plane writes meanwhile. */
static void copy_words(void *to, const void *from, size_t size)
{
	for (size_t i = 0; i < size / sizeof(uint64_t); i++)
		((uint64_t *)to)[i] = lb_read_once((const uint64_t *)from + i);
}

static void copy_director(struct lb_director_tables *copy, const struct lb_director_tables *live)
{
	if (!live->director)
		return;
	copy_words(copy->director, live->director, sizeof(*copy->director));
	for (uint32_t id = 1; id < LB_POOLS_MAX; id++)
		if (live->pools[id].name)
			copy_words(&copy->pools[id], &live->pools[id], sizeof(*copy->pools));
	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++) {
		if (live->servers[id].state == LB_SERVER_FREE)
			continue;
		copy_words(&copy->servers[id], &live->servers[id], sizeof(*copy->servers));
		*lb_director_load(copy, id) = lb_read_once(lb_director_load(live, id));
	}
}

/* While the writer adopts the copy, it asks for all of the big tables that is in use. */
static int reach(struct lb_tables *copy, enum lb_part part, uint32_t count)
{
	struct rehearsal *r = (struct rehearsal *)copy;
	const uint32_t first = r->reached[part];

	if (part > LB_PART_ACCESS || count <= first)
		return 0;
	if (r->live->reach && r->live->reach((struct lb_tables *)(uintptr_t)r->live, part, count))
		return -EUCLEAN;
	r->reached[part] = count;
	if (part == LB_PART_RINGS)
		COPY(rings, first, count);
	else if (part == LB_PART_SLOTS)
		COPY(slots, first, count);
	else if (part == LB_PART_BACKENDS)
		COPY(backends, first, count);
	else
		COPY(access, first, count);
	return 0;
}

static void copy_small_tables(struct rehearsal *r)
{
	struct lb_config *config = r->copy.config;

	COPY(config, 0, 1);
	COPY(ports, 0, LB_PORTS_MAX);
	COPY(tasks, 0, LB_TASKS_MAX);
	COPY(vias, 0, LB_VIAS_MAX);
	COPY(ipv6.config, 0, 1);
	COPY(ipv6.ports, 0, LB_PORTS_MAX);
	COPY(ipv6.addresses, 0, LB_ADDRESSES6_MAX);
	copy_director(&r->copy.director, &r->live->director);
	tables_index_rehash(r->copy.index, r->copy.index_buckets, r->live->index, r->live->index_buckets, config->table_key);
	config->index_mask = r->copy.index_buckets - 1;
	config->flow_mask = r->copy.ipv6.config->flow_mask = 0;
	config->flags = r->copy.ipv6.config->flags = 0;
	r->copy.reach = reach;
}

static void no_readers(void *context)
{
	(void)context;
}

static void no_route(void *context, uint32_t id)
{
	(void)context, (void)id;
}

static int pool_of(void *rehearsal, const struct dp_service *service, struct error *error)
{
	struct lb_director_tables *t = &((struct rehearsal *)rehearsal)->copy.director;

	return mesh_parts_needs_pool(t, service) ? mesh_parts_set_pool(t, service, no_route, NULL, error) : 0;
}

static uint32_t task_of(const void *tables, const struct dp_backend *backend)
{
	return tables_task_at(tables, backend->address.s_addr);
}

/* It counts those whose interfaces are missing too, because they may come at any time. */
static int set_tasks(struct rehearsal *r, const struct dp_mesh *mesh)
{
	struct lb_task *tasks = NULL;
	uint32_t count = 0, *ids;
	int err = 0;

	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		for (uint32_t i = 0; i < s->backend_count && !err; i++) {
			struct lb_task task = {.addr_be = s->backends[i].address.s_addr, .ifindex = 1};

			memcpy(task.mac, s->backends[i].mac, sizeof(task.mac));
			if (!s->backends[i].local || s->backends[i].state == DP_DOWN)
				continue;
			if (!ARRAY_ADD(tasks, count, task))
				err = -ENOMEM;
		}
	}
	ids = calloc(count + 1, sizeof(*ids));
	if (!ids)
		err = -ENOMEM;
	if (!err)
		err = tables_set_tasks(r->tables, tasks, count, ids);
	free(tasks);
	free(ids);
	return err;
}

static int set_nodes(struct rehearsal *r, const struct dp_mesh *mesh)
{
	struct tables_node *nodes = calloc(mesh->peer_count + 1, sizeof(*nodes));
	int err;

	if (!nodes)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->peer_count; i++)
		nodes[i].vtep_be = mesh->peers[i].s_addr;
	err = tables_set_nodes(r->tables, nodes, mesh->peer_count);
	free(nodes);
	return err;
}

static int write_mesh(struct rehearsal *r, const struct dp_mesh *mesh, struct error *error)
{
	const struct services_writer writer = {.tables = r->tables,
					       .layout = &r->copy,
					       .seen = &r->seen,
					       .compiled = &r->compiled,
					       .pool_of = pool_of,
					       .driver = r,
					       .task_of = task_of,
					       .tasks = r->tables};
	struct lb_config config;
	int err;

	mesh_parts_config(mesh, ANY_MTU, 1, &config);
	error_set(error, 0,
		  "the nodes' addresses and this node's namespaces do not fit into the tables; list fewer (docs/limits.md)");
	err = tables_set_config(r->tables, &config);
	if (!err)
		err = seen_begin(&r->seen, &config, mesh->service_count);
	if (!err)
		err = mesh_parts_set_ways_in(r->tables, mesh, error);
	if (!err)
		err = compiled_begin(&r->compiled, r->tables, mesh);
	if (!err)
		err = set_tasks(r, mesh);
	if (!err)
		err = set_nodes(r, mesh);
	if (!err)
		err = services_set(&writer, mesh, &(struct dp_applied){0}, error);
	return err;
}

static int run_once(const struct lb_tables *live, const struct lb_tables *capacity, const struct dp_mesh *mesh, struct error *error)
{
	struct rehearsal r = {.copy = {.ring_count = capacity->ring_count,
				       .slot_count = capacity->slot_count,
				       .backend_count = capacity->backend_count,
				       .index_buckets = capacity->index_buckets},
			      .live = live};
	struct table_memory memory = {0};
	int err;

	table_memory_lay_out(&memory, &r.copy);
	memory = (struct table_memory){.memory = table_memory_map(memory.used)};
	if (!memory.memory)
		return -ENOMEM;
	table_memory_lay_out(&memory, &r.copy);
	r.copy.director.cell_count = capacity->director.cell_count ?: capacity->slot_count;
	r.copy.director.cells = NULL;
	if (live)
		copy_small_tables(&r);
	err = tables_open(&r.copy, no_readers, NULL, &r.tables);
	r.copy.reach = NULL;
	if (!err)
		err = write_mesh(&r, mesh, error);
	tables_close(r.tables);
	seen_free(&r.seen);
	compiled_free(&r.compiled);
	munmap(memory.memory, memory.used);
	return err;
}

/* A daemon may write the tables meanwhile. If they stay contradictory, the driver will say so. */
static int run(const struct lb_tables *live, const struct lb_tables *capacity, const struct dp_mesh *mesh, struct error *error)
{
	int err = -EUCLEAN;

	for (int i = 0; i <= COPY_TRIES && err == -EUCLEAN; i++)
		err = run_once(i < COPY_TRIES ? live : NULL, capacity, mesh, error);
	return err;
}

int rehearsal_run(const struct lb_tables *live, const struct lb_tables *capacity, struct dp_mesh *mesh, struct error *error)
{
	struct announce_list list;
	int err = announce_list_make(mesh, &list);

	if (!err)
		err = run(live, capacity, &list.mesh, error);
	if (err && err != -ENOMEM && live) {
		list.mesh.makes_room = true;
		err = run(live, capacity, &list.mesh, error);
		mesh->makes_room = !err;
	}
	announce_list_free(&list);
	if (err == -ENOMEM)
		return error_set(error, err, "out of memory");
	error->code = err;
	return err;
}

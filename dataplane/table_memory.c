// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/table_memory.h"

#include <sys/mman.h>
#include <unistd.h>

enum { TASK_FLOW_BUCKETS = 2 };

void *table_memory_map(size_t size)
{
	void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (memory == MAP_FAILED)
		return NULL;
	madvise(memory, size, MADV_NOHUGEPAGE); /* else one written entry would take a huge page */
	return memory;
}

void *table_memory_take(struct table_memory *m, size_t count, size_t size)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);
	void *at = m->memory ? m->memory + m->used : NULL;

	m->used += (count * size + page - 1) / page * page;
	return at;
}
#define TAKE(pointer, count) TABLE_MEMORY_TAKE(m, pointer, count)

static void lay_out_director(struct lb_director_tables *d, struct table_memory *m)
{
	TAKE(d->director, 1);
	TAKE(d->state, 1);
	TAKE(d->pools, LB_POOLS_MAX);
	TAKE(d->cells, d->cell_count);
	TAKE(d->servers, LB_SERVERS_MAX);
	TAKE(d->loads, LB_SERVERS_MAX);
	TAKE(d->tags, d->groups);
	TAKE(d->conns, (size_t)d->groups * LB_CONN_WAYS);
	TAKE(d->leases, lb_lease_buckets(d->groups));
	TAKE(d->ipv6.pools, LB_POOLS_MAX);
	TAKE(d->ipv6.servers, LB_SERVERS_MAX);
	TAKE(d->ipv6.conns, (size_t)d->groups * LB_CONN_WAYS);
}

void table_memory_lay_out(struct table_memory *m, struct lb_tables *l)
{
	l->flow_buckets = l->ipv6.flow_buckets = l->binding_buckets = TASK_FLOW_BUCKETS;
	TAKE(l->config, 1);
	TAKE(l->ports, LB_PORTS_MAX);
	TAKE(l->rings, l->ring_count);
	TAKE(l->settings, l->ring_count);
	TAKE(l->slots, l->slot_count);
	TAKE(l->backends, l->backend_count);
	TAKE(l->tasks, LB_TASKS_MAX);
	TAKE(l->vias, LB_VIAS_MAX);
	TAKE(l->index, l->index_buckets);
	TAKE(l->access, LB_ACCESS_ROWS);
	TAKE(l->flows, l->flow_buckets);
	TAKE(l->loads, LB_TASKS_MAX);
	TAKE(l->bindings, l->binding_buckets);
	TAKE(l->ipv6.config, 1);
	TAKE(l->ipv6.ports, LB_PORTS_MAX);
	TAKE(l->ipv6.settings, l->ring_count);
	TAKE(l->ipv6.addresses, LB_ADDRESSES6_MAX);
	TAKE(l->ipv6.tasks, LB_TASKS_MAX);
	TAKE(l->ipv6.flows, l->ipv6.flow_buckets);
	lay_out_director(&l->director, m);
}

// SPDX-License-Identifier: BSD-2-Clause
/* One mapping for all tables. */
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/user/driver.h"

enum {
	HUGE_PAGE = 2 << 20,
	HUGE_FLOWS = 4 * HUGE_PAGE, /* from this size on, address translation costs as much as reading a flow */
	TASK_FLOW_BUCKETS = 2,      /* the node has no tasks */
};

void *user_memory_map(size_t size)
{
	void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (memory == MAP_FAILED)
		return NULL;
	madvise(memory, size, MADV_NOHUGEPAGE); /* else one written entry would take a huge page */
	return memory;
}

struct cursor {
	char *memory; /* NULL: it only measures */
	size_t used, page;
};

static void *take(struct cursor *c, size_t count, size_t size)
{
	void *at = c->memory ? c->memory + c->used : NULL;

	c->used += (count * size + c->page - 1) / c->page * c->page;
	return at;
}
#define TAKE(pointer, count) ((pointer) = take(c, count, sizeof(*(pointer))))

static void lay_out_director(struct lb_director_tables *d, struct cursor *c)
{
	TAKE(d->director, 1);
	TAKE(d->pools, LB_POOLS_MAX);
	TAKE(d->cells, d->cell_count);
	TAKE(d->servers, LB_SERVERS_MAX);
	TAKE(d->loads, LB_SERVERS_MAX);
	TAKE(d->tags, d->groups);
	TAKE(d->conns, (size_t)d->groups * LB_CONN_WAYS);
	TAKE(d->ipv6.pools, LB_POOLS_MAX);
	TAKE(d->ipv6.servers, LB_SERVERS_MAX);
	TAKE(d->ipv6.conns, (size_t)d->groups * LB_CONN_WAYS);
}

static void lay_out(struct user *u, struct cursor *c)
{
	struct lb_tables *l = &u->layout;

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
	lay_out_director(&l->director, c);
	TAKE(u->floods, 1);
	TAKE(u->redirects, LB_REDIRECT_BUCKETS);
	TAKE(u->backend_bases, l->backend_count);
	TAKE(u->server_bases, LB_SERVERS_MAX);
}

int user_memory_reserve(struct user *u)
{
	struct cursor c = {.page = (size_t)sysconf(_SC_PAGESIZE)};

	u->layout.flow_buckets = u->layout.ipv6.flow_buckets = u->layout.binding_buckets = TASK_FLOW_BUCKETS;
	lay_out(u, &c);
	u->memory_size = c.used;
	u->memory = c.memory = user_memory_map(c.used);
	if (!u->memory)
		return -ENOMEM;
	c.used = 0;
	lay_out(u, &c);
	return 0;
}

void user_memory_release(struct user *u)
{
	if (u->memory)
		munmap(u->memory, u->memory_size);
}

static void fit(const struct user *u, void *table, size_t group_size)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE), all = u->layout.director.groups * group_size;
	const size_t used = (u->groups * group_size + page - 1) / page * page;

	madvise(table, used, used >= HUGE_FLOWS ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
	if (used >= all)
		return;
	madvise((char *)table + used, all - used, MADV_NOHUGEPAGE);
	madvise((char *)table + used, all - used, MADV_DONTNEED);
}

void user_memory_fit_flows(struct user *u)
{
	const struct lb_director_tables *d = &u->layout.director;

	fit(u, d->tags, sizeof(*d->tags));
	fit(u, d->conns, LB_CONN_WAYS * sizeof(*d->conns));
	fit(u, d->ipv6.conns, LB_CONN_WAYS * sizeof(*d->ipv6.conns));
}

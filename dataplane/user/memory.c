// SPDX-License-Identifier: BSD-2-Clause
/* One mapping for all tables. */
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/table_memory.h"
#include "dataplane/user/driver.h"

enum {
	HUGE_PAGE = 2 << 20,
	HUGE_FLOWS = 4 * HUGE_PAGE, /* from this size on, address translation costs as much as reading a flow */
};

static void lay_out(struct user *u, struct table_memory *m)
{
	table_memory_lay_out(m, &u->layout);
	TABLE_MEMORY_TAKE(m, u->floods, 1);
	TABLE_MEMORY_TAKE(m, u->redirects, LB_REDIRECT_BUCKETS);
	TABLE_MEMORY_TAKE(m, u->backend_bases, u->layout.backend_count);
	TABLE_MEMORY_TAKE(m, u->server_bases, LB_SERVERS_MAX);
}

int user_memory_reserve(struct user *u)
{
	struct table_memory c = {0};

	lay_out(u, &c);
	u->memory_size = c.used;
	u->memory = c.memory = table_memory_map(c.used);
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

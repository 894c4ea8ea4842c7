// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/states.h"

#include <bpf/bpf.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/kernel/load/growth.h"
#include "dataplane/kernel/load/pins.h"

struct change {
	uint32_t id;
	const struct lb_server *seen; /* in the view, which may be of an earlier data plane */
	uint8_t from, to;
};

static bool is_same_server(const struct lb_server *a, const struct lb_server *b)
{
	return a->pool == b->pool && a->addr_be == b->addr_be && a->port_be == b->port_be;
}

/* It maps one page, because each mapped page of a BPF map counts as the process's memory. */
static void change_in(const char *pin_dir, struct change change)
{
	const size_t page = (size_t)getpagesize();
	const size_t offset = change.id * sizeof(struct lb_server);
	const int fd = pins_open_map(pin_dir, XDP_MAP_SERVERS, NULL);
	struct lb_server *servers, *server;

	if (fd < 0)
		return;
	servers = mmap(NULL, page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, (off_t)(offset / page * page));
	close(fd);
	if (servers == MAP_FAILED)
		return;
	server = &servers[offset % page / sizeof(*servers)];
	if (is_same_server(server, change.seen))
		__sync_bool_compare_and_swap(&server->state, change.from, change.to);
	munmap(servers, page);
}

/* The option eject can move UDP flows and a writer's role. */
static bool is_left_to_apply(const struct watched *w)
{
	return !w->is_server || !w->serves || (w->policy.after && !w->policy.is_default);
}

/* Is it a backup that the service does not need? */
static bool stands_by(const struct watched_list *list, const struct watched *backup)
{
	for (const struct watched *w = list->at; w < list->at + list->count; w++)
		if (w->tier < backup->tier && w->serves && !w->row.ejected && !strcmp(w->row.service, backup->row.service))
			return true;
	return false;
}

void states_write(const struct watched_list *list, const struct dp_view *view, const char *pin_dir)
{
	const struct lb_server *servers = dp_view_tables(view)->director.servers;
	char other[PATH_MAX];

	snprintf(other, sizeof(other), "%s" GROWTH_OTHER_FOLDER, pin_dir);
	for (const struct watched *w = list->at; w < list->at + list->count; w++) {
		struct change change = {.id = w->id, .from = LB_SERVER_EJECTED, .to = LB_SERVER_ACTIVE};

		if (!servers || !w->id || is_left_to_apply(w))
			continue;
		if (w->row.ejected) {
			change.from = LB_SERVER_ACTIVE;
			change.to = LB_SERVER_EJECTED;
		}
		change.seen = &servers[w->id];
		if (LB_ONCE(change.seen->state) != change.from)
			continue;
		if (change.to == LB_SERVER_ACTIVE && stands_by(list, w))
			continue;
		change_in(pin_dir, change);
		change_in(other, change);
	}
}

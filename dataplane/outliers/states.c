// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/states.h"

#include <bpf/bpf.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/kernel/load/growth.h"
#include "dataplane/kernel/load/pins.h"
#include "lbtables/director/lb_failure.h"

struct change {
	uint32_t id;
	const struct lb_server *seen; /* in the view, which may be of an earlier data plane */
	uint8_t from, to;
};

static bool is_same_server(const struct lb_server *a, const struct lb_server *b)
{
	return a->pool == b->pool && a->addr_be == b->addr_be && a->port_be == b->port_be;
}

/* Maps a part of a table for one write, because each mapped page of a BPF map counts as the process's memory. NULL: that failed. */
static void *map_part(const char *pin_dir, enum xdp_map map, size_t offset, size_t bytes)
{
	const int fd = pins_open_map(pin_dir, map, NULL);
	void *part;

	if (fd < 0)
		return NULL;
	part = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, (off_t)offset);
	close(fd);
	return part == MAP_FAILED ? NULL : part;
}

/* The generations of a growth share this table. */
static void note_return(const char *pin_dir, uint32_t id)
{
	struct lb_director_state *state = map_part(pin_dir, XDP_MAP_DIRECTOR_STATE, 0, sizeof(*state));

	if (!state)
		return;
	lb_failure_note_return(state, id);
	munmap(state, sizeof(*state));
}

static void change_in(const char *pin_dir, struct change change)
{
	const size_t page = (size_t)getpagesize();
	const size_t offset = change.id * sizeof(struct lb_server);
	struct lb_server *servers = map_part(pin_dir, XDP_MAP_SERVERS, offset / page * page, page);
	struct lb_server *server;

	if (!servers)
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
		if (change.to == LB_SERVER_ACTIVE)
			note_return(pin_dir, w->id);
		change_in(pin_dir, change);
		change_in(other, change);
	}
}

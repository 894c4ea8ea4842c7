// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/announcer.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/announce/filter.h"
#include "dataplane/announce/pinned.h"
#include "dataplane/announce/speaker.h"
#include "dataplane/machine/routes.h"
#include "dataplane/machine/subnets.h"
#include "lbtables/lb_hash.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/announce.skel.h"
#pragma GCC diagnostic pop

enum { REPAIR_MS = 10000 }; /* retries what failed, and restores what an administrator has flushed */

/* This daemon's knowledge of an entry. */
struct address {
	uint32_t filtered; /* the interface that has this daemon's program */
	bool is_vtep;
	bool held, contested; /* as last logged */
	int link_error, route_error;
};

struct announcer {
	struct fl_announce *program;
	struct lb_announce *table;
	struct speaker *speaker;
	bool is_drained;
	uint64_t repair_ms;
	struct address addresses[LB_ANNOUNCED_MAX];
};

__attribute__((format(printf, 2, 3))) static void say(const struct lb_announced *entry, const char *format, ...)
{
	char address[INET_ADDRSTRLEN], text[200];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	fprintf(stderr, "announced address %s: %s\n", inet_ntop(AF_INET, &entry->addr_be, address, sizeof(address)),
		text);
}

/* -- routes ------------------------------------------------------------------------------------ */

/* The record is written before a route is added and after it is deleted, so a crash leaves none unknown. */
static int set_route(struct lb_announced *entry, enum route_kind kind, bool wanted, bool repair)
{
	int err;

	if (wanted == ((entry->routes & kind) != 0) && !(wanted && repair))
		return 0;
	entry->routes |= (uint8_t)kind;
	err = wanted ? routes_add(entry->addr_be, kind) : routes_delete(entry->addr_be, kind);
	if (wanted == (err != 0))
		entry->routes &= (uint8_t)~kind;
	return err;
}

static void follow_routes(struct announcer *a, uint32_t i, bool repair)
{
	struct lb_announced *entry = &a->table->entries[i];
	struct address *address = &a->addresses[i];
	const bool routed = entry->methods & LB_ANNOUNCE_ROUTE && !address->is_vtep;
	const bool exported = routed && !a->is_drained && !lb_read_once(&a->table->leaving_ms);
	/* A standby reaches the address through the holder, and must not hide a foreign owner. */
	const int first = set_route(entry, ROUTE_INWARD, routed || lb_read_once32(&entry->term), repair);
	const int second = set_route(entry, ROUTE_EXPORTED, exported, repair), err = first ? first : second;

	if (err && err != address->route_error)
		say(entry, "cannot change its route: %s", strerror(-err));
	address->route_error = err;
}

static void remove_routes(const struct lb_announced *entry)
{
	if (!entry->routes && !(entry->methods & LB_ANNOUNCE_ROUTE))
		return;
	(void)routes_delete(entry->addr_be, ROUTE_EXPORTED);
	(void)routes_delete(entry->addr_be, ROUTE_INWARD);
}

/* -- interfaces -------------------------------------------------------------------------------- */

static int attach_filter(struct announcer *a, uint32_t ifindex)
{
	for (uint32_t i = 0; i < a->table->count; i++)
		if (a->addresses[i].filtered == ifindex)
			return 0;
	return arp_filter_attach(ifindex, bpf_program__fd(a->program->progs.fl_arp));
}

/* A holder whose link goes down or changes gives the address up, and is a standby when the link returns. */
static void follow_link(struct announcer *a, uint32_t i, struct subnet_link link)
{
	struct lb_announced *entry = &a->table->entries[i];
	struct address *address = &a->addresses[i];
	const bool by_arp = entry->methods & LB_ANNOUNCE_ARP;
	int err;

	if (!by_arp || link.is_local)
		link.ifindex = 0;
	err = link.ifindex ? attach_filter(a, link.ifindex) : 0;
	if (err && err != address->link_error)
		say(entry, "cannot attach the tc filter for ARP: %s", strerror(-err));
	address->link_error = err;
	address->filtered = err ? 0 : link.ifindex;
	speaker_lock(a->speaker);
	entry->is_local = by_arp && link.is_local;
	if (entry->ifindex != address->filtered || memcmp(entry->mac, link.mac, sizeof(link.mac)) != 0) {
		lb_announce_set_term(entry, 0);
		memcpy(entry->mac, link.mac, sizeof(link.mac));
		entry->ifindex = address->filtered;
		speaker_reset(a->speaker, i);
	}
	speaker_unlock(a->speaker);
}

static void follow_links(struct announcer *a)
{
	struct ifaddrs *all;

	if (getifaddrs(&all)) {
		a->repair_ms = 0;
		return;
	}
	/* Each interface gets its filter anew, because `tc qdisc del` may have removed it. */
	for (uint32_t i = 0; i < a->table->count; i++)
		a->addresses[i].filtered = 0;
	for (uint32_t i = 0; i < a->table->count; i++)
		if (a->table->entries[i].addr_be)
			follow_link(a, i, subnets_find(all, a->table->entries[i].addr_be));
	freeifaddrs(all);
}

/* -- once a second ----------------------------------------------------------------------------- */

static void log_changes(struct announcer *a, uint32_t i, uint64_t now_ms)
{
	const struct lb_announced *entry = &a->table->entries[i];
	const bool held = lb_read_once32(&entry->term);
	const bool contested = entry->is_local || announce_has_foreign(entry, now_ms);
	struct address *address = &a->addresses[i];

	if (held != address->held)
		say(entry, "this node %s", held ? "holds it" : "no longer holds it");
	if (contested && !address->contested)
		say(entry, "conflict: %s has it too; remove it there (see `fairlead addresses`)",
		    entry->is_local ? "an interface of this node" : "another machine");
	address->held = held;
	address->contested = contested;
}

void announcer_work(struct announcer *a, bool links_changed, bool is_alone)
{
	const uint64_t now_ms = pinned_announce_now_ms();
	bool repair;

	if (!a)
		return;
	repair = now_ms >= a->repair_ms;
	if (repair)
		a->repair_ms = now_ms + REPAIR_MS;
	if (repair || links_changed)
		follow_links(a);
	speaker_lock(a->speaker);
	a->table->is_alone = is_alone;
	a->table->readiness = is_alone ? LB_NODE_ISOLATED : a->is_drained ? LB_NODE_DRAINED : LB_NODE_READY;
	lb_write_once(&a->table->ready_until_ms, now_ms + ANNOUNCE_READY_MS);
	speaker_unlock(a->speaker);
	for (uint32_t i = 0; i < a->table->count; i++) {
		follow_routes(a, i, repair);
		log_changes(a, i, now_ms);
	}
}

/* -- apply ------------------------------------------------------------------------------------- */

static bool is_listed(const struct announce_list *list, uint32_t addr_be)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (list->items[i].addr_be == addr_be)
			return true;
	return false;
}

static void remove_unlisted(struct announcer *a, const struct announce_list *list)
{
	for (uint32_t i = 0; i < a->table->count; i++) {
		struct lb_announced *entry = &a->table->entries[i];

		if (!entry->addr_be || is_listed(list, entry->addr_be))
			continue;
		remove_routes(entry);
		speaker_lock(a->speaker);
		*entry = (struct lb_announced){0};
		speaker_unlock(a->speaker);
		a->addresses[i] = (struct address){0};
	}
}

/* With the lock. */
static void put(struct announcer *a, const struct announce_item *item)
{
	struct lb_announce *table = a->table;
	const int found = lb_announce_find(table, item->addr_be);
	uint32_t at = found < 0 ? 0 : (uint32_t)found;

	if (found < 0) {
		while (table->entries[at].addr_be) /* the list is no longer than the table */
			at++;
		table->count = at < table->count ? table->count : at + 1;
		table->entries[at] = (struct lb_announced){.addr_be = item->addr_be};
		speaker_reset(a->speaker, at);
	}
	if (item->is_vtep && !a->addresses[at].is_vtep)
		say(&table->entries[at], "conflict: it is another node's own address; choose another one");
	table->entries[at].methods = item->methods;
	a->addresses[at].is_vtep = item->is_vtep;
}

static int open_announcer(const char *pin_dir, struct announcer **out)
{
	struct announcer *a = calloc(1, sizeof(*a));
	char path[PATH_MAX];
	int err;

	if (!a)
		return -ENOMEM;
	pinned_announce_path(pin_dir, path);
	a->program = fl_announce__open();
	err = a->program ? bpf_map__set_pin_path(a->program->maps.fl_announced, path) : -errno;
	if (!err)
		err = fl_announce__load(a->program);
	if (!err) {
		a->table = pinned_announce_map(pin_dir);
		err = a->table ? speaker_start(a->table, &a->speaker) : -errno;
	}
	if (err) {
		announcer_close(a);
		return err;
	}
	lb_write_once(&a->table->leaving_ms, 0);
	*out = a;
	return 0;
}

/* Tells two clusters on one link apart, and gives away too few bits of the key to matter. */
static uint16_t cluster_of(const struct dp_mesh *mesh)
{
	uint64_t key[2];

	memcpy(key, mesh->key, sizeof(key));
	return (uint16_t)lb_flow_hash_words(key, 0, 0);
}

int announcer_apply(struct announcer **announcer, const char *pin_dir, const struct announce_list *list,
		    bool is_alone, struct error *error)
{
	struct announcer *a;
	int err;

	if (!list->count && !list->skipped) {
		announcer_close(*announcer);
		*announcer = NULL;
		announcer_detach(pin_dir);
		return 0;
	}
	err = *announcer ? 0 : open_announcer(pin_dir, announcer);
	if (err)
		return error_set(error, err, "cannot announce addresses: %s", strerror(-err));
	a = *announcer;
	if (list->skipped && list->skipped != a->table->skipped)
		fprintf(stderr, "the highest %u addresses are not announced: the limit with %u nodes is %u\n",
			list->skipped, list->mesh.peer_count + 1, list->count);
	remove_unlisted(a, list);
	speaker_lock(a->speaker);
	a->table->vtep_be = list->mesh.vtep.s_addr;
	a->table->cluster = cluster_of(&list->mesh);
	a->table->skipped = list->skipped;
	for (uint32_t i = 0; i < list->count; i++)
		put(a, &list->items[i]);
	speaker_unlock(a->speaker);
	a->is_drained = list->mesh.drained;
	announcer_work(a, true, is_alone); /* this apply may have added the clsact */
	return 0;
}

void announcer_close(struct announcer *a)
{
	if (!a)
		return;
	speaker_stop(a->speaker);
	pinned_announce_unmap(a->table);
	fl_announce__destroy(a->program);
	free(a);
}

void announcer_detach(const char *pin_dir)
{
	struct lb_announce *table = pinned_announce_map(pin_dir);
	char path[PATH_MAX];

	if (!table && errno == ENOENT)
		return;
	if (table) {
		/* A daemon that still runs has the table mapped, and must neither claim nor export again. */
		lb_write_once(&table->leaving_ms, pinned_announce_now_ms());
		for (uint32_t i = 0; i < LB_ANNOUNCED_MAX; i++) {
			remove_routes(&table->entries[i]);
			table->entries[i].methods = 0;
			table->entries[i].ifindex = 0;
			lb_announce_set_term(&table->entries[i], 0);
		}
		pinned_announce_unmap(table);
	}
	arp_filter_remove_all();
	pinned_announce_path(pin_dir, path);
	unlink(path);
}

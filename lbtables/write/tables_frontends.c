// SPDX-License-Identifier: BSD-2-Clause
/*
 * Publishing ports. A port that differs by address has a list (lb_frontend.h). A list never changes:
 * the writer makes a new one, and the port's one store leads from the old one to it. So a reader sees
 * all addresses of a port in one state, also while the port changes between a word and a list.
 * Neighbouring ports with equal lists share the rows, so a range takes no more room than one port.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/frontends.h"
#include "lbtables/write/tables_internal.h"

struct entry {
	uint32_t address;    /* in host order */
	struct lb_port port; /* ring 0: the ring that is about to be published */
};

/* A port's next state. */
struct tables_list {
	uint32_t index;
	uint32_t first; /* row that is taken for it, with a reference; 0: none */
	bool is_shared; /* the list before it writes those rows */
	bool is_published;
	uint32_t count;
	struct entry *entries; /* ascending */
};

static union lb_port_word word_at(const struct tables *t, uint32_t index)
{
	return (union lb_port_word){.port = *lb_tables_port(t->l, index)};
}

static uint32_t rows_for(uint32_t count)
{
	return 1 + 2 * count;
}

int tables_frontends_adopt(struct tables *t)
{
	for (uint32_t i = 0; i < lb_tables_port_count(t->l); i++) {
		const union lb_port_word u = word_at(t, i);
		const uint32_t first = u.list.unit * (uint32_t)LB_ACCESS_UNIT;
		int err;

		if (!lb_port_is_list(u.word)) {
			t->ports += u.word != 0;
			continue;
		}
		if (!u.list.count || u.list.count > LB_FRONTENDS_MAX ||
		    (t->list_refs[u.list.unit]++ ? t->l->access[first].value != 2U * u.list.count
						 : extent_mark(&t->access, first, rows_for(u.list.count)) != 0))
			return -EUCLEAN;
		err = tables_reach(t, LB_PART_ACCESS, first + rows_for(u.list.count));
		if (err)
			return err;
		t->ports += u.list.count;
	}
	return 0;
}

uint32_t tables_frontends_ring(const struct tables *t, const struct tables_service *s)
{
	const struct lb_ring *rings = t->l->rings;
	uint32_t newest = 0;

	for (uint32_t i = 0; i < s->port_count; i++)
		for (struct frontend f = {.index = s->ports[i].index}; frontends_next_of_port(t->l, &f);)
			if (rings[f.port.ring].service == s->name &&
			    (!newest || rings[f.port.ring].generation > rings[newest].generation))
				newest = f.port.ring;
	return newest;
}

/* The one store. The new word's rings must be held already. */
static void replace_word(struct tables *t, uint32_t index, union lb_port_word next)
{
	const union lb_port_word old = word_at(t, index);
	const uint32_t first = old.list.unit * (uint32_t)LB_ACCESS_UNIT;

	if (next.port.ring && !next.port.target_port_be)
		next.port.target_port_be = htons((uint16_t)index);
	store64((uint64_t *)lb_tables_port(t->l, index), next.word);
	t->ports += lb_port_is_list(next.word) ? next.list.count : next.word != 0;
	if (!lb_port_is_list(old.word)) {
		t->ports -= old.word != 0;
		tables_ring_release(t, old.port.ring);
		return;
	}
	t->ports -= old.list.count;
	for (uint32_t i = 0; i < old.list.count; i++)
		tables_ring_release(t, t->l->access[first + 1 + old.list.count + i].key);
	if (!--t->list_refs[old.list.unit])
		tables_retire(t, &t->access, first, rows_for(old.list.count));
}

/* -- lists ------------------------------------------------------------------------------------ */

/* A copy of the port's frontends, with room for more. */
static int list_read(const struct tables *t, uint32_t index, uint32_t more, struct tables_list *list)
{
	const union lb_port_word u = word_at(t, index);
	const uint32_t count = lb_port_is_list(u.word) ? u.list.count : 1;

	*list = (struct tables_list){.index = index, .entries = calloc(count + more, sizeof(*list->entries))};
	if (!list->entries)
		return -ENOMEM;
	for (struct frontend f = {.index = index}; frontends_next_of_port(t->l, &f);) {
		if (f.keeps_port || (!f.by_address && frontends_range(t->l, &f) != 1))
			f.port.target_port_be = 0;
		list->entries[list->count++] = (struct entry){LB_BE32(f.address_be), f.port};
	}
	return 0;
}

static void list_put(struct tables_list *list, struct entry entry)
{
	uint32_t at = 0;

	while (at < list->count && list->entries[at].address < entry.address)
		at++;
	if (at == list->count || list->entries[at].address != entry.address)
		memmove(&list->entries[at + 1], &list->entries[at], (list->count++ - at) * sizeof(entry));
	list->entries[at] = entry;
}

/* Without frontends, or with one for all addresses, a port needs no list. */
static bool needs_rows(const struct tables_list *list)
{
	return list->count > 1 || (list->count && list->entries[0].address);
}

static bool list_equals(const struct tables_list *a, const struct tables_list *b)
{
	for (uint32_t i = 0; a->count == b->count && i < a->count; i++)
		if (a->entries[i].address != b->entries[i].address ||
		    (union lb_port_word){.port = a->entries[i].port}.word != (union lb_port_word){.port = b->entries[i].port}.word)
			return false;
	return a->count == b->count;
}

/* Earlier releases cannot adopt shared rows, so only the lists of ranges are shared. before may be NULL. */
static bool may_share(const struct tables_list *list, const struct tables_list *before)
{
	for (uint32_t i = 0; before && i < list->count; i++)
		if (!list->entries[i].port.target_port_be)
			return list_equals(list, before);
	return false;
}

static int list_take_rows(struct tables *t, struct tables_list *list, const struct tables_list *before)
{
	uint32_t first;

	if (!needs_rows(list))
		return 0;
	list->is_shared = may_share(list, before);
	first = list->is_shared                   ? before->first
		: list->count <= LB_FRONTENDS_MAX ? tables_take(t, LB_PART_ACCESS, rows_for(list->count))
						  : EXTENT_NONE;
	if (first == EXTENT_NONE)
		return -EMLINK;
	list->first = first;
	t->list_refs[first / LB_ACCESS_UNIT]++;
	return 0;
}

static void list_publish(struct tables *t, struct tables_list *list, uint32_t ring)
{
	struct lb_access *rows = &t->l->access[list->first];
	union lb_port_word next = {0};

	for (uint32_t i = 0; i < list->count; i++) {
		struct entry *entry = &list->entries[i];

		if (!entry->port.ring)
			entry->port.ring = ring;
		tables_ring_hold(t, entry->port.ring);
		next.port = entry->port;
	}
	if (needs_rows(list) && !list->is_shared) {
		rows[0] = (struct lb_access){.value = 2 * list->count};
		for (uint32_t i = 0; i < list->count; i++) {
			rows[1 + i] = (struct lb_access){.key = list->entries[i].address};
			memcpy(&rows[1 + list->count + i], &list->entries[i].port, sizeof(*rows));
		}
	}
	if (needs_rows(list)) {
		next.word = 0;
		next.list.count = (uint16_t)list->count;
		next.list.unit = list->first / LB_ACCESS_UNIT & 0xfffU;
	}
	replace_word(t, list->index, next);
	list->is_published = true;
}

/* -- a service's ports ------------------------------------------------------------------------ */

static const struct tables_addresses *addresses_of(const struct tables_service *s, uint32_t port)
{
	return s->addresses ? &s->addresses[port] : NULL;
}

static struct lb_port word_of(const struct tables_service *s, uint32_t port, uint32_t ring)
{
	return (struct lb_port){.ring = ring,
				.target_port_be = s->ports[port].target_port_be,
				.flags = (s->flags | tables_settings_port_flags(&s->balancing)) & 15U,
				.access = s->ports[port].access & 0xfffU};
}

static bool has_list(const struct tables_lists *lists, uint32_t index)
{
	return lists->listed && lists->listed[index / 64] >> index % 64 & 1;
}

/* A container may publish one port several times, with another target port at each address. A port of a range is there once. */
static int list_make(struct tables *t, const struct tables_service *s, uint32_t port, struct tables_list *list)
{
	const bool is_alone = !s->ports[port].target_port_be;
	const uint32_t index = s->ports[port].index, first = is_alone ? port : 0, end = is_alone ? port + 1 : s->port_count;
	uint32_t more = 0;

	for (uint32_t i = first; i < end; i++)
		more += s->ports[i].index == index ? tables_address_count(addresses_of(s, i)) : 0;
	if (list_read(t, index, more, list))
		return -ENOMEM;
	for (uint32_t i = first; i < end; i++) {
		const struct tables_addresses *at = addresses_of(s, i);

		for (uint32_t a = 0; s->ports[i].index == index && a < tables_address_count(at); a++)
			list_put(list, (struct entry){LB_BE32(tables_address(at, a)), word_of(s, i, 0)});
	}
	return 0;
}

int tables_frontends_prepare(struct tables *t, const struct tables_service *s, struct tables_lists *lists)
{
	int err = 0;

	for (uint32_t i = 0; !err && i < s->port_count; i++) {
		const uint32_t index = s->ports[i].index;
		struct tables_list *list;

		if ((!tables_address(addresses_of(s, i), 0) && !lb_port_is_list(word_at(t, index).word)) || has_list(lists, index))
			continue;
		if (!lists->items) {
			lists->items = calloc(s->port_count, sizeof(*lists->items));
			lists->listed = calloc(lb_tables_port_count(t->l) / 64, sizeof(*lists->listed));
		}
		if (!lists->items || !lists->listed)
			return -ENOMEM;
		lists->listed[index / 64] |= 1ULL << index % 64;
		list = &lists->items[lists->count++];
		err = list_make(t, s, i, list) ?: list_take_rows(t, list, list > lists->items ? list - 1 : NULL);
	}
	return err;
}

void tables_frontends_publish(struct tables *t, const struct tables_service *s, struct tables_lists *lists, uint32_t ring)
{
	tables_ring_hold(t, ring); /* not freed while its ports change hands */
	for (uint32_t i = 0; i < lists->count; i++)
		list_publish(t, &lists->items[i], ring);
	for (uint32_t i = 0; i < s->port_count; i++) {
		if (has_list(lists, s->ports[i].index))
			continue;
		tables_ring_hold(t, ring);
		replace_word(t, s->ports[i].index, (union lb_port_word){.port = word_of(s, i, ring)});
	}
	tables_ring_release(t, ring);
}

void tables_frontends_finish(struct tables *t, struct tables_lists *lists)
{
	for (uint32_t i = 0; i < lists->count; i++) {
		const struct tables_list *list = &lists->items[i];

		if (list->first && !list->is_published && !--t->list_refs[list->first / LB_ACCESS_UNIT])
			extent_give(&t->access, list->first, rows_for(list->count));
		free(list->entries);
	}
	free(lists->items);
	free(lists->listed);
}

/* -- unpublishing ----------------------------------------------------------------------------- */

int tables_keep_ports(struct tables *t, const uint64_t *keep)
{
	for (uint32_t i = 0; i < lb_tables_port_count(t->l); i++)
		if (!(keep[i / 64] >> (i % 64) & 1) && word_at(t, i).word)
			replace_word(t, i, (union lb_port_word){0});
	return 0;
}

static int compare_frontends(const void *a, const void *b)
{
	const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

/* before: the last list that has changed. */
static int list_keep(struct tables *t, uint32_t index, const uint64_t *keep, size_t count, struct tables_list *before)
{
	struct tables_list list;
	uint32_t kept = 0;
	int err = list_read(t, index, 0, &list);

	for (uint32_t i = 0; i < list.count; i++) {
		const uint64_t key = tables_frontend_key(index, LB_BE32(list.entries[i].address));

		if (count && bsearch(&key, keep, count, sizeof(key), compare_frontends))
			list.entries[kept++] = list.entries[i];
	}
	if (kept == list.count) {
		free(list.entries);
		return err;
	}
	list.count = kept;
	err = list_take_rows(t, &list, before);
	if (!err)
		list_publish(t, &list, 0);
	free(before->entries);
	*before = list;
	return err;
}

int tables_keep_frontends(struct tables *t, uint64_t *keep, size_t count)
{
	struct tables_list before = {0};
	int err = 0;

	if (count)
		qsort(keep, count, sizeof(*keep), compare_frontends);
	for (uint32_t i = 0; !err && i < lb_tables_port_count(t->l); i++)
		if (lb_port_is_list(word_at(t, i).word))
			err = list_keep(t, i, keep, count, &before);
	free(before.entries);
	return err;
}

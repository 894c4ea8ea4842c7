// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/write/tables.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "lbtables/mesh/lb_backend.h"
#include "lbtables/packet/lb_verdict.h"
#include "lbtables/write/flows.h"
#include "lbtables/write/tables_internal.h"

enum {
	SLOT_UNIT = 32,     /* a cache line */
	RETIRED_MAX = 1024, /* a grace period for so many */
};

void tables_reclaim(struct tables *t)
{
	t->grace(t->context);
	for (uint32_t i = 0; i < t->retired_count; i++)
		extent_give(t->retired[i].extent, t->retired[i].first, t->retired[i].count);
	t->retired_count = 0;
	t->index_dirty = false;
}

void tables_retire(struct tables *t, struct extent *extent, uint32_t first, uint32_t count)
{
	if (t->retired_count == RETIRED_MAX)
		tables_reclaim(t);
	t->retired[t->retired_count++] = (struct retired){extent, first, count};
}

/* Units that wait for a grace period. */
static uint32_t units_retired(const struct tables *t, const struct extent *e)
{
	uint32_t units = 0;

	for (uint32_t i = 0; i < t->retired_count; i++)
		if (t->retired[i].extent == e)
			units += (t->retired[i].count + e->unit - 1) / e->unit;
	return units;
}

uint32_t tables_take(struct tables *t, enum lb_part part, uint32_t count)
{
	struct extent *e = part == LB_PART_RINGS   ? &t->rings
			   : part == LB_PART_SLOTS ? &t->slots
			   : part == LB_PART_ACCESS ? &t->access
						    : &t->backends;
	uint32_t top = e->top, first = extent_take(e, count);

	/* A large table rather waits than grows, if a quarter of it only waits to be free. */
	if (first != EXTENT_NONE && e->top > top && top > e->units / 16 &&
	    units_retired(t, e) > top / 4) {
		extent_give(e, first, count);
		e->top = top;
		first = EXTENT_NONE;
	}
	if (first == EXTENT_NONE && t->retired_count) {
		tables_reclaim(t);
		first = extent_take(e, count);
	}
	if (first != EXTENT_NONE && tables_reach(t, part, first + count)) {
		extent_give(e, first, count);
		first = EXTENT_NONE;
	}
	if (first == EXTENT_NONE)
		t->shortage |= 1U << part;
	return first;
}

uint32_t tables_shortage(struct tables *t)
{
	const uint32_t parts = t->shortage;

	t->shortage = 0;
	return parts;
}

uint32_t tables_last_task(const struct tables *t)
{
	return t->task_last;
}

uint32_t tables_last_via(const struct tables *t)
{
	return t->via_last;
}

static int alloc_parts(struct tables *t)
{
	if (extent_init(&t->rings, t->l->ring_count, 1) ||
	    extent_init(&t->slots, t->l->slot_count, SLOT_UNIT) ||
	    extent_init(&t->backends, t->l->backend_count, TABLES_BACKEND_UNIT) ||
	    extent_init(&t->access, LB_ACCESS_ROWS, LB_ACCESS_UNIT))
		return -ENOMEM;
	t->ring_refs = calloc(t->l->ring_count, sizeof(*t->ring_refs));
	t->region_refs = calloc(t->l->backend_count, sizeof(*t->region_refs));
	t->access_rows = calloc(LB_ACCESS_ROWS / LB_ACCESS_UNIT, sizeof(*t->access_rows));
	t->list_refs = calloc(LB_ACCESS_ROWS / LB_ACCESS_UNIT, sizeof(*t->list_refs));
	t->retired = calloc(RETIRED_MAX, sizeof(*t->retired));
	return t->ring_refs && t->region_refs && t->access_rows && t->list_refs && t->retired ? 0 : -ENOMEM;
}

/* 0: never configured. Masks of another size would lead past the tables' end; of the flows' a part may be in use. */
static bool masks_fit(const struct lb_tables *l)
{
	FLOW_TABLES_FOR_EACH(l, table)
		if ((*table.mask & (*table.mask + 1)) || *table.mask >= table.capacity)
			return false;
	return !l->config->index_mask || l->config->index_mask == l->index_buckets - 1;
}

int tables_open(struct lb_tables *l, void (*grace)(void *context), void *context,
		struct tables **out)
{
	struct tables *t = calloc(1, sizeof(*t));
	int err;

	if (!t)
		return -ENOMEM;
	t->l = l;
	t->grace = grace;
	t->context = context;
	err = alloc_parts(t);
	for (int part = 0; !err && part < LB_PART_FLOWS; part++)
		err = tables_reach(t, (enum lb_part)part, 1); /* entry 0: none */
	if (!err && !masks_fit(l))
		err = -EUCLEAN;
	if (!err)
		err = tables_service_adopt(t);
	if (!err)
		err = tables_access_adopt(t);
	if (!err)
		err = tables_index_adopt(t);
	if (!err)
		err = tables_roster_adopt(t);
	if (err) {
		tables_close(t);
		return err;
	}
	/* What the writer before has just let go may still be looked at. */
	tables_reclaim(t);
	err = flows_recover(l, grace, context);
	if (err) {
		tables_close(t);
		return err;
	}
	/* It may have been of a release that did not know of it. */
	if (!l->config->tunnel_be)
		l->config->tunnel_be = l->config->vtep_be;
	*out = t;
	return 0;
}

void tables_close(struct tables *t)
{
	if (!t)
		return;
	extent_free(&t->rings);
	extent_free(&t->slots);
	extent_free(&t->backends);
	extent_free(&t->access);
	free(t->access_rows);
	free(t->list_refs);
	free(t->ring_refs);
	free(t->region_refs);
	free(t->retired);
	free(t->next_hops);
	free(t);
}

void tables_on_move(struct tables *t, void (*moved)(void *context, uint32_t from, uint32_t to))
{
	t->moved = moved;
}

int tables_set_config(struct tables *t, const struct lb_config *config)
{
	struct lb_config *now = t->l->config;
	struct lb_config next = *config;

	/* An unused place must not match 0.0.0.0. */
	for (int i = 0; i < LB_ADDRS_MAX; i++)
		if (!next.addrs_be[i])
			next.addrs_be[i] = next.vtep_be;
	if (!next.tunnel_be)
		next.tunnel_be = next.vtep_be;
	next.table_key = now->table_key;
	if (!next.table_key) {
		if (getrandom(&next.table_key, sizeof(next.table_key), 0) != sizeof(next.table_key))
			return -EIO;
		next.table_key |= 1;
	}
	next.flow_mask = now->flow_mask ? now->flow_mask : t->l->flow_buckets - 1;
	next.index_mask = t->l->index_buckets - 1;
	next.is_watched = now->is_watched;
	/* Word by word: no reader sees half a field, and most do not change. */
	for (size_t i = 0; i < sizeof(next) / 8; i++)
		if (((uint64_t *)now)[i] != ((uint64_t *)&next)[i])
			store64(&((uint64_t *)now)[i], ((uint64_t *)&next)[i]);
	return 0;
}
_Static_assert(sizeof(struct lb_config) % 8 == 0, "written in words");

const struct next_hop *tables_next_hop(const struct tables *t, uint32_t vtep_be)
{
	for (uint32_t i = 0; i < t->next_hop_count; i++)
		if (t->next_hops[i].vtep_be == vtep_be)
			return &t->next_hops[i];
	return NULL;
}

void tables_backend_resolve(union lb_backend *b, const struct next_hop *hop)
{
	union lb_backend next = *b;

	if (hop->known) {
		memcpy(next.t.dst, hop->dst, 6);
		memcpy(next.t.src, hop->src, 6);
		next.t.outer_type_be = LB_ETHERTYPE_IPV4_BE;
		store64(&b->word[0], next.word[0]);
		store64(&b->word[1], next.word[1]);
	} else {
		next.local.kind = LB_BACKEND_UNRESOLVED;
		next.local.outer_type_be = 0;
		store64(&b->word[1], next.word[1]);
	}
}

bool tables_backend_at(const union lb_backend *entry, const struct tables_backend *b)
{
	if (entry->t.ip[0] != 0x45) /* no template */
		return b->task && b->task == entry->local.task;
	return !b->task && lb_load32(entry->t.ip + 16) == b->vtep_be;
}

/* As lb_backend_mtu reads it. */
static uint64_t with_mtu(uint64_t word, uint16_t mtu)
{
	return (word & ~0ULL >> 16) | (uint64_t)(uint16_t)~mtu << 48;
}

void tables_backend_make(const struct tables *t, const struct tables_backend *b,
			 union lb_backend *out)
{
	const struct next_hop *hop;

	memset(out, 0, sizeof(*out));
	if (b->task) {
		out->local.task = b->task;
		out->local.kind = LB_BACKEND_LOCAL;
		memcpy(out->t.inner_dst, b->mac, 6);
		return;
	}
	lb_make_outer(out, t->l->config, b->vtep_be);
	memcpy(out->t.inner_dst, b->mac, 6);
	lb_write_mesh_mac(out->t.inner_src, LB_MAC_ENTRY, t->l->config->vtep_be);
	out->local.outer_type_be = 0;
	out->local.kind = LB_BACKEND_UNRESOLVED;
	hop = tables_next_hop(t, b->vtep_be);
	if (hop)
		out->word[4] = with_mtu(out->word[4], hop->mtu);
	if (hop && hop->known)
		tables_backend_resolve(out, hop);
}

void tables_backend_down(union lb_backend *entry)
{
	union lb_backend next = *entry;

	next.local.kind = LB_BACKEND_DOWN;
	next.local.outer_type_be = 0;
	if (lb_backend_kind(entry) != LB_BACKEND_DOWN)
		store64(&entry->word[1], next.word[1]);
}

void tables_backend_update(const struct tables *t, union lb_backend *entry,
			   const struct tables_backend *b)
{
	union lb_backend next;

	if (b->down) {
		tables_backend_down(entry);
		return;
	}
	tables_backend_make(t, b, &next);
	/* Known addresses stay until somebody says that they changed; and when they are not known
	 * any more, for a reader that is just copying them. */
	if (!b->task && lb_backend_kind(&next) == LB_BACKEND_UNRESOLVED) {
		next.word[0] = entry->word[0];
		next.word[1] = entry->word[1];
		if (lb_backend_kind(entry) != LB_BACKEND_REMOTE || tables_next_hop(t, b->vtep_be)) {
			next.local.kind = LB_BACKEND_UNRESOLVED;
			next.local.outer_type_be = 0;
		}
	}
	/* Words 2 and 3 of a local entry are the scheduler's. */
	for (int i = b->task && lb_backend_kind(entry) == LB_BACKEND_LOCAL ? 4 : 2; i < 8; i++)
		if (entry->word[i] != next.word[i])
			store64(&entry->word[i], next.word[i]);
	if (entry->word[0] != next.word[0])
		store64(&entry->word[0], next.word[0]);
	if (entry->word[1] != next.word[1])
		store64(&entry->word[1], next.word[1]);
}

/* A template, resolved or not, that leads to a VTEP. */
static bool leads_to(const union lb_backend *b, uint32_t vtep_be)
{
	uint32_t kind = lb_backend_kind(b);

	return (kind == LB_BACKEND_REMOTE || kind == LB_BACKEND_UNRESOLVED) &&
	       lb_load32(b->t.ip + 16) == vtep_be;
}

int tables_set_next_hop(struct tables *t, uint32_t vtep_be, const uint8_t *next_hop,
			const uint8_t *source)
{
	struct next_hop *hop = (struct next_hop *)tables_next_hop(t, vtep_be);
	struct next_hop next = {.vtep_be = vtep_be, .known = next_hop != NULL};
	bool fresh = !hop;

	if (!hop) {
		hop = realloc(t->next_hops, (t->next_hop_count + 1) * sizeof(*hop));
		if (!hop)
			return -ENOMEM;
		t->next_hops = hop;
		hop += t->next_hop_count++;
		*hop = (struct next_hop){.vtep_be = vtep_be, .mtu = UINT16_MAX};
	}
	next.mtu = hop->mtu;
	if (next_hop) {
		memcpy(next.dst, next_hop, 6);
		memcpy(next.src, source, 6);
	}
	if (!fresh && hop->known == next.known && !memcmp(hop->dst, next.dst, 6) &&
	    !memcmp(hop->src, next.src, 6))
		return 0; /* asked once a second, changes once a year */
	*hop = next;
	for (uint32_t i = 0; i < t->backends.top * TABLES_BACKEND_UNIT; i++)
		if (extent_has(&t->backends, i) && leads_to(&t->l->backends[i], vtep_be))
			tables_backend_resolve(&t->l->backends[i], hop);
	return 0;
}

bool tables_set_mtu(struct tables *t, uint32_t vtep_be, uint16_t mtu)
{
	struct next_hop *hop = (struct next_hop *)tables_next_hop(t, vtep_be);

	if (!hop || hop->mtu == mtu)
		return false;
	hop->mtu = mtu;
	for (uint32_t i = 0; i < t->backends.top * TABLES_BACKEND_UNIT; i++) {
		union lb_backend *b = &t->l->backends[i];

		if (extent_has(&t->backends, i) && leads_to(b, vtep_be))
			store64(&b->word[4], with_mtu(b->word[4], mtu));
	}
	return true;
}

/* Units that something refers to: not those that only wait for a grace period. */
static uint32_t units_in_use(const struct tables *t, const struct extent *e)
{
	return e->used_units - 1 - units_retired(t, e);
}

struct tables_usage tables_usage(const struct tables *t)
{
	return (struct tables_usage){
	    .ports = t->ports,
	    .rings = units_in_use(t, &t->rings),
	    .backends = units_in_use(t, &t->backends) * TABLES_BACKEND_UNIT,
	    .slots = (uint64_t)units_in_use(t, &t->slots) * SLOT_UNIT,
	    .tasks = t->tasks,
	    .vias = t->vias,
	};
}

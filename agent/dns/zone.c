/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/zone.h"

#include <arpa/nameser.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"

enum { BUCKETS_MIN = 64 };

/* An address of a name, in the chain of those that have the same hash. */
struct holder {
	struct holder *next;
	struct entry *entry;
	struct in_addr address;
};

struct entry {
	struct entry *next;
	uint32_t vni, hash;
	uint32_t count, turn; /* the address that comes first next time */
	uint32_t turn6;
	struct dp_prefix6 prefix6;
	bool is_own;
	char *name;           /* behind the holders */
	struct holder holders[];
};

struct zone {
	/* The writer's alone: all entries, as the overlay has sorted them. */
	struct entry **sorted;
	uint32_t count;

	pthread_mutex_t lock; /* what follows */
	struct entry **by_name;
	struct holder **by_address;
	uint32_t buckets; /* of either, a power of two */
	struct dp_subnet *subnets;
	uint32_t subnet_count;
};

/* -- hashes -------------------------------------------------------------------------------- */
static uint32_t mix(uint64_t value)
{
	value *= 0x9e3779b97f4a7c15;
	return (uint32_t)(value >> 32);
}

static uint32_t hash_name(uint32_t vni, const char *name)
{
	uint32_t hash = mix(vni);

	for (; *name; name++)
		hash = (hash ^ (uint8_t)*name) * 0x01000193;
	return mix(hash);
}

static uint32_t hash_address(uint32_t vni, struct in_addr address)
{
	return mix((uint64_t)vni << 32 | address.s_addr);
}

/* -- entries ------------------------------------------------------------------------------- */
static struct entry *make_entry(const struct dp_name *name)
{
	const size_t holders = name->address_count * sizeof(struct holder),
		     length = strlen(name->name) + 1;
	struct entry *entry = calloc(1, sizeof(*entry) + holders + length);

	if (!entry)
		return NULL;
	entry->vni = name->vni;
	entry->hash = hash_name(name->vni, name->name);
	entry->count = name->address_count;
	entry->is_own = name->is_own;
	entry->prefix6 = name->prefix6;
	entry->name = (char *)entry->holders + holders;
	memcpy(entry->name, name->name, length);
	for (uint32_t i = 0; i < entry->count; i++)
		entry->holders[i] = (struct holder){.entry = entry, .address = name->addresses[i]};
	return entry;
}

static void link_entry(struct zone *zone, struct entry *entry)
{
	struct entry **bucket = &zone->by_name[entry->hash & (zone->buckets - 1)];

	entry->next = *bucket;
	*bucket = entry;
	for (uint32_t i = 0; i < entry->count; i++) {
		struct holder *holder = &entry->holders[i];
		struct holder **at = &zone->by_address[hash_address(entry->vni, holder->address) &
						       (zone->buckets - 1)];

		holder->next = *at;
		*at = holder;
	}
}

static void unlink_entry(struct zone *zone, struct entry *entry)
{
	struct entry **at = &zone->by_name[entry->hash & (zone->buckets - 1)];

	while (*at != entry)
		at = &(*at)->next;
	*at = entry->next;
	for (uint32_t i = 0; i < entry->count; i++) {
		struct holder *holder = &entry->holders[i];
		struct holder **h = &zone->by_address[hash_address(entry->vni, holder->address) &
						      (zone->buckets - 1)];

		while (*h != holder)
			h = &(*h)->next;
		*h = holder->next;
	}
}

/* -- changes ------------------------------------------------------------------------------- */
struct zone *zone_open(void)
{
	struct zone *zone = calloc(1, sizeof(*zone));

	if (!zone)
		return NULL;
	pthread_mutex_init(&zone->lock, NULL);
	zone->buckets = BUCKETS_MIN;
	zone->by_name = calloc(zone->buckets, sizeof(struct entry *));
	zone->by_address = calloc(zone->buckets, sizeof(struct holder *));
	if (zone->by_name && zone->by_address)
		return zone;
	zone_close(zone);
	return NULL;
}

void zone_close(struct zone *zone)
{
	if (!zone)
		return;
	for (uint32_t i = 0; i < zone->count; i++)
		free(zone->sorted[i]);
	free(zone->sorted);
	free(zone->by_name);
	free(zone->by_address);
	free(zone->subnets);
	pthread_mutex_destroy(&zone->lock);
	free(zone);
}

static int compare(const struct entry *entry, const struct dp_name *name)
{
	if (entry->vni != name->vni)
		return entry->vni < name->vni ? -1 : 1;
	return strcmp(entry->name, name->name);
}

static bool is_same(const struct entry *entry, const struct dp_name *name)
{
	if (entry->count != name->address_count || entry->is_own != name->is_own ||
	    memcmp(&entry->prefix6, &name->prefix6, sizeof(name->prefix6)) != 0)
		return false;
	for (uint32_t i = 0; i < entry->count; i++)
		if (entry->holders[i].address.s_addr != name->addresses[i].s_addr)
			return false;
	return true;
}

/* What there is to be, and how it differs from what there is. */
struct change {
	struct entry **sorted, **added, **removed;
	struct dp_subnet *subnets;
	uint32_t count, added_count, removed_count, subnet_count;
	struct entry **by_name; /* larger tables, if these are wanted */
	struct holder **by_address;
	uint32_t buckets;
};

static int compare_names(struct zone *zone, const struct dp_overlay *overlay, struct change *change)
{
	uint32_t old = 0;

	for (uint32_t i = 0; i < overlay->name_count; i++) {
		const struct dp_name *name = &overlay->names[i];
		int order = 1;

		while (old < zone->count && (order = compare(zone->sorted[old], name)) < 0)
			change->removed[change->removed_count++] = zone->sorted[old++];
		if (old < zone->count && !order && is_same(zone->sorted[old], name)) {
			change->sorted[change->count++] = zone->sorted[old++];
			continue;
		}
		if (old < zone->count && !order)
			change->removed[change->removed_count++] = zone->sorted[old++];
		change->added[change->added_count] = make_entry(name);
		if (!change->added[change->added_count])
			return -ENOMEM;
		change->sorted[change->count++] = change->added[change->added_count++];
	}
	while (old < zone->count)
		change->removed[change->removed_count++] = zone->sorted[old++];
	return 0;
}

static int order_subnets(const void *a, const void *b)
{
	const struct dp_subnet *left = a, *right = b;

	if (left->vni != right->vni)
		return left->vni < right->vni ? -1 : 1;
	if (left->first.s_addr != right->first.s_addr)
		return left->first.s_addr < right->first.s_addr ? -1 : 1;
	return (int)left->prefix - (int)right->prefix;
}

/* Tasks have them in common. */
static int collect_subnets(const struct dp_overlay *overlay, struct change *change)
{
	uint32_t all = 0, kept = 0;

	for (uint32_t i = 0; i < overlay->space_count; i++)
		all += overlay->spaces[i].subnet_count;
	change->subnets = calloc(all + 1, sizeof(*change->subnets));
	if (!change->subnets)
		return -ENOMEM;
	all = 0;
	for (uint32_t i = 0; i < overlay->space_count; i++)
		for (uint32_t s = 0; s < overlay->spaces[i].subnet_count; s++)
			change->subnets[all++] = overlay->spaces[i].subnets[s];
	qsort(change->subnets, all, sizeof(*change->subnets), order_subnets);
	for (uint32_t i = 0; i < all; i++)
		if (!kept || order_subnets(&change->subnets[kept - 1], &change->subnets[i]))
			change->subnets[kept++] = change->subnets[i];
	change->subnet_count = kept;
	return 0;
}

static int make_tables(const struct zone *zone, uint32_t count, struct change *change)
{
	change->buckets = zone->buckets;
	if (count <= zone->buckets)
		return 0;
	while (change->buckets < count)
		change->buckets *= 2;
	change->by_name = calloc(change->buckets, sizeof(struct entry *));
	change->by_address = calloc(change->buckets, sizeof(struct holder *));
	return change->by_name && change->by_address ? 0 : -ENOMEM;
}

static void swap(void *a, void *b)
{
	void **left = a, **right = b, *kept = *left;

	*left = *right;
	*right = kept;
}

/* After it, *change has what is to be freed. */
static void take_over(struct zone *zone, struct change *change)
{
	pthread_mutex_lock(&zone->lock);
	for (uint32_t i = 0; i < change->removed_count; i++)
		unlink_entry(zone, change->removed[i]);
	if (change->by_name) {
		swap(&zone->by_name, &change->by_name);
		swap(&zone->by_address, &change->by_address);
		zone->buckets = change->buckets;
		for (uint32_t i = 0; i < change->count; i++)
			link_entry(zone, change->sorted[i]);
	} else {
		for (uint32_t i = 0; i < change->added_count; i++)
			link_entry(zone, change->added[i]);
	}
	swap(&zone->subnets, &change->subnets);
	zone->subnet_count = change->subnet_count;
	pthread_mutex_unlock(&zone->lock);
	swap(&zone->sorted, &change->sorted);
	zone->count = change->count;
}

static struct entry *find(const struct zone *zone, uint32_t vni, const char *name)
{
	const uint32_t hash = hash_name(vni, name);
	struct entry *entry = zone->by_name[hash & (zone->buckets - 1)];

	while (entry &&
	       (entry->hash != hash || entry->vni != vni || strcmp(entry->name, name) != 0))
		entry = entry->next;
	return entry;
}

/* Entries are in the overlay's order, and so are the new ones among them. */
static void tell(const struct zone *zone, const struct dp_overlay *overlay,
		 const struct change *change, const struct zone_hooks *hooks)
{
	uint32_t next = 0;

	for (uint32_t i = 0; i < zone->count && next < change->added_count; i++)
		if (zone->sorted[i] == change->added[next]) {
			hooks->set(hooks->context, &overlay->names[i]);
			next++;
		}
	for (uint32_t i = 0; i < change->removed_count; i++) {
		const struct entry *entry = change->removed[i];

		if (!find(zone, entry->vni, entry->name))
			hooks->removed(hooks->context, entry->vni, entry->name);
	}
}

static void free_entries(struct entry *const *entries, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		free(entries[i]);
}

int zone_set(struct zone *zone, const struct dp_overlay *overlay, const struct zone_hooks *hooks)
{
	struct change change = {
	    .sorted = calloc(overlay->name_count + 1, sizeof(struct entry *)),
	    .added = calloc(overlay->name_count + 1, sizeof(struct entry *)),
	    .removed = calloc(zone->count + 1, sizeof(struct entry *)),
	};
	int err = change.sorted && change.added && change.removed ? 0 : -ENOMEM;

	err = err ? err : compare_names(zone, overlay, &change);
	err = err ? err : collect_subnets(overlay, &change);
	err = err ? err : make_tables(zone, change.count, &change);
	if (!err) {
		take_over(zone, &change);
		if (hooks)
			tell(zone, overlay, &change, hooks);
		free_entries(change.removed, change.removed_count);
	} else {
		free_entries(change.added, change.added_count);
	}
	free(change.sorted);
	free(change.added);
	free(change.removed);
	free(change.subnets);
	free(change.by_name);
	free(change.by_address);
	return err;
}

bool zone_has(const struct zone *zone, uint32_t vni, const char *name)
{
	return find(zone, vni, name);
}

/* -- look-ups ------------------------------------------------------------------------------ */
int zone_find6(struct zone *zone, const struct zone_networks *networks, const char *name,
	       struct in_addr *out, uint32_t room, struct dp_prefix6 *prefix6)
{
	struct entry *entry = NULL;
	int count = -1;

	pthread_mutex_lock(&zone->lock);
	for (uint32_t i = 0; i < networks->count && !entry; i++)
		entry = find(zone, networks->vnis[i], name);
	if (entry) {
		uint32_t *turn = prefix6 ? &entry->turn6 : &entry->turn;

		for (uint32_t i = 0; i < entry->count && i < room; i++)
			out[i] = entry->holders[(*turn + i) % entry->count].address;
		if (room && entry->count)
			*turn = (*turn + 1) % entry->count;
		if (prefix6)
			*prefix6 = entry->prefix6;
		count = (int)entry->count;
	}
	pthread_mutex_unlock(&zone->lock);
	return count;
}

int zone_find(struct zone *zone, const struct zone_networks *networks, const char *name, struct in_addr *out, uint32_t room)
{
	return zone_find6(zone, networks, name, out, room, NULL);
}

static bool has_prefix(const struct entry *entry, const uint8_t *bytes)
{
	return entry->prefix6.length && !memcmp(entry->prefix6.bytes, bytes, sizeof(entry->prefix6.bytes));
}

static bool is_better(const struct entry *entry, const struct entry *than)
{
	const size_t length = strlen(entry->name), other = than ? strlen(than->name) : 0;

	if (!than || (entry->count == 1) != (than->count == 1))
		return !than || entry->count == 1;
	if (entry->is_own != than->is_own)
		return entry->is_own;
	return length != other ? length > other : strcmp(entry->name, than->name) < 0;
}

/* prefix6: the bytes before the address; NULL: it is an IPv4 one. */
static bool find_name(struct zone *zone, const struct zone_networks *networks, const uint8_t *prefix6,
		      struct in_addr address, char *name)
{
	const struct entry *best = NULL;

	pthread_mutex_lock(&zone->lock);
	for (uint32_t i = 0; i < networks->count && !best; i++) {
		const uint32_t vni = networks->vnis[i], hash = hash_address(vni, address);

		for (const struct holder *h = zone->by_address[hash & (zone->buckets - 1)]; h;
		     h = h->next)
			if (h->address.s_addr == address.s_addr && h->entry->vni == vni &&
			    (!prefix6 || has_prefix(h->entry, prefix6)) && is_better(h->entry, best))
				best = h->entry;
	}
	if (best)
		snprintf(name, NS_MAXDNAME, "%s", best->name);
	pthread_mutex_unlock(&zone->lock);
	return best;
}

bool zone_find_address(struct zone *zone, const struct zone_networks *networks, struct in_addr address, char *name)
{
	return find_name(zone, networks, NULL, address, name);
}

bool zone_find_address6(struct zone *zone, const struct zone_networks *networks, const struct in6_addr *address, char *name)
{
	return find_name(zone, networks, address->s6_addr, (struct in_addr){address->s6_addr32[3]}, name);
}

static bool has(const struct dp_subnet *subnet, struct in_addr address)
{
	const uint32_t mask = subnet->prefix ? htonl(~0U << (32 - subnet->prefix)) : 0;

	return !((subnet->first.s_addr ^ address.s_addr) & mask);
}

bool zone_has_subnet(struct zone *zone, const struct zone_networks *networks,
		     struct in_addr address)
{
	bool found = false;

	pthread_mutex_lock(&zone->lock);
	for (uint32_t i = 0; i < zone->subnet_count && !found; i++)
		for (uint32_t n = 0; n < networks->count && !found; n++)
			found = networks->vnis[n] == zone->subnets[i].vni &&
				has(&zone->subnets[i], address);
	pthread_mutex_unlock(&zone->lock);
	return found;
}

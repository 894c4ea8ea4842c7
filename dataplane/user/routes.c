// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/user/routes.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "lbtables/packet/lb_hash.h"

enum { SLOTS_MIN = 16, LENGTH_WORDS = ROUTE_BITS / 64 + 1 };

/* A slot keeps its prefix for the life of the table, so a removed route leaves a tombstone. */
struct slot {
	struct lb_addr6 address;
	uint64_t route;
	uint32_t tag; /* of the length and family; stored last. 0: the slot is free */
};

struct route_table {
	uint64_t secret[2];
	uint64_t lengths[2][LENGTH_WORDS]; /* by family: a bit for each length that a slot has */
	uint32_t mask, used;
	struct slot slots[];
};

static uint64_t first_bits(uint64_t half, uint32_t bits)
{
	return bits >= 64 ? half : half & __builtin_bswap64(~(~0ULL >> bits));
}

static struct lb_addr6 masked(struct lb_addr6 address, uint32_t length)
{
	return (struct lb_addr6){{first_bits(address.half[0], length), length > 64 ? first_bits(address.half[1], length - 64) : 0}};
}

static uint32_t tag_of(uint32_t length, bool ipv6)
{
	return (length + 1) * 2 + ipv6;
}

/* The prefix's slot, or NULL. *vacant becomes the free slot that ends the probe. */
static struct slot *probe(struct route_table *t, struct lb_addr6 address, uint32_t tag, struct slot **vacant)
{
	for (uint64_t at = lb_flow_hash_words(t->secret, address.half[0] + tag, address.half[1]);; at++) {
		struct slot *slot = &t->slots[at & t->mask];
		const uint32_t found = __atomic_load_n(&slot->tag, __ATOMIC_ACQUIRE);

		*vacant = slot;
		if (!found)
			return NULL;
		if (found == tag && slot->address.half[0] == address.half[0] && slot->address.half[1] == address.half[1])
			return slot;
	}
}

uint64_t routes_find(const struct routes *routes, const struct route_key *destination)
{
	struct route_table *t = __atomic_load_n(&routes->table, __ATOMIC_ACQUIRE);

	for (uint32_t word = LENGTH_WORDS; t && word--;) {
		uint64_t lengths = __atomic_load_n(&t->lengths[destination->ipv6][word], __ATOMIC_RELAXED);

		while (lengths) {
			const uint32_t bit = 63U - (uint32_t)__builtin_clzll(lengths), length = word * 64 + bit;
			struct slot *vacant,
			    *slot = probe(t, masked(destination->address, length), tag_of(length, destination->ipv6), &vacant);
			const uint64_t route = slot ? __atomic_load_n(&slot->route, __ATOMIC_RELAXED) : 0;

			if (route)
				return route;
			lengths &= ~(1ULL << bit);
		}
	}
	return 0;
}

static void add(struct route_table *t, const struct slot *new)
{
	const uint32_t length = new->tag / 2 - 1;
	struct slot *slot;

	probe(t, new->address, new->tag, &slot);
	slot->address = new->address;
	slot->route = new->route;
	__atomic_store_n(&slot->tag, new->tag, __ATOMIC_RELEASE);
	__atomic_fetch_or(&t->lengths[new->tag % 2][length / 64], 1ULL << (length % 64), __ATOMIC_RELEASE);
	t->used++;
}

/* A copy without tombstones that is at most a quarter full. old may be NULL. */
static struct route_table *rebuilt(const struct route_table *old)
{
	uint32_t live = 0, count = SLOTS_MIN;
	struct route_table *t;

	for (uint32_t i = 0; old && i <= old->mask; i++)
		live += old->slots[i].route != 0;
	while (count / 4 < live)
		count *= 2;
	t = calloc(1, sizeof(*t) + count * sizeof(t->slots[0]));
	if (!t || getrandom(t->secret, sizeof(t->secret), 0) != sizeof(t->secret)) {
		free(t);
		return NULL;
	}
	t->mask = count - 1;
	for (uint32_t i = 0; old && i <= old->mask; i++)
		if (old->slots[i].route)
			add(t, &old->slots[i]);
	return t;
}

int routes_set(struct routes *routes, const struct route_key *prefix, uint64_t route, void (*grace)(void *context), void *context)
{
	const struct slot new = {masked(prefix->address, prefix->length), route, tag_of(prefix->length, prefix->ipv6)};
	struct route_table *old = routes->table;
	struct slot *vacant, *slot = old ? probe(old, new.address, new.tag, &vacant) : NULL;

	if (!route && (!slot || !slot->route))
		return -ENOENT;
	if (slot) {
		__atomic_store_n(&slot->route, route, __ATOMIC_RELAXED);
		return 0;
	}
	if (!old || old->used > old->mask / 2) {
		struct route_table *t = rebuilt(old);

		if (!t)
			return -ENOMEM;
		__atomic_store_n(&routes->table, t, __ATOMIC_RELEASE);
		grace(context);
		free(old);
	}
	add(routes->table, &new);
	return 0;
}

bool route_covers(const struct route_key *prefix, const struct route_key *address)
{
	const struct lb_addr6 a = masked(prefix->address, prefix->length), b = masked(address->address, prefix->length);

	return prefix->ipv6 == address->ipv6 && a.half[0] == b.half[0] && a.half[1] == b.half[1];
}

void routes_free(struct routes *routes)
{
	free(routes->table);
	routes->table = NULL;
}

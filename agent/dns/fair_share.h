/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_FAIR_SHARE_H
#define FL_AGENT_DNS_FAIR_SHARE_H
/*
 * Accounts for a resource that tasks share: pending queries, TCP connections, bytes of the cache.
 * When the pool is full, its user evicts the oldest item of the holder that uses most. One task
 * may thus fill an idle pool, but cannot keep another from an equal share. Pure; allocates nothing.
 */
#include "control/base/list.h"

struct fair_pool {
	struct list holders; /* only those with items */
	size_t used;
};

struct fair_holder {
	struct fair_pool *pool;
	struct list entry;
	struct list items; /* the oldest first */
	size_t used;
};

struct fair_item {
	struct fair_holder *holder;
	struct list entry;
	size_t size;
};

void fair_pool_init(struct fair_pool *pool);
void fair_holder_init(struct fair_holder *holder, struct fair_pool *pool);

/* size: at least 1. */
void fair_add(struct fair_holder *holder, struct fair_item *item, size_t size);
void fair_remove(struct fair_item *item);
/* Makes the item its holder's newest. */
void fair_touch(struct fair_item *item);

/* NULL: the holder has no item. */
struct fair_item *fair_oldest(const struct fair_holder *holder);
/* The holder that uses most; NULL: the pool is empty. Takes a step for each holder with items. */
struct fair_holder *fair_largest(const struct fair_pool *pool);
#endif

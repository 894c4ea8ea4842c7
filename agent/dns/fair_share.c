/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/fair_share.h"

#include <assert.h>

void fair_pool_init(struct fair_pool *pool)
{
	list_init(&pool->holders);
	pool->used = 0;
}

void fair_holder_init(struct fair_holder *holder, struct fair_pool *pool)
{
	*holder = (struct fair_holder){.pool = pool};
	list_init(&holder->entry);
	list_init(&holder->items);
}

void fair_add(struct fair_holder *holder, struct fair_item *item, size_t size)
{
	assert(size > 0);
	*item = (struct fair_item){.holder = holder, .size = size};
	if (!holder->used)
		list_append(&holder->pool->holders, &holder->entry);
	list_append(&holder->items, &item->entry);
	holder->used += size;
	holder->pool->used += size;
}

void fair_remove(struct fair_item *item)
{
	struct fair_holder *holder = item->holder;

	list_remove(&item->entry);
	holder->used -= item->size;
	holder->pool->used -= item->size;
	if (!holder->used)
		list_remove(&holder->entry);
}

void fair_touch(struct fair_item *item)
{
	list_remove(&item->entry);
	list_append(&item->holder->items, &item->entry);
}

struct fair_item *fair_oldest(const struct fair_holder *holder)
{
	return holder->used ? LIST_ENTRY(holder->items.next, struct fair_item, entry) : NULL;
}

struct fair_holder *fair_largest(const struct fair_pool *pool)
{
	struct fair_holder *largest = NULL;

	for (struct list *at = pool->holders.next; at != &pool->holders; at = at->next) {
		struct fair_holder *holder = LIST_ENTRY(at, struct fair_holder, entry);

		if (!largest || holder->used > largest->used)
			largest = holder;
	}
	return largest;
}

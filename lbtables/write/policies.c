// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/write/policies.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { DIRECTION_BITS = 32 };

_Static_assert(sizeof(struct policy) ==
		   sizeof(int64_t) + sizeof(struct lb_policy_key6) + sizeof(struct lb_selector) + sizeof(uint32_t),
	       "compared as bytes");

int policies_add(struct policies *all, const struct policy *policy)
{
	if (all->count == LB_POLICIES_MAX)
		return -E2BIG;
	if (all->count == all->room) {
		const uint32_t room = all->room ? all->room * 2 : 16;
		struct policy *at = reallocarray(all->at, room, sizeof(*at));

		if (!at)
			return -ENOMEM;
		all->at = at;
		all->room = room;
	}
	all->at[all->count++] = *policy;
	return 0;
}

static int compare(const void *a, const void *b)
{
	const struct policy *x = a, *y = b;

	if (x->priority != y->priority)
		return x->priority < y->priority ? -1 : 1;
	if (x->selector.covers != y->selector.covers)
		return x->selector.covers ? -1 : 1;
	return memcmp(x, y, sizeof(*x));
}

void policies_sort(struct policies *all)
{
	uint32_t kept = 0;

	if (!all->count)
		return;
	qsort(all->at, all->count, sizeof(*all->at), compare);
	for (uint32_t i = 0; i < all->count; i++)
		if (!kept || compare(&all->at[kept - 1], &all->at[i]))
			all->at[kept++] = all->at[i];
	all->count = kept;
}

void policies_free(struct policies *all)
{
	free(all->at);
	*all = (struct policies){0};
}

uint32_t policies_mask_be(uint32_t prefix_bits)
{
	return lb_policy_mask_be(prefix_bits, 0);
}

struct lb_policy_key6 policies_key6(enum lb_direction direction, const uint32_t remote_be[4], uint32_t prefix_bits)
{
	struct lb_policy_key6 key = {.bits = DIRECTION_BITS + (prefix_bits > 128 ? 128 : prefix_bits), .direction = direction};

	for (uint32_t i = 0; i < 4; i++)
		key.remote_be[i] = remote_be[i] & lb_policy_mask_be(prefix_bits, i);
	return key;
}

struct lb_policy_key6 policies_key(enum lb_direction direction, uint32_t remote_be, uint32_t prefix_bits)
{
	return policies_key6(direction, (const uint32_t[4]){remote_be}, prefix_bits > 32 ? 32 : prefix_bits);
}

static bool contains(const struct lb_policy_key6 *outer, const struct lb_policy_key6 *inner)
{
	bool same = outer->direction == inner->direction && outer->bits <= inner->bits;

	for (uint32_t i = 0; same && i < 4; i++)
		same = (inner->remote_be[i] & lb_policy_mask_be(outer->bits - DIRECTION_BITS, i)) == outer->remote_be[i];
	return same;
}

void policies_list(const struct policies *all, const struct lb_policy_key6 *key, struct lb_policy_list *out)
{
	*out = (struct lb_policy_list){0};
	for (uint32_t i = 0; i < all->count; i++) {
		if (!contains(&all->at[i].key, key))
			continue;
		if (out->count == LB_POLICY_LIST_MAX) {
			out->at[LB_POLICY_LIST_MAX - 1] = (struct lb_selector){.covers = 1};
			return;
		}
		out->at[out->count++] = all->at[i].selector;
	}
}

bool policies_cover(const struct policies *all, const struct lb_policy_flow *flow)
{
	const struct lb_policy_key6 key = policies_key((enum lb_direction)flow->direction, flow->remote_be, 32);
	struct lb_policy_list list;

	policies_list(all, &key, &list);
	return lb_policy_covers(&list, flow);
}

// SPDX-License-Identifier: BSD-2-Clause
/*
 * Replies return through the node that took the client's last packet in. A client that only listens sends
 * none when that node dies or loses the address, so the writer moves its flow to a node that has the address.
 * The client's next packet corrects the choice. If no node has the address, a UDP flow ends, because the task's own
 * datagrams would keep it alive for ever. They then leave from the task's node.
 */
#include <errno.h>
#include <stdlib.h>

#include "lbtables/mesh/lb_flow_entry.h"
#include "lbtables/packet/lb_bytes.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/write/flows.h"
#include "lbtables/write/tables_internal.h"

enum { VIA_SHIFT = 48 }; /* in a flow's value */

struct tables_detours {
	const uint16_t *to; /* by via: the one that replaces it, or 0. Itself: it is given up, and none does */
	uint32_t via_last;
};

/* flags: those of a node that does not count. */
static bool exists_without(const struct tables *t, uint32_t id, uint8_t flags)
{
	const struct lb_via *via = &t->l->vias[id];
	const struct lb_roster_node *node = tables_node(t, via->vtep_be);

	return node && (node->flags & flags) != flags &&
	       tables_index_get(t, (uint64_t)via->vtep_be << 32 | via->addr_be, LB_INDEX_VIA) == id;
}

static bool returns_replies(const struct tables *t, uint32_t id)
{
	return exists_without(t, id, LB_NODE_LOST);
}

/* A node that is only silent may return. */
static bool is_given_up(const struct tables *t, uint32_t id)
{
	return t->l->vias[id].vtep_be != t->l->config->vtep_be && !exists_without(t, id, LB_NODE_LOST | LB_NODE_DOWN);
}

static bool is_down(const struct tables *t, uint32_t id)
{
	return tables_node(t, t->l->vias[id].vtep_be)->flags & LB_NODE_DOWN;
}

/* A via that returns replies, as | address | down | another node | id |: in ascending order this node comes
 * first among an address's holders, because its replies take no hop. A node that is marked down comes last. */
static uint64_t holder_of(const struct tables *t, uint32_t id)
{
	const struct lb_via *via = &t->l->vias[id];

	return (uint64_t)via->addr_be << 32 | (uint64_t)is_down(t, id) << 17 |
	       (uint64_t)(via->vtep_be != t->l->config->vtep_be) << 16 | id;
}

static int compare_holders(const void *a, const void *b)
{
	const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

/* The id of the first holder of an address; 0: there is none. */
static uint16_t first_holder(const uint64_t *holders, uint32_t count, uint32_t addr_be)
{
	uint32_t low = 0, high = count;

	while (low < high) {
		const uint32_t middle = (low + high) / 2;

		if (holders[middle] >> 32 < addr_be)
			low = middle + 1;
		else
			high = middle;
	}
	return low < count && holders[low] >> 32 == addr_be ? (uint16_t)holders[low] : 0;
}

/* Sets detour[id] to the via that replaces it, or leaves it 0. Returns a digest of all, 0 for none. */
static uint64_t plan(const struct tables *t, uint64_t *holders, uint16_t *detour)
{
	static const uint64_t no_key[2];
	uint64_t digest = 0;
	uint32_t count = 0;

	for (uint32_t id = 1; id <= t->via_last; id++) {
		detour[id] = !returns_replies(t, id);
		if (!detour[id])
			holders[count++] = holder_of(t, id);
	}
	qsort(holders, count, sizeof(*holders), compare_holders);
	for (uint32_t id = 1; id <= t->via_last; id++) {
		/* In the digest: clients can bring flows back to a down node, until it dies. */
		const uint64_t dead = detour[id];

		if (dead || is_down(t, id))
			detour[id] = first_holder(holders, count, t->l->vias[id].addr_be);
		if (detour[id] == id)
			detour[id] = 0;
		if (dead && !detour[id] && is_given_up(t, id))
			detour[id] = (uint16_t)id;
		if (detour[id])
			digest = lb_flow_hash_words(no_key, digest, dead << 32 | id << 16 | detour[id]);
	}
	return digest;
}

uint64_t tables_detoured(const struct tables_detours *detours, uint64_t value)
{
	const uint64_t via = value >> VIA_SHIFT;

	if (via > detours->via_last || !detours->to[via])
		return value;
	return (uint64_t)detours->to[via] << VIA_SHIFT | (value & ((1ULL << VIA_SHIFT) - 1));
}

static void move_flow(struct lb_flow *flow, const struct tables_detours *detours)
{
	const uint64_t key = lb_read_once(&flow->key);
	uint64_t old = lb_read_once(&flow->value), moved;
	const uint64_t via = old >> VIA_SHIFT;

	if (lb_flow_is_udp(key) && via && via <= detours->via_last && detours->to[via] == via)
		__sync_bool_compare_and_swap(&flow->key, key, 0);
	/* Again if a packet has changed the flow meanwhile. */
	while ((moved = tables_detoured(detours, old)) != old)
		if (__atomic_compare_exchange_n(&flow->value, &old, moved, false, __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE))
			break;
}

/* The spill table comes before and after the buckets, because packets move flows both ways meanwhile. */
static void move_flows(const struct tables *t, const struct tables_detours *detours)
{
	if (t->detour_spilled)
		t->detour_spilled(t->context, detours);
	FLOW_TABLES_FOR_EACH (t->l, table)
		for (uint32_t b = 0; b <= *table.mask; b++)
			for (int i = 0; i < LB_WAYS; i++)
				move_flow(&flow_table_bucket(&table, b)->way[i], detours);
	if (t->detour_spilled)
		t->detour_spilled(t->context, detours);
}

void tables_on_detour(struct tables *t, void (*detour_spilled)(void *context, const struct tables_detours *))
{
	t->detour_spilled = detour_spilled;
}

int tables_detour(struct tables *t)
{
	uint64_t *holders = calloc(t->via_last + 1, sizeof(*holders));
	uint16_t *detour = calloc(t->via_last + 1, sizeof(*detour));
	int err = holders && detour ? 0 : -ENOMEM;
	const uint64_t digest = err ? 0 : plan(t, holders, detour);

	if (digest && digest != t->detours) {
		FLOW_TABLES_FOR_EACH (t->l, table)
			err = err ? err : flow_table_reach(&table, *table.mask + 1);
		if (!err)
			move_flows(t, &(struct tables_detours){detour, t->via_last});
	}
	if (!err)
		t->detours = digest;
	free(holders);
	free(detour);
	return err;
}

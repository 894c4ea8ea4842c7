// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/flows.h"

#include <errno.h>

#include "lbtables/lb_host.h"

enum { FLOWS_MOVE = LB_CONFIG_FLOWS_GROW | LB_CONFIG_FLOWS_SHRINK };

static struct lb_flow_bucket *place_of(const struct lb_tables *l, uint64_t key)
{
	return &l->flows[lb_table_hash(l->config->table_key, key) & l->config->flow_mask];
}

enum worth { NOTHING, ENDED, LIVE, ESTABLISHED };

/* How much is lost with a flow. */
static int worth(uint64_t key, uint64_t value)
{
	if (!key)
		return NOTHING;
	if (lb_flow_is_udp(key))
		return LIVE;
	if (!lb_flow_is_open(value))
		return ENDED;
	return value & LB_FLOW_ESTABLISHED ? ESTABLISHED : LIVE;
}

static bool holds(struct lb_flow_bucket *bucket, uint64_t key, uint64_t value)
{
	for (int i = 0; i < LB_WAYS; i++) {
		const uint64_t other = lb_flow_peek(&bucket->way[i], key);

		if (other && lb_flow_port(other) == lb_flow_port(value))
			return true;
	}
	return false;
}

/* As lb_flow_insert does it; programs do so at the same time. */
static void put(struct lb_flow_bucket *bucket, uint64_t key, uint64_t value)
{
	for (int least = 0; least < worth(key, value); least++)
		for (int i = 0; i < LB_WAYS; i++) {
			struct lb_flow *way = &bucket->way[i];
			uint64_t old = lb_read_once(&way->key);

			if (old == LB_FLOW_BUSY || worth(old, lb_read_once(&way->value)) != least ||
			    __sync_val_compare_and_swap(&way->key, old, LB_FLOW_BUSY) != old)
				continue;
			lb_write_once(&way->value, value);
			__atomic_store_n(&way->key, key, __ATOMIC_RELEASE);
			return;
		}
}

static void copy(const struct lb_tables *l, struct lb_flow *way, uint64_t key)
{
	struct lb_flow_bucket *bucket = place_of(l, key);
	const uint64_t value = lb_flow_peek(way, key);

	if (value && !holds(bucket, key, value))
		put(bucket, key, value);
}

static void empty(const struct lb_tables *l, struct lb_flow *way, uint64_t key)
{
	(void)l;
	__sync_val_compare_and_swap(&way->key, key, 0);
}

/* Does something to each flow of the first buckets that is not in its place. */
static void each_moved(const struct lb_tables *l, uint32_t buckets,
		       void (*act)(const struct lb_tables *l, struct lb_flow *way, uint64_t key))
{
	for (uint32_t b = 0; b < buckets; b++)
		for (int i = 0; i < LB_WAYS; i++) {
			struct lb_flow *way = &l->flows[b].way[i];
			const uint64_t key = lb_read_once(&way->key);

			if (key && key != LB_FLOW_BUSY && place_of(l, key) != &l->flows[b])
				act(l, way, key);
		}
}

static void set_flags(struct lb_config *c, int flags)
{
	__atomic_store_n(&c->flags, (uint16_t)flags, __ATOMIC_RELEASE);
}

static void finish(struct lb_tables *l, uint32_t buckets, void (*grace)(void *context),
		   void *context)
{
	grace(context);
	each_moved(l, buckets, copy);
	grace(context);
	each_moved(l, buckets, empty);
	set_flags(l->config, l->config->flags & ~FLOWS_MOVE);
}

static int reach(struct lb_tables *l, uint32_t buckets)
{
	return l->reach ? l->reach(l, LB_PART_FLOWS, buckets) : 0;
}

static void step(struct lb_tables *l, bool grows, void (*grace)(void *context), void *context)
{
	struct lb_config *c = l->config;
	const uint32_t before = c->flow_mask;

	set_flags(c, c->flags | (grows ? LB_CONFIG_FLOWS_GROW : LB_CONFIG_FLOWS_SHRINK));
	grace(context);
	__atomic_store_n(&c->flow_mask, grows ? before << 1 | 1 : before >> 1, __ATOMIC_RELEASE);
	finish(l, before + 1, grace, context);
}

/* Is there room for every established flow when the buckets are merged in pairs? */
static bool fits_in_half(const struct lb_tables *l)
{
	const uint32_t half = (l->config->flow_mask + 1) / 2;

	for (uint32_t b = 0; b < half; b++) {
		int established = 0;

		for (int i = 0; i < 2 * LB_WAYS; i++) {
			const struct lb_flow *way = &l->flows[i < LB_WAYS ? b : b + half].way[i % LB_WAYS];

			established +=
			    worth(lb_read_once(&way->key), lb_read_once(&way->value)) == ESTABLISHED;
		}
		if (established > LB_WAYS)
			return false;
	}
	return true;
}

int flows_resize(struct lb_tables *l, uint32_t buckets, void (*grace)(void *context), void *context)
{
	struct lb_config *c = l->config;
	int err;

	if (!buckets || (buckets & (buckets - 1)) || buckets > l->flow_buckets || !c->table_key)
		return -EINVAL;
	if (c->flow_mask + 1 == buckets)
		return 0;
	err = reach(l, buckets > c->flow_mask ? buckets : c->flow_mask + 1);
	while (!err && c->flow_mask + 1 != buckets) {
		const bool grows = c->flow_mask < buckets;

		if (!grows && !fits_in_half(l))
			return -ENOSPC;
		step(l, grows, grace, context);
	}
	return err;
}

int flows_recover(struct lb_tables *l, void (*grace)(void *context), void *context)
{
	const struct lb_config *c = l->config;
	uint32_t buckets = c->flow_mask + 1;
	int err;

	if (!(c->flags & FLOWS_MOVE))
		return 0;
	if ((c->flags & LB_CONFIG_FLOWS_SHRINK) && 2 * buckets <= l->flow_buckets)
		buckets *= 2;
	err = reach(l, buckets);
	if (!err)
		finish(l, buckets, grace, context);
	return err;
}

uint32_t flows_wanted(const struct lb_config *config, const struct lb_flow_bucket *sample,
		      uint32_t count, uint32_t now)
{
	uint32_t wanted = FLOWS_BUCKETS_LEAST;
	uint64_t flows = 0;

	for (uint32_t b = 0; b < count; b++)
		for (int i = 0; i < LB_WAYS; i++) {
			const struct lb_flow *way = &sample[b].way[i];

			flows += lb_flow_rank(config, way->key, way->value, now) < LB_RANK_EXPIRED;
		}
	flows = flows * ((uint64_t)config->flow_mask + 1) / count;
	while (wanted < flows * 4 / LB_WAYS)
		wanted *= 2;
	return wanted;
}

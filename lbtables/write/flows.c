// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/write/flows.h"

#include <errno.h>

#include "lbtables/lb_host.h"

enum { FLOWS_MOVE = LB_CONFIG_FLOWS_GROW | LB_CONFIG_FLOWS_SHRINK };

struct flow_table flow_table_of(const struct lb_tables *tables, enum lb_family family)
{
	struct lb_tables *l = (struct lb_tables *)(uintptr_t)tables;

	if (family == LB_FAMILY_IPV6)
		return (struct flow_table){l, true, &l->ipv6.config->flow_mask, &l->ipv6.config->flags, l->ipv6.flow_buckets};
	return (struct flow_table){l, false, &l->config->flow_mask, &l->config->flags, l->flow_buckets};
}

struct flow_table flow_table_next(const struct flow_table *table)
{
	return !table->ipv6 && table->l->ipv6.config ? flow_table_of(table->l, LB_FAMILY_IPV6) : (struct flow_table){0};
}

int flow_table_reach(const struct flow_table *t, uint32_t buckets)
{
	return t->l->reach ? t->l->reach(t->l, t->ipv6 ? LB_PART_FLOWS6 : LB_PART_FLOWS, buckets) : 0;
}

static struct lb_flow_bucket *place_of(const struct flow_table *t, uint64_t key)
{
	return flow_table_bucket(t, lb_table_hash(t->l->config->table_key, key) & *t->mask);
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

/* As lb_flow_insert does it; programs do so at the same time. client: NULL for IPv4. */
static void put(struct lb_flow_bucket *bucket, uint64_t key, uint64_t value, const struct lb_addr6 *client)
{
	for (int least = 0; least < worth(key, value); least++)
		for (uint32_t i = 0; i < LB_WAYS; i++) {
			struct lb_flow *way = &bucket->way[i];
			uint64_t old = lb_read_once(&way->key);

			if (old == LB_FLOW_BUSY || worth(old, lb_read_once(&way->value)) != least ||
			    __sync_val_compare_and_swap(&way->key, old, LB_FLOW_BUSY) != old)
				continue;
			lb_write_once(&way->value, value);
			if (client)
				lb_addr6_write(lb_flow6_client(bucket, i), *client);
			__atomic_store_n(&way->key, key, __ATOMIC_RELEASE);
			return;
		}
}

static void copy(const struct flow_table *t, struct lb_flow_bucket *from, uint32_t way, uint64_t key)
{
	struct lb_flow_bucket *bucket = place_of(t, key);
	struct lb_addr6 client = {{0}};
	const uint64_t value = t->ipv6 ? lb_flow6_peek(from, way, key, &client) : lb_flow_peek(&from->way[way], key);

	if (value && !holds(bucket, key, value))
		put(bucket, key, value, t->ipv6 ? &client : NULL);
}

static void empty(const struct flow_table *t, struct lb_flow_bucket *from, uint32_t way, uint64_t key)
{
	(void)t;
	__sync_val_compare_and_swap(&from->way[way].key, key, 0);
}

/* Does something to each flow of the first buckets that is not in its place. */
static void each_moved(const struct flow_table *t, uint32_t buckets,
		       void (*act)(const struct flow_table *t, struct lb_flow_bucket *from, uint32_t way, uint64_t key))
{
	for (uint32_t b = 0; b < buckets; b++)
		for (uint32_t i = 0; i < LB_WAYS; i++) {
			struct lb_flow_bucket *bucket = flow_table_bucket(t, b);
			const uint64_t key = lb_read_once(&bucket->way[i].key);

			if (key && key != LB_FLOW_BUSY && place_of(t, key) != bucket)
				act(t, bucket, i, key);
		}
}

static void set_flags(const struct flow_table *t, int flags)
{
	__atomic_store_n(t->flags, (uint16_t)flags, __ATOMIC_RELEASE);
}

static void finish(const struct flow_table *t, uint32_t buckets, void (*grace)(void *context), void *context)
{
	grace(context);
	each_moved(t, buckets, copy);
	grace(context);
	each_moved(t, buckets, empty);
	set_flags(t, *t->flags & ~FLOWS_MOVE);
}

static void step(const struct flow_table *t, bool grows, void (*grace)(void *context), void *context)
{
	const uint32_t before = *t->mask;

	set_flags(t, *t->flags | (grows ? LB_CONFIG_FLOWS_GROW : LB_CONFIG_FLOWS_SHRINK));
	grace(context);
	__atomic_store_n(t->mask, grows ? before << 1 | 1 : before >> 1, __ATOMIC_RELEASE);
	finish(t, before + 1, grace, context);
}

/* Is there room for every established flow when the buckets are merged in pairs? */
static bool fits_in_half(const struct flow_table *t)
{
	const uint32_t half = (*t->mask + 1) / 2;

	for (uint32_t b = 0; b < half; b++) {
		int established = 0;

		for (int i = 0; i < 2 * LB_WAYS; i++) {
			const struct lb_flow *way = &flow_table_bucket(t, i < LB_WAYS ? b : b + half)->way[i % LB_WAYS];

			established +=
			    worth(lb_read_once(&way->key), lb_read_once(&way->value)) == ESTABLISHED;
		}
		if (established > LB_WAYS)
			return false;
	}
	return true;
}

int flows_resize(struct lb_tables *l, enum lb_family family, uint32_t buckets, void (*grace)(void *context),
		 void *context)
{
	const struct flow_table t = flow_table_of(l, family);
	int err;

	if (!buckets || (buckets & (buckets - 1)) || buckets > t.capacity || !l->config->table_key)
		return -EINVAL;
	if (*t.mask + 1 == buckets)
		return 0;
	err = flow_table_reach(&t, buckets > *t.mask ? buckets : *t.mask + 1);
	while (!err && *t.mask + 1 != buckets) {
		const bool grows = *t.mask < buckets;

		if (!grows && !fits_in_half(&t))
			return -ENOSPC;
		step(&t, grows, grace, context);
	}
	return err;
}

/* Is value the later one of the same flow? Within a tick, states only add up. */
static bool is_later(uint64_t value, uint64_t other, uint32_t now)
{
	if (lb_flow_ticks(value) != lb_flow_ticks(other))
		return lb_flow_age(value, now) < lb_flow_age(other, now);
	return !(lb_flow_state(other) & ~lb_flow_state(value));
}

static void merge(const struct flow_table *to, struct lb_flow_bucket *from, uint32_t way, uint32_t now)
{
	const uint64_t key = lb_read_once(&from->way[way].key);
	struct lb_addr6 client = {{0}};
	struct lb_flow_bucket *bucket;
	uint64_t value;

	if (!key || key == LB_FLOW_BUSY)
		return;
	value = to->ipv6 ? lb_flow6_peek(from, way, key, &client) : lb_flow_peek(&from->way[way], key);
	if (!value)
		return;
	bucket = place_of(to, key);
	for (int i = 0; i < LB_WAYS; i++) {
		const uint64_t other = lb_flow_peek(&bucket->way[i], key);

		if (!other || lb_flow_port(other) != lb_flow_port(value))
			continue;
		if (is_later(value, other, now))
			lb_flow_update(&bucket->way[i], other, value);
		return;
	}
	put(bucket, key, value, to->ipv6 ? &client : NULL);
}

int flows_merge(const struct flow_table *to, const struct flow_table *from, uint32_t now)
{
	const int err = flow_table_reach(to, *to->mask + 1);

	for (uint32_t b = 0; !err && b <= *from->mask; b++)
		for (uint32_t i = 0; i < LB_WAYS; i++)
			merge(to, flow_table_bucket(from, b), i, now);
	return err;
}

int flows_recover(struct lb_tables *l, void (*grace)(void *context), void *context)
{
	FLOW_TABLES_FOR_EACH(l, t) {
		uint32_t buckets = *t.mask + 1;
		int err;

		if (!(*t.flags & FLOWS_MOVE))
			continue;
		if ((*t.flags & LB_CONFIG_FLOWS_SHRINK) && 2 * buckets <= t.capacity)
			buckets *= 2;
		err = flow_table_reach(&t, buckets);
		if (err)
			return err;
		finish(&t, buckets, grace, context);
	}
	return 0;
}

uint32_t flows_live(const struct lb_config *config, const struct lb_flow_bucket *buckets, uint32_t count, uint32_t now)
{
	uint32_t flows = 0;

	for (uint32_t b = 0; b < count; b++)
		for (int i = 0; i < LB_WAYS; i++) {
			const struct lb_flow *way = &buckets[b].way[i];

			flows += lb_flow_rank(config, way->key, way->value, now) < LB_RANK_EXPIRED;
		}
	return flows;
}

uint32_t flows_wanted(const struct lb_config *config, uint32_t in_use, const struct lb_flow_bucket *sample,
		      uint32_t count, uint32_t now)
{
	const uint64_t flows = (uint64_t)flows_live(config, sample, count, now) * in_use / count;
	uint32_t wanted = FLOWS_BUCKETS_LEAST;

	while (wanted < flows * 4 / LB_WAYS)
		wanted *= 2;
	return wanted;
}

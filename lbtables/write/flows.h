/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_FLOWS_H
#define FL_LBTABLES_WRITE_FLOWS_H
/*
 * How much of the flow table is in use: so many buckets from its front as its flows need, because flows in little memory are
 * found sooner. Their number is doubled or halved while packets go on, and every flow can be found at any moment:
 *
 *   say so (LB_CONFIG_FLOWS_*) | the new number | copy what has another place now | empty its old one | take back the word
 *
 * with a grace period at each bar but the last. Meanwhile a lookup that misses also checks the old bucket (lb_flow.h).
 * Each family has a table of its own.
 */
#include "lbtables/lb_tables.h"

enum {
	FLOWS_BUCKETS_LEAST =
	    1 << 14,       /* 2 MiB, for 131,072 flows: a burst before anybody looks finds room */
	FLOWS_SAMPLE = 64, /* buckets say how full the table is */
};

/* One family's flow table. */
struct flow_table {
	struct lb_tables *l;
	bool ipv6;
	uint32_t *mask; /* buckets in use - 1 */
	uint16_t *flags;
	uint32_t capacity; /* buckets */
};
/* The family must have tables. */
struct flow_table flow_table_of(const struct lb_tables *l, enum lb_family family);
#define FLOW_TABLES_FOR_EACH(l, table) \
	for (struct flow_table table = flow_table_of(l, LB_FAMILY_IPV4); table.mask; table = flow_table_next(&table))
struct flow_table flow_table_next(const struct flow_table *table);

static inline struct lb_flow_bucket *flow_table_bucket(const struct flow_table *table, uint32_t index)
{
	return table->ipv6 ? &table->l->ipv6.flows[index].flows : &table->l->flows[index];
}
/* Maps the first buckets. 0 or a negative errno. */
int flow_table_reach(const struct flow_table *table, uint32_t buckets);

/* Uses so many buckets, a power of two. 0 or a negative errno; the number is then another or as before, and no flow lost.
 * -ENOSPC: so few buckets would not hold all established flows. */
int flows_resize(struct lb_tables *l, enum lb_family family, uint32_t buckets, void (*grace)(void *context),
		 void *context);
/*
 * Brings a larger table with as many buckets in use up to date with one that it replaces. Programs may use both, but add
 * no flow meanwhile. It may be repeated. now: lb_env_ticks. 0 or a negative errno.
 */
int flows_merge(const struct flow_table *to, const struct flow_table *from, uint32_t now);
/* Ends what a writer before did not live to end. */
int flows_recover(struct lb_tables *l, void (*grace)(void *context), void *context);
/* The flows in these buckets that have not expired. */
uint32_t flows_live(const struct lb_config *config, const struct lb_flow_bucket *buckets, uint32_t count, uint32_t now);
/* Buckets that would be a quarter full, by a sample of the in_use ones. now: lb_env_ticks. */
uint32_t flows_wanted(const struct lb_config *config, uint32_t in_use, const struct lb_flow_bucket *sample,
		      uint32_t count, uint32_t now);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_FLOWS_H
#define FL_LBTABLES_FLOWS_H
/*
 * How much of the flow table is in use: so many buckets from its front as its flows need, because flows in little memory are
 * found sooner. Their number is doubled or halved while packets go on, and every flow can be found at any moment:
 *
 *   say so (LB_CONFIG_FLOWS_*) | the new number | copy what has another place now | empty its old one | take back the word
 *
 * with a grace period at each bar but the last. Who does not find a flow looks at its other place meanwhile (lb_flow.h).
 */
#include "lbtables/lb_tables.h"

enum {
	FLOWS_BUCKETS_LEAST =
	    1 << 14,       /* 2 MiB, for 131,072 flows: a burst before anybody looks finds room */
	FLOWS_SAMPLE = 64, /* buckets say how full the table is */
};

/* Uses so many buckets, a power of two. 0 or a negative errno; the number is then another or as before, and no flow lost.
 * -ENOSPC: so few buckets would not hold all established flows. */
int flows_resize(struct lb_tables *l, uint32_t buckets, void (*grace)(void *context),
		 void *context);
/* Ends what a writer before did not live to end. */
int flows_recover(struct lb_tables *l, void (*grace)(void *context), void *context);
/* Buckets that would be a quarter full, by a sample of those in use. now: lb_env_ticks. */
uint32_t flows_wanted(const struct lb_config *config, const struct lb_flow_bucket *sample,
		      uint32_t count, uint32_t now);
#endif

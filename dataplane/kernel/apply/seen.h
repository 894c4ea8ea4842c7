/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SEEN_H
#define FL_DATAPLANE_KERNEL_APPLY_SEEN_H
/*
 * What each service was when it was last written into the tables, so that an apply costs what it
 * changes, not what there is. A digest of all that the writer is given; of a service that is not in it,
 * or not there as it says, everything is written.
 */
#include "lbtables/write/tables.h"

struct seen_service {
	uint32_t name;
	uint64_t digest;
};
/* Two lists: what the last apply wrote, and what this one has come to. */
struct seen {
	struct seen_service *now, *next;
	uint32_t now_count, next_count, room;
	struct lb_config config; /* templates are made of it */
};

/* 0 or -ENOMEM. Another config: nothing counts as seen. */
int seen_begin(struct seen *seen, const struct lb_config *config, uint32_t services);
/* Is the service in the tables as it is here? It is noted for the next apply in any case; where it was not,
 * it has to be written, or seen_fail called. */
bool seen_service(struct seen *seen, const struct lb_tables *tables,
		  const struct tables_service *service);
void seen_end(struct seen *seen);
/* The apply stops here: the next one writes all. */
void seen_fail(struct seen *seen);
void seen_free(struct seen *seen);
#endif

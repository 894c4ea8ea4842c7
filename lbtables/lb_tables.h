/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LB_TABLES_H
#define FL_LBTABLES_LB_TABLES_H
/*
 * Where a set of tables lies in this process: mmapped BPF maps (xdp), shared memory (dpdk) or the
 * heap (sim, tests). Plain pointers and bounds, owned by whoever filled them in.
 */
#include "lbtables/director/lb_director_tables.h"
#include "lbtables/lb_types.h"

enum lb_part { LB_PART_RINGS, LB_PART_SLOTS, LB_PART_BACKENDS, LB_PART_ACCESS, LB_PART_FLOWS, LB_PARTS };

struct lb_tables {
	struct lb_config *config; /* one */
	struct lb_port *ports;    /* LB_PORTS_MAX */
	struct lb_ring *rings;
	struct lb_settings *settings; /* as many as rings, and part of LB_PART_RINGS */
	uint16_t *slots;
	union lb_backend *backends;
	struct lb_task *tasks; /* LB_TASKS_MAX */
	struct lb_via *vias;   /* LB_VIAS_MAX */
	struct lb_index_bucket *index;
	struct lb_access *access; /* LB_ACCESS_ROWS */
	struct lb_flow_bucket *flows;
	/* The data plane writes these two, like the flows. reach does not map them. */
	int64_t *loads; /* LB_TASKS_MAX */
	struct lb_flow_bucket *bindings;
	uint32_t binding_buckets; /* on the heap: as many as flow buckets, up to LB_BINDING_BUCKETS */
	uint32_t ring_count, slot_count, backend_count, index_buckets, flow_buckets;
	struct lb_director_tables director; /* lb_tables_alloc and lb_tables_free leave these alone */
	/* The big tables may be here only as far as somebody asked: the first count entries of the
	 * part can be used from then on. 0 or a negative errno. NULL: all is here. */
	int (*reach)(struct lb_tables *tables, enum lb_part part, uint32_t count);
};

/* Zeroed tables on the heap; counts of the argument are kept, 0 means the default. 0 or -ENOMEM. */
int lb_tables_alloc(struct lb_tables *tables);
void lb_tables_free(struct lb_tables *tables);
#endif

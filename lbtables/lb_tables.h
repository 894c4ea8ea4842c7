/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LB_TABLES_H
#define FL_LBTABLES_LB_TABLES_H
/*
 * Where a set of tables lies in this process: mmapped BPF maps (xdp), shared memory (dpdk) or the
 * heap (sim, tests). Plain pointers and bounds, owned by whoever filled them in.
 */
#include "lbtables/director/lb_director_tables.h"
#include "lbtables/lb_types.h"
#include "lbtables/lb_types6.h"

enum lb_part { LB_PART_RINGS, LB_PART_SLOTS, LB_PART_BACKENDS, LB_PART_ACCESS, LB_PART_FLOWS, LB_PART_FLOWS6, LB_PARTS };

enum lb_family { LB_FAMILY_IPV4, LB_FAMILY_IPV6 };

/* All NULL on a node that has never had an IPv6 frontend. */
struct lb_tables6 {
	struct lb_config6 *config;
	struct lb_port *ports;         /* LB_PORTS_MAX */
	struct lb_settings6 *settings; /* as many as rings */
	struct lb_address6 *addresses; /* LB_ADDRESSES6_MAX */
	struct lb_addr6 *tasks;        /* LB_TASKS_MAX; zeros: the task has IPv4 alone */
	struct lb_flow_bucket6 *flows;
	uint32_t flow_buckets;
};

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
	struct lb_tables6 ipv6;
	struct lb_director_tables director; /* lb_tables_alloc and lb_tables_free leave these alone */
	/* The big tables may be here only as far as somebody asked: the first count entries of the
	 * part can be used from then on. 0 or a negative errno. NULL: all is here. */
	int (*reach)(struct lb_tables *tables, enum lb_part part, uint32_t count);
};

/* Zeroed tables on the heap; counts of the argument are kept, 0 means the default. 0 or -ENOMEM. */
int lb_tables_alloc(struct lb_tables *tables);
/* Adds the IPv6 tables to those, with as many flow buckets. */
int lb_tables_alloc6(struct lb_tables *tables);
void lb_tables_free(struct lb_tables *tables);

/* How many families have tables. */
static inline uint32_t lb_tables_families(const struct lb_tables *tables)
{
	return tables->ipv6.config ? 2 : 1;
}

/* The ports of both families in one sequence (lb_port_index, lb_port_index6). */
static inline uint32_t lb_tables_port_count(const struct lb_tables *tables)
{
	return lb_tables_families(tables) * LB_PORTS_MAX;
}
static inline struct lb_port *lb_tables_port(const struct lb_tables *tables, uint32_t index)
{
	return index < LB_PORTS_MAX ? &tables->ports[index] : &tables->ipv6.ports[index - LB_PORTS_MAX];
}
#endif

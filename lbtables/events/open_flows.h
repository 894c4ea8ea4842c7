/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_EVENTS_OPEN_FLOWS_H
#define FL_LBTABLES_EVENTS_OPEN_FLOWS_H
/* What the connection log remembers of each flow until its end, by its client and frontend. A hash table that grows. */
#include "lbtables/events/reader.h"

enum { OPEN_FLOWS_MAX = 1 << 21 };

struct open_flow {
	struct lb_conn conn; /* as last seen. word 0: the place is free */
	struct lb_conn6 whole;
	uint64_t began_ns; /* 0: not seen */
	uint64_t heard_ns; /* of its last event */
	uint32_t next;     /* the table's */
	uint8_t retries;
	bool is_unconfirmed; /* it was adopted, and has had no look since */
	bool is_overdue;     /* the last look found it ended, and its event may still have been in the ring */
};

/* Zeros are an empty table, but for the secret. */
struct open_flows {
	uint64_t secret[2];
	struct open_flow *at; /* from 1 to `end` */
	uint32_t *buckets;
	uint32_t room, end, count, first_free;
};

/* conn and whole have the key. NULL: there is none. */
struct open_flow *open_flows_find(const struct open_flows *all, const struct lb_conn *conn, const struct lb_conn6 *whole);
/* After a miss. NULL: the table is full, or there is no memory. Pointers to other flows become invalid. */
struct open_flow *open_flows_add(struct open_flows *all, const struct lb_conn *conn, const struct lb_conn6 *whole);
void open_flows_remove(struct open_flows *all, struct open_flow *flow);
/* Leaves an empty table. */
void open_flows_clear(struct open_flows *all);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_WATCHED_H
#define FL_DATAPLANE_OUTLIERS_WATCHED_H
/* One watched backend, shared by outliers.c, probes.c and counters.c. */
#include "dataplane/outliers/outliers.h"
#include "dataplane/outliers/probe.h"
#include "lbtables/rules/outlier_quota.h"

/* Of a closed server. */
struct stand_in {
	int64_t until_ms;  /* so long its last passed probe counts */
	int64_t probes_ms; /* the earliest time for the next one */
	bool is_able;      /* as the caller knows it */
};

struct watched {
	struct outlier_row row; /* first: lists are sorted and searched by it */
	struct outlier_policy policy;
	bool is_server, is_counted_inside, has_ipv6, serves, is_closed;
	uint32_t serving, tier, serving_in_tier;
	uint16_t *ports;
	size_t port_count;

	struct outlier rule;
	struct outlier_quota quota;
	bool claimed;        /* as the caller knows it */
	uint32_t lost_steps; /* of its weight, likewise */
	struct stand_in stand_in;
	uint32_t logged_level;
	struct outlier_probe *probe; /* NULL: none runs */
	void *inside;
	uint32_t id;               /* in the tables; 0: not found */
	struct ip_address dialled; /* where the node reaches it */
	bool has_totals;
	struct outlier_counts totals;
	struct lb_task_counters traffic;
	struct outlier_source source;
};

struct watched_list {
	struct watched *at;
	size_t count;
};

/* Finds the backends in the tables, unless all are still where they were. Between searches, pass search = false to
 * skip those that are missing. */
void watched_locate(struct watched *all, size_t count, const struct dp_view *view, bool search);
/* Has the data plane just seen this server fail a handshake? */
bool watched_has_just_failed(const struct watched *w, const struct dp_view *view);
/* A source port for a probe from one of fullnat's sources; successive turns get different ones. 0: all are published. */
uint16_t watched_free_port(const struct dp_view *view, struct ip_address source, uint32_t turn);
/* The same from the announced source. 0: this node would not get the answer. */
uint16_t watched_raw_port(const struct watched *w, const struct dp_view *view, uint32_t turn);
/* What the data plane has counted since the previous call. */
struct outlier_counts watched_count(struct watched *w, const struct dp_view *view);
#endif

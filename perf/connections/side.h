/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_SIDE_H
#define FL_PERF_CONNECTIONS_SIDE_H
/* One balancer with its own clients, servers and time, as it plays one case. Functions return 0 or a negative errno. */
#include "perf/connections/balancer.h"

/* A round's figures, in ns for each exchange that ran to its end. */
enum figure { FIGURE_ALL, FIGURE_SWEEP, FIGURE_ELAPSED, FIGURE_FLIGHTS, FIGURE_COUNT = FIGURE_FLIGHTS + CASE_FLIGHTS_MAX };

struct side {
	struct side_plan plan;
	const struct bench_case *work;
	struct balancer *balancer;
	struct traffic traffic;
	struct connection *connections; /* the open ones, or a batch of short ones */
	uint64_t tick;                  /* of simulated time, which starts at the real one */
	int64_t opened_ms;
	uint64_t completed;         /* measured exchanges */
	struct traffic_counts warm; /* the counts after the warm-up */
	uint64_t passed;            /* since then */
	double rounds[PLAN_ROUNDS_MAX][FIGURE_COUNT];
};

int side_open(const struct plan *plan, const struct side_plan *which, const struct bench_case *c, struct side **out,
	      struct error *error);
void side_close(struct side *s);
/* Plays one of plan->warm_ticks. */
int side_warm(struct side *s, const struct plan *plan, uint32_t tick);
int side_measure(struct side *s, uint32_t round);
/* Why its figures are void, or NULL. */
const char *side_fault(const struct side *s);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_CASES_H
#define FL_PERF_CONNECTIONS_CASES_H
/* The work that is measured. */
#include "perf/connections/traffic.h"

enum { CASE_FLIGHTS_MAX = 6, CASE_COUNT = 9 };

/*
 * A round has `rate` exchanges for each second of its ticks. An exchange plays all flights: on a new connection, or on the next of
 * the open ones. Those are opened evenly during the warm-up, so that their timers do not run in step.
 */
struct bench_case {
	const char *name, *text;
	const struct flight *flights; /* ends with zeros */
	uint32_t servers;
	uint32_t rate;  /* 0: one exchange on each open connection */
	uint32_t open;  /* 0: short connections */
	uint32_t flows; /* limits.flows; 0: the default */
	uint32_t round_ticks;
	bool is_ipip;
	bool compares_families; /* each side has a twin in IPv6 */
	bool compares_flights;  /* all connections play the first flight, and then all the second */
};

extern const struct bench_case bench_cases[CASE_COUNT];
extern const struct flight case_handshake[];

uint32_t case_flight_count(const struct flight *flights);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_ROUTE_MARKS_H
#define FL_DATAPLANE_KERNEL_APPLY_ROUTE_MARKS_H
/* Fills fl_route_marks (bpf/route_marks.h) from the routes and rules of the calling thread's network namespace. */
#include <stdint.h>

enum {
	ROUTE_MARKS_ENTRIES_MAX = 2048, /* routes and rules of a family; with more, all its clients are marked */
	ROUTE_MARKS_RENEW_MS = 900,     /* the kernel announces no learned path MTU, so each renewal reads everything */
	ROUTE_MARKS_LIFE_MS = 2500,     /* how long a new route can go unnoticed after the daemon has stopped */
	ROUTE_MARKS_REST_MS = 30000,    /* before too large a table is read again */
};

/* Zeros are a new one. */
struct route_marks {
	uint64_t changes;      /* as of the last call */
	uint64_t renew_ms;     /* when the next renewal is due */
	uint64_t rested_ms[2]; /* IPv4's and IPv6's */
	uint64_t until_ns;     /* of the marks in the map; 0: withdrawn */
};

/*
 * Call it once a second, and after events. changes: as neighbours_route_changes counts them. A change marks all clients until
 * the next renewal, so that a storm of changes costs no more than one. now_ms: by CLOCK_MONOTONIC_COARSE.
 */
void route_marks_follow(struct route_marks *state, int map_fd, uint64_t changes, uint64_t now_ms);
/* For a benchmark, whose routes stay: writes marks that never expire. Returns 0 or a negative errno. */
int route_marks_write(int map_fd);
#endif

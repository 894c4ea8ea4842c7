/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PKTGEN_SEARCH_H
#define FL_PERF_PKTGEN_SEARCH_H
/* A trial's outcome, and the binary search over trials for the highest rate without loss (RFC 2544, section 26.1). */
#include <stdbool.h>
#include <stdint.h>

#include "perf/histogram.h"

struct pktgen_trial {
	double rate;    /* asked for; 0: unlimited */
	double seconds; /* of sending */
	double lag_ms;  /* the most that a core was behind its rate; it then sent a burst */
	uint64_t sent, refused;
	uint64_t returned, resets; /* each sent packet counts once; resets are a part of returned */
	uint64_t repeated, icmp_errors, foreign, neighbours;
	uint64_t missed; /* frames that the generator's own device dropped on receipt */
	struct histogram latency;
};

static inline double pktgen_sent_rate(const struct pktgen_trial *t)
{
	return t->seconds > 0 ? (double)t->sent / t->seconds : 0;
}

enum pktgen_limit {
	PKTGEN_LIMIT_LOSS,      /* a slightly higher rate lost packets */
	PKTGEN_LIMIT_GENERATOR, /* it could not send or receive faster: the result is a lower bound */
	PKTGEN_LIMIT_RATE,      /* the highest rate to try had no loss: likewise */
	PKTGEN_LIMIT_NONE,      /* every trial lost packets: there is no result */
};

enum { PKTGEN_TRIALS_MAX = 24 };

struct pktgen_search {
	double loss_percent, resolution_percent;
	double rate; /* of the next trial; at first the highest to try, or 0 */
	/* The rest begins as zeros. */
	double good, bad; /* the highest sent rate that passed, and the lowest that failed */
	uint32_t trials;
	enum pktgen_limit limit;
	bool bad_by_generator;
	struct pktgen_trial best; /* the trial at good */
};

/* Takes the outcome of a trial at s->rate. True: run another; false: good and limit are the result. */
bool pktgen_search_step(struct pktgen_search *s, const struct pktgen_trial *trial);
#endif

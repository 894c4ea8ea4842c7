/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_RESULT_H
#define FL_PERF_LOAD_RESULT_H
/* What became of the requests of one thread, or of a sum of threads and rounds. Pure. */
#include "perf/histogram.h"
#include "perf/load_answer.h"

enum { LOAD_BACKENDS_MAX = 1024, LOAD_ERROR_SIZE = 160 };

enum load_count {
	/* Each request ends in exactly one of these, and so does a failed first connection. */
	LOAD_ANSWERED, /* 2xx, 3xx or a correct echo */
	LOAD_4XX,
	LOAD_5XX,
	LOAD_MALFORMED, /* not HTTP/1.x, or a wrong echo */
	LOAD_REFUSED,   /* no connection */
	LOAD_TLS_FAILED,
	LOAD_BROKEN,  /* the connection was lost during the request */
	LOAD_LATE,    /* timed out */
	LOAD_UNASKED, /* scheduled, but no connection became free */

	LOAD_2XX,
	LOAD_3XX,
	LOAD_OPENED,     /* connections established */
	LOAD_BREAKS,     /* of those: reset, timed out, or closed without notice */
	LOAD_MOVES,      /* a connection's response came from another backend than its last one */
	LOAD_QUEUED,     /* requests that waited more than LOAD_DELAY_NS for a free connection */
	LOAD_DELAYED,    /* requests that the client itself sent more than LOAD_DELAY_NS late */
	LOAD_STALE,      /* datagrams that answered no open request */
	LOAD_WITHOUT_ID, /* answered requests */
	LOAD_SURPLUS_ID, /* answered by backends beyond LOAD_BACKENDS_MAX */
	LOAD_COUNTS,
};
enum { LOAD_DELAY_NS = 1000000 };

struct load_backend {
	char id[ANSWER_ID_SIZE];
	uint64_t requests; /* 0: a free slot */
};

struct load_result {
	uint64_t count[LOAD_COUNTS];
	struct histogram latency;           /* of LOAD_ANSWERED alone */
	double first_break_s, last_break_s; /* since the start of a round */
	double busy, waited;                /* of the worst thread: its share of time on a CPU, and waiting for one */
	char first_error[LOAD_ERROR_SIZE];
	uint32_t backend_count;
	struct load_backend backends[2 * LOAD_BACKENDS_MAX]; /* a hash table */
};

void load_result_count_backend(struct load_result *result, const char *id, uint64_t requests);
void load_result_count_break(struct load_result *result, double second);
void load_result_add(struct load_result *sum, const struct load_result *part);
/* All outcomes but LOAD_ANSWERED. */
uint64_t load_result_failed(const struct load_result *result);
#endif

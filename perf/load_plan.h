/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_PLAN_H
#define FL_PERF_LOAD_PLAN_H
/* The command line of `fairlead-bench load`, checked. A plan is read-only once it is read. */
#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

#include "perf/load_target.h"

enum {
	LOAD_TARGETS_MAX = 16,
	LOAD_ROUNDS_MAX = 1000,
	LOAD_CONNECTIONS_MAX = 20000,
	LOAD_THREADS_MAX = 256,
	LOAD_HEADERS_MAX = 64,
	LOAD_BODY_MAX = 64 << 20,
	LOAD_SERIAL_SIZE = 16, /* hexadecimal digits that begin an echo request */
	LOAD_ECHO_MIN = LOAD_SERIAL_SIZE + 1,
	LOAD_ECHO_MAX = 65000,
};

enum load_mode {
	LOAD_REQUESTS,    /* keep-alive */
	LOAD_CONNECTIONS, /* a new connection for each request */
	LOAD_LONG,        /* keep-alive at a low rate, to count breaks */
	LOAD_MODES,
};
extern const char *const load_mode_names[LOAD_MODES];

struct load_plan {
	struct load_target targets[LOAD_TARGETS_MAX];
	unsigned int target_count, rounds, connections, threads;
	bool modes[LOAD_MODES];
	double seconds, timeout_s;
	double rate;    /* requests a second; 0: each connection asks as soon as it is answered */
	const char *id; /* header that names the backend; "body": the first word; NULL: none */
	const char *json;

	const char *method, *path, *headers[LOAD_HEADERS_MAX];
	unsigned int header_count;
	char *body; /* NULL: none */
	size_t body_size, echo_size;

	const char *ca_file, *sni;
	bool insecure;
	SSL_CTX *tls; /* NULL without an https target */
};

/* 0; -1: the help was printed; 2: the input was refused, with a message. Free it in any case. */
int load_plan_read(struct load_plan *plan, int argc, char **argv);
void load_plan_free(struct load_plan *plan);
/* Prints "fairlead-bench: SUBJECT: PROBLEM" and returns 2, the exit status for it. */
int load_complain(const char *subject, const char *problem);
#endif

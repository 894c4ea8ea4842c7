/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_VERDICTS_H
#define FL_AGENT_CHECKS_VERDICTS_H
/*
 * The verdicts of the health checks, and the file RUN_DIR/checks that holds them for other
 * processes and for the next daemon. Any thread may read the file. The daemon replaces it within
 * 0.1 s of a change of state, and once a second for the counters.
 */
#include "agent/checks/spec.h"

#define CHECK_VERDICTS_FILE "checks"

enum check_state {
	CHECK_UNCHECKED, /* the server has no check */
	CHECK_PENDING,   /* its check has no result yet */
	CHECK_UP,
	CHECK_DOWN,
	CHECK_STATES,
};
/* "unchecked", "pending", "up", "down" */
extern const char *const check_state_names[CHECK_STATES];

enum { CHECK_SERVICE_SIZE = 128, CHECK_REASON_SIZE = 128 };

/* What identifies a server. */
struct check_server {
	char service[CHECK_SERVICE_SIZE]; /* without blanks */
	struct ip_address address;
	uint16_t port;
};

/* What one check has found. Services that share a check show the same. */
struct check_health {
	enum check_state state;
	uint16_t streak;      /* results in a row that contradict the state */
	int64_t since_ms;     /* wall clock: the last change of state */
	int64_t checked_ms;   /* wall clock: the last result; 0: none */
	uint32_t duration_us; /* of the last result */
	uint64_t runs;        /* results, good and bad */
	uint64_t failures;
	uint64_t skipped;     /* checks without a result, because this node had trouble */
	uint64_t transitions; /* to down, and from down to up */
	/* Of the last result that agreed with the state: "connection refused". Printable ASCII. */
	char reason[CHECK_REASON_SIZE];
};

struct check_verdict {
	struct check_server server;
	enum check_type type;
	uint64_t digest; /* of the request and its destination */
	bool usable;     /* the server may take new connections, as far as its check goes */
	struct check_health health;
	bool yields; /* to the backups, for lack of a quorum. It is not in the file */
};

static inline bool check_verdict_admits(const struct check_verdict *verdict)
{
	return verdict->usable && !verdict->yields;
}

/* Sorted by check_server_compare. */
struct check_verdicts {
	struct check_verdict *list;
	size_t count;
};

int check_server_compare(const struct check_server *a, const struct check_server *b);

/* Without a file the list is empty. Lines that cannot be read are left out. */
int check_verdicts_read(const char *run_dir, struct check_verdicts *verdicts);
/* Replaces the file atomically, or removes it if the list is empty. */
int check_verdicts_write(const char *run_dir, const struct check_verdicts *verdicts);
/* Stores the list for the next daemon alone, until the next check_verdicts_write. */
int check_verdicts_write_ahead(const char *run_dir, const struct check_verdicts *verdicts);
/* For a starting daemon: reads the list that was written last, by either function. */
int check_verdicts_recover(const char *run_dir, struct check_verdicts *verdicts);
/* NULL: no such server. */
const struct check_verdict *check_verdicts_find(const struct check_verdicts *verdicts, const char *service,
						struct ip_address address, uint16_t port);
/* One service's part of the list; it is borrowed. */
struct check_verdicts check_verdicts_of(const struct check_verdicts *verdicts, const char *service);
void check_verdicts_free(struct check_verdicts *verdicts);
#endif

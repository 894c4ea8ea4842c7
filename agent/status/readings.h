/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_READINGS_H
#define FL_AGENT_STATUS_READINGS_H
/*
 * What only a watcher over time can know of a node. The meter writes it to RUN_DIR/readings, and any thread or process reads it.
 * The file is struct readings as it lies in memory. It ends with the daemon, so another release's is only ignored.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { READINGS_SECONDS = 300 };

enum rate {
	RATE_CONNECTIONS,
	RATE_FAILURES, /* handshakes that a backend refused or ignored. The node's also counts the clients that it turned away */
	RATE_BYTES_IN, /* from clients */
	RATE_BYTES_OUT,
	RATES,
};
/* As keys of JSON. */
extern const char *const rate_names[RATES];

/* States that a change or a failover passes through. They are faults only if they last. */
enum lapse {
	LAPSE_HOLDER,   /* an address has none */
	LAPSE_COPIES,   /* a peer and this node do not exchange flows */
	LAPSE_SURVIVAL, /* connections would not survive the loss of this node */
	LAPSES,
};

/* A reason to turn a client away, by the verdict of its packet. */
struct refusal {
	uint32_t verdict; /* enum lb_reason */
	const char *why;  /* completes "clients are turned away, because"; NULL: as configured, or the service's state tells it */
	const char *cure;
};
enum { REFUSALS = 11 };
extern const struct refusal refusals[REFUSALS];

/* A second, over the last 3 to 6 s. */
struct backend_reading {
	uint32_t server;  /* its id; 0: it is a task of this node */
	uint32_t task_be; /* the task's address */
	float rates[RATES];
};

/* Times are of dp_now_ms. */
struct readings {
	uint32_t version;
	uint32_t backend_count; /* those with traffic */
	uint64_t expires_ms;
	uint64_t lapse_since_ms[LAPSES];        /* 0: it does not hold */
	uint64_t refused_ms[REFUSALS];          /* when the node last did that; 0: never */
	uint32_t seconds;                       /* of the history */
	float history[READINGS_SECONDS][RATES]; /* the node's, the newest last */
	struct backend_reading backends[];      /* sorted by readings_compare */
};

int readings_compare(const void *a, const void *b);
/* For free(). NULL: no daemon of this release measures. */
struct readings *readings_load(const char *run_dir);
/* Sets the version. 0 or a negative errno. */
int readings_store(const char *run_dir, struct readings *readings);
void readings_remove(const char *run_dir);
/* Never NULL: a backend without traffic has zeros, as have all with readings NULL. */
const float *readings_of(const struct readings *readings, uint32_t server, uint32_t task_be);
#endif

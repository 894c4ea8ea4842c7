/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SURVIVAL_H
#define FL_DATAPLANE_SURVIVAL_H
/*
 * Whether the node's connections to servers would survive its loss right now (docs/failover.md). The driver computes it once a
 * second, and pins it as <pin_dir>/survival for the log, `doctor` and the metrics. The values are pinned too.
 */
#include "lbtables/ip_address.h"

enum { DP_SURVIVAL_NAME_SIZE = 64 };

/* A later one is closer to survival. */
enum dp_survival_reason {
	DP_SURVIVAL_NO_SERVERS, /* so the question does not arise */
	DP_SURVIVAL_ALONE,
	DP_SURVIVAL_CONFIGURATION,
	DP_SURVIVAL_NO_DAEMON,
	DP_SURVIVAL_NO_COPIES,
	DP_SURVIVAL_DROPPED_COPIES,
	DP_SURVIVAL_PEER_CUT_OFF,
	DP_SURVIVAL_PEER_BEHIND,
	DP_SURVIVAL_PEER_UNSERVED,
	DP_SURVIVAL_OLD_FLOWS,
	DP_SURVIVAL_ASSURED,
};

struct dp_survival {
	uint64_t written_ms; /* 0: the daemon has ended */
	uint32_t reason;
	uint32_t old_flows;                  /* their number, for DP_SURVIVAL_OLD_FLOWS */
	bool needs_copies;                   /* else any balancer adopts the connections by their hash */
	struct ip_address peer;              /* the best successor, from DP_SURVIVAL_DROPPED_COPIES on */
	char service[DP_SURVIVAL_NAME_SIZE]; /* which the reason is about; "": all */
	char gap[320];                       /* what the configuration lacks */
};

/* Whether one peer could carry this node's connections on. */
struct dp_successor {
	enum dp_survival_reason reason;
	struct ip_address address;
};

struct dp_survival_text {
	char text[544];
};

/* pin_dir may be NULL. */
struct dp_survival dp_survival_read(const char *pin_dir);
/* One word, for a label. */
const char *dp_survival_name(enum dp_survival_reason reason);
/* A sentence with the reason and its cure. */
struct dp_survival_text dp_survival_text(const struct dp_survival *survival);

/* For the driver. DP_SURVIVAL_NO_SERVERS removes the record. */
void dp_survival_write(const char *pin_dir, const struct dp_survival *survival);
#endif

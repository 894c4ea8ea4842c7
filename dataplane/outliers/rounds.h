/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_ROUNDS_H
#define FL_DATAPLANE_OUTLIERS_ROUNDS_H
/* Runs the rounds of lbtables/rules/outlier_quota.h, batch by batch, for the services that also have backends on other nodes. */
#include "dataplane/dataplane.h"
#include "lbtables/rules/outlier_quota.h"

/* A service with the option. */
struct rounds_service {
	char *name;
	uint32_t local_count, remote_count; /* of serving backends */
	struct dp_remote *remotes;
	uint8_t *answers; /* the last of each of remotes */
	bool claims_fit;  /* into the limit, by the last round */

	bool runs;                  /* a round */
	struct outlier_tally tally; /* of its finished batches */
	uint32_t first;             /* remote of the current batch */
	uint16_t batch, asked;      /* 0: not sent yet; a bit for each query */
	int64_t ends_ms;            /* of the wait for its answers */
};

/* Starts zeroed but for the first two. */
struct rounds {
	const struct dataplane_ops *ops;
	struct dataplane *const *dp;     /* *dp may be NULL at times */
	struct rounds_service *services; /* sorted by name */
	size_t count;
	uint16_t last_batch;
	int64_t taken_until_ms[LB_BATCHES];
};

/* Takes the services of a mesh. A round goes on if its service has the same remotes. After -ENOMEM nothing has changed. */
int rounds_set(struct rounds *rounds, const struct dp_mesh *mesh);
/* NULL: this node has all of the service's backends, and decides alone. */
struct rounds_service *rounds_find(const struct rounds *rounds, const char *service);
/* Moves the service's round on, or begins one that is due. applied: the tables have the current claims.
 * True: rounds_is_out may have changed. */
bool rounds_work(struct rounds *rounds, struct rounds_service *service, struct outlier_quota *const *failing, size_t count,
		 bool applied, int64_t now_ms);
/* Is it ejected, or about to be? Of two nodes that eject at the same time, each sees only the other's claim. */
bool rounds_is_out(const struct rounds_service *service, struct dp_remote backend);
void rounds_free(struct rounds *rounds);
#endif

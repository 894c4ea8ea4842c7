/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_LIVENESS_H
#define FL_DATAPLANE_KERNEL_APPLY_LIVENESS_H
/*
 * Which other nodes forward, for the roster (lbtables/mesh/lb_walk.h). Once a second the driver sends probes
 * through the tunnel. A node's data plane answers them without its daemon, and this node's data plane notes
 * the answer in the roster. A node that misses LIVENESS_MISSES probes in a row is silent.
 *
 * A wrong verdict costs hops or delays a reset. Only together with a mark as down can it cause one.
 */
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/dataplane.h"

enum {
	LIVENESS_MISSES = 3,
	LIVENESS_PROBES = 64, /* a second, in turn; a node under suspicion gets one besides */
};

struct liveness_peer {
	uint32_t vtep_be;
	uint8_t misses;
	bool down, answered, probed;
	bool is_dead; /* peers_find_dead */
};

struct liveness {
	struct liveness_peer *peers; /* in ascending order of vtep_be */
	uint32_t count, turn;
	uint64_t probed_at_ms;
	bool skips_dead;               /* as in struct dp_mesh */
	const struct mirror *ways;     /* fl_key_ways, if the ingress network is encrypted; else NULL */
	const struct tunnel6 *tunnel6; /* NULL: the tunnel runs over IPv4 */
};

/* Takes a mesh's nodes and writes the roster. Verdicts stay, also those that an earlier daemon left in the
 * roster. 0, -ENOMEM or -ENOSPC. */
int liveness_set(struct liveness *l, struct tables *tables, const struct dp_mesh *mesh);
/* Reads the answers and sends the next probes, if they are due. Uses only the config and the backends.
 * True: the roster is out of date, call liveness_write. */
bool liveness_probe(struct liveness *l, const struct tables *tables, const struct lb_config *config, uint64_t now_ms);
/* Sends the queries of dataplane_ops.ask_claims. */
uint16_t liveness_ask_claims(const struct liveness *l, const struct lb_config *config, uint16_t batch,
			     const struct dp_remote *backends, uint32_t count);
bool liveness_is_dead(const struct liveness *l, uint32_t vtep_be);
bool liveness_has_down_peer(const struct liveness *l);
/* Is every other node down or silent? */
bool liveness_is_alone(const struct liveness *l);
int liveness_write(const struct liveness *l, struct tables *tables);
void liveness_free(struct liveness *l);
#endif

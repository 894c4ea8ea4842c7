/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_PROBES_H
#define FL_DATAPLANE_SYNC_PROBES_H
/*
 * Probes the connections that the node has inherited. Their closes may have died with the former holder, and nothing else would end
 * such a flow before its timeout. A probe has wrong numbers, so an end answers with its own, or by a reset if it has no connection.
 * The data plane does the rest.
 *
 * Each round probes the open flows that are in doubt:
 *   - those that are unproven (lbtables/director/lb_proof.h), if the node has their source. The answers prove them;
 *   - orphans, which are the flows of nat and the one-way flows whose origin is lost.
 *
 * The first round sends the server an ACK, which settles most flows. It does not pass a server's conntrack, and the client ignores
 * the answer of a server that has data in flight. So the later rounds probe both ends, by SYNs. A one-way flow has only its client.
 */
#include "dataplane/machine/inject.h"
#include "dataplane/sync/sources.h"

/* Zeros at first. */
struct sync_probes {
	uint64_t began_ms; /* 0: none is due */
	uint64_t next_burst_ms;
	uint32_t burst;       /* the probes since the last pause */
	uint32_t round, next; /* over the flow table */
	uint64_t *orphans;    /* a bit for each entry that was probed as one, until the last round */
	uint32_t orphan_room;
	struct inject_sockets sockets;
};

/* The node has got a source, or lost a peer. */
void sync_probes_begin(struct sync_probes *probes, uint64_t at_ms);
/* Sends a few. lost_origins: a bit for each. Returns when it is due again; UINT64_MAX: never. */
uint64_t sync_probes_work(struct sync_probes *probes, const struct copies *copies, const struct sync_sources *sources,
			  uint64_t lost_origins);
void sync_probes_close(struct sync_probes *probes);
#endif

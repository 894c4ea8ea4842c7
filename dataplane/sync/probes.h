/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_PROBES_H
#define FL_DATAPLANE_SYNC_PROBES_H
/*
 * Probes the connections that the node has inherited. Their closes may have died with the former holder, and nothing else would end
 * such a flow before its timeout. A probe has wrong numbers, so an end answers with its own, or by a reset if it has no connection.
 * The data plane does the rest.
 *
 *   the flow                                  is probed at   until
 *   is unproven, and the node has its source  its server     it is proven (lbtables/director/lb_proof.h); once also at its client
 *   is nat, and its origin is lost            its server     any packet passes, and then in every other pass
 *   is one-way, and its origin is lost        its client     the same
 *
 * The first also saves a server's next data from being withheld. The others go on because a TIME-WAIT answers as a connection does.
 * The other end's reset ends that TIME-WAIT, but may not pass the node.
 */
#include "dataplane/machine/inject.h"
#include "dataplane/sync/sources.h"

/* Zeros at first. */
struct sync_probes {
	uint64_t began_ms; /* 0: none is due */
	uint64_t slice_ms;
	uint32_t pass, next; /* over the flow table */
	uint64_t *orphans;   /* a bit for each entry that was probed for its lost origin, until the last pass */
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

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_PROBES_H
#define FL_DATAPLANE_SYNC_PROBES_H
/*
 * Probes the connections that the node has inherited: those of fullnat with their source, and the others from a lost origin. A
 * probe has wrong numbers, so an end answers with its own, or denies the connection. The data plane does the rest
 * (lbtables/director/lb_proof.h). A round is a pass over the servers, and then one over the clients.
 *
 * The first round proves the translated flows, so that no payload is withheld. Only a client's denial ends one, because a server
 * denies a connection until it has accepted it. The server gets an ACK, whose answer becomes a keep-alive. A client ignores that
 * while data is in flight, so it is asked too if its server has answered. Otherwise its answer might fail the server's check of a
 * SYN cookie.
 * Two more rounds ask only those clients, because an answer may pass a former holder, or be lost.
 *
 * The later rounds end the flows whose closes have died with the former holder. They ask by SYNs, which a conntrack lets pass.
 */
#include "dataplane/machine/inject.h"
#include "dataplane/sync/sources.h"

/* Zeros at first. */
struct sync_probes {
	uint64_t began_ms; /* 0: none is due */
	uint64_t next_burst_ms;
	uint32_t burst;       /* the probes since the last pause */
	uint32_t round, next; /* over the flow table */
	bool asks_clients;
	uint64_t *inherited; /* a bit for each entry that was probed, until the last round */
	uint32_t inherited_room;
	struct inject_sockets sockets;
};

/* The node has got a source, or lost a peer. The rounds count from the latest such time. */
void sync_probes_begin(struct sync_probes *probes, uint64_t at_ms);
/* Sends a few. lost_origins: a bit for each. Returns when it is due again; UINT64_MAX: never. */
uint64_t sync_probes_work(struct sync_probes *probes, const struct copies *copies, const struct sync_sources *sources,
			  uint64_t lost_origins);
void sync_probes_close(struct sync_probes *probes);
#endif

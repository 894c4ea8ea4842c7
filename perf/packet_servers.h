/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_SERVERS_H
#define FL_PERF_PACKET_SERVERS_H
/*
 * The director's cases (`--servers`). They run in the mesh of packet_cases.h, plus one service of 100 servers for each
 * way of forwarding:
 *
 *   client 10.x.x.x --> 192.0.2.1:8100.. (this node) --> servers 203.0.113.1..100, behind the router 192.0.2.254
 */
#include "perf/packet_cases.h"

enum { PACKET_SERVER_CASES = 12 }; /* PACKET_PEER_CASES follow them */
extern const struct packet_case packet_server_cases[PACKET_SERVER_CASES + PACKET_PEER_CASES];

/* Adds the services, and a route to the clients. Call it after packet_world_fill, on a bed with a director. */
int packet_servers_fill(struct packet_bed *bed);

struct packet_servers_run {
	uint32_t flows, repeat;
	uint32_t *fresh;           /* the next flow that no packet has belonged to */
	double gross_ns, floor_ns; /* out */
};
/* One round of one case, in a flow table that holds only its own flows. 0 or a negative errno, said on stderr. */
int packet_servers_measure(struct packet_bed *bed, uint32_t number, struct packet_servers_run *run);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_SERVERS_H
#define FL_PERF_PACKET_SERVERS_H
/* The director's cases (`--servers`). */
#include "perf/packet_director.h"

enum { PACKET_SERVER_CASES = 23 }; /* PACKET_PEER_CASES follow them */
extern const struct packet_case packet_server_cases[PACKET_SERVER_CASES + PACKET_PEER_CASES];

struct packet_servers_run {
	uint32_t flows, repeat;
	uint32_t *fresh;           /* the next flow that no packet has belonged to */
	double gross_ns, floor_ns; /* out */
};
/* One round of one case, in a flow table that holds only its own flows. 0 or a negative errno, said on stderr. */
int packet_servers_measure(struct packet_bed *bed, uint32_t number, struct packet_servers_run *run);
#endif

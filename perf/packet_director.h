/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_DIRECTOR_H
#define FL_PERF_PACKET_DIRECTOR_H
/*
 * The node that the cases of packet_servers.h meet: the mesh of packet_cases.h, a veth with routes, and services of servers.
 *
 *   client 10.x.x.x --> 192.0.2.1:8100.. (this node) --> servers 203.0.113.1..100, behind the router 192.0.2.254
 */
#include "perf/packet_cases.h"

constexpr uint32_t PACKET_SERVERS = 0xcb007101; /* 203.0.113.1 and on */

enum {
	PACKET_SERVER_COUNT = 100,
	PACKET_FEW_SERVERS = 4,
	PACKET_FORWARD_PORT = 8100, /* plus enum lb_forward */
	PACKET_WLC_PORT = 8110,     /* this and the next are fullnat */
	PACKET_FEW_PORT,            /* with PACKET_FEW_SERVERS */
	PACKET_IPV6_PORT,           /* IPv6 clients, and the servers 2001:db8:5::1..100 */
};

/* Loads the director's programs for tc and for IPv6. Call it on a bed with a director, after packet_ipv6_open. */
int packet_director_open(struct packet_bed *bed);
void packet_director_close(struct packet_bed *bed);
/* Adds the network and the services. Call it after packet_world_fill. */
int packet_director_fill(struct packet_bed *bed);

/* One BPF_PROG_TEST_RUN behind a driver. */
struct packet_stream {
	enum packet_program program; /* PACKET_EMPTY runs behind the driver that `driven` needs */
	enum packet_program driven;
	uint8_t frame[PACKET_FRAME_MAX];
	uint32_t length, mask, next;
	bool listed;    /* by bed->tuples */
	bool two_cores; /* a second CPU runs other flows at once, and the time is that of one packet of either */
};
/* The second CPU's flows lie this far behind the first one's. */
enum { PACKET_SECOND_FLOWS = 0x40040000 };
int packet_director_drive(struct packet_bed *bed, const struct packet_stream *s, uint32_t repeat, struct packet_run *run);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_TRAFFIC_H
#define FL_PERF_CONNECTIONS_TRAFFIC_H
/*
 * The clients and the servers. Each end answers what it has received, and checks it as TCP would. No clock and no I/O.
 *
 *   clients 198.18.0.0/16 or 2001:db8:a::/112 --> the service's address --> any server that the balancer chooses
 */
#include "perf/connections/sockets.h"

enum { TRAFFIC_CLIENTS = 1 << 16 };
enum { TRAFFIC_TAGS = 1 << 15 }; /* frames count up in their windows, modulo this, so that a link can tell them apart */

/* What one end sends before it waits for the other. */
struct flight {
	const char *name;
	bool is_reply;
	uint8_t flags[FLIGHT_SEGMENTS_MAX + 1]; /* of each segment; ends with 0 */
};

struct end {
	struct tuple tuple; /* of the segments that it receives */
	uint32_t send_next, receive_next;
	uint32_t stamp_offset, sent_stamp, recent_stamp;
	bool has_stamps;
};

struct connection {
	struct end client, server;
	uint32_t number;
	uint32_t tunnel_be; /* its server, which then replies past the balancer; 0: there is no tunnel */
	bool has_socket, is_dead;
};

struct traffic_counts {
	uint64_t syns, lost_syns, refused_syns;
	uint64_t packets, lost, wrong; /* lost: other than SYNs */
};

/* Where the clients connect to, and where their SYNs may arrive. */
struct traffic_service {
	struct in6_addr address;
	uint16_t port;
	uint32_t server_count; /* 0: anywhere, from any source */
	struct in6_addr first_server, source;
};

struct traffic {
	struct traffic_service service;
	uint32_t next_number; /* below 2^31, each gives another client address and port */
	uint32_t now_ms;
	struct sockets sockets;
	struct traffic_counts counts;
	char first_fault[128];
	/* The flight that is under way. */
	const struct flight *flight;
	uint32_t count;
	struct frame frames[FLIGHT_FRAMES_MAX];
	struct connection *owners[FLIGHT_FRAMES_MAX];
	uint8_t flags[FLIGHT_FRAMES_MAX];
};

struct in6_addr traffic_client(uint32_t index, bool ipv6);
void traffic_connect(struct traffic *t, struct connection *c);
/* Fills t->frames for up to BATCH_CONNECTIONS. The caller replaces each by what the balancer makes of it. 0 or -ENOMEM. */
int traffic_send(struct traffic *t, const struct flight *flight, struct connection **batch, uint32_t count);
/* Delivers t->frames. A connection dies of a lost or wrong one. */
void traffic_receive(struct traffic *t);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_INJECT_H
#define FL_DATAPLANE_MACHINE_INJECT_H
/*
 * Sends a TCP segment, a UDP datagram or a ping with any addresses, by the kernel's routes or as the data plane would send it
 * to a server.
 */
#include "lbtables/ip_address.h"

enum { INJECT_PAYLOAD_MAX = 1024, INJECT_PADDING_MAX = 9216 };

struct inject_packet {
	struct ip_address from, to; /* of one family */
	uint16_t from_port, to_port;
	uint8_t ttl;       /* 0: 64 */
	uint8_t tcp_flags; /* 0: UDP */
	uint32_t sequence;
	const void *payload;
	size_t payload_size;
	uint32_t acknowledged;
	bool is_ping;     /* from_port is then its identifier, and to_port its sequence number */
	uint16_t padding; /* zeros after the payload, only for inject_send. No router may fragment such a packet */
};

struct inject_way {
	struct ip_address server;
	struct ip_address source; /* of a tunnel; not set: the route's */
	uint8_t forward;          /* LB_FORWARD_DR, _IPIP or _GUE */
	uint16_t tunnel_port;
};

/* way may be NULL. 0 or a negative errno. */
int inject_send(const struct inject_packet *packet, const struct inject_way *way);

/* For many packets, because a socket costs more than a packet. Zeros: none is open. */
struct inject_sockets {
	int fd[2]; /* IPv4, IPv6 */
	bool is_open[2];
};

/* As inject_send without a way. */
int inject_send_by(struct inject_sockets *sockets, const struct inject_packet *packet);
void inject_close(struct inject_sockets *sockets);
#endif

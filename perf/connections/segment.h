/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_SEGMENT_H
#define FL_PERF_CONNECTIONS_SEGMENT_H
/* A TCP segment as fields, and as a frame with the options that Linux sends. */
#include <netinet/in.h>
#include <stdbool.h>

#include "perf/connections/frame.h"

enum { SEGMENT_PSH = 0x08, SEGMENT_DATA_BYTES = 16 };

/* IPv4 addresses are mapped. */
struct tuple {
	struct in6_addr from, to;
	uint16_t from_port, to_port;
};

struct segment {
	struct tuple tuple;
	uint32_t tunnel_be; /* the outer destination; 0: it has no tunnel */
	uint32_t seq, ack;
	uint32_t stamp, echo; /* RFC 7323 */
	uint16_t window;
	uint8_t flags; /* with SEGMENT_PSH it has data */
	bool has_stamp;
	uint8_t data[SEGMENT_DATA_BYTES];
};

static inline struct in6_addr address_mapped(uint32_t address)
{
	return (struct in6_addr){.s6_addr32 = {0, 0, htonl(0xffff), htonl(address)}};
}

/* Counts up in the last 32 bits. */
static inline struct in6_addr address_plus(struct in6_addr address, uint32_t count)
{
	address.s6_addr32[3] = htonl(ntohl(address.s6_addr32[3]) + count);
	return address;
}

/* From the router's MAC to the node's. */
void segment_write(const struct segment *s, struct frame *frame);
/* Looks into IPIP and GUE. Returns what is wrong with the frame, or NULL. A wrong TCP checksum still gives all fields. */
const char *segment_read(const struct frame *frame, struct segment *s);
#endif

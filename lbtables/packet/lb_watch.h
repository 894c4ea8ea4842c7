/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_WATCH_H
#define FL_LBTABLES_PACKET_LB_WATCH_H
/* Which packets each `fairlead watch` wants, and the record in which it gets one. IPv4 addresses are mapped. */
#include "lbtables/packet/lb_addr6.h"

enum { LB_WATCHES = 4 };

/* Where a packet was seen. */
enum lb_hook { LB_HOOK_UPLINK, LB_HOOK_TASK, LB_HOOK_DIRECTOR };

/* Zeros let all packets through. */
struct lb_watch_filter {
	struct lb_addr6 client, client_mask;
	struct lb_addr6 server;
	uint16_t server_port_be;
	uint16_t pool;
	uint8_t has_client, has_server;
	uint8_t only_dropped; /* or refused */
	uint8_t only_tasks;   /* none of the director's */
	uint32_t skip_mask;   /* it gets a packet if a random number has none of these bits */
	uint32_t reserved;
};

/* A command renews its watch all the time, so that of a killed one ends by itself. */
struct lb_watch {
	uint64_t until_ns;         /* CLOCK_MONOTONIC */
	uint64_t claimed_until_ns; /* by a command that may still be setting it up, or by the daemon, which frees its buffer */
	uint64_t lost;             /* packets for which its buffer had no room */
	struct lb_watch_filter filter;
};

struct lb_watches {
	struct lb_watch at[LB_WATCHES];
};

/* What the filters ask of a packet. Zeros: not known. */
struct lb_watched {
	struct lb_addr6 ends[2]; /* either may be the client */
	struct lb_addr6 server;
	uint16_t server_port_be, pool;
	bool is_directed, is_dropped;
};

lb_inline struct lb_addr6 lb_watch_mapped(uint32_t addr_be)
{
	return (struct lb_addr6){{0, (uint64_t)addr_be << 32 | LB_BE32(0xffffU)}};
}

lb_inline bool lb_watch_has_client(const struct lb_watch_filter *filter, const struct lb_addr6 *end)
{
	const uint64_t high = (end->half[0] ^ filter->client.half[0]) & filter->client_mask.half[0];
	const uint64_t low = (end->half[1] ^ filter->client.half[1]) & filter->client_mask.half[1];

	return !(high | low);
}

lb_inline bool lb_watch_wants(const struct lb_watch_filter *filter, const struct lb_watched *packet)
{
	if ((filter->only_dropped && !packet->is_dropped) || (filter->only_tasks && packet->is_directed))
		return false;
	if (filter->pool && filter->pool != packet->pool)
		return false;
	if (filter->has_server && !lb_addr6_equal(filter->server, packet->server))
		return false;
	if (filter->server_port_be && filter->server_port_be != packet->server_port_be)
		return false;
	return !filter->has_client || lb_watch_has_client(filter, &packet->ends[0]) ||
	       lb_watch_has_client(filter, &packet->ends[1]);
}

/* The packet follows, from its IP header on. */
struct lb_sample {
	uint64_t time_ns; /* CLOCK_MONOTONIC */
	uint32_t length;  /* of the packet */
	uint32_t backend; /* a server for the director; else a backend or a task, by the verdict */
	uint8_t hook;     /* enum lb_hook */
	uint8_t reason;   /* enum lb_reason */
	uint8_t leaves;   /* it is the packet as the node sends it, and not as it came */
	uint8_t reserved[5];
};
enum { LB_SAMPLE_BYTES_MAX = UINT16_MAX }; /* the rest of a longer packet is left out */

/* The current packet of a CPU. */
struct lb_watching {
	struct lb_watched packet;
	struct lb_sample sample;
	uint32_t watches; /* a bit for each that wants it */
	uint32_t ip_at;   /* in the frame */
	bool has_arrived; /* the watches got it before an edit */
};
#endif

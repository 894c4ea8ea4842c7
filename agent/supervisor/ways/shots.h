/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_WAYS_SHOTS_H
#define FL_AGENT_SUPERVISOR_WAYS_SHOTS_H
/*
 * Sends single packets to servers, and waits for their answers. A packet socket reads those, because they may be for an address
 * that no interface has. No shot completes a handshake, so no program on a server sees one.
 */
#include "dataplane/machine/inject.h"

enum {
	SHOTS_MAX = 4096, /* in one volley */
	SHOT_SIZE_MAX = INJECT_PADDING_MAX,
	SHOT_LIMIT_MS = 400,
};

enum shot_kind {
	SHOT_PING,
	SHOT_ACK, /* of no connection. A kernel answers with a reset, whether a program listens or not */
	SHOT_SYN,
};

enum shot_result {
	SHOT_LOST,
	SHOT_ANSWERED,
	SHOT_REFUSED, /* a SYN, by a reset */
	SHOT_TOO_BIG, /* a router has said so, as it would to a client */
	SHOT_UNSENT,
};

struct shot {
	enum shot_kind kind;
	struct ip_address from, to;
	uint16_t from_port, to_port;
	uint16_t size;         /* of the IP packet; 0: the least */
	struct inject_way way; /* forward 0: by the kernel's routes */
	/* The volley's. */
	enum shot_result result;
	uint16_t mss; /* of a SYN's answer; 0: it has none */
};

struct shooter {
	int taps[2];    /* IPv4, IPv6; -1: not open */
	int stop;       /* a volley ends at once while this descriptor is readable; -1: there is none */
	int slowest_ms; /* of the last volley's answers */
};

/* Blocks until all are answered, or for wait_ms after the last. A shot without `to` is left out. 0, -ECANCELED or a tap's errno. */
int shots_fire(struct shooter *shooter, struct shot *shots, uint32_t count, int wait_ms);
/* A tap costs each packet for the kernel a filter's run, so close them between the uses. */
void shots_close_taps(struct shooter *shooter);

/* The length of the IP and TCP headers without options. */
uint16_t shots_headers(struct ip_address server);
#endif

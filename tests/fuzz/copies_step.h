/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_COPIES_STEP_H
#define FL_TESTS_FUZZ_COPIES_STEP_H
/* The input of copies_fuzz.c, and the services that its node shares with the peer in copies_seeds.c. */
#include "dataplane/sync/channel.h"
#include "tests/unit/lbtables/director/families.h"

enum action {
	SEND,    /* the peer sends a frame among its copies */
	ANSWER,  /* or among its answers to the node's */
	WAIT,    /* `value` ms pass, of which 20 bits count */
	REQUEST, /* the client of `copy` sends the node a packet, with `type` as its TCP flags; 0: UDP */
	REPLY,   /* or its server does */
	RESTART, /* the peer's daemon, with `value` as the id of its notes */
	CHANGE,  /* the node's own state: `type` is an enum change, and `value` its new value */
	ACTIONS,
};

enum change { HOLDS_IMPORTS, DEFERS, TOOK_OVER, SOURCE_PLACE, SERVER_STATE, SHORT_OF_PORTS, HANDS_OVER, CHANGES };

struct step {
	uint8_t action, peer, type;
	uint8_t repeats; /* not 0: all of the frame's copies are `copy`, at ports that count up. Else the others are zeros */
	uint32_t count;
	uint64_t value;
	uint64_t late_ms; /* how long before the present the frame was sent */
	struct copy copy; /* or the head of a loan's statement */
};

enum { STEPS_MAX = 24, SERVICES = LB_FORWARD_GUE + 3, GROUPS = 4 };

/* A service for each way of forwarding, one with the PROXY protocol, and one that moves by ARP and has affinity. */
static inline struct bed *open_bed(uint64_t secret)
{
	struct bed *b = families_open(GROUPS, secret);

	for (uint32_t i = 0; i < SERVICES; i++) {
		const uint8_t forward = i <= LB_FORWARD_GUE ? (uint8_t)i : LB_FORWARD_FULLNAT;
		const struct director_server servers[] = {bed_server(1, forward, 1), families_server(2, forward)};
		struct director_service service = {
		    .name = BED_PORT + i, .servers = servers, .server_count = 2, .ring_size = 61, .balancing.affinity_prefix = 32};

		if (i == SERVICES - 2)
			service.options.flags = LB_POOL_PROXY;
		if (i == SERVICES - 1)
			service.balancing.affinity_s = 60;
		if (i == SERVICES - 1 || forward == LB_FORWARD_NAT || forward == LB_FORWARD_DR)
			service.balancing.announce = BALANCING_ANNOUNCE_ARP;
		families_set(b, &service);
	}
	return b;
}

static inline struct ends request_of(const struct copy *copy)
{
	return (struct ends){copy->ends.client, copy->ends.frontend, ntohs((uint16_t)copy->ports),
			     ntohs((uint16_t)(copy->ports >> 16))};
}

static inline struct ends reply_of(const struct copy *copy)
{
	return (struct ends){copy->server, copy->ends.source, ntohs((uint16_t)(copy->to_ports >> 16)),
			     ntohs((uint16_t)copy->to_ports)};
}

static inline void send_packet(struct bed *b, struct ends ends, uint8_t flags, bool from_node)
{
	struct packet p;

	families_build(&p, ends, flags, 0);
	families_send(b, &p, from_node);
}
#endif

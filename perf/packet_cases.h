/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_CASES_H
#define FL_PERF_PACKET_CASES_H
/*
 * The packets that are measured, the small mesh that they meet, and what must have become of them.
 *
 *   entry      client 10.x.x.x --> 192.0.2.1:8000 (this node) ==> 100 backends on 10 other nodes
 *   task here  client 10.x.x.x --> 192.0.2.1:8004 (this node) --> task 172.30.0.3:80
 *   host side  client 10.x.x.x --> 198.51.100.1:8001 (another) ==> this node --> task 172.30.0.2:80
 *   search     client 10.x.x.x --> 198.51.100.1:8005 (another) ==> this node ==> 198.51.100.1
 *
 * 198.51.100.1..10 are the other nodes, by tunnel address too.
 */
#include "perf/packet_bed.h"

enum packet_frame {
	PACKET_ENTRY_ACK,
	PACKET_ENTRY_SYN,
	PACKET_RULE_ACK,  /* to a port that a prefix of clients may reach */
	PACKET_RULES_ACK, /* or one of 1,000 */
	PACKET_HERE_ACK,  /* to a port whose task is here */
	PACKET_TUNNEL_ACK,
	PACKET_TUNNEL_SYN,
	PACKET_TUNNEL_FLOOD, /* a SYN with Linux's options, while the task wants cookies */
	PACKET_TUNNEL_MOVED, /* of a connection that a task of another node has */
	PACKET_TUNNEL_FOUND, /* the same, back from that node: it leaves the redirect */
	PACKET_TUNNEL_WALK,  /* of a connection that no task of this node has */
	PACKET_OTHER_PORT, /* TCP to our address, port 22 */
	PACKET_OTHER_ADDRESS,
	PACKET_IPV6,
	PACKET_FRAMES,
};

enum packet_flows {
	PACKET_HOT, /* one flow */
	PACKET_MANY,  /* one after the other, over and over */
	PACKET_DRAWN, /* as many, each packet of one by lot */
	PACKET_NEW, /* each packet is the first of its flow */
};

enum packet_effect {
	PACKET_SAME,
	PACKET_SWAPPED,
	PACKET_WRAPPED,   /* by a constant header */
	PACKET_ENTERED,   /* encapsulated towards a backend */
	PACKET_DELIVERED, /* out of the tunnel */
	PACKET_DELIVERED_HERE,
	PACKET_SENT_ON, /* to another node, under a new outer header */
	PACKET_ANSWERED, /* by a SYN-ACK, back through the tunnel */
	PACKET_TAKEN, /* made longer, in a way of its own */
};

struct packet_case {
	const char *name, *text;
	enum packet_program program;
	enum packet_frame frame;
	uint16_t port; /* of a service with options (packet_options.h); 0: the frame's own */
	enum packet_flows flows;
	enum packet_effect effect;
	uint32_t verdict; /* enum xdp_action */
	int reason;       /* enum lb_reason that is counted once per packet; -1: none is */
	double goal_ns;   /* net; 0: none */
	int goal_case;    /* or: no dearer than that case; -1: none */
	uint32_t beside;  /* a peer's: our case with the same packets */
	double goal_ratio; /* of an IPv6 case: to its IPv4 twin, which is the case before it */
	bool listens;      /* the task has a listener meanwhile */
	bool two_cores;
	bool refreshes; /* each packet is its flow's first in a tick */
};
extern const struct packet_case packet_cases[];
extern const uint32_t packet_case_count; /* then come those of a peer */
enum { PACKET_PEER_CASES = 3 };

/* Config, vias, one task, two services. 0 or a negative errno. */
int packet_world_fill(struct packet_bed *bed);

/* So many established flows for HOST_PORT's task, and one for HERE_PORT's. 0 or a negative errno. */
int packet_world_establish(struct packet_bed *bed, uint32_t flows);

static inline bool packet_is_ipv6(const struct packet_case *c)
{
	return c->program == PACKET_UPLINK6;
}

/* Does each of its frames make a flow? */
static inline bool packet_opens_flow(const struct packet_case *c)
{
	return c->frame == PACKET_TUNNEL_SYN && c->effect == PACKET_DELIVERED;
}

/* The task of PACKET_TUNNEL_FLOOD, and its port. */
enum { PACKET_FLOOD_TASK = 1, PACKET_FLOOD_PORT = 80 };

/* A frame as it is before the driver gives it a flow; returns its length. */
uint32_t packet_frame_make(const struct packet_case *c, uint8_t *out);
/* Lets the driver start frames of this kind over and over. */
void packet_plan_set(struct floors_plan *plan, const struct packet_case *c, uint32_t mask, bool draw,
		     uint32_t next);

/* Is this what the case's program makes of a flow's frame? NULL, or what is wrong. */
const char *packet_check(const struct packet_case *c, uint32_t flow, const struct packet_run *run);
#endif

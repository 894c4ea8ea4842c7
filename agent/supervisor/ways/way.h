/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_WAYS_WAY_H
#define FL_AGENT_SUPERVISOR_WAYS_WAY_H
/* The way of one service's traffic to one server and back, and what is wrong with it. */
#include <ifaddrs.h>

#include "agent/supervisor/faults.h"
#include "agent/supervisor/ways/itinerary.h"
#include "agent/supervisor/ways/shots.h"
#include "dataplane/addresses.h"
#include "lbtables/director/lb_director_types.h"

/* All zeros: nothing is known against it. */
struct way_verdict {
	uint16_t carried; /* the longest packet that passes, if longer ones vanish */
	bool is_astray;   /* the server answers the node, but not a packet that comes as the traffic does */
	uint16_t refusing_port, silent_port;
};

static inline bool way_has_bad_port(const struct way_verdict *verdict)
{
	return verdict->refusing_port || verdict->silent_port;
}

struct way {
	const struct itinerary_service *service;
	uint32_t id; /* in the tables */
	struct lb_server entry;
	struct ip_address server;
	struct ip_address own; /* the source of the node's route to it */
	/*
	 * A small packet as the traffic has it: for fullnat from the service's source, for nat from a stranger, and else to the
	 * service's address. `to` is not set if that is no other than the node's own, or its answer would go to another node.
	 */
	struct shot as_traffic;
	uint16_t mss;           /* the server's; 0: not known */
	bool is_reached;        /* a trial's as_traffic was answered */
	bool loses_large_pings; /* although full-size SYNs pass; only trial_judge sets it */
	struct way_verdict verdict;
};

/* What the ways of a node depend on, at one moment. */
struct way_node {
	struct dp_view *view;
	struct itinerary itinerary;
	struct dp_addresses *announced;
	struct ifaddrs *interfaces;
};

/* -ENOENT: the node has no servers. Close it in any case. */
int way_node_open(struct way_node *node, const char *pin_dir, const char *run_dir);
/* Reads the addresses again. False: it could not. */
bool way_node_refresh(struct way_node *node, const char *pin_dir);
void way_node_close(struct way_node *node);

/* False: no server has that id, or it is on this node, without a route, drained or removed. */
bool way_find(const struct way_node *node, uint32_t id, struct way *way);

/* Does this node have one of the service's addresses, as its holder or on an interface? */
bool way_is_held(const struct way_node *node, const struct way *way);
bool way_has_tcp(const struct way *way);
/* Where the server listens for the service's TCP port with this index. */
uint16_t way_port(const struct way *way, uint32_t index);
/* The longest IP packet that the traffic sends to the server, with a tunnel's headers. */
uint16_t way_size(const struct way *way);

/* Each adds a row of faults.h to the array if the verdict has that fault. */
void way_tell_mtu(const struct way *way, json_t *faults);
void way_tell_astray(const struct way_node *node, const struct way *way, json_t *faults);
void way_tell_ports(const struct way *way, json_t *faults);
/* The same, of what may be harmless. */
void way_tell_large_pings(const struct way *way, json_t *doubts);

/* The gateway that a nat server should have. Not set: it is behind a router. */
struct ip_address way_gateway(const struct way_node *node, const struct way *way);
#define WAY_CURE_GATEWAY "ip route replace default via %s   # on the server"
#endif

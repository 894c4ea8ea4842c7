/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_WAYS_ITINERARY_H
#define FL_AGENT_SUPERVISOR_WAYS_ITINERARY_H
/*
 * How each service's traffic goes to its servers, as far as the tables do not say it. The supervisor leaves this in RUN_DIR/ways,
 * for its own thread and for `fairlead doctor`. The file outlives the daemon, as the tables do.
 */
#include "dataplane/library/mesh.h"

#define ITINERARY_FILE "ways"

enum { ITINERARY_PORTS_MAX = 8, ITINERARY_ADDRESSES_MAX = 16 }; /* further ones are not tried */

struct itinerary_addresses {
	struct ip_address *at;
	uint32_t count;
};

struct itinerary_service {
	uint64_t hash; /* of the name, as in lb_pool */
	char name[MESH_NAME_MAX];
	bool is_checked;            /* all its servers are, so they expect the node's SYNs */
	bool checks_first_port;     /* each of those checks connects to it */
	bool checks_by_ping;        /* one of them does */
	uint32_t check_interval_ms; /* the longest */
	bool is_alone;              /* no other node takes its clients */
	bool is_by_arp;
	bool names_frontends;                                                  /* else they are those of "vips" */
	uint16_t published[ITINERARY_PORTS_MAX], targets[ITINERARY_PORTS_MAX]; /* of TCP, without ranges */
	uint32_t port_count;
	bool has_range; /* of TCP ports, beside those */
	struct itinerary_addresses frontends, sources;
	struct itinerary_addresses gateways; /* that move with the frontends, for nat; the best comes first */
};

struct itinerary {
	struct itinerary_service *services; /* by hash */
	size_t count;
};

/* Removes the file if no service has servers. */
int itinerary_write(const char *run_dir, const struct mesh *mesh, struct error *error);
/* It is empty without a file. Services that cannot be read are left out. */
struct itinerary itinerary_read(const char *run_dir);
void itinerary_free(struct itinerary *itinerary);
/* NULL: there is none. */
const struct itinerary_service *itinerary_find(const struct itinerary *itinerary, uint64_t hash);
#endif

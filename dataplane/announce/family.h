/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_FAMILY_H
#define FL_DATAPLANE_ANNOUNCE_FAMILY_H
/* The announcer's state. Only this folder includes it. */
#include "dataplane/announce/offers.h"
#include "dataplane/announce/pinned.h"
#include "dataplane/announce/speaker.h"
#include "dataplane/announce/witnesses.h"
#include "dataplane/machine/routes.h"

/* This daemon's knowledge of an entry. */
struct address {
	uint32_t subnet_link;        /* of an address announced by ARP, also during a conflict */
	uint32_t filtered;           /* the interface that has this daemon's program */
	struct ip_address source;    /* the node's own address there */
	struct route_way held_route; /* as this daemon has added it */
	uint64_t dropped_ms;         /* when the node last gave the address up with its link */
	bool is_vtep, is_away;
	struct offer_count services;
	bool exports, has_no_witness;                  /* by the election */
	bool is_useless, held, contested, unwitnessed; /* as last logged */
	int link_error, route_error;
};

/* The announced addresses of one family. */
struct family {
	bool ipv6;
	struct fl_announce *arp; /* one of these two */
	struct fl_announce6 *nd;
	int inward_program;
	struct pinned_announce pinned;
	struct lb_announce *table; /* pinned.table */
	struct speaker *speaker;   /* the announcer's */
	struct offers offers;
	struct witnesses witnesses;
	struct speaker_shares shares;
	struct election_facts facts;
	const bool *awaits_flows;
	bool is_behind, is_in_doubt, has_silent_router; /* by the election */
	bool has_default_route, had_default_route;
	bool lacks_held_routes; /* the kernel has refused one as unsupported */
	bool repairs;           /* in this call of announcer_work */
	uint64_t repair_ms, witnesses_ms;
	struct address addresses[LB_ANNOUNCED_MAX];
};
#endif

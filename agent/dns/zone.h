/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_ZONE_H
#define FL_AGENT_DNS_ZONE_H
/*
 * The names of overlay networks: from name to addresses and back. One thread changes it, while
 * others look things up.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/overlay.h"

struct zone;

/* NULL: out of memory. */
struct zone *zone_open(void);
void zone_close(struct zone *zone);

/* Hears what has changed; what there is now before what is gone. */
struct zone_hooks {
	void (*set)(void *context, const struct dp_name *name);
	void (*removed)(void *context, uint32_t vni, const char *name);
	void *context;
};

/* Makes it what the overlay's names are, and allocates for those alone that have changed. -ENOMEM:
 * it is as it was. hooks may be NULL. */
int zone_set(struct zone *zone, const struct dp_overlay *overlay, const struct zone_hooks *hooks);

/* For the thread that changes it. */
bool zone_has(const struct zone *zone, uint32_t vni, const char *name);

/* Networks in the order in which they are asked: the first that knows the name or address wins. */
struct zone_networks {
	const uint32_t *vnis;
	uint32_t count;
};
/* The number of addresses that the name stands for, of which up to `room` are in out; each call
 * that wants any begins with another. -1: no such name. */
int zone_find(struct zone *zone, const struct zone_networks *networks, const char *name,
	      struct in_addr *out, uint32_t room);
/* The same for AAAA records, which have a turn of their own, with the prefix of the name's network. NULL: as zone_find. */
int zone_find6(struct zone *zone, const struct zone_networks *networks, const char *name, struct in_addr *out, uint32_t room,
	       struct dp_prefix6 *prefix6);
/* A name that fits into NS_MAXDNAME. Many stand for one address: that which stands for no other is
 * taken, before its own and the longest. False: none does. */
bool zone_find_address(struct zone *zone, const struct zone_networks *networks,
		       struct in_addr address, char *name);
bool zone_find_address6(struct zone *zone, const struct zone_networks *networks, const struct in6_addr *address, char *name);
/* In one of their subnets? */
bool zone_has_subnet(struct zone *zone, const struct zone_networks *networks,
		     struct in_addr address);
#endif

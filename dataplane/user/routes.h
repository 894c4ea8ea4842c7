/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_USER_ROUTES_H
#define FL_DATAPLANE_USER_ROUTES_H
/*
 * The caller's next hops, by the longest prefix: one hash table, which a lookup probes once for each prefix length in
 * use. One thread writes. Readers take no lock, and need a read-side critical section.
 */
#include <stdbool.h>

#include "lbtables/lb_types6.h"

/* A route is one word: these bits above the MAC, as lb_load_mac reads it. 0: there is none. */
#define ROUTE_EXISTS  (1ULL << 48)
#define ROUTE_HAS_MAC (1ULL << 49)
#define ROUTE_TO_HOST (1ULL << 50) /* its prefix is a whole address */

enum { ROUTE_BITS = 128, ROUTE_MAPPED_BITS = 96 };

/* An IPv4 prefix is mapped into IPv6, and its length counts the mapping's bits. */
struct route_key {
	struct lb_addr6 address;
	uint32_t length;
	bool ipv6;
};

struct routes {
	struct route_table *table; /* NULL: there are none */
};

static inline struct route_key route_key_of4(uint32_t addr_be)
{
	return (struct route_key){{{0, (uint64_t)addr_be << 32 | LB_BE32(0xffffU)}}, ROUTE_BITS, false};
}
static inline struct route_key route_key_of6(struct lb_addr6 address)
{
	return (struct route_key){address, ROUTE_BITS, true};
}

/* The route to the key's address. */
uint64_t routes_find(const struct routes *routes, const struct route_key *destination);
/* route 0 removes one. grace waits for readers. 0, -ENOMEM or -ENOENT. */
int routes_set(struct routes *routes, const struct route_key *prefix, uint64_t route, void (*grace)(void *context), void *context);
/* Does the prefix hold the address? */
bool route_covers(const struct route_key *prefix, const struct route_key *address);
void routes_free(struct routes *routes);
#endif

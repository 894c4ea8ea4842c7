/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_FLAWS_H
#define FL_DATAPLANE_LIBRARY_FLAWS_H
/*
 * Finds the addresses of a mesh that cannot work, by this machine's subnets and routes. It sends nothing, so it does not know
 * whether another machine has an address. Such a mesh is still valid, because the network may be about to change.
 */
#include "dataplane/library/host.h"

/* Any but the first may work, because a router may know better. */
enum flaw_certainty {
	FLAW_CERTAIN,
	FLAW_LIKELY,
	FLAW_IF_UNANSWERED, /* no neighbour answers for the address */
	FLAW_IF_ANSWERED,
};

struct flaw {
	const struct static_service *service; /* NULL: the address is a floating one */
	const char *key;                      /* "addresses", "sources" or "floating" */
	struct ip_address address;
	const char *why; /* continues the address, and ends with the cure */
	enum flaw_certainty certainty;
};

static inline uint32_t mesh_address_count(const struct static_service *service)
{
	return service->balancing.address_count + service->balancing.address6_count;
}

/* Of a service's "addresses". IPv4 comes first. */
static inline struct ip_address mesh_address_at(const struct static_service *service, uint32_t index)
{
	const struct balancing *options = &service->balancing;

	if (index < options->address_count)
		return ip_address_of4((struct in_addr){options->addresses_be[index]});
	return ip_address_of6(options->addresses6[index - options->address_count]);
}

/* Of the services from `first` to before `end`, and of the floating addresses. Without memory or netlink it finds none. */
void flaws_find(const struct mesh *mesh, const struct host *host, uint32_t first, uint32_t end,
		void (*take)(void *context, const struct flaw *flaw), void *context);
#endif

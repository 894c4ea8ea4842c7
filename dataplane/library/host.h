/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_HOST_H
#define FL_DATAPLANE_LIBRARY_HOST_H
/* What a mesh may leave to the machine: the uplink and the node's addresses. */
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/library/mesh.h"

struct host {
	struct in_addr *addresses; /* but for loopback addresses; the uplink's come first */
	uint32_t address_count;
	struct mesh_addresses6 addresses6; /* but for link-local, tentative and temporary ones */
	struct in_addr primary;            /* the first of them; 0: there is none */
	struct in6_addr primary6;          /* the uplink's oldest, else another interface's; all zeros: there is none */
	struct ip_address of_uplink[2];    /* its last primary address in IPv4 and IPv6, also while it has none */
	bool unknown;                      /* the caller forwards, so the machine's interfaces, addresses and routes do not count */
};

/* The interface that has `vtep` (may be 0), else that of the default route, else the only one with an address.
 * IPv4 comes first. has_file: the error's cure is that for a mesh file. */
int host_find_uplink(struct in_addr vtep, bool has_file, char uplink[IF_NAMESIZE], struct error *error);

/* 0 or a negative errno. The uplink need not exist. */
int host_read(const char *uplink, struct host *host);
/*
 * Reads the addresses again: 1 if they have changed, 0, or a negative errno. A node that loses its last address keeps its primary
 * one, which names its VTEP and its local servers.
 */
int host_refresh(struct host *host, const char *uplink);
void host_free(struct host *host);
bool host_has(const struct host *host, struct in_addr address);

/* A descriptor that becomes readable when an address comes or goes, or a negative errno. */
int host_watch(void);
/* True if there was news. */
bool host_watch_drain(int fd);
#endif

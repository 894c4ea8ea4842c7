/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_FIT_H
#define FL_DATAPLANE_LIBRARY_FIT_H
/* Refuses a well-formed mesh whose backends cannot work with this machine's interfaces, addresses and routes. */
#include "dataplane/library/host.h"
#include "dataplane/library/mesh.h"

/*
 * A missing route or address may yet come. That is only a warning with await_network, and where the running mesh has
 * the same entry: a link that is down must not block the reload of another service.
 */
struct fit {
	const struct mesh *mesh;    /* with its uplink */
	const struct mesh *running; /* may be NULL */
	const struct host *host;
	bool await_network;
	bool keeps_addresses;                               /* only backends differ from the running mesh */
	void (*warn)(void *context, struct error *warning); /* at most once for each service and kind of fault, or address */
	void *context;
};

int fit_check(const struct fit *fit, struct error *error);
/* The same for one of the mesh's services, and what all of them share. */
int fit_check_service(const struct fit *fit, const struct static_service *service, struct error *error);
/* Removes the servers from `first` on that do not fit, with a warning for each, whose message has no position.
 * It frees nothing. */
void fit_remove_servers(const struct fit *fit, struct static_service *service, uint32_t first);
#endif

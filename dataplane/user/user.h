/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_USER_USER_H
#define FL_DATAPLANE_USER_USER_H
/*
 * The in-process driver: its tables lie in this process, and the caller's threads pass it frames (README.md).
 * One thread at a time may call these functions, but for user_worker_open. fairlead.h has the workers' side.
 */
#include "dataplane/dataplane.h"
#include "dataplane/library/driver.h"
#include "dataplane/library/fairlead.h"
#include "dataplane/user/routes.h"

/* What the xdp driver would ask the kernel for. */
struct user_options {
	uint8_t mac[6];
	uint32_t mtu;
	/* The source addresses of packets to servers; zeros: the node has none in that family. */
	struct in_addr source;
	struct in6_addr source6;
	uint64_t flows_min, flows_max, slots, backends; /* 0: the default */
};

/* user_open takes the place of open. There is no descriptor, and nothing to detach. Close all workers before close. */
extern const struct dataplane_ops dataplane_user;
extern const struct library_view_ops library_view_user;

int user_open(const struct user_options *options, struct dataplane **dp, struct error *error);

/* Refuses what cannot work in process. An apply does so too, before it changes a table. */
int user_check(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error);

enum user_route { USER_ROUTE_NONE, USER_ROUTE_ON_LINK, USER_ROUTE_BY_MAC };
/* Sets or removes the route to a prefix, at once. mac: with USER_ROUTE_BY_MAC. -ENOMEM; -ENOENT: none to remove. */
int user_set_route(struct dataplane *dp, const struct route_key *prefix, enum user_route route, const uint8_t *mac);

/* Any thread. NULL: out of memory. */
struct fairlead_worker *user_worker_open(struct dataplane *dp);

/* As fairlead_split. */
int user_split(struct fairlead_frame *frame, struct fairlead_frame *rest, struct error *error);
#endif

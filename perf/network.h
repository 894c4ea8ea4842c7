/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_NETWORK_H
#define FL_PERF_NETWORK_H
/*
 * The network in which test runs look up routes and sockets. Functions return 0 or a negative errno.
 *
 *   this node 192.0.2.1, 2001:db8:1::1 --uplink--> the router 192.0.2.254, fe80::1 --> all clients and servers
 */
#include <netinet/in.h>

enum { NETWORK_MTU = 1500 };

extern const struct in6_addr network_own6;

/* Moves this process into a new network namespace that has id 0 for itself, where socket lookups cost as much as in a task's. */
int network_isolate(void);
int network_add_veth(const char *name, const uint8_t *mac); /* mac may be NULL */
/* The namespace's first veth, with default routes. */
int network_add_uplink(void);
uint32_t network_uplink(void);
/* A director_added, whose context is a struct lb_director_tables. */
void network_route_server(void *tables, uint32_t id);
#endif

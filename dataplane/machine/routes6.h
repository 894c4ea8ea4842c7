/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_ROUTES6_H
#define FL_DATAPLANE_MACHINE_ROUTES6_H
/*
 * bpf_fib_lookup answers for IPv6 only on behalf of an interface that forwards. The programs name the loopback interface,
 * so the node becomes no router, and its other interfaces go on accepting router advertisements.
 */
#include <stdbool.h>

/* False also for a kernel without IPv6. */
bool routes6_is_enabled(const char *interface);
/* Whether an administrator has made the node an IPv6 router. */
bool routes6_node_forwards(void);
/* Sets net.ipv6.conf.lo.forwarding. If that fails, tc sends all replies by the uplink. */
void routes6_allow_lookups(void);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_DIRECTOR6_H
#define FL_DATAPLANE_XDP_DIRECTOR6_H
/*
 * Loads lb_direct6 (bpf/ipv6/director.h), with the first IPv6 server or the first IPv6 frontend of servers. Its programs
 * and tables then stay until a detach. ipv6.c calls these; they return 0 or a negative errno.
 */
#include "dataplane/dataplane.h"

bool director6_is_needed(const struct dp_mesh *mesh);
/* After the mesh's IPv6 programs for tc. Sets dp->ipv6.director. */
int director6_load_tc(struct dataplane *dp);
/* After XDP is attached. Does nothing without dp->ipv6.director. */
int director6_load_xdp(const struct dataplane *dp);
#endif

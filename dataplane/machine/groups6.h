/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_GROUPS6_H
#define FL_DATAPLANE_MACHINE_GROUPS6_H
/*
 * An interface's membership of an IPv6 multicast group, which cards and switches with MLD snooping need. It is an
 * "autojoin" address, so it outlives the daemon, unlike a socket's.
 */
#include <netinet/in.h>
#include <stdint.h>

/* 0, also if it is a member already, or a negative errno. */
int groups6_join(uint32_t ifindex, struct in6_addr group);
void groups6_leave(uint32_t ifindex, struct in6_addr group);
#endif

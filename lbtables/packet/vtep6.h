/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_PACKET_VTEP6_H
#define FL_LBTABLES_PACKET_VTEP6_H
/* A node's data path address of either family, as the VTEP by which the tables know it (lb_tunnel6.h). */
#include "lbtables/ip_address.h"
#include "lbtables/packet/lb_tunnel6.h"

static inline struct in_addr vtep_of(struct ip_address address)
{
	return ip_address_is6(address) ? (struct in_addr){lb_vtep_alias(address.in6.s6_addr32)} : ip_address_to4(address);
}

/* Of an interface's address. 0: it has none, or it is the alias itself, which is on the driver's own link. */
static inline struct in_addr vtep_of_socket(const struct sockaddr *address)
{
	const struct sockaddr_in6 *in6 = (const void *)address;
	const struct sockaddr_in *in = (const void *)address;

	if (address && address->sa_family == AF_INET6)
		return vtep_of(ip_address_of6(in6->sin6_addr));
	return address && address->sa_family == AF_INET && !lb_is_vtep_alias(in->sin_addr.s_addr) ? in->sin_addr
												  : (struct in_addr){0};
}
#endif

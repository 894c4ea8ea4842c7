/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_ADDRESS6_H
#define FL_LBTABLES_WRITE_ADDRESS6_H
/* IPv6 addresses between the socket API and the tables, for the writer and for views. */
#include <netinet/in.h>
#include <string.h>

#include "lbtables/lb_tables.h"
#include "lbtables/packet/lb_addr6.h"

static inline struct lb_addr6 address6_pack(const struct in6_addr *address)
{
	return lb_addr6_load(address->s6_addr);
}

static inline struct in6_addr address6_unpack(struct lb_addr6 addr)
{
	struct in6_addr address;

	memcpy(&address, &addr, sizeof(address));
	return address;
}

/* An address's handle. 0: the tables do not know it, or have no IPv6. */
uint32_t address6_handle(const struct lb_tables *tables, const struct in6_addr *address);
/* The reverse. All zeros: it names no address. */
struct in6_addr address6_of_handle(const struct lb_tables *tables, uint32_t handle_be);
#endif

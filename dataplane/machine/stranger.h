/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_STRANGER_H
#define FL_DATAPLANE_MACHINE_STRANGER_H
#include "lbtables/ip_address.h"

/* Stands for any client. It is reserved for benchmarks (RFC 2544 and 5180), so only a default route covers it. */
static inline struct ip_address stranger_address(bool ipv6)
{
	struct ip_address address = {0};

	(void)ip_address_parse(ipv6 ? "2001:2::fffe" : "198.19.255.254", &address);
	return address;
}
#endif

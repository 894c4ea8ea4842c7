/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_TASK_IPV6_H
#define FL_AGENT_NETWORK_TASK_IPV6_H
/*
 * Lets a task answer IPv6 clients at its published ports, and gives it no other use of IPv6:
 *
 *	eth0        fd66:6c62::A.B.C.D/128, from its IPv4 address. Deprecated, so programs prefer any other
 *	table 241   default via fe80::1, a permanent neighbour
 *	rule 240    from that address and a target port: table 241
 *	rule 241    other UDP from a target port: the main table, but for its default route
 *	rule 242    ... else table 241. A socket that is bound to :: has no source address yet
 *
 * The rules match the source port, because connect() would choose the address by itself and then find a route for it.
 * So an outgoing connection still fails at once, and getaddrinfo still sorts AAAA records last.
 */
#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>

enum { TASK_IPV6_MTU_MIN = 1280 };

struct task_ipv6_ports {
	uint8_t protocol;
	uint16_t first, last;
};

struct in6_addr task_ipv6_address(struct in_addr address);
/*
 * folder, task_id: as for network_make. address, mac: of the task's first link. Blocks; may be repeated, and keeps the
 * ports of earlier calls. A negative errno if the task or the kernel has no IPv6, or the link's MTU is too small.
 */
int task_ipv6_add(const char *folder, const char *task_id, struct in_addr address, const uint8_t mac[6],
		  const struct task_ipv6_ports *ports, size_t count);
#endif

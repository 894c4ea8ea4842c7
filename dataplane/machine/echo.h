/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_ECHO_H
#define FL_DATAPLANE_MACHINE_ECHO_H
/* Pings without a payload, as a raw socket sends and receives them (RFC 792 and 4443). */
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <stdbool.h>
#include <string.h>

#include "lbtables/packet/lb_packet.h"

/* The kernel replaces the checksum in IPv6. */
static inline struct icmphdr echo_request(bool ipv6, uint16_t id, uint16_t sequence)
{
	return (struct icmphdr){.type = ipv6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO,
				.checksum = (uint16_t)~lb_fold((uint64_t)htons(ICMP_ECHO << 8) + id + sequence),
				.un.echo = {id, sequence}};
}

/* The reply's sequence number; -1: the packet is no reply with this id. In IPv4 the IP header comes before the reply. */
static inline int echo_read_reply(bool ipv6, uint16_t id, const uint8_t *packet, size_t size)
{
	struct icmphdr reply;

	if (size < sizeof(reply))
		return -1;
	memcpy(&reply, packet + size - sizeof(reply), sizeof(reply));
	if (reply.type != (ipv6 ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY) || reply.un.echo.id != id)
		return -1;
	return reply.un.echo.sequence;
}
#endif

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/inject.h"

#include "dataplane/machine/source.h"
#include "lbtables/director/lb_director_types.h"
#include "lbtables/packet/lb_packet.h"

enum { GUE_HEADER = 4, TTL_DEFAULT = 64, TCP_WINDOW = 14 };

/* An odd size takes the following byte in, which must be 0. */
static uint64_t sum_of(const uint8_t *bytes, size_t size)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < size; i += 2)
		sum += lb_load16(bytes + i);
	return sum;
}

/* Into zeros. Returns the packet's length. */
static size_t write_packet(uint8_t *ip, const struct inject_packet *p)
{
	const bool ipv6 = ip_address_is6(p->to);
	const size_t header = ipv6 ? LB_IP6_LEN : LB_IP_MIN, size = ipv6 ? sizeof(struct in6_addr) : sizeof(struct in_addr);
	const uint16_t length = (uint16_t)((p->tcp_flags ? LB_TCP_MIN : LB_UDP_LEN) + p->payload_size);
	const uint8_t protocol = p->tcp_flags ? IPPROTO_TCP : IPPROTO_UDP;
	uint8_t *l4 = ip + header, *addresses = l4 - 2 * size;

	ip[0] = ipv6 ? 6 << 4 : LB_IP_PLAIN;
	ip[ipv6 ? LB_IP6_NEXT : LB_IP_PROTO] = protocol;
	ip[ipv6 ? LB_IP6_HOPS : LB_IP_TTL] = p->ttl ?: TTL_DEFAULT;
	lb_store16(ip + (ipv6 ? LB_IP6_PAYLOAD : LB_IP_TOTAL), htons((uint16_t)(length + (ipv6 ? 0 : header))));
	memcpy(addresses, p->from.in6.s6_addr + sizeof(p->from) - size, size);
	memcpy(addresses + size, p->to.in6.s6_addr + sizeof(p->to) - size, size);
	if (!ipv6)
		lb_store16(ip + LB_IP_CHECK, (uint16_t)~lb_fold(sum_of(ip, header)));
	lb_store16(l4 + LB_L4_SPORT, htons(p->from_port));
	lb_store16(l4 + LB_L4_DPORT, htons(p->to_port));
	if (p->tcp_flags) {
		lb_store32(l4 + LB_TCP_SEQ, htonl(p->sequence));
		l4[LB_TCP_FLAGS - 1] = LB_TCP_MIN / 4 << 4;
		l4[LB_TCP_FLAGS] = p->tcp_flags;
		lb_store16(l4 + TCP_WINDOW, UINT16_MAX);
	} else {
		lb_store16(l4 + LB_UDP_LENGTH, htons(length));
	}
	if (p->payload_size)
		memcpy(l4 + length - p->payload_size, p->payload, p->payload_size);
	lb_store16(l4 + (p->tcp_flags ? LB_TCP_CHECK : LB_UDP_CHECK),
		   (uint16_t)~lb_fold(sum_of(addresses, 2 * size + length) + htons(protocol) + htons(length)) ?: UINT16_MAX);
	return header + length;
}

/* With IPPROTO_RAW the kernel takes the next hop from the socket address, whatever the header says. That is dr. */
int inject_send(const struct inject_packet *packet, const struct inject_way *way)
{
	const bool is_gue = way && way->forward == LB_FORWARD_GUE, is_ipip = way && way->forward == LB_FORWARD_IPIP;
	const uint8_t inner = ip_address_is6(packet->to) ? IPPROTO_IPV6 : IPPROTO_IPIP;
	uint8_t bytes[GUE_HEADER + LB_IP6_LEN + LB_TCP_MIN + INJECT_PAYLOAD_MAX] = {0, inner};
	const size_t end = GUE_HEADER + write_packet(bytes + GUE_HEADER, packet), first = is_gue ? 0 : GUE_HEADER;
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(way ? way->server : packet->to, is_gue ? way->tunnel_port : 0, &to);
	const int fd = socket(to.ss_family, (is_gue ? SOCK_DGRAM : SOCK_RAW) | SOCK_NONBLOCK | SOCK_CLOEXEC,
			      is_gue    ? 0
			      : is_ipip ? inner
					: IPPROTO_RAW);
	int err;

	if (fd < 0)
		return -errno;
	err = way ? source_bind(fd, way->source, false) : 0;
	if (!err && sendto(fd, bytes + first, end - first, 0, (const struct sockaddr *)&to, length) < 0)
		err = -errno;
	close(fd);
	return err;
}

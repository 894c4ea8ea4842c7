// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/inject.h"

#include <stddef.h>

#include "dataplane/machine/echo.h"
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

static void write_ipv4(uint8_t *ip, const struct inject_packet *p, uint8_t protocol, uint16_t l4_length)
{
	ip[0] = LB_IP_PLAIN;
	ip[LB_IP_PROTO] = protocol;
	ip[LB_IP_TTL] = p->ttl ?: TTL_DEFAULT;
	lb_store16(ip + LB_IP_TOTAL, htons((uint16_t)(LB_IP_MIN + l4_length)));
	if (p->padding)
		lb_store16(ip + offsetof(struct iphdr, frag_off), htons(IP_DF));
	lb_store32(ip + LB_IP_SADDR, p->from.in6.s6_addr32[3]);
	lb_store32(ip + LB_IP_DADDR, p->to.in6.s6_addr32[3]);
	lb_store16(ip + LB_IP_CHECK, (uint16_t)~lb_fold(sum_of(ip, LB_IP_MIN)));
}

static void write_ipv6(uint8_t *ip, const struct inject_packet *p, uint8_t protocol, uint16_t l4_length)
{
	ip[0] = 6 << 4;
	ip[LB_IP6_NEXT] = protocol;
	ip[LB_IP6_HOPS] = p->ttl ?: TTL_DEFAULT;
	lb_store16(ip + LB_IP6_PAYLOAD, htons(l4_length));
	memcpy(ip + LB_IP6_SADDR, &p->from.in6, sizeof(p->from.in6));
	memcpy(ip + LB_IP6_DADDR, &p->to.in6, sizeof(p->to.in6));
}

static size_t write_ping(uint8_t *ip, const struct inject_packet *p)
{
	const bool ipv6 = ip_address_is6(p->to);
	const size_t header = ipv6 ? LB_IP6_LEN : LB_IP_MIN;
	struct icmphdr request = echo_request(ipv6, htons(p->from_port), htons(p->to_port));
	const uint16_t length = (uint16_t)(sizeof(request) + p->padding);

	if (ipv6) {
		uint64_t sum = htons(IPPROTO_ICMPV6) + htons(length);

		write_ipv6(ip, p, IPPROTO_ICMPV6, length);
		request.checksum = 0;
		sum += sum_of(ip + LB_IP6_SADDR, header - LB_IP6_SADDR) + sum_of((const uint8_t *)&request, sizeof(request));
		request.checksum = (uint16_t)~lb_fold(sum);
	} else {
		write_ipv4(ip, p, IPPROTO_ICMP, length);
	}
	memcpy(ip + header, &request, sizeof(request));
	return header + sizeof(request);
}

static size_t write_with_ports(uint8_t *ip, const struct inject_packet *p)
{
	const bool ipv6 = ip_address_is6(p->to);
	const size_t header = ipv6 ? LB_IP6_LEN : LB_IP_MIN;
	const size_t addresses = ipv6 ? LB_IP6_SADDR : LB_IP_SADDR; /* they end the header, so one sum covers them and the rest */
	const size_t written = (p->tcp_flags ? LB_TCP_MIN : LB_UDP_LEN) + p->payload_size;
	const uint16_t length = (uint16_t)(written + p->padding);
	const uint8_t protocol = p->tcp_flags ? IPPROTO_TCP : IPPROTO_UDP;
	uint8_t *l4 = ip + header;
	uint16_t checksum;

	if (ipv6)
		write_ipv6(ip, p, protocol, length);
	else
		write_ipv4(ip, p, protocol, length);
	lb_store16(l4 + LB_L4_SPORT, htons(p->from_port));
	lb_store16(l4 + LB_L4_DPORT, htons(p->to_port));
	if (p->tcp_flags) {
		lb_store32(l4 + LB_TCP_SEQ, htonl(p->sequence));
		lb_store32(l4 + LB_TCP_ACK_SEQ, htonl(p->acknowledged));
		l4[LB_TCP_FLAGS - 1] = LB_TCP_MIN / 4 << 4;
		l4[LB_TCP_FLAGS] = p->tcp_flags;
		lb_store16(l4 + TCP_WINDOW, UINT16_MAX);
	} else {
		lb_store16(l4 + LB_UDP_LENGTH, htons(length));
	}
	if (p->payload_size)
		memcpy(l4 + written - p->payload_size, p->payload, p->payload_size);
	checksum = (uint16_t)~lb_fold(sum_of(ip + addresses, header - addresses + written) + htons(protocol) + htons(length));
	if (!checksum) /* in UDP that would mean none */
		checksum = UINT16_MAX;
	lb_store16(l4 + (p->tcp_flags ? LB_TCP_CHECK : LB_UDP_CHECK), checksum);
	return header + written;
}

/* Into zeros. Returns the packet's length without its padding, which adds nothing to a checksum. */
static size_t write_packet(uint8_t *ip, const struct inject_packet *p)
{
	return p->is_ping ? write_ping(ip, p) : write_with_ports(ip, p);
}

/* With IPPROTO_RAW the kernel takes the next hop from the socket address, whatever the header says. That is dr. */
static int open_socket(int family, const struct inject_way *way, uint8_t inner)
{
	const int flags = SOCK_NONBLOCK | SOCK_CLOEXEC;

	if (way && way->forward == LB_FORWARD_GUE)
		return socket(family, SOCK_DGRAM | flags, 0);
	if (way && way->forward == LB_FORWARD_IPIP)
		return socket(family, SOCK_RAW | flags, inner);
	return socket(family, SOCK_RAW | flags, IPPROTO_RAW);
}

int inject_send(const struct inject_packet *packet, const struct inject_way *way)
{
	static uint8_t zeros[INJECT_PADDING_MAX]; /* never written, but iov_base is not const */
	const bool is_gue = way && way->forward == LB_FORWARD_GUE;
	const uint8_t inner = ip_address_is6(packet->to) ? IPPROTO_IPV6 : IPPROTO_IPIP;
	uint8_t bytes[GUE_HEADER + LB_IP6_LEN + LB_TCP_MIN + INJECT_PAYLOAD_MAX] = {0, inner};
	const size_t first = is_gue ? 0 : GUE_HEADER;
	const size_t end = GUE_HEADER + write_packet(bytes + GUE_HEADER, packet);
	const struct ip_address next_hop = way ? way->server : packet->to;
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(next_hop, is_gue ? way->tunnel_port : 0, &to);
	struct iovec parts[] = {{bytes + first, end - first}, {zeros, packet->padding}};
	const struct msghdr message = {.msg_name = &to, .msg_namelen = length, .msg_iov = parts, .msg_iovlen = 2};
	const int fd = open_socket(to.ss_family, way, inner);
	int err = 0;

	if (fd < 0)
		return -errno;
	if (way)
		err = source_bind(fd, way->source, false);
	if (!err && sendmsg(fd, &message, 0) < 0)
		err = -errno;
	close(fd);
	return err;
}

int inject_send_by(struct inject_sockets *sockets, const struct inject_packet *packet)
{
	const bool ipv6 = ip_address_is6(packet->to);
	uint8_t bytes[LB_IP6_LEN + LB_TCP_MIN + INJECT_PAYLOAD_MAX] = {0};
	const size_t size = write_packet(bytes, packet);
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(packet->to, 0, &to);

	if (!sockets->is_open[ipv6])
		sockets->fd[ipv6] = open_socket(to.ss_family, NULL, 0);
	sockets->is_open[ipv6] = sockets->fd[ipv6] >= 0;
	if (!sockets->is_open[ipv6] || sendto(sockets->fd[ipv6], bytes, size, 0, (const struct sockaddr *)&to, length) < 0)
		return -errno;
	return 0;
}

void inject_close(struct inject_sockets *sockets)
{
	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		if (sockets->is_open[ipv6])
			close(sockets->fd[ipv6]);
	*sockets = (struct inject_sockets){0};
}

// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/watch/packet.h"

#include "lbtables/lb_types6.h"
#include "lbtables/packet/lb_packet.h"

enum { VXLAN_LEN = 8, TUNNEL_LEN = LB_UDP_LEN + VXLAN_LEN + LB_ETH_LEN };

/* These two return where the transport header begins; 0: the packet has none. */
static size_t parse_ipv4(const uint8_t *ip, size_t size, struct watched_packet *packet)
{
	if (size < LB_IP_MIN)
		return 0;
	packet->from = ip_address_of4((struct in_addr){lb_load32(ip + LB_IP_SADDR)});
	packet->to = ip_address_of4((struct in_addr){lb_load32(ip + LB_IP_DADDR)});
	packet->protocol = ip[LB_IP_PROTO];
	return lb_load16(ip + LB_IP_FRAGMENT) & LB_IP_OFFSET_BE ? 0 : (ip[0] & 0xfU) * 4U;
}

static size_t parse_ipv6(const uint8_t *ip, size_t size, struct watched_packet *packet)
{
	const uint8_t *fragment = ip + LB_IP6_LEN;

	if (size < LB_IP6_LEN)
		return 0;
	memcpy(&packet->from.in6, ip + LB_IP6_SADDR, sizeof(packet->from.in6));
	memcpy(&packet->to.in6, ip + LB_IP6_DADDR, sizeof(packet->to.in6));
	packet->protocol = ip[LB_IP6_NEXT];
	if (packet->protocol != IPPROTO_FRAGMENT || size < LB_IP6_LEN + LB_FRAGMENT6_LEN)
		return LB_IP6_LEN;
	packet->protocol = fragment[0];
	return ntohs(lb_load16(fragment + 2)) >> 3 ? 0 : LB_IP6_LEN + LB_FRAGMENT6_LEN;
}

static void write_flags(uint8_t flags, char *text)
{
	static const char letters[] = "FSRP.UEW";

	*text++ = '[';
	for (int bit = 0; letters[bit]; bit++)
		if (flags >> bit & 1)
			*text++ = letters[bit];
	*text++ = ']';
	*text = 0;
}

/* Returns where the transport header begins, if it has ports; else 0. */
static size_t parse(const uint8_t *ip, size_t size, struct watched_packet *packet)
{
	size_t at;

	*packet = (struct watched_packet){0};
	at = size && ip[0] >> 4 == 6 ? parse_ipv6(ip, size, packet) : parse_ipv4(ip, size, packet);
	if (!at || size < at + LB_UDP_LEN || (packet->protocol != IPPROTO_TCP && packet->protocol != IPPROTO_UDP))
		return 0;
	packet->from_port = ntohs(lb_load16(ip + at + LB_L4_SPORT));
	packet->to_port = ntohs(lb_load16(ip + at + LB_L4_DPORT));
	if (packet->protocol == IPPROTO_TCP && size > at + LB_TCP_FLAGS)
		write_flags(ip[at + LB_TCP_FLAGS], packet->tcp_flags);
	return at;
}

struct watched_packet watched_packet_parse(const uint8_t *ip, size_t size, uint16_t vxlan_port)
{
	struct watched_packet outer, inner;
	const size_t at = parse(ip, size, &outer);

	if (!at || outer.protocol != IPPROTO_UDP || outer.to_port != vxlan_port || size <= at + TUNNEL_LEN)
		return outer;
	return parse(ip + at + TUNNEL_LEN, size - at - TUNNEL_LEN, &inner) ? inner : outer;
}

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_PACKET_H
#define FL_LBTABLES_PACKET_LB_PACKET_H
/*
 * Parsing: bytes in, fields out, nothing trusted. Sources: RFC 791 (IPv4), RFC 9293 (TCP), RFC 768
 * (UDP), RFC 792 (ICMP), RFC 7348 (VXLAN). IPv6 is in ipv6/lb_packet6.h.
 */
#include "lbtables/lb_limits.h"
#include "lbtables/packet/lb_bytes.h"

enum {
	LB_ETHERTYPE_IPV4_BE = LB_BE16(0x0800),
	LB_ETHERTYPE_IPV6_BE = LB_BE16(0x86dd),
	LB_ETHERTYPE_ARP_BE = LB_BE16(0x0806),
	LB_PROTO_ICMP = 1,
	LB_PROTO_TCP = 6,
	LB_PROTO_UDP = 17,
	LB_TCP_FIN = 0x01,
	LB_TCP_SYN = 0x02,
	LB_TCP_RST = 0x04,
	LB_TCP_ACK = 0x10,
	LB_TCP_URG = 0x20,
	LB_IP_MIN = 20,
	LB_IP6_LEN = 40,
	LB_TCP_MIN = 20,
	LB_UDP_LEN = 8,
	LB_ICMP_LEN = 8,
	LB_ICMP_ECHO = 8, /* a request's type */
};
/* Offsets of fields in their headers. */
enum {
	LB_ETH_SOURCE = 6,
	LB_ETH_TYPE = 12,

	LB_IP_TOS = 1,
	LB_IP_TOTAL = 2,
	LB_IP_ID = 4,
	LB_IP_FRAGMENT = 6,
	LB_IP_TTL = 8,
	LB_IP_PROTO = 9,
	LB_IP_CHECK = 10,
	LB_IP_SADDR = 12,
	LB_IP_DADDR = 16,

	LB_IP6_PAYLOAD = 4,
	LB_IP6_NEXT = 6,
	LB_IP6_HOPS = 7,
	LB_IP6_SADDR = 8,
	LB_IP6_DADDR = 24,

	LB_L4_SPORT = 0,
	LB_L4_DPORT = 2,
	LB_UDP_LENGTH = 4,
	LB_UDP_CHECK = 6,
	LB_TCP_SEQ = 4,
	LB_TCP_ACK_SEQ = 8,
	LB_TCP_OFFSET = 12,
	LB_TCP_FLAGS = 13,
	LB_TCP_CHECK = 16,

	LB_ICMP_CODE = 1,
	LB_ICMP_CHECK = 2,
	LB_ICMP_MTU = 6,
	LB_VXLAN_VNI = 4,
	LB_VXLAN_LEN = 8,

	/* In the mesh's own MAC addresses (lb_types.h). */
	LB_MESH_MAC_KIND = 1,
	LB_MESH_MAC_WORD = 2,

	/* Offsets of headers in a frame without IP options. */
	LB_AT_IP = LB_ETH_LEN,
	LB_AT_L4 = LB_AT_IP + LB_IP_MIN,
	LB_AT_VXLAN = LB_AT_L4 + LB_UDP_LEN,
};
enum {
	LB_IP_PLAIN = 0x45, /* the first byte: version 4, no options */
	LB_IP_DF_BE = LB_BE16(0x4000),
	LB_IP_MF_BE = LB_BE16(0x2000),
	LB_IP_OFFSET_BE = LB_BE16(0x1fff),
	LB_ICMP_UNREACHABLE = 3,
	LB_ICMP_PORT_UNREACHABLE = 3, /* its codes */
	LB_ICMP_NEEDS_FRAGMENTING = 4,
	LB_ICMP_TIME_EXCEEDED = 11,
	LB_ICMP_BAD_PARAMETER = 12,
};
#define LB_VXLAN_VNI_MASK_BE LB_BE32(0xffffff00U)
#define LB_VXLAN_FLAGS_BE LB_BE32(0x08000000U) /* I: the VNI is valid */

/* A frame. length may exceed end - data (fragments of a multi-buffer frame, GSO). */
struct lb_frame {
	uint8_t *data, *end;
	uint32_t length;
};

enum lb_parsed {
	LB_PARSED_OK,
	LB_PARSED_OTHER,     /* a well-formed header of something that the mesh does not balance */
	LB_PARSED_MALFORMED, /* lengths contradict each other or the frame */
};

/* An IP packet. Pointers into it, NULL where it has no such thing. */
struct lb_ip {
	uint8_t *ip;
	uint8_t *l4;    /* TCP or UDP header; 8 bytes are there */
	uint8_t *check; /* its checksum */
	uint8_t *icmp;  /* ICMP error's header; 8 bytes, the quoted IP header and 8 more are there */
	uint8_t *quoted_ports; /* of an ICMPv6 error */
	union {
		struct {
			uint32_t saddr_be, daddr_be;
		};
		uint64_t addrs; /* both, as they lie in the packet: written in one, read in either way */
	};
	uint16_t sport_be, dport_be; /* for an ICMP error: of the flow it is about, as the client sends */
	uint16_t total;              /* IP total length */
	uint16_t id_be;
	uint8_t proto; /* for an ICMP error: of the flow it is about */
	uint8_t ttl, tos;
	uint8_t tcp_flags;
	bool has_payload; /* of TCP */
	bool fragment_first, fragment_later;
	bool ipv6; /* the addresses above are a pseudo address and a handle */
};

/* The fixed header. room is how many bytes of the frame follow ip, linear or not. */
lb_inline enum lb_parsed lb_parse_ip(struct lb_ip *out, uint8_t *ip, const uint8_t *end,
				     uint32_t room)
{
	uint32_t header;
	uint16_t fragment;

	if (ip + LB_IP_MIN > end)
		return LB_PARSED_MALFORMED;
	header = (uint32_t)(ip[0] & 0xf) * 4;
	out->total = lb_swap16(lb_load16(ip + LB_IP_TOTAL));
	if ((ip[0] >> 4) != 4 || header < LB_IP_MIN || out->total < header || out->total > room)
		return LB_PARSED_MALFORMED;
	fragment = lb_load16(ip + LB_IP_FRAGMENT);
	out->ip = ip;
	out->l4 = out->check = out->icmp = out->quoted_ports = (uint8_t *)0;
	out->ipv6 = false;
	out->tos = ip[LB_IP_TOS];
	out->id_be = lb_load16(ip + LB_IP_ID);
	out->ttl = ip[LB_IP_TTL];
	out->proto = ip[LB_IP_PROTO];
	out->addrs = ((const struct lb_u64 *)(ip + LB_IP_SADDR))->v;
	out->sport_be = 0;
	out->dport_be = 0;
	out->tcp_flags = 0;
	out->has_payload = false;
	out->fragment_later = (fragment & LB_IP_OFFSET_BE) != 0;
	out->fragment_first = !out->fragment_later && (fragment & LB_IP_MF_BE) != 0;
	return LB_PARSED_OK;
}

/* Does an ICMP message of this type quote the packet that caused it? */
lb_inline bool lb_icmp_is_error(uint8_t type)
{
	return type == LB_ICMP_UNREACHABLE || type == LB_ICMP_TIME_EXCEEDED ||
	       type == LB_ICMP_BAD_PARAMETER;
}

/*
 * An ICMP error about a packet that this mesh sent to a client: it quotes our reply, so its
 * source is the published address and its destination the client. The fields become those of
 * the client's own packets, so that it takes the same way. Quoted options: not balanced.
 */
lb_inline enum lb_parsed lb_parse_icmp(struct lb_ip *out, uint8_t *l4, const uint8_t *end,
				       uint32_t room)
{
	uint8_t *quote = l4 + LB_ICMP_LEN;

	if (room < LB_ICMP_LEN + LB_IP_MIN + 8 || quote + LB_IP_MIN + 8 > end)
		return LB_PARSED_OTHER;
	if (!lb_icmp_is_error(l4[0]))
		return LB_PARSED_OTHER;
	if (quote[0] != LB_IP_PLAIN || (lb_load16(quote + LB_IP_FRAGMENT) & LB_IP_OFFSET_BE))
		return LB_PARSED_OTHER;
	if (quote[LB_IP_PROTO] != LB_PROTO_TCP && quote[LB_IP_PROTO] != LB_PROTO_UDP)
		return LB_PARSED_OTHER;
	if (lb_load32(quote + LB_IP_SADDR) != out->daddr_be)
		return LB_PARSED_OTHER;
	out->proto = quote[LB_IP_PROTO];
	out->saddr_be = lb_load32(quote + LB_IP_DADDR);
	out->dport_be = lb_load16(quote + LB_IP_MIN + LB_L4_SPORT);
	out->sport_be = lb_load16(quote + LB_IP_MIN + LB_L4_DPORT);
	out->icmp = l4;
	return LB_PARSED_OK;
}

/* The TCP or UDP header at l4. room: how many bytes of the packet follow it. */
lb_inline enum lb_parsed lb_parse_transport(struct lb_ip *out, uint8_t *l4, const uint8_t *end, uint32_t room)
{
	if (out->proto == LB_PROTO_TCP) {
		uint32_t offset;

		if (room < LB_TCP_MIN || l4 + LB_TCP_MIN > end)
			return LB_PARSED_MALFORMED;
		offset = (uint32_t)(l4[LB_TCP_OFFSET] >> 4) * 4;
		if (offset < LB_TCP_MIN || (offset > room && !out->fragment_first))
			return LB_PARSED_MALFORMED;
		out->tcp_flags = l4[LB_TCP_FLAGS];
		out->has_payload = room > offset;
		out->check = l4 + LB_TCP_CHECK;
	} else if (out->proto == LB_PROTO_UDP) {
		uint32_t length;

		if (room < LB_UDP_LEN || l4 + LB_UDP_LEN > end)
			return LB_PARSED_MALFORMED;
		length = lb_swap16(lb_load16(l4 + LB_UDP_LENGTH));
		if (length < LB_UDP_LEN || (length > room && !out->fragment_first))
			return LB_PARSED_MALFORMED;
		out->check = l4 + LB_UDP_CHECK;
	} else if (out->proto == LB_PROTO_ICMP && !out->ipv6) {
		return out->fragment_first ? LB_PARSED_OTHER : lb_parse_icmp(out, l4, end, room);
	} else {
		return LB_PARSED_OTHER;
	}
	out->sport_be = lb_load16(l4 + LB_L4_SPORT);
	out->dport_be = lb_load16(l4 + LB_L4_DPORT);
	out->l4 = l4;
	return LB_PARSED_OK;
}

/* The transport header of a parsed IPv4 header. */
lb_inline enum lb_parsed lb_parse_l4(struct lb_ip *out, const uint8_t *end)
{
	const uint32_t header = (uint32_t)(out->ip[0] & 0xf) * 4;

	if (out->fragment_later)
		return out->proto == LB_PROTO_TCP || out->proto == LB_PROTO_UDP ? LB_PARSED_OK
										 : LB_PARSED_OTHER;
	if (header < LB_IP_MIN) /* known; said again for the verifier */
		return LB_PARSED_MALFORMED;
	return lb_parse_transport(out, out->ip + header, end, (uint32_t)out->total - header);
}

/* Does a tunnelled frame carry IPv6? */
lb_inline bool lb_tunnels_ipv6(const struct lb_frame *frame)
{
	const uint8_t *eth = frame->data + LB_OUTER_LEN;

	return eth + LB_ETH_LEN <= frame->end && lb_load16(eth + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE;
}

/* TCP that opens a connection: SYN alone. */
lb_inline bool lb_is_opening(const struct lb_ip *p)
{
	return p->proto == LB_PROTO_TCP && !p->icmp &&
	       (p->tcp_flags & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_RST)) == LB_TCP_SYN;
}
#endif

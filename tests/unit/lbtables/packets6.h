/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_PACKETS6_H
#define FL_TESTS_UNIT_LBTABLES_PACKETS6_H
/* As packets.h, for IPv6 (RFC 8200) and ICMPv6 (RFC 4443). It uses none of the decision's code either. */
#include <netinet/in.h>

#include "tests/unit/lbtables/packets.h"

/* 2001:db8:NET:SUBNET::HOST (RFC 3849). */
#define IP6(net, subnet, host)                                                                                                  \
	((struct in6_addr){.s6_addr = {0x20, 0x01, 0x0d, 0xb8, (uint8_t)((net) >> 8), (uint8_t)(net), (uint8_t)((subnet) >> 8), \
				       (uint8_t)(subnet), [14] = (uint8_t)((host) >> 8), (uint8_t)(host)}})

enum {
	ETHER_IPV6 = 0x86dd,
	NEXT_HOP_BY_HOP = 0,
	NEXT_ROUTING = 43,
	NEXT_FRAGMENT = 44,
	NEXT_ICMP6 = 58,
	NEXT_OPTIONS = 60,
	ERROR6_UNREACHABLE = 1,
	ERROR6_TOO_BIG = 2,
	ERROR6_TIME_EXCEEDED = 3,
	ERROR6_PARAMETER = 4,
};

/* What follows the IP headers of a well-formed packet of either family. */
struct upper_layer {
	uint32_t at, length; /* at: from the IP header */
	uint32_t id, offset; /* of a fragment; in bytes */
	uint8_t proto;
	bool more;
};

static inline bool ip_is_6(const uint8_t *ip)
{
	return ip[0] >> 4 == 6;
}

static inline struct upper_layer upper_layer(const uint8_t *ip)
{
	struct upper_layer u = {.at = 40, .proto = ip[6]};

	if (!ip_is_6(ip))
		return (struct upper_layer){ip_header_length(ip),          l4_length(ip), get16(ip + 4),
					    (get16(ip + 6) & 0x1fffU) * 8, ip[9],         get16(ip + 6) & FRAG_MF};
	while (u.proto == NEXT_HOP_BY_HOP || u.proto == NEXT_ROUTING || u.proto == NEXT_FRAGMENT || u.proto == NEXT_OPTIONS) {
		const uint8_t *header = ip + u.at;

		if (u.proto == NEXT_FRAGMENT) {
			u.offset = get16(header + 2) & ~7U;
			u.more = header[3] & 1;
			u.id = get32(header + 4);
		}
		u.at += u.proto == NEXT_FRAGMENT ? 8 : (header[1] + 1U) * 8;
		u.proto = header[0];
	}
	u.length = 40U + get16(ip + 4) - u.at;
	return u;
}

/* RFC 8200 section 8.1; RFC 9293 section 3.1. ICMP for IPv4 has none. */
static inline uint32_t pseudo_header_sum(const uint8_t *ip, uint8_t proto, uint32_t length)
{
	if (ip_is_6(ip))
		return sum16(ip + 8, 32, proto + length);
	return proto == PROTO_ICMP ? 0 : sum16(ip + 12, 8, proto + length);
}

static inline uint32_t upper_check_offset(uint8_t proto)
{
	if (proto == PROTO_TCP)
		return 16;
	return proto == PROTO_UDP ? 6 : 2;
}

/* These two take whole packets of either family. */
static inline bool upper_check_valid(const uint8_t *ip)
{
	const struct upper_layer u = upper_layer(ip);

	return sum16(ip + u.at, u.length, pseudo_header_sum(ip, u.proto, u.length)) == 0xffff;
}

static inline void upper_check_set(uint8_t *ip)
{
	const struct upper_layer u = upper_layer(ip);
	uint8_t *check = ip + u.at + upper_check_offset(u.proto);
	uint32_t sum;

	put16(check, 0);
	sum = ~sum16(ip + u.at, u.length, pseudo_header_sum(ip, u.proto, u.length)) & 0xffff;
	put16(check, u.proto == PROTO_UDP && !sum ? 0xffff : sum);
}

/* Starts a frame. s->tos is the traffic class, s->ttl the hop limit, s->id the flow label. */
static inline uint8_t *packet6_header(struct packet *p, struct in6_addr from, struct in6_addr to, const struct packet_spec *s,
				      uint32_t payload)
{
	uint8_t *ip = p->bytes + PACKET_HEAD + 14;

	p->head = PACKET_HEAD;
	p->length = 14 + 40 + payload;
	packet_ethernet(p, s->eth_dst, s->eth_src, ETHER_IPV6);
	put32(ip, 6U << 28 | (uint32_t)s->tos << 20 | s->id);
	put16(ip + 4, payload);
	ip[6] = s->proto ? s->proto : PROTO_TCP;
	ip[7] = s->ttl ? s->ttl : 64;
	memcpy(ip + 8, &from, 16);
	memcpy(ip + 24, &to, 16);
	return ip;
}

/* A TCP or UDP packet. */
static inline void packet6_build(struct packet *p, struct in6_addr from, struct in6_addr to, const struct packet_spec *s)
{
	uint8_t *ip = packet6_header(p, from, to, s, packet_transport(p->bytes + PACKET_HEAD + 14 + 40, s));

	if (!s->no_check)
		upper_check_set(ip);
}

/* Inserts an extension header right behind the IPv6 header. It is all zeros: Pad1, no segments left, an atomic fragment. */
static inline uint8_t *packet6_extend(struct packet *p, uint8_t kind, uint32_t length)
{
	uint8_t *ip = packet_at(p, 14), *header = ip + 40;

	memmove(header + length, header, p->length - 14 - 40);
	memset(header, 0, length);
	header[0] = ip[6];
	header[1] = (uint8_t)(length / 8 - 1);
	ip[6] = kind;
	put16(ip + 4, get16(ip + 4) + length);
	p->length += length;
	return header;
}

/* Cuts a packet of either family, without options or extensions, to its part [from, to) of the upper layer. */
static inline void packet_fragment(struct packet *p, uint32_t id, uint32_t from, uint32_t to)
{
	uint8_t *ip = packet_at(p, 14), *header;
	const struct upper_layer u = upper_layer(ip);
	const bool more = to < u.length;
	const uint32_t length = (more ? to : u.length) - from;

	memmove(ip + u.at, ip + u.at + from, length);
	p->length = 14 + u.at + length;
	if (!ip_is_6(ip)) {
		put16(ip + 2, u.at + length);
		put16(ip + 4, id);
		put16(ip + 6, from / 8 | (more ? FRAG_MF : 0));
		ip_check_set(ip);
		return;
	}
	put16(ip + 4, length);
	header = packet6_extend(p, NEXT_FRAGMENT, 8);
	put16(header + 2, from | more);
	put32(header + 4, id);
}

struct error6 {
	struct in6_addr from, to;
	uint8_t type, code, hops;
	uint32_t word;   /* the MTU, or the pointer */
	uint32_t quoted; /* at most so many bytes; 0: all that fit (RFC 4443 section 2.4) */
};

static inline void packet6_error(struct packet *p, const struct error6 *e, const struct packet *about)
{
	const uint32_t most = e->quoted ? e->quoted : 1280 - 48, quoted = about->length - 14 < most ? about->length - 14 : most;
	uint8_t *ip = packet6_header(p, e->from, e->to, &(struct packet_spec){.proto = NEXT_ICMP6, .ttl = e->hops}, 8 + quoted);

	ip[40] = e->type;
	ip[41] = e->code;
	put32(ip + 44, e->word);
	memcpy(ip + 48, about->bytes + about->head + 14, quoted);
	upper_check_set(ip);
}

/* Gives a segment with one word of TCP options that MSS, in either family. */
static inline void packet_set_mss(struct packet *p, uint16_t mss)
{
	uint8_t *ip = packet_at(p, 14);

	put32(ip + upper_layer(ip).at + 20, 0x02040000U | mss);
	upper_check_set(ip);
}
#endif

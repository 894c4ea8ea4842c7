// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/frame.h"

#include <stddef.h>
#include <stdlib.h>

enum { ETHERNET = 14, TCP_HEADER = 20, MTU6_MIN = 1280 };

static struct frame *frame_new(struct label label, struct tuple tuple, struct packet_spec spec)
{
	struct frame *f = malloc(sizeof(*f));

	if (!f)
		abort();
	memset(f, 0, offsetof(struct frame, packet));
	f->label = label;
	spec.saddr = tuple.saddr;
	spec.daddr = tuple.daddr;
	spec.sport = tuple.sport;
	spec.dport = tuple.dport;
	if (tuple.ipv6)
		packet6_build(&f->packet, address6_of_host(tuple.saddr), address6_of_host(tuple.daddr), &spec);
	else
		packet_build(&f->packet, &spec);
	return f;
}

struct frame *frame_tcp(struct label label, struct tuple tuple, const struct segment *segment)
{
	const struct packet_spec spec = {
	    .payload = segment->length, .tcp_flags = segment->flags, .fragment = FRAG_DF, .no_check = true};
	struct frame *f = frame_new(label, tuple, spec);
	uint8_t *ip = packet_at(&f->packet, ETHERNET), *tcp = ip + upper_layer(ip).at;

	put32(tcp + 4, segment->seq);
	put32(tcp + 8, segment->ack);
	upper_check_set(ip);
	return f;
}

struct frame *frame_udp(struct label label, struct tuple tuple, uint16_t payload)
{
	return frame_new(label, tuple, (struct packet_spec){.proto = PROTO_UDP, .payload = payload});
}

struct frame *frame_split(struct frame *f, uint16_t id, uint16_t bytes)
{
	struct frame *rest = malloc(sizeof(*rest));

	if (!rest)
		abort();
	*rest = *f;
	packet_fragment(&f->packet, id, 0, bytes);
	packet_fragment(&rest->packet, id, bytes, UINT16_MAX);
	return rest;
}

const uint8_t *frame_ip(const struct frame *f)
{
	return f->packet.bytes + f->packet.head + ETHERNET;
}

uint8_t frame_protocol(const struct frame *f)
{
	const uint8_t proto = upper_layer(frame_ip(f)).proto;

	return proto == NEXT_ICMP6 ? PROTO_ICMP : proto;
}

const uint8_t *frame_quote(const struct frame *f)
{
	return frame_ip(f) + upper_layer(frame_ip(f)).at + 8;
}

uint16_t mss_for(uint32_t mtu, bool ipv6)
{
	return (uint16_t)(mtu - TCP_HEADER - (ipv6 ? 40 : 20));
}

uint16_t frame_reported_mss(const struct frame *f)
{
	const uint8_t *icmp = frame_quote(f) - 8;

	if (ip_is_6(frame_ip(f)))
		return icmp[0] == ERROR6_TOO_BIG && get32(icmp + 4) >= MTU6_MIN ? mss_for(get32(icmp + 4), true) : 0;
	return icmp[0] == 3 && icmp[1] == 4 ? mss_for(get16(icmp + 6), false) : 0;
}

struct tuple tuple_of(const uint8_t *ip)
{
	const struct upper_layer u = upper_layer(ip);
	struct tuple t = {.ipv6 = ip_is_6(ip)};

	t.saddr = t.ipv6 ? address6_host(ip + 8) : get32(ip + 12);
	t.daddr = t.ipv6 ? address6_host(ip + 24) : get32(ip + 16);
	if (!u.offset) {
		t.sport = get16(ip + u.at);
		t.dport = get16(ip + u.at + 2);
	}
	return t;
}

struct segment segment_of(const uint8_t *ip)
{
	const struct upper_layer u = upper_layer(ip);

	return (struct segment){.seq = get32(ip + u.at + 4),
				.ack = get32(ip + u.at + 8),
				.length = (uint16_t)(u.length - TCP_HEADER),
				.flags = ip[u.at + 13]};
}

struct tuple tuple_reverse(struct tuple t)
{
	return (struct tuple){t.daddr, t.saddr, t.dport, t.sport, t.ipv6};
}

bool tuple_equal(struct tuple a, struct tuple b)
{
	return a.saddr == b.saddr && a.sport == b.sport && a.daddr == b.daddr && a.dport == b.dport && a.ipv6 == b.ipv6;
}

bool frame_checksums_valid(const struct frame *f)
{
	const uint8_t *ip = frame_ip(f);
	const struct upper_layer u = upper_layer(ip);

	if (get16(ip - 2) != (ip_is_6(ip) ? ETHER_IPV6 : 0x0800) || f->packet.length != ETHERNET + u.at + u.length ||
	    (!ip_is_6(ip) && !ip_check_valid(ip)))
		return false;
	return u.more || u.offset || upper_check_valid(ip);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/frame.h"

#include <stddef.h>
#include <stdlib.h>

enum { ETHERNET = 14, IP_HEADER = 20, FRAG_OFFSET = 0x1fff };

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
	packet_build(&f->packet, &spec);
	return f;
}

struct frame *frame_tcp(struct label label, struct tuple tuple, const struct segment *segment)
{
	const struct packet_spec spec = {.payload = segment->length,
					 .tcp_flags = segment->flags,
					 .fragment = FRAG_DF,
					 .no_check = true};
	struct frame *f = frame_new(label, tuple, spec);
	uint8_t *ip = packet_at(&f->packet, ETHERNET);

	put32(ip + IP_HEADER + 4, segment->seq);
	put32(ip + IP_HEADER + 8, segment->ack);
	l4_check_set(ip, l4_length(ip));
	return f;
}

struct frame *frame_udp(struct label label, struct tuple tuple, uint16_t id, uint16_t payload)
{
	return frame_new(label, tuple,
			 (struct packet_spec){.proto = PROTO_UDP, .id = id, .payload = payload});
}

struct frame *frame_split(struct frame *f, uint16_t bytes)
{
	uint8_t *ip = packet_at(&f->packet, ETHERNET);
	const struct packet_spec spec = {.proto = ip[9],
					 .id = get16(ip + 4),
					 .fragment = bytes / 8,
					 .payload = (uint16_t)(l4_length(ip) - bytes)};
	struct frame *rest = frame_new(f->label, tuple_of(ip), spec);

	memcpy(packet_at(&rest->packet, ETHERNET + IP_HEADER), ip + IP_HEADER + bytes,
	       spec.payload);
	put16(ip + 2, (uint32_t)IP_HEADER + bytes);
	put16(ip + 6, FRAG_MF);
	ip_check_set(ip);
	f->packet.length -= spec.payload;
	return rest;
}

const uint8_t *frame_ip(const struct frame *f)
{
	return f->packet.bytes + f->packet.head + ETHERNET;
}

struct tuple tuple_of(const uint8_t *ip)
{
	struct tuple t = {.saddr = get32(ip + 12), .daddr = get32(ip + 16)};

	if (!(get16(ip + 6) & FRAG_OFFSET)) {
		t.sport = get16(ip + IP_HEADER);
		t.dport = get16(ip + IP_HEADER + 2);
	}
	return t;
}

struct segment segment_of(const uint8_t *ip)
{
	return (struct segment){.seq = get32(ip + IP_HEADER + 4),
				.ack = get32(ip + IP_HEADER + 8),
				.length = (uint16_t)(get16(ip + 2) - TCP_HEADERS),
				.flags = ip[IP_HEADER + 13]};
}

struct tuple tuple_reverse(struct tuple t)
{
	return (struct tuple){t.daddr, t.saddr, t.dport, t.sport};
}

bool tuple_equal(struct tuple a, struct tuple b)
{
	return a.saddr == b.saddr && a.sport == b.sport && a.daddr == b.daddr && a.dport == b.dport;
}

bool frame_checksums_valid(const struct frame *f)
{
	const uint8_t *ip = frame_ip(f);

	if (!ip_check_valid(ip))
		return false;
	if (get16(ip + 6) & (FRAG_MF | FRAG_OFFSET))
		return true;
	return ip[9] == PROTO_ICMP ? icmp_check_valid(ip) : l4_check_valid(ip);
}

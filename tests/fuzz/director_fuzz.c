// SPDX-License-Identifier: BSD-2-Clause
/*
 * libFuzzer over the director: frames one after the other through a node that has a service for each way of forwarding,
 * and a flow table of 16 entries. The bed judges each frame that comes out, and the tables in the end.
 *
 * Input: records of | control | template | length | bytes |. The bytes are XORed onto a good frame, because the fuzzer
 * could not guess the source port to which a server replies.
 *   control   bits 0-2: the service; bits 3-4: the client's port; bits 5-6: the time that passes; bit 7: the frame
 *             is cut behind the bytes
 *   template  bits 0-2: TCP flags, or UDP; bits 3-4: a request, a reply to the last forwarded one, or an ICMP error
 *             about either; bits 5-6: a fragment; bit 7: the payload is near the MTU
 */
#include <stddef.h>

#include "tests/unit/lbtables/director/bed.h"

enum { RECORDS_MAX = 32, GROUPS = 2, SERVICES = LB_FORWARD_GUE + 1 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct bed *open_bed(void)
{
	struct bed *b = bed_open(GROUPS, 1);

	for (uint8_t forward = 0; forward < SERVICES; forward++) {
		const struct director_server servers[] = {bed_server(1, forward, 1), bed_server(2, forward, 2)};
		const struct director_service service = {
		    .name = BED_PORT + forward,
		    .servers = servers,
		    .server_count = 2,
		    .ring_size = 61,
		    .balancing = {.affinity_s = forward % 2 * 10U, .affinity_prefix = 32, .max_connections = 2}};

		BED_CHECK(bed_set(b, &service) > 0);
	}
	return b;
}

static void reset(struct bed *b)
{
	const struct lb_director_tables *t = &b->tables.director;

	b->env.now_ns += 86400 * BED_SECOND;
	director_sweep(&b->tables.director, 0, GROUPS, b->env.now_ns);
	BED_CHECK(!t->tags[0] && !t->tags[1]);
	for (uint32_t id = 1; id <= t->director->next_server; id++) {
		BED_CHECK(!t->loads[id]);
		t->servers[id].path_mtu = 0;
	}
	memset(b->env.fragments, 0, sizeof(b->env.fragments));
	b->env.now_ns = 1000 * BED_SECOND;
}

/* last: the last request as its server got it. Returns whether the node's own kernel sends the frame. */
static bool build(struct packet *p, const uint8_t *record, const struct outcome *last, const struct packet *last_frame)
{
	static const uint8_t flags[] = {TCP_SYN, TCP_ACK, TCP_SYN | TCP_ACK, TCP_FIN | TCP_ACK, TCP_RST, TCP_FIN, 0, 0};
	static const uint16_t fragments[] = {FRAG_DF, 0, FRAG_MF, 3};
	const struct tuple client = {BED_CLIENT(0), BED_VIP, (uint16_t)(40000 + (record[0] >> 3 & 3)),
				     (uint16_t)(BED_PORT + (record[0] & 7))};
	const uint32_t kind = record[1] >> 3 & 3;
	struct packet_spec s = bed_spec(kind == 0 ? client : tuple_reverse(kind == 1 ? last->tuple : client), flags[record[1] & 7]);
	struct packet quoted;

	s.fragment = fragments[record[1] >> 5 & 3];
	s.payload = record[1] >> 7 ? 1461 : 8;
	packet_build(kind == 2 ? &quoted : p, &s);
	if (kind == 2)
		packet_icmp(p, BED_ROUTER, BED_VIP, 3, 4, 1000, &quoted, 28);
	if (kind == 3)
		packet_icmp(p, BED_ROUTER, get32(last_frame->bytes + last_frame->head + 26), 3, 4, 1000, last_frame, 64);
	return kind % 2 && last->forward == LB_FORWARD_LOCAL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint32_t seconds[] = {0, 3, 70, 1000};
	static struct bed *b;
	struct packet p, last_frame = {.head = 0};
	struct outcome last = {0};

	b = b ? b : open_bed();
	for (int i = 0; i < RECORDS_MAX && size >= 3; i++) {
		const uint32_t length = data[2] < size - 3 ? data[2] : (uint32_t)size - 3;
		const bool from_node = build(&p, data, &last, &last_frame);
		struct outcome o;

		for (uint32_t at = 0; at < length; at++)
			*packet_at(&p, at) = data[3 + at] ^ (at < p.length ? *packet_at(&p, at) : 0);
		p.length = data[0] >> 7 || length > p.length ? length : p.length;
		b->env.now_ns += seconds[data[0] >> 5 & 3] * BED_SECOND;
		o = bed_send(b, &p, from_node);
		if (o.action == LB_DIRECT_TO_SERVER || o.action == LB_DIRECT_TO_NODE) {
			last = o;
			memcpy(last_frame.bytes, packet_at(&p, 0), p.length);
		}
		data += 3 + length;
		size -= 3 + length;
	}
	reset(b);
	return 0;
}

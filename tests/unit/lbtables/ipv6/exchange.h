/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_IPV6_EXCHANGE_H
#define FL_TESTS_UNIT_LBTABLES_IPV6_EXCHANGE_H
/* Sends frames to node 0 of mesh6.h and checks what comes out, through wire.h's functions. */
#include "tests/unit/bpf/wire.h"
#include "tests/unit/lbtables/golden.h"
#include "tests/unit/lbtables/ipv6/mesh6.h"

#define FOR_BOTH_TASKS(service)   for (enum service6 service = NATIVE; service <= TRANSLATED; service++)
#define FOR_BOTH_PROTOCOLS(proto) for (uint8_t proto = PROTO_TCP; proto <= PROTO_UDP; proto += PROTO_UDP - PROTO_TCP)

/* The test that includes this file supplies these two. */
static void send_frame(enum wire_end end, struct packet p);
/* Does tc make the errors about frames from this end? It alters their quote (lb_close_quoted_checksum). */
static bool tc_answers(enum wire_end end, bool tunnelled);

/* From a client port of its own. */
static inline struct talk new_talk(enum service6 service, uint8_t proto)
{
	static uint16_t port = 30000;

	return (struct talk){CLIENT6, FRONTEND6(0), service, {.sport = ++port, .proto = proto, .payload = 45}};
}

static inline enum wire_end task_end(const struct talk *t)
{
	return t->service == TRANSLATED ? TASK2 : TASK1;
}

/* From the EtherType on; got may have a tunnel's header in front. */
static inline void assert_packet(struct packet *got, uint32_t tunnel, struct packet *want)
{
	assert_int_equal(got->length, tunnel + want->length);
	assert_memory_equal(packet_at(got, tunnel + 12), packet_at(want, 12), want->length - 12);
}

static inline void expect(enum wire_end end, struct packet want)
{
	struct packet got;

	wire_take(end, &got, NULL);
	assert_packet(&got, 0, &want);
	if (end != OUTSIDE)
		assert_memory_equal(packet_at(&got, 0), packet_at(&want, 0), 12);
}

/* On its way to node 1: for its task, or as a reply. */
static inline void expect_tunnelled(struct packet want, bool reply)
{
	uint8_t dst[6], src[6];
	const struct outer_expected outer = {.saddr = NODE_VTEP(0),
					     .daddr = NODE_VTEP(1),
					     .inner_tos = (uint8_t)(get16(packet_at(&want, 14)) >> 4),
					     .inner_length = want.length,
					     .inner_dst = reply ? mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(1)) : task_mac(dst, 1, 1),
					     .inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(0)),
					     .inner_type = ETHER_IPV6};
	struct packet got;

	wire_take(OUTSIDE, &got, NULL);
	assert_outer(&got, &outer);
	assert_packet(&got, 50, &want);
}

static inline bool came_by_node1(const struct talk *t)
{
	const struct in6_addr theirs = FRONTEND6(1);

	return memcmp(&t->frontend, &theirs, sizeof(theirs)) == 0;
}

/* These two go the talk's way: by the uplink, or through node 1. */
static inline void client_sends(const struct talk *t, struct packet p)
{
	send_frame(OUTSIDE, came_by_node1(t) ? from_node1(p, talk_task(t), t->spec.tos & 3) : p);
}

static inline void client_expects(const struct talk *t, struct packet want)
{
	if (came_by_node1(t))
		expect_tunnelled(want, true);
	else
		expect(OUTSIDE, want);
}

static inline void assert_request_passes(const struct talk *t)
{
	client_sends(t, client_request(t));
	expect(task_end(t), task_request(t));
}

static inline void assert_reply_passes(const struct talk *t)
{
	send_frame(task_end(t), task_reply(t));
	client_expects(t, client_reply(t));
}

/* A talk with a flow, which came in at that node. */
static inline struct talk open_talk(enum service6 service, uint8_t proto, uint32_t entry)
{
	struct talk t = new_talk(service, proto);

	t.frontend = FRONTEND6(entry);
	t.spec.tcp_flags = TCP_SYN;
	assert_request_passes(&t);
	t.spec.tcp_flags = TCP_SYN | TCP_ACK;
	assert_reply_passes(&t);
	t.spec.tcp_flags = TCP_ACK;
	assert_request_passes(&t);
	return t;
}

/* The node's own error about a packet. It comes from that packet's destination, and quotes its first 104 bytes. */
static inline void expect_error(enum wire_end end, bool tunnelled, struct packet about, uint8_t type, uint8_t code, uint32_t mtu)
{
	enum { QUOTE = 14 + 48 };
	const struct upper_layer u = upper_layer(packet_at(&about, 14));
	struct error6 e = {.type = type, .code = code, .word = mtu, .quoted = 104};
	struct packet got, want;

	wire_take(end, &got, NULL);
	memcpy(&e.from, packet_at(&about, 14 + 24), 16);
	memcpy(&e.to, packet_at(&about, 14 + 8), 16);
	if (tc_answers(end, tunnelled) && u.at == 40) {
		const uint32_t altered = 40 + upper_check_offset(u.proto) - 2;

		memcpy(packet_at(&about, 14 + altered), packet_at(&got, QUOTE + altered), 4);
	}
	packet6_error(&want, &e, &about);
	assert_packet(&got, 0, &want);
}
#endif

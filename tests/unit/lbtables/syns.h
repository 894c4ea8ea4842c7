/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_SYNS_H
#define FL_TESTS_UNIT_LBTABLES_SYNS_H
/* Handshakes with TCP options, by hand. From RFC 9293, RFC 7323 and RFC 2018, without the decision's code. */
#include "tests/unit/lbtables/golden.h"

enum { SYN_SEQ = 0x01020304 /* packets.h's */, SYN_TIMESTAMP = 0x0a0b0c0d };

struct syn_options {
	uint16_t mss; /* 0: none */
	bool timestamps, sack, scales;
	uint8_t scale;
};

struct syn_ack {
	struct syn_options options;
	uint32_t seq, timestamp, echo, frame_length;
	uint16_t window;
};

static inline void segment_build(struct packet *p, struct packet_spec s, const uint8_t *options, uint32_t length)
{
	s.tcp_options = (uint8_t)((length + 3) / 4);
	packet_build(p, &s);
	memcpy(packet_at(p, 54), options, length);
	l4_check_set(packet_at(p, 14), l4_length(packet_at(p, 14)));
}

static inline uint32_t timestamps_put(uint8_t *at, uint32_t value, uint32_t echo)
{
	put16(at, 0x080a);
	put32(at + 2, value);
	put32(at + 6, echo);
	return 10;
}

/* Without padding between the options, and in another order than Linux's. */
static inline void syn_build(struct packet *p, struct packet_spec s, const struct syn_options *offer)
{
	uint8_t options[40], *at = options;

	if (offer->scales) {
		memcpy(at, (const uint8_t[]){3, 3, offer->scale}, 3);
		at += 3;
	}
	if (offer->timestamps)
		at += timestamps_put(at, SYN_TIMESTAMP, 0);
	if (offer->mss) {
		put32(at, 0x02040000U | offer->mss);
		at += 4;
	}
	if (offer->sack) {
		put16(at, 0x0402);
		at += 2;
	}
	segment_build(p, s, options, (uint32_t)(at - options));
}

static inline void ack_build(struct packet *p, struct packet_spec s, const struct syn_ack *answer)
{
	uint8_t options[12] = {1, 1};

	timestamps_put(options + 2, SYN_TIMESTAMP + 1, answer->timestamp);
	segment_build(p, s, options, answer->options.timestamps ? sizeof(options) : 0);
	put32(packet_at(p, 38), SYN_SEQ + 1);
	put32(packet_at(p, 42), answer->seq + 1);
	l4_check_set(packet_at(p, 14), l4_length(packet_at(p, 14)));
}

/* Fails the test unless the frame is a well-formed answer to that SYN. */
static inline struct syn_ack syn_ack_read(struct packet *p, const struct packet_spec *syn)
{
	const uint8_t *ip = packet_at(p, 14), *tcp = ip + 20, *end = tcp + (tcp[12] >> 4) * 4;
	struct syn_ack answer = {.seq = get32(tcp + 4), .window = get16(tcp + 14), .frame_length = p->length};

	assert_int_equal(get16(packet_at(p, 12)), 0x0800);
	assert_true(ip_check_valid(ip) && l4_check_valid(ip));
	assert_int_equal(get16(ip + 2), end - ip);
	assert_int_equal(get32(ip + 12), syn->daddr);
	assert_int_equal(get32(ip + 16), syn->saddr);
	assert_int_equal(get32(tcp), (uint32_t)syn->dport << 16 | syn->sport);
	assert_int_equal(get32(tcp + 8), SYN_SEQ + 1);
	assert_int_equal(tcp[13], TCP_SYN | TCP_ACK);
	assert_int_not_equal(answer.window, 0);
	for (const uint8_t *at = tcp + 20; at < end && *at; at += *at == 1 ? 1 : at[1]) {
		assert_true(*at == 1 || (at[1] >= 2 && at + at[1] <= end));
		if (*at == 2) {
			answer.options.mss = get16(at + 2);
		} else if (*at == 3) {
			answer.options.scales = true;
			answer.options.scale = at[2];
		} else if (*at == 4) {
			answer.options.sack = true;
		} else if (*at == 8) {
			answer.options.timestamps = true;
			answer.timestamp = get32(at + 2);
			answer.echo = get32(at + 6);
		}
	}
	return answer;
}
#endif

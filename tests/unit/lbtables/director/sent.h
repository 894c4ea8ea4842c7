/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_SENT_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_SENT_H
/* Single packets with chosen numbers, and what the director makes of them. */
#include "tests/unit/lbtables/director/cases.h"

enum { FIRST = 1000000, SERVER_FIRST = 7000000 };

struct sent {
	struct outcome outcome;
	uint32_t seq, ack, payload;
	uint16_t id;
	uint8_t flags;
};

static inline struct sent send_spec(struct packet_spec spec, uint32_t seq, uint32_t ack)
{
	struct packet p;
	struct sent s;
	uint8_t *ip;

	packet_build(&p, &spec);
	if (spec.proto == PROTO_TCP) {
		put32(packet_at(&p, 38), seq);
		put32(packet_at(&p, 42), ack);
		l4_check_set(packet_at(&p, 14), l4_length(packet_at(&p, 14)));
	}
	s.outcome = bed_send(bed, &p, false);
	ip = packet_at(&p, 14);
	return (struct sent){s.outcome, get32(ip + 24), get32(ip + 28), l4_length(ip) - 20, get16(ip + 4), ip[33]};
}

static inline struct sent send_tcp(struct tuple t, uint8_t flags, uint32_t seq, uint32_t ack, uint16_t payload)
{
	struct packet_spec spec = bed_spec(t, flags);

	spec.payload = payload;
	return send_spec(spec, seq, ack);
}

static inline void assert_dropped(struct sent s, uint8_t reason)
{
	assert_int_equal(s.outcome.action, LB_DIRECT_DROP);
	assert_int_equal(s.outcome.reason, reason);
}
#endif

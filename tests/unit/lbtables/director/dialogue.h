/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_DIALOGUE_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_DIALOGUE_H
/* Both ends of a TCP connection with right numbers and timestamps, on links without loss or delay. */
#include "tests/unit/lbtables/director/cases.h"

enum end { CLIENT, SERVER };

struct dialogue {
	struct tuple tuple;
	struct outcome seen; /* its SYN, at the server */
	uint32_t next[2];    /* by enum end */
	uint32_t stamp;      /* the client's */
	bool is_stamped;
};

/* Sends a segment without moving its sender's number on. True: it has reached the other end. */
static inline bool dialogue_try(struct dialogue *c, enum end from, uint8_t flags, uint16_t payload)
{
	struct packet_spec spec = bed_spec(from == CLIENT ? c->tuple : tuple_reverse(c->seen.tuple), flags);
	struct outcome o;
	struct packet p;

	spec.fragment = FRAG_DF;
	spec.tcp_options = c->is_stamped ? 3 : 0;
	spec.payload = payload;
	packet_build(&p, &spec);
	put32(packet_at(&p, 38), c->next[from]);
	put32(packet_at(&p, 42), c->next[!from]);
	if (c->is_stamped) {
		put32(packet_at(&p, 54), 0x0101080a);
		put32(packet_at(&p, 58), c->stamp);
	}
	l4_check_set(packet_at(&p, 14), l4_length(packet_at(&p, 14)));
	o = bed_send(bed, &p, false);
	if (flags == TCP_SYN) {
		c->seen = o;
		c->is_stamped &= get16(packet_at(&p, 56)) == 0x080a;
	}
	return bed_is_forwarded(&o) && tuple_equals(o.tuple, from == CLIENT ? c->seen.tuple : tuple_reverse(c->tuple));
}

static inline void dialogue_send(struct dialogue *c, enum end from, uint8_t flags, uint16_t payload)
{
	assert_true(dialogue_try(c, from, flags, payload));
	c->next[from] += payload + (flags & (TCP_SYN | TCP_FIN) ? 1U : 0U);
}

static inline struct dialogue dialogue_new(uint32_t n, uint64_t *seed)
{
	struct dialogue c = {.tuple = client(n), .is_stamped = true};

	c.next[CLIENT] = bed_below(seed, UINT32_MAX);
	c.next[SERVER] = bed_below(seed, UINT32_MAX);
	c.stamp = bed_below(seed, UINT32_MAX);
	return c;
}

static inline void dialogue_connect(struct dialogue *c)
{
	dialogue_send(c, CLIENT, TCP_SYN, 0);
	dialogue_send(c, SERVER, TCP_SYN | TCP_ACK, 0);
	dialogue_send(c, CLIENT, TCP_ACK, 0);
}

static inline struct dialogue dialogue_open(uint32_t n, uint64_t *seed)
{
	struct dialogue c = dialogue_new(n, seed);

	dialogue_connect(&c);
	return c;
}

static inline void dialogue_close(struct dialogue *c, enum end first)
{
	dialogue_send(c, first, TCP_FIN | TCP_ACK, 10);
	dialogue_send(c, !first, TCP_FIN | TCP_ACK, 0);
	dialogue_send(c, first, TCP_ACK, 0);
}

/* Lets the time of one of so many events in a second pass. The sweep takes a quarter of the table each second, as the daemon's. */
static inline void dialogue_pace(uint32_t rate)
{
	struct lb_director_tables *t = &bed->tables.director;
	const uint64_t second = bed->env.now_ns / BED_SECOND;

	bed->env.now_ns += BED_SECOND / rate;
	if (bed->env.now_ns / BED_SECOND != second)
		director_sweep(t, second % 4 * (t->groups / 4), t->groups / 4, bed->env.now_ns);
}
#endif

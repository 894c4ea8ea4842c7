/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_IPV6_FRAMES6_H
#define FL_TESTS_UNIT_LBTABLES_IPV6_FRAMES6_H
/* Frames of every kind for node 0 of mesh6.h, by choice or from a seed. They share few addresses and ports, so they meet flows. */
#include "tests/unit/lbtables/ipv6/mesh6.h"

enum way6 { WAY6_ENTRY, WAY6_TUNNEL, WAY6_SEARCH, WAY6_RETURN, WAY6_TASK, WAYS6 };
enum shape6 { SHAPE6_PLAIN, SHAPE6_EXTENDED, SHAPE6_FIRST, SHAPE6_LATER, SHAPE6_ERROR, SHAPES6 };

struct choice6 {
	struct talk talk;
	enum way6 way;
	enum shape6 shape;
	uint32_t variant; /* picks among a shape's and a way's details */
};

static inline void frames6_error(const struct choice6 *c, struct packet *p)
{
	const uint8_t kind = (uint8_t)(1 + c->variant % 4);
	const struct talk *t = &c->talk;
	struct error6 e = {ROUTER6, t->frontend, kind, (uint8_t)(c->variant / 4 % 5), .word = 1280, .quoted = 96};
	struct packet about = client_reply(t);

	if (c->way == WAY6_TASK || c->way == WAY6_RETURN) {
		about = c->way == WAY6_TASK ? task_request(t) : client_request(t);
		e.from = c->way == WAY6_TASK ? TASK6 : t->frontend;
		e.to = t->client;
	}
	if (c->variant / 32 % 4 == 1)
		packet_fragment(&about, 7, 0, 24);
	if (ip_is_6(packet_at(&about, 14)))
		packet6_error(p, &e, &about);
	else
		packet_icmp(p, TASK_ADDR(0, 2), get32(packet_at(&about, 26)), kind == 3 ? 11 : 3, e.code, 1300, &about, 28);
}

static inline void frames6_shape(const struct choice6 *c, struct packet *p)
{
	static const uint8_t kinds[] = {NEXT_OPTIONS, NEXT_ROUTING, NEXT_FRAGMENT, NEXT_HOP_BY_HOP};
	const bool can_split = upper_layer(packet_at(p, 14)).length > 24;

	if (c->shape == SHAPE6_ERROR)
		frames6_error(c, p);
	else if (c->shape == SHAPE6_FIRST && can_split)
		packet_fragment(p, 1 + c->variant % 2, 0, 24);
	else if (c->shape == SHAPE6_LATER && can_split)
		packet_fragment(p, 1 + c->variant % 2, 24, UINT16_MAX);
	for (uint32_t i = 0; c->shape == SHAPE6_EXTENDED && ip_is_6(packet_at(p, 14)) && i < 4; i++)
		if ((c->variant % 15 + 1) >> i & 1)
			packet6_extend(p, kinds[i], kinds[i] == NEXT_FRAGMENT ? 8 : 8 + c->variant / 16 % 8 * 8);
}

/* Returns the task that sends the frame; 0: it arrives on the uplink. */
static inline uint32_t frames6_build(const struct choice6 *c, struct packet *p)
{
	static const uint8_t steps[] = {0, STEP_REDIRECT, STEP_FOUND, STEP_WALK, STEP_UP, STEP_DOWN, STEP_UNKNOWN, STEP_TOO_BIG};
	const struct talk *t = &c->talk;
	const uint32_t detail = c->variant / 256;
	const uint8_t outer_tos = (detail / 64 % 4 ? t->spec.tos : detail) & 3;
	struct search_spec search = {NODE_VTEP(1),
				     NODE_VTEP(0),
				     NODE_VTEP(detail / 8 % 2),
				     NODE_VTEP(detail / 16 % 2),
				     .word = talk_task(t),
				     .step = steps[detail % 8],
				     .tos = outer_tos};

	if (c->way == WAY6_TASK)
		*p = task_reply(t);
	else
		*p = c->way == WAY6_RETURN ? client_reply(t) : client_request(t);
	frames6_shape(c, p);
	if (!search.step)
		search.word = BACKEND(0, talk_task(t));
	if (c->way == WAY6_SEARCH)
		packet_search(p, &search);
	else if (c->way == WAY6_TUNNEL || c->way == WAY6_RETURN)
		*p = from_node1(*p, c->way == WAY6_RETURN ? 0 : talk_task(t), outer_tos);
	return c->way == WAY6_TASK ? talk_task(t) : 0;
}

struct draws6 {
	uint64_t state;
	struct in6_addr twins[2];
	struct choice6 last;
};

static inline struct draws6 draws6_start(uint64_t seed)
{
	struct draws6 d = {.state = seed, .twins = {CLIENT6, IP6(0xc11e, 0x4321, 0)}};

	twins_search(mesh6_key, d.twins);
	return d;
}

/* SplitMix64. */
static inline uint32_t draw6_below(struct draws6 *d, uint32_t bound)
{
	uint64_t x = d->state += 0x9e3779b97f4a7c15;

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return (uint32_t)((x >> 32) * bound >> 32);
}

/* Mostly the last talk goes on. */
static inline void draw6_choice(struct draws6 *d)
{
	static const uint8_t flags[] = {TCP_SYN | TCP_ACK, TCP_FIN | TCP_ACK, TCP_RST | TCP_ACK, TCP_RST, TCP_SYN};
	static const uint16_t long_payloads[] = {600, 1389, 1401, 1439, 1443};
	struct choice6 *c = &d->last;
	struct talk *t = &c->talk;
	const bool begins = !t->spec.sport || !draw6_below(d, 12);

	if (begins) {
		t->service = (enum service6)(draw6_below(d, SERVICES6 + 2) % SERVICES6);
		t->spec.sport = (uint16_t)(40000 + draw6_below(d, 4));
		t->spec.proto = draw6_below(d, 3) ? PROTO_TCP : PROTO_UDP;
	}
	if (begins || !draw6_below(d, 12)) {
		t->client = d->twins[draw6_below(d, 2)];
		t->frontend = draw6_below(d, 2) ? VIP6 : FRONTEND6(t->spec.sport % 2);
	}
	c->way = (enum way6)draw6_below(d, begins ? WAY6_SEARCH : WAYS6);
	c->shape = draw6_below(d, 2) ? SHAPE6_PLAIN : (enum shape6)draw6_below(d, SHAPES6);
	c->variant = draw6_below(d, 1 << 16);
	t->spec.tcp_flags = draw6_below(d, 6) ? TCP_ACK : flags[draw6_below(d, sizeof(flags))];
	if (begins)
		t->spec.tcp_flags = TCP_SYN;
	t->spec.payload = (uint16_t)(draw6_below(d, 8) ? draw6_below(d, 80) : long_payloads[draw6_below(d, 5)] + c->variant % 3);
	t->spec.ttl = (uint8_t)(draw6_below(d, 16) ? 64 : 1 + draw6_below(d, 2));
	t->spec.tos = (uint8_t)draw6_below(d, 256);
	t->spec.id = (uint16_t)draw6_below(d, 1 << 16);
}

static inline void draw6_mutation(struct draws6 *d, struct packet *p)
{
	static const uint8_t values[] = {0, 1, 6, 8, 17, 43, 44, 58, 60, 0x45, 0x50, 0x60, 0x80, 0xff};
	const uint32_t way = draw6_below(d, 8), headers = p->length < 176 ? p->length : 176;
	uint8_t *byte = packet_at(p, draw6_below(d, headers));

	if (way == 0) {
		p->length = 14 + draw6_below(d, p->length - 13);
	} else if (way == 1) {
		memset(packet_at(p, p->length), 0x5a, 64);
		p->length += draw6_below(d, 64);
	} else if (way < 4) {
		*byte = values[draw6_below(d, sizeof(values))];
	} else {
		*byte ^= (uint8_t)(1U << draw6_below(d, 8));
	}
}

/* The next frame; a third of them are mutated. Returns as frames6_build. */
static inline uint32_t draw6_frame(struct draws6 *d, struct packet *p)
{
	uint32_t task;

	draw6_choice(d);
	task = frames6_build(&d->last, p);
	while (!draw6_below(d, 3))
		draw6_mutation(d, p);
	return task;
}
#endif

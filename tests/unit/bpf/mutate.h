/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_MUTATE_H
#define FL_TESTS_UNIT_BPF_MUTATE_H
/* Random packets of the corpus, damage to them, and changes of the tables under them. */
#include "tests/unit/lbtables/corpus.h"

struct mutator {
	uint64_t state; /* SplitMix64 */
};

static inline uint32_t mutator_next(struct mutator *m)
{
	uint64_t x = m->state += 0x9e3779b97f4a7c15ULL;

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return (uint32_t)((x ^ x >> 31) >> 16);
}
static inline uint32_t mutator_below(struct mutator *m, uint32_t bound)
{
	return mutator_next(m) % bound;
}

/* Makes it a packet of a flow that the node has, if the way that is drawn holds one. */
static inline void mutate_meet_flow(struct mutator *m, struct node *n, struct corpus_choice *c)
{
	static const enum corpus_shape often[] = {SHAPE_ACK, SHAPE_DATA, SHAPE_DATA, SHAPE_SYN};
	const uint32_t at = mutator_below(m, (n->tables.config->flow_mask + 1) * LB_WAYS);
	struct lb_flow flow = n->tables.flows[at / LB_WAYS].way[at % LB_WAYS];
	uint32_t via;

	if (n->env.spilled_count && !mutator_below(m, 4)) {
		const uint32_t i = mutator_below(m, n->env.spilled_count);

		flow = (struct lb_flow){n->env.spilled[i].key.flow, n->env.spilled[i].value};
	}
	if (!flow.key)
		return;
	via = lb_flow_via(flow.value);
	c->client = BE32(lb_flow_client(flow.key)) - CLIENT;
	c->client_port = BE16(lb_flow_client_port(flow.key));
	c->task = lb_flow_task(flow.key);
	if (mutator_below(m, 4))
		c->shape = lb_flow_is_udp(flow.key) ? SHAPE_UDP : often[mutator_below(m, 4)];
	if (!mutator_below(m, 8)) /* the same port towards another frontend */
		return;
	if (flow.value & LB_FLOW_ALIASED && c->wrap != WRAP_TASK)
		c->client_port = BE16(lb_alias_client_port(
		    &n->env, flow.key, flow.value,
		    lb_flow_published(&n->env, flow.key, flow.value).target_port_be));
	c->port = (uint32_t)(BE16(lb_flow_port(flow.value)) - CORPUS_PORT) % CORPUS_PORTS;
	c->addr = via >= VIA_VIP ? 1 : via == 1 ? 0 : via;
	c->entry = via >= VIA_VIP ? via % NODES : via - 1;
}

/* A step of the corpus, and now and then other numbers in it. */
static inline void mutate_step(struct mutator *m, struct corpus_choice *c)
{
	corpus_choose_step(c, mutator_below(m, CORPUS_STEPS));
	if (!mutator_below(m, 4))
		c->origin = mutator_below(m, NODES + 2);
	if (!mutator_below(m, 4))
		c->asked = mutator_below(m, NODES);
	if (c->word == CORPUS_DIGEST && !mutator_below(m, 4))
		c->word ^= mutator_below(m, 16);
	else if (c->word == 1)
		c->word = c->task;
}

/* Few clients and ports, so that packets meet flows; some many, so that buckets fill up. */
static inline void mutate_choice(struct mutator *m, struct node *n, struct corpus_choice *c)
{
	memset(c, 0, sizeof(*c));
	c->wrap = mutator_below(m, WRAPS);
	c->shape = mutator_below(m, 8) ? mutator_below(m, SHAPES) : SHAPE_SYN;
	c->port = mutator_below(m, CORPUS_PORTS);
	c->client = mutator_below(m, 4);
	c->client_port = 40000 + mutator_below(m, mutator_below(m, 2) ? 2 : 64);
	c->addr = mutator_below(m, 4);
	c->task = 1 + mutator_below(m, mutator_below(m, 4) ? NODE_TASKS : NODE_TASKS + 1);
	c->asked = mutator_below(m, 2) ? 256 : mutator_below(m, 256);
	/* Mostly the entry node that has the address. */
	c->entry = c->addr > 1 && mutator_below(m, 8) ? c->addr - 1 : mutator_below(m, NODES + 2);
	c->outer_tos = (uint8_t)(mutator_below(m, 4) ? 0 : mutator_next(m));
	c->tos = (uint8_t)(mutator_below(m, 4) ? 0 : mutator_next(m));
	c->id = (uint16_t)mutator_below(m, 8);
	c->origin = mutator_below(m, NODES + 2);
	if (!mutator_below(m, 3))
		mutate_meet_flow(m, n, c);
	if (c->wrap == WRAP_TUNNEL && !mutator_below(m, 3))
		mutate_step(m, c);
}

/* A header byte is worth more than one of the payload. */
static inline uint32_t mutate_offset(struct mutator *m, const struct packet *p, bool tunnel)
{
	uint32_t limit = tunnel ? 64 + 48 : 14 + 48;

	if (!mutator_below(m, 8))
		limit = p->length;
	return mutator_below(m, limit < p->length ? limit : p->length);
}

static inline void mutate_packet(struct mutator *m, struct packet *p, bool tunnel)
{
	static const uint16_t edges[] = {0,      1,      7,      8,      19,     20,     0x7fff,
					 0x8000, 0xfffe, 0xffff, 0x2000, 0x0001, 0x4500, 80,
					 8000,   8003,   8007,   4789,   5353,   0x0800};
	uint32_t rounds = mutator_below(m, 5);

	for (uint32_t i = 0; i < rounds; i++) {
		uint8_t *at = packet_at(p, mutate_offset(m, p, tunnel));

		switch (mutator_below(m, 6)) {
		case 0:
			*at = (uint8_t)(*at ^ 1U << mutator_below(m, 8));
			break;
		case 1:
			*at = (uint8_t)mutator_next(m);
			break;
		case 2: /* past the end is within the buffer */
			put16(at, edges[mutator_below(m, sizeof(edges) / sizeof(*edges))]);
			break;
		case 3:
			put16(at, get16(at) + mutator_below(m, 9) - 4U);
			break;
		case 4:
			if (!mutator_below(m, 3))
				p->length = 14 + mutator_below(m, p->length - 13);
			break;
		default:
			if (!mutator_below(m, 3) && p->length < 1500) {
				memset(packet_at(p, p->length), 0xc3, 64);
				p->length += mutator_below(m, 64);
			}
		}
	}
	/* A damaged header with a right checksum gets further at real receivers: the decision does
	 * not look, so both are worth trying. */
	if (rounds && mutator_below(m, 2) && p->length >= 34)
		ip_check_set(packet_at(p, 14));
}

static inline void mutate_backend(struct mutator *m, struct node *n)
{
	uint32_t where = mutator_below(m, NODES), task = 1 + mutator_below(m, NODE_TASKS), kind;

	if (mutator_below(m, 2)) {
		node_backend(n, where, task);
		return;
	}
	kind = mutator_below(m, LB_BACKEND_DOWN + 1);
	/* This node's own has no template, which an unresolved one is. */
	if (kind == LB_BACKEND_UNRESOLVED && where == n->self)
		kind = LB_BACKEND_DOWN;
	node_backend_kind(n, BACKEND(where, task), kind);
}

/* Other marks, other nodes, a next hop that is not known, or no roster at all. */
static inline void mutate_roster(struct mutator *m, struct node *n)
{
	uint8_t flags[NODES] = {0};

	for (uint32_t i = 1; i < NODES; i++)
		if (mutator_below(m, 2))
			flags[i] = (uint8_t)(mutator_below(m, 4) ? mutator_below(m, 8) : NODE_ABSENT);
	corpus_roster(n, mutator_below(m, 3) ? flags : NULL);
	if (!mutator_below(m, 8) && lb_roster_read(&n->env).count > 1)
		node_backend_kind(n, NODE_ROSTER + 2, LB_BACKEND_UNRESOLVED);
	if (!mutator_below(m, 16))
		n->tables.backends[0].word[0] = 0;
}

static inline void mutate_index(struct mutator *m, struct node *n)
{
	struct lb_index_bucket *bucket = &n->tables.index[mutator_below(m, NODE_INDEX_BUCKETS)];

	memset(&bucket->way[mutator_below(m, LB_WAYS)], 0, sizeof(bucket->way[0]));
}

/* One change as a driver might make it, or worse. The same for the same m: no two of its numbers are
 * drawn in one expression, whose order the compiler chooses. */
static inline void mutate_tables(struct mutator *m, struct node *n)
{
	struct lb_tables *t = &n->tables;
	uint32_t number = CORPUS_PORT + mutator_below(m, CORPUS_PORTS);
	struct lb_port *port = &t->ports[number + 65536 * mutator_below(m, 2)];
	uint32_t ring = 1 + mutator_below(m, 19), task = 1 + mutator_below(m, NODE_TASKS);
	uint32_t node = mutator_below(m, NODES);

	switch (mutator_below(m, 16)) {
	case 0:
	case 1:
		port->ring = mutator_below(m, 8) ? ring : 0;
		break;
	case 2:
	case 3: /* a generation more; rings may even form a circle */
		t->rings[ring].prev = mutator_below(m, 20);
		break;
	case 4:
	case 5:
		mutate_backend(m, n);
		break;
	case 6:
		t->tasks[task].addr_be = t->tasks[task].addr_be ? 0 : BE32(TASK_ADDR(0, task));
		break;
	case 7:
		mutate_index(m, n);
		break;
	case 8:
		port->flags ^= LB_PORT_DSR;
		break;
	case 9:
		t->config->flags ^= LB_CONFIG_TX_REDIRECT;
		break;
	case 10: /* a slot changes hands */
		t->slots[ring * NODE_RING_MAX] =
		    (uint16_t)BACKEND(node, 1 + mutator_below(m, NODE_TASKS));
		break;
	case 11:
		port->access = mutator_below(m, CORPUS_ACCESS_UNITS) & 7U;
		break;
	case 12:
	case 13:
		mutate_roster(m, n);
		break;
	case 14:
		t->tasks[task].drains = !t->tasks[task].drains;
		break;
	default:
		t->config->addrs_be[1] = t->config->addrs_be[1] ? 0 : BE32(VIP);
	}
}
#endif

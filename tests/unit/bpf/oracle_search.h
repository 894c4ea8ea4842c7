/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_ORACLE_SEARCH_H
#define FL_TESTS_UNIT_BPF_ORACLE_SEARCH_H
/*
 * The oracle's rules for one hop of a search (oracle.h), written from lb_types.h and lb_walk.h. No task's
 * socket is known to the nodes that it judges. Addresses are in host order.
 */
#include "tests/unit/lbtables/corpus.h"
#include "tests/unit/lbtables/outer.h"

/* A packet between a client and a published port, seen from the client. */
struct oracle_flow {
	const uint8_t *ip; /* the packet that was decided about */
	uint32_t client, addr;
	uint16_t client_port, port;
	uint8_t proto;
	bool icmp, later, first;
};

static inline bool oracle_is_syn(const struct oracle_flow *f)
{
	return f->proto == PROTO_TCP && !f->icmp &&
	       (f->ip[ip_header_length(f->ip) + 13] & (TCP_SYN | TCP_ACK | TCP_RST)) == TCP_SYN;
}

/* All flows of a node, the spilled ones included. */
struct oracle_flows {
	struct lb_flow flow[CORPUS_FLOW_BUCKETS * LB_WAYS + LB_HOST_SPILLED];
	uint32_t count;
};

static inline void oracle_read_flows(struct oracle_flows *flows, const struct lb_env *env)
{
	flows->count = 0;
	for (uint32_t i = 0; i < CORPUS_FLOW_BUCKETS * LB_WAYS; i++) {
		const struct lb_flow *way = &env->tables->flows[i / LB_WAYS].way[i % LB_WAYS];

		if (way->key >> 49)
			flows->flow[flows->count++] = *way;
	}
	for (uint32_t i = 0; i < env->spilled_count; i++)
		flows->flow[flows->count++] = (struct lb_flow){env->spilled[i].key.flow, env->spilled[i].value};
}

static inline bool oracle_is_searched(uint64_t value)
{
	return (value & (LB_FLOW_REPLIED | LB_FLOW_CLOSED)) == LB_FLOW_FIN_TASK;
}

/* Does the task have a flow of this connection? surely: an open one under the client's own port. Otherwise
 * any, and any alias of the client towards that frontend counts. */
static inline bool oracle_task_has(const struct oracle_flows *flows, const struct lb_tables *t, const struct oracle_flow *f,
				   uint32_t task, bool surely)
{
	for (uint32_t i = 0; i < flows->count; i++) {
		const uint64_t key = flows->flow[i].key, value = flows->flow[i].value;
		const bool open = (value & LB_FLOW_CLOSED) != LB_FLOW_CLOSED && !oracle_is_searched(value);

		if (key >> 49 != task || (key >> 48 & 1) != (f->proto == PROTO_UDP) || (uint32_t)key != BE32(f->client) ||
		    BE16(value >> 32) != f->port || t->vias[value >> 48].addr_be != BE32(f->addr))
			continue;
		if (value & LB_FLOW_ALIASED ? !surely : BE16(key >> 32) == f->client_port && (open || !surely))
			return true;
	}
	return false;
}

enum { ORACLE_FIRST, ORACLE_HINT, ORACLE_KEEP }; /* steps besides STEP_* */
struct oracle_search {
	uint32_t origin, entry, word;
	uint8_t step, asked;
};

static inline struct oracle_search oracle_read_search(const uint8_t *frame)
{
	struct oracle_search s = {search_origin(frame), get32(frame + 58), get32(frame + 52), frame[51], frame[57]};

	if (frame[56] == 0x12 && frame[50] == 0x0a && s.step >= STEP_REDIRECT)
		return s;
	if (frame[56] == 0x0e) {
		s.step = s.asked == 0xff ? ORACLE_KEEP : ORACLE_HINT;
		return s;
	}
	return (struct oracle_search){.entry = get16(frame + 56) == 0x0a10 ? s.entry : get32(frame + 26)};
}

/* The search as a frame brings it here. A frame that is on none makes this node the origin. */
static inline struct oracle_search oracle_arrival(const struct lb_tables *t, const uint8_t *frame, bool tunnel)
{
	struct oracle_search s = {.entry = BE32(t->config->vtep_be)};

	if (tunnel)
		s = oracle_read_search(frame);
	if (s.step == ORACLE_FIRST)
		s.origin = BE32(t->config->vtep_be);
	return s;
}

struct oracle_hop {
	const struct lb_tables *t;
	const struct oracle_flows *before;
	const struct oracle_flow *f;
	struct oracle_search in, out;
	uint32_t to;
};

/* LB_NODE_* of a node, or NODE_ABSENT. */
static inline uint32_t oracle_marks(const struct lb_tables *t, uint32_t vtep)
{
	struct lb_roster roster;

	memcpy(&roster, t->backends, sizeof(roster));
	for (uint32_t i = 0; i < roster.count; i++) {
		const uint8_t *entry = (const uint8_t *)&t->backends[roster.first + 1 + i];

		if (get32(entry + 30) == vtep)
			return entry[34];
	}
	return NODE_ABSENT;
}

static inline struct lb_roster_head oracle_head(const struct lb_tables *t)
{
	struct lb_roster_head head;

	memcpy(&head, &t->backends[NODE_ROSTER], sizeof(head));
	return head;
}

static inline bool oracle_walks(const struct oracle_search *s)
{
	return (s->step & ~STEP_ASIDE) == STEP_UP || (s->step & ~STEP_ASIDE) == STEP_DOWN;
}

static inline bool oracle_is_open_here(const struct oracle_hop *h)
{
	if (!h->t->ports[(h->f->proto == PROTO_UDP ? 65536U : 0) + h->f->port].ring)
		return false;
	for (uint32_t task = 1; task <= NODE_TASKS; task++)
		if (h->t->tasks[task].addr_be && oracle_task_has(h->before, h->t, h->f, task, true))
			return true;
	return false;
}

/* The node has acted as if no task had the connection. */
static inline const char *oracle_proof(const struct oracle_hop *h)
{
	const struct lb_roster_head head = oracle_head(h->t);

	if (h->in.step == STEP_UNKNOWN)
		return NULL;
	if (oracle_is_open_here(h))
		return "a connection that is open here was called unknown";
	if (oracle_marks(h->t, BE32(h->t->config->vtep_be)) == NODE_ABSENT)
		return "a connection was called unknown without a roster";
	if (!oracle_walks(&h->in))
		return head.witnesses ? "a connection was called unknown without a walk" : NULL;
	return h->in.origin == BE32(h->t->config->vtep_be) && h->in.word == head.digest && h->in.asked == head.witnesses
		   ? NULL
		   : "a connection was called unknown without proof";
}

/* The first node that answers in that direction, or the origin. */
static inline uint32_t oracle_next_node(const struct oracle_hop *h, bool down)
{
	const uint32_t own = BE32(h->t->config->vtep_be), sign = down ? UINT32_MAX : 1;
	uint32_t next = h->out.origin;

	for (uint32_t i = 0; i < NODES; i++)
		if (!(oracle_marks(h->t, NODE_VTEP(i)) & (NODE_ABSENT | LB_NODE_SILENT)) &&
		    sign * (NODE_VTEP(i) - own) - 1 < sign * (next - own) - 1)
			next = NODE_VTEP(i);
	return next;
}

static inline const char *oracle_walk(const struct oracle_hop *h)
{
	struct oracle_search want = h->in;

	if (!oracle_walks(&h->in)) {
		if (h->f->proto == PROTO_UDP)
			return "UDP began a walk";
		want = (struct oracle_search){
		    .origin = BE32(h->t->config->vtep_be), .word = oracle_head(h->t).digest, .step = h->out.step};
	} else if (oracle_is_open_here(h)) {
		return "a walk passed a task that has the connection";
	} else if (!(h->in.step & STEP_ASIDE)) {
		want.asked++;
		want.word = want.word == oracle_head(h->t).digest ? want.word : 0;
	}
	want.step &= (uint8_t)~STEP_ASIDE;
	if (h->to != oracle_next_node(h, want.step == STEP_DOWN))
		return "a walk did not go to the next node";
	if (h->to != want.origin && oracle_marks(h->t, h->to) & LB_NODE_DOWN)
		want.step |= STEP_ASIDE;
	return h->out.step == want.step && h->out.origin == want.origin && h->out.word == want.word && h->out.asked == want.asked
		   ? NULL
		   : "a walk's step, origin, digest or count";
}

static inline const char *oracle_redirect(const struct oracle_hop *h)
{
	if (h->in.step == STEP_FOUND)
		return h->to == h->in.origin && h->out.word == h->in.word && h->out.asked == 0xff &&
			       h->out.origin == BE32(h->t->config->vtep_be)
			   ? NULL
			   : "a packet that was found did not go back to its finder";
	if (h->in.step != ORACLE_FIRST && h->in.step != ORACLE_HINT)
		return "a redirect that can lead in a circle";
	return h->out.origin == h->in.origin && h->out.asked == h->in.asked
		   ? NULL
		   : "a redirect changed the origin or the generations asked";
}

static inline const char *oracle_hint(const struct oracle_hop *h)
{
	/* A SYN is handed on once more, and then without an origin. */
	if (h->in.step == ORACLE_KEEP)
		return oracle_is_syn(h->f) && h->in.origin && h->out.step == ORACLE_KEEP && !h->out.origin
			   ? NULL
			   : "a packet that was to be kept was sent on";
	if (h->out.origin != h->in.origin)
		return "a hint changed the origin";
	if (h->out.step == ORACLE_KEEP)
		return NULL;
	return h->in.asked & ~h->out.asked || h->in.asked == h->out.asked ? "forgot whom it had asked" : NULL;
}

static inline const char *oracle_answer(const struct oracle_hop *h)
{
	return h->out.step == STEP_ANSWER && h->to == h->in.entry && h->out.entry == BE32(h->t->config->vtep_be)
		   ? NULL
		   : "a probe's answer";
}

static inline const char *oracle_search_hop(const struct oracle_hop *h)
{
	const uint32_t own = BE32(h->t->config->vtep_be);

	if (h->to == own)
		return "sent to this node itself";
	if (h->out.entry != h->in.entry)
		return "the entry node was changed";
	if (h->out.step == ORACLE_FIRST)
		return h->in.step == ORACLE_FIRST ? NULL : "a search was forgotten";
	if (h->f->later)
		return h->out.asked == h->in.asked + 1 ? NULL : "a later fragment did not count its hop";
	if (oracle_walks(&h->out))
		return oracle_walk(h);
	switch (h->out.step) {
	case ORACLE_HINT:
	case ORACLE_KEEP:
		return oracle_hint(h);
	case STEP_REDIRECT:
		return oracle_redirect(h);
	case STEP_FOUND:
		return h->to == h->in.origin && h->out.origin == own && oracle_task_has(h->before, h->t, h->f, h->out.word, false)
			   ? NULL
			   : "found at a task that has no such flow, or told to another node than "
			     "the origin";
	case STEP_WALK:
		return h->to == h->in.origin && h->out.origin == h->to ? NULL : "a walk was left to another node than the origin";
	case STEP_UNKNOWN:
		return oracle_proof(h);
	case STEP_TOO_BIG:
		return h->to == h->in.entry ? NULL : "too big, and not sent to the entry node";
	default:
		return "no such step";
	}
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_FOUR_NODES_H
#define FL_TESTS_UNIT_LBTABLES_FOUR_NODES_H
/*
 * The four nodes of nodes.h, and a packet's way through them. The ring has changed twice:
 *
 *   generation 3 (newest): task 1.1    generation 2: 2.1    generation 1: 3.1    entry: node 0
 *
 * A way reads "0 1 2/32 1/found 2/redirect": each node that saw the packet, with the step that brought it
 * there. Digits are a hint's generations asked; "*" marks a walk's frame for a node that is aside.
 */
#include "tests/unit/lbtables/kernels.h"

enum { HOPS_MAX = 20, FLOW_BUCKETS = 16 };

static struct node node[NODES];
static struct kernels kernels[NODES];

/* Every node publishes a new generation whose one slot is that backend's. prev 0: no hint leads further. */
static inline void rings(uint32_t newest, uint32_t prev, uint32_t backend)
{
	for (unsigned int i = 0; i < NODES; i++) {
		node_ring1(&node[i], newest, prev, backend);
		publish(&node[i], newest, 0);
	}
}

/* Every node has these marks for one other node. */
static inline void mark(unsigned int which, uint8_t marks)
{
	uint8_t flags[NODES] = {0};

	flags[which] = marks;
	for (unsigned int i = 0; i < NODES; i++)
		node_roster(&node[i], flags);
}

static inline int start(void **state)
{
	(void)state;
	for (unsigned int i = 0; i < NODES; i++) {
		node_start(&node[i], i, FLOW_BUCKETS);
		node_roster(&node[i], NULL);
		kernels_start(&kernels[i], &node[i]);
	}
	rings(1, 0, BACKEND(3, 1));
	rings(2, 1, BACKEND(2, 1));
	rings(3, 2, BACKEND(1, 1));
	return 0;
}

static inline int stop(void **state)
{
	(void)state;
	for (unsigned int i = 0; i < NODES; i++)
		node_stop(&node[i]);
	return 0;
}

static inline void forget_flows_and_redirects(void)
{
	for (unsigned int i = 0; i < NODES; i++) {
		memset(node[i].tables.flows, 0, FLOW_BUCKETS * sizeof(*node[i].tables.flows));
		memset(node[i].env.redirects, 0, sizeof(node[i].env.redirects));
	}
}

struct way {
	char text[HOPS_MAX * 16];
	char header[HOPS_MAX][48]; /* of each hop, in hex: VXLAN, inner destination and source */
	unsigned int hops, last;
	struct lb_verdict verdict;
	struct packet packet;
};

static inline void way_note_step(struct way *w, const uint8_t *frame)
{
	static const char *const names[] = {"redirect", "found", "walk", "up", "down", "unknown", "big", "probe", "answer"};
	char *at = w->text + strlen(w->text);

	at += sprintf(at, " %u", w->last);
	if (frame[56] == 0x12 && (frame[51] & 0xb8) == 0x90) {
		sprintf(at, "/schedule");
	} else if (frame[56] == 0x12) {
		assert_in_range(frame[51] & ~STEP_ASIDE, STEP_REDIRECT, STEP_ANSWER);
		sprintf(at, "/%s%s", names[(frame[51] & ~STEP_ASIDE) - STEP_REDIRECT], frame[51] & STEP_ASIDE ? "*" : "");
	} else if (frame[56] == 0x0e && frame[57] == 0xff) {
		sprintf(at, "/keep");
	} else if (frame[56] == 0x0e) {
		*at++ = '/';
		for (int generation = 7; generation >= 0; generation--)
			if (frame[57] >> generation & 1)
				*at++ = (char)('0' + generation);
		*at = 0;
	}
}

static inline void way_note_header(struct way *w, const uint8_t *frame)
{
	char *at = w->header[w->hops++];

	for (int i = 42; i < 62; i++)
		at += sprintf(at, "%s%02x", i == 46 || i == 50 || i == 56 ? " " : "", frame[i]);
}

/* Takes w->packet from a node on, until one delivers, drops or keeps it. */
static inline void go_on(struct way *w, unsigned int first)
{
	w->last = first;
	w->hops = 0;
	sprintf(w->text, "%u", first);
	for (;;) {
		const uint32_t length = w->packet.length;
		const uint8_t *frame;

		w->verdict = node_uplink(&node[w->last], &w->packet);
		if (w->verdict.action != LB_ENCAP && w->verdict.action != LB_REENCAP)
			return;
		frame = packet_at(&w->packet, 0);
		assert_true(w->hops < HOPS_MAX);
		assert_outer(&w->packet,
			     &(struct outer_expected){.saddr = NODE_VTEP(w->last),
						      .daddr = get32(frame + 30),
						      .inner_tos = frame[65],
						      .inner_length = length - (w->verdict.action == LB_REENCAP ? 50 : 0),
						      .origin = search_origin(frame)});
		w->last = get32(frame + 30) - NODE_VTEP(0);
		assert_true(w->last < NODES);
		assert_int_equal(frame[5], w->last); /* the next hop's MAC */
		way_note_header(w, frame);
		way_note_step(w, frame);
	}
}

/* From the client to node 0. */
static inline void travel(struct way *w, const struct packet_spec *s)
{
	packet_build(&w->packet, s);
	go_on(w, 0);
}

/* In the middle of a search. */
static inline void travel_from(struct way *w, const struct packet_spec *s, const struct search_spec *search)
{
	packet_build(&w->packet, s);
	packet_search(&w->packet, search);
	go_on(w, search->to - NODE_VTEP(0));
}

#define assert_way(w, wanted, action, reason)                \
	do {                                                 \
		assert_string_equal((w).text, wanted);       \
		assert_verdict((w).verdict, action, reason); \
	} while (0)
#define assert_way_to_task(w, wanted) assert_way(w, wanted, LB_DELIVER, LB_REASON_TUNNEL_DELIVER)

/* Changes the segment's IP ID until its walk takes that direction: STEP_UP or STEP_DOWN. */
static inline void steer(struct packet_spec *s, uint8_t direction)
{
	const struct search_spec begin = {NODE_VTEP(2), NODE_VTEP(1), NODE_VTEP(1), NODE_VTEP(0), .step = STEP_WALK};
	static struct node scratch;
	struct packet p;

	node_start(&scratch, 1, 1);
	node_roster(&scratch, NULL);
	scratch.env.ticks = node[1].env.ticks;
	do {
		assert_true(++s->id < 1000);
		packet_build(&p, s);
		packet_search(&p, &begin);
		node_uplink(&scratch, &p);
	} while (packet_at(&p, 51)[0] != direction);
	node_stop(&scratch);
}

/* A segment in the middle of CLIENT's connection to node 0. */
static inline struct packet_spec segment(uint8_t direction)
{
	struct packet_spec s = request(NODE_ADDR(0), TCP_ACK);

	steer(&s, direction);
	return s;
}

/* Gives a task the flow, as if the ring had named it when the connection began. */
static inline void open_at(unsigned int where, uint32_t task, const struct packet_spec *s)
{
	struct packet_spec syn = *s;
	struct packet p;

	syn.tcp_flags = TCP_SYN;
	packet_build(&p, &syn);
	tunnelled(&p, 0, where, task, 0);
	assert_int_equal(node_uplink(&node[where], &p).task, task);
}

/* What becomes of a task's segment for CLIENT. */
static inline struct lb_verdict task_sends(unsigned int where, uint32_t task, uint8_t tcp_flags)
{
	struct packet_spec r = answer(where, task, false);
	struct packet p;

	r.tcp_flags = tcp_flags;
	packet_build(&p, &r);
	return node_from_task(&node[where], &p, TASK_IFINDEX(where, task));
}

#define MESH_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
#endif

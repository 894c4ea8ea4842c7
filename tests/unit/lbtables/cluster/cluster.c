// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/cluster.h"

#include <stdarg.h>
#include <stdio.h>

#include "tests/unit/lbtables/cluster/flood.h"
#include "tests/unit/lbtables/cluster/history.h"

enum { CHANGES_BETWEEN_CHECKS = 40, HOPS_BEFORE_CHANGE_MAX = 1000 };

/* Two ports lead to one target port, so that a task can see one client port twice. */
const struct published_port published_ports[PUBLISHED_PORTS] = {
    {0, 8000, 80, false}, {0, 8001, 80, false}, {0, 8000, 53, true}, {1, 9000, 90, false}, {1, 9053, 53, true},
};

/* SplitMix64. */
uint64_t cluster_mix(uint64_t x)
{
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

uint64_t cluster_random(struct cluster *c)
{
	c->random += 0x9e3779b97f4a7c15;
	return cluster_mix(c->random);
}

uint32_t cluster_below(struct cluster *c, uint32_t bound)
{
	return (uint32_t)((cluster_random(c) >> 32) * bound >> 32);
}

bool cluster_one_in(struct cluster *c, uint32_t count)
{
	return cluster_below(c, count) == 0;
}

void cluster_choose_key(struct cluster *c)
{
	c->hash_key[0] = cluster_random(c);
	c->hash_key[1] = cluster_random(c);
	address6_choose_twins(c->hash_key);
}

void cluster_must(int result, const char *call)
{
	if (!result)
		return;
	fprintf(stderr, "%s: %s\n", call, strerror(-result));
	abort();
}

void cluster_log(const struct cluster *c, const char *format, ...)
{
	va_list arguments;

	if (!c->trace_port)
		return;
	printf("%u view %u: ", c->now, c->draft.version);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	printf("\n");
}

void cluster_trace(const struct cluster *c, struct label label, const char *format, ...)
{
	va_list arguments;

	if (!c->trace_port || label.client_port != c->trace_port)
		return;
	printf("%u #%u ", c->now, label.serial);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	printf("\n");
}

void cluster_trace_frame(const struct cluster *c, const struct frame *f, const char *event)
{
	const uint8_t *ip = frame_ip(f);
	struct segment s = {0};
	struct tuple t;

	if (!c->trace_port)
		return;
	t = tuple_of(ip);
	if (frame_protocol(f) == PROTO_TCP)
		s = segment_of(ip);
	cluster_trace(c, f->label, "%s IPv%u %08x:%u > %08x:%u proto %u [%s%s%s%s] seq %x ack %x length %u", event, ip[0] >> 4,
		      t.saddr, t.sport, t.daddr, t.dport, frame_protocol(f), s.flags & TCP_SYN ? "S" : "",
		      s.flags & TCP_FIN ? "F" : "", s.flags & TCP_RST ? "R" : "", s.flags & TCP_ACK ? "." : "", s.seq, s.ack,
		      s.length);
}

const struct view *cluster_newest_view(const struct cluster *c)
{
	return &c->views[c->draft.version % VIEWS_KEPT];
}

struct node *cluster_find_node(struct cluster *c, uint32_t vtep)
{
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++)
		if (n->alive && n->self.vtep == vtep)
			return n;
	return NULL;
}

const struct published_port *cluster_find_port(uint16_t port, bool udp)
{
	for (uint32_t i = 0; i < PUBLISHED_PORTS; i++)
		if (published_ports[i].port == port && published_ports[i].udp == udp)
			return &published_ports[i];
	abort();
}

uint32_t cluster_find_target(uint16_t target)
{
	for (uint32_t i = 0; i < PUBLISHED_PORTS; i++)
		if (published_ports[i].target == target && !published_ports[i].udp)
			return published_ports[i].service;
	return SERVICES;
}

const struct published_port *cluster_pick_port(struct cluster *c, bool udp)
{
	for (;;) {
		const struct published_port *p = &published_ports[cluster_below(c, PUBLISHED_PORTS)];

		if (p->udp == udp)
			return p;
	}
}

uint32_t cluster_pick_frontend(struct cluster *c)
{
	const struct node *n = &c->nodes[cluster_below(c, NODES_MAX)];

	if (n->alive && cluster_one_in(c, 2))
		return n->self.address;
	return cluster_one_in(c, 4) ? FLOATING_IP : VIRTUAL_IP(cluster_below(c, VIRTUAL_IPS));
}

void cluster_tick(struct cluster *c)
{
	c->now++;
	flood_tick(c);
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++)
		if (n->alive && !n->frozen)
			daemon_tick(n);
	clients_retransmit(c);
	for (struct task *t = c->tasks; t < c->tasks + TASKS_MAX; t++)
		if (t->alive)
			task_run_timers(c, t);
}

/* The change comes while frames are under way. */
static void play_change(struct cluster *c)
{
	cluster_tick(c);
	clients_act(c);
	udp_act(c);
	wire_run_some(c, cluster_below(c, HOPS_BEFORE_CHANGE_MAX));
	history_change(c);
	history_spread(c);
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++)
		if (n->alive && c->scenario->spill_full)
			node_fill_spill(n);
	wire_run(c);
}

void cluster_play(const struct scenario *scenario, uint64_t seed, uint32_t changes, struct figures *figures)
{
	const char *trace = getenv("FL_TRACE");
	struct cluster *c = calloc(1, sizeof(*c));

	if (!c)
		abort();
	c->scenario = scenario;
	c->figures = figures;
	c->random = seed;
	cluster_choose_key(c);
	c->now = 1000;
	c->trace_port = trace ? (uint32_t)strtoul(trace, NULL, 10) : 0;
	history_begin(c);
	for (uint32_t left = changes; left-- > 0;) {
		play_change(c);
		if (left && !cluster_one_in(c, CHANGES_BETWEEN_CHECKS))
			continue;
		history_agree(c);
		check_progress(c, left ? 4 : 1);
	}
	if (scenario->ack_flood)
		flood_check_bound(c, cluster_one_in(c, 2));
	check_flows_end(c);
	for (struct task *t = c->tasks; t < c->tasks + TASKS_MAX; t++)
		task_free(t);
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++)
		node_stop(n);
	free(c);
}

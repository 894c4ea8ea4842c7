// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/flood.h"

#include "tests/unit/lbtables/cluster/cluster.h"

#define FLOOD_PREFIX IP4(192, 0, 2, 0)

enum {
	STRAYS_A_TICK = 2,
	SYNS_A_TICK = 16,
	FLOOD_ADDRESSES = 8,
	FLOOD_TICKS = 100, /* in one family */
	LOOKUPS_A_CHARGE = 1000,
	/* One address's share. A walk costs at least two lookups on a node that has a task. */
	BURST = LB_BUDGET_DEPTH_NS / LB_BUDGET_LOOKUP_NS / 4 / 2,
	BURST_TAIL = 1000,
};

static void send_stray(struct cluster *c, uint32_t address, bool ipv6, uint8_t flags)
{
	struct tuple tuple = {.saddr = address, .ipv6 = ipv6};
	const uint64_t numbers = cluster_random(c);
	const struct segment stray = {.seq = (uint32_t)numbers, .ack = (uint32_t)(numbers >> 32), .flags = flags};

	tuple.daddr = cluster_pick_frontend(c);
	tuple.sport = (uint16_t)(1024 + cluster_below(c, 30000));
	tuple.dport = cluster_pick_port(c, false)->port;
	wire_from_client(c, frame_tcp((struct label){.client_port = tuple.sport}, tuple, &stray));
}

static uint32_t anywhere(struct cluster *c)
{
	return IP4(100, 66, 0, 0) + cluster_below(c, 1 << 16);
}

/* An endless flood in frames would take too long, so it is charged as lb_ask_all would do it. */
static void spend_budget(struct cluster *c, uint32_t address, bool ipv6)
{
	const struct in6_addr address6 = address6_of_host(address);

	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++) {
		if (!n->alive)
			continue;
		node_set_clock(n);
		n->env.ipv6 = ipv6;
		n->env.packet6.client = lb_addr6_load(address6.s6_addr);
		while (lb_budget_charge(&n->env, LB_BE32(address), 0))
			lb_budget_charge(&n->env, LB_BE32(address), LOOKUPS_A_CHARGE);
		n->env.ipv6 = false;
	}
}

void flood_tick(struct cluster *c)
{
	const bool ipv6 = c->now / FLOOD_TICKS % 2; /* a flood in both families would spend all budget */

	for (uint32_t i = 0; i < STRAYS_A_TICK; i++)
		send_stray(c, anywhere(c), i % 2, TCP_ACK);
	for (uint32_t i = 0; c->scenario->syn_flood && i < SYNS_A_TICK; i++)
		send_stray(c, anywhere(c), i % 2, TCP_SYN);
	for (uint32_t i = 1; c->scenario->ack_flood && i <= FLOOD_ADDRESSES; i++) {
		spend_budget(c, FLOOD_PREFIX + i, ipv6);
		send_stray(c, FLOOD_PREFIX + i, ipv6, TCP_ACK);
	}
}

void flood_check_bound(struct cluster *c, bool ipv6)
{
	const struct figures before = *c->figures;
	const uint32_t address = anywhere(c);
	uint64_t answers = 0;

	c->wire.lossless = true;
	for (uint32_t i = 0; i < BURST + 2 * BURST_TAIL; i++) {
		if (i == BURST + BURST_TAIL)
			answers = c->figures->stray_answers;
		send_stray(c, address, ipv6, TCP_ACK);
		wire_run(c);
	}
	c->wire.lossless = false;
	if (c->figures->stray_answers != answers)
		check_fail(c, FAULT_UNBOUNDED, (struct label){0}, "a flood walks without a bound");
	c->figures->strays = before.strays;
	c->figures->stray_hops = before.stray_hops;
}

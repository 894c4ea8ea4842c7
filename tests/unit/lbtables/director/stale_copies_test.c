// SPDX-License-Identifier: BSD-2-Clause
/*
 * Random histories in which a former holder returns with copies of connections that have closed at its successor. Each entry of a
 * closed connection may have given way by then. The model counts the open connections. FL_SEED, FL_ROUNDS.
 */
#include <stdio.h>

#include "lbtables/director/lb_director_host.h"
#include "tests/unit/lbtables/director/peers.h"

enum { CONNECTIONS = 40, GROUPS = 128, STEPS = 200, SETTLE_MS = 5000 };

static struct connection {
	bool is_open;
	struct ends client, seen;
} connections[CONNECTIONS];

static struct peers all;
static uint32_t next_client;

static uint32_t below(uint32_t bound)
{
	return bed_below(&all.seed, bound);
}

static void boot(uint32_t node, bool ipv6)
{
	const struct director_server server = ipv6 ? families_server(1, LB_FORWARD_FULLNAT) : bed_server(1, LB_FORWARD_FULLNAT, 1);

	peers_boot(&all, node, GROUPS);
	families_set(all.at[node].bed, &(struct director_service){.name = BED_PORT, .servers = &server, .server_count = 1});
}

static void open_at(struct connection *c, uint32_t node)
{
	c->client = (struct ends){bed_mapped(BED_CLIENT(1)), bed_mapped(BED_VIP), (uint16_t)(1 + next_client++ % 60000), BED_PORT};
	c->seen = peers_send(&all, node, c->client, TCP_SYN).ends;
	BED_CHECK(peers_send(&all, node, ends_reverse(c->seen), TCP_SYN | TCP_ACK).action == LB_DIRECT_TO_CLIENT);
	peers_send(&all, node, c->client, TCP_ACK);
	c->is_open = true;
}

static void close_at(struct connection *c, uint32_t node)
{
	BED_CHECK(peers_send(&all, node, c->client, TCP_FIN | TCP_ACK).action == LB_DIRECT_TO_SERVER);
	BED_CHECK(peers_send(&all, node, ends_reverse(c->seen), TCP_FIN | TCP_ACK).action == LB_DIRECT_TO_CLIENT);
	c->is_open = false;
}

/* As new flows and the sweep do it on a busy node. */
static void remove_some_closed_entries(struct bed *bed)
{
	const uint32_t now = (uint32_t)(bed->env.now_ns >> LB_TICK_SHIFT);

	for (uint32_t i = 0; i < GROUPS * LB_CONN_WAYS; i++) {
		const uint64_t word = bed->tables.director.conns[i].word;

		if ((word & LB_CONN_FINS) == LB_CONN_FINS && lb_conn_idle(word, now) >= LB_TICKS_SETTLED && !below(20))
			lb_conn_remove(&bed->env, i, word);
	}
}

/* The first node has opened the connections, and its daemon is away for a while. */
static void take_over(uint32_t nodes)
{
	const uint32_t returns_at = below(STEPS);

	peers_restart_daemon(&all, 0);
	for (uint32_t step = 0; step < STEPS; step++) {
		struct connection *c = &connections[below(CONNECTIONS)];

		if (c->is_open && !below(3))
			close_at(c, 1);
		for (uint32_t node = 0; node < nodes; node++)
			remove_some_closed_entries(all.at[node].bed);
		if (step >= returns_at && !below(2))
			peers_link(&all, below(nodes), below(nodes), true);
		peers_pass(&all, PEERS_STEP_MS);
	}
	peers_link_all(&all, true);
}

static void run(uint32_t nodes, bool ipv6)
{
	uint32_t open = 0;

	for (uint32_t node = 0; node < nodes; node++)
		boot(node, ipv6);
	peers_link_all(&all, true);
	for (uint32_t i = 0; i < CONNECTIONS; i++)
		open_at(&connections[i], 0);
	peers_pass(&all, SETTLE_MS);
	if (below(2)) /* the copies will then be about as old as the first closes */
		for (uint32_t i = 0; i < CONNECTIONS; i++)
			peers_send(&all, 0, connections[i].client, TCP_ACK);
	take_over(nodes);
	peers_pass(&all, SETTLE_MS);
	for (uint32_t i = 0; i < CONNECTIONS; i++)
		open += connections[i].is_open;
	for (uint32_t node = 0; node < nodes; node++) {
		if (peers_active(&all, node) != open)
			fprintf(stderr, "node %u of %u has %u connections, not %u\n", node, nodes, peers_active(&all, node), open);
		BED_CHECK(peers_active(&all, node) == open);
	}
	for (uint32_t node = 0; node < nodes; node++)
		peers_power_off(&all, node);
}

int main(void)
{
	all.seed = bed_seed();
	for (uint32_t round = bed_number("FL_ROUNDS", 200); round; round--)
		run(2 + below(2), below(2));
	return 0;
}

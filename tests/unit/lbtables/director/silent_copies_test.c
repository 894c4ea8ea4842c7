// SPDX-License-Identifier: BSD-2-Clause
/*
 * Random histories in which clients leave the network and return, while three nodes fail in turn and all ports are in use.
 * The model: a successor gives new connections the ports of vanished clients at once, and those of no others. FL_SEED, FL_ROUNDS.
 */
#include <stdio.h>

#include "tests/unit/lbtables/director/peers.h"

enum { NODES = 3, PORTS = 48, GROUPS = 128, SETTLE_MS = 5000, SECOND_MS = 1000 };
/* After this long a client has surely lost its claim, and before that it surely has not. */
enum { VANISHED_S = 130, OUTAGE_S = 118 };

static struct connection {
	struct ends client, seen;
	uint32_t silent_s; /* since the server's first unanswered segment; 0: the client answers */
	uint32_t due_s;    /* of the next retransmission */
} connections[PORTS];

static struct peers all;
static uint32_t holder, next_client, replaced;
static bool is_ipv6;

static uint32_t below(uint32_t bound)
{
	return bed_below(&all.seed, bound);
}

static void boot(uint32_t node)
{
	const struct director_server server = bed_server(1, LB_FORWARD_FULLNAT, 1);
	const struct director_service service = {
	    .name = BED_PORT, .servers = &server, .server_count = 1, .options.flags = LB_POOL_BY_ARP};

	peers_boot(&all, node, GROUPS);
	families_set(all.at[node].bed, &service);
	all.at[node].bed->tables.director.director->shared_count = PORTS;
}

static bool server_sends(const struct connection *c, uint8_t flags, uint16_t payload)
{
	struct packet p;

	families_build(&p, ends_reverse(c->seen), flags, payload);
	return families_send(all.at[holder].bed, &p, false).action == LB_DIRECT_TO_CLIENT;
}

static void client_answers(struct connection *c)
{
	const struct passage passage = peers_send(&all, holder, c->client, TCP_ACK);

	BED_CHECK(passage.action == LB_DIRECT_TO_SERVER && passage.ends.sport == c->seen.sport);
	c->silent_s = 0;
}

/* The last ports of so few take several tries. False: none is to be had. */
static bool open_one(struct connection *c)
{
	for (uint32_t tries = 0; tries < 20; tries++) {
		const uint16_t port = (uint16_t)(1 + next_client++ % 60000);
		struct passage passage;

		c->client = (struct ends){bed_mapped(BED_CLIENT(1)), bed_mapped(BED_VIP), port, BED_PORT};
		if (is_ipv6)
			c->client = (struct ends){IP6(0xc, 1, 1), BED_VIP6, port, BED_PORT};
		passage = peers_send(&all, holder, c->client, TCP_SYN);
		if (passage.action != LB_DIRECT_TO_SERVER)
			continue;
		c->seen = passage.ends;
		BED_CHECK(server_sends(c, TCP_SYN | TCP_ACK, 0));
		client_answers(c);
		return true;
	}
	return false;
}

/* As Linux, the server doubles its timeout up to two minutes. It gives up later than any client stays away here. */
static void pass_second(struct connection *c, bool may_leave)
{
	if (!c->silent_s) {
		if (!may_leave || below(400))
			return;
		c->due_s = 1;
	} else if (c->silent_s > 600 || !below(400)) {
		client_answers(c);
		return;
	}
	if (++c->silent_s < c->due_s)
		return;
	BED_CHECK(server_sends(c, TCP_ACK, 10));
	c->due_s += c->due_s < 120 ? c->due_s : 120;
}

static void pass_seconds(uint32_t seconds)
{
	for (uint32_t i = 0; i < seconds; i++) {
		for (struct connection *c = connections; c < connections + PORTS; c++)
			pass_second(c, seconds - i > 20);
		peers_pass(&all, SECOND_MS);
	}
}

/* The former holder returns without flows, and gets them from its peers. */
static void fail_over(void)
{
	const uint32_t former = holder;

	peers_pass(&all, SETTLE_MS);
	for (struct connection *c = connections; c < connections + PORTS; c++)
		if (c->silent_s)
			c->silent_s += SETTLE_MS / SECOND_MS;
	peers_power_off(&all, former);
	holder = (former + 1 + below(NODES - 1)) % NODES;
	boot(former);
	peers_link_all(&all, true);
}

static void take_all_ports(void)
{
	struct connection new;

	while (open_one(&new)) {
		struct connection *c = connections;

		while (c->seen.sport != new.seen.sport)
			BED_CHECK(++c < connections + PORTS);
		BED_CHECK(c->silent_s > OUTAGE_S);
		*c = new;
		replaced++;
	}
	for (struct connection *c = connections; c < connections + PORTS; c++)
		BED_CHECK(c->silent_s < VANISHED_S);
}

static void play(void)
{
	is_ipv6 = below(2);
	for (uint32_t node = 0; node < NODES; node++)
		boot(node);
	peers_link_all(&all, true);
	for (struct connection *c = connections; c < connections + PORTS; c++)
		BED_CHECK(open_one(c));
	for (uint32_t failovers = 0; failovers < 4; failovers++) {
		pass_seconds(SETTLE_MS / SECOND_MS + below(300));
		if (!below(3)) {
			peers_restart_daemon(&all, below(NODES));
			peers_link_all(&all, true);
		}
		fail_over();
		take_all_ports();
	}
	for (uint32_t node = 0; node < NODES; node++)
		peers_power_off(&all, node);
}

int main(void)
{
	all.seed = bed_seed();
	for (uint32_t round = 0; round < bed_number("FL_ROUNDS", 10); round++)
		play();
	printf("successors gave the ports of %u vanished clients to new ones\n", replaced);
	BED_CHECK(replaced);
	return 0;
}

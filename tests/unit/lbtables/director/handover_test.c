// SPDX-License-Identifier: BSD-2-Clause
/*
 * Random histories of handovers, while clients connect again and again from the same ports. The successor's entries are then those
 * of earlier connections. The model's sockets reset a segment that is not theirs, and repeat one that is lost. No connection may be
 * reset or hang, and none may count as open once its client has left. FL_SEED, FL_ROUNDS.
 */
#include <stdio.h>

#include "lbtables/director/lb_director_host.h"
#include "tests/unit/lbtables/director/peers.h"

enum { FORMER, SUCCESSOR, STANDBY, NODES };
enum { CLIENTS = 24, GROUPS = 1024, PORTS_A_NODE = 20000, SETTLE_MS = 4000, RESTART_MS = 3000, HANDSHAKE_MS = 80000 };

struct step {
	bool is_servers;
	uint8_t flags; /* 0: the end */
};

/* A connection's segments. It is open before the one at REQUEST. */
enum { REQUEST = 3, STEPS = 9 };
#define EXCHANGE                                                                         \
	{false, TCP_SYN}, {true, TCP_SYN | TCP_ACK}, {false, TCP_ACK}, {false, TCP_ACK}, \
	{                                                                                \
		true, TCP_ACK                                                            \
	}
static const struct step scripts[][STEPS] = {
    {EXCHANGE, {true, TCP_FIN | TCP_ACK}, {false, TCP_FIN | TCP_ACK}, {true, TCP_ACK}},
    {EXCHANGE, {false, TCP_FIN | TCP_ACK}, {true, TCP_FIN | TCP_ACK}, {false, TCP_ACK}},
    {EXCHANGE, {false, TCP_RST | TCP_ACK}},
};

static struct connection {
	struct ends client, seen;
	const struct step *script;
	uint32_t at;
	uint32_t opened_at; /* the node */
	bool has_left;
} connections[CLIENTS];

static struct peers all;
static uint32_t strays;
static bool clients_leave;

static uint32_t below(uint32_t bound)
{
	return bed_below(&all.seed, bound);
}

static struct lb_director *director_of(uint32_t node)
{
	return all.at[node].bed->tables.director.director;
}

static void boot(uint32_t node, bool ipv6, uint8_t scheduler, uint8_t forward)
{
	struct director_server servers[2];
	const struct director_service service = {
	    .name = BED_PORT,
	    .servers = servers,
	    .server_count = 2,
	    .balancing = {.scheduler = scheduler, .announce = BALANCING_ANNOUNCE_ARP, .address_count = 1}};

	for (uint32_t i = 0; i < 2; i++)
		servers[i] = ipv6 ? families_server(1 + i, forward) : bed_server(1 + i, forward, 1);
	peers_boot(&all, node, GROUPS);
	families_set(all.at[node].bed, &service);
	director_of(node)->shared_first = (uint16_t)(LB_SOURCE_PORT_FIRST + node * PORTS_A_NODE);
	director_of(node)->shared_count = PORTS_A_NODE;
}

static void begin(struct connection *c)
{
	c->script = scripts[below(sizeof(scripts) / sizeof(scripts[0]))];
	c->at = 0;
}

/* False: it has not reached its socket. */
static bool deliver(struct connection *c, uint32_t node, struct step step)
{
	const struct passage passage = peers_send(&all, node, step.is_servers ? ends_reverse(c->seen) : c->client, step.flags);

	BED_CHECK(passage.action != LB_DIRECT_RESET);
	if (passage.action != LB_DIRECT_TO_SERVER && passage.action != LB_DIRECT_TO_CLIENT)
		return false;
	if (step.flags == TCP_SYN) {
		c->seen = passage.ends;
		c->opened_at = node;
	}
	if (ends_equal(passage.ends, step.is_servers ? ends_reverse(c->client) : c->seen))
		return true;
	strays++;
	if (!(step.flags & TCP_RST) && below(4)) /* a TIME-WAIT sends no reset */
		BED_CHECK(peers_send(&all, node, ends_reverse(passage.ends), TCP_RST).action == LB_DIRECT_DROP);
	return false;
}

/* A copy that comes after its connection's close looks like a later connection's (docs/failover.md). */
static bool may_leave(const struct connection *c)
{
	return clients_leave && (c->opened_at == SUCCESSOR || !director_of(SUCCESSOR)->defers);
}

/* A connection is over even if its last segment is lost. But its client leaves only after a close that the node has passed. */
static bool advance(struct connection *c, uint32_t node)
{
	const struct step step = c->script[c->at];
	const bool is_last = !c->script[c->at + 1].flags;
	bool is_delivered;

	if (c->has_left)
		return true;
	is_delivered = deliver(c, node, step);
	if (!is_last) {
		c->at += is_delivered;
		return is_delivered;
	}
	c->has_left = is_delivered && may_leave(c) && !below(3);
	begin(c);
	return true;
}

static void run_traffic(uint32_t node, uint32_t ms)
{
	for (uint32_t passed = 0; passed < ms; passed += PEERS_STEP_MS) {
		for (uint32_t i = below(4 * CLIENTS); i; i--)
			advance(&connections[below(CLIENTS)], node);
		peers_pass(&all, PEERS_STEP_MS);
	}
}

static void hand_over(uint32_t from, uint32_t to)
{
	struct lb_director *successor = director_of(to);

	successor->took_over = (uint16_t)(all.at[to].bed->env.now_ns >> LB_TICK_SHIFT) ?: UINT16_MAX;
	successor->defers = LB_DEFERS_TO_COPIES;
	director_of(from)->defers = LB_DEFERS_TO_HOLDER;
	run_traffic(to, below(300));
	copies_scan(&all.at[from].copies, COPIES_LAST);
	run_traffic(to, PEERS_DELAY_MS + PEERS_STEP_MS);
	successor->defers = 0;
}

/* The standby must be ready for the next move. */
static void check_standby(void)
{
	for (struct connection *c = connections; c < connections + CLIENTS; c++)
		while (c->at != REQUEST + 1)
			BED_CHECK(advance(c, SUCCESSOR));
	if (below(2)) { /* it returns with the clients' earlier connections */
		peers_restart_daemon(&all, FORMER);
		peers_pass(&all, RESTART_MS);
		peers_link_all(&all, true);
	}
	peers_pass(&all, SETTLE_MS);
	for (uint32_t node = 0; node < NODES; node++)
		BED_CHECK(peers_active(&all, node) == CLIENTS);
	for (uint32_t node = SUCCESSOR; node <= STANDBY; node++) {
		peers_pass(&all, SETTLE_MS);
		for (struct connection *c = connections; c < connections + CLIENTS; c++)
			BED_CHECK(deliver(c, node, c->script[REQUEST]));
	}
}

/* The former holder still has its last connections as open. Its daemon may be away while they close. */
static void check_ends(void)
{
	if (below(2)) {
		peers_restart_daemon(&all, FORMER);
		run_traffic(SUCCESSOR, RESTART_MS);
	}
	for (uint32_t steps = below(60); steps; steps--) {
		if (!below(4))
			peers_link(&all, below(NODES), below(NODES), true);
		run_traffic(SUCCESSOR, PEERS_STEP_MS);
	}
	peers_link_all(&all, true);
	for (struct connection *c = connections; c < connections + CLIENTS; c++)
		while (!c->has_left)
			BED_CHECK(advance(c, SUCCESSOR));
	peers_pass(&all, 2 * SETTLE_MS);
	for (uint32_t node = 0; node < NODES; node++) {
		if (peers_active(&all, node)) /* a stale handshake may count until it expires */
			peers_pass(&all, HANDSHAKE_MS);
		BED_CHECK(peers_active(&all, node) == 0);
	}
}

/* With nat no source port tells a client's connections apart. docs/failover.md has the limits. */
static void run(bool ipv6, uint8_t scheduler, uint8_t forward)
{
	const bool is_fullnat = forward == LB_FORWARD_FULLNAT;

	for (uint32_t node = 0; node < NODES; node++)
		boot(node, ipv6, scheduler, forward);
	peers_link_all(&all, true);
	peers_pass(&all, SETTLE_MS);
	for (uint32_t i = 0; i < CLIENTS; i++) {
		connections[i].client = (struct ends){bed_mapped(BED_CLIENT(1)), bed_mapped(BED_VIP), (uint16_t)(1 + i), BED_PORT};
		connections[i].has_left = false;
		begin(&connections[i]);
	}
	clients_leave = false;
	if (is_fullnat && below(2)) { /* the addresses return at once, and the successor still has flows of its own */
		run_traffic(SUCCESSOR, 1000 + below(2000));
		hand_over(SUCCESSOR, FORMER);
		run_traffic(FORMER, below(300));
	} else {
		run_traffic(FORMER, 1000 + below(2000));
	}
	clients_leave = is_fullnat && below(2);
	hand_over(FORMER, SUCCESSOR);
	if (clients_leave)
		check_ends();
	else
		check_standby();
	for (uint32_t node = 0; node < NODES; node++)
		peers_power_off(&all, node);
}

int main(void)
{
	all.seed = bed_seed();
	for (uint32_t round = bed_number("FL_ROUNDS", 100); round; round--) {
		const uint8_t scheduler = below(2) ? BALANCING_MH : BALANCING_RR;

		if (below(4))
			run(below(2), scheduler, LB_FORWARD_FULLNAT);
		else
			run(false, scheduler, LB_FORWARD_NAT);
	}
	printf("%u segments followed a stale copy\n", strays);
	BED_CHECK(strays);
	return 0;
}

// SPDX-License-Identifier: BSD-2-Clause
/*
 * A random history of directors that die, return and join, while copies come late, twice or never, and servers come and go.
 *
 * The model knows which nodes must have a connection: its first one, and each that a later scan or table of
 * such a node has reached.
 * On a timely link that takes under two seconds. Every packet may pass another of these nodes. FL_SEED, FL_STEPS.
 */
#include <stdio.h>

#include "tests/unit/lbtables/director/peers.h"

enum { SERVICES = 8, MACHINES = 4, CONNECTIONS = 150, GROUPS = 512, PORTS = 128 * PEERS_MAX, PROMISE_MS = 2000 };

static const struct {
	uint8_t forward, clients; /* BALANCING_IPV* */
	bool ipv6;
} kinds[SERVICES] = {{LB_FORWARD_FULLNAT, 3, false}, {LB_FORWARD_FULLNAT, 3, true}, {LB_FORWARD_NAT, 1, false},
		     {LB_FORWARD_NAT, 2, true},      {LB_FORWARD_DR, 1, false},     {LB_FORWARD_DR, 2, true},
		     {LB_FORWARD_IPIP, 3, false},    {LB_FORWARD_GUE, 3, true}};

static struct connection {
	bool is_open, udp, reuses;
	uint32_t service, first, last;
	struct ends client;
	struct passage seen;
	uint64_t opened_ms, used_ms, wakes_ms;
	uint64_t had_ms[PEERS_MAX]; /* since when each node must have it; 0: it need not */
	uint8_t tried;
} connections[CONNECTIONS];

static struct peers all;
static bool is_ready[PEERS_MAX], has_faults;
static uint32_t next_client;
static struct {
	uint32_t opened, moved, orphaned, awaited, reused, boots;
} seen;

#define FOR_EACH_OPEN(c)                                                                    \
	for (struct connection * (c) = connections; (c) < connections + CONNECTIONS; (c)++) \
		if ((c)->is_open)

static uint32_t below(uint32_t bound)
{
	return bed_below(&all.seed, bound);
}

static void arrived(uint32_t from, uint32_t to, bool is_table, uint64_t at_ms)
{
	FOR_EACH_OPEN (c)
		if (!c->had_ms[to] && c->had_ms[from] && c->had_ms[from] < at_ms && (is_table || from == c->first))
			c->had_ms[to] = all.now_ms;
}

/* Each node has its own list. The first server stays, for UDP, whose flows leave a server that is removed. */
static void configure(uint32_t node, uint32_t number)
{
	struct director_server servers[MACHINES];
	struct director_service service = {.name = BED_PORT + number,
					   .servers = servers,
					   .ring_size = 251,
					   .balancing.scheduler = (uint8_t)below(BALANCING_FO + 1),
					   .options.flags = node << LB_POOL_SHARE_SHIFT | (PEERS_MAX - 1)
											      << LB_POOL_LAST_SHARE_SHIFT};

	for (uint32_t m = 1; m <= MACHINES; m++) {
		struct director_server *s = &servers[service.server_count];

		*s = kinds[number].ipv6 ? families_server(m, kinds[number].forward) : bed_server(m, kinds[number].forward, 1);
		s->state = (uint8_t)(LB_SERVER_ACTIVE + (m > 1 && !below(3) ? 1 + below(2) : 0));
		service.server_count += m == 1 || below(3);
	}
	families_set(all.at[node].bed, &service);
}

static void boot(uint32_t node)
{
	peers_boot(&all, node, GROUPS);
	if (below(2)) /* else it is as if its ring were always full */
		peers_follow_events(&all, node);
	all.at[node].bed->tables.director.director->shared_count = PORTS;
	for (uint32_t service = 0; service < SERVICES; service++)
		configure(node, service);
	is_ready[node] = false;
	seen.boots++;
}

static void power_off(uint32_t node)
{
	BED_CHECK(!all.at[node].dropped);
	peers_power_off(&all, node);
	is_ready[node] = false;
	FOR_EACH_OPEN (c) {
		c->had_ms[node] = 0;
		c->first = c->first == node ? PEERS_MAX : c->first;
		c->is_open = c->had_ms[0] || c->had_ms[1] || c->had_ms[2] || c->had_ms[3];
	}
}

/* A node that must have the connection: mostly the last one. */
static uint32_t route(struct connection *c)
{
	if (!below(4))
		c->last = below(PEERS_MAX);
	while (!c->had_ms[c->last])
		c->last = below(PEERS_MAX);
	seen.moved += c->last != c->first;
	seen.orphaned += c->first == PEERS_MAX;
	return c->last;
}

static bool reaches_server(const struct connection *c, struct passage p)
{
	return p.action == LB_DIRECT_TO_SERVER && IN6_ARE_ADDR_EQUAL(&p.server, &c->seen.server) &&
	       ends_equal(p.ends, c->seen.ends);
}

static void request(struct connection *c, uint32_t node, uint8_t flags)
{
	BED_CHECK(reaches_server(c, peers_send(&all, node, c->client, c->udp ? 0 : flags)));
}

static void reply(struct connection *c, uint32_t node, uint8_t flags)
{
	struct passage p;

	if (c->seen.forward >= LB_FORWARD_DR)
		return;
	p = peers_send(&all, node, ends_reverse(c->seen.ends), c->udp ? 0 : flags);
	BED_CHECK(p.action == LB_DIRECT_TO_CLIENT && ends_equal(p.ends, ends_reverse(c->client)));
}

static void open_at(struct connection *c, uint32_t node)
{
	c->seen = peers_send(&all, node, c->client, c->udp ? 0 : TCP_SYN);
	if (c->seen.reason == LB_REASON_DROP_SOURCE_PORTS || (c->udp && c->seen.server.s6_addr[15] != 1))
		return;
	BED_CHECK(c->seen.action == LB_DIRECT_TO_SERVER);
	FOR_EACH_OPEN (other)
		BED_CHECK(other->udp != c->udp || !ends_equal(other->seen.ends, c->seen.ends));
	reply(c, node, TCP_SYN | TCP_ACK);
	request(c, node, TCP_ACK);
	memset(c->had_ms, 0, sizeof(c->had_ms));
	c->opened_ms = c->used_ms = c->had_ms[node] = all.now_ms;
	c->first = c->last = node;
	c->is_open = true;
	seen.opened++;
}

static void open_new(struct connection *c, uint32_t node)
{
	const uint32_t service = below(SERVICES), client = next_client++;
	const bool ipv6 = kinds[service].clients == 3 ? below(2) : kinds[service].clients == BALANCING_IPV6;

	*c = (struct connection){.udp = !below(8), .service = service};
	c->client =
	    (struct ends){ipv6 ? IP6(0xc, client >> 8, 1) : bed_mapped(BED_CLIENT(client >> 8)),
			  ipv6 ? BED_VIP6 : bed_mapped(BED_VIP), (uint16_t)(40000 + client % 256), (uint16_t)(BED_PORT + service)};
	open_at(c, node);
}

/* A client may connect again from the same port at once, if no other node has had a packet of late. */
static void close_one(struct connection *c)
{
	const uint32_t node = route(c);
	const bool reuses = !c->udp && !below(3) && is_ready[node] && all.now_ms >= c->used_ms + 2ULL * PROMISE_MS;

	if (below(3)) {
		reply(c, reuses ? node : route(c), TCP_FIN | TCP_ACK);
		request(c, node, TCP_FIN | TCP_ACK);
	} else {
		request(c, node, TCP_RST);
	}
	c->is_open = false;
	c->reuses = reuses;
	seen.reused += reuses;
	if (reuses)
		open_at(c, node);
}

/* A node that may lack the connection neither resets it nor guesses. */
static void try_early(struct connection *c, uint32_t node)
{
	struct passage p;

	if (c->udp || c->reuses || !all.at[node].bed || c->tried >> node & 1)
		return;
	c->tried |= (uint8_t)(1 << node);
	p = peers_send(&all, node, c->client, TCP_ACK);
	BED_CHECK(reaches_server(c, p) || p.reason == LB_REASON_AWAITS_COPY);
	seen.awaited += p.reason == LB_REASON_AWAITS_COPY;
}

static void use(struct connection *c, uint32_t node)
{
	if (!c->is_open) {
		if (is_ready[node])
			open_new(c, node);
		return;
	}
	if (all.now_ms < c->wakes_ms)
		return;
	if (!below(6) || (c->udp && has_faults && all.now_ms > c->opened_ms + 200000)) {
		close_one(c);
		return;
	}
	try_early(c, node);
	request(c, route(c), TCP_ACK);
	reply(c, route(c), TCP_ACK);
	c->used_ms = all.now_ms;
	c->wakes_ms = all.now_ms + (c->udp || below(40) ? 0 : below(200000));
}

static void disturb(uint32_t node, uint32_t other)
{
	const uint32_t choice = below(has_faults ? 40 : 8);

	if (!all.at[node].bed)
		boot(node);
	else if (choice < 7)
		configure(node, below(SERVICES));
	else if (choice < 8 && all.at[node].bed->tables.director.groups < 4 * GROUPS)
		peers_grow(&all, node);
	else if (choice < 20)
		peers_link_all(&all, true);
	else if (choice < 28)
		peers_link(&all, node, other, false);
	else if (choice < 35)
		all.at[node].to[other].stalls_until_ms = all.now_ms + below(20000);
	else if (choice < 38)
		peers_restart_daemon(&all, node);
	else
		power_off(node);
}

/* A node opens connections once it has every peer's table. */
static void follow_readiness(uint32_t node)
{
	bool has_all = all.at[node].bed;

	for (uint32_t from = 0; from < PEERS_MAX; from++)
		has_all &= from == node || !all.at[from].bed || all.at[from].to[node].is_complete;
	FOR_EACH_OPEN (c) {
		has_all &= c->had_ms[node] || c->first < PEERS_MAX;
		BED_CHECK(has_faults || c->had_ms[node] || all.now_ms < c->opened_ms + PROMISE_MS);
	}
	is_ready[node] |= has_all;
}

/* A close may overtake its connection's first copy on the way to a third node, which then learns of it when the entry expires. */
static void check_loads(void)
{
	uint32_t open = 0;

	peers_pass(&all, 3 * PROMISE_MS);
	FOR_EACH_OPEN (c)
		open += !c->udp;
	for (uint32_t node = 0; node < PEERS_MAX; node++) {
		BED_CHECK(peers_active(&all, node) - open <= 2);
		if (peers_active(&all, node) != open)
			peers_pass(&all, 90000);
		BED_CHECK(peers_active(&all, node) == open);
	}
}

static void run(uint32_t steps)
{
	for (uint32_t node = 0; node < (has_faults ? 2 : PEERS_MAX); node++)
		boot(node);
	peers_link_all(&all, true);
	peers_pass(&all, PROMISE_MS);
	for (uint32_t step = 1; step <= steps; step++) {
		peers_pass(&all, PEERS_STEP_MS);
		follow_readiness(step % PEERS_MAX);
		for (uint32_t i = below(5); i; i--)
			use(&connections[below(CONNECTIONS)], below(PEERS_MAX));
		if (!below(25))
			disturb(below(PEERS_MAX), below(PEERS_MAX));
		if (!has_faults && step % 1000 == 0)
			check_loads();
	}
	for (uint32_t node = 0; node < PEERS_MAX; node++)
		power_off(node);
}

int main(void)
{
	const uint32_t steps = bed_number("FL_STEPS", 40000);

	all.seed = bed_seed();
	all.arrived = arrived;
	run(steps / 4);
	has_faults = true;
	run(steps);
	printf("%u connections (%u from a used port), %u boots; "
	       "packets: %u at another node, %u after the first had died, %u before their copy\n",
	       seen.opened, seen.reused, seen.boots, seen.moved, seen.orphaned, seen.awaited);
	BED_CHECK(seen.reused && seen.orphaned && seen.awaited);
	return 0;
}

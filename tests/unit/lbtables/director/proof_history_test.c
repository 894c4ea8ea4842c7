// SPDX-License-Identifier: BSD-2-Clause
/*
 * Random histories of takeovers with few source ports, in which copies are held back for up to 20 s. Both ends keep TCP's numbers
 * and answer as RFC 9293 says. The model promises two things:
 *
 *   - A server's payload reaches no client but its own.
 *   - A connection that all nodes had before the takeover delivers its payload afterwards, by its first retransmission.
 *
 * Half of the histories are behind ECMP, where a client's segments pass any node. In half each node has its share of the ports. In
 * the others it uses all, as a holder does that has borrowed them. FL_SEED, FL_ROUNDS.
 */
#include <stdio.h>

#include "lbtables/director/lb_director_host.h"
#include "tests/unit/lbtables/director/peers.h"

enum {
	NODES = 3,
	GROUPS = 256,
	PORTS = 24,
	CLIENTS = 30,
	LASTING = 6, /* of them */
	STEPS = 1500,
	ANSWERS_MAX = 8, /* two ends that disagree would challenge each other for ever */
	COPY_MS = 4000,
	UDP_TIMEOUT_S = 5,
	UDP_LIFE_MS = 7000, /* with the ticks' rounding */
};

struct socket {
	enum { CLOSED, OPENING, OPEN, CLOSING } state;
	struct ends ends; /* of what it sends */
	uint32_t next, acked, expected;
	uint32_t connection; /* the same at both ends */
	uint64_t opened_ms;
	bool is_udp, is_copied;
};

struct segment {
	struct ends ends;
	uint8_t flags; /* 0: UDP */
	uint16_t payload;
	uint32_t seq, ack, connection;
};

static struct peers all;
static struct socket clients[CLIENTS], servers[2 * 65536]; /* by the port that they see; UDP has the second half */
static uint32_t holder, connections;
static uint64_t timely_since_ms, took_over_ms, udp_is_safe_ms, held_until_ms[NODES];
static bool is_ecmp, has_shares, has_ipv6_clients, has_ipv6_server;
static struct {
	uint32_t takeovers, delivered, withheld, former_clients, survived;
} seen;

static void transmit(struct segment s, bool from_server, uint32_t depth);

static uint32_t below(uint32_t bound)
{
	return bed_below(&all.seed, bound);
}

static struct segment segment_of(const struct socket *s, uint8_t flags, uint16_t payload)
{
	return (struct segment){s->ends, flags, payload, s->next, s->expected, s->connection};
}

static struct socket *client_at(struct ends arriving)
{
	for (struct socket *c = clients; c < clients + CLIENTS; c++)
		if (c->state != CLOSED && ends_equal(c->ends, ends_reverse(arriving)))
			return c;
	return NULL;
}

static struct socket *server_of(const struct socket *client)
{
	for (uint32_t port = 0; port < 65536; port++)
		if (servers[port].state != CLOSED && servers[port].connection == client->connection)
			return &servers[port];
	return NULL;
}

/* A client's port tells its connection, also after the socket has gone. */
static uint16_t client_port(uint32_t connection)
{
	return (uint16_t)(1024 + connection % 60000);
}

/* ---- the two ends ---- */

static void refuse(struct segment s, bool at_server, uint32_t depth)
{
	if (s.flags & TCP_ACK)
		transmit((struct segment){.ends = ends_reverse(s.ends), .flags = TCP_RST, .seq = s.ack}, at_server, depth);
}

/* Linux goes on from the last connection's number if that is in TIME-WAIT. */
static void accept_syn(struct socket *server, struct segment s, uint32_t depth)
{
	const uint32_t first = below(2) ? server->next + 65537 : below(UINT32_MAX);

	*server = (struct socket){OPEN, ends_reverse(s.ends), first, first, s.seq + 1, .connection = s.connection};
	s = segment_of(server, TCP_SYN | TCP_ACK, 0);
	server->next++;
	transmit(s, true, depth);
}

static void end_handshake(struct socket *client, struct segment s, uint32_t depth)
{
	if (s.ack != client->next) {
		refuse(s, false, depth);
	} else if (s.flags & TCP_SYN) {
		client->state = OPEN;
		client->expected = s.seq + 1;
		client->acked = s.ack;
		transmit(segment_of(client, TCP_ACK, 0), false, depth);
	}
}

static void take_in_order(struct socket *to, struct segment s, bool at_server, uint32_t depth)
{
	const bool closes_too = (s.flags & TCP_FIN) && to->state == OPEN;

	if (s.ack - to->acked <= to->next - to->acked)
		to->acked = s.ack;
	to->expected += s.payload + (s.flags & TCP_FIN ? 1U : 0U);
	if (s.flags & TCP_FIN)
		to->state = CLOSED;
	if (s.payload || (s.flags & TCP_FIN))
		transmit(segment_of(to, closes_too ? TCP_FIN | TCP_ACK : TCP_ACK, 0), at_server, depth);
}

static void receive(struct socket *to, struct segment s, bool at_server, uint32_t depth)
{
	if (s.flags & TCP_RST) {
		if (to && s.seq == to->expected)
			to->state = CLOSED;
	} else if (at_server && s.flags == TCP_SYN && to->state == CLOSED) {
		accept_syn(to, s, depth);
	} else if (!to || to->state == CLOSED) {
		if (s.payload || s.flags != TCP_ACK || !to || s.seq != to->expected) /* else the last ACK */
			refuse(s, at_server, depth);
	} else if (to->state == OPENING) {
		end_handshake(to, s, depth);
	} else if (s.seq != to->expected || (s.flags & TCP_SYN)) {
		transmit(segment_of(to, TCP_ACK, 0), at_server, depth);
	} else {
		take_in_order(to, s, at_server, depth);
	}
}

/* ---- the way through a node ---- */

static uint32_t node_for(struct segment s, bool from_server)
{
	const struct socket *client = from_server ? NULL : client_at(ends_reverse(s.ends));

	return is_ecmp && client && client->is_copied ? client->connection % NODES : holder;
}

static void build(struct packet *p, struct segment s)
{
	uint8_t *ip;

	families_build(p, s.ends, s.flags, s.payload);
	ip = packet_at(p, LB_ETH_LEN);
	if (!s.flags)
		return;
	put32(ip + upper_layer(ip).at + 4, s.seq);
	put32(ip + upper_layer(ip).at + 8, s.ack);
}

static struct segment parse(struct packet *p, struct segment was)
{
	const uint8_t *ip = packet_at(p, LB_ETH_LEN), *tcp = ip + upper_layer(ip).at;

	was.ends = families_ends(ip);
	if (!was.flags)
		return was;
	return (struct segment){was.ends,       tcp[13],        (uint16_t)(upper_layer(ip).length - (tcp[12] >> 4) * 4U),
				get32(tcp + 4), get32(tcp + 8), was.connection};
}

static void judge_reply(struct segment sent, struct segment arrived)
{
	const bool is_own_client = arrived.ends.dport == client_port(sent.connection);

	if (!sent.flags && all.now_ms < udp_is_safe_ms)
		return;
	if (!is_own_client && arrived.payload)
		fprintf(stderr, "at %llu ms, flags %#x of connection %u have reached port %u\n", (unsigned long long)all.now_ms,
			sent.flags, sent.connection, arrived.ends.dport);
	BED_CHECK(is_own_client || !arrived.payload);
	seen.delivered += arrived.payload > 0;
	seen.withheld += sent.payload && !arrived.payload;
	seen.former_clients += sent.payload && !is_own_client;
}

static void deliver(struct segment s, bool at_server, uint32_t depth)
{
	if (s.flags)
		receive(at_server ? &servers[s.ends.sport] : client_at(s.ends), s, at_server, depth + 1);
	else if (at_server)
		servers[65536 + s.ends.sport] =
		    (struct socket){.state = OPEN, .ends = ends_reverse(s.ends), .connection = s.connection, .is_udp = true};
}

static void transmit(struct segment s, bool from_server, uint32_t depth)
{
	struct outcome o;
	struct packet p;

	if (depth > ANSWERS_MAX)
		return;
	build(&p, s);
	o = families_send(all.at[node_for(s, from_server)].bed, &p, false);
	if (o.action == LB_DIRECT_TO_CLIENT)
		judge_reply(s, parse(&p, s));
	if (bed_is_forwarded(&o))
		deliver(parse(&p, s), !from_server, depth);
	else if (o.action == LB_DIRECT_RESET)
		deliver(parse(&p, s), from_server, depth);
}

/* ---- what the ends do by themselves ---- */

/* It repeats what is not acknowledged, or else sends more. */
static void send_payload(struct socket *from, bool is_server)
{
	struct segment s;

	if (from->acked == from->next)
		from->next += 1 + below(1000);
	s = segment_of(from, from->is_udp ? 0 : TCP_ACK, (uint16_t)(from->next - from->acked));
	s.seq = from->acked;
	transmit(s, is_server, 0);
}

static void connect_client(struct socket *client)
{
	const uint32_t first = below(UINT32_MAX), connection = ++connections;
	const struct in6_addr from = has_ipv6_clients ? IP6(0xc, 0, 1 + below(9)) : bed_mapped(BED_CLIENT(below(9)));
	const struct ends ends = {from, has_ipv6_clients ? BED_VIP6 : bed_mapped(BED_VIP), client_port(connection), BED_PORT};

	*client = (struct socket){OPENING, ends, first + 1, first + 1, 0, connection, all.now_ms, .is_udp = !below(4)};
	if (client->is_udp) {
		client->state = OPEN;
		send_payload(client, false);
		return;
	}
	transmit((struct segment){ends, TCP_SYN, 0, first, 0, connection}, false, 0);
	if (client->state == OPENING)
		client->state = CLOSED;
}

static void close_client(struct socket *client)
{
	client->state = CLOSING;
	client->is_copied = false;
	if (!client->is_udp && client->acked == client->next) {
		const struct segment fin = segment_of(client, below(4) ? TCP_FIN | TCP_ACK : TCP_RST, 0);

		client->next++;
		transmit(fin, false, 0);
	}
	client->state = CLOSED;
}

static void let_servers_push(uint32_t one_in)
{
	const uint32_t first = all.at[holder].bed->tables.director.director->shared_first;

	for (uint32_t i = 0; i < 2 * PORTS; i++) {
		struct socket *server = &servers[i / PORTS * 65536 + first + i % PORTS];

		if (server->state == OPEN && !below(one_in))
			send_payload(server, true);
		if (server->is_udp && !below(20))
			server->state = CLOSED;
	}
}

static void use(struct socket *client)
{
	if (client->state != OPEN)
		connect_client(client);
	else if (!below(client < clients + LASTING && !client->is_udp ? 100 : 2))
		close_client(client);
	else if (below(2))
		send_payload(client, false);
}

/* ---- the nodes ---- */

static void boot(uint32_t node)
{
	const struct director_server server =
	    has_ipv6_server ? families_server(1, LB_FORWARD_FULLNAT) : bed_server(1, LB_FORWARD_FULLNAT, 1);
	const uint32_t share = node << LB_POOL_SHARE_SHIFT | (NODES - 1) << LB_POOL_LAST_SHARE_SHIFT;
	const struct director_service service = {
	    .name = BED_PORT,
	    .servers = &server,
	    .server_count = 1,
	    .balancing = {.announce = is_ecmp ? 0 : BALANCING_ANNOUNCE_ARP, .address_count = 1},
	    .options = {.flags = has_shares ? share : 0, .udp_timeout_s = UDP_TIMEOUT_S}};

	peers_boot(&all, node, GROUPS);
	peers_follow_events(&all, node);
	all.at[node].copies.exchanges_proofs = true;
	all.at[node].bed->tables.director.director->shared_count = PORTS;
	families_set(all.at[node].bed, &service);
}

static void hold_copies_back(uint32_t ms)
{
	timely_since_ms = all.now_ms + ms;
	for (uint32_t to = 0; to < NODES; to++)
		all.at[holder].to[to].stalls_until_ms = timely_since_ms;
}

static void note_copied(void)
{
	for (struct socket *c = clients; c < clients + CLIENTS; c++)
		if (c->state == OPEN && !c->is_udp && !c->is_copied && all.now_ms >= c->opened_ms + COPY_MS)
			c->is_copied = all.now_ms >= timely_since_ms + COPY_MS && c->opened_ms > took_over_ms && server_of(c);
}

static bool has_sent_all(const struct socket *server)
{
	return server->state == OPEN && server->acked == server->next;
}

/* Only the servers speak, which is the harder case. */
static void check_survivors(void)
{
	for (struct socket *c = clients; c < clients + CLIENTS; c++) {
		struct socket *server = c->is_copied ? server_of(c) : NULL;

		if (!c->is_copied || below(2))
			continue;
		BED_CHECK(server);
		send_payload(server, true);
		if (!has_sent_all(server)) {
			peers_pass(&all, is_ecmp ? 2 * PEERS_DELAY_MS : 0);
			send_payload(server, true);
		}
		BED_CHECK(has_sent_all(server) && c->state == OPEN && c->expected == server->next);
		seen.survived++;
	}
}

/*
 * These nodes do not run lbtables/loans/, which guards UDP's borrowed ports, and a former holder's own when the source returns.
 * loans_history_test.c holds those takeovers to the first promise.
 */
static bool needs_loans(uint32_t successor)
{
	if (!has_shares && all.now_ms < took_over_ms + UDP_LIFE_MS)
		return true;
	return all.now_ms < timely_since_ms && all.now_ms < held_until_ms[successor] + UDP_LIFE_MS;
}

/* The holder loses its power, or only its link, and returns as a standby. */
static void take_over(void)
{
	const uint32_t former = holder;

	holder = (former + 1 + below(NODES - 1)) % NODES;
	if (needs_loans(holder))
		udp_is_safe_ms = all.now_ms + UDP_LIFE_MS;
	took_over_ms = held_until_ms[former] = all.now_ms;
	if (below(2)) {
		peers_power_off(&all, former);
		boot(former);
	} else {
		peers_restart_daemon(&all, former);
		peers_follow_events(&all, former);
		all.at[former].copies.exchanges_proofs = true;
		peers_lose_source(&all, former);
	}
	all.at[holder].bed->tables.director.director->took_over =
	    (uint16_t)(all.at[holder].bed->env.now_ns >> LB_TICK_SHIFT) ?: UINT16_MAX;
	let_servers_push(1);
	peers_link_all(&all, true);
	timely_since_ms = all.now_ms;
	if (is_ecmp) { /* the routers send a node no clients before it has the flows */
		peers_pass(&all, COPY_MS);
		peers_get_source(&all, holder);
		peers_pass(&all, 2 * PEERS_DELAY_MS);
	}
	check_survivors();
	for (struct socket *c = clients; c < clients + CLIENTS; c++) {
		if (c->is_copied) /* the node that has returned must get it again */
			c->opened_ms = all.now_ms + 1;
		c->is_copied = false;
	}
	seen.takeovers++;
}

static void run(void)
{
	memset(clients, 0, sizeof(clients));
	memset(servers, 0, sizeof(servers));
	for (uint32_t node = 0; node < NODES; node++)
		boot(node);
	peers_link_all(&all, true);
	timely_since_ms = all.now_ms;
	for (uint32_t step = 0; step < STEPS; step++) {
		const bool is_held_back = all.now_ms < timely_since_ms;

		for (int i = 0; i < 3; i++)
			use(&clients[below(CLIENTS)]);
		let_servers_push(30);
		peers_pass(&all, PEERS_STEP_MS);
		note_copied();
		if (!below(is_held_back ? 100 : 600))
			take_over();
		else if (!is_held_back && !below(200))
			hold_copies_back(below(20000));
	}
	for (uint32_t node = 0; node < NODES; node++)
		peers_power_off(&all, node);
}

int main(void)
{
	all.seed = bed_seed();
	for (uint32_t round = bed_number("FL_ROUNDS", 32); round; round--) {
		is_ecmp = round & 1;
		has_ipv6_clients = round & 2;
		has_ipv6_server = round & 4;
		has_shares = round & 8;
		run();
	}
	fprintf(stderr, "%u takeovers, %u survivors; payloads: %u delivered, %u withheld, %u of them from a former client\n",
		seen.takeovers, seen.survived, seen.delivered, seen.withheld, seen.former_clients);
	BED_CHECK(seen.survived && seen.former_clients);
	return 0;
}

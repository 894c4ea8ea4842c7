// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/probes.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lbtables/director/entries.h"
#include "lbtables/director/lb_said.h"

enum {
	BURST_PROBES = 100,
	BURST_MS = 2,
	ANSWER_MS = 5,           /* after a pass, for the servers' answers */
	REMEMBERED_TICKS = 30,   /* half the time for which Linux's conntrack keeps a half-closed connection */
	SLICE_ENTRIES = 1 << 16, /* the thread has its copies to send, too */
};

/*
 * Linux answers one probe or keep-alive in 500 ms, and a near server's third retransmission comes after 840 ms. If an answer is
 * lost within 100 ms of the first round, the third round falls between those two times.
 */
enum { PROVING_ROUNDS = 3, PROVING_PAUSE_MS = 300 };

/* A TIME-WAIT answers as a connection does. The last two rounds meet its end, and that of a firewall's memory of one. */
static const uint32_t cleaning_begins_ms[] = {8000, 16000, 24000, 64000, 128000};
enum { ROUNDS = PROVING_ROUNDS + sizeof(cleaning_begins_ms) / sizeof(cleaning_begins_ms[0]) };

static bool is_cleaning(const struct sync_probes *probes)
{
	return probes->round >= PROVING_ROUNDS;
}

void sync_probes_begin(struct sync_probes *probes, uint64_t at_ms)
{
	probes->began_ms = MAX(probes->began_ms, at_ms);
	probes->round = probes->next = 0;
	probes->next_burst_ms = 0;
	probes->asks_clients = false;
}

static void send_probe(struct sync_probes *probes, const struct inject_packet *packet)
{
	(void)inject_send_by(&probes->sockets, packet);
	probes->burst++;
}

/* A TIME-WAIT accepts a SYN whose number is above its own, and so one of two that lie half the range apart. */
static void probe_server(struct sync_probes *probes, const struct copies *c, const struct entry *client, uint8_t tcp_flags)
{
	const struct lb_server *server = &c->tables->director.servers[lb_conn_server(client->conn.word)];
	struct inject_packet packet = {.from = {director_ends_of(c->tables, &client->conn, &client->whole).source},
				       .to = {director_server_address(server)},
				       .from_port = ntohs((uint16_t)client->conn.to_ports),
				       .to_port = ntohs((uint16_t)(client->conn.to_ports >> 16)),
				       .tcp_flags = tcp_flags,
				       .sequence = (uint32_t)(probes->round % 2 ? -LB_PROOF_PROBE_NUMBER : LB_PROOF_PROBE_NUMBER)};

	send_probe(probes, &packet);
}

/* A client's NAT router would answer an ACK by a reset of its own. */
static void probe_client(struct sync_probes *probes, const struct copies *c, const struct entry *client)
{
	const struct director_ends ends = director_ends_of(c->tables, &client->conn, &client->whole);
	const struct inject_packet packet = {.from = {ends.frontend},
					     .to = {ends.client},
					     .from_port = ntohs((uint16_t)(client->conn.ports >> 16)),
					     .to_port = ntohs((uint16_t)client->conn.ports),
					     .tcp_flags = LB_TCP_SYN | LB_TCP_ACK};

	send_probe(probes, &packet);
}

/* After a growth the bits name other flows, which a probe does not harm. */
static void note_inherited(struct sync_probes *probes, const struct copies *c, uint32_t index)
{
	if (!probes->inherited) {
		probes->inherited = calloc(c->entries / 64 + 1, sizeof(*probes->inherited));
		probes->inherited_room = probes->inherited ? c->entries : 0;
	}
	if (index < probes->inherited_room)
		probes->inherited[index / 64] |= 1ULL << index % 64;
}

static bool is_noted(const struct sync_probes *probes, uint32_t index)
{
	return index < probes->inherited_room && (probes->inherited[index / 64] >> index % 64 & 1);
}

static void forget_inherited(struct sync_probes *probes)
{
	free(probes->inherited);
	probes->inherited = NULL;
	probes->inherited_room = 0;
}

/* Do the server's answers come to this node? */
static bool gets_replies(const struct copies *c, const struct sync_sources *sources, const struct lb_conn *client)
{
	return sync_sources_place(sources, (uint32_t)client->to_addrs) == SOURCE_HERE || copies_is_nat_here(c, client);
}

/*
 * A firewall's reset of an ACK would end the conntrack entry of a half-closed connection. A conntrack also forgets such a one
 * within a minute, after which a SYN would make its true segments invalid. A client's answer to an earlier round renews the entry.
 */
static bool may_harm_server(const struct sync_probes *probes, const struct copies *c, uint64_t word)
{
	const bool has_asked_client = probes->round > PROVING_ROUNDS;

	if (!(word & LB_CONN_FINS))
		return false;
	return !has_asked_client || lb_conn_idle(word, (uint32_t)(c->now_ns >> LB_TICK_SHIFT)) >= REMEMBERED_TICKS;
}

/* A flow of fullnat or nat, by its reply's entry. It stays noted, because the last segments of a close may have proved it. */
static void probe_both_ends(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources, uint32_t index,
			    bool is_unproven)
{
	const bool cleans = is_cleaning(probes);
	struct entry reply, client;

	if (!is_unproven && !(cleans && probes->asks_clients && is_noted(probes, index)))
		return;
	if (!entry_read(&c->tables->director, index, &reply))
		return;
	client = entry_opposite(&reply);
	if (!gets_replies(c, sources, &client.conn))
		return;
	note_inherited(probes, c, index);
	if (probes->asks_clients) {
		if (cleans || copies_has_server_spoken(c, &client.conn))
			probe_client(probes, c, &client);
	} else if (!may_harm_server(probes, c, reply.conn.word)) {
		probe_server(probes, c, &client, cleans ? LB_TCP_SYN : LB_TCP_ACK);
	}
}

/* Any other flow, by its client's entry. It stays noted, because an answer makes it the node's own. */
static void probe_client_alone(struct sync_probes *probes, const struct copies *c, uint64_t lost_origins, uint32_t index)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry client;

	if (!is_noted(probes, index) && !(lost_origins >> copies_origin_at(c, index) & 1))
		return;
	if (!entry_read(env.tables, index, &client) || lb_conn_is_elsewhere(&env, client.conn.word))
		return;
	if (!(client.conn.word & LB_CONN_ONE_WAY) && lb_conn_hides_client(&client.conn))
		return;
	if (copies_is_nat_here(c, &client.conn))
		return;
	note_inherited(probes, c, index);
	probe_client(probes, c, &client);
}

/* One end's denial has the probe's numbers, so the other end does not know of it yet. Its answers will earn it a reset. */
static bool may_have_an_end(const struct sync_probes *probes, uint32_t index, uint64_t word)
{
	if (lb_conn_is_open(word))
		return true;
	if (!(word & LB_CONN_RESET) || !is_noted(probes, index))
		return false;
	if (word & LB_CONN_ABORTED)
		return probes->asks_clients;
	return !probes->asks_clients && is_cleaning(probes);
}

static void send_slice(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources,
		       uint64_t lost_origins)
{
	const struct lb_director_tables *t = &c->tables->director;
	const uint32_t end = MIN(probes->next + SLICE_ENTRIES, c->entries);

	for (; probes->next < end && probes->burst < BURST_PROBES; probes->next++) {
		const uint32_t index = probes->next;
		const uint64_t word = lb_read_once(&t->tags[index / LB_CONN_WAYS]) ? lb_read_once(&t->conns[index].word) : 0;

		if ((word & (LB_CONN_LIVE | LB_CONN_UDP | LB_CONN_BINDING)) != LB_CONN_LIVE ||
		    !may_have_an_end(probes, index, word))
			continue;
		if (word & LB_CONN_REPLY)
			probe_both_ends(probes, c, sources, index, word & LB_CONN_UNPROVEN);
		else if (lost_origins && is_cleaning(probes) && probes->asks_clients)
			probe_client_alone(probes, c, lost_origins, index);
	}
}

static void end_pass(struct sync_probes *probes, uint64_t now_ms)
{
	inject_close(&probes->sockets);
	probes->next = 0;
	probes->next_burst_ms = now_ms + ANSWER_MS;
	if (!probes->asks_clients) {
		probes->asks_clients = true;
		return;
	}
	probes->round++;
	probes->asks_clients = !is_cleaning(probes); /* the data plane still has the servers' numbers */
	if (!is_cleaning(probes))
		probes->next_burst_ms = now_ms + PROVING_PAUSE_MS;
	if (probes->round < ROUNDS)
		return;
	probes->began_ms = 0;
	forget_inherited(probes);
}

static uint64_t round_begins_ms(const struct sync_probes *probes)
{
	return probes->began_ms + (is_cleaning(probes) ? cleaning_begins_ms[probes->round - PROVING_ROUNDS] : 0);
}

uint64_t sync_probes_work(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources,
			  uint64_t lost_origins)
{
	const uint64_t now_ms = c->now_ns / 1000000;
	uint64_t due_ms;

	if (!probes->began_ms)
		return UINT64_MAX;
	due_ms = MAX(round_begins_ms(probes), probes->next_burst_ms);
	if (now_ms < due_ms)
		return due_ms;
	if (lost_origins && !probes->asks_clients && !probes->next)
		copies_unprove_nat(c, lost_origins);
	send_slice(probes, c, sources, lost_origins);
	if (probes->burst >= BURST_PROBES) {
		probes->burst = 0;
		probes->next_burst_ms = now_ms + BURST_MS;
	}
	if (probes->next < c->entries)
		return MAX(now_ms, probes->next_burst_ms);
	end_pass(probes, now_ms);
	return now_ms;
}

void sync_probes_close(struct sync_probes *probes)
{
	forget_inherited(probes);
	inject_close(&probes->sockets);
}

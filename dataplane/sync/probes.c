// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/probes.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lbtables/director/entries.h"
#include "lbtables/director/lb_said.h"

enum {
	BURST_PROBES = 100,
	BURST_MS = 2,
	SLICE_ENTRIES = 1 << 16, /* the thread has its copies to send, too */
};

/* The last two meet the end of a TIME-WAIT, and of a firewall's memory of one. */
static const uint32_t round_begins_s[] = {0, 0, 1, 8, 64, 128};
enum { ROUNDS = sizeof(round_begins_s) / sizeof(round_begins_s[0]) };

void sync_probes_begin(struct sync_probes *probes, uint64_t at_ms)
{
	probes->began_ms = at_ms;
	probes->round = probes->next = 0;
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

	(void)inject_send_by(&probes->sockets, &packet);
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

	(void)inject_send_by(&probes->sockets, &packet);
}

/* Returns the number of packets. The data plane knows a server's answer to the SYN only on an unproven flow. */
static uint32_t probe(struct sync_probes *probes, const struct copies *c, const struct entry *client, bool is_unproven)
{
	if (client->conn.word & LB_CONN_ONE_WAY) {
		probe_client(probes, c, client);
		return 1;
	}
	if (probes->round == 0) {
		probe_server(probes, c, client, LB_TCP_ACK);
		return 1;
	}
	probe_server(probes, c, client, is_unproven ? LB_TCP_SYN : LB_TCP_ACK);
	probe_client(probes, c, client);
	return 2;
}

/* index: of a reply's entry. */
static uint32_t probe_unproven(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources,
			       uint32_t index)
{
	struct entry reply, client;

	if (!entry_read(&c->tables->director, index, &reply))
		return 0;
	client = entry_opposite(&reply);
	if (sync_sources_place(sources, (uint32_t)client.conn.to_addrs) != SOURCE_HERE)
		return 0;
	return probe(probes, c, &client, true);
}

/* After a growth the bits name other flows, which a probe does not harm. */
static void note_orphan(struct sync_probes *probes, const struct copies *c, uint32_t index)
{
	if (!probes->orphans) {
		probes->orphans = calloc(c->entries / 64 + 1, sizeof(*probes->orphans));
		probes->orphan_room = probes->orphans ? c->entries : 0;
	}
	if (index < probes->orphan_room)
		probes->orphans[index / 64] |= 1ULL << index % 64;
}

static bool is_noted_orphan(const struct sync_probes *probes, uint32_t index)
{
	return index < probes->orphan_room && (probes->orphans[index / 64] >> index % 64 & 1);
}

static void forget_orphans(struct sync_probes *probes)
{
	free(probes->orphans);
	probes->orphans = NULL;
	probes->orphan_room = 0;
}

/* index: of a client's entry. An answer makes the flow the node's own, though it may come from a TIME-WAIT. */
static uint32_t probe_orphan(struct sync_probes *probes, const struct copies *c, uint64_t lost_origins, uint32_t index)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry client;

	if (!is_noted_orphan(probes, index) && !(lost_origins >> copies_origin_at(c, index) & 1))
		return 0;
	if (!entry_read(env.tables, index, &client) || lb_conn_is_elsewhere(&env, client.conn.word))
		return 0;
	if (!(client.conn.word & LB_CONN_ONE_WAY) && lb_conn_hides_client(&client.conn))
		return 0;
	note_orphan(probes, c, index);
	return probe(probes, c, &client, false);
}

static void send_slice(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources,
		       uint64_t lost_origins)
{
	const struct lb_director_tables *t = &c->tables->director;
	const uint32_t end = MIN(probes->next + SLICE_ENTRIES, c->entries);

	for (; probes->next < end && probes->burst < BURST_PROBES; probes->next++) {
		const uint32_t index = probes->next;
		const uint64_t word = lb_read_once(&t->tags[index / LB_CONN_WAYS]) ? lb_read_once(&t->conns[index].word) : 0;

		if ((word & (LB_CONN_LIVE | LB_CONN_UDP | LB_CONN_BINDING)) != LB_CONN_LIVE || !lb_conn_is_open(word))
			continue;
		if ((word & LB_CONN_REPLY) && (word & LB_CONN_UNPROVEN))
			probes->burst += probe_unproven(probes, c, sources, index);
		else if (!(word & LB_CONN_REPLY) && lost_origins)
			probes->burst += probe_orphan(probes, c, lost_origins, index);
	}
}

uint64_t sync_probes_work(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources,
			  uint64_t lost_origins)
{
	const uint64_t now_ms = c->now_ns / 1000000;
	uint64_t due_ms;

	if (!probes->began_ms)
		return UINT64_MAX;
	due_ms = MAX(probes->began_ms + round_begins_s[probes->round] * 1000ULL, probes->next_burst_ms);
	if (now_ms < due_ms)
		return due_ms;
	send_slice(probes, c, sources, lost_origins);
	if (probes->burst >= BURST_PROBES) {
		probes->burst = 0;
		probes->next_burst_ms = now_ms + BURST_MS;
	}
	if (probes->next < c->entries)
		return MAX(now_ms, probes->next_burst_ms);
	inject_close(&probes->sockets);
	probes->next = 0;
	if (++probes->round == ROUNDS) {
		probes->began_ms = 0;
		forget_orphans(probes);
	}
	return now_ms;
}

void sync_probes_close(struct sync_probes *probes)
{
	forget_orphans(probes);
	inject_close(&probes->sockets);
}

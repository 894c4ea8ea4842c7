// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/probes.h"

#include <stdlib.h>

#include "lbtables/director/entries.h"
#include "lbtables/director/lb_said.h"

enum {
	SLICE_MS = 2,
	PROBES_A_SLICE = 100,
	ENTRIES_A_SLICE = 1 << 16,
};

#define NUMBER   ((uint32_t)LB_PROOF_PROBE_NUMBER)
#define OPPOSITE ((uint32_t)-LB_PROOF_PROBE_NUMBER)

/* Which flows of a lost origin a pass probes. */
enum orphans {
	ORPHANS_NONE,
	ORPHANS_SILENT,
	ORPHANS_ALL, /* also those that have had a packet since their first probe */
};

/*
 * A server that has data in flight shows numbers which are ahead of its client's, so the client does not answer the keep-alive. The
 * second pass asks such clients directly, before the server's retransmission would be withheld.
 *
 * A server's conntrack drops an ACK with wrong numbers, but lets a SYN pass. A TIME-WAIT accepts a SYN whose number is above its
 * own, and so one of two that lie half the range apart. The last two passes meet the end of a TIME-WAIT, and of a firewall's memory
 * of one.
 */
static const struct pass {
	uint32_t begins_ms;
	bool asks_clients; /* of unproven flows, and not their servers */
	uint8_t unproven_flags;
	uint32_t sequence;
	enum orphans orphans;
} passes[] = {
    {.begins_ms = 0, .unproven_flags = LB_TCP_ACK, .sequence = NUMBER, .orphans = ORPHANS_SILENT},
    {.begins_ms = 20, .asks_clients = true, .orphans = ORPHANS_NONE},
    {.begins_ms = 1000, .unproven_flags = LB_TCP_ACK, .sequence = OPPOSITE, .orphans = ORPHANS_ALL},
    {.begins_ms = 4000, .unproven_flags = LB_TCP_SYN, .sequence = NUMBER, .orphans = ORPHANS_SILENT},
    {.begins_ms = 10000, .unproven_flags = LB_TCP_SYN, .sequence = OPPOSITE, .orphans = ORPHANS_ALL},
    {.begins_ms = 20000, .unproven_flags = LB_TCP_SYN, .sequence = NUMBER, .orphans = ORPHANS_SILENT},
    {.begins_ms = 70000, .unproven_flags = LB_TCP_ACK, .sequence = OPPOSITE, .orphans = ORPHANS_ALL},
    {.begins_ms = 130000, .unproven_flags = LB_TCP_SYN, .sequence = NUMBER, .orphans = ORPHANS_SILENT},
};
enum { PASSES = sizeof(passes) / sizeof(passes[0]) };

void sync_probes_begin(struct sync_probes *probes, uint64_t at_ms)
{
	probes->began_ms = at_ms;
	probes->pass = probes->next = 0;
}

static void probe_server(struct sync_probes *probes, const struct copies *c, const struct entry *client, uint8_t tcp_flags)
{
	const struct lb_server *server = &c->tables->director.servers[lb_conn_server(client->conn.word)];
	struct inject_packet packet = {.from = {director_ends_of(c->tables, &client->conn, &client->whole).source},
				       .to = {director_server_address(server)},
				       .from_port = ntohs((uint16_t)client->conn.to_ports),
				       .to_port = ntohs((uint16_t)(client->conn.to_ports >> 16)),
				       .tcp_flags = tcp_flags,
				       .sequence = passes[probes->pass].sequence};

	(void)inject_send_by(&probes->sockets, &packet);
}

/* A client's NAT router would answer such an ACK by a reset of its own. */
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

static bool has_server_spoken(const struct copies *c, const struct entry *client)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry key = {0}, said;

	lb_said_key(&client->conn, LB_SPEAKER_SERVER, &key.conn);
	return entry_find(&env, key, &said);
}

static bool probe_unproven(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources, uint32_t index)
{
	struct entry reply, client;

	if (!entry_read(&c->tables->director, index, &reply))
		return false;
	client = entry_opposite(&reply);
	if (sync_sources_place(sources, (uint32_t)client.conn.to_addrs) != SOURCE_HERE)
		return false;
	if (!passes[probes->pass].asks_clients) {
		probe_server(probes, c, &client, passes[probes->pass].unproven_flags);
		return true;
	}
	/* A client that has gone would end the flow by a reset which the server ignores, and no probe would tell the server. */
	if (!has_server_spoken(c, &client))
		return false;
	probe_client(probes, c, &client);
	return true;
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

static bool is_due_again(const struct sync_probes *probes, uint32_t index)
{
	if (passes[probes->pass].orphans != ORPHANS_ALL)
		return false;
	return index < probes->orphan_room && (probes->orphans[index / 64] >> index % 64 & 1);
}

static void forget_orphans(struct sync_probes *probes)
{
	free(probes->orphans);
	probes->orphans = NULL;
	probes->orphan_room = 0;
}

static bool probe_orphan(struct sync_probes *probes, const struct copies *c, uint64_t lost_origins, uint32_t index)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry client;

	if (!is_due_again(probes, index) && !(lost_origins >> copies_origin_at(c, index) & 1))
		return false;
	if (!entry_read(env.tables, index, &client) || lb_conn_is_elsewhere(&env, client.conn.word))
		return false;
	if (client.conn.word & LB_CONN_ONE_WAY)
		probe_client(probes, c, &client);
	else if (!lb_conn_hides_client(&client.conn))
		probe_server(probes, c, &client, LB_TCP_ACK);
	else
		return false;
	note_orphan(probes, c, index);
	return true;
}

/* True: the pass has ended. */
static bool send_slice(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources,
		       uint64_t lost_origins)
{
	const struct lb_director_tables *t = &c->tables->director;
	const uint32_t end = probes->next + ENTRIES_A_SLICE;
	const bool probes_orphans = lost_origins && passes[probes->pass].orphans != ORPHANS_NONE;

	for (uint32_t sent = 0; probes->next < c->entries && probes->next < end && sent < PROBES_A_SLICE; probes->next++) {
		const uint32_t index = probes->next;
		const uint64_t word = lb_read_once(&t->tags[index / LB_CONN_WAYS]) ? lb_read_once(&t->conns[index].word) : 0;

		if ((word & (LB_CONN_LIVE | LB_CONN_UDP | LB_CONN_BINDING)) != LB_CONN_LIVE || !lb_conn_is_open(word))
			continue;
		if (word & LB_CONN_REPLY)
			sent += (word & LB_CONN_UNPROVEN) && probe_unproven(probes, c, sources, index);
		else
			sent += probes_orphans && probe_orphan(probes, c, lost_origins, index);
	}
	return probes->next >= c->entries;
}

uint64_t sync_probes_work(struct sync_probes *probes, const struct copies *c, const struct sync_sources *sources,
			  uint64_t lost_origins)
{
	const uint64_t now_ms = c->now_ns / 1000000;

	if (!probes->began_ms)
		return UINT64_MAX;
	if (now_ms < probes->began_ms + passes[probes->pass].begins_ms)
		return probes->began_ms + passes[probes->pass].begins_ms;
	if (now_ms < probes->slice_ms + SLICE_MS)
		return probes->slice_ms + SLICE_MS;
	probes->slice_ms = now_ms;
	if (!send_slice(probes, c, sources, lost_origins))
		return now_ms + SLICE_MS;
	inject_close(&probes->sockets);
	probes->next = 0;
	if (++probes->pass == PASSES) {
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

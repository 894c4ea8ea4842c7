// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/tickles.h"

#include <string.h>

#include "dataplane/machine/inject.h"
#include "lbtables/director/ends.h"
#include "lbtables/director/entries.h"
#include "lbtables/packet/lb_packet.h"

enum { PASSES = 3, CONNECTIONS_A_SECOND = 10000 };

void tickles_follow(struct tickles *tickles, const struct lb_director_tables *t)
{
	for (uint32_t id = 1; id < (t->server_count ?: LB_SERVERS_MAX); id++) {
		const uint64_t bit = 1ULL << id % 64;

		if (!lb_server_is_cut_off(t->servers[id].state, t->pools[t->servers[id].pool].options)) {
			tickles->down[id / 64] &= ~bit;
		} else if (!(tickles->down[id / 64] & bit)) {
			tickles->down[id / 64] |= bit;
			tickles->passes = PASSES;
			if (tickles->next) /* the pass under way has missed some of its connections */
				tickles->passes++;
		}
	}
}

bool tickles_are_due(struct tickles *tickles, const struct lb_director_tables *t, uint32_t takeovers)
{
	if (takeovers != tickles->takeovers)
		memset(tickles->down, 0, sizeof(tickles->down));
	tickles->takeovers = takeovers;
	tickles_follow(tickles, t);
	return tickles->passes;
}

/* syn_flags 0: only the ACK. */
static void send_both(struct inject_packet packet, uint8_t syn_flags, const struct inject_way *way)
{
	packet.tcp_flags = LB_TCP_ACK;
	(void)inject_send(&packet, way);
	packet.tcp_flags = syn_flags;
	if (syn_flags)
		(void)inject_send(&packet, way);
}

static void tickle(const struct lb_tables *tables, uint32_t index, const struct lb_conn *conn)
{
	const struct lb_server *server = &tables->director.servers[lb_conn_server(conn->word)];
	const struct director_ends ends = director_conn_ends(tables, index, conn);
	const struct inject_way way = {
	    .server = {director_server_address(server)}, .forward = server->forward, .tunnel_port = ntohs(server->tunnel_port_be)};
	const bool is_one_way = conn->word & LB_CONN_ONE_WAY;
	const bool is_local = server->forward == LB_FORWARD_LOCAL;
	const bool is_placed = is_one_way && (is_local || server->is_director); /* or a director would pick a server for it */
	/* That director would replace its flow by the SYN's, and then send no tickles of its own. */
	const bool takes_syn = is_local || !is_placed;
	const uint32_t ports = is_one_way ? conn->ports : conn->to_ports;

	/* Even after a reset, which may have been lost, or have answered a peer's tickle in the client's place. */
	send_both((struct inject_packet){.from = {ends.frontend},
					 .to = {ends.client},
					 .from_port = ntohs((uint16_t)(conn->ports >> 16)),
					 .to_port = ntohs((uint16_t)conn->ports)},
		  LB_TCP_SYN | LB_TCP_ACK, NULL);
	send_both((struct inject_packet){.from = {ends.source},
					 .to = is_one_way ? ip_address_of6(ends.frontend) : way.server,
					 .from_port = ntohs((uint16_t)ports),
					 .to_port = ntohs((uint16_t)(ports >> 16)),
					 .ttl = is_placed ? LB_TTL_PLACED : 0},
		  takes_syn ? LB_TCP_SYN : 0, is_one_way && !is_local ? &way : NULL);
}

static bool is_open_tcp(uint64_t word)
{
	if ((word & (LB_CONN_KIND | LB_CONN_ESTABLISHED)) != (LB_CONN_LIVE | LB_CONN_ESTABLISHED))
		return false;
	return (word & LB_CONN_FINS) != LB_CONN_FINS;
}

/* A standby's verdict may be wrong, and a firewall's reset of its tickle would end the flow at the holder. */
static bool is_left_to_holder(const struct lb_tables *tables, uint32_t index, const struct lb_conn *conn,
			      const struct announcer *announcer)
{
	if (tables->director.servers[lb_conn_server(conn->word)].forward == LB_FORWARD_LOCAL)
		return false;
	return announcer_is_standby(announcer, ip_address_of6(director_conn_ends(tables, index, conn).frontend));
}

void tickles_send(struct tickles *tickles, const struct lb_tables *tables, const struct announcer *announcer)
{
	const struct lb_director_tables *t = &tables->director;

	for (uint32_t sent = 0; tickles->next < t->groups * LB_CONN_WAYS; tickles->next++) {
		const struct lb_conn *entry = &t->conns[tickles->next];
		const uint64_t word = lb_read_once(&t->tags[tickles->next / LB_CONN_WAYS]) ? lb_read_once(&entry->word) : 0;
		const uint32_t id = lb_conn_server(word);
		struct lb_conn conn;

		if (!is_open_tcp(word) || !(tickles->down[id / 64] >> id % 64 & 1))
			continue;
		conn = *entry;
		if (conn.word != word || lb_read_once(&entry->word) != word)
			continue;
		if (is_left_to_holder(tables, tickles->next, &conn, announcer))
			continue;
		if (sent == CONNECTIONS_A_SECOND)
			return;
		sent++;
		tickle(tables, tickles->next, &conn);
	}
	tickles->next = 0;
	tickles->passes--;
}

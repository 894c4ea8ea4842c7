// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/events/report.h"

#include "lbtables/director/entries.h"

static struct flow_endpoint endpoint(struct in6_addr address, uint32_t port_be)
{
	return (struct flow_endpoint){ip_address_of6(address), ntohs((uint16_t)port_be)};
}

struct flow_report flow_report_of(const struct lb_tables *tables, const struct lb_conn *conn, const struct lb_conn6 *whole,
				  uint32_t pool)
{
	const struct director_ends ends = director_ends_of(tables, conn, whole);
	const struct lb_server *server = &tables->director.servers[lb_conn_server(conn->word)];
	struct flow_report report = {.pool = pool,
				     .is_udp = conn->word & LB_CONN_UDP,
				     .client = endpoint(ends.client, conn->ports),
				     .frontend = endpoint(ends.frontend, conn->ports >> 16)};

	if (pool)
		return report;
	report.pool = server->pool;
	report.source = endpoint(ends.source, conn->to_ports);
	report.server = endpoint(director_server_address(server), conn->to_ports >> 16);
	return report;
}

struct lb_conn6 flow_event_whole(struct lb_director_tables *tables, const struct flow_event *event)
{
	struct lb_env env = {.tables = tables};
	struct entry e = {.conn = event->conn, .whole = event->whole};

	if ((e.conn.word & LB_CONN_SERVER6) && !e.whole.source.half[0] && entry_find(&env, e, &e))
		return e.whole;
	return event->whole;
}

uint32_t flow_event_pool(const struct flow_event *event)
{
	return event->type == LB_EVENT_REFUSED ? event->detail % LB_POOLS_MAX : 0;
}

static enum flow_end end_of_refusal(uint32_t reason)
{
	switch (reason) {
	case LB_REASON_SERVERS_FULL:
		return FLOW_END_SERVERS_FULL;
	case LB_REASON_DROP_ACCESS:
		return FLOW_END_DENIED;
	case LB_REASON_DROP_RATE:
		return FLOW_END_RATE_LIMITED;
	case LB_REASON_DROP_SOURCE_PORTS:
		return FLOW_END_NO_SOURCE_PORT;
	case LB_REASON_DROP_SERVER_FLOWS:
		return FLOW_END_TABLE_FULL;
	default:
		return FLOW_END_NO_SERVER;
	}
}

/* The node resets such a server's connections in its client's name. */
static bool is_server_down(const struct lb_director_tables *t, uint64_t word)
{
	const struct lb_server *server = &t->servers[lb_conn_server(word)];
	const uint32_t state = LB_ONCE(server->state);

	return state == LB_SERVER_DOWN || lb_server_is_cut_off(state, LB_ONCE(t->pools[server->pool].options));
}

static enum flow_end end_of_handshake(uint64_t word)
{
	if (word & LB_CONN_ABORTED)
		return FLOW_END_SERVER_REFUSED;
	if (word & (LB_CONN_ANSWERED | LB_CONN_ONE_WAY))
		return word & LB_CONN_RESET ? FLOW_END_CLIENT_RESET : FLOW_END_CLIENT_SILENT;
	return FLOW_END_SERVER_SILENT;
}

enum flow_end flow_end_of_word(const struct lb_director_tables *tables, uint64_t word)
{
	if (word & LB_CONN_UDP)
		return word & (LB_CONN_ANSWERED | LB_CONN_ONE_WAY | LB_CONN_NO_REPLY) ? FLOW_END_IDLE : FLOW_END_SERVER_SILENT;
	if (lb_conn_is_half_open(word))
		return end_of_handshake(word);
	if (!lb_conn_has_ended(word))
		return FLOW_END_TIMEOUT;
	if (!(word & LB_CONN_RESET))
		return word & LB_CONN_ONE_WAY ? FLOW_END_CLIENT_CLOSED : FLOW_END_CLOSED;
	if (is_server_down(tables, word))
		return FLOW_END_SERVER_DOWN;
	return word & LB_CONN_ABORTED ? FLOW_END_SERVER_RESET : FLOW_END_CLIENT_RESET;
}

enum flow_end flow_end_of_event(const struct lb_director_tables *tables, const struct flow_event *event)
{
	enum flow_end end;

	if (event->type == LB_EVENT_REFUSED)
		return end_of_refusal(event->detail >> LB_EVENT_REASON_SHIFT);
	if (event->type != LB_EVENT_CHANGED || !lb_conn_has_ended(event->conn.word) || lb_conn_has_ended(event->detail))
		return FLOW_END_NONE;
	end = flow_end_of_word(tables, event->conn.word);
	if (end != FLOW_END_CLOSED)
		return end;
	return event->detail & LB_CONN_FIN_CLIENT ? FLOW_END_CLIENT_CLOSED : FLOW_END_SERVER_CLOSED;
}

const char *flow_end_name(enum flow_end end)
{
	static const char *const names[] = {[FLOW_END_NONE] = "",
					    [FLOW_END_CLIENT_CLOSED] = "client_closed",
					    [FLOW_END_SERVER_CLOSED] = "server_closed",
					    [FLOW_END_CLOSED] = "closed",
					    [FLOW_END_IDLE] = "idle",
					    [FLOW_END_FORWARDED] = "forwarded",
					    [FLOW_END_MOVED] = "moved",
					    [FLOW_END_CLIENT_RESET] = "client_reset",
					    [FLOW_END_SERVER_RESET] = "server_reset",
					    [FLOW_END_SERVER_DOWN] = "server_down",
					    [FLOW_END_SERVER_REFUSED] = "server_refused",
					    [FLOW_END_SERVER_SILENT] = "server_silent",
					    [FLOW_END_CLIENT_SILENT] = "client_silent",
					    [FLOW_END_TIMEOUT] = "timeout",
					    [FLOW_END_SERVICE_REMOVED] = "service_removed",
					    [FLOW_END_UNKNOWN] = "unknown",
					    [FLOW_END_NO_SERVER] = "no_server",
					    [FLOW_END_SERVERS_FULL] = "servers_full",
					    [FLOW_END_DENIED] = "denied",
					    [FLOW_END_RATE_LIMITED] = "rate_limited",
					    [FLOW_END_NO_SOURCE_PORT] = "no_source_port",
					    [FLOW_END_TABLE_FULL] = "table_full"};

	return names[end];
}

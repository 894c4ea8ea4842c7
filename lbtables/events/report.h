/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_EVENTS_REPORT_H
#define FL_LBTABLES_EVENTS_REPORT_H
/* A flow in the user's terms: its addresses, and how it has ended. For the connection log and the library. */
#include "lbtables/director/ends.h"
#include "lbtables/events/reader.h"
#include "lbtables/ip_address.h"

/* docs/connection-log.md explains each. */
enum flow_end {
	FLOW_END_NONE,
	FLOW_END_CLIENT_CLOSED,
	FLOW_END_SERVER_CLOSED,
	FLOW_END_CLOSED, /* by an end that the node does not know */
	FLOW_END_IDLE,
	FLOW_END_FORWARDED, /* a datagram of udp_per_datagram, whose entry is gone before any reply */
	FLOW_END_MOVED,
	/* From here on they are errors. */
	FLOW_END_CLIENT_RESET,
	FLOW_END_SERVER_RESET,
	FLOW_END_SERVER_DOWN,
	FLOW_END_SERVER_REFUSED,
	FLOW_END_SERVER_SILENT,
	FLOW_END_CLIENT_SILENT,
	FLOW_END_TIMEOUT,
	FLOW_END_SERVICE_REMOVED,
	FLOW_END_UNKNOWN,
	/* From here on the client has got no flow. */
	FLOW_END_NO_SERVER,
	FLOW_END_SERVERS_FULL,
	FLOW_END_DENIED,
	FLOW_END_RATE_LIMITED,
	FLOW_END_NO_SOURCE_PORT,
	FLOW_END_TABLE_FULL,
};

struct flow_endpoint {
	struct ip_address address; /* not set: there is none */
	uint16_t port;
};

struct flow_report {
	uint32_t pool;
	bool is_udp;
	struct flow_endpoint client, frontend, source, server;
	enum flow_end end;
	uint64_t began_ns, ended_ns; /* CLOCK_MONOTONIC. began_ns 0: the node has not seen the beginning, nor the retries */
	uint32_t retries;
};

/* Fills in the first three lines. pool: of a client that has no flow. */
struct flow_report flow_report_of(const struct lb_tables *tables, const struct lb_conn *conn, const struct lb_conn6 *whole,
				  uint32_t pool);
/* The event's IPv6 addresses. That of an IPv4 packet lacks the source that its IPv6 server sees, so this looks it up. */
struct lb_conn6 flow_event_whole(struct lb_director_tables *tables, const struct flow_event *event);
/* The pool of LB_EVENT_REFUSED; else 0. */
uint32_t flow_event_pool(const struct flow_event *event);
/* What the event says of its flow's end. A handshake's may yet be undone by a retry. */
enum flow_end flow_end_of_event(const struct lb_director_tables *tables, const struct flow_event *event);
/* The same for a client's entry that has been found in the table, if nothing more happens to it. */
enum flow_end flow_end_of_word(const struct lb_director_tables *tables, uint64_t word);
const char *flow_end_name(enum flow_end end);

static inline bool flow_report_is_error(const struct flow_report *report)
{
	return report->end >= FLOW_END_CLIENT_RESET || report->retries;
}
#endif

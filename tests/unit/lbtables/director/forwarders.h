/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_FORWARDERS_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_FORWARDERS_H
/*
 * CPUs that forward connections through one small table with few source ports (lb_conn.h), beside the sweep and the writer.
 * No open connection may change, and no two may share a port. race_test.c and preemption_test.c decide who runs when.
 */
#include "tests/unit/lbtables/director/bed.h"

enum { FORWARDERS = 3, FORWARDER_CONNECTIONS = 24, FORWARDER_PORTS_MAX = 64 };

struct forwarded_connection {
	struct tuple tuple;
	struct outcome seen;
	uint32_t first_number; /* TCP's, of both sides */
	bool open;
};

struct forwarder {
	uint64_t seed;
	uint32_t number, steps, opened, refused;
	struct lb_env env; /* the caller sets its time */
	struct forwarded_connection connections[FORWARDER_CONNECTIONS];
};

struct forwarders {
	struct bed *bed;
	uint64_t seed;
	uint32_t rounds, reloads;
	struct forwarder all[FORWARDERS];
};

/* A process has one at a time. ports: the source ports towards each server. */
struct forwarders *forwarders_open(uint64_t seed, uint16_t ports);
/* The handshake for c->tuple. c->open is false if the director refuses the SYN. */
void forwarder_connect(struct forwarder *f, struct forwarded_connection *c);
void forwarder_exchange(struct forwarder *f, const struct forwarded_connection *c);
/* After the last ACK another client may take the source port at once. Without it the port rests until its entry expires. */
void forwarder_disconnect(struct forwarder *f, struct forwarded_connection *c, bool has_last_ack);
/* Does one of these three with the forwarder's next connection. */
void forwarder_step(struct forwarder *f);
/* One round of the daemon's thread: it sweeps a part of the table, and sometimes changes the service. */
void forwarders_maintain(struct forwarders *site);
/* Prints the counts, and aborts if no connection has opened. */
void forwarders_report(const struct forwarders *site);
/* Aborts unless the table is consistent and ends empty. */
void forwarders_close(struct forwarders *site);
#endif

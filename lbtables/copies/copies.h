/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_COPIES_COPIES_H
#define FL_LBTABLES_COPIES_COPIES_H
/* Copies of flows and bindings between directors (README.md). Pure; one thread at a time, beside the programs. */
#include "lbtables/director/ends.h"
#include "lbtables/events/reader.h"

enum { COPY_VERSION = 1, COPIES_ORIGINS = 64, COPIES_ENDED_MAX = 1 << 18 };
enum { COPIES_REFRESH_UDP_TICKS = 25 }; /* a busy flow's copies are so far apart, or a quarter of its timeout if that is less */

enum copy_role {
	/* The sender has seen the packets of these three. They differ in which close of the same second they undo (import.c). */
	COPY_NEW,      /* a first copy, or the client has connected again from its port; it undoes any close */
	COPY_OWN,      /* a part of the whole table; it undoes a close that the receiver knows only from a third node */
	COPY_UPDATE,   /* a later state or time of a flow that the peers know; it undoes no close that another node has seen */
	COPY_RELAYED,  /* it has the flow from a third node, or from its own time as the holder */
	COPY_RETURNED, /* it has the flow from the receiver */
	COPY_GONE,     /* the flow has left its table; it has no server, and of its translation only the source port */
};

/* For a flow whose requests and replies pass different nodes (proof.c). The role is COPY_RETURNED, so it changes nothing else. */
enum copy_proof {
	COPY_PROOF_NONE,
	COPY_PROOF_WANTED, /* the sender needs the numbers of the client's next segment */
	COPY_PROOF_SAID,   /* they are in `handshake`, as struct lb_said */
};

/* A flow or a binding in terms that all nodes share. Numbers are little-endian, ports as in a packet, and IPv4 addresses mapped. */
struct copy {
	uint8_t version, role, forward, handshake_flags;
	uint32_t idle_ms;
	uint64_t service; /* ring_name of it */
	struct director_ends ends;
	struct in6_addr server;
	uint32_t ports, to_ports; /* a binding has its prefix length in the first */
	uint16_t server_port_be, tunnel_port_be;
	uint32_t flags;        /* LB_CONN_* */
	uint32_t handshake[3]; /* of the PROXY protocol (lb_record.h) */
	uint8_t is_local;      /* the server runs on the sender, and sees the client. `forward` is nat then, or dr if one-way */
	uint8_t is_ignored;    /* the client has ignored its server's retransmissions for idle_ms. Earlier releases send 0 */
	uint8_t proof;         /* enum copy_proof */
	uint8_t zero;
};
_Static_assert(sizeof(struct copy) == 112, "other nodes and the library's callers read it");

/* What the peers know of the table's entry with the same index. */
struct copy_note {
	uint32_t check; /* a hash of the flow; 0: no note */
	uint16_t tick;  /* with state: as last sent or received, else as first seen */
	uint8_t state : 6, is_shared : 1, is_relayed : 1;
	uint8_t origin : 6, is_ignored : 1, is_doubted : 1; /* origin 0: this node */
};
_Static_assert(COPIES_ORIGINS == 1 << 6, "");

/* It outlives the daemon. All zeros at first, but for id. */
struct copy_notes {
	uint64_t id; /* random: a node that has lost its flows is another origin */
	uint64_t table_id;
	uint64_t next_origin, origins[COPIES_ORIGINS];
	struct copy_note at[];
};

/* Forged packets can make any number of most kinds of flow. Each kind has its own rate, so that none crowds out another. */
enum copy_urgency { COPY_NOT_DUE, COPY_AT_ONCE, COPY_REFRESH, COPY_ONE_WAY, COPY_NO_HANDSHAKE, COPY_UNFINISHED, COPY_URGENCIES };

/* The caller sets the first part, and zeroes the rest. */
struct copies {
	struct lb_tables *tables;
	void (*send)(void *context, const struct copy *copy); /* to all peers */
	void (*server_added)(void *context, uint32_t id);     /* it needs its route */
	void (*pause)(void *context);                         /* many times in a scan, to take events; may be NULL */
	void *context;
	uint64_t now_ns;
	bool exchanges_proofs; /* no peer is of a release that ignores enum copy_proof */

	struct copy_notes *notes; /* NULL: only copies_export and copies_import work */
	struct copy_key *keys;
	struct lb_addr6 *clients6;
	uint32_t entries, least_ticks; /* no open connection expires sooner */
	uint16_t took_over;            /* the director's, which the sweep soon clears */
	struct copy_ended *ended; /* a ring: flows that this node took over, for a first node that was cut off when they ended */
	uint64_t ended_count;
	uint64_t budgets[COPY_URGENCIES], refilled_ns; /* in thousandths of a copy */
	uint16_t server_ids[4 * LB_SERVERS_MAX];       /* a cache */
};

/* Starts with these notes, or moves to them after the table has grown. They have room for all its entries. 0 or -ENOMEM. */
int copies_set_notes(struct copies *c, struct copy_notes *notes);
void copies_free(struct copies *c);

enum copies_occasion {
	COPIES_ROUTINE,
	COPIES_HANDOVER, /* also the UDP queries whose one reply may go to the successor */
	COPIES_LAST,     /* those, and the youngest handshakes */
};
/* Sends what has changed, and what no event has told of. */
void copies_scan(struct copies *c, enum copies_occasion occasion);
/* Sends the flows of these events as they are now, so a connection that has closed meanwhile needs no copy. */
void copies_take_events(struct copies *c, const struct flow_event *events, uint32_t count);
static inline uint32_t copies_export_end(const struct copies *c)
{
	return c->entries + (c->ended_count < COPIES_ENDED_MAX ? (uint32_t)c->ended_count : COPIES_ENDED_MAX);
}
/* The copy at an index below that, for a peer that has connected, or without notes for the library. False: there is none. */
bool copies_export(struct copies *c, uint32_t index, uint32_t origin, struct copy *copy);
/* The flow as an event has left it, for the library. False: it has no copy. */
bool copies_export_event(const struct copies *c, const struct flow_event *event, struct copy *copy);

enum copy_result { COPY_TAKEN, COPY_FULL, COPY_UNKNOWN /* its service */, COPY_MALFORMED };
bool copy_is_valid(const struct copy *copy);
/* A copy that loses against a later flow counts as taken. age_ms: since it was made. */
enum copy_result copies_import(struct copies *c, const struct copy *copy, uint32_t origin, uint32_t age_ms);

/* The origin of the peer with this copy_notes.id. */
uint32_t copies_origin(struct copies *c, uint64_t id);
/* Before and after a peer sends all its flows. Those that came from it and that it no longer has are removed. */
void copies_doubt(struct copies *c, uint32_t origin);
void copies_purge(struct copies *c, uint32_t origin);
/* The peer that has seen the last packet of the flow with this index. 0: this node. */
uint32_t copies_origin_at(const struct copies *c, uint32_t index);

/* Of the source with this name (lb_conn_name). */
typedef bool copies_source_test(const void *context, uint32_t source_be);
/*
 * After the node has lost a source, whose new holder may give its ports to other clients, and after a change of exchanges_proofs.
 * It makes such flows unproven (lb_proof.h), and proves those whose proof might never come.
 */
void copies_review_proofs(struct copies *c, copies_source_test *is_elsewhere, const void *context);
/* Behind ECMP: asks all peers for the clients' numbers of the unproven flows whose replies come here, or soon will. False: none. */
bool copies_ask_for_proofs(struct copies *c, copies_source_test *gets_replies, const void *context);
/* Is it a connection of nat whose two directions pass this node, as the holder? client: that entry. */
bool copies_is_nat_here(const struct copies *c, const struct lb_conn *client);
/* Makes those of these origins unproven, so that the data plane recognises their servers' answers to probes. A bit for each. */
void copies_unprove_nat(const struct copies *c, uint64_t origins);
/* Has the server of this unproven flow shown its numbers in the last seconds? */
bool copies_has_server_spoken(const struct copies *c, const struct lb_conn *client);
#endif

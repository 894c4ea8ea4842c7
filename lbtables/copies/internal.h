/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_COPIES_INTERNAL_H
#define FL_LBTABLES_COPIES_INTERNAL_H
#include "lbtables/copies/copies.h"
#include "lbtables/director/entries.h"

enum { PAUSE_GROUPS = 1024 }; /* of a pass over the table, between two calls of copies.pause */
enum {
	COPY_OPENED = LB_CONN_ANSWERED | LB_CONN_ESTABLISHED,
	COPY_STATES = COPY_OPENED | LB_CONN_CLOSING | LB_CONN_ABORTED,
	COPY_FLAGS = LB_CONN_UDP | LB_CONN_BINDING | LB_CONN_BOUND | COPY_STATES,
};

/* Enough of a shared flow to name it when its entry is gone. */
struct copy_key {
	uint64_t addrs;
	uint32_t ports;
	uint16_t source_port_be, flags; /* the kind, LB_CONN_CLIENT6 and KEY_IMPORTED */
};
enum { KEY_IMPORTED = 1 << 15 };

struct copy_ended {
	struct copy_key key; /* with the last state */
	struct lb_addr6 client6;
	uint64_t tick;
};

static inline bool is_counted(uint64_t word)
{
	return (word & LB_CONN_UDP) && (word & LB_CONN_COUNTED);
}

/* Each node decides by itself whether a connection is dormant. The copy of a counted UDP flow is an ordinary one. */
static inline uint32_t state_of(uint64_t word)
{
	if (word & LB_CONN_UDP)
		return word & LB_CONN_ANSWERED;
	return (word & LB_CONN_ONE_WAY ? word & ~(uint64_t)LB_CONN_DORMANT : word) & COPY_STATES;
}

static inline bool is_closed(uint64_t word)
{
	return (state_of(word) & LB_CONN_CLOSING) && !lb_conn_is_open(word);
}

/* Zeros for an entry of a kind that is never copied. */
static inline struct copy_note note_for(const struct lb_conn *conn)
{
	const uint64_t word = conn->word, rest = (word & (0x7fff0000 | LB_CONN_KIND)) ^ ((uint64_t)conn->to_ports << 32);
	const uint64_t hash = (conn->addrs ^ (conn->to_addrs + conn->ports) * 0xbf58476d1ce4e5b9ULL ^ rest) * 0x9e3779b97f4a7c15ULL;
	const uint32_t state = state_of(word);

	if ((word & (LB_CONN_LIVE | LB_CONN_REPLY)) != LB_CONN_LIVE)
		return (struct copy_note){0};
	return (struct copy_note){.check = (uint32_t)(hash >> 32) | 1,
				  .tick = (uint16_t)(word >> 32),
				  .state = (state / LB_CONN_ANSWERED % 32 | state / LB_CONN_ABORTED * 32) & 63};
}

/* Has this node sent the flow to a peer, which must then hear of its end? */
static inline bool notes_has_told(struct copy_note note)
{
	return !note.origin || note.is_relayed;
}

/* Is it a connection that only the holder forwards? */
static inline bool moves_by_arp(const struct copies *c, uint64_t word)
{
	struct lb_env env = {.tables = &c->tables->director};

	return !(word & (LB_CONN_UDP | LB_CONN_BINDING)) && (lb_conn_options(&env, word) & LB_POOL_BY_ARP);
}

/* Are a former holder's last copies on their way (lb_defer.h)? */
static inline bool is_amid_handover(const struct copies *c)
{
	const struct lb_director *director = c->tables->director.director;

	return (LB_ONCE(director->defers) & LB_DEFERS_EITHER_TO_COPIES) && LB_ONCE(director->took_over);
}

/* May one of them be that of a connection which has followed the one with this word? */
static inline bool awaits_last_copies(const struct copies *c, uint64_t word)
{
	return is_amid_handover(c) && moves_by_arp(c, word);
}

/* record.c. The first two are for COPY_GONE. copy_decode gives server 0 to a copy that this node has no use for. */
struct copy copy_of_key(const struct copies *c, const struct entry *e);
bool copy_decode_key(const struct copies *c, const struct copy *copy, uint32_t age_ms, struct entry *e);
bool copy_encode(const struct copies *c, const struct entry *e, enum copy_role role, struct copy *copy);
enum copy_result copy_decode(struct copies *c, const struct copy *copy, uint32_t age_ms, struct entry *e);
bool copy_is_ignored(const struct copies *c, const struct entry *e);
void copy_add_handshake(struct lb_env *env, const struct copy *copy, const struct entry *e);

/* notes.c. NULL: the peers do not know the flow. */
struct copy_note *notes_find(const struct copies *c, const struct entry *e);
/* 0: this node has seen a packet of it since the last copy. */
uint32_t notes_origin(const struct copies *c, const struct entry *e);
/* After a peer's copy. origin 0: the flow stays this node's own. */
void notes_import(struct copies *c, const struct entry *e, uint32_t origin);
/* Shares it as this node's own. */
bool notes_send(struct copies *c, const struct entry *e, enum copy_role role);
bool notes_export_ended(const struct copies *c, uint32_t index, struct copy *copy);
/* The noted flow has left its entry. */
void notes_retire(struct copies *c, uint32_t index, bool by_import);
/* For the copy of a client's earlier connection, which the peers have got too. They get its end, and the later one again. */
void notes_correct(struct copies *c, const struct entry *stale);
/* For a flow that the table lacks. It may have ended here since the last scan, and a stale copy of it must not hide that. */
void notes_retire_flow(struct copies *c, const struct entry *e);

/* proof.c. Must the flow with this client's entry be proven before it passes payload? */
bool proof_is_needed(const struct copies *c, const struct lb_conn *conn);
/* Tells the peers what one end of an unproven flow has said. False: there was nothing to send. */
bool proof_send(struct copies *c, const struct entry *client, enum copy_proof proof);
/* For such a copy, whose flow the node has. */
void proof_import(struct copies *c, const struct copy *copy, const struct entry *client);

/* Has this node forwarded the connection's last packet, as the holder of its address? */
static inline bool is_forwarded_here(const struct copies *c, const struct entry *e)
{
	return moves_by_arp(c, e->conn.word) && !notes_origin(c, e);
}

/* Has another node got the address since then? */
static inline bool is_of_earlier_term(const struct copies *c, const struct entry *e)
{
	struct lb_env env = {.tables = &c->tables->director};

	return lb_conn_is_elsewhere(&env, e->conn.word) && is_forwarded_here(c, e);
}
#endif

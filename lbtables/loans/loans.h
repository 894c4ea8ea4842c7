/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LOANS_LOANS_H
#define FL_LBTABLES_LOANS_LOANS_H
/* Loans of UDP source ports between directors, for one family of servers (README.md). Pure; on the thread of the copies. */
#include "lbtables/copies/copies.h"

enum {
	LOANS_GRANT_TICKS = 5,
	LOANS_PAUSE_MS = 5000,   /* a node that has not worked for longer may have missed a move */
	LOANS_MARGIN_MS = 10000, /* a doubt outlasts the UDP timeout by this, and so a silent node's grant too */
};

/* As it travels, in units of a copy's size. Numbers are little-endian. */
struct loan_statement {
	struct loan_head {
		uint64_t question; /* never 0. It changes when the sender needs new answers */
		uint64_t answer;   /* the receiver's question that the sender had obeyed before its survey; 0: it hears none */
		uint64_t held;     /* loans_source_bit of the sources that the sender holds */
		uint64_t targets;
		uint32_t stripes;
		uint8_t is_in_doubt, has_marks;
		uint8_t is_new;    /* its first doubt since its boot has not ended */
		uint8_t is_unsure; /* in doubt, a peer has not answered it, or has rebooted or left */
		uint8_t zeros[72];
	} head;
	uint64_t marks[LB_LOAN_WORDS]; /* absent without has_marks */
};
_Static_assert(sizeof(struct loan_head) == sizeof(struct copy) && sizeof(struct loan_statement) % sizeof(struct copy) == 0, "");

struct loan_peer {
	uint32_t vtep_be;      /* 0: the entry is free */
	struct loan_head said; /* zeros: it is silent */
	uint64_t *marks;       /* NULL: it has none */
	uint64_t id, lends_ms; /* as in struct lb_loan_member */
	uint64_t copied_ms;    /* the caller's: this node has the copies of its scans until then */
	bool is_incomplete;    /* the caller's: this node has dropped some of its copies */
	bool is_told;          /* it has this node's present statement. The caller clears this for a new connection */
};

/* Of the sources from which the node opens UDP flows. */
struct loan_facts {
	uint64_t sources;   /* loans_source_bit of those that it shares */
	uint64_t held;      /* the bits of which it holds all such sources */
	uint32_t timeout_s; /* the longest of those services */
	bool has_own;       /* behind ECMP: there are sources whose ports are all its own */
	bool lacks_own;     /* it does not hold one of those */
	bool holds_any;     /* of either kind */
};

/* The caller sets the first part, and zeroes the rest. */
struct loans {
	struct copies *copies; /* with the tables and the time */
	uint32_t own_be;       /* the VTEP */
	bool ipv6;
	/* Queues a statement behind all copies so far. False: not now, because the peer has yet to get the whole table. */
	bool (*send)(const struct loans *loans, uint32_t vtep_be, const struct loan_statement *statement, size_t size);

	struct loan_peer peers[LB_LOAN_PEERS_MAX];
	bool has_news; /* loans_work is due */
	bool has_new_ranks;
	bool is_disturbed;      /* a doubt must begin */
	struct loan_facts seen; /* at the last look for moves */
	uint64_t sources, wanted_targets;
	uint32_t seen_turn, last_turn; /* the data plane's at the latest claim, and the last one claimed */
	uint64_t worked_ms, moved_ms, doubted_ms, short_ms, turned_ms, surveyed_ms;
	uint64_t marks_digest;
	struct loan_statement own;
	struct loan_statement briefing; /* room for what a new peer gets in its place */
};

static inline uint64_t loans_source_bit(const struct in6_addr *source)
{
	return 1ULL << ntohl(source->s6_addr32[3]) % 61;
}

static inline bool loans_source_has_moved(const struct loan_facts *before, const struct loan_facts *now)
{
	return before->held != now->held || before->lacks_own != now->lacks_own || before->holds_any != now->holds_any;
}

/* Call it after each scan, and when has_news is set. Only this function needs the tables, which must be those of the programs. */
void loans_work(struct loans *l, const struct loan_facts *facts);
/* In its place while the tables change. It only looks for moves, so that the break itself causes no doubt. */
void loans_watch(struct loans *l, const struct loan_facts *facts);

/* The VTEPs of all other nodes that have a share, LB_LOAN_PEERS_MAX at most. */
void loans_set_peers(struct loans *l, const uint32_t *vteps_be, uint32_t count);
/* NULL: it is none of those. */
struct loan_peer *loans_peer(struct loans *l, uint32_t vtep_be);
/* id: the peer's copy_notes.id. After -EBADMSG or -ENOMEM the caller must end the connection. */
int loans_receive(struct loans *l, struct loan_peer *p, uint64_t id, const void *statement, size_t size);
/* The connection from this peer has ended. */
void loans_lose(struct loans *l, struct loan_peer *p);
/* The tables keep the peers' claims. */
void loans_free(struct loans *l);
#endif

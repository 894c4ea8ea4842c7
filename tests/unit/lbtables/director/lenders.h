/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_LENDERS_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_LENDERS_H
/* Peers that share a source towards one server, and lend each other its ports. A statement arrives with the next scan's copies. */
#include "lbtables/loans/loans.h"
#include "tests/unit/lbtables/director/peers.h"

enum { LENDERS_STEP_MS = 200, LENDERS_NOBODY = PEERS_MAX };

struct lender {
	struct loans loans;
	bool runs;       /* its daemon */
	bool is_old;     /* it knows no loans */
	bool knows_loss; /* it has found the source elsewhere */
	struct letter *to[PEERS_MAX];
	uint64_t heard_ms[PEERS_MAX]; /* it has each node's answers up to this time */
};

struct lenders_setup {
	uint32_t nodes, ports, timeout_s;
	bool ipv6;
	bool is_ecmp; /* the source is node 0's own, with all its ports. The others only pass its flows on while they hold it */
};

struct lenders {
	struct peers peers;
	struct lenders_setup setup;
	struct lender at[PEERS_MAX];
	uint32_t holder, next_client;
	uint64_t statements;
};

/* One at a time. Node 0 holds the source, and all have met. */
struct lenders *lenders_open(struct lenders_setup setup, uint64_t seed);
void lenders_close(struct lenders *all);
/* Boots the node if it is off, and starts or continues its daemon. */
void lenders_start(struct lenders *all, uint32_t node);
/* In these three the node loses its connections. In the first two its kernel goes on. */
void lenders_hang(struct lenders *all, uint32_t node);
void lenders_kill(struct lenders *all, uint32_t node);
void lenders_power_off(struct lenders *all, uint32_t node);
/* One direction. */
void lenders_cut(struct lenders *all, uint32_t from, uint32_t to);
/* Connects all daemons that run. */
void lenders_connect(struct lenders *all);
void lenders_pass(struct lenders *all, uint32_t ms);

struct ends lenders_new_client(struct lenders *all);
/* Through the holder. */
struct passage lenders_send(struct lenders *all, struct ends ends, uint8_t flags);
uint32_t lenders_owner(const struct lenders *all, uint16_t port);
struct lb_loans *lenders_table(const struct lenders *all, uint32_t node);
#endif

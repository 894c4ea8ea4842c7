// SPDX-License-Identifier: BSD-2-Clause
/* Claims stripes for a data plane that is short of ports, and lets it use them once the peers have answered. */
#include "lbtables/loans/internal.h"

enum {
	TURNS_AHEAD = 3,  /* they last until the next answers, and a successor loses them */
	TURN_MS = 150,    /* no packet takes this long from choosing a port to adding its flow */
	SHORT_MS = 10000, /* a loan outlasts its last use by this */
};

static uint32_t rank_bit(struct loans *l, uint32_t vtep_be)
{
	uint32_t rank = ntohl(l->own_be) < ntohl(vtep_be);

	FOR_EACH_PEER (l, p)
		rank += ntohl(p->vtep_be) < ntohl(vtep_be);
	return 1U << rank;
}

static bool offers(const struct loans *l, const struct loan_peer *p)
{
	if (l->own.head.is_in_doubt || p->said.is_in_doubt)
		return false;
	return p->said.answer && !p->is_incomplete && now_of(l) >= p->lends_ms;
}

static uint32_t find_offerers(struct loans *l)
{
	uint32_t nodes = 1, ranks = rank_bit(l, l->own_be);

	FOR_EACH_PEER (l, p) {
		nodes++;
		if (offers(l, p))
			ranks |= rank_bit(l, p->vtep_be);
	}
	return nodes << LB_LOAN_NODES_SHIFT | ranks;
}

static bool awaits_answers(struct loans *l)
{
	FOR_EACH_PEER (l, p)
		if (offers(l, p) && !has_answered(l, p))
			return true;
	return false;
}

/* The lenders come first, because the former ones may not have agreed to the rest. */
static void grant(struct loans *l)
{
	struct lb_loans *table = table_of(l);

	if (awaits_answers(l)) {
		LB_SET(table->lenders, table->lenders & table->offerers);
	} else {
		LB_SET(table->lenders, table->offerers);
		LB_SET(table->last_turn, l->last_turn);
		LB_SET(table->granted_targets, l->wanted_targets);
	}
	LB_SET(table->until_tick, (uint32_t)(l->copies->now_ns >> LB_TICK_SHIFT) + LOANS_GRANT_TICKS);
}

/* A stripe that the data plane has left stays claimed until the next call, so that the survey finds all its flows. */
static void claim(struct loans *l, uint64_t short_targets)
{
	const uint32_t turn = LB_ONCE(table_of(l)->turn);
	const uint32_t first_turn = l->own.head.stripes ? l->seen_turn : turn;

	if ((short_targets & ~l->wanted_targets) || l->last_turn != turn + TURNS_AHEAD)
		ask(l);
	l->wanted_targets |= short_targets;
	l->seen_turn = turn;
	l->last_turn = turn + TURNS_AHEAD;
	l->turned_ms = now_of(l);
	l->own.head.stripes = 0;
	for (uint32_t i = first_turn; i != l->last_turn + 1; i++)
		l->own.head.stripes |= 1U << i % LB_LOAN_STRIPES;
}

/* A successor goes on where the borrower has got to, because the stripes behind that are full. */
static void follow_borrower(struct loans *l)
{
	FOR_EACH_PEER (l, p) {
		const uint32_t first = p->said.stripes & ~(p->said.stripes << 1 | p->said.stripes >> (LB_LOAN_STRIPES - 1));

		if (first)
			LB_SET(table_of(l)->turn, (uint32_t)__builtin_ctz(first));
	}
}

static void end_loan(struct loans *l)
{
	struct lb_loans *table = table_of(l);

	if (table->granted_targets) {
		LB_SET(table->granted_targets, 0);
		l->turned_ms = now_of(l);
	}
	if (now_of(l) < l->turned_ms + TURN_MS)
		return;
	l->own.head.stripes = 0;
	l->wanted_targets = 0;
	follow_borrower(l);
}

void loans_borrow(struct loans *l)
{
	struct lb_loans *table = table_of(l);
	uint64_t short_targets = 0;
	bool may_borrow, may_claim;

	LB_SET(table->offerers, find_offerers(l));
	may_borrow = l->own.head.held && !l->has_new_ranks && __builtin_popcount((uint16_t)table->offerers) > 1;
	may_claim = now_of(l) >= l->turned_ms + TURN_MS && !awaits_answers(l);
	l->has_new_ranks = false;
	if (may_claim)
		short_targets = __atomic_exchange_n(&table->short_targets, 0, __ATOMIC_RELAXED);
	if (short_targets)
		l->short_ms = now_of(l);
	if (!may_borrow || now_of(l) >= l->short_ms + SHORT_MS || !(l->wanted_targets | short_targets)) {
		end_loan(l);
		return;
	}
	grant(l);
	if (may_claim)
		claim(l, short_targets);
}

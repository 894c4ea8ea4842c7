/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LOANS_INTERNAL_H
#define FL_LBTABLES_LOANS_INTERNAL_H
#include "lbtables/loans/loans.h"

#define FOR_EACH_PEER(l, p)                                                                    \
	for (struct loan_peer * (p) = (l)->peers; (p) < (l)->peers + LB_LOAN_PEERS_MAX; (p)++) \
		if ((p)->vtep_be)

static inline struct lb_loans *table_of(const struct loans *l)
{
	return &l->copies->tables->director.state->loans.families[l->ipv6];
}

static inline uint64_t now_of(const struct loans *l)
{
	return l->copies->now_ns / 1000000;
}

/* The time keeps an answer to an earlier daemon from counting. */
static inline void ask(struct loans *l)
{
	l->own.head.question = (l->own.head.question ?: l->copies->now_ns) + 1;
}

static inline bool has_answered(const struct loans *l, const struct loan_peer *p)
{
	return p->said.answer == l->own.head.question;
}

/* doubt.c: sets held, is_in_doubt, is_new and is_unsure in the node's statement, and the data plane's known tick. */
void loans_follow_doubt(struct loans *l, const struct loan_facts *facts);
/* borrow.c: sets the statement's stripes, and the data plane's grant. */
void loans_borrow(struct loans *l);
/* survey.c: sets the statement's marks for these targets. Returns those that have any. */
uint64_t loans_survey(struct loans *l, uint64_t targets);
#endif

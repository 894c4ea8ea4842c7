// SPDX-License-Identifier: BSD-2-Clause
/* Keeps the peers' statements, makes the data plane obey them, and sends the node's own. */
#include <errno.h>
#include <stdlib.h>

#include "lbtables/loans/internal.h"
#include "lbtables/rules/ring.h"

enum { SURVEY_MS = 5000 }; /* how long a mark may outlive its flow */

struct loan_peer *loans_peer(struct loans *l, uint32_t vtep_be)
{
	FOR_EACH_PEER (l, p)
		if (p->vtep_be == vtep_be)
			return p;
	return NULL;
}

void loans_lose(struct loans *l, struct loan_peer *p)
{
	if (!p->said.question)
		return;
	if ((p->said.held & l->sources) || p->said.stripes || p->said.has_marks)
		l->is_disturbed = true;
	free(p->marks);
	p->marks = NULL;
	p->said = (struct loan_head){0};
	p->is_told = false;
	l->has_news = true;
}

void loans_set_peers(struct loans *l, const uint32_t *vteps_be, uint32_t count)
{
	struct loan_peer next[LB_LOAN_PEERS_MAX] = {0};

	for (uint32_t i = 0; i < count; i++) {
		struct loan_peer *known = loans_peer(l, vteps_be[i]);

		if (known) {
			next[i] = *known;
			known->vtep_be = 0;
		} else {
			next[i].vtep_be = vteps_be[i];
			l->has_new_ranks = true;
		}
	}
	FOR_EACH_PEER (l, p) {
		loans_lose(l, p);
		l->has_new_ranks = true;
	}
	memcpy(l->peers, next, sizeof(next));
	l->has_news |= l->has_new_ranks;
}

static size_t size_of(const struct loan_head *head)
{
	return head->has_marks ? sizeof(struct loan_statement) : sizeof(*head);
}

int loans_receive(struct loans *l, struct loan_peer *p, uint64_t id, const void *statement, size_t size)
{
	uint64_t *marks = NULL;
	struct loan_head head;

	if (size < sizeof(head))
		return -EBADMSG;
	memcpy(&head, statement, sizeof(head));
	if (!head.question || size < size_of(&head))
		return -EBADMSG;
	if (head.has_marks) {
		marks = malloc(sizeof(l->own.marks));
		if (!marks)
			return -ENOMEM;
		memcpy(marks, (const char *)statement + sizeof(head), sizeof(l->own.marks));
	}
	if ((head.held ^ p->said.held) & l->sources)
		l->is_disturbed = true;
	if (head.question != p->said.question || head.is_new != p->said.is_new)
		p->is_told = false;
	free(p->marks);
	p->marks = marks;
	p->said = head;
	p->id = id;
	l->has_news = true;
	return 0;
}

static void brief_again(struct loans *l)
{
	FOR_EACH_PEER (l, p)
		if (p->said.is_new)
			p->is_told = false;
}

/* In doubt all earlier claims stay. New stripes do not count then, because the node lends nothing. */
static void obey(struct loans *l)
{
	struct lb_loans *table = table_of(l);
	const bool keeps = l->own.head.is_in_doubt;
	uint64_t targets = keeps ? table->claimed_targets : 0;
	uint64_t added = 0;
	uint32_t stripes = 0;

	FOR_EACH_PEER (l, p) {
		targets |= p->said.targets;
		stripes |= p->said.stripes;
	}
	if (!targets && !table->claimed_targets)
		return;
	/* The marks come first, because they take the place of stripes. */
	for (uint32_t i = 0; i < LB_LOAN_WORDS; i++) {
		uint64_t word = keeps ? table->marks[i] : 0;

		FOR_EACH_PEER (l, p)
			if (p->marks)
				word |= p->marks[i];
		added |= word & ~table->marks[i];
		LB_SET(table->marks[i], word);
	}
	if (added)
		brief_again(l);
	if (!keeps)
		LB_SET(table->claimed_stripes, stripes);
	LB_SET(table->claimed_targets, targets);
}

/* In doubt the node passes on all targets, so that a new holder learns which of its flows may have borrowed ports. */
static void survey(struct loans *l)
{
	struct lb_loans *table = table_of(l);
	const uint64_t watched = l->wanted_targets | table->memory.targets | table->claimed_targets;
	const uint64_t found = loans_survey(l, watched);

	LB_SET(table->memory.targets, l->own.head.is_in_doubt ? watched : l->wanted_targets | found);
	l->own.head.targets = table->memory.targets;
	l->marks_digest = found ? ring_name(l->own.marks, sizeof(l->own.marks)) : 0;
	l->surveyed_ms = now_of(l);
}

/* A peer that has rebooted may have lent its ports to a node that it cannot hear. So it gets all claims that this one knows. */
static const struct loan_statement *statement_for(struct loans *l, const struct loan_peer *p)
{
	const struct lb_loans *table = table_of(l);
	const uint64_t stripes = (uint64_t)table->claimed_stripes << LB_LOAN_STRIPES | table->claimed_stripes;

	_Static_assert(LB_LOAN_STRIPES == 32 && LB_SHARE_PORTS % 64 == 0, "each word of marks has each stripe twice");
	if (!p->said.is_new || !table->claimed_targets)
		return &l->own;
	l->briefing.head = l->own.head;
	l->briefing.head.targets |= table->claimed_targets;
	l->briefing.head.has_marks = true;
	for (uint32_t i = 0; i < LB_LOAN_WORDS; i++)
		l->briefing.marks[i] = l->own.marks[i] | table->marks[i] | stripes;
	return &l->briefing;
}

static void tell(struct loans *l, bool has_changed)
{
	FOR_EACH_PEER (l, p) {
		const struct loan_statement *statement;

		if (p->is_told && !has_changed)
			continue;
		l->own.head.answer = p->said.question;
		statement = statement_for(l, p);
		p->is_told = l->send(l, p->vtep_be, statement, size_of(&statement->head));
	}
}

static bool differ(const struct loan_head *a, const struct loan_head *b)
{
	return memcmp(a, b, sizeof(*a)) != 0;
}

void loans_work(struct loans *l, const struct loan_facts *facts)
{
	const bool has_old_marks = l->own.head.has_marks && now_of(l) >= l->surveyed_ms + SURVEY_MS;
	const struct loan_head before = l->own.head;
	const uint64_t marks_before = l->marks_digest;

	loans_follow_doubt(l, facts);
	if (l->has_news || differ(&before, &l->own.head))
		obey(l); /* before the grant: an answer may have marks in the new stripes */
	loans_borrow(l);
	if (l->has_news || differ(&before, &l->own.head) || has_old_marks)
		survey(l);
	l->has_news = false;
	tell(l, differ(&before, &l->own.head) || l->marks_digest != marks_before);
}

void loans_free(struct loans *l)
{
	FOR_EACH_PEER (l, p)
		free(p->marks);
}

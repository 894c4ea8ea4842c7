/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_KEEPALIVED_TREE_H
#define FL_AGENT_IMPORT_KEEPALIVED_TREE_H
/* A keepalived configuration as statements and blocks. */
#include "agent/import/import.h"
#include "agent/import/text.h"

struct statement {
	struct statement *next, *children;
	struct place place;
	bool has_block;
	bool open_quote;     /* its last word lacks the closing quote */
	size_t count;        /* of words: the keyword and its arguments, at least 1 */
	const char *words[]; /* with a NULL at the end */
};

#define STATEMENTS_FOR_EACH(each, block) for (const struct statement *each = (block)->children; each; (each) = (each)->next)

/* Returns a block with the statements of the top level. */
const struct statement *keepalived_tree(struct text *text, const struct import_input *input);

/* Whether the keyword is one of those in the list, which has blanks between them. */
static inline bool statement_is(const struct statement *statement, const char *keywords)
{
	return text_among(statement->words[0], keywords);
}

/* These report an error if they return false. */
bool statement_takes(struct job *job, const struct statement *statement, size_t min, size_t max);
bool statement_opens(struct job *job, const struct statement *statement, size_t min, size_t max);
bool statement_number(struct job *job, const struct statement *statement, uint32_t min, uint32_t max, uint32_t *number);
/* A keyword alone, or with on, off, yes, no, true or false. An error counts as off. */
bool statement_switch(struct job *job, const struct statement *statement);
void statement_unknown(struct job *job, const struct statement *statement, const struct statement *block);
#endif

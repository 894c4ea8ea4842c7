/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/keepalived/tree.h"

#include <string.h>

#include "agent/import/keepalived/lines.h"
#include "agent/import/import_limits.h"
#include "agent/import/rules.h"

struct builder {
	struct job *job;
	struct level {
		struct statement *block, *last;
	} levels[IMPORT_DEPTH_MAX], *level;
	const char *words[IMPORT_WORDS_MAX];
	size_t count;
	bool open_quote;
};

static void end_statement(struct builder *builder, struct place place)
{
	const size_t size = builder->count * sizeof(builder->words[0]);
	struct level *level = builder->level;
	struct statement *statement;

	if (!builder->count)
		return;
	statement = job_alloc(builder->job, sizeof(*statement) + size + sizeof(builder->words[0]));
	statement->place = place;
	statement->count = builder->count;
	statement->open_quote = builder->open_quote;
	memcpy(statement->words, builder->words, size);
	*(level->last ? &level->last->next : &level->block->children) = statement;
	level->last = statement;
	builder->count = 0;
	builder->open_quote = false;
}

/* The brace belongs to the statement before it, which may be on an earlier line. */
static void open_block(struct builder *builder, struct place place)
{
	struct statement *last = builder->level->last;

	if (!last || last->has_block) {
		job_error(builder->job, place, "no keyword comes before this {; add it");
		last = job_alloc(builder->job, sizeof(*last));
	}
	if (builder->level == &builder->levels[IMPORT_DEPTH_MAX - 1]) {
		job_error(builder->job, place, "blocks nest too deeply; add the missing }");
		builder->job->stopped = true;
		return;
	}
	last->has_block = true;
	*++builder->level = (struct level){last, NULL};
}

/* A pair of braces with text between them, as in a{2} or ${NAME}, is part of its word. */
static size_t word_length(const char *text)
{
	size_t length = 0;

	for (;;) {
		size_t inner;

		length += strcspn(text + length, TEXT_BLANKS "\"{}");
		if (text[length] != '{')
			return length;
		inner = strcspn(text + length + 1, TEXT_BLANKS "\"{}");
		if (!inner || text[length + 1 + inner] != '}')
			return length;
		length += inner + 2;
	}
}

/* Returns the text behind the word. */
static const char *take_word(struct builder *builder, struct place place, const char *at)
{
	const bool quoted = *at == '"' || (*at == '\'' && strchr(at + 1, '\''));
	const char *start = at + quoted, *end = quoted ? start : at + word_length(at);

	while (quoted && *end && *end != *at)
		end += *end == '\\' && end[1] ? 2 : 1;
	builder->open_quote = quoted && !*end;
	if (builder->count < IMPORT_WORDS_MAX)
		builder->words[builder->count++] = job_copy(builder->job, start, (size_t)(end - start));
	else
		job_error(builder->job, place, "too many words; write one keyword on each line");
	return end + (quoted && *end);
}

static void take_line(void *context, struct place place, const char *at)
{
	struct builder *builder = context;

	while (*(at += strspn(at, TEXT_BLANKS)) && job_spend(builder->job, place, IMPORT_STEP_BYTES)) {
		if (*at != '{' && *at != '}') {
			at = take_word(builder, place, at);
			continue;
		}
		end_statement(builder, place);
		if (*at++ == '{')
			open_block(builder, place);
		else if (builder->level > builder->levels)
			builder->level--;
		else
			job_error(builder->job, place, "this } closes no block; remove it");
	}
	end_statement(builder, place);
}

const struct statement *keepalived_tree(struct text *text, const struct import_input *input)
{
	struct statement *root = job_alloc(text->job, sizeof(*root));
	struct builder builder = {.job = text->job, .levels = {{root, NULL}}};

	builder.level = builder.levels;
	keepalived_lines(text, input, take_line, &builder);
	for (const struct level *level = builder.level; level > builder.levels; level--)
		if (level->block->count)
			job_error(text->job, level->block->place, "the block of %.60s is not closed; add a }",
				  level->block->words[0]);
	return root;
}

static bool has_arguments(struct job *job, const struct statement *statement, size_t min, size_t max)
{
	if (statement->open_quote)
		return job_error(job, statement->place, "a quote is not closed; add a \"");
	if (statement->count - 1 < min)
		return job_error(job, statement->place, "%.60s needs a value; add it", statement->words[0]);
	if (statement->count - 1 > max)
		return job_error(job, statement->place,
				 "%.60s does not take \"%.60s\"; write one keyword on each line, and "
				 "quote a value that has blanks",
				 statement->words[0], statement->words[max + 1]);
	return true;
}

bool statement_takes(struct job *job, const struct statement *statement, size_t min, size_t max)
{
	if (statement->has_block)
		return job_error(job, statement->place, "%.60s takes no block; remove the braces", statement->words[0]);
	return has_arguments(job, statement, min, max);
}

bool statement_opens(struct job *job, const struct statement *statement, size_t min, size_t max)
{
	if (!statement->has_block)
		return job_error(job, statement->place, "%.60s needs a block; add { and }", statement->words[0]);
	return has_arguments(job, statement, min, max);
}

bool statement_number(struct job *job, const struct statement *statement, uint32_t min, uint32_t max, uint32_t *number)
{
	return statement_takes(job, statement, 1, 1) &&
	       rules_number(job, statement->place, statement->words[0], statement->words[1], min, max, number);
}

bool statement_switch(struct job *job, const struct statement *statement)
{
	const char *value = statement->words[1] ?: "on";

	if (!statement_takes(job, statement, 0, 1) || text_among(value, "off no false"))
		return false;
	return text_among(value, "on yes true") ||
	       job_error(job, statement->place, "%s: \"%.60s\" is not valid; use on or off", statement->words[0], value);
}

void statement_unknown(struct job *job, const struct statement *statement, const struct statement *block)
{
	job_error(job, statement->place,
		  "\"%.60s\" is not a keyword of %s; correct or remove it, or check the braces "
		  "before it",
		  statement->words[0], block->count ? block->words[0] : "the top level");
}

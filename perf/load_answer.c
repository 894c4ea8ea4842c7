/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_answer.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"
static const char version[] = "HTTP/1.";
enum { VERSION_LENGTH = sizeof(version) - 1, NUMBER_DIGITS_MAX = 16 /* fit 64 bits */ };

void answer_begin(struct answer *answer, const char *id_source, bool is_head)
{
	memset(answer, 0, offsetof(struct answer, line));
	answer->id_source = id_source;
	answer->is_head = is_head;
}

static bool id_is_body(const struct answer *answer)
{
	return answer->id_source && !strcmp(answer->id_source, "body");
}

static void add_to_id(struct answer *answer, char byte)
{
	if (answer->id_length < ANSWER_ID_SIZE - 1)
		answer->id[answer->id_length++] = byte >= ' ' && byte <= '~' ? byte : '?';
}

void answer_take_word(struct answer *answer, const char *bytes, size_t length)
{
	if (!id_is_body(answer))
		return;
	for (size_t i = 0; i < length && !answer->id_ended; i++) {
		if ((unsigned char)bytes[i] > ' ' && answer->id_length < ANSWER_ID_SIZE - 1)
			add_to_id(answer, bytes[i]);
		else
			answer->id_ended = answer->id_length > 0;
	}
}

/* "HTTP/1.1 200 OK". take_text() has checked the beginning. */
static enum answer_state take_status(struct answer *answer)
{
	const char *minor = answer->line + VERSION_LENGTH, *code = minor + 2;

	if (strlen(answer->line) < VERSION_LENGTH + 5 || strspn(minor, DIGITS) != 1 ||
	    minor[1] != ' ' || strspn(code, DIGITS) != 3 || (code[3] && code[3] != ' '))
		return ANSWER_WRONG;
	answer->status = (unsigned int)strtoul(code, NULL, 10);
	answer->closes = *minor == '0';
	answer->encoded = answer->chunked = answer->has_length = false;
	/* After 101 the connection speaks another protocol. */
	if (answer->status < 100 || answer->status > 599 || answer->status == 101)
		return ANSWER_WRONG;
	return ANSWER_HEADERS;
}

static bool read_size(const char *text, int base, uint64_t *out)
{
	const size_t digits = strspn(text, base == 10 ? DIGITS : DIGITS "abcdefABCDEF");
	const char next = text[digits + strspn(text + digits, " \t")];

	if (!digits || digits > NUMBER_DIGITS_MAX || (next && !(base == 16 && next == ';')))
		return false;
	*out = strtoull(text, NULL, base);
	return true;
}

static enum answer_state take_header(struct answer *answer)
{
	const char *name = answer->line;
	char *value = strchr(answer->line, ':');
	uint64_t length;

	if (*name == ' ' || *name == '\t') /* continues the header before it */
		return ANSWER_HEADERS;
	if (!value)
		return ANSWER_WRONG;
	*value++ = '\0';
	value += strspn(value, " \t");
	if (!strcasecmp(name, "Content-Length")) {
		if (!read_size(value, 10, &length) ||
		    (answer->has_length && length != answer->left))
			return ANSWER_WRONG;
		answer->has_length = true;
		answer->left = length;
	} else if (!strcasecmp(name, "Transfer-Encoding")) {
		answer->encoded = true;
		answer->chunked = strcasestr(value, "chunked") != NULL;
	} else if (!strcasecmp(name, "Connection")) {
		answer->closes = strcasestr(value, "close") ||
				 (answer->closes && !strcasestr(value, "keep-alive"));
	}
	if (answer->id_source && !answer->id_length && !id_is_body(answer) &&
	    !strcasecmp(name, answer->id_source))
		while (*value)
			add_to_id(answer, *value++);
	return ANSWER_HEADERS;
}

static enum answer_state end_headers(const struct answer *answer)
{
	if (answer->status < 200) /* interim: another response follows */
		return ANSWER_STATUS;
	if (answer->is_head || answer->status == 204 || answer->status == 304)
		return ANSWER_DONE;
	if (answer->chunked)
		return ANSWER_CHUNK_SIZE;
	if (answer->has_length && !answer->encoded)
		return answer->left ? ANSWER_LENGTH : ANSWER_DONE;
	return ANSWER_UNTIL_END;
}

/* Returns the next state. */
static enum answer_state take_line(struct answer *answer)
{
	switch (answer->state) {
	case ANSWER_STATUS:
		return take_status(answer);
	case ANSWER_HEADERS:
		return *answer->line ? take_header(answer) : end_headers(answer);
	case ANSWER_CHUNK_SIZE:
		if (!read_size(answer->line, 16, &answer->left))
			return ANSWER_WRONG;
		return answer->left ? ANSWER_CHUNK : ANSWER_TRAILERS;
	case ANSWER_CHUNK_END:
		return *answer->line ? ANSWER_WRONG : ANSWER_CHUNK_SIZE;
	default:
		return *answer->line ? ANSWER_TRAILERS : ANSWER_DONE;
	}
}

static size_t take_body(struct answer *answer, const char *bytes, size_t length)
{
	const bool bounded = answer->state != ANSWER_UNTIL_END;
	const size_t taken = bounded && answer->left < length ? (size_t)answer->left : length;

	answer_take_word(answer, bytes, taken);
	if (!bounded)
		return taken;
	answer->left -= taken;
	if (!answer->left)
		answer->state = answer->state == ANSWER_CHUNK ? ANSWER_CHUNK_END : ANSWER_DONE;
	return taken;
}

static size_t take_text(struct answer *answer, const char *bytes, size_t length)
{
	const char *end = memchr(bytes, '\n', length);
	const size_t taken = end ? (size_t)(end - bytes) + 1 : length;
	size_t kept = end ? taken - 1 : taken;

	/* No header that matters here is longer; the rest of a line is dropped. */
	if (kept > ANSWER_LINE_MAX - 1 - answer->line_length)
		kept = ANSWER_LINE_MAX - 1 - answer->line_length;
	memcpy(answer->line + answer->line_length, bytes, kept);
	answer->line_length += kept;
	/* A binary protocol may never send a line end. */
	if (answer->state == ANSWER_STATUS &&
	    memcmp(answer->line, version,
		   answer->line_length < VERSION_LENGTH ? answer->line_length : VERSION_LENGTH) !=
		0) {
		answer->state = ANSWER_WRONG;
	} else if (end) {
		if (answer->line_length && answer->line[answer->line_length - 1] == '\r')
			answer->line_length--;
		answer->line[answer->line_length] = '\0';
		answer->line_length = 0;
		answer->state = take_line(answer);
	}
	return taken;
}

void answer_take(struct answer *answer, const char *bytes, size_t length)
{
	while (length && answer->state < ANSWER_DONE) {
		const bool in_body = answer->state == ANSWER_LENGTH ||
				     answer->state == ANSWER_CHUNK ||
				     answer->state == ANSWER_UNTIL_END;
		const size_t taken =
		    in_body ? take_body(answer, bytes, length) : take_text(answer, bytes, length);

		bytes += taken;
		length -= taken;
	}
	if (length)
		answer->state = ANSWER_WRONG;
}

bool answer_ends(struct answer *answer)
{
	if (answer->state == ANSWER_UNTIL_END)
		answer->state = ANSWER_DONE;
	answer->closes = true;
	return answer->state == ANSWER_DONE;
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/pattern.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/checks/spec.h"

/* regcomp copies an expression for each repetition, so nested counts multiply. */
enum { COPIES_MAX = 256, ANCHORS_MAX = 8 };

/* Returns the closing bracket, or the last character. */
static const char *skip_brackets(const char *at, const char **fault)
{
	at += at[1] == '^';
	at += at[1] == ']';
	while (at[1] && *++at != ']') {
		const char *end = !strncmp(at, "[:", 2) ? strstr(at, ":]") : NULL;

		if (end)
			at = end + 1;
		else if (*at == '\\' && isalpha((unsigned char)at[1]))
			*fault =
			    "a backslash is no escape within [ ]; use a class such as [[:digit:]]";
	}
	return at;
}

/* Of the operator at `at`. */
static unsigned long copies_of(const char *at)
{
	unsigned long least, most;
	char *end;

	if (*at != '{')
		return *at == '+' ? 2 : 1;
	least = strtoul(at + 1, &end, 10);
	most = *end == ',' ? strtoul(end + 1, NULL, 10) : 0;
	most = most > least ? most : least;
	return most < COPIES_MAX ? most + 1 : COPIES_MAX + 1;
}

static const char *fault_of(const char *text)
{
	unsigned long copies[CHECK_TEXT_SIZE] = {1}, last = 1; /* of each open group; of an atom */
	unsigned int depth = 0, anchors = 0;
	const char *fault = NULL;
	bool repeated = false;

	for (const char *at = text; *at && !fault; at++) {
		const bool repeats = strchr("*+?{", *at);

		if (repeats && (repeated || (at > text && at[-1] == '(')))
			return "Perl's (?...) and lazy repetitions are not supported; write it as "
			       "for "
			       "grep -E";
		repeated = repeats;
		last = repeats ? last * copies_of(at) : 1;
		if (*at == '\\' && at[1]) {
			if (isalnum((unsigned char)*++at) && !strchr("wWsS", *at))
				return "of the escapes only \\w, \\W, \\s and \\S are supported; "
				       "write "
				       "[0-9] for \\d";
		} else if (*at == '[') {
			at = skip_brackets(at, &fault);
		} else if (*at == '{' && strchr(at, '}')) {
			at = strchr(at, '}');
		} else if (*at == '(') {
			copies[++depth] = 1;
		} else if (*at == ')') {
			if (!depth)
				return "has an unmatched \")\"; write \\) for the character";
			last = copies[depth--];
		} else if (*at == '^' || *at == '$') {
			anchors++;
			last = COPIES_MAX / 2; /* copies of anchors cost exponential time */
		}
		if (last > copies[depth])
			copies[depth] = last;
		if (last > COPIES_MAX || anchors > ANCHORS_MAX)
			return "has too many repetitions or anchors; simplify it";
	}
	return fault;
}

int check_pattern_compile(const char *text, regex_t *pattern, struct error *error)
{
	char anchored[CHECK_TEXT_SIZE + 8], message[80];
	const char *fault = strlen(text) < CHECK_TEXT_SIZE ? fault_of(text) : "is too long";
	int rc;

	if (fault)
		return error_set(error, -EINVAL, "%s", fault);
	/* One pass over a line. Without the anchor regexec starts anew at each byte. */
	snprintf(anchored, sizeof(anchored), "^.*(%s)", text);
	rc = regcomp(pattern, anchored, REG_EXTENDED | REG_NOSUB);
	if (rc == 0)
		return 0;
	regerror(rc, pattern, message, sizeof(message));
	return error_set(error, rc == REG_ESPACE ? -ENOMEM : -EINVAL, "%s; write it as for grep -E",
			 message);
}

bool check_pattern_matches(const regex_t *pattern, const char *bytes, size_t size)
{
	char text[CHECK_ANSWER_BYTES_MAX + 1];

	if (size)
		memcpy(text, bytes, size);
	text[size] = '\0';
	for (char *line = text; line < text + size;) {
		const size_t length = strcspn(line, "\r\n");
		const bool crlf = line[length] == '\r' && line[length + 1] == '\n';

		line[length] = '\0';
		if (regexec(pattern, line, 0, NULL, 0) == 0)
			return true;
		line += length + 1 + crlf;
	}
	return false;
}

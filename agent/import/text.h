/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_TEXT_H
#define FL_AGENT_IMPORT_TEXT_H
/* The lines of a file, however an editor saved it: CRLF or CR, a byte order mark, UTF-16. */
#include "agent/import/job.h"

#define TEXT_BLANKS " \t\f\v"

struct text {
	struct job *job;
	struct place place; /* of the last line */
	char *rest;
};

/* Both are false after an error. `from` is the line that asked for the file, or NULL. */
bool text_read(struct job *job, const char *path, const struct place *from, struct text *text);
bool text_open(struct job *job, const char *name, const char *bytes, size_t length, struct text *text);

/*
 * The next line, shorter than IMPORT_LINE_SIZE, without blanks around it and without its comment,
 * which starts at one of `comment` outside double quotes. It lives as long as the job. NULL: the end.
 */
char *text_line(struct text *text, const char *comment);

/* Removes the backslash that continues a line, if there is one. */
bool text_cut_backslash(char *line);
/* Whether word is one of the words of list, which has blanks between them. */
bool text_among(const char *word, const char *list);
#endif

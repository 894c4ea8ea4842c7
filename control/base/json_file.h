/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_JSON_FILE_H
#define FL_CONTROL_BASE_JSON_FILE_H
/*
 * From a file to a JSON document, with bounds on what untrusted bytes can make us read and
 * nest. Errors are negative errnos and messages "file: ..." or "file: line 3, column 7: ...".
 */
#include <jansson.h>
#include <stddef.h>

#include "lbtables/error.h"

/* A path as messages name it: printable, and cut at the front where it is long. */
struct json_file_name {
	char text[132];
};
struct json_file_name json_file_name(const char *path);

/* Foreign text made fit for a message: printable and short. Use as json_shown(text).text. */
struct json_shown {
	char text[48];
};
struct json_shown json_shown(const char *text);

/* Reads at most bytes_max + 1 bytes, whatever the path is. The caller frees *bytes. */
int json_file_read(const char *path, size_t bytes_max, char **bytes, size_t *length,
		   struct error *error);
/*
 * The document, of any type, with a key at most once in each object: UTF-8, with a byte order mark or without, or
 * UTF-16 with one. It may have comments and trailing commas. name is a json_file_name's
 * text. The caller drops the reference (json_decref).
 */
int json_file_parse(const char *bytes, size_t length, const char *name, json_t **document,
		    struct error *error);

/* The same for a text that may be large. The guard sees it in UTF-8 before it is copied or parsed, and can refuse it. */
struct json_file_guard {
	int (*check)(const void *context, const char *text, size_t length, const char *name, struct error *error);
	const void *context;
};
int json_file_parse_guarded(const char *bytes, size_t length, const char *name, const struct json_file_guard *guard,
			    json_t **document, struct error *error);
/* Of the comment that begins here. 0: none does, or it has no end. */
size_t json_file_comment_length(const char *at, size_t left);
#endif

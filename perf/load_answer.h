/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_ANSWER_H
#define FL_PERF_LOAD_ANSWER_H
/*
 * An incremental parser of HTTP/1.1 responses: the status, the end (RFC 9112 section 6) and the
 * backend's id. Pure. The outcome does not depend on how the bytes are split.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ANSWER_LINE_MAX = 1024, ANSWER_ID_SIZE = 64 };

enum answer_state {
	ANSWER_STATUS,
	ANSWER_HEADERS,
	ANSWER_LENGTH,    /* `left` bytes */
	ANSWER_UNTIL_END, /* of the connection */
	ANSWER_CHUNK_SIZE,
	ANSWER_CHUNK, /* `left` bytes */
	ANSWER_CHUNK_END,
	ANSWER_TRAILERS,
	ANSWER_DONE,
	ANSWER_WRONG, /* not HTTP/1.x, or bytes follow its end */
};

struct answer {
	const char *id_source; /* as load_plan's id */
	bool is_head;
	enum answer_state state;
	unsigned int status; /* 200 to 599 when done */
	bool closes, encoded, chunked, has_length, id_ended;
	uint64_t left;
	size_t line_length, id_length;
	char id[ANSWER_ID_SIZE]; /* printable ASCII; "": none */
	char line[ANSWER_LINE_MAX];
};

/* is_head: the request's method was HEAD, so the response has no body. */
void answer_begin(struct answer *answer, const char *id_source, bool is_head);
void answer_take(struct answer *answer, const char *bytes, size_t length);
/* Takes the id from the first word of these bytes, if the id's source is the body. */
void answer_take_word(struct answer *answer, const char *bytes, size_t length);
/* The peer has closed the connection: whether the response is complete. */
bool answer_ends(struct answer *answer);
#endif

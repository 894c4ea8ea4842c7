/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_API_H
#define FL_AGENT_CLI_API_H
/*
 * Requests to an Engine API, over a unix socket, TCP or TLS. The version is agreed on with the first
 * one: the newest that both sides know. Only GET and HEAD are ever sent twice.
 *
 * What a request takes (query, body) is taken over: pass new references, or NULL. A path comes in
 * pieces that end with NULL; what is odd in a piece is escaped.
 */
#include <jansson.h>
#include <stddef.h>
#include <stdio.h>

#include "agent/cli/endpoint.h"

struct api;

/* Borrows the endpoint. NULL: no memory. */
struct api *api_open(const struct endpoint *endpoint);
/* Another connection to the same server, for requests while a stream of the first one runs. It borrows that one. */
struct api *api_open_again(const struct api *api);
void api_set_timeout(struct api *api, long ms); /* for each request, which then fails with -ETIMEDOUT; 0, as at first: none */
void api_close(struct api *api); /* NULL is fine */

/* 0, or -EPROTO if the server refuses, or another negative errno; api_error says why. *reply (may
 * be NULL) is new; it is NULL if the answer has no JSON in it. */
__attribute__((sentinel)) int api_call(struct api *api, const char *method, json_t *query,
				       json_t *body, json_t **reply, ...);

#define api_get(api, query, reply, ...) api_call(api, "GET", query, NULL, reply, __VA_ARGS__, NULL)
#define api_post(api, query, body, reply, ...)                                                     \
	api_call(api, "POST", query, body, reply, __VA_ARGS__, NULL)
#define api_delete(api, query, ...) api_call(api, "DELETE", query, NULL, NULL, __VA_ARGS__, NULL)

/* The body of the last answer as it came; valid until the next request. */
const char *api_text(const struct api *api, size_t *size);
/* What the last request failed with, in docker's words: "Error response from daemon: ...". */
const char *api_error(const struct api *api);
/* Of the last answer; 0 if there was none. */
long api_status(const struct api *api);
const char *api_version(struct api *api); /* "1.41"; "" if the server does not answer */

/* An answer that comes by and by. input (may be NULL) is sent as the body, headers (may be NULL)
 * are lines. take gets each piece and ends the stream by returning other than 0. */
struct api_stream {
	const char *method;
	FILE *input;
	const char *header;
	int (*take)(void *user, const char *data, size_t size);
	void *user;
};
__attribute__((sentinel)) int api_stream(struct api *api, const struct api_stream *stream,
					 json_t *query, ...);
#endif

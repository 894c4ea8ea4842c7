/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_REQUEST_H
#define FL_CONTROL_API_REQUEST_H
/*
 * A request, and its answer.
 *
 * A handler is given one when it is complete (its head and its body; for API_ROUTE_UPLOAD its
 * head). It answers **exactly once**, at once or later from the loop: a reply of this header, or a
 * stream (stream.h), or a hijack (hijack.h). With that the request is given back: no call with it
 * may follow.
 *
 * That stays so where the client has gone, or the server has stopped: on_gone says that nobody
 * waits any more, so that work may be dropped, and the answer is then thrown away; but it is owed,
 * and the request is valid until then. Strings that are got from a request live as long as it does.
 *
 * All of it is the loop's thread alone.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/api/filters.h"
#include "control/api/query.h"
#include "control/api/version.h"
#include "lbtables/error.h"

struct api_request;

const char *api_request_method(const struct api_request *request);
/* The pattern of its route, for logs. */
const char *api_request_pattern(const struct api_request *request);
/* Who calls, in printable UTF-8 and less than API_CALLER_BYTES. At the unix socket it is "uid 1000 on host2" or
 * "root (login uid 1000) on host2"; over TLS the certificate's common name and the client's address, as "alice at 10.0.0.7". */
const char *api_request_caller(const struct api_request *request);
/* A {name} of the route's pattern, unescaped; asking for one that it has not is a programmer's
 * error. */
const char *api_request_param(const struct api_request *request, const char *name);
/* What the client speaks; the newest where it did not say. */
struct api_version api_request_version(const struct api_request *request);
/* Whether that is 1.minor or newer. */
bool api_request_speaks(const struct api_request *request, unsigned minor);
/* What a stream of a container's output is called: with a terminal it is raw, else in frames. */
const char *api_request_output_type(const struct api_request *request, bool tty);
const struct api_query *api_request_query(const struct api_request *request);
/* NULL: not there. Of several with one name, one. */
const char *api_request_header(const struct api_request *request, const char *name);
/* Whether the client asked for a connection of its own (Connection: Upgrade). */
bool api_request_wants_upgrade(const struct api_request *request);

/* NUL-terminated besides. */
const char *api_request_body(const struct api_request *request, size_t *size);
/* A new reference. -EINVAL with dockerd's words ("invalid JSON: ..."), -E2BIG, -ENOMEM. */
int api_request_json(const struct api_request *request, json_t **json, struct error *error);
/* The filters parameter; the caller frees them. */
int api_request_filters(const struct api_request *request, struct api_filters **filters,
			struct error *error);

/* For a handler that begins anew. Returns how often it has done so, with this time. */
unsigned api_request_count_repetition(struct api_request *request);

/* Called at most once, and not after the answer. NULL takes it back. */
void api_request_on_gone(struct api_request *request, void (*on_gone)(void *argument),
			 void *argument);

/* Headers that its answer has besides: names and values in turn, ending with NULL; borrowed until it
 * has been answered. */
void api_request_set_headers(struct api_request *request, const char *const *headers);

/* Answers. None fails: where memory is short, the connection is closed. */
void api_reply_empty(struct api_request *request, unsigned status);
/* Copies the bytes. */
/* Takes text, which is malloc'ed. */
void api_reply_text(struct api_request *request, unsigned status, const char *content_type,
		    char *text, size_t size);
void api_reply_bytes(struct api_request *request, unsigned status, const char *content_type,
		     const void *bytes, size_t size);
/* Takes the reference, and out of it the fields that the client's version of the API has not
 * (fields.h); NULL is an answer of 500: out of memory. */
void api_reply_json(struct api_request *request, unsigned status, json_t *json);
/* {"message": ...} */
__attribute__((format(printf, 3, 4))) void
api_reply_error(struct api_request *request, unsigned status, const char *format, ...);
/* The same for a problem: -EINVAL and -E2BIG are 400, -ENOENT 404, -EEXIST 409, else 500. */
void api_reply_problem(struct api_request *request, const struct error *error);
#endif

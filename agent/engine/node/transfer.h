/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_NODE_TRANSFER_H
#define FL_AGENT_ENGINE_NODE_TRANSFER_H
/*
 * Archives of any size, made or unpacked by a thread of their own: the answer comes from its pipe, or
 * the request's body goes to it. Memory is bounded, because either side waits for the other.
 */
#include "agent/engine/node/internal.h"

struct transfer_kind {
	/*
	 * On the thread, which ends with it. fd: where the answer is written, or the body is read. The
	 * client's going closes it, and sets *cancel. What fails before the first byte of an answer
	 * becomes an error for the client; after that the connection is cut.
	 */
	int (*run)(void *context, int fd, const atomic_bool *cancel, struct error *error);
	/* On the loop: whatever an answer needs before its first byte (headers). May be NULL. */
	void (*begin)(void *context, struct api_request *request);
	/* On the loop, when it went well and no byte was written. */
	void (*reply)(void *context, struct local *local, struct api_request *request);
	/* The same of what failed; NULL: local_reply_error. */
	void (*refuse)(void *context, struct api_request *request, int rc,
		       const struct error *error);
	void (*release)(void *context);
};

/* Answers with a tar. */
void transfer_send(struct local *local, struct api_request *request,
		   const struct transfer_kind *kind, void *context);
/* For routes with API_ROUTE_UPLOAD. */
void transfer_take(struct local *local, struct api_request *request,
		   const struct transfer_kind *kind, void *context);
#endif

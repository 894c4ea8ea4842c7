/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_ERRORS_H
#define FL_CONTROL_API_ERRORS_H
/* Error replies that several endpoints share, in dockerd's words. */
#include "control/api/request.h"

#define API_SWARM_EARLY_TEXT                                                                       \
	"The machine's clock is in the past: the swarm certificates are not valid yet. Put the "   \
	"clock right, and the node goes on by itself."

enum api_swarm_state {
	API_SWARM_INACTIVE,
	API_SWARM_WORKER,
	API_SWARM_MANAGER,
	API_SWARM_LOCKED,
	API_SWARM_EXPIRED, /* its certificate: nobody talks to it */
	API_SWARM_EARLY,   /* the certificate is not valid yet: the clock is wrong */
	API_SWARM_PENDING, /* it joins */
	API_SWARM_FAILED,  /* its certificates or its manager cannot be opened */
};

/* What /_ping calls it: "inactive", "pending", "active/worker", "active/manager", "locked",
 * "error". */
const char *api_swarm_word(enum api_swarm_state state);

/* 503, for what only a manager answers; state is not API_SWARM_MANAGER. */
void api_reply_not_manager(struct api_request *request, enum api_swarm_state state);
/* 503 for init and join where the node has a swarm, and for leave where it has none. */
void api_reply_already_in_swarm(struct api_request *request);
void api_reply_not_in_swarm(struct api_request *request);

/* 404. kind: container, image, volume, plugin, exec, or as the API calls all else (service, node
 * ...). */
void api_reply_not_found(struct api_request *request, const char *kind, const char *reference);
/* 400: a prefix of several IDs. */
void api_reply_ambiguous(struct api_request *request, const char *kind, const char *reference,
			 size_t count);
/* 500: an update with a version that is not the object's. */
void api_reply_out_of_sequence(struct api_request *request);
/* 500: the change was not committed; for want of a leader, or within the time that there is for it.
 */
void api_reply_lost_leader(struct api_request *request);
void api_reply_deadline_exceeded(struct api_request *request);
/* 500, as managers say it that know of no leader at all. */
void api_reply_no_leader(struct api_request *request);

/* With the words of gRPC, which dockerd passes on: "rpc error: code = InvalidArgument desc = ...".
 */
enum api_rpc_code {
	API_RPC_INVALID_ARGUMENT,    /* 400 */
	API_RPC_FAILED_PRECONDITION, /* 400 */
	API_RPC_ALREADY_EXISTS,      /* 409 */
	API_RPC_UNKNOWN,             /* 500 */
};
__attribute__((format(printf, 3, 4))) void
api_reply_rpc(struct api_request *request, enum api_rpc_code code, const char *format, ...);

/* 501 with the endpoint's name. */
void api_reply_not_implemented(struct api_request *request, const char *name);
#endif

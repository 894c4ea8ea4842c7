/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_CALL_H
#define FL_CONTROL_ENGINE_CLUSTER_CALL_H
/*
 * What every request to the cluster goes through: this node is a manager; its store holds all that
 * was acknowledged to anybody; what is asked for is in the log. And what is said where that is not
 * so. Each function that takes a request and returns nothing answers it, at once or later.
 */
#include "control/engine/cluster/engine.h"

/* With the store as it is: the view is good until the loop turns. */
typedef void call_step(struct engine *engine, struct api_request *request,
		       const struct store_view *view);
void call_read(struct engine *engine, struct api_request *request, call_step *step);

/* The same for what every node can say something about. view: NULL on nodes that manage nothing;
 * without a leader it is as this manager last knew it. */
void call_glance(struct engine *engine, struct api_request *request, call_step *step);

/* What is said when a change has been applied; body NULL: nothing but the status. */
struct call_answer {
	unsigned status;
	json_t *body;     /* taken */
	call_step *again; /* runs on a newer view if the change is out of sequence; NULL: the client is told so */
};
/* name: the object's, for "already exists". */
void call_create(struct engine *engine, struct api_request *request, const ProtobufCMessage *object,
		 const char *name, struct call_answer answer);
/* Based on the object's version field, which a client has given. */
void call_update(struct engine *engine, struct api_request *request, const ProtobufCMessage *object,
		 struct call_answer answer);
void call_delete(struct engine *engine, struct api_request *request, enum store_table table,
		 const char *id, struct call_answer answer);

/* Several changes; of those that fail the first is said. The transaction stays the caller's. */
void call_propose(struct engine *engine, struct api_request *request,
		  const struct transaction *transaction, struct call_answer answer);

/* The body as a message, for protobuf_c_message_free_unpacked; NULL: it was answered with what is
 * wrong in it. */
void *call_body(const struct engine *engine, struct api_request *request,
		const ProtobufCMessageDescriptor *type);
/* The `version` parameter of an update. kind: "service". False: it was answered. */
bool call_version(struct api_request *request, const char *kind, uint64_t *version);
/* {"ID": id} under that key, with a new id. NULL: it was answered. */
json_t *call_new_id(struct api_request *request, const char *key, char id[ID_SIZE]);
/* A negative errno that no user can do anything about. */
void call_fail(struct api_request *request, int err);

/* Text for a message's field; who gets the message does not change it. */
static inline char *call_text(const char *text)
{
	return (char *)(uintptr_t)text;
}
#endif

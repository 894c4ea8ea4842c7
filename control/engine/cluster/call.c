/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/cluster/call.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/clock.h"
#include "control/engine/cluster/recorded.h"
#include "control/store/object.h"

enum { REPETITIONS_MAX = 100 }; /* of a change that others keep overtaking */

/* A request that waits for the manager. */
struct call {
	struct engine *engine;
	struct manager *manager;
	struct api_request *request;
	call_step *step;
	struct call_answer answer;
	enum store_table table;
	char name[STORE_NAME_LENGTH_MAX + 1];
};

void call_fail(struct api_request *request, int err)
{
	if (err == -ENOMEM)
		api_reply_error(request, 500, "out of memory");
	else if (err == -EMSGSIZE || err == -ENOSPC)
		api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "the object is too large");
	else
		api_reply_rpc(request, API_RPC_UNKNOWN, "%s", strerror(-err));
}

/* What the manager said no with. */
static void refuse(const struct call *call, int err)
{
	const struct manager *manager = call->engine->manager;
	const char *trouble =
	    manager && (err == -ENOLINK || err == -ETIMEDOUT) ? manager_trouble(manager) : NULL;

	if (trouble)
		api_reply_rpc(call->request, API_RPC_UNKNOWN, "%s", trouble);
	else if (err == -ENOLINK)
		api_reply_no_leader(call->request);
	else if (err == -ETIMEDOUT)
		api_reply_deadline_exceeded(call->request);
	else if (err == -ESHUTDOWN && call->engine->state != API_SWARM_MANAGER)
		api_reply_not_manager(call->request, call->engine->state);
	else if (err == -ESHUTDOWN)
		api_reply_lost_leader(call->request);
	else
		call_fail(call->request, err);
}

static struct call *call_new(struct engine *engine, struct api_request *request)
{
	struct call *call;

	if (engine->state != API_SWARM_MANAGER) {
		api_reply_not_manager(request, engine->state);
		return NULL;
	}
	if (!engine->manager) {
		api_reply_no_leader(request);
		return NULL;
	}
	call = calloc(1, sizeof(*call));
	if (!call) {
		call_fail(request, -ENOMEM);
		return NULL;
	}
	call->engine = engine;
	call->manager = engine->manager;
	call->request = request;
	return call;
}

static void on_read(void *context, int err)
{
	struct call *call = context;

	if (err)
		refuse(call, err);
	else
		call->step(call->engine, call->request, manager_view(call->manager));
	free(call);
}

void call_read(struct engine *engine, struct api_request *request, call_step *step)
{
	struct call *call = call_new(engine, request);

	if (!call)
		return;
	call->step = step;
	manager_read(call->manager, on_read, call);
}

static void on_glance(void *context, int err)
{
	struct call *call = context;
	const bool is_manager = err != -ESHUTDOWN;

	call->step(call->engine, call->request, is_manager ? manager_view(call->manager) : NULL);
	free(call);
}

void call_glance(struct engine *engine, struct api_request *request, call_step *step)
{
	struct call *call;

	if (engine->state != API_SWARM_MANAGER || !engine->manager) {
		step(engine, request, NULL);
		return;
	}
	call = call_new(engine, request);
	if (!call)
		return;
	call->step = step;
	manager_read(call->manager, on_glance, call);
}

static void say_conflict(const struct call *call)
{
	const char *kind = store_table_name(call->table);

	if (call->table == STORE_SERVICE)
		api_reply_rpc(call->request, API_RPC_ALREADY_EXISTS,
			      "name conflicts with an existing object: service %s already exists",
			      call->name);
	else if (call->table == STORE_NETWORK)
		api_reply_error(call->request, 409, "network with name %s already exists",
				call->name);
	else
		api_reply_rpc(call->request, API_RPC_ALREADY_EXISTS, "%s %s already exists", kind,
			      call->name);
}

static void say_outcome(struct call *call, enum store_outcome outcome)
{
	switch (outcome) {
	case STORE_DONE:
		if (call->answer.body)
			api_reply_json(call->request, call->answer.status, call->answer.body);
		else
			api_reply_empty(call->request, call->answer.status);
		call->answer.body = NULL;
		break;
	case STORE_OUT_OF_SEQUENCE:
		if (call->answer.again && api_request_count_repetition(call->request) <= REPETITIONS_MAX)
			call_read(call->engine, call->request, call->answer.again);
		else
			api_reply_out_of_sequence(call->request);
		break;
	case STORE_NOT_FOUND:
		api_reply_not_found(call->request, store_table_name(call->table), call->name);
		break;
	case STORE_NAME_CONFLICT:
		say_conflict(call);
		break;
	default:
		api_reply_rpc(call->request, API_RPC_UNKNOWN, "%s", store_outcome_text(outcome));
	}
}

static void on_proposed(void *context, const struct manager_outcome *outcome)
{
	struct call *call = context;
	size_t i = 0;

	while (!outcome->err && i + 1 < outcome->count && outcome->outcomes[i] == STORE_DONE)
		i++;
	if (outcome->err)
		refuse(call, outcome->err);
	else
		say_outcome(call, outcome->count ? (enum store_outcome)outcome->outcomes[i]
						 : STORE_INVALID);
	json_decref(call->answer.body);
	free(call);
}

static void on_recorded(void *call, const struct manager_outcome *outcome, uint64_t number)
{
	(void)number;
	on_proposed(call, outcome);
}

/* Docker's routes can change the services with servers too, and their settings. */
static void propose_recorded(struct call *call, const struct transaction *transaction)
{
	struct history_draft draft = {0};
	const int err =
	    call->engine->ops->describe_change(manager_view(call->manager), transaction, api_request_caller(call->request), &draft);

	if (err)
		on_proposed(call, &(struct manager_outcome){.err = err});
	else
		recorded_propose(call->engine, transaction, &draft, on_recorded, call);
	history_draft_clear(&draft);
}

static void propose(struct engine *engine, struct api_request *request,
		    const struct transaction *transaction, enum store_table table, const char *name,
		    struct call_answer answer)
{
	struct call *call = call_new(engine, request);

	if (!call) {
		json_decref(answer.body);
		return;
	}
	call->answer = answer;
	call->table = table;
	snprintf(call->name, sizeof(call->name), "%s", name);
	if (engine->ops->describe_change && (table == STORE_SERVICE || table == STORE_CLUSTER))
		propose_recorded(call, transaction);
	else
		manager_propose(call->manager, transaction, on_proposed, call);
}

void call_propose(struct engine *engine, struct api_request *request,
		  const struct transaction *transaction, struct call_answer answer)
{
	propose(engine, request, transaction, 0, "", answer);
}

/* One change, which is in the transaction unless rc says why not. */
static void propose_one(struct engine *engine, struct api_request *request,
			struct transaction *transaction, int rc, enum store_table table,
			const char *name, struct call_answer answer)
{
	if (rc) {
		json_decref(answer.body);
		call_fail(request, rc);
	} else {
		propose(engine, request, transaction, table, name, answer);
	}
	transaction_free(transaction);
}

void call_create(struct engine *engine, struct api_request *request, const ProtobufCMessage *object,
		 const char *name, struct call_answer answer)
{
	struct transaction *transaction = transaction_new(clock_wall_ns(), true);
	const int rc = transaction ? transaction_create(transaction, object) : -ENOMEM;

	propose_one(engine, request, transaction, rc, store_table_of(object->descriptor), name,
		    answer);
}

void call_update(struct engine *engine, struct api_request *request, const ProtobufCMessage *object,
		 struct call_answer answer)
{
	struct transaction *transaction = transaction_new(clock_wall_ns(), true);
	const int rc = transaction ? transaction_update(transaction, object) : -ENOMEM;

	propose_one(engine, request, transaction, rc, store_table_of(object->descriptor),
		    ((const struct object_message *)object)->id, answer);
}

void call_delete(struct engine *engine, struct api_request *request, enum store_table table,
		 const char *id, struct call_answer answer)
{
	struct transaction *transaction = transaction_new(clock_wall_ns(), true);
	const int rc = transaction ? transaction_delete(transaction, table, id, 0) : -ENOMEM;

	propose_one(engine, request, transaction, rc, table, id, answer);
}

void *call_body(const struct engine *engine, struct api_request *request,
		const ProtobufCMessageDescriptor *type)
{
	struct error error = {0};
	ProtobufCMessage *message = NULL;
	json_t *json = NULL;
	int rc = api_request_json(request, &json, &error);

	if (rc) {
		api_reply_problem(request, &error);
		return NULL;
	}
	rc = json_map_decode(engine->json, type, json, &message, &error);
	json_decref(json);
	if (!rc)
		return message;
	/* dockerd says so of what its parser refuses, not of words that it does not know. */
	if (rc == -EINVAL && strncmp(error.message, "json: ", 6) == 0)
		api_reply_error(request, 400, "invalid JSON: %s", error.message);
	else
		api_reply_problem(request, &error);
	return NULL;
}

bool call_version(struct api_request *request, const char *kind, uint64_t *version)
{
	const char *text = api_query_get(api_request_query(request), "version");
	struct error error;

	if (api_query_uint64(api_request_query(request), "version", version, &error) == 0)
		return true;
	api_reply_error(request, 400, "invalid %s version '%.64s': %s", kind, text ? text : "",
			error.message);
	return false;
}

json_t *call_new_id(struct api_request *request, const char *key, char id[ID_SIZE])
{
	const int rc = id_generate(id_random_system, NULL, id);
	json_t *body = rc ? NULL : json_pack("{s:s}", key, id);

	if (!body)
		call_fail(request, rc ? rc : -ENOMEM);
	return body;
}

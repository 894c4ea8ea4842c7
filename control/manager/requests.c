/* SPDX-License-Identifier: BSD-2-Clause */
/* Proposals and reads: internal.h draws their way. */
#include <errno.h>
#include <stdlib.h>

#include "control/manager/internal.h"

static uint64_t now_ms(const struct manager *manager)
{
	return uv_now(manager->options.loop);
}

static void free_request(struct request *request)
{
	raft_bytes_release(request->bytes);
	free(request->outcomes);
	free(request);
}

static struct request *first_of(const struct manager *manager, enum request_queue queue)
{
	const struct list *list = &manager->queues[queue];

	return list_is_empty(list) ? NULL : LIST_ENTRY(list->next, struct request, link);
}

static void move(struct request *request, enum request_queue queue)
{
	list_remove(&request->link);
	list_append(&request->manager->queues[queue], &request->link);
}

void request_answer(struct request *request, const struct manager_outcome *outcome)
{
	list_remove(&request->link);
	request->answered = true;
	if (request->proposed)
		request->proposed(request->context, outcome);
	else if (request->read)
		request->read(request->context, outcome->err);
	if (!request->held)
		free_request(request);
}

void request_answer_error(struct request *request, int err)
{
	request_answer(request, &(struct manager_outcome){.err = err});
}

void request_wait_again(struct request *request)
{
	struct manager *manager = request->manager;
	const enum request_queue queue = request->bytes ? REQUEST_PROPOSALS : REQUEST_READS;
	struct list others;

	if (request->forwarded) {
		request_answer_error(request, RAFT_NOT_LEADER);
		return;
	}
	/* To the front: it was there before those that came since. */
	list_init(&others);
	list_splice(&others, &manager->queues[queue]);
	move(request, queue);
	list_splice(&manager->queues[queue], &others);
	request->forward = NULL;
	manager_retry(manager);
}

void request_arrived(struct request *request)
{
	move(request, REQUEST_ARRIVED);
	manager_hurry(request->manager);
}

/* -- what raft answers ------------------------------------------------------------------------- */

/* Raft has called back. false: too late, and it is freed. */
static bool take_back(struct request *request)
{
	request->held = false;
	if (!request->answered)
		return true;
	free_request(request);
	return false;
}

static void was_proposed(void *context, int err, const struct store_result *result)
{
	struct request *request = context;

	if (!take_back(request))
		return;
	if (err == RAFT_NOT_LEADER)
		request_wait_again(request);
	else if (err)
		request_answer_error(request, err == RAFT_UNKNOWN ? -ETIMEDOUT : err);
	else
		request_answer(request, &(struct manager_outcome){.index = result->index,
								  .count = result->change_count,
								  .outcomes = result->outcomes});
}

static void was_read(void *context, int err, uint64_t index, uint64_t result)
{
	struct request *request = context;

	(void)index, (void)result;
	if (!take_back(request))
		return;
	if (err)
		request_wait_again(request);
	else
		request_answer_error(request, 0);
}

/* -- the tick ---------------------------------------------------------------------------------- */

/* Who takes it: raft, or the leader. */
static int ask(struct request *request)
{
	struct replica *replica = request->manager->replica;
	int err;

	if (!request->bytes)
		err = raft_node_read(replica_node(replica), was_read, request);
	else
		err = replica_propose_bytes(replica, request->bytes, was_proposed, request);
	request->held = !err;
	if (err == RAFT_NOT_LEADER && request->bytes && !request->forwarded)
		err = forward_send(request);
	return err;
}

/* false: nobody can take it now. */
static bool attempt(struct request *request)
{
	const int err = request->err ? request->err : ask(request);

	if (!err) {
		request->deadline_ms = now_ms(request->manager) + MANAGER_DEADLINE_MS;
		move(request, REQUEST_TAKEN);
		return true;
	}
	if (err == RAFT_FULL || err == -EAGAIN || (err == RAFT_NOT_LEADER && !request->forwarded))
		return false;
	request_answer_error(request, err);
	return true;
}

static void expire(struct manager *manager, enum request_queue queue)
{
	const bool waits = queue == REQUEST_READS || queue == REQUEST_PROPOSALS;
	struct request *first;

	while ((first = first_of(manager, queue)) &&
	       (waits ? first->patience_ms : first->deadline_ms) <= now_ms(manager)) {
		if (first->forward && queue == REQUEST_TAKEN)
			forward_drop(first->forward);
		else
			request_answer_error(first, waits || !first->bytes ? -ENOLINK : -ETIMEDOUT);
	}
}

static void answer_arrived(struct manager *manager)
{
	struct request *first;

	while ((first = first_of(manager, REQUEST_ARRIVED)) && store_view_index(manager_view(manager)) >= first->index) {
		const struct manager_outcome outcome = {.index = first->index, .count = first->count, .outcomes = first->outcomes};

		if (first->err)
			request_answer_error(first, first->err);
		else
			request_answer(first, &outcome);
	}
}

uint64_t requests_tick(struct manager *manager)
{
	struct request *first;

	answer_arrived(manager);
	/* What a callback adds meanwhile has its turn too: it stands behind. */
	while ((first = first_of(manager, REQUEST_READS)) && attempt(first))
		;
	while ((first = first_of(manager, REQUEST_PROPOSALS)) && attempt(first))
		;
	for (enum request_queue queue = 0; queue < REQUEST_QUEUES; queue++)
		expire(manager, queue);
	if (first_of(manager, REQUEST_READS) || first_of(manager, REQUEST_PROPOSALS))
		return MANAGER_RETRY_MS;
	return first_of(manager, REQUEST_TAKEN) || first_of(manager, REQUEST_ARRIVED)
		   ? MANAGER_DEADLINE_MS / 10
		   : UINT64_MAX;
}

/* -- the manager's life ------------------------------------------------------------------------ */

void requests_open(struct manager *manager)
{
	for (enum request_queue queue = 0; queue < REQUEST_QUEUES; queue++)
		list_init(&manager->queues[queue]);
}

void requests_end(struct manager *manager, int err)
{
	struct request *first;

	for (enum request_queue queue = 0; queue < REQUEST_QUEUES; queue++)
		while ((first = first_of(manager, queue)))
			request_answer_error(first, err);
}

void requests_forget(struct manager *manager, const void *context)
{
	for (enum request_queue queue = 0; queue < REQUEST_QUEUES; queue++) {
		struct list *list = &manager->queues[queue];

		for (struct list *link = list->next; link != list; link = link->next) {
			struct request *request = LIST_ENTRY(link, struct request, link);

			if (request->context == context) {
				request->proposed = NULL;
				request->read = NULL;
			}
		}
	}
}

/* -- calls ------------------------------------------------------------------------------------- */

void request_add(struct manager *manager, const struct request *values)
{
	struct request *request = malloc(sizeof(*request));

	/* The answer is promised, and there is nothing to make it of. */
	if (!request)
		abort();
	*request = *values;
	request->manager = manager;
	request->patience_ms = now_ms(manager) + MANAGER_PATIENCE_MS;
	list_append(&manager->queues[request->read ? REQUEST_READS : REQUEST_PROPOSALS],
		    &request->link);
	manager_hurry(manager);
}

void manager_read(struct manager *manager, manager_read_done *done, void *context)
{
	request_add(manager, &(struct request){.read = done, .context = context});
}

void manager_propose(struct manager *manager, const struct transaction *transaction,
		     manager_propose_done *done, void *context)
{
	size_t size;
	const void *bytes = transaction_bytes(transaction, &size);
	struct raft_bytes *command = raft_bytes_new(bytes, size);

	request_add(manager, &(struct request){.bytes = command,
					       .proposed = done,
					       .context = context,
					       .count = transaction_count(transaction),
					       .err = command ? 0 : -ENOMEM});
}

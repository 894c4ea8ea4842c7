/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A follower's way to the leader. There may be more than one for a moment: who leads no more still
 * answers what it was sent, and then has nothing more to say.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/manager/internal.h"
#include "control/proto/cluster.pb-c.h"

enum { DIAL_MS = 1000 };

/* A proposal that was sent on it; call 0: any. */
static struct request *find_sent(const struct forward *forward, uint64_t call)
{
	const struct list *list = &forward->manager->queues[REQUEST_TAKEN];

	for (struct list *link = list->next; link != list; link = link->next) {
		struct request *request = LIST_ENTRY(link, struct request, link);

		if (request->forward == forward && (!call || request->call == call))
			return request;
	}
	return NULL;
}

static void end(struct forward *forward)
{
	struct request *request;

	while ((request = find_sent(forward, 0))) {
		request->err = -ETIMEDOUT;
		request_arrived(request);
	}
	*forward = (struct forward){0};
}

void forward_drop(struct forward *forward)
{
	link_close(forward->link);
	end(forward);
}

/* -- its link ---------------------------------------------------------------------------------- */

static void was_opened(void *context, struct link *link)
{
	struct forward *forward = context;

	(void)link;
	forward->open = true;
	manager_hurry(forward->manager);
}

static void was_closed(void *context, struct link *link, int code, const char *why)
{
	struct forward *forward = context;
	struct manager *manager = forward->manager;

	(void)link, (void)code;
	if (!forward->left_ms)
		manager_say(manager, "warning: cannot reach the leader, node %s: %s", forward->address, why);
	end(forward);
	manager_retry(manager);
}

static void take_reply(struct request *request, const Fl__ProposeReply *reply)
{
	if (reply->err == RAFT_NOT_LEADER || reply->err == -EACCES) {
		request_wait_again(request);
		return;
	}
	/* Whatever else it may say, it is not certain. */
	if (reply->err || reply->outcomes.len != request->count) {
		request_answer_error(request, reply->err == -EBADMSG || reply->err == -EMSGSIZE
						  ? reply->err
						  : -ETIMEDOUT);
		return;
	}
	request->index = reply->index;
	request->outcomes = malloc(request->count + 1);
	if (!request->outcomes) {
		request_answer_error(request, -ETIMEDOUT);
		return;
	}
	memcpy(request->outcomes, reply->outcomes.data, request->count);
	request_arrived(request);
}

static void has_received(void *context, struct link *link, uint32_t kind, uint64_t call,
			 const uint8_t *bytes, size_t size)
{
	struct forward *forward = context;
	struct request *request = call ? find_sent(forward, call) : NULL;
	Fl__ProposeReply *reply;

	(void)link;
	if (kind != FL__KIND__PROPOSE_REPLY || !request)
		return;
	reply = fl__propose_reply__unpack(NULL, size, bytes);
	if (!reply) {
		request_answer_error(request, -ETIMEDOUT);
		return;
	}
	take_reply(request, reply);
	fl__propose_reply__free_unpacked(reply, NULL);
}

static const struct link_events events = {
    .opened = was_opened, .received = has_received, .closed = was_closed};

/* -- the leader -------------------------------------------------------------------------------- */

static struct forward *find(struct manager *manager, const char *address)
{
	for (int i = 0; i < MANAGER_FORWARDS_MAX; i++)
		if (manager->forwards[i].manager && !strcmp(manager->forwards[i].address, address))
			return &manager->forwards[i];
	return NULL;
}

static void build(struct manager *manager, const char *address)
{
	for (int i = 0; i < MANAGER_FORWARDS_MAX; i++) {
		struct forward *forward = &manager->forwards[i];

		if (forward->manager)
			continue;
		if (strlen(address) >= sizeof(forward->address) ||
		    link_dial(manager->options.loop, address, manager->options.identity,
			      NODE_ROLE_MANAGERS, DIAL_MS, &events, forward, &forward->link))
			return;
		forward->manager = manager;
		strcpy(forward->address, address);
		return;
	}
}

int forward_send(struct request *request)
{
	struct manager *manager = request->manager;
	const char *address = manager_leader_address(manager);
	struct forward *forward = address ? find(manager, address) : NULL;
	Fl__ProposeRequest message = FL__PROPOSE_REQUEST__INIT;
	int err;

	if (!forward && address && manager->options.identity)
		build(manager, address);
	if (!forward || !forward->open)
		return -EAGAIN;
	message.has_transaction = true;
	message.transaction = (ProtobufCBinaryData){request->bytes->size, request->bytes->data};
	request->call = ++manager->last_call;
	err = link_send(forward->link, FL__KIND__PROPOSE, request->call, &message.base);
	if (err)
		return err == -EMSGSIZE || err == -ENOMEM ? err : -EAGAIN;
	request->forward = forward;
	return 0;
}

uint64_t forwards_tick(struct manager *manager)
{
	const uint64_t now = uv_now(manager->options.loop);
	const char *leader = manager_leader_address(manager);
	uint64_t next = UINT64_MAX;

	for (int i = 0; i < MANAGER_FORWARDS_MAX; i++) {
		struct forward *forward = &manager->forwards[i];

		if (!forward->manager)
			continue;
		if (leader && !strcmp(leader, forward->address)) {
			forward->left_ms = 0;
			continue;
		}
		if (!forward->left_ms)
			forward->left_ms = now;
		if (now - forward->left_ms >= MANAGER_FAREWELL_MS || !find_sent(forward, 0))
			forward_drop(forward);
		else
			next = MANAGER_FAREWELL_MS;
	}
	return next;
}

void forwards_close(struct manager *manager)
{
	for (int i = 0; i < MANAGER_FORWARDS_MAX; i++)
		if (manager->forwards[i].manager)
			forward_drop(&manager->forwards[i]);
}

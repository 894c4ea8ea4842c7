/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/dispatcher/presence.h"

#include <string.h>

#include "control/store/message.h"

static bool is_same(const char *a, const char *b)
{
	return !strcmp(a ? a : "", b ? b : "");
}

static char *problem_of(const Fl__NodeDescription *description)
{
	return description ? description->problem : NULL;
}

int presence_write(const Fl__Node *node, enum presence presence, const struct presence_words *words,
		   struct presence_draft *draft)
{
	static const Fl__NodeStatus none = FL__NODE_STATUS__INIT;
	const Fl__NodeStatus *old = node->status ? node->status : &none;
	Fl__NodeStatus *status = &draft->status;
	int same = 1;

	draft->node = *node;
	draft->status = *old;
	draft->node.status = status;
	if (presence != PRESENCE_SUSPECT) {
		status->has_state = true;
		status->state = presence == PRESENCE_DOWN ? FL__NODE_STATUS__STATE__DOWN
							  : FL__NODE_STATUS__STATE__READY;
		/* Swarm's word, for a node that has left as well. */
		status->message = presence == PRESENCE_DOWN
				      ? words->refusal ?: (char *)(uintptr_t) "heartbeat failure"
				      : problem_of(words->description ?: node->description);
	}
	if (words->address)
		status->addr = (char *)(uintptr_t)words->address;
	if (words->description) {
		draft->description = *words->description;
		/* Of its certificate the managers may know more than the node says. */
		if (!draft->description.tls_info && node->description)
			draft->description.tls_info = node->description->tls_info;
		draft->node.description = &draft->description;
		same = message_equal(node->description ? &node->description->base : NULL,
				     &draft->description.base);
	}
	if (same < 0)
		return same;
	return !same || old->state != status->state || old->has_state != status->has_state ||
	       !is_same(old->message, status->message) || !is_same(old->addr, status->addr);
}

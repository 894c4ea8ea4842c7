/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/callers.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/list.h"

struct callers {
	struct list all;
	struct callers_options options;
	char cluster[ID_SIZE];
};

struct caller {
	struct list among;
	struct callers *callers;
	struct link *link;
};

static void say(const struct callers *callers, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void say(const struct callers *callers, const char *format, ...)
{
	char line[512];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	callers->options.said(callers->options.context, line);
}

/* Nobody answers it any more through us. */
static void free_caller(struct caller *caller)
{
	const struct callers_options *parts = &caller->callers->options;

	membership_gone(parts->membership, caller->link);
	manager_gone(parts->manager, caller->link);
	list_remove(&caller->among);
	free(caller);
}

static void hang_up(struct caller *caller)
{
	struct link *link = caller->link;

	free_caller(caller);
	link_close(link);
}

/* Strangers ask for the root and for a certificate, and for nothing else. */
static bool may_say(const struct caller *caller, uint32_t kind)
{
	const struct link_peer *peer = link_peer(caller->link);

	if (kind == FL__KIND__ROOT_REQUEST || kind == FL__KIND__CERTIFICATE_REQUEST)
		return true;
	return peer->identified && !strcmp(peer->identity.cluster, caller->callers->cluster);
}

static void received(void *context, struct link *link, uint32_t kind, uint64_t call,
		     const uint8_t *bytes, size_t size)
{
	struct caller *caller = context;
	const struct callers_options *parts = &caller->callers->options;

	if (!may_say(caller, kind)) {
		say(caller->callers, "warning: hung up on node %s: it may not say that (%u)", link_peer(link)->address, kind);
		hang_up(caller);
		return;
	}
	switch (kind) {
	case FL__KIND__ROOT_REQUEST:
	case FL__KIND__CERTIFICATE_REQUEST:
	case FL__KIND__LEAVE_REQUEST:
		membership_take(parts->membership, link, kind, call, bytes, size);
		return;
	case FL__KIND__PROPOSE:
		manager_take(parts->manager, link, call, bytes, size);
		return;
	default: /* sessions and logs; the link is the dispatcher's from now on */
		free_caller(caller);
		dispatcher_take(parts->dispatcher, link, kind, call, bytes, size);
	}
}

static void closed(void *context, struct link *link, int code, const char *why)
{
	(void)link, (void)code, (void)why;
	free_caller(context);
}

/* One node that keeps connecting must not take the descriptors of all others. */
static void make_room_for(struct callers *callers, const struct link_peer *peer)
{
	struct caller *oldest = NULL;
	unsigned int count = 0;

	if (!peer->identified)
		return;
	for (struct list *at = callers->all.next; at != &callers->all; at = at->next) {
		struct caller *caller = LIST_ENTRY(at, struct caller, among);

		if (strcmp(link_peer(caller->link)->identity.node, peer->identity.node))
			continue;
		count++;
		oldest = oldest ? oldest : caller;
	}
	if (count >= CALLERS_OF_A_NODE_MAX)
		hang_up(oldest);
}

void callers_accept(struct callers *callers, struct link *link)
{
	static const struct link_events events = {.received = received, .closed = closed};
	struct caller *caller = malloc(sizeof(*caller));

	make_room_for(callers, link_peer(link));
	if (!caller) {
		link_close(link);
		return;
	}
	caller->callers = callers;
	caller->link = link;
	list_append(&callers->all, &caller->among);
	link_set_context(link, &events, caller);
}

int callers_open(const struct callers_options *options, struct callers **out)
{
	struct callers *callers = malloc(sizeof(*callers));

	if (!callers)
		return -ENOMEM;
	callers->options = *options;
	snprintf(callers->cluster, sizeof(callers->cluster), "%s", options->cluster);
	list_init(&callers->all);
	*out = callers;
	return 0;
}

void callers_close(struct callers *callers)
{
	if (!callers)
		return;
	while (!list_is_empty(&callers->all))
		hang_up(LIST_ENTRY(callers->all.next, struct caller, among));
	free(callers);
}

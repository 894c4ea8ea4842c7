/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/attachment/attachments.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/list.h"
#include "control/store/message.h"

#define LEFT "this node has left the swarm"

struct attachment {
	struct list link;
	struct attachments *all;
	Fl__AttachmentWish *wish; /* one block */
	size_t size;              /* packed */
	attachment_answered *answered;
	void (*revoked)(void *context);
	void *context;       /* of `answered`, and after that of `revoked` */
	uint64_t wait_until; /* by the loop's clock */
	char *lost;          /* why; NULL: it is not */
};

struct attachments {
	struct attachments_options options;
	struct list list; /* oldest first */
	size_t size;      /* packed, about */
	uint64_t numbers;
	enum attachments_leader leader;
	bool ready;
	uv_timer_t timer; /* to the next that has waited for too long */
};

static void say(const struct attachments *all, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void say(const struct attachments *all, const char *format, ...)
{
	char line[1024];
	va_list args;

	if (!all->options.said)
		return;
	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	all->options.said(all->options.context, line);
}

/* Without memory the leader is told with the next change. */
void attachments_tell(struct attachments *all)
{
	Fl__NodeAttachments message = FL__NODE_ATTACHMENTS__INIT;
	size_t count = 0;

	if (!all->ready || !all->options.changed)
		return;
	for (struct list *at = all->list.next; at != &all->list; at = at->next)
		count++;
	message.wishes = calloc(count + 1, sizeof(*message.wishes));
	if (!message.wishes)
		return;
	for (struct list *at = all->list.next; at != &all->list; at = at->next)
		message.wishes[message.n_wishes++] = LIST_ENTRY(at, struct attachment, link)->wish;
	all->options.changed(all->options.context, &message);
	free(message.wishes);
}

static int set_wish(struct attachment *attachment, const Fl__AttachmentWish *wish)
{
	const size_t size = fl__attachment_wish__get_packed_size(wish) + 8;
	struct attachments *all = attachment->all;
	void *block;

	if (all->size - attachment->size + size > ATTACHMENTS_SIZE_MAX)
		return -ENOSPC;
	block = malloc(message_block_size(&wish->base));
	if (!block)
		return -ENOMEM;
	wish = (Fl__AttachmentWish *)message_block_copy(&wish->base, block);
	free(attachment->wish);
	attachment->wish = block;
	all->size += size - attachment->size;
	attachment->size = size;
	return 0;
}

static void release(struct attachment *attachment)
{
	free(attachment->lost);
	free(attachment->wish);
	free(attachment);
}

static void forget(struct attachment *attachment)
{
	list_remove(&attachment->link);
	attachment->all->size -= attachment->size;
	release(attachment);
}

/* -- those that wait -------------------------------------------------------------------------- */

/* Why it gets no answer now; 0: it may still come. */
static int fails(const struct attachment *attachment, struct error *error)
{
	const struct attachments *all = attachment->all;
	const char *network = attachment->wish->network;

	switch (all->leader) {
	case ATTACHMENTS_NO_SWARM:
		return error_set(error, -ENOENT, "network %s not found", network);
	case ATTACHMENTS_OLD_LEADER:
		return error_set(error, -EOPNOTSUPP,
				 "Could not attach to network %s: the swarm's leader runs an older "
				 "release, which knows only services there: upgrade the managers",
				 network);
	default:
		break;
	}
	if (uv_now(all->options.loop) < attachment->wait_until)
		return 0;
	if (all->leader == ATTACHMENTS_NO_LEADER)
		return error_set(
		    error, -ENOLINK,
		    "Could not attach to network %s: The swarm does not have a leader. It's "
		    "possible that too few managers are online. Make sure more than half of "
		    "the managers are online.",
		    network);
	return error_set(
	    error, -ETIMEDOUT,
	    "attaching to network failed, make sure your network options are correct and "
	    "check manager logs: context deadline exceeded");
}

static void refuse(struct attachment *attachment, const struct error *error)
{
	attachment_answered *answered = attachment->answered;
	void *context = attachment->context;
	struct attachments *all = attachment->all;

	forget(attachment);
	attachments_tell(all);
	answered(context, NULL, error);
}

/* Who is answered may open and close any: each time the list is looked at from its beginning. */
static void look(uv_timer_t *timer)
{
	struct attachments *all = timer->data;
	const uint64_t now = uv_now(all->options.loop);
	struct list *at = all->list.next;

	while (at != &all->list) {
		struct attachment *attachment = LIST_ENTRY(at, struct attachment, link);
		struct error error;

		at = at->next;
		if (attachment->wish->answered)
			continue;
		if (fails(attachment, &error)) {
			refuse(attachment, &error);
			at = all->list.next;
			continue;
		}
		/* The others came later. */
		uv_timer_start(timer, look, attachment->wait_until - now, 0);
		return;
	}
}

static void look_soon(struct attachments *all)
{
	uv_timer_start(&all->timer, look, 0, 0);
}

/* -- for who runs containers ------------------------------------------------------------------ */

int attachment_open(struct attachments *all, const struct attachment_wish *from,
		    attachment_answered *answered, void *context, struct attachment **out)
{
	struct attachment *attachment = calloc(1, sizeof(*attachment));
	Fl__AttachmentWish wish = FL__ATTACHMENT_WISH__INIT;
	int rc;

	if (!attachment)
		return -ENOMEM;
	wish.has_number = true;
	wish.number = all->numbers + 1;
	wish.id = (char *)(uintptr_t)from->id;
	wish.container_id = (char *)(uintptr_t)from->container_id;
	wish.name = (char *)(uintptr_t)from->name;
	wish.network = (char *)(uintptr_t)from->network;
	wish.aliases = (char **)(uintptr_t)from->aliases;
	wish.n_aliases = from->alias_count;
	wish.address = (char *)(uintptr_t)from->address;
	wish.has_answered = true;
	wish.answered = from->has_address;
	wish.has_runs = true;
	wish.runs = from->runs;
	list_init(&attachment->link);
	attachment->all = all;
	rc = set_wish(attachment, &wish);
	if (rc) {
		free(attachment);
		return rc;
	}
	attachment->answered = answered;
	attachment->context = context;
	attachment->wait_until = uv_now(all->options.loop) + ATTACHMENTS_WAIT_MS;
	all->numbers++;
	if (from->has_address && all->leader == ATTACHMENTS_NO_SWARM)
		attachment->lost = strdup(LEFT);
	list_append(&all->list, &attachment->link);
	*out = attachment;
	attachments_tell(all);
	look_soon(all);
	return 0;
}

void attachment_set_runs(struct attachment *attachment, bool runs)
{
	if (attachment->wish->runs == runs)
		return;
	attachment->wish->runs = runs;
	if (attachment->all)
		attachments_tell(attachment->all);
}

int attachment_rename(struct attachment *attachment, const char *name)
{
	Fl__AttachmentWish wish = *attachment->wish;
	int rc;

	if (!attachment->all)
		return 0;
	wish.name = (char *)(uintptr_t)name;
	rc = set_wish(attachment, &wish);
	if (!rc)
		attachments_tell(attachment->all);
	return rc;
}

const char *attachment_lost(const struct attachment *attachment)
{
	return attachment->lost;
}

void attachment_on_revoked(struct attachment *attachment, void (*revoked)(void *context),
			   void *context)
{
	attachment->revoked = revoked;
	attachment->context = context;
}

void attachment_close(struct attachment *attachment)
{
	struct attachments *all = attachment ? attachment->all : NULL;

	if (!all) {
		if (attachment)
			release(attachment);
		return;
	}
	forget(attachment);
	attachments_tell(all);
}

void attachments_ready(struct attachments *all)
{
	all->ready = true;
	attachments_tell(all);
}

/* -- for the daemon --------------------------------------------------------------------------- */

int attachments_new(const struct attachments_options *options, struct attachments **out)
{
	struct attachments *all = calloc(1, sizeof(*all));

	if (!all)
		return -ENOMEM;
	all->options = *options;
	list_init(&all->list);
	uv_timer_init(options->loop, &all->timer);
	all->timer.data = all;
	*out = all;
	return 0;
}

static void closed(uv_handle_t *timer)
{
	free(timer->data);
}

void attachments_free(struct attachments *all)
{
	if (!all)
		return;
	while (!list_is_empty(&all->list)) {
		struct attachment *attachment = LIST_ENTRY(all->list.next, struct attachment, link);

		list_remove(&attachment->link);
		attachment->all = NULL;
	}
	uv_close((uv_handle_t *)&all->timer, closed);
}

/* Nobody waits for an answer but who reads the log, or starts it again. */
static void lose(struct attachment *attachment, const char *why)
{
	if (attachment->lost && !strcmp(attachment->lost, why))
		return;
	free(attachment->lost);
	attachment->lost = strdup(why);
	if (attachment->wish->runs)
		say(attachment->all, "warning: container %s is on its network no more: %s", attachment->wish->name, why);
}

void attachments_set_leader(struct attachments *all, enum attachments_leader leader)
{
	all->leader = leader;
	look_soon(all);
	for (struct list *at = all->list.next; at != &all->list; at = at->next) {
		struct attachment *attachment = LIST_ENTRY(at, struct attachment, link);

		if (leader == ATTACHMENTS_NO_SWARM && attachment->wish->answered)
			lose(attachment, LEFT);
		if (leader != ATTACHMENTS_LEADER)
			continue;
		free(attachment->lost); /* it says so again, if that is how it is */
		attachment->lost = NULL;
	}
}

/* From now on it asks for what it has, wherever the network's name leads then. */
static int keep(struct attachment *attachment, const Fl__NetworkAttachment *given)
{
	Fl__AttachmentWish wish = *attachment->wish;
	char address[64] = "";

	if (given->n_addresses)
		snprintf(address, sizeof(address), "%.*s", (int)strcspn(given->addresses[0], "/"),
			 given->addresses[0]);
	wish.network = given->network_id ? given->network_id : wish.network;
	wish.address = *address ? address : wish.address;
	wish.has_answered = wish.answered = true;
	return set_wish(attachment, &wish);
}

void attachments_take(struct attachments *all, const Fl__AttachmentAnswer *answer)
{
	const char *why =
	    answer->refusal && answer->refusal->message ? answer->refusal->message : "";
	struct attachment *attachment = NULL;
	struct error error;
	int rc;

	for (struct list *at = all->list.next; at != &all->list && !attachment; at = at->next)
		if (LIST_ENTRY(at, struct attachment, link)->wish->number == answer->number)
			attachment = LIST_ENTRY(at, struct attachment, link);
	if (!attachment || (!answer->refusal && !answer->attachment))
		return;
	if (attachment->wish->answered) {
		if (answer->refusal)
			lose(attachment, why);
		if (answer->refusal && attachment->revoked)
			attachment->revoked(attachment->context);
		return;
	}
	if (answer->refusal) {
		error_set(&error, answer->refusal->code < 0 ? answer->refusal->code : -EINVAL, "%s",
			  why);
		refuse(attachment, &error);
		return;
	}
	rc = keep(attachment, answer->attachment);
	if (rc) {
		error_set(&error, rc, "%s", strerror(-rc));
		refuse(attachment, &error);
		return;
	}
	attachments_tell(all);
	attachment->answered(attachment->context, answer->attachment, NULL);
}

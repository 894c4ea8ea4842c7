/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Containers of the node's own on attachable networks of the cluster: each has its place there from `docker create` to
 * `docker rm`, and is found by name while it runs (control/attachment/attachments.h).
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/worker/standalone.h"
#include "control/attachment/attachments.h"
#include "agent/engine/container/internal.h"

struct place {
	struct place *next;
	struct local *local;
	struct attachment
	    *attachment; /* NULL: there was no memory for it after a restart of the daemon */
	char id[LOCAL_ID + 1];
	bool revoked; /* by the leader */
};

static struct place *find(const struct local *local, const char *id)
{
	struct place *place = local->places;

	while (place && strcmp(place->id, id) != 0)
		place = place->next;
	return place;
}

/* Its network was removed while it started, so the next network may give its address away. */
static void evict(const struct place *place, struct container *container)
{
	const char *why = place->revoked ? attachment_lost(place->attachment) : NULL;
	char message[sizeof(((struct error *)0)->message)];

	if (!why || !container || !local_lives(container))
		return;
	snprintf(message, sizeof(message), "stopped because it has lost its network: %.400s", why);
	container_set_refusal(container, message);
	worker_standalone_leave(place->local->options.worker, container);
	if (!container_view(container).stopping)
		(void)container_stop(container, 0, -1);
}

static void revoked(void *context)
{
	struct place *place = context;

	place->revoked = true;
	evict(place, runtime_find(place->local->options.runtime, place->id));
}

static struct place *add(struct local *local, const char *id, struct attachment *attachment)
{
	struct place *place = calloc(1, sizeof(*place));

	if (!place)
		return NULL;
	*place = (struct place){.next = local->places, .local = local, .attachment = attachment};
	strncpy(place->id, id, LOCAL_ID);
	if (attachment)
		attachment_on_revoked(attachment, revoked, place);
	return local->places = place;
}

static void leave(struct place *place)
{
	struct place **at = &place->local->places;

	while (*at != place)
		at = &(*at)->next;
	*at = place->next;
	attachment_close(place->attachment);
	free(place);
}

int local_place_keep(struct local *local, const char *id, struct attachment *attachment)
{
	if (add(local, id, attachment))
		return 0;
	attachment_close(attachment);
	return -ENOMEM;
}

void local_place_rename(struct local *local, const char *id, const char *name)
{
	const struct place *place = find(local, id);

	/* Without memory it is found by the old one until the daemon starts again. */
	if (place && place->attachment)
		(void)attachment_rename(place->attachment, name);
}

const char *local_place_use(struct local *local, const char *id)
{
	struct place *place = find(local, id);
	const char *lost = place && place->attachment ? attachment_lost(place->attachment) : NULL;

	if (!place || lost)
		return lost;
	if (!place->attachment)
		return "it has lost its place on its network. Remove it, and run another";
	attachment_set_runs(place->attachment, true);
	return NULL;
}

/* Also of those that are about to run again: their start waits until the leader lists them. */
static void changed(struct runtime_watcher *watcher, struct container *container, bool gone)
{
	struct local *local =
	    (struct local *)((char *)watcher - offsetof(struct local, place_watcher));
	const struct container_view view = container_view(container);
	struct place *place = find(local, view.record->id);

	if (place && gone)
		leave(place);
	if (!place || gone || !place->attachment)
		return;
	attachment_set_runs(place->attachment,
			    local_lives(container) || worker_standalone_is_wanted(local->options.worker, place->id));
	evict(place, container);
}

/* -- after a restart of the daemon ------------------------------------------------------------ */
/* It keeps what it has, whoever leads and when. */
static void ask(struct place *place, const Fl__Task *order, bool runs)
{
	const Fl__OwnContainer *own = order->own;
	const Fl__NetworkAttachment *had = order->networks_attachments[0];
	const char *address = had->n_addresses ? had->addresses[0] : "";
	const struct container *container = runtime_find(place->local->options.runtime, order->id);
	char number[INET_ADDRSTRLEN];
	const struct attachment_wish wish = {
	    .network = had->network_id ? had->network_id : own->network,
	    .id = order->id,
	    .container_id = order->id,
	    /* It may have been renamed. */
	    .name = container ? container_view(container).record->name : order->name,
	    .aliases = (const char *const *)own->aliases,
	    .alias_count = own->n_aliases,
	    .address = number,
	    .has_address = true,
	    .runs = runs};

	snprintf(number, sizeof(number), "%.*s", (int)strcspn(address, "/"), address);
	if (attachment_open(place->local->options.attachments, &wish, NULL, NULL,
			    &place->attachment) < 0)
		place->attachment = NULL;
	else
		attachment_on_revoked(place->attachment, revoked, place);
}

static void reopen(void *context, const Fl__Task *order, bool runs)
{
	struct place *place = order->own->network && order->n_networks_attachments
				  ? add(context, order->id, NULL)
				  : NULL;

	if (place)
		ask(place, order, runs || worker_standalone_is_wanted(place->local->options.worker, order->id));
}

void local_places_open(struct local *local)
{
	if (!local->options.attachments)
		return;
	local->place_watcher.changed = changed;
	runtime_watch(local->options.runtime, &local->place_watcher);
	worker_standalone_each(local->options.worker, reopen, local);
	attachments_ready(local->options.attachments);
}

void local_places_close(struct local *local)
{
	if (!local->options.attachments)
		return;
	runtime_unwatch(local->options.runtime, &local->place_watcher);
	while (local->places)
		leave(local->places);
}

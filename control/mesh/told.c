/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What nodes were told of a service on overlay networks, and when each task of it changed, so that
 * a change is as large as what changes. Tasks come in the order of their ids, as the store has
 * them: what was told and what is to be told are gone through once, side by side.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"
#include "control/store/message.h"

enum { REMOVED_MIN = 16 }; /* so many are remembered whatever there is besides */

static void *copy(const ProtobufCMessage *message)
{
	void *block = malloc(message_block_size(message));

	return block ? message_block_copy(message, block) : NULL;
}

static bool is_same_text(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool is_same_task(const Fl__OverlayTask *a, const Fl__OverlayTask *b)
{
	if (a->state != b->state || a->weight != b->weight || a->ejected != b->ejected || a->n_names != b->n_names ||
	    a->n_endpoints != b->n_endpoints || !is_same_text(a->node_id, b->node_id))
		return false;
	for (size_t i = 0; i < a->n_names; i++)
		if (strcmp(a->names[i], b->names[i]) != 0)
			return false;
	for (size_t i = 0; i < a->n_endpoints; i++)
		if (a->endpoints[i]->vni != b->endpoints[i]->vni ||
		    a->endpoints[i]->address != b->endpoints[i]->address)
			return false;
	return true;
}

int mesh_telling_begin(struct mesh_telling *telling, struct mesh_overlay *overlay, uint64_t change,
		       const Fl__OverlayService *service, size_t task_count)
{
	const int same = message_equal(overlay->head ? &overlay->head->base : NULL, &service->base);
	struct mesh_member *members =
	    calloc(overlay->member_count + task_count + 1, sizeof(*members));
	Fl__OverlayService *head = members && !same ? copy(&service->base) : NULL;

	if (!members || same < 0 || (!same && !head)) {
		free(members);
		return -ENOMEM;
	}
	if (!overlay->head)
		overlay->whole = change;
	if (!same) {
		free(overlay->head);
		overlay->head = head;
	}
	*telling = (struct mesh_telling){
	    .overlay = overlay, .change = change, .members = members, .is_news = !same};
	return 0;
}

/* The next of those before is not told any more. */
static void pass(struct mesh_telling *telling)
{
	struct mesh_member *member = &telling->members[telling->count++];

	*member = telling->overlay->members[telling->at++];
	if (member->removed)
		return;
	member->removed = telling->is_news = true;
	member->changed = telling->change;
	telling->overlay->removed_count++;
}

int mesh_telling_add(struct mesh_telling *telling, const Fl__OverlayTask *task)
{
	struct mesh_overlay *overlay = telling->overlay;
	struct mesh_member *before = NULL;
	Fl__OverlayTask *told;
	int order = 1;

	while (telling->at < overlay->member_count && !before) {
		order = strcmp(overlay->members[telling->at].told->id, task->id);
		if (order < 0)
			pass(telling);
		else
			before = &overlay->members[telling->at];
	}
	if (order == 0 && !before->removed && is_same_task(before->told, task)) {
		telling->members[telling->count++] = *before;
		telling->at++;
		return 0;
	}
	told = copy(&task->base);
	if (!told)
		return -ENOMEM;
	if (order == 0) {
		overlay->removed_count -= before->removed;
		free(before->told);
		telling->at++;
	}
	telling->members[telling->count++] =
	    (struct mesh_member){.told = told, .changed = telling->change};
	telling->is_news = true;
	return 0;
}

/* Who is older than them is told all tasks from now on. */
static void forget_removed(struct mesh_overlay *overlay, uint64_t change)
{
	size_t count = 0;

	for (size_t i = 0; i < overlay->member_count; i++) {
		if (overlay->members[i].removed)
			free(overlay->members[i].told);
		else
			overlay->members[count++] = overlay->members[i];
	}
	overlay->member_count = count;
	overlay->removed_count = 0;
	overlay->whole = change;
}

int mesh_telling_end(struct mesh_telling *telling)
{
	struct mesh_overlay *overlay = telling->overlay;

	while (telling->at < overlay->member_count)
		pass(telling);
	free(overlay->members);
	overlay->members = telling->members;
	overlay->member_count = telling->count;
	if (overlay->removed_count > REMOVED_MIN + overlay->member_count / 2)
		forget_removed(overlay, telling->change);
	return telling->is_news;
}

int mesh_overlay_inherit(struct mesh_overlay *overlay, const Fl__OverlayService *from,
			 uint64_t change)
{
	Fl__OverlayService service = *from;
	struct mesh_telling telling;
	int rc;

	service.tasks = NULL;
	service.n_tasks = 0;
	rc = mesh_telling_begin(&telling, overlay, change, &service, from->n_tasks);
	if (rc)
		return rc;
	for (size_t i = 0; !rc && i < from->n_tasks; i++)
		if (!i || strcmp(from->tasks[i - 1]->id, from->tasks[i]->id) < 0)
			rc = mesh_telling_add(&telling, from->tasks[i]);
	mesh_telling_end(&telling);
	return rc;
}

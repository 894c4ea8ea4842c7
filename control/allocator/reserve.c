/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Addresses that become free and are meant for certain tasks: Task.reserved for a successor, and
 * Task.keeps_addresses for any task of a service. A reservation takes only what is free, after all
 * addresses that objects hold, so it cannot conflict with them, whatever an older leader has done.
 */
#include <string.h>

#include "control/allocator/holding.h"
#include "control/allocator/state.h"

static const Fl__Task *task_of(const struct allocation *record)
{
	return record->object;
}

static struct allocation *record_at(struct list *link)
{
	return LIST_ENTRY(link, struct allocation, reserve_link);
}

static bool is_keeper(const Fl__Task *task)
{
	return task->keeps_addresses && task->desired_state == FL__TASK_STATE__SHUTDOWN && task->service_id;
}

void reserve_enlist(struct allocator *allocator, struct allocation *record)
{
	const Fl__Task *task = task_of(record);

	if (is_keeper(task))
		list_append(&allocator->keepers, &record->reserve_link);
	else if (task->n_reserved && task_awaits_addresses(task))
		list_append(&allocator->successors, &record->reserve_link);
}

void reserve_forget(struct allocation *record)
{
	claims_give(&record->reserved);
	list_remove(&record->reserve_link);
}

static int take(struct allocator *allocator, struct allocation *record)
{
	const Fl__Task *task = task_of(record);
	Fl__NetworkAttachment *const *list = is_keeper(task) ? task->networks_attachments : task->reserved;
	const size_t count = is_keeper(task) ? task->n_networks_attachments : task->n_reserved;
	int rc = 0;

	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; !rc && k < list[i]->n_addresses; k++)
			rc = network_take_if_free(allocator, list[i]->network_id, list[i]->addresses[k], &record->reserved);
	return rc;
}

static int take_each(struct allocator *allocator, struct list *list)
{
	int rc = 0;

	for (struct list *at = list->next; !rc && at != list; at = at->next)
		rc = take(allocator, record_at(at));
	return rc;
}

int reserve_take_all(struct allocator *allocator)
{
	return take_each(allocator, &allocator->successors) ?: take_each(allocator, &allocator->keepers);
}

bool reserve_open(struct allocator *allocator, struct allocation *record)
{
	const char *service_id = task_of(record)->service_id;
	bool any = record->reserved.count;

	claims_give(&record->reserved);
	for (struct list *at = allocator->keepers.next; service_id && at != &allocator->keepers; at = at->next) {
		struct allocation *keeper = record_at(at);

		if (keeper->reserved.count && !strcmp(task_of(keeper)->service_id, service_id)) {
			claims_give(&keeper->reserved);
			any = true;
		}
	}
	return any;
}

int reserve_close(struct allocator *allocator, struct allocation *record)
{
	return take(allocator, record) ?: take_each(allocator, &allocator->keepers);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/metrics/cluster_counters.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/orchestrator/task.h"

/* Services that are gone give way. NULL: no memory. */
static struct service_counters *find(struct cluster_counters *counters,
				     const struct store_view *view, const char *id)
{
	struct service_counters *more;
	size_t kept = 0;

	for (size_t i = 0; i < counters->service_count; i++)
		if (!strcmp(counters->services[i].id, id))
			return &counters->services[i];
	for (size_t i = 0; i < counters->service_count; i++)
		if (store_get(view, STORE_SERVICE, counters->services[i].id))
			counters->services[kept++] = counters->services[i];
	counters->service_count = kept;
	more = reallocarray(counters->services, kept + 1, sizeof(*more));
	if (!more)
		return NULL;
	counters->services = more;
	counters->service_count++;
	more[kept] = (struct service_counters){0};
	snprintf(more[kept].id, sizeof(more[kept].id), "%s", id);
	return &more[kept];
}

/* A task that was made because the one before it in its place had ended by itself. */
static bool is_restart(const struct store_view *view, const Fl__Task *task)
{
	const Fl__Task *other, *newest = NULL;
	char key[STORE_INSTANCE_SIZE];
	struct store_iterator i;

	store_iterate_index(view, STORE_TASKS_BY_INSTANCE,
			    store_instance_key(task->service_id, task->slot, task->node_id, key),
			    &i);
	while ((other = store_next(&i)))
		if (strcmp(other->id, task->id) != 0 &&
		    (!newest || other->created_at > newest->created_at))
			newest = other;
	return newest && newest->spec_version == task->spec_version && task_ended_by_itself(newest);
}

static void count_task(struct cluster_counters *counters, const struct store_view *view,
		       const Fl__Task *before, const Fl__Task *after, int64_t now)
{
	const Fl__TaskState state = task_state(after);
	const Fl__TaskState earlier = before ? task_state(before) : FL__TASK_STATE__NEW;
	const bool restarted = !before && after->service_id && is_restart(view, after);
	const bool failed = state != earlier &&
			    (state == FL__TASK_STATE__FAILED || state == FL__TASK_STATE__REJECTED);
	struct service_counters *service;

	if (earlier == FL__TASK_STATE__PENDING && state == FL__TASK_STATE__ASSIGNED)
		histogram_add(&counters->placement, now - task_changed_at(before));
	if (earlier < FL__TASK_STATE__RUNNING && state == FL__TASK_STATE__RUNNING)
		histogram_add(&counters->start, now - after->created_at);
	if ((!failed && !restarted) || !after->service_id)
		return;
	service = find(counters, view, after->service_id);
	if (!service)
		return;
	service->failed += failed;
	service->restarted += restarted;
}

void cluster_count(struct cluster_counters *counters, const struct store_view *view,
		   const struct store_result *result, int64_t now)
{
	for (size_t i = 0; i < result->event_count; i++) {
		const struct store_event *event = &result->events[i];

		if (event->table == STORE_TASK && event->after)
			count_task(counters, view, event->before, event->after, now);
	}
}

void cluster_count_leader(struct cluster_counters *counters, const struct raft_status *status)
{
	if (!status->leader || status->leader == counters->leader)
		return;
	counters->leader_changes += counters->leader != 0;
	counters->leader = status->leader;
}

void cluster_counters_release(struct cluster_counters *counters)
{
	free(counters->services);
	*counters = (struct cluster_counters){0};
}

int cluster_counters_copy(const struct cluster_counters *counters, struct cluster_counters *out)
{
	struct service_counters *services = calloc(counters->service_count + 1, sizeof(*services));

	if (!services)
		return -ENOMEM;
	if (counters->service_count)
		memcpy(services, counters->services, counters->service_count * sizeof(*services));
	*out = *counters;
	out->services = services;
	return 0;
}

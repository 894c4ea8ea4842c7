/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/task.h"

#include <stdio.h>
#include <string.h>

static const struct {
	Fl__TaskState state;
	const char *message;
} messages[] = {{FL__TASK_STATE__ACCEPTED, "accepted"}, {FL__TASK_STATE__PREPARING, "preparing"},
		{FL__TASK_STATE__READY, "prepared"},    {FL__TASK_STATE__STARTING, "starting"},
		{FL__TASK_STATE__RUNNING, "started"},   {FL__TASK_STATE__COMPLETE, "finished"},
		{FL__TASK_STATE__SHUTDOWN, "shutdown"}, {FL__TASK_STATE__ASSIGNED, "assigned"}};

static const char *message_of(Fl__TaskState state)
{
	for (size_t i = 0; i < sizeof(messages) / sizeof(messages[0]); i++) {
		if (messages[i].state == state)
			return messages[i].message;
	}
	return NULL;
}

void task_status_set(struct task_status *status, Fl__TaskState state, int64_t at_ns)
{
	const char *message = message_of(state);

	/* What has failed keeps the message of what it was doing. */
	if (message)
		status->message = message;
	status->state = state;
	status->at_ns = at_ns;
	status->healthy = state == FL__TASK_STATE__RUNNING;
	if (state > FL__TASK_STATE__RUNNING)
		status->pid = 0;
}

void task_status_fail(struct task_status *status, const char *error, int64_t at_ns)
{
	snprintf(status->error, sizeof(status->error), "%s", error);
	task_status_set(status,
			status->state < FL__TASK_STATE__STARTING ? FL__TASK_STATE__REJECTED
								 : FL__TASK_STATE__FAILED,
			at_ns);
}

void task_status_end(struct task_status *status, const struct task_end *end, int64_t at_ns)
{
	char error[sizeof(status->error)];
	const char *cause = end->unhealthy ? "dockerexec: unhealthy container" : end->error;

	status->exit_code = end->exit_code;
	if (end->asked) {
		task_status_set(status, FL__TASK_STATE__SHUTDOWN, at_ns);
		return;
	}
	if (!end->exit_code && !*cause) {
		task_status_set(status, FL__TASK_STATE__COMPLETE, at_ns);
		return;
	}
	if (end->exit_code)
		snprintf(error, sizeof(error), "task: non-zero exit (%d)%s%.400s", end->exit_code,
			 *cause ? ": " : "", cause);
	else
		snprintf(error, sizeof(error), "%.400s", cause);
	task_status_fail(status, error, at_ns);
}

Fl__TaskStatus *task_status_fill(struct task_status *status, struct task_status_room *room)
{
	fl__task_status__init(&room->status);
	fl__container_status__init(&room->container);
	fl__port_status__init(&room->ports);
	room->container.container_id = status->container_id;
	room->container.hostname = *status->hostname ? status->hostname : NULL;
	room->container.has_pid = room->container.has_exit_code = true;
	room->container.pid = status->pid;
	room->container.exit_code = status->exit_code;
	for (unsigned int i = 0; i < status->port_count; i++)
		room->list[i] = &status->ports[i];
	room->ports.ports = room->list;
	room->ports.n_ports = status->port_count;
	room->status.has_timestamp = room->status.has_state = room->status.has_healthy = true;
	room->status.timestamp = status->at_ns;
	room->status.state = status->state;
	room->status.healthy = status->healthy;
	room->status.message = (char *)status->message;
	room->status.err = *status->error ? status->error : NULL;
	room->status.container_status = &room->container;
	room->status.port_status = &room->ports;
	return &room->status;
}

Fl__TaskStatus *task_status_tell(struct task_status *status, struct task_status_room *room)
{
	Fl__TaskStatus *told = task_status_fill(status, room);

	if (status->state < FL__TASK_STATE__STARTING)
		told->container_status = NULL;
	return told;
}

void task_status_read(const Fl__TaskStatus *message, struct task_status *status)
{
	const Fl__ContainerStatus *container = message->container_status;
	const Fl__PortStatus *ports = message->port_status;

	task_status_set(status, message->state, message->timestamp);
	/* The leader makes a backend of a healthy task before it runs. */
	status->healthy |= message->state == FL__TASK_STATE__STARTING && message->healthy;
	for (size_t i = 0; message->message && i < sizeof(messages) / sizeof(messages[0]); i++) {
		if (!strcmp(messages[i].message, message->message))
			status->message = messages[i].message;
	}
	if (message->err)
		snprintf(status->error, sizeof(status->error), "%s", message->err);
	if (container) {
		snprintf(status->container_id, sizeof(status->container_id), "%s",
			 container->container_id ? container->container_id : "");
		snprintf(status->hostname, sizeof(status->hostname), "%s",
			 container->hostname ? container->hostname : "");
		status->exit_code = container->exit_code;
	}
	for (size_t i = 0; ports && i < ports->n_ports && i < TASK_PORTS_MAX; i++) {
		status->ports[i] = *ports->ports[i];
		status->ports[i].name = NULL;
		status->port_count++;
	}
}

static enum task_step next_when_over(const struct task_facts *facts)
{
	const bool unused = facts->removed || facts->desired == FL__TASK_STATE__REMOVE;

	if (facts->belongings)
		return TASK_CLEAN;
	/* A container that never ran has nothing to tell. */
	if (facts->container != TASK_NO_CONTAINER &&
	    (unused || facts->state == FL__TASK_STATE__REJECTED))
		return TASK_DELETE;
	return facts->removed ? TASK_FORGET : TASK_WAIT;
}

static enum task_step next_of_stop(const struct task_facts *facts)
{
	if (facts->published && !facts->draining)
		return TASK_DRAIN;
	if (facts->stopping || (facts->published && !facts->drained))
		return TASK_WAIT;
	return TASK_STOP;
}

static enum task_step next_of_life(const struct task_facts *facts)
{
	switch (facts->state) {
	case FL__TASK_STATE__ACCEPTED:
	case FL__TASK_STATE__PREPARING:
		if (facts->container == TASK_RUNS)
			return next_of_stop(facts);
		if (facts->container != TASK_NO_CONTAINER)
			return TASK_DISCARD;
		if (facts->fetching)
			return TASK_WAIT;
		return facts->image ? TASK_PREPARE : TASK_FETCH;
	case FL__TASK_STATE__READY:
		if (facts->desired < FL__TASK_STATE__RUNNING)
			return TASK_WAIT;
		if (facts->again)
			return facts->belongings ? TASK_CLEAN : TASK_RENEW;
		return TASK_START;
	case FL__TASK_STATE__STARTING:
	case FL__TASK_STATE__RUNNING:
		if (facts->unhealthy)
			return next_of_stop(facts);
		return facts->container == TASK_CREATED ? TASK_START : TASK_WAIT;
	default:
		return TASK_ACCEPT;
	}
}

enum task_step task_next(const struct task_facts *facts)
{
	/* A job's tasks are wanted until they complete. */
	const bool wanted = !facts->removed && facts->desired <= FL__TASK_STATE__COMPLETE;

	const bool lives = facts->container == TASK_STARTING || facts->container == TASK_RUNS;
	const bool over = facts->state > FL__TASK_STATE__RUNNING;

	if (facts->busy)
		return TASK_WAIT;
	if (lives && (!wanted || over))
		return next_of_stop(facts);
	if (over)
		return next_when_over(facts);
	if (facts->container == TASK_STARTING)
		return TASK_WAIT;
	return wanted ? next_of_life(facts) : TASK_END;
}

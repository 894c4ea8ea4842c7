/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/tasks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/array.h"

struct mesh_local *mesh_tasks_find(const struct mesh_tasks *tasks, const char *task_id)
{
	for (size_t i = 0; i < tasks->count; i++)
		if (strcmp(tasks->items[i].task_id, task_id) == 0)
			return &tasks->items[i];
	return NULL;
}

struct mesh_local *mesh_tasks_put(struct mesh_tasks *tasks, const char *task_id)
{
	struct mesh_local *found = mesh_tasks_find(tasks, task_id);
	char *copy;

	if (found)
		return found;
	copy = ARRAY_ROOM(tasks->items, tasks->count) ? strdup(task_id) : NULL;
	if (!copy)
		return NULL;
	tasks->items[tasks->count] = (struct mesh_local){.task_id = copy};
	return &tasks->items[tasks->count++];
}

/* A container that is started again has new interfaces, which the data plane has yet to see. */
static void begin_run(struct mesh_local *task)
{
	if (task->ended) {
		task->way = MESH_WAY_NONE;
		task->has_names = false;
		task->ipv6 = (struct mesh_local6){0};
		task->run++;
	}
	task->drains = false;
	task->ended = 0;
}

int mesh_tasks_set(struct mesh_tasks *tasks, const char *task_id, const char *interface,
		   const struct network_link *link)
{
	struct mesh_local *task;

	if (strlen(interface) >= sizeof(task->interface))
		return -EINVAL;
	task = mesh_tasks_put(tasks, task_id);
	if (!task)
		return -ENOMEM;
	strcpy(task->interface, interface);
	task->address = link->address;
	task->gateway = link->gateway;
	task->translated = link->node_address.s_addr != 0;
	memcpy(task->mac, link->mac, sizeof(task->mac));
	begin_run(task);
	return 0;
}

int mesh_tasks_publish(struct mesh_tasks *tasks, const char *task_id, const struct dp_port *ports,
		       size_t count)
{
	struct mesh_local *task = mesh_tasks_find(tasks, task_id);
	struct dp_port *copy = calloc(count + 1, sizeof(*copy));

	if (!task || !copy) {
		free(copy);
		return task ? -ENOMEM : -ENOENT;
	}
	memcpy(copy, ports, count * sizeof(*copy));
	free(task->ports);
	task->ports = copy;
	task->port_count = count;
	return 0;
}

static void release(struct mesh_local *task)
{
	free(task->task_id);
	free(task->ports);
	free(task->links);
	free(task->subnets);
}

static void join_subnets(struct mesh_local *task, const struct network_link *link)
{
	for (unsigned int i = 0; i < link->subnet_count; i++)
		task->subnets[task->subnet_count++] = (struct dp_subnet){.vni = link->vni,
									 .first = link->subnets[i].address,
									 .prefix = link->subnets[i].prefix};
}

int mesh_tasks_join(struct mesh_local *task, const struct network_plan *plan)
{
	size_t subnets = 0;

	begin_run(task);
	if (task->links) /* it has the same in each run */
		return 0;
	for (unsigned int i = 0; i < plan->link_count; i++)
		subnets += plan->links[i].subnet_count;
	task->links = calloc(plan->link_count + 1, sizeof(*task->links));
	task->subnets = calloc(subnets + 1, sizeof(*task->subnets));
	if (!task->links || !task->subnets) {
		free(task->links);
		free(task->subnets);
		task->links = NULL;
		task->subnets = NULL;
		return -ENOMEM;
	}
	for (unsigned int i = 0; i < plan->link_count; i++) {
		const struct network_link *link = &plan->links[i];
		struct mesh_link *out = &task->links[task->link_count];

		if (!link->vni)
			continue;
		out->vni = link->vni;
		out->gateway = link->gateway;
		out->encrypted = link->encrypted;
		out->prefix6 = link->prefix6;
		out->address = link->address;
		memcpy(out->mac, link->mac, sizeof(out->mac));
		memcpy(out->network, link->name, sizeof(out->network));
		network_interface(plan->task_id, i, out->interface);
		join_subnets(task, link);
		task->link_count++;
	}
	return 0;
}

bool mesh_tasks_forget(struct mesh_tasks *tasks, uint64_t before)
{
	const size_t count = tasks->count;

	for (size_t i = count; i-- > 0;)
		if (tasks->items[i].ended && tasks->items[i].ended < before) {
			release(&tasks->items[i]);
			tasks->items[i] = tasks->items[--tasks->count];
		}
	return tasks->count < count;
}

void mesh_tasks_clear(struct mesh_tasks *tasks)
{
	for (size_t i = 0; i < tasks->count; i++)
		release(&tasks->items[i]);
	free(tasks->items);
	*tasks = (struct mesh_tasks){0};
}

struct mesh_local *mesh_tasks_copy(const struct mesh_tasks *tasks)
{
	struct mesh_local *copy = calloc(tasks->count + 1, sizeof(*copy));

	if (copy && tasks->count)
		memcpy(copy, tasks->items, tasks->count * sizeof(*copy));
	return copy;
}

static void lead(struct mesh_local *copy, size_t count, const Fl__MeshBackend *backend)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(copy[i].task_id, backend->task_id) == 0)
			copy[i].way = MESH_WAY_LED;
}

static bool any_lacks_names(const struct mesh_tasks *tasks)
{
	for (size_t i = 0; i < tasks->count; i++) {
		const struct mesh_local *task = &tasks->items[i];

		if (task->link_count && !task->ended && !task->has_names)
			return true;
	}
	return false;
}

/* A mesh that lists a task also has its service, and all that are older. */
static void plan_names(const struct mesh_tasks *copy, const struct mesh_state *state, const char *node_id)
{
	if (state->more || !any_lacks_names(copy))
		return;
	for (size_t s = 0; s < state->overlay.count; s++) {
		const Fl__OverlayService *service = mesh_state_overlay(state, s);

		for (size_t i = 0; i < service->n_tasks; i++) {
			struct mesh_local *task;

			if (strcmp(service->tasks[i]->node_id, node_id) != 0)
				continue;
			task = mesh_tasks_find(copy, service->tasks[i]->id);
			if (task)
				task->has_names = true;
		}
	}
}

void mesh_tasks_plan_ways(struct mesh_local *copy, size_t count, const struct mesh_state *state,
			  const char *node_id)
{
	bool all_led = true;

	plan_names(&(struct mesh_tasks){copy, count}, state, node_id);
	for (size_t i = 0; i < count; i++) {
		if (copy[i].way == MESH_WAY_NONE)
			copy[i].way = MESH_WAY_HERE;
		all_led &= copy[i].way == MESH_WAY_LED || copy[i].ended;
	}
	/* A large mesh is looked through only while somebody waits for it. */
	for (size_t s = 0; !all_led && s < state->services.count; s++) {
		const Fl__MeshService *service = mesh_state_service(state, s);

		for (size_t i = 0; i < service->n_backends; i++)
			if (service->backends[i]->state == FL__MESH_BACKEND__STATE__ACTIVE &&
			    strcmp(service->backends[i]->node_id, node_id) == 0)
				lead(copy, count, service->backends[i]);
	}
}

void mesh_tasks_take_ways(struct mesh_tasks *tasks, const struct mesh_local *copy, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct mesh_local *task = mesh_tasks_find(tasks, copy[i].task_id);

		if (!task || task->run != copy[i].run)
			continue;
		task->way = copy[i].way;
		task->has_names = copy[i].has_names;
		task->ipv6 = copy[i].ipv6;
	}
}

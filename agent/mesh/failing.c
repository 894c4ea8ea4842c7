/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/failing.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "agent/mesh/inside.h"
#include "control/base/cleanup.h"
#include "control/base/nanoseconds.h"
#include "dataplane/outliers/outliers.h"

struct mesh_failing {
	uv_poll_t poll;
	const struct mesh_apply_options *options;
	struct outliers *outliers;
};

/* What the mesh says of one of this node's tasks. A canary's task has its main service's options, if that has eject. */
struct membership {
	const char *service;
	const Fl__MeshService *published;
	struct balancing options;
	bool ejected;
};

static void join(struct membership *m, const char *service, const struct balancing *options, const Fl__MeshService *published)
{
	if (m->service && (m->options.eject_after || !options->eject_after))
		return;
	m->service = service;
	m->options = *options;
	m->published = published ? published : m->published;
}

static struct membership *membership_of(struct membership *all, const struct mesh_self *self, const char *node_id,
					const char *task_id)
{
	if (!node_id || !task_id || strcmp(node_id, self->node_id) != 0)
		return NULL;
	for (size_t i = 0; i < self->task_count; i++)
		if (!self->tasks[i].ended && !strcmp(self->tasks[i].task_id, task_id))
			return &all[i];
	return NULL;
}

static void join_published(struct membership *all, const struct mesh_self *self, const Fl__MeshService *service)
{
	for (size_t i = 0; i < service->n_backends; i++) {
		const Fl__MeshBackend *backend = service->backends[i];
		struct membership *m = membership_of(all, self, backend->node_id, backend->task_id);
		struct balancing options;

		if (!m)
			continue;
		options = balancing_parse_line(service->balancing);
		join(m, service->name, &options, service);
		m->ejected |= backend->ejected != 0;
	}
}

static struct balancing overlay_options(const struct mesh_state *state, const Fl__OverlayService *service)
{
	const struct balancing own = balancing_parse_line(service->balancing);

	for (size_t i = 0; *own.canary_of && !own.eject_after && i < state->overlay.count; i++) {
		const Fl__OverlayService *other = mesh_state_overlay(state, i);

		if (other->name && !strcmp(other->name, own.canary_of))
			return balancing_parse_line(other->balancing);
	}
	return own;
}

static void join_overlay(struct membership *all, const struct mesh_state *state, const struct mesh_self *self,
			 const Fl__OverlayService *service)
{
	struct balancing options;

	if (!service->name || !service->balancing)
		return;
	options = overlay_options(state, service);
	for (size_t i = 0; options.eject_after && i < service->n_tasks; i++) {
		struct membership *m = membership_of(all, self, service->tasks[i]->node_id, service->tasks[i]->id);

		if (!m)
			continue;
		join(m, service->name, &options, NULL);
		m->ejected |= service->tasks[i]->ejected != 0;
	}
}

static void add_task(struct outliers *outliers, const struct mesh_local *task, const struct membership *m)
{
	const size_t room = m->published && task->address.s_addr ? m->published->n_ports : 0;
	AUTO_FREE uint16_t *ports = calloc(room + 1, sizeof(*ports));
	struct outlier_target target = {
	    .service = m->service,
	    .task_id = task->task_id,
	    .address = ip_address_of4(room || !task->link_count ? task->address : task->links[0].address),
	    .ports = ports,
	    .policy = outlier_policy_of(&m->options),
	    .is_counted_inside = m->options.eject_after && task->link_count,
	    .has_ipv6 = task->ipv6.given,
	    .serves = !task->drains,
	    .ejected = m->ejected,
	};

	for (size_t i = 0; ports && i < room; i++)
		if (m->published->ports[i]->protocol == FL__PORT_CONFIG__PROTOCOL__TCP)
			ports[target.port_count++] = (uint16_t)m->published->ports[i]->target;
	if (ports && (target.port_count || target.is_counted_inside))
		(void)outliers_add(outliers, &target);
}

/* A sum that any change of the failing tasks is all but sure to change. */
static uint64_t digest(const struct outliers *outliers)
{
	const struct outlier_row *row;
	uint64_t sum = 0;

	for (size_t i = 0; (row = outliers_row(outliers, i)); i++)
		sum += row->cause ? 2 * (uint64_t)row->since_ms + row->ejected : 0;
	return sum;
}

static void tell(const struct mesh_failing *failing)
{
	if (failing->options->keys)
		failing->options->keys(failing->options->context);
}

void mesh_failing_follow(struct mesh_failing *failing, const struct mesh_state *state, const struct mesh_self *self)
{
	AUTO_FREE struct membership *all = failing ? calloc(self->task_count + 1, sizeof(*all)) : NULL;
	const uint64_t before = all ? digest(failing->outliers) : 0;

	if (!all)
		return;
	for (size_t i = 0; self->node_id && self->task_count && i < state->services.count; i++)
		join_published(all, self, mesh_state_service(state, i));
	for (size_t i = 0; self->node_id && self->task_count && i < state->overlay.count; i++)
		join_overlay(all, state, self, mesh_state_overlay(state, i));
	for (size_t i = 0; i < self->task_count; i++)
		if (all[i].service)
			add_task(failing->outliers, &self->tasks[i], &all[i]);
	if (!outliers_commit(failing->outliers) && digest(failing->outliers) != before)
		tell(failing);
}

Fl__FailingTask **mesh_failing_tasks(const struct mesh_failing *failing, size_t *count)
{
	const struct outlier_row *row;
	Fl__FailingTask **list, *task;
	size_t room = 0;

	*count = 0;
	for (size_t i = 0; failing && (row = outliers_row(failing->outliers, i)); i++)
		room += row->cause != OUTLIER_ACCEPTS;
	list = room ? calloc(room, sizeof(Fl__FailingTask *) + sizeof(*task)) : NULL;
	if (!list)
		return NULL;
	for (size_t i = 0; (row = outliers_row(failing->outliers, i)); i++) {
		if (!row->cause)
			continue;
		task = (Fl__FailingTask *)(void *)(list + room) + *count;
		list[(*count)++] = task;
		fl__failing_task__init(task);
		task->task_id = (char *)(uintptr_t)row->task_id;
		task->has_since = true;
		task->since = row->since_ms * NS_PER_MS;
		task->has_ignores = task->ignores = row->cause >= OUTLIER_IGNORES;
		task->has_eject = task->eject = row->has_option;
		task->has_ejected = task->ejected = row->ejected;
	}
	return list;
}

static void readable(uv_poll_t *poll, int status, int events)
{
	const struct mesh_failing *failing = poll->data;

	(void)status, (void)events;
	if (outliers_work(failing->outliers))
		tell(failing);
}

static void log_line(void *context, const char *line)
{
	const struct mesh_apply_options *options = ((struct mesh_failing *)context)->options;

	if (options->said)
		options->said(options->context, line);
}

static void *open_inside(void *context, const char *task_id)
{
	const char *folder = ((struct mesh_failing *)context)->options->dataplane.namespaces;
	char path[PATH_MAX];

	if (!folder)
		return NULL;
	snprintf(path, sizeof(path), "%s/%s", folder, task_id);
	return mesh_inside_open(path);
}

struct mesh_failing *mesh_failing_open(const struct mesh_apply_options *options)
{
	static const struct outliers_inside inside = {open_inside, mesh_inside_count, mesh_inside_probe, mesh_inside_close};
	struct mesh_failing *failing = calloc(1, sizeof(*failing));
	const struct outliers_options watch = {.pin_dir = options->dataplane.pin_dir,
					       .run_dir = options->run,
					       .leader_ejects = true,
					       .inside = &inside,
					       .log = log_line,
					       .context = failing};

	if (!failing)
		return NULL;
	if (outliers_open(&watch, &failing->outliers) ||
	    uv_poll_init(options->loop, &failing->poll, outliers_fd(failing->outliers))) {
		outliers_close(failing->outliers);
		free(failing);
		return NULL;
	}
	failing->options = options;
	failing->poll.data = failing;
	uv_poll_start(&failing->poll, UV_READABLE, readable);
	return failing;
}

static void closed(uv_handle_t *handle)
{
	struct mesh_failing *failing = handle->data;

	outliers_close(failing->outliers);
	free(failing);
}

void mesh_failing_close(struct mesh_failing *failing)
{
	if (failing)
		uv_close((uv_handle_t *)&failing->poll, closed);
}

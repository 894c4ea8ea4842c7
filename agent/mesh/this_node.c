/* SPDX-License-Identifier: BSD-2-Clause */
/* What this node knows of itself and of its tasks (apply.h). */
#include <errno.h>

#include "agent/mesh/apply_internal.h"

struct mesh_self mesh_apply_self(const struct mesh_apply *mesh)
{
	struct mesh_self self = mesh->self;

	self.tunnel = self.tunnel.s_addr ? self.tunnel : self.vtep;
	self.addresses6 = &mesh->addresses6;
	self.rules = &mesh->rules;
	self.tasks = mesh->tasks.items;
	self.task_count = mesh->tasks.count;
	return self;
}

int mesh_apply_set_node(struct mesh_apply *mesh, const char *node_id, struct in_addr vtep)
{
	char *copy = node_id ? strdup(node_id) : NULL;

	if (node_id && !copy)
		return -ENOMEM;
	free((void *)mesh->self.node_id);
	mesh->self.node_id = copy;
	mesh->self.vtep = vtep;
	mesh->names.stale = mesh->overlay_stale = true;
	if (!copy)
		mesh_apply_leave(mesh);
	mesh_apply_changed(mesh);
	return 0;
}

/* A failed apply may have lacked just this address, as when DHCP answers late in a boot. So its pause ends. */
static void follow_addresses(struct mesh_apply *mesh)
{
	mesh->retry = (struct retry){0};
	mesh_apply_changed(mesh);
}

int mesh_apply_set_addresses(struct mesh_apply *mesh, const struct in_addr *addresses, size_t count)
{
	struct in_addr *copy = addresses ? calloc(count + 1, sizeof(*copy)) : NULL;

	if (addresses && !copy)
		return -ENOMEM;
	if (copy)
		memcpy(copy, addresses, count * sizeof(*copy));
	free((void *)mesh->self.addresses);
	mesh->self.addresses = copy;
	mesh->self.address_count = count;
	mesh->names.stale = true;
	follow_addresses(mesh);
	return 0;
}

void mesh_apply_set_tunnel(struct mesh_apply *mesh, struct in_addr tunnel)
{
	mesh->self.tunnel = tunnel;
}

void mesh_apply_set_addresses6(struct mesh_apply *mesh, const struct in6_addr *addresses, size_t count)
{
	if (!address6_list_set(&mesh->addresses6, addresses, count * sizeof(*addresses)))
		return;
	mesh->names.stale = true;
	if (mesh->publishes_ipv6 || mesh->error.code)
		follow_addresses(mesh);
}

void mesh_apply_set_rules(struct mesh_apply *mesh, struct access_rules *rules)
{
	access_rules_free(&mesh->rules);
	mesh->rules = *rules;
	*rules = (struct access_rules){0};
	mesh_apply_changed(mesh);
}

int mesh_apply_set_task(struct mesh_apply *mesh, const char *task_id, const char *interface, const struct network_link *link)
{
	const int rc = mesh_tasks_set(&mesh->tasks, task_id, interface, link);

	if (!rc)
		mesh_apply_changed(mesh);
	return rc;
}

void mesh_apply_name_task(struct mesh_apply *mesh, const char *task_id, const char *service, const char *instance)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->tasks, task_id);

	if (!task)
		return;
	snprintf(task->service, sizeof(task->service), "%s", service);
	snprintf(task->name, sizeof(task->name), "%s%s%s", service, instance ? "." : "", instance ? instance : "");
	mesh->names.stale = true;
}

void mesh_apply_disable_ipv6(struct mesh_apply *mesh, const char *task_id)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->tasks, task_id);

	if (task)
		task->ipv6.disabled = true;
}

int mesh_apply_join(struct mesh_apply *mesh, const struct network_plan *plan)
{
	struct mesh_local *task = mesh_tasks_put(&mesh->tasks, plan->task_id);
	int rc = task ? 0 : -ENOMEM;

	if (rc || (task->links && !task->ended))
		return rc;
	rc = mesh_tasks_join(task, plan);
	mesh->names.stale = mesh->overlay_stale = true;
	mesh_apply_changed(mesh);
	return rc;
}

int mesh_apply_publish_here(struct mesh_apply *mesh, const char *task_id, const struct dp_port *ports, size_t count)
{
	const int rc = mesh_tasks_publish(&mesh->tasks, task_id, ports, count);

	mesh->names.stale = true;
	if (!rc)
		mesh_apply_changed(mesh);
	return rc;
}

enum mesh_way mesh_apply_way(const struct mesh_apply *mesh, const char *task_id)
{
	const struct mesh_local *task = mesh_tasks_find(&mesh->tasks, task_id);

	if (!mesh->options.ops || !task)
		return MESH_WAY_LED;
	return task->way == MESH_WAY_HERE && !mesh->state.takes_starting ? MESH_WAY_LED : task->way;
}

bool mesh_apply_has_names(const struct mesh_apply *mesh, const char *task_id)
{
	const struct mesh_local *task = mesh_tasks_find(&mesh->tasks, task_id);

	if (!mesh->options.ops || !task)
		return true;
	return !task->link_count || task->has_names;
}

int mesh_apply_drain_task(struct mesh_apply *mesh, const char *task_id)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->tasks, task_id);

	if (!task)
		return -ENOENT;
	task->drains = mesh->names.stale = true;
	mesh->overlay_stale |= task->link_count > 0;
	mesh_apply_changed(mesh);
	task->drain_change = mesh->changes;
	return 0;
}

void mesh_apply_remove_task(struct mesh_apply *mesh, const char *task_id)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->tasks, task_id);

	if (!task || task->ended)
		return;
	task->ended = uv_now(mesh->options.loop);
	task->ended += !task->ended;
	mesh->names.stale = true;
	mesh->overlay_stale |= task->link_count > 0;
	mesh_apply_changed(mesh);
}

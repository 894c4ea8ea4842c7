/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/ipv6.h"

#include <stdlib.h>

#include "agent/network/task_ipv6.h"
#include "control/base/cleanup.h"
#include "lbtables/rules/ring.h"

static bool is_ipv6(const struct dp_mesh *mesh, const struct dp_service *service, const struct dp_port *port)
{
	return dp_port_families(mesh, service, port) & BALANCING_IPV6;
}

bool mesh_ipv6_is_published(const struct dp_mesh *mesh)
{
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; i < s->port_count; i++)
			if (is_ipv6(mesh, s, &s->ports[i]))
				return true;
	return false;
}

/* The target ports of one task. */
struct targets {
	struct task_ipv6_ports *at;
	size_t count;
	uint64_t hash;
	bool incomplete; /* for want of memory */
};

static void add_target(struct targets *targets, const struct dp_port *port)
{
	struct task_ipv6_ports *last = targets->count ? &targets->at[targets->count - 1] : NULL;

	targets->hash += ring_name(&(uint32_t){(uint32_t)port->protocol << 16 | port->target}, sizeof(uint32_t));
	if (last && last->protocol == port->protocol && last->last + 1 == port->target)
		last->last++;
	else
		targets->at[targets->count++] = (struct task_ipv6_ports){port->protocol, port->target, port->target};
}

static void add_targets(struct targets *targets, const struct dp_mesh *mesh, const struct dp_service *service)
{
	struct task_ipv6_ports *at = reallocarray(targets->at, targets->count + service->port_count + 1, sizeof(*at));

	if (!at) {
		targets->incomplete = true;
		return;
	}
	targets->at = at;
	for (uint32_t i = 0; i < service->port_count; i++)
		if (is_ipv6(mesh, service, &service->ports[i]))
			add_target(targets, &service->ports[i]);
}

/* The index of a backend's task; count: it has none here. A plan borrows each interface name from its task. */
static size_t task_of(const struct dp_backend *backend, const struct mesh_local *tasks, size_t count)
{
	size_t i = backend->local ? 0 : count;

	while (i < count && tasks[i].interface != backend->interface)
		i++;
	return i;
}

static void give_address(struct mesh_local *task, const struct targets *targets, const char *namespaces)
{
	if (!targets->count || targets->incomplete || targets->hash == task->ipv6.ports || task->ipv6.disabled || task->ended)
		return;
	task->ipv6.given = !task_ipv6_add(namespaces, task->task_id, task->address, task->mac, targets->at, targets->count);
	task->ipv6.ports = targets->hash;
}

static void give_addresses(const struct dp_mesh *mesh, struct mesh_local *tasks, size_t count, const char *namespaces)
{
	AUTO_FREE struct targets *targets = calloc(count + 1, sizeof(*targets));

	if (!targets)
		return;
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		for (uint32_t i = 0; i < s->backend_count; i++) {
			const size_t task = task_of(&s->backends[i], tasks, count);

			if (task < count)
				add_targets(&targets[task], mesh, s);
		}
	}
	for (size_t i = 0; i < count; i++) {
		give_address(&tasks[i], &targets[i], namespaces);
		free(targets[i].at);
	}
}

/* The plan owns the backends. */
static void set_addresses(const struct dp_backend *backends, size_t backend_count, const struct mesh_local *tasks, size_t count)
{
	for (size_t i = 0; i < backend_count; i++) {
		const size_t task = task_of(&backends[i], tasks, count);

		if (task < count && tasks[task].ipv6.given)
			((struct dp_backend *)backends)[i].address6 = task_ipv6_address(tasks[task].address);
	}
}

void mesh_ipv6_address_tasks(struct dp_plan *plan, struct mesh_local *tasks, size_t count, const char *namespaces)
{
	if (!namespaces || !mesh_ipv6_is_published(&plan->dp))
		return;
	give_addresses(&plan->dp, tasks, count, namespaces);
	for (uint32_t i = 0; i < plan->dp.service_count; i++)
		set_addresses(plan->services[i].backends, plan->services[i].backend_count, tasks, count);
	set_addresses(plan->dp.tasks, plan->dp.task_count, tasks, count);
}

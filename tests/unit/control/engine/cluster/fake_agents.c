/* SPDX-License-Identifier: BSD-2-Clause */
/* Nodes whose containers run at once; those of jobs end well, and images called nosuch are none. */
#include <string.h>

#include "control/orchestrator/task.h"
#include "tests/unit/control/engine/cluster/fake_cluster.h"

static char *t(const char *text)
{
	return (char *)(uintptr_t)text;
}

static bool is_up(const struct store_view *view, const Fl__Task *task)
{
	const Fl__Node *node = store_get(view, STORE_NODE, task_node_id(task));

	return node && node->status && node->status->state == FL__NODE_STATUS__STATE__READY;
}

static bool has_no_image(const Fl__Task *task)
{
	const Fl__ContainerSpec *container = task->spec ? task->spec->container_spec : NULL;

	return container && container->image && strstr(container->image, "nosuch");
}

/* NEW: it stays as it is. */
static Fl__TaskState next_state(const Fl__Task *task)
{
	const Fl__TaskState state = task_state(task), desired = task_desired(task);

	if (state < FL__TASK_STATE__ASSIGNED || task_is_over(task))
		return FL__TASK_STATE__NEW;
	if (desired > FL__TASK_STATE__COMPLETE)
		return FL__TASK_STATE__SHUTDOWN;
	switch (state) {
	case FL__TASK_STATE__ASSIGNED:
		return FL__TASK_STATE__PREPARING;
	case FL__TASK_STATE__PREPARING:
		return has_no_image(task) ? FL__TASK_STATE__REJECTED : FL__TASK_STATE__READY;
	case FL__TASK_STATE__READY:
		return desired >= FL__TASK_STATE__RUNNING ? FL__TASK_STATE__RUNNING
							  : FL__TASK_STATE__NEW;
	case FL__TASK_STATE__RUNNING:
		return desired == FL__TASK_STATE__COMPLETE ? FL__TASK_STATE__COMPLETE
							   : FL__TASK_STATE__NEW;
	default:
		return FL__TASK_STATE__NEW;
	}
}

static void step_task(struct transaction *transaction, const Fl__Task *task, Fl__TaskState state,
		      int64_t now)
{
	Fl__ContainerStatus container = FL__CONTAINER_STATUS__INIT;
	Fl__PortStatus ports = FL__PORT_STATUS__INIT;
	Fl__TaskStatus status = *task->status;
	Fl__Task changed = *task;
	char id[65];

	snprintf(id, sizeof(id), "%.25s%.25s%.14s", task->id, task->id, task->id);
	container.container_id = id;
	container.has_pid = true;
	container.pid = 4242;
	changed.status = &status;
	status.has_state = status.has_timestamp = status.has_applied_at = true;
	status.state = state;
	status.timestamp = status.applied_at = now;
	status.message = t(state == FL__TASK_STATE__COMPLETE ? "finished" : "started");
	status.port_status = &ports;
	if (state >= FL__TASK_STATE__RUNNING && state != FL__TASK_STATE__REJECTED)
		status.container_status = &container;
	if (state == FL__TASK_STATE__REJECTED)
		status.err = t("No such image: nosuch:1");
	if (state == FL__TASK_STATE__RUNNING && !status.has_running_at) {
		status.has_running_at = true;
		status.running_at = now;
	}
	transaction_update(transaction, &changed.base);
}

/* What membership does: a node becomes what its spec says. */
static void step_node(struct transaction *transaction, const Fl__Node *node)
{
	Fl__ManagerStatus manager = FL__MANAGER_STATUS__INIT;
	Fl__Node changed = *node;
	char address[80];

	if (node->role == node->spec->role)
		return;
	/* It has to ask for it. */
	if (node->spec->role == FL__NODE_SPEC__ROLE__MANAGER &&
	    node->status->state == FL__NODE_STATUS__STATE__DOWN)
		return;
	snprintf(address, sizeof(address), "%s:2377", node->status->addr);
	manager.has_reachability = true;
	manager.reachability = FL__MANAGER_STATUS__REACHABILITY__REACHABLE;
	manager.addr = address;
	changed.has_role = true;
	changed.role = node->spec->role;
	changed.manager_status = changed.role == FL__NODE_SPEC__ROLE__MANAGER ? &manager : NULL;
	transaction_update(transaction, &changed.base);
}

struct transaction *fake_agents_run(const struct store_view *view, int64_t now)
{
	struct transaction *transaction = transaction_new(now, false);
	struct store_iterator i;
	const Fl__Task *task;
	const Fl__Node *node;

	store_iterate(view, STORE_TASK, &i);
	while ((task = store_next(&i))) {
		const Fl__TaskState state = next_state(task);

		if (state != FL__TASK_STATE__NEW && is_up(view, task))
			step_task(transaction, task, state, now);
	}
	store_iterate(view, STORE_NODE, &i);
	while ((node = store_next(&i)))
		step_node(transaction, node);
	if (transaction_count(transaction))
		return transaction;
	transaction_free(transaction);
	return NULL;
}

void fake_describe(struct fake_description *made, const char *name)
{
	static Fl__PluginDescription overlay = FL__PLUGIN_DESCRIPTION__INIT;
	static Fl__PluginDescription *plugins[] = {&overlay};

	overlay.type = t("Network");
	overlay.name = t("overlay");
	fl__node_description__init(&made->node);
	fl__platform__init(&made->platform);
	fl__resources__init(&made->resources);
	fl__engine_description__init(&made->engine);
	made->node.hostname = t(name);
	made->node.has_knows_encryption = made->node.knows_encryption = true;
	made->node.platform = &made->platform;
	made->platform.architecture = t("x86_64");
	made->platform.os = t("linux");
	made->node.resources = &made->resources;
	made->resources.has_nano_cpus = made->resources.has_memory_bytes = true;
	made->resources.nano_cpus = 2000000000;
	made->resources.memory_bytes = INT64_C(8) << 30;
	made->node.engine = &made->engine;
	made->engine.engine_version = t("20.10.24");
	made->engine.n_plugins = 1;
	made->engine.plugins = plugins;
}

int fake_node_add(struct transaction *transaction, const char *name, const char *address,
		  Fl__TLSInfo *tls_info)
{
	Fl__Node node = FL__NODE__INIT;
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	Fl__NodeStatus status = FL__NODE_STATUS__INIT;
	struct fake_description description;
	char id[ID_SIZE];

	id_generate(id_random_system, NULL, id);
	fake_describe(&description, name);
	description.node.tls_info = tls_info;
	node.id = id;
	node.spec = &spec;
	node.status = &status;
	node.description = &description.node;
	node.has_role = node.has_membership = true;
	node.membership = FL__NODE__MEMBERSHIP__ACCEPTED;
	spec.has_role = spec.has_availability = true;
	status.has_state = true;
	status.state = FL__NODE_STATUS__STATE__READY;
	status.addr = t(address);
	return transaction_create(transaction, &node.base);
}

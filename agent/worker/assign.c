/* SPDX-License-Identifier: BSD-2-Clause */
/* What the cluster wants, as it comes. */
#include <errno.h>
#include <string.h>

#include "agent/worker/internal.h"
#include "control/base/clock.h"

static int put_all(struct message_files *kept, ProtobufCMessage *const *list, size_t count,
		   char *const *removed, size_t removed_count, bool complete)
{
	int rc = 0;

	for (size_t i = 0; !rc && i < count; i++)
		rc = message_files_put(kept, list[i]);
	for (size_t i = 0; !rc && i < removed_count; i++)
		message_files_remove(kept, removed[i]);
	if (!rc && complete)
		message_files_retain(kept, list, count);
	return rc;
}

/* Earlier releases took the option, and did nothing about it. */
void worker_warn_of_network(const struct worker *worker, const Fl__Network *network)
{
	const Fl__NetworkSpec *spec = network->spec;
	const Fl__Driver *driver = spec ? spec->driver_configuration : NULL;

	for (size_t i = 0; !network->encrypted && driver && i < driver->n_options; i++) {
		const Fl__KeyValue *option = driver->options[i];

		if (option->key && !strcmp(option->key, "encrypted") &&
		    (!option->value || strcmp(option->value, "false") != 0))
			worker_say(worker,
				   "warning: network %s is not encrypted, although it was made with --opt "
				   "encrypted by an earlier release: remove it and create it again",
				   spec->name ? spec->name : network->id);
	}
}

static int take_needs(struct worker *worker, const Fl__Assignments *all)
{
	int rc = put_all(&worker->secrets, (ProtobufCMessage **)all->secrets, all->n_secrets,
			 all->removed_secrets, all->n_removed_secrets, all->complete);

	for (size_t i = 0; i < all->n_networks; i++)
		if (all->networks[i]->id &&
		    !message_files_find(&worker->networks, all->networks[i]->id))
			worker_warn_of_network(worker, all->networks[i]);
	rc = rc < 0 ? rc
		    : put_all(&worker->configs, (ProtobufCMessage **)all->configs, all->n_configs,
			      all->removed_configs, all->n_removed_configs, all->complete);
	return rc < 0
		   ? rc
		   : put_all(&worker->networks, (ProtobufCMessage **)all->networks, all->n_networks,
			     all->removed_networks, all->n_removed_networks, all->complete);
}

static int take_new(struct worker *worker, const Fl__Task *order)
{
	ProtobufCMessage *copy = message_copy(&order->base);
	struct task *task;
	int rc = copy ? task_add(worker, (Fl__Task *)copy, &task) : -ENOMEM;

	if (rc < 0)
		return rc;
	/* What this node has said before and has no trace of any more (a new disk): it is over. */
	if (order->status && order->status->state > FL__TASK_STATE__ASSIGNED) {
		task_status_read(order->status, &task->status);
		if (task->status.state <= FL__TASK_STATE__RUNNING)
			task_status_fail(&task->status, "the node has lost it", clock_wall_ns());
		else
			task->told = true;
	}
	task_push(task);
	return 0;
}

/* Reports that the leader took may be gone: its cluster was restored from a backup. Or one is still on
 * its way, and comes twice. */
static bool has_missed(const Fl__Task *order, const struct task *task)
{
	return order->status && order->status->state < task->status.state;
}

/* Of a task that is known nothing but what is wanted of it changes. */
static int take_task(struct worker *worker, const Fl__Task *order)
{
	struct task *task;

	if (!order->id || !message_files_id_valid(order->id))
		return -EINVAL;
	/* A leader of the release before names the places of the node's own containers as well. */
	if (order->spec && order->spec->network_attachment_spec && !order->spec->container_spec)
		return 0;
	task = task_find(worker, order->id);
	if (!task)
		return take_new(worker, order);
	if (has_missed(order, task)) {
		task->told = false;
		task_push(task);
	}
	if (task->desired == order->desired_state)
		return 0;
	task->desired = order->desired_state;
	task_push(task);
	return task_keep(task);
}

static void remove_task(struct task *task)
{
	task->removed = true;
	task_push(task);
}

static bool is_named(const Fl__Assignments *assignments, const char *id)
{
	for (size_t i = 0; i < assignments->n_tasks; i++) {
		if (!strcmp(assignments->tasks[i]->id, id))
			return true;
	}
	return false;
}

/* A leader of an older release does not know that this node takes no tasks. */
static int reject_task(const struct worker *worker, const Fl__Task *task)
{
	Fl__TaskStatus status = FL__TASK_STATUS__INIT;

	status.has_state = true;
	status.state = FL__TASK_STATE__REJECTED;
	status.err = (char *)"this node runs with --no-containers";
	worker->options.events.report(worker->options.events.context, task->id, &status);
	return 0;
}

int worker_assign(struct worker *worker, const Fl__Assignments *assignments)
{
	int rc = take_needs(worker, assignments);

	for (size_t i = 0; !rc && i < assignments->n_tasks; i++)
		rc = worker->options.no_containers ? reject_task(worker, assignments->tasks[i])
						   : take_task(worker, assignments->tasks[i]);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < assignments->n_removed_tasks; i++) {
		struct task *task = task_find(worker, assignments->removed_tasks[i]);

		if (task)
			remove_task(task);
	}
	for (struct task *task = worker->first; assignments->complete && task; task = task->next) {
		if (!task->order->own && !is_named(assignments, task->order->id))
			remove_task(task);
	}
	return 0;
}

void worker_find_uplink(struct worker *worker, struct in_addr address)
{
	const char *uplink = worker->options.dataplane_options.uplink;

	if (uplink != worker->uplink) {
		worker->lacks_uplink = !address.s_addr;
		return;
	}
	worker->lacks_uplink = network_uplink(address, worker->uplink) != 0;
	if (!worker->lacks_uplink)
		worker->mtu = network_mtu(uplink);
}

/* After a reboot the uplink may get its address later than the daemon starts. */
static void find_late_uplink(struct worker *worker)
{
	if (worker->in_cluster && worker->lacks_uplink) {
		worker_find_uplink(worker, worker->address);
		outside_follow_nodes(&worker->outside);
	}
}

int worker_set_addresses(struct worker *worker, const struct in_addr *addresses, size_t count)
{
	find_late_uplink(worker);
	return mesh_apply_set_addresses(worker->mesh, addresses, count);
}

void worker_set_addresses6(struct worker *worker, const struct in6_addr *addresses, size_t count)
{
	find_late_uplink(worker);
	mesh_apply_set_addresses6(worker->mesh, addresses, count);
}

int worker_set_node(struct worker *worker, const char *node_id, const char *hostname,
		    struct in_addr vtep, struct in_addr tunnel)
{
	int rc;

	if (hostname)
		snprintf(worker->hostname, sizeof(worker->hostname), "%s", hostname);
	worker->address = tunnel;
	for (struct task *task = worker->first; task; task = task->next) {
		if (task->order->own)
			continue;
		if (!node_id ||
		    (task->order->node_id && strcmp(task->order->node_id, node_id) != 0))
			remove_task(task);
	}
	if (node_id)
		worker_find_uplink(worker, tunnel);
	outside_in_cluster(&worker->outside, node_id != NULL);
	/* Whoever listens now may have missed what was said before. */
	for (struct task *task = worker->first; task; task = task->next) {
		task->told = false;
		task_push(task);
	}
	mesh_apply_set_tunnel(worker->mesh, tunnel);
	rc = mesh_apply_set_node(worker->mesh, node_id, vtep);
	worker->alone = false;
	return rc < 0 ? rc : worker_follow_alone(worker);
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* One apply: makes the plans, lends them to the thread, and takes in what came of them. */
#include <errno.h>

#include "agent/mesh/apply_internal.h"
#include "agent/mesh/ipv6.h"
#include "control/base/watchdog.h"

/* NULL: no task of this node is on an overlay network. */
static const struct dp_overlay *overlay_of(const struct mesh_apply *mesh)
{
	return mesh->overlay.dp.space_count ? &mesh->overlay.dp : NULL;
}

/* -ENOMEM: it is as it was. */
static int plan_overlay(struct mesh_apply *mesh, const struct mesh_self *self)
{
	struct overlay_plan next;
	const int rc = mesh->overlay_stale ? overlay_plan_make(&mesh->state, self, &next) : 0;

	if (rc || !mesh->overlay_stale)
		return rc;
	overlay_plan_free(&mesh->overlay);
	mesh->overlay = next;
	mesh->overlay_stale = mesh->overlay_told = false;
	return 0;
}

static void plan_free(struct mesh_apply *mesh)
{
	dp_plan_free(&mesh->plan);
	mesh_encryption_free(&mesh->encryption);
	free(mesh->planned);
	mesh->planned = NULL;
}

/* For rings or backends, for servers, for the addresses of a port, or for access rules. */
static bool is_lack_of_room(int err)
{
	return err == -ENOSPC || err == -EMFILE || err == -EMLINK || err == -E2BIG;
}

/* The first server needs other programs. */
static void plan_servers(struct mesh_apply *mesh)
{
	bool has_servers = false;

	mesh->director.plan(mesh->director.context, &mesh->plan);
	for (uint32_t i = 0; i < mesh->plan.dp.service_count; i++)
		has_servers |= mesh->plan.services[i].server_count != 0;
	if (has_servers && !mesh->options.dataplane.servers)
		mesh_thread_let_go(&mesh->thread);
	/* The managers have seen the servers fit into empty tables, but not beside those that they replace. */
	mesh->plan.dp.makes_room = has_servers && is_lack_of_room(mesh->error.code);
	mesh->options.dataplane.servers |= has_servers;
	mesh->names.stale |= mesh->options.dataplane.servers;
}

/* A node without containers makes its tables when it joins, which is before the cluster's first file. */
static void drop_blank_tables(struct mesh_apply *mesh)
{
	const struct dp_options *options = &mesh->options.dataplane;
	const struct dataplane_ops *ops = mesh->options.ops;
	struct error error;

	if (!mesh->is_blank || !options->grows)
		return;
	if (ops->carries_the_node && ops->carries_the_node(options))
		return;
	watchdog_expect(WATCHDOG_LOOP, WATCHDOG_LONG_WORK);
	mesh_thread_let_go(&mesh->thread);
	if (ops->detach(options->pin_dir, options->run_dir, &error))
		mesh_apply_say(mesh, "warning: routing mesh: %s", error.message);
}

/* They count for the tables that the driver makes from now on. */
static void take_limits(struct mesh_apply *mesh)
{
	const struct dp_options *old = &mesh->options.dataplane;

	if (old->flows != mesh->state.max_flows || old->slots != mesh->state.max_slots || old->backends != mesh->state.max_backends)
		drop_blank_tables(mesh);
	mesh->options.dataplane.flows = mesh->state.max_flows;
	mesh->options.dataplane.slots = mesh->state.max_slots;
	mesh->options.dataplane.backends = mesh->state.max_backends;
}

/* The thread has a list of tasks of its own: this one's may move. What they point to stays
 * (apply.c, forget_ended). */
int mesh_apply_begin_plan(struct mesh_apply *mesh)
{
	struct mesh_self self = mesh_apply_self(mesh);
	int rc = mesh->director.context
		     ? mesh->director.follow(mesh->director.context, &mesh->state, &self, mesh->options.dataplane.uplink)
		     : 0;

	if (rc)
		return rc == -EAGAIN ? -EINPROGRESS : rc;
	mesh->planned = mesh_tasks_copy(&mesh->tasks);
	if (!mesh->planned)
		return -ENOMEM;
	mesh->planned_count = mesh->tasks.count;
	mesh_tasks_plan_ways(mesh->planned, mesh->planned_count, &mesh->state, mesh->self.node_id);
	self.tasks = mesh->planned;
	take_limits(mesh);
	rc = mesh_plan_make(&mesh->state, &self, &mesh->plan);
	if (!rc && mesh->director.context)
		plan_servers(mesh);
	if (!rc)
		rc = mesh->plan.failed ? -ENOMEM : mesh_encryption_plan(&mesh->state, &self, &mesh->plan, &mesh->encryption);
	if (!rc)
		rc = plan_overlay(mesh, &self);
	mesh->plan.dp.overlay = overlay_of(mesh);
	if (!rc) {
		mesh->publishes_ipv6 = mesh_ipv6_is_published(&mesh->plan.dp);
		rc = mesh_thread_apply(&mesh->thread, &mesh->plan.dp);
	}
	if (rc) {
		plan_free(mesh);
		return rc;
	}
	mesh->is_blank = !mesh->state.services.count;
	mesh_state_lend(&mesh->state);
	mesh->planned_changes = mesh->changes;
	mesh->planned_version = mesh->state.version;
	mesh->stale = false;
	return 0;
}

void mesh_apply_prepare_plan(void *context)
{
	struct mesh_apply *mesh = context;

	mesh_ipv6_address_tasks(&mesh->plan, mesh->planned, mesh->planned_count, mesh->options.dataplane.namespaces);
}

static void tell_overlay(struct mesh_apply *mesh)
{
	if (mesh->options.overlay && !mesh->overlay_told)
		mesh->options.overlay(mesh->options.context, overlay_of(mesh));
	mesh->overlay_told = true;
}

/* With a plan of its own, because the thread may be reading mesh->overlay. */
void mesh_apply_hurry_names(struct mesh_apply *mesh)
{
	const struct mesh_self self = mesh_apply_self(mesh);
	struct overlay_plan plan;

	if (!mesh->overlay_stale) {
		tell_overlay(mesh);
		return;
	}
	if (!mesh->options.overlay || !self.node_id || mesh->hurried_changes == mesh->changes)
		return;
	if (overlay_plan_make(&mesh->state, &self, &plan))
		return;
	mesh->options.overlay(mesh->options.context, &plan.dp);
	overlay_plan_free(&plan);
	mesh->hurried_changes = mesh->changes;
	mesh->overlay_told = true; /* the apply under way has older names */
}

static void follow_keys(struct mesh_apply *mesh)
{
	const struct dp_encryption_status before = mesh->keys;
	bool other_problem;

	if (!mesh->thread.dp || dp_encryption_read(mesh->options.dataplane.pin_dir, &mesh->keys))
		return;
	other_problem = strcmp(before.problem, mesh->keys.problem) != 0;
	if (other_problem && *mesh->keys.problem)
		mesh_apply_say(mesh, "warning: encrypted networks: %s", mesh->keys.problem);
	if (mesh->options.keys && !mesh->closing &&
	    (other_problem || memcmp(&before.keys, &mesh->keys.keys, sizeof(before.keys)) != 0))
		mesh->options.keys(mesh->options.context);
}

void mesh_apply_follow_failing(struct mesh_apply *mesh)
{
	const struct mesh_self self = mesh_apply_self(mesh);

	mesh_failing_follow(mesh->failing, &mesh->state, &self);
}

void mesh_apply_end_plan(struct mesh_apply *mesh, const struct error *error)
{
	if (mesh->plan.dp.encryption || mesh->keys.vxlan_port)
		follow_keys(mesh);
	if (!error->code)
		mesh_tasks_take_ways(&mesh->tasks, mesh->planned, mesh->planned_count);
	tell_overlay(mesh); /* also if the data plane has failed: names are no part of it */
	plan_free(mesh);
	mesh_state_take_back(&mesh->state);
	mesh->followed = mesh->planned_changes;
	mesh_apply_follow_failing(mesh);
}

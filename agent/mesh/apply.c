/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * When the data plane follows the mesh. Changes that come in one turn of the loop are applied
 * together, after it, and those that come while that goes on after that; what failed is tried again
 * after a pause (control/base/retry.h).
 */
#include "agent/mesh/apply.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/mesh/encryption.h"
#include "agent/mesh/failing.h"
#include "agent/mesh/ipv6.h"
#include "agent/mesh/journal.h"
#include "agent/mesh/names_file.h"
#include "agent/mesh/overlay.h"
#include "agent/mesh/this_node.h"
#include "agent/mesh/thread.h"
#include "control/base/durable.h"
#include "control/base/retry.h"
#include "dataplane/addresses.h"

enum { TICK_MS = 1000 };

struct mesh_apply {
	struct mesh_apply_options options;
	struct mesh_state state;
	struct mesh_journal file;
	Fl__MeshUpdate *message; /* what mesh_apply_current gave out */

	struct mesh_this_node node;
	struct mesh_thread thread;
	struct mesh_overlay overlay;
	struct dp_plan plan; /* of the thread while it is busy, and then: */
	struct mesh_encryption encryption;
	struct mesh_local *planned; /* the tasks as they were */
	size_t planned_count;
	uint64_t planned_changes, planned_version;
	uint64_t in_force; /* as it was told, and whether it had failed */
	bool failed;
	bool publishes_ipv6; /* by the last plan */
	bool leaves; /* the data plane is to be taken off once the thread is done and addresses are handed over */

	struct error error, disk_error; /* that were said last; code 0: all is well */
	char description[1024];         /* what runs; "": nothing */
	struct retry retry;
	unsigned int uplink; /* what it looked like when that began (uplink_state) */
	bool stale;          /* the data plane is not what it should be */
	/* Of what this node was told and knows; how many of them were applied, or tried to be. */
	uint64_t changes, followed;
	struct names_file names;
	struct mesh_failing *failing; /* NULL: there is no data plane, or it is closing */
	struct dp_encryption_status keys; /* as the last apply left them */

	uv_timer_t soon, tick;
	unsigned int handles; /* timers that are open */
	bool closing;
	void (*closed)(void *context);
	void *closed_context;
};

__attribute__((format(printf, 2, 3))) static void say(const struct mesh_apply *mesh,
						      const char *format, ...)
{
	char line[600];
	va_list args;

	if (!mesh->options.said)
		return;
	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	mesh->options.said(mesh->options.context, line);
}

/* Once, however often it is tried again. */
static void say_error(struct mesh_apply *mesh, struct error *said, const struct error *error)
{
	if (said->code != error->code || strcmp(said->message, error->message) != 0)
		say(mesh, "routing mesh: %s", error->message);
	*said = *error;
}

static const char *run_folder(const struct mesh_apply *mesh)
{
	return mesh->options.run ? mesh->options.run : DP_RUN_DIR;
}

/* -- the data plane --------------------------------------------------------------------------- */

static void changed(struct mesh_apply *mesh);

/* A number that another interface, or another MTU, changes. */
static unsigned int uplink_state(const struct mesh_apply *mesh)
{
	const char *uplink = mesh->options.dataplane.uplink;

	return uplink && *uplink ? if_nametoindex(uplink) << 16 ^ network_mtu(uplink) : 0;
}

static void has_failed(struct mesh_apply *mesh, const struct error *error)
{
	say_error(mesh, &mesh->error, error);
	retry_failed(&mesh->retry, uv_now(mesh->options.loop));
	mesh->uplink = uplink_state(mesh);
	mesh->stale = true;
}

/* A data plane that is there takes what it is told at once: that costs little, and a task that is
 * to stop waits for it. */
static bool may_try(const struct mesh_apply *mesh)
{
	return !mesh->error.code || !retry_wait_ms(&mesh->retry, uv_now(mesh->options.loop)) ||
	       (mesh->thread.dp && mesh->followed != mesh->changes);
}

/* It says more than when it was opened once uplinks change. */
static void describe(struct mesh_apply *mesh, bool opened)
{
	const char *now = mesh->thread.dp ? mesh->options.ops->describe(mesh->thread.dp) : "";
	const bool differs = strncmp(mesh->description, now, sizeof(mesh->description) - 1) != 0;

	snprintf(mesh->description, sizeof(mesh->description), "%s", now);
	if (*now && (opened || differs))
		say(mesh, "routing mesh: %s", now);
}

/* By an agent before us. It may publish what is gone by now. */
static bool is_left_over(const struct mesh_apply *mesh)
{
	const char *pin_dir = mesh->options.dataplane.pin_dir;

	return access(pin_dir ? pin_dir : DP_PIN_DIR, F_OK) == 0;
}

/* As soon as there is a mesh: the first task that publishes a port is not to wait for the kernel's
 * verifier. */
static bool is_wanted(const struct mesh_apply *mesh)
{
	for (size_t i = 0; i < mesh->node.tasks.count; i++)
		if (mesh->node.tasks.items[i].port_count)
			return true;
	return mesh->state.version || is_left_over(mesh);
}

/* Whoever waits to stop a task hears that no more connections come to it, or that they will. */
static void tell_drained(struct mesh_apply *mesh)
{
	for (size_t i = 0; i < mesh->node.tasks.count; i++) {
		struct mesh_local *task = &mesh->node.tasks.items[i];

		if (!task->drain_change || task->drain_change > mesh->followed)
			continue;
		task->drain_change = 0;
		if (mesh->options.drained)
			mesh->options.drained(mesh->options.context, task->task_id);
	}
}

static void tell_in_force(struct mesh_apply *mesh, uint64_t version, bool failed)
{
	if (!mesh->options.in_force || (mesh->in_force == version && mesh->failed == failed))
		return;
	mesh->in_force = version;
	mesh->failed = failed;
	mesh->options.in_force(mesh->options.context, version, failed);
}

static void plan_free(struct mesh_apply *mesh)
{
	dp_plan_free(&mesh->plan);
	mesh_encryption_free(&mesh->encryption);
	free(mesh->planned);
	mesh->planned = NULL;
}

/* The thread has a list of tasks of its own: this one's may move. What they point to stays
 * (forget_ended). */
static int apply_plan(struct mesh_apply *mesh)
{
	struct mesh_self self = mesh_this_node_self(&mesh->node);
	int rc;

	mesh->planned = mesh_tasks_copy(&mesh->node.tasks);
	if (!mesh->planned)
		return -ENOMEM;
	mesh->planned_count = mesh->node.tasks.count;
	mesh_tasks_plan_ways(mesh->planned, mesh->planned_count, &mesh->state, mesh->node.id);
	self.tasks = mesh->planned;
	rc = mesh_plan_make(&mesh->state, &self, &mesh->plan);
	if (!rc)
		rc = mesh_encryption_plan(&mesh->state, &self, &mesh->plan, &mesh->encryption);
	if (!rc)
		rc = mesh_overlay_follow(&mesh->overlay, &mesh->state, &self);
	mesh->plan.dp.overlay = mesh_overlay_dp(&mesh->overlay);
	if (!rc) {
		mesh->publishes_ipv6 = mesh_ipv6_is_published(&mesh->plan.dp);
		rc = mesh_thread_apply(&mesh->thread, &mesh->plan.dp);
	}
	if (rc) {
		plan_free(mesh);
		return rc;
	}
	mesh_state_lend(&mesh->state);
	mesh->planned_changes = mesh->changes;
	mesh->planned_version = mesh->state.version;
	mesh->stale = false;
	return 0;
}

static void address_tasks(void *context)
{
	struct mesh_apply *mesh = context;

	mesh_ipv6_address_tasks(&mesh->plan, mesh->planned, mesh->planned_count, mesh->options.dataplane.namespaces);
}

/* A node whose NIC belongs to DPDK needs the data plane before it can reach a cluster. */
static bool must_open_empty(const struct mesh_apply *mesh)
{
	const struct dataplane_ops *ops = mesh->options.ops;

	return !mesh->thread.busy && !mesh->thread.dp && ops && ops->carries_the_node &&
	       ops->carries_the_node(&mesh->options.dataplane) && may_try(mesh);
}

static void follow(struct mesh_apply *mesh)
{
	const struct mesh_self self = mesh_this_node_self(&mesh->node);
	struct error error;
	int rc = 0;

	if (mesh->node.id)
		names_file_follow(&mesh->names, run_folder(mesh), &mesh->state, &self,
				  uv_now(mesh->options.loop));
	if (mesh->thread.busy || mesh->leaves)
		return; /* applied() or the next tick goes on */
	if (mesh->stale && mesh->node.id && may_try(mesh)) {
		if (mesh->thread.dp || (mesh->options.ops && is_wanted(mesh)))
			rc = apply_plan(mesh);
		else
			mesh->stale = false;
	}
	if (!rc && must_open_empty(mesh))
		rc = mesh_thread_apply(&mesh->thread, NULL);
	if (rc) {
		error_set(&error, rc, "cannot apply it: %s", strerror(-rc));
		has_failed(mesh, &error);
	}
	if (!mesh->thread.busy) {
		mesh->followed = mesh->changes;
		tell_drained(mesh);
		if (mesh->node.id)
			tell_in_force(mesh, mesh->state.version, mesh->stale);
	}
}

static void on_soon(uv_timer_t *timer);
static void take_off(struct mesh_apply *mesh);
static void close_timers(struct mesh_apply *mesh);

static void follow_soon(struct mesh_apply *mesh)
{
	if (!mesh->closing && !uv_is_active((const uv_handle_t *)&mesh->soon))
		uv_timer_start(&mesh->soon, on_soon, 0, 0);
}

static void tell_overlay(struct mesh_apply *mesh)
{
	if (mesh->options.overlay && !mesh->overlay.told)
		mesh->options.overlay(mesh->options.context, mesh_overlay_dp(&mesh->overlay));
	mesh->overlay.told = true;
}

static void follow_keys(struct mesh_apply *mesh)
{
	const struct dp_encryption_status before = mesh->keys;
	bool other_problem;

	if (!mesh->thread.dp || dp_encryption_read(mesh->options.dataplane.pin_dir, &mesh->keys))
		return;
	other_problem = strcmp(before.problem, mesh->keys.problem) != 0;
	if (other_problem && *mesh->keys.problem)
		say(mesh, "encrypted networks: %s", mesh->keys.problem);
	if (mesh->options.keys && !mesh->closing &&
	    (other_problem || memcmp(&before.keys, &mesh->keys.keys, sizeof(before.keys)) != 0))
		mesh->options.keys(mesh->options.context);
}

static void follow_failing(struct mesh_apply *mesh)
{
	const struct mesh_self self = mesh_this_node_self(&mesh->node);

	mesh_failing_follow(mesh->failing, &mesh->state, &self);
}

static void end_plan(struct mesh_apply *mesh, const struct error *error)
{
	if (mesh->plan.dp.encryption || mesh->keys.vxlan_port)
		follow_keys(mesh);
	if (!error->code)
		mesh_tasks_take_ways(&mesh->node.tasks, mesh->planned, mesh->planned_count);
	tell_overlay(mesh); /* also if the data plane has failed: names are no part of it */
	plan_free(mesh);
	mesh_state_take_back(&mesh->state);
	mesh->followed = mesh->planned_changes;
	follow_failing(mesh);
}

static void applied(void *context, const struct error *error, bool opened)
{
	struct mesh_apply *mesh = context;
	const bool planned = mesh->thread.mesh; /* else the data plane was only opened */
	const bool changed_since = !planned || mesh->changes != mesh->planned_changes;

	if (planned)
		end_plan(mesh, error);
	describe(mesh, opened);
	if (error->code) {
		has_failed(mesh, error);
	} else {
		mesh->error = (struct error){0};
		mesh->retry = (struct retry){0};
	}
	if (mesh->leaves)
		take_off(mesh);
	if (mesh->closing) {
		close_timers(mesh);
		return;
	}
	tell_drained(mesh);
	if (mesh->options.applied)
		mesh->options.applied(mesh->options.context);
	if (planned)
		tell_in_force(mesh, mesh->planned_version, error->code != 0);
	if (changed_since)
		follow_soon(mesh);
}

static void on_soon(uv_timer_t *timer)
{
	follow(timer->data);
}

static void forget_ended(struct mesh_apply *mesh)
{
	const uint64_t now = uv_now(mesh->options.loop);

	/* While the thread is at work it reads their names. */
	if (!mesh->thread.busy && now > MESH_ENDED_MS &&
	    mesh_tasks_forget(&mesh->node.tasks, now - MESH_ENDED_MS))
		changed(mesh);
}

static void on_tick(uv_timer_t *timer)
{
	struct mesh_apply *mesh = timer->data;

	forget_ended(mesh);
	if (mesh->leaves)
		take_off(mesh);
	mesh_thread_work(&mesh->thread);
	if (!mesh->thread.busy) /* fairlead-dpdk may have started or ended */
		describe(mesh, false);
	if (mesh->error.code && mesh->uplink != uplink_state(mesh))
		mesh->retry.hurries = true;
	follow(mesh);
}

static void changed(struct mesh_apply *mesh)
{
	mesh->stale = mesh->retry.hurries = true;
	mesh->changes++;
	follow_soon(mesh);
}

static void wants(void *context)
{
	changed(context);
}

/* -- life ------------------------------------------------------------------------------------- */

static void remember(void *context, const Fl__MeshUpdate *update)
{
	struct mesh_apply *mesh = context;

	mesh_state_update(&mesh->state, update);
}

int mesh_apply_open(const struct mesh_apply_options *options, struct mesh_apply **out,
		    struct error *error)
{
	struct mesh_apply *mesh = calloc(1, sizeof(*mesh));
	int rc;

	if (!mesh)
		return error_set(error, -ENOMEM, "out of memory");
	mesh->options = *options;
	mesh->thread = (struct mesh_thread){.loop = options->loop,
					    .ops = options->ops,
					    .options = &mesh->options.dataplane,
					    .applied = applied,
					    .wants = wants,
					    .prepare = address_tasks,
					    .context = mesh};
	rc = mesh_journal_open(&mesh->file, options->state, remember, mesh);
	if (!rc && options->ops && !(mesh->failing = mesh_failing_open(&mesh->options)))
		rc = -ENOMEM;
	if (rc) {
		mesh_journal_close(&mesh->file);
		mesh_state_clear(&mesh->state);
		free(mesh);
		return error_set(error, rc, "%s/mesh: %s", options->state, strerror(-rc));
	}
	/* The first session must repeat the keys, or the other nodes would drop this one. */
	if (options->ops)
		(void)dp_encryption_read(options->dataplane.pin_dir, &mesh->keys);
	uv_timer_init(options->loop, &mesh->soon);
	uv_timer_init(options->loop, &mesh->tick);
	mesh->soon.data = mesh->tick.data = mesh;
	mesh->handles = 2;
	uv_timer_start(&mesh->tick, on_tick, TICK_MS, TICK_MS);
	*out = mesh;
	return 0;
}

static void forget_message(struct mesh_apply *mesh)
{
	free(mesh->message);
	mesh->message = NULL;
}

static void timer_closed(uv_handle_t *handle)
{
	struct mesh_apply *mesh = handle->data;
	void (*closed)(void *context) = mesh->closed;
	void *context = mesh->closed_context;

	if (--mesh->handles)
		return;
	mesh_this_node_clear(&mesh->node);
	overlay_plan_free(&mesh->overlay.plan);
	forget_message(mesh);
	mesh_state_clear(&mesh->state);
	mesh_journal_close(&mesh->file);
	free(mesh);
	if (closed)
		closed(context);
}

static void close_timers(struct mesh_apply *mesh)
{
	mesh_thread_let_go(&mesh->thread);
	uv_close((uv_handle_t *)&mesh->soon, timer_closed);
	uv_close((uv_handle_t *)&mesh->tick, timer_closed);
}

void mesh_apply_close(struct mesh_apply *mesh, void (*closed)(void *context), void *context)
{
	mesh->closing = true;
	mesh->closed = closed;
	mesh->closed_context = context;
	mesh_failing_close(mesh->failing);
	mesh->failing = NULL;
	uv_timer_stop(&mesh->soon);
	uv_timer_stop(&mesh->tick);
	if (mesh->leaves)
		take_off(mesh);
	if (!mesh->thread.busy)
		close_timers(mesh);
}

/* -- what the leader says --------------------------------------------------------------------- */

static void take_off(struct mesh_apply *mesh)
{
	const struct dp_options *options = &mesh->options.dataplane;
	struct error error = {0};

	mesh->leaves = mesh->thread.busy ||
		       (mesh->options.ops && !mesh->closing && !dp_addresses_hand_over(options->pin_dir));
	if (mesh->leaves)
		return;
	mesh_thread_let_go(&mesh->thread);
	describe(mesh, false);
	mesh->keys = (struct dp_encryption_status){0};
	mesh->error = (struct error){0};
	mesh->retry = (struct retry){0};
	if (mesh->options.ops && is_left_over(mesh) &&
	    mesh->options.ops->detach(options->pin_dir, options->run_dir, &error))
		say(mesh, "routing mesh: %s", error.message);
}

static void leave(struct mesh_apply *mesh)
{
	forget_message(mesh);
	mesh_state_clear(&mesh->state);
	mesh_journal_remove(&mesh->file);
	names_file_remove(run_folder(mesh));
	follow_failing(mesh);
	take_off(mesh);
}

int mesh_apply_set_node(struct mesh_apply *mesh, const char *node_id, struct in_addr vtep)
{
	const int rc = mesh_this_node_set_id(&mesh->node, node_id, vtep);

	if (rc)
		return rc;
	mesh->names.stale = mesh->overlay.stale = true;
	if (!node_id)
		leave(mesh);
	changed(mesh);
	return 0;
}

void mesh_apply_set_tunnel(struct mesh_apply *mesh, struct in_addr tunnel)
{
	mesh->node.tunnel = tunnel;
}

int mesh_apply_set_addresses(struct mesh_apply *mesh, const struct in_addr *addresses, size_t count)
{
	const int rc = mesh_this_node_set_addresses(&mesh->node, addresses, count);

	if (rc)
		return rc;
	mesh->names.stale = true;
	changed(mesh);
	return 0;
}

void mesh_apply_set_addresses6(struct mesh_apply *mesh, const struct in6_addr *addresses, size_t count)
{
	if (!address6_list_set(&mesh->node.addresses6, addresses, count * sizeof(*addresses)))
		return;
	mesh->names.stale = true;
	if (mesh->publishes_ipv6)
		changed(mesh);
}

uint8_t mesh_apply_families(const struct mesh_apply *mesh)
{
	return mesh->state.families ? mesh->state.families : BALANCING_IPV4;
}

bool mesh_apply_publishes_ipv6(const struct mesh_apply *mesh)
{
	return mesh->publishes_ipv6;
}

void mesh_apply_set_rules(struct mesh_apply *mesh, struct access_rules *rules)
{
	access_rules_free(&mesh->node.rules);
	mesh->node.rules = *rules;
	*rules = (struct access_rules){0};
	changed(mesh);
}

/* Before the data plane follows (journal.h). */
static void keep(struct mesh_apply *mesh, const Fl__MeshUpdate *update)
{
	int rc = mesh_journal_add(&mesh->file, update);

	if (!rc && mesh_journal_is_long(&mesh->file) && mesh_apply_current(mesh))
		rc = mesh_journal_replace(&mesh->file, mesh->message);
	if (rc) {
		struct error error;

		error_set(&error, rc, "cannot keep it on disk: %s", strerror(-rc));
		say_error(mesh, &mesh->disk_error, &error);
	} else {
		mesh->disk_error = (struct error){0};
	}
}

int mesh_apply_update(struct mesh_apply *mesh, const Fl__MeshUpdate *update)
{
	int rc;

	forget_message(mesh);
	rc = mesh_state_update(&mesh->state, update);
	if (rc == -ESTALE)
		return rc;
	if (rc)
		mesh_journal_remove(&mesh->file);
	else
		keep(mesh, update);
	mesh->names.stale = true;
	mesh->overlay.stale |= rc != 0;
	mesh_overlay_heed(&mesh->overlay, update);
	changed(mesh);
	return rc;
}

const Fl__MeshUpdate *mesh_apply_current(struct mesh_apply *mesh)
{
	if (!mesh->state.version || mesh->state.more)
		return NULL;
	if (!mesh->message)
		mesh->message = mesh_state_message(&mesh->state);
	return mesh->message;
}

uint64_t mesh_apply_version(const struct mesh_apply *mesh)
{
	return mesh->state.version;
}

bool mesh_apply_has_followed(const struct mesh_apply *mesh)
{
	return !mesh->thread.busy && mesh->followed == mesh->changes;
}

const char *mesh_apply_description(const struct mesh_apply *mesh)
{
	return mesh->description;
}

const char *mesh_apply_problem(const struct mesh_apply *mesh)
{
	return mesh->error.code ? mesh->error.message : "";
}

const struct dp_encryption_status *mesh_apply_encryption(const struct mesh_apply *mesh)
{
	return &mesh->keys;
}

Fl__FailingTask **mesh_apply_failing_tasks(const struct mesh_apply *mesh, size_t *count)
{
	return mesh_failing_tasks(mesh->failing, count);
}

bool mesh_apply_key_is_published(const struct mesh_apply *mesh)
{
	return mesh_encryption_is_published(&mesh->state, mesh->node.id, &mesh->keys.keys);
}

/* -- what this node knows --------------------------------------------------------------------- */

int mesh_apply_set_task(struct mesh_apply *mesh, const char *task_id, const char *interface,
			const struct network_link *link)
{
	const int rc = mesh_tasks_set(&mesh->node.tasks, task_id, interface, link);

	if (!rc)
		changed(mesh);
	return rc;
}

void mesh_apply_name_task(struct mesh_apply *mesh, const char *task_id, const char *service, const char *instance)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->node.tasks, task_id);

	if (!task)
		return;
	snprintf(task->service, sizeof(task->service), "%s", service);
	snprintf(task->name, sizeof(task->name), "%s%s%s", service, instance ? "." : "", instance ? instance : "");
	mesh->names.stale = true;
}

void mesh_apply_disable_ipv6(struct mesh_apply *mesh, const char *task_id)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->node.tasks, task_id);

	if (task)
		task->ipv6.disabled = true;
}

int mesh_apply_join(struct mesh_apply *mesh, const struct network_plan *plan)
{
	struct mesh_local *task = mesh_tasks_put(&mesh->node.tasks, plan->task_id);
	int rc = task ? 0 : -ENOMEM;

	if (rc || (task->links && !task->ended))
		return rc;
	rc = mesh_tasks_join(task, plan);
	mesh->names.stale = mesh->overlay.stale = true;
	changed(mesh);
	return rc;
}

/* Without families of its own, either side holds both: the cluster's setting may change. */
static bool overlaps(const Fl__MeshService *service, const struct dp_port *port)
{
	const struct balancing options = balancing_parse_line(service->balancing);

	if (port->families && !(port->families & balancing_families(&options, BALANCING_IPV4 | BALANCING_IPV6)))
		return false;
	if (port->at6_count)
		return !options.address6_count || balancing_has_address6(&options, &port->at6[0]);
	return !port->at_count || !options.address_count || balancing_has_address(&options, port->at[0].s_addr);
}

bool mesh_apply_publishes(const struct mesh_apply *mesh, const struct dp_port *port)
{
	const Fl__PortConfig__Protocol wanted = port->protocol == IPPROTO_UDP
						    ? FL__PORT_CONFIG__PROTOCOL__UDP
						    : FL__PORT_CONFIG__PROTOCOL__TCP;

	for (size_t i = 0; i < mesh->state.services.count; i++) {
		const Fl__MeshService *service = mesh_state_service(&mesh->state, i);

		for (size_t j = 0; j < service->n_ports; j++)
			if (service->ports[j]->published == port->published &&
			    service->ports[j]->protocol == wanted && overlaps(service, port))
				return true;
	}
	return false;
}

void mesh_apply_mark_ports(const struct mesh_apply *mesh, uint64_t *ports)
{
	for (size_t i = 0; i < mesh->state.services.count; i++) {
		const Fl__MeshService *service = mesh_state_service(&mesh->state, i);

		for (size_t j = 0; j < service->n_ports; j++)
			ports[(uint16_t)service->ports[j]->published / 64] |= 1ULL << service->ports[j]->published % 64;
	}
}

int mesh_apply_publish_here(struct mesh_apply *mesh, const char *task_id,
			    const struct dp_port *ports, size_t count)
{
	const int rc = mesh_tasks_publish(&mesh->node.tasks, task_id, ports, count);

	mesh->names.stale = true;
	if (!rc)
		changed(mesh);
	return rc;
}

enum mesh_way mesh_apply_way(const struct mesh_apply *mesh, const char *task_id)
{
	const struct mesh_local *task = mesh_tasks_find(&mesh->node.tasks, task_id);

	if (!mesh->options.ops || !task)
		return MESH_WAY_LED;
	return task->way == MESH_WAY_HERE && !mesh->state.takes_starting ? MESH_WAY_LED : task->way;
}

int mesh_apply_drain_task(struct mesh_apply *mesh, const char *task_id)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->node.tasks, task_id);

	if (!task)
		return -ENOENT;
	task->drains = mesh->names.stale = true;
	mesh->overlay.stale |= task->link_count > 0;
	changed(mesh);
	task->drain_change = mesh->changes;
	return 0;
}

void mesh_apply_remove_task(struct mesh_apply *mesh, const char *task_id)
{
	struct mesh_local *task = mesh_tasks_find(&mesh->node.tasks, task_id);

	if (!task || task->ended)
		return;
	task->ended = uv_now(mesh->options.loop);
	task->ended += !task->ended;
	mesh->names.stale = true;
	mesh->overlay.stale |= task->link_count > 0;
	changed(mesh);
}

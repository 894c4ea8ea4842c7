/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * When the data plane follows the mesh. Changes that come in one turn of the loop are applied
 * together, after it, and those that come while that goes on after that; what failed is tried again
 * after a pause (control/base/retry.h).
 */
#include <errno.h>
#include <unistd.h>

#include "agent/mesh/apply_internal.h"
#include "agent/mesh/node_names.h"
#include "control/base/watchdog.h"
#include "dataplane/addresses.h"

enum { TICK_MS = 1000, GROW_TICKS = 4 /* a small table can fill up within a second */ };

void mesh_apply_say(const struct mesh_apply *mesh, const char *format, ...)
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
void mesh_apply_say_error(struct mesh_apply *mesh, struct error *said, const struct error *error)
{
	if (said->code != error->code || strcmp(said->message, error->message) != 0)
		mesh_apply_say(mesh, "warning: routing mesh: %s", error->message);
	*said = *error;
}

static const char *run_folder(const struct mesh_apply *mesh)
{
	return mesh->options.run ? mesh->options.run : DP_RUN_DIR;
}

/* A number that another interface, or another MTU, changes. */
static unsigned int uplink_state(const struct mesh_apply *mesh)
{
	const char *uplink = mesh->options.dataplane.uplink;

	return uplink && *uplink ? if_nametoindex(uplink) << 16 ^ network_mtu(uplink) : 0;
}

static void has_failed(struct mesh_apply *mesh, const struct error *error)
{
	mesh_apply_say_error(mesh, &mesh->error, error);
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
		mesh_apply_say(mesh, "routing mesh: %s", now);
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
	for (size_t i = 0; i < mesh->tasks.count; i++)
		if (mesh->tasks.items[i].port_count)
			return true;
	return mesh->state.version || is_left_over(mesh);
}

/* Whoever waits to stop a task hears that no more connections come to it, or that they will. */
static void tell_drained(struct mesh_apply *mesh)
{
	for (size_t i = 0; i < mesh->tasks.count; i++) {
		struct mesh_local *task = &mesh->tasks.items[i];

		if (!task->drain_change || task->drain_change > mesh->followed)
			continue;
		task->drain_change = 0;
		if (mesh->options.drained)
			mesh->options.drained(mesh->options.context, task->task_id);
	}
}

static void tell_in_force(struct mesh_apply *mesh, uint64_t version, bool failed)
{
	if (mesh->director.context)
		mesh->director.applied(mesh->director.context);
	if (mesh->in_force == version && mesh->failed == failed)
		return;
	mesh->in_force = version;
	mesh->failed = failed;
	if (mesh->options.in_force)
		mesh->options.in_force(mesh->options.context, version, failed);
}

/* A node whose NIC belongs to DPDK needs the data plane before it can reach a cluster. */
static bool must_open_empty(const struct mesh_apply *mesh)
{
	const struct dataplane_ops *ops = mesh->options.ops;

	return !mesh->thread.busy && !mesh->thread.dp && ops && ops->carries_the_node &&
	       ops->carries_the_node(&mesh->options.dataplane) && may_try(mesh);
}

static void follow_names(struct mesh_apply *mesh)
{
	const struct mesh_self self = mesh_apply_self(mesh);

	if (mesh->self.node_id)
		names_file_follow(&mesh->names, run_folder(mesh), &mesh->state, &self, uv_now(mesh->options.loop));
}

void mesh_apply_write_names(struct mesh_apply *mesh)
{
	mesh->names.due = 0;
	follow_names(mesh);
}

void mesh_apply_set_director(struct mesh_apply *mesh, const struct mesh_director *director)
{
	mesh->director = *director;
	mesh->names.print_servers = director->print_names;
	mesh->names.context = director->context;
}

static void follow_data_plane(struct mesh_apply *mesh)
{
	struct error error;
	int rc = 0;

	if (mesh->thread.busy || mesh->leaves)
		return; /* applied() or the next tick goes on */
	if (mesh->stale && mesh->self.node_id && may_try(mesh)) {
		if (mesh->thread.dp || (mesh->options.ops && is_wanted(mesh)))
			rc = mesh_apply_begin_plan(mesh);
		else
			mesh->stale = false;
	}
	if (rc == -EINPROGRESS) /* the director says when */
		return;
	if (!rc && must_open_empty(mesh))
		rc = mesh_thread_apply(&mesh->thread, NULL);
	if (rc) {
		error_set(&error, rc, "cannot apply it: %s", strerror(-rc));
		has_failed(mesh, &error);
	}
	if (!mesh->thread.busy) {
		mesh->followed = mesh->changes;
		tell_drained(mesh);
		if (mesh->self.node_id)
			tell_in_force(mesh, mesh->state.version, mesh->stale);
	}
}

static void follow(struct mesh_apply *mesh)
{
	follow_data_plane(mesh);
	mesh_apply_save(mesh);
	follow_names(mesh);
}

static void on_soon(uv_timer_t *timer)
{
	follow(timer->data);
}

static void follow_soon(struct mesh_apply *mesh)
{
	if (!mesh->closing && !uv_is_active((const uv_handle_t *)&mesh->soon))
		uv_timer_start(&mesh->soon, on_soon, 0, 0);
}

static void take_off(struct mesh_apply *mesh)
{
	const struct dp_options *options = &mesh->options.dataplane;
	struct error error = {0};

	mesh->leaves = mesh->thread.busy || (mesh->options.ops && !mesh->closing && !dp_addresses_hand_over(options->pin_dir));
	if (mesh->leaves)
		return;
	watchdog_expect(WATCHDOG_LOOP, WATCHDOG_LONG_WORK);
	mesh_thread_let_go(&mesh->thread);
	if (mesh->director.context)
		(void)mesh->director.follow(mesh->director.context, &mesh->state, &mesh->self, options->uplink);
	describe(mesh, false);
	mesh->keys = (struct dp_encryption_status){0};
	mesh->error = (struct error){0};
	mesh->retry = (struct retry){0};
	if (mesh->options.ops && is_left_over(mesh) && mesh->options.ops->detach(options->pin_dir, options->run_dir, &error))
		mesh_apply_say(mesh, "warning: routing mesh: %s", error.message);
}

void mesh_apply_leave(struct mesh_apply *mesh)
{
	mesh_apply_forget_message(mesh);
	mesh_state_clear(&mesh->state);
	mesh_journal_remove(&mesh->file);
	names_file_remove(run_folder(mesh));
	mesh_apply_follow_failing(mesh);
	take_off(mesh);
}

static void timer_closed(uv_handle_t *handle)
{
	struct mesh_apply *mesh = handle->data;
	void (*closed)(void *context) = mesh->closed;
	void *context = mesh->closed_context;

	if (--mesh->handles)
		return;
	mesh_tasks_clear(&mesh->tasks);
	free((void *)mesh->self.node_id);
	free((void *)mesh->self.addresses);
	access_rules_free(&mesh->rules);
	overlay_plan_free(&mesh->overlay);
	mesh_apply_forget_message(mesh);
	mesh_state_clear(&mesh->state);
	mesh_journal_close(&mesh->file);
	free(mesh);
	if (closed)
		closed(context);
}

void mesh_apply_close_if_idle(struct mesh_apply *mesh)
{
	if (!mesh->closing || mesh->thread.busy || mesh->saving.busy)
		return;
	mesh_thread_let_go(&mesh->thread);
	if (mesh->director.context)
		mesh->director.close(mesh->director.context);
	uv_close((uv_handle_t *)&mesh->soon, timer_closed);
	uv_close((uv_handle_t *)&mesh->tick, timer_closed);
}

static void applied(void *context, const struct error *error, bool opened)
{
	struct mesh_apply *mesh = context;
	const bool planned = mesh->thread.mesh; /* else the data plane was only opened */
	const bool changed_since = !planned || mesh->changes != mesh->planned_changes;

	if (planned)
		mesh_apply_end_plan(mesh, error);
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
		mesh_apply_close_if_idle(mesh);
		return;
	}
	tell_drained(mesh);
	if (mesh->options.applied)
		mesh->options.applied(mesh->options.context);
	if (planned)
		tell_in_force(mesh, mesh->planned_version, error->code != 0);
	mesh_apply_save(mesh);
	if (changed_since)
		follow_soon(mesh);
}

static void forget_ended(struct mesh_apply *mesh)
{
	const uint64_t now = uv_now(mesh->options.loop);

	/* While the thread is at work it reads their names. */
	if (!mesh->thread.busy && now > MESH_ENDED_MS && mesh_tasks_forget(&mesh->tasks, now - MESH_ENDED_MS))
		mesh_apply_changed(mesh);
}

static void on_tick(uv_timer_t *timer)
{
	struct mesh_apply *mesh = timer->data;

	if (mesh->options.dataplane.grows && ++mesh->ticks % GROW_TICKS) {
		if (!mesh->thread.busy && mesh->thread.dp && mesh->options.ops->grow && mesh->options.ops->grow(mesh->thread.dp))
			mesh_apply_changed(mesh);
		return;
	}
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

void mesh_apply_changed(struct mesh_apply *mesh)
{
	mesh->stale = mesh->retry.hurries = true;
	mesh->changes++;
	follow_soon(mesh);
}

uint64_t mesh_apply_changes(const struct mesh_apply *mesh)
{
	return mesh->changes;
}

static void wants(void *context)
{
	mesh_apply_changed(context);
}

/* -- life ------------------------------------------------------------------------------------- */

static void remember(void *context, const Fl__MeshUpdate *update)
{
	struct mesh_apply *mesh = context;

	mesh_state_update(&mesh->state, update);
	mesh_node_names_follow(&mesh->state, update);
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
					    .prepare = mesh_apply_prepare_plan,
					    .context = mesh};
	rc = mesh_journal_open(&mesh->file, options->state, run_folder(mesh), remember, mesh);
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
	uv_timer_start(&mesh->tick, on_tick, TICK_MS, options->dataplane.grows ? TICK_MS / GROW_TICKS : TICK_MS);
	*out = mesh;
	return 0;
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
	if (mesh->file.is_dirty)
		mesh_apply_save(mesh);
	mesh_apply_close_if_idle(mesh);
}

bool mesh_apply_publishes_ipv6(const struct mesh_apply *mesh)
{
	return mesh->publishes_ipv6;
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
	return mesh_encryption_is_published(&mesh->state, mesh->self.node_id, &mesh->keys.keys);
}

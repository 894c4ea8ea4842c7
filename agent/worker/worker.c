/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/worker.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "agent/dns/dns.h"
#include "agent/image/store.h"
#include "agent/network/task_ipv6.h"
#include "agent/worker/internal.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "dataplane/ipsec.h"
#include "lbtables/packet/lb_tunnel6.h"

enum { LOOK_EVERY_MS = 5 };

void worker_say(const struct worker *worker, const char *format, ...)
{
	const struct worker_events *events = &worker->options.events;
	char line[1024];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	if (events->said)
		events->said(events->context, line);
}

/* -- opening ---------------------------------------------------------------------------------- */
static int make_path(char **out, const char *folder, const char *name)
{
	if (asprintf(out, "%s/%s", folder, name) >= 0)
		return 0;
	*out = NULL;
	return -ENOMEM;
}

static int make_folders(struct worker *worker)
{
	const char *state = worker->options.state, *run = worker->options.run;
	int rc = make_path(&worker->images_folder, state, "images");

	rc = rc < 0 ? rc : make_path(&worker->tasks_folder, state, "tasks");
	rc = rc < 0 ? rc : make_path(&worker->volumes_folder, state, "volumes");
	rc = rc < 0 ? rc : make_path(&worker->memory, run, "memory");
	rc = rc < 0 ? rc : make_path(&worker->files, worker->memory, "files");
	rc = rc < 0 ? rc : make_path(&worker->namespaces, run, "netns");
	rc = rc < 0 ? rc : durable_make_private(worker->namespaces);
	rc = rc < 0 ? rc : message_files_memory_folder(worker->memory);
	return rc < 0 ? rc : durable_make_private(worker->files);
}

static int open_needs(struct worker *worker)
{
	int rc = message_files_open(&worker->secrets, &fl__secret__descriptor, worker->memory,
				    "secrets");

	rc = rc < 0 ? rc
		    : message_files_open(&worker->configs, &fl__config__descriptor, worker->memory,
					 "configs");
	return rc < 0 ? rc
		      : message_files_open(&worker->networks, &fl__network__descriptor,
					   worker->memory, "networks");
}

static int open_containers(struct worker *worker, struct error *error)
{
	const struct worker_options *options = &worker->options;
	const struct runtime_options runtime = {.loop = options->loop,
						.queue = &worker->queue,
						.images = worker->images,
						.tasks = worker->tasks_folder,
						.volumes = worker->volumes_folder,
						.run_folder = options->run,
						.crun = options->crun,
						.shim = options->shim,
						.init_program = options->init_program,
						.cgroup_parent = options->cgroup_parent,
						.event = worker_event,
						.arg = worker};
	struct runtime_report report;
	const int rc = runtime_open(&runtime, &worker->runtime, &report, error);

	if (!rc) {
		worker->watcher.changed = worker_container_changed;
		runtime_watch(worker->runtime, &worker->watcher);
	}
	if (!rc && report.adopted + report.ended + report.leftovers)
		worker_say(worker, "%u containers run, %u have ended, %u were half made",
			   report.adopted, report.ended, report.leftovers);
	return rc;
}

static void part_said(void *context, const char *line)
{
	worker_say(context, "%s", line);
}

static void mesh_in_force(void *context, uint64_t version, bool failed)
{
	const struct worker_events *events = &((struct worker *)context)->options.events;

	if (events->mesh_in_force)
		events->mesh_in_force(events->context, version, failed);
}

static void mesh_applied(void *context)
{
	struct worker *worker = context;

	if (!worker->closing)
		outside_follow_data_plane(&worker->outside);
}

static void keys_changed(void *context)
{
	const struct worker_events *events = &((struct worker *)context)->options.events;

	if (events->keys_changed)
		events->keys_changed(events->context);
}

static int open_mesh(struct worker *worker, struct error *error)
{
	const struct worker_options *options = &worker->options;
	AUTO_FREE char *folder = NULL;
	struct mesh_apply_options mesh = {.loop = options->loop,
					  .run = options->run,
					  .ops = options->dataplane,
					  .dataplane = options->dataplane_options,
					  .said = part_said,
					  .drained = worker_task_drained,
					  .in_force = mesh_in_force,
					  .applied = mesh_applied,
					  .keys = keys_changed,
					  .overlay = worker_names_tell,
					  .context = worker};
	int rc = make_path(&folder, options->state, "worker");

	mesh.state = folder;
	mesh.dataplane.namespaces = worker->options.no_containers ? NULL : worker->namespaces;
	rc = rc < 0 ? rc : durable_make_private(folder);
	if (rc < 0)
		return error_set(error, rc, "%s/worker: %s", options->state, strerror(-rc));
	return mesh_apply_open(&mesh, &worker->mesh, error);
}

static int open_images(struct worker *worker, struct error *error)
{
	struct image_store_report report;
	int rc = image_store_open(worker->images_folder, &worker->images, &report, error);

	if (rc < 0)
		return rc;
	if (report.images_dropped || report.index_damaged)
		worker_say(worker, "warning: the image store was damaged: %u images are lost", report.images_dropped);
	rc = image_jobs_open(&worker->queue, worker->images, &worker->jobs);
	if (rc < 0)
		return error_set(error, rc, "images: %s", strerror(-rc));
	image_jobs_log(worker->jobs, part_said, worker);
	return 0;
}

static int open_without_containers(struct worker *worker, struct error *error)
{
	if (rmdir(worker->tasks_folder) && errno == ENOTEMPTY)
		return error_set(error, -EBUSY,
				 "--no-containers: %s holds containers, which nothing would watch; start without the flag, "
				 "drain the node, and remove them",
				 worker->tasks_folder);
	return open_mesh(worker, error);
}

static int open_all(struct worker *worker, struct error *error)
{
	int rc = make_folders(worker);

	rc = rc < 0 ? rc : open_needs(worker);
	if (rc < 0)
		return error_set(error, rc, "%s, %s: %s", worker->options.state,
				 worker->options.run, strerror(-rc));
	if (worker->options.no_containers)
		return open_without_containers(worker, error);
	rc = open_images(worker, error);
	rc = rc < 0 ? rc : open_mesh(worker, error);
	rc = rc < 0 ? rc : open_containers(worker, error);
	return rc < 0 ? rc : worker_adopt(worker, error);
}

int worker_open(const struct worker_options *options, struct worker **out, struct error *error)
{
	struct worker *worker = calloc(1, sizeof(*worker));
	struct utsname machine;
	int rc;

	if (!worker)
		return error_set(error, -ENOMEM, "out of memory");
	worker->options = *options;
	if (!options->dataplane_options.uplink)
		worker->options.dataplane_options.uplink = worker->uplink;
	worker->mtu = network_mtu(worker->options.dataplane_options.uplink);
	uname(&machine);
	snprintf(worker->hostname, sizeof(worker->hostname), "%s", machine.nodename);
	snprintf(worker->architecture, sizeof(worker->architecture), "%s", machine.machine);
	uv_timer_init(options->loop, &worker->closing_timer);
	worker->closing_timer.data = worker;
	loop_queue_open(&worker->queue, options->loop);
	log_turns_init(&worker->log_turns, &worker->queue);
	outside_open(&worker->outside, worker);
	rc = open_all(worker, error);
	if (rc < 0) {
		worker_close(worker, NULL, NULL);
		return rc;
	}
	*out = worker;
	return 0;
}

/* -- closing: what is under way comes to its end, then each part lets go ------------------------
 */
static void free_worker(uv_handle_t *handle)
{
	struct worker *worker = handle->data;

	if (worker->images)
		image_store_close(worker->images);
	dns_close(worker->dns);
	message_files_close(&worker->secrets);
	message_files_close(&worker->configs);
	message_files_close(&worker->networks);
	free(worker->images_folder);
	free(worker->tasks_folder);
	free(worker->volumes_folder);
	free(worker->orders);
	free(worker->memory);
	free(worker->files);
	free(worker->namespaces);
	if (worker->closed)
		worker->closed(worker->closed_context);
	free(worker);
}

/* Waits for the tasks' handles. */
static void close_timer(uv_timer_t *timer)
{
	const struct worker *worker = timer->data;

	if (worker->timers)
		uv_timer_start(timer, close_timer, 1, 0);
	else
		uv_close((uv_handle_t *)timer, free_worker);
}

/* libuv ends a batch of handles in reverse order, so the memory must outlive this callback. The timer fires in a later turn. */
static void batch_closed(uv_handle_t *handle)
{
	struct worker *worker = handle->data;

	uv_timer_init(worker->options.loop, &worker->closing_timer);
	worker->closing_timer.data = worker;
	uv_timer_start(&worker->closing_timer, close_timer, 0, 0);
}

static void close_queue(struct worker *worker)
{
	while (worker->first)
		task_drop(worker->first);
	loop_queue_close(&worker->queue);
	outside_close(&worker->outside);
	older_links_close(worker);
	uv_close((uv_handle_t *)&worker->closing_timer, batch_closed);
}

static void mesh_closed(void *context)
{
	close_queue(context);
}

static void runtime_closed(void *context)
{
	struct worker *worker = context;

	if (worker->mesh)
		mesh_apply_close(worker->mesh, mesh_closed, worker);
	else
		close_queue(worker);
}

static void drop_fetches(struct worker *worker)
{
	for (struct task *task = worker->first; task; task = task->next)
		task->fetch = NULL;
	while (worker->fetches) {
		struct fetch *next = worker->fetches->next;

		registry_auth_clear(&worker->fetches->auth);
		free(worker->fetches->image);
		free(worker->fetches);
		worker->fetches = next;
	}
}

static void close_when_idle(uv_timer_t *timer)
{
	struct worker *worker = timer->data;

	for (const struct task *task = worker->first; task; task = task->next) {
		if (task->busy)
			return;
	}
	if (worker->outside.busy)
		return;
	uv_timer_stop(timer);
	if (worker->runtime)
		runtime_close(worker->runtime, runtime_closed, worker);
	else
		runtime_closed(worker);
}

void worker_close(struct worker *worker, void (*closed)(void *context), void *context)
{
	outside_end(&worker->outside);
	worker->closing = true;
	worker->closed = closed;
	worker->closed_context = context;
	if (worker->jobs)
		image_jobs_close(worker->jobs);
	drop_fetches(worker);
	uv_timer_start(&worker->closing_timer, close_when_idle, 0, LOOK_EVERY_MS);
}

/* -- looking ---------------------------------------------------------------------------------- */
const Fl__MeshUpdate *worker_mesh(const struct worker *worker)
{
	return mesh_apply_current(worker->mesh);
}

int worker_set_mesh(struct worker *worker, const Fl__MeshUpdate *update)
{
	const int rc = mesh_apply_update(worker->mesh, update);

	if (update->complete || update->n_nodes || update->n_removed_nodes)
		outside_follow_nodes(&worker->outside);
	outside_follow_ports(&worker->outside);
	return rc;
}

void worker_set_rules(struct worker *worker, struct access_rules *rules)
{
	mesh_apply_set_rules(worker->mesh, rules);
}

const char *worker_data_plane(const struct worker *worker)
{
	return mesh_apply_description(worker->mesh);
}

void worker_each_problem(const struct worker *worker,
			 void (*visit)(void *context, const char *text), void *context)
{
	const char *mesh = mesh_apply_problem(worker->mesh);
	char text[sizeof(((struct error *)0)->message) + 64];
	char refusal[DP_IPSEC_TEXT_MAX], dpdk[DP_DPDK_WHY_MAX];
	const uint32_t least_mtu = TASK_IPV6_MTU_MIN + lb_outer_length(worker->address.s_addr);
	struct lb_ipsec ipsec;

	if (dp_ipsec_read(worker->options.dataplane_options.pin_dir, &ipsec) && dp_ipsec_refuses_peers(&ipsec)) {
		dp_ipsec_describe(&ipsec, refusal);
		visit(context, refusal);
	}
	if (*mesh) {
		snprintf(text, sizeof(text), "the routing mesh does not work on this node: %s",
			 mesh);
		visit(context, text);
	}
	if (*mesh_apply_encryption(worker->mesh)->problem) {
		snprintf(text, sizeof(text), "encrypted networks: %s", mesh_apply_encryption(worker->mesh)->problem);
		visit(context, text);
	}
	if (mesh_apply_publishes_ipv6(worker->mesh) && worker->mtu && worker->mtu + LB_OUTER_LEN < least_mtu) {
		snprintf(text, sizeof(text), "ports are published in IPv6, but this node's uplink has an MTU below %u: "
					     "IPv6 clients' large packets are lost; raise the MTU", least_mtu);
		visit(context, text);
	}
	if (dp_dpdk_down(worker->options.dataplane_options.run_dir, dpdk))
		visit(context, dpdk);
	if (*worker->outside.problem) {
		snprintf(text, sizeof(text), "tasks have no way out of this node: %s",
			 worker->outside.problem);
		visit(context, text);
	}
}

struct dns_counters worker_dns_counters(const struct worker *worker)
{
	return dns_counters(worker->dns);
}

struct mesh_apply *worker_mesh_apply(struct worker *worker)
{
	return worker->mesh;
}

struct runtime *worker_runtime(struct worker *worker)
{
	return worker->runtime;
}

struct image_store *worker_images(struct worker *worker)
{
	return worker->images;
}

struct image_jobs *worker_jobs(struct worker *worker)
{
	return worker->jobs;
}

const char *worker_volumes(const struct worker *worker)
{
	return worker->volumes_folder;
}

void worker_each_network(const struct worker *worker,
			 void (*visit)(void *context, const Fl__Network *network), void *context)
{
	for (size_t i = 0; i < worker->networks.count; i++)
		visit(context, (const Fl__Network *)worker->networks.items[i]);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/events.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"

enum { LABELS_MAX = 64 }; /* of an image, in an event */

int local_open(const struct local_options *options, struct local **out)
{
	struct local *local = calloc(1, sizeof(*local));
	int rc;

	if (!local)
		return -ENOMEM;
	local->options = *options;
	local->asking = malloc(sizeof(*local->asking));
	rc = local->asking ? loop_queue_open(&local->queue, options->loop) : -ENOMEM;
	if (rc < 0) {
		free(local->asking);
		free(local);
		return rc;
	}
	log_turns_init(&local->logs, &local->queue);
	atomic_init(local->asking, 1);
	uv_unref((uv_handle_t *)&local->queue.wake); /* alone it keeps no loop running */
	uv_timer_init(options->loop, &local->closing_timer);
	local->closing_timer.data = local;
	local_places_open(local);
	*out = local;
	return 0;
}

/* The queue's handle is closed in the loop's turn before this one. */
static void all_closed(uv_handle_t *handle)
{
	struct local *local = handle->data;

	if (atomic_fetch_sub(local->asking, 1) == 1)
		free(local->asking);
	if (local->closed)
		local->closed(local->closed_context);
	free(local);
}

static void queue_closed(uv_timer_t *timer)
{
	uv_close((uv_handle_t *)timer, all_closed);
}

static void close_if_idle(struct local *local)
{
	if (!local->closing || local->held)
		return;
	loop_queue_close(&local->queue);
	uv_timer_start(&local->closing_timer, queue_closed, 0, 0);
}

void local_hold(struct local *local)
{
	local->held++;
}

void local_release(struct local *local)
{
	local->held--;
	close_if_idle(local);
}

void local_close(struct local *local, void (*closed)(void *context), void *context)
{
	local->closing = true;
	local->closed = closed;
	local->closed_context = context;
	local_exec_close_all(local);
	local_places_close(local);
	close_if_idle(local);
}

static const struct api_route routes[] = {
    {"GET", "/containers/json", "container ls", local_container_list, 0},
    {"POST", "/containers/create", "container create", local_container_create, API_ROUTE_JSON},
    {"POST", "/containers/prune", "container prune", local_container_prune, 0},
    {"GET", "/containers/{id...}/json", "container inspect", local_container_inspect, 0},
    {"GET", "/containers/{id...}/logs", "container logs", local_container_logs, 0},
    {"GET", "/containers/{id...}/stats", "container stats", local_container_stats, 0},
    {"GET", "/containers/{id...}/top", "container top", local_container_top, 0},
    {"POST", "/containers/{id...}/start", "container start", local_container_start, 0},
    {"POST", "/containers/{id...}/stop", "container stop", local_container_stop, 0},
    {"POST", "/containers/{id...}/restart", "container restart", local_container_restart, 0},
    {"POST", "/containers/{id...}/kill", "container kill", local_container_kill, 0},
    {"POST", "/containers/{id...}/pause", "container pause", local_container_pause, 0},
    {"POST", "/containers/{id...}/unpause", "container unpause", local_container_unpause, 0},
    {"POST", "/containers/{id...}/rename", "container rename", local_container_rename, 0},
    {"GET", "/containers/{id...}/changes", "container diff", local_container_changes, 0},
    {"HEAD", "/containers/{id...}/archive", "container cp", local_container_stat, 0},
    {"GET", "/containers/{id...}/archive", "container cp", local_container_copy_out, 0},
    {"GET", "/containers/{id...}/export", "container export", local_container_export, 0},
    {"PUT", "/containers/{id...}/archive", "container cp", local_container_copy_in,
     API_ROUTE_UPLOAD},
    {"POST", "/containers/{id...}/attach", "container attach", local_container_attach, 0},
    {"POST", "/containers/{id...}/resize", "container resize", local_container_resize, 0},
    {"POST", "/containers/{id...}/wait", "container wait", local_container_wait, 0},
    {"DELETE", "/containers/{id...}", "container rm", local_container_remove, 0},
    {"POST", "/containers/{id...}/exec", "container exec", local_exec_create, API_ROUTE_JSON},
    {"POST", "/exec/{id}/start", "exec start", local_exec_start, 0},
    {"POST", "/exec/{id}/resize", "exec resize", local_exec_resize, 0},
    {"GET", "/exec/{id}/json", "exec inspect", local_exec_inspect, 0},

    {"GET", "/images/json", "image ls", local_image_list, 0},
    {"POST", "/images/create", "image pull", local_image_create, API_ROUTE_UPLOAD},
    {"GET", "/images/get", "image save", local_images_save, 0},
    {"POST", "/images/load", "image load", local_image_load, API_ROUTE_UPLOAD},
    {"POST", "/images/prune", "image prune", local_image_prune, 0},
    {"GET", "/images/{name...}/json", "image inspect", local_image_inspect, 0},
    {"GET", "/images/{name...}/history", "image history", local_image_history, 0},
    {"GET", "/images/{name...}/get", "image save", local_image_save, 0},
    {"POST", "/images/{name...}/tag", "image tag", local_image_tag, 0},
    {"DELETE", "/images/{name...}", "image rm", local_image_remove, 0},
    {"GET", "/distribution/{name...}/json", "manifest inspect", local_distribution, 0},

    {"GET", "/volumes", "volume ls", local_volume_list, 0},
    {"POST", "/volumes/create", "volume create", local_volume_create, API_ROUTE_JSON},
    {"POST", "/volumes/prune", "volume prune", local_volume_prune, 0},
    {"GET", "/volumes/{name...}", "volume inspect", local_volume_inspect, 0},
    {"DELETE", "/volumes/{name...}", "volume rm", local_volume_remove, 0},

    {"GET", "/info", "info", local_info, 0},
    {"GET", "/system/df", "system df", local_system_df, 0},
    {"POST", "/auth", "login", local_auth, API_ROUTE_JSON},
    {"POST", "/build/prune", "builder prune", local_build_prune, 0},
};

static void refuse(struct api_request *request, void *local)
{
	(void)local;
	api_reply_error(request, 501,
			"this node has no containers, images or volumes, because fairleadd runs with --no-containers");
}

void local_tables(struct local *local, struct api_routes tables[LOCAL_TABLES])
{
	enum { COUNT = sizeof(routes) / sizeof(routes[0]) };
	static struct api_route without_containers[COUNT];

	for (size_t i = 0; i < COUNT; i++) {
		without_containers[i] = routes[i];
		if (routes[i].handler != local_info && routes[i].handler != local_distribution && routes[i].handler != local_auth)
			without_containers[i].handler = refuse;
	}
	tables[0] = (struct api_routes){local->options.runtime ? routes : without_containers, COUNT, local};
}

struct container *local_container(struct local *local, struct api_request *request)
{
	const char *id = api_request_param(request, "id");
	struct container *container = runtime_find(local->options.runtime, id);

	if (!container)
		api_reply_not_found(request, "container", id);
	return container;
}

bool local_is_task(const struct container_view *view)
{
	return json_object_get(view->record->labels, "com.docker.swarm.task.id") != NULL;
}

void local_image_happened(const struct local *local, const char *action, const json_t *image,
			  const char *id, const char *name)
{
	json_t *labels = json_object_get(json_object_get(image, "Config"), "Labels"), *value;
	const char *attributes[2 * LABELS_MAX + 3], *own = json_text(image, "Id"), *key;
	size_t count = 0;

	own = own ? own : "";
	json_object_foreach (labels, key, value) {
		if (count == 2 * LABELS_MAX)
			break;
		attributes[count++] = key;
		attributes[count++] = json_string_value(value);
	}
	attributes[count++] = "name";
	attributes[count++] = name ? name : own;
	attributes[count] = NULL;
	if (local->options.happened)
		local->options.happened(local->options.context, "image", action, id ? id : own,
					attributes);
}

void local_volume_happened(const struct local *local, const char *action, const char *name)
{
	if (local->options.happened)
		local->options.happened(local->options.context, "volume", action, name,
					(const char *[]){"driver", "local", NULL});
}

void local_pruned(const struct local *local, const char *type, json_int_t reclaimed_bytes)
{
	char text[32];

	snprintf(text, sizeof(text), "%lld", reclaimed_bytes);
	if (local->options.happened)
		local->options.happened(local->options.context, type, "prune", "",
					(const char *[]){"reclaimed", text, NULL});
}

void local_container_happened(const struct local *local, const struct container *container,
			      const char *action, const char *const *more)
{
	if (local->options.happened)
		container_event(container, action, more, local->options.happened,
				local->options.context);
}

void local_random_id(char id[LOCAL_ID + 1])
{
	unsigned char bytes[LOCAL_ID / 2];

	RAND_bytes(bytes, sizeof(bytes));
	for (size_t i = 0; i < sizeof(bytes); i++)
		snprintf(id + 2 * i, 3, "%02x", bytes[i]);
}

json_t *local_text(const char *text)
{
	AUTO_FREE char *plain = NULL;
	json_t *json = json_string(text);

	if (json || !(plain = strdup(text)))
		return json;
	for (char *at = plain; *at; at++) {
		if ((unsigned char)*at >= 0x80)
			*at = '?';
	}
	return json_string(plain);
}

unsigned local_status(int rc)
{
	switch (rc) {
	case -EINVAL:
		return 400;
	case -ENOENT:
		return 404;
	case -EBUSY:
	case -EEXIST:
		return 409;
	default:
		return 500;
	}
}

void local_reply_error(struct api_request *request, int rc, const struct error *error)
{
	api_reply_error(request, local_status(rc), "%s",
			error && error->code ? error->message : strerror(-rc));
}

bool local_filters(struct api_request *request, const char *const *accepted,
		   struct api_filters **filters)
{
	struct error problem;
	int rc = api_request_filters(request, filters, &problem);

	if (rc < 0) {
		api_reply_problem(request, &problem);
		return false;
	}
	rc = api_filters_check(*filters, accepted, &problem);
	if (rc < 0) {
		api_filters_free(*filters);
		api_reply_problem(request, &problem);
	}
	return rc == 0;
}

static const char *label_of(const void *object, const char *key, size_t key_size)
{
	return json_string_value(json_object_getn(object, key, key_size));
}

bool local_filter_labels(const struct api_filters *filters, const char *field, const json_t *labels)
{
	return api_filters_labels(filters, field, label_of, labels);
}

/* -- the thread pool -------------------------------------------------------------------------- */
static void run(uv_work_t *work)
{
	struct local_work *job = work->data;

	job->run(job);
}

static void finish(struct local_work *job)
{
	struct api_request *request = job->request;
	struct local *local = job->local;

	if (!job->rc && job->done)
		job->done(job);
	if (job->rc < 0) {
		json_decref(job->reply);
		local_reply_error(request, job->rc, &job->error);
	} else if (job->reply) {
		api_reply_json(request, job->status ? job->status : 200, job->reply);
	} else {
		api_reply_empty(request, job->status ? job->status : 200);
	}
	json_decref(job->input);
	free(job);
	local_release(local);
}

static void ran(uv_work_t *work, int status)
{
	struct local_work *job = work->data;

	if (status < 0)
		job->rc = status;
	finish(job);
}

void local_work_start(const struct local_work *work)
{
	struct local_work *job = malloc(sizeof(*job));

	if (!job) {
		json_decref(work->input);
		api_reply_error(work->request, 500, "out of memory");
		return;
	}
	*job = *work;
	job->work.data = job;
	local_hold(job->local);
	uv_queue_work(job->local->options.loop, &job->work, run, ran);
}

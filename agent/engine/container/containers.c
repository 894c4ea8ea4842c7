/* SPDX-License-Identifier: BSD-2-Clause */
/* docker ps, inspect, stop, restart, kill, rm, container prune. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/oci/spec.h"
#include "agent/worker/standalone.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "agent/engine/container/internal.h"
#include "agent/engine/container/status.h"

enum { YEAR_S = 366 * 24 * 3600 };

/* -- docker ps -------------------------------------------------------------------------------- */
struct listing {
	struct local *local;
	const struct container_filter *filter;
	bool all;
	json_t *list;
};

static void list_one(void *arg, struct container *container)
{
	struct listing *listing = arg;
	const struct container_view view = container_view(container);

	if ((listing->all || view.state == CONTAINER_RUNNING || view.restarting) &&
	    container_filter_fits(listing->filter, &view))
		json_array_insert_new(listing->list, 0,
				      container_json_summary(listing->local, container));
}

/* The newest first; the runtime has them in the order in which they came. */
void local_container_list(struct api_request *request, void *context)
{
	const struct api_query *query = api_request_query(request);
	struct listing listing = {.local = context, .list = json_array()};
	struct container_filter *filter;
	int64_t limit = 0;

	api_query_int64(query, "limit", 0, &limit, NULL);
	filter = container_filter_new(context, request);
	if (!filter) {
		json_decref(listing.list);
		return;
	}
	listing.filter = filter;
	listing.all =
	    api_query_bool(query, "all", false) || limit > 0 || container_filter_wants_all(filter);
	runtime_each(listing.local->options.runtime, list_one, &listing);
	container_filter_free(filter);
	while (limit > 0 && json_array_size(listing.list) > (size_t)limit)
		json_array_remove(listing.list, json_array_size(listing.list) - 1);
	if (api_query_bool(query, "size", false))
		local_add_sizes(listing.local, request, listing.list);
	else
		api_reply_json(request, 200, listing.list);
}

/* Before API 1.45 the short ID is among the aliases. Compose 1 needs it with any version, because
 * it disconnects a container that lacks it. */
static bool shows_short_id(const struct api_request *request, const struct container *container)
{
	const char *compose =
	    json_text(container_view(container).record->labels, "com.docker.compose.version");

	return api_request_version(request).minor < 45 || (compose && !strncmp(compose, "1.", 2));
}

static void add_short_id(json_t *shown)
{
	json_t *networks = json_object_get(json_object_get(shown, "NetworkSettings"), "Networks");
	const char *name;
	json_t *network;

	json_object_foreach (networks, name, network)
		json_array_append_new(json_object_get(network, "Aliases"),
				      json_sprintf("%.12s", json_text(shown, "Id")));
}

void local_container_inspect(struct api_request *request, void *context)
{
	const struct container *container = local_container(context, request);
	json_t *shown;

	if (!container)
		return;
	shown = container_json_inspect(context, container);
	if (shows_short_id(request, container))
		add_short_id(shown);
	if (api_query_bool(api_request_query(request), "size", false))
		local_add_own_sizes(context, request, shown);
	else
		api_reply_json(request, 200, shown);
}

/* -- docker stop, restart, kill --------------------------------------------------------------- */
static void ended(struct local *local, struct api_request *request, struct container *container)
{
	(void)local, (void)container;
	api_reply_empty(request, 204);
}

/* The grace of ?t=: -1: as the container says. Seconds below 0 mean for ever. */
static int64_t grace_of(struct api_request *request)
{
	int64_t seconds = 0;

	if (!api_query_get(api_request_query(request), "t") ||
	    api_query_int64(api_request_query(request), "t", 0, &seconds, NULL) < 0)
		return -1;
	return (seconds < 0 || seconds > YEAR_S ? YEAR_S : seconds) * NS_PER_S;
}

/* False: it was answered. 0: none is said. */
static bool signal_of(struct api_request *request, int *number)
{
	const char *text = api_query_get(api_request_query(request), "signal");

	*number = text && *text ? spec_signal(text) : 0;
	if (*number || !text || !*text)
		return true;
	api_reply_error(request, 400, "Invalid signal: %s", text);
	return false;
}

bool local_lives(const struct container *container)
{
	const enum container_state state = container_view(container).state;

	return state == CONTAINER_STARTING || state == CONTAINER_RUNNING;
}

static void tell_signal(const struct local *local, const struct container *container, int number)
{
	char text[16];

	snprintf(text, sizeof(text), "%d", number);
	local_container_happened(local, container, "kill", (const char *[]){"signal", text, NULL});
}

/* No restart policy starts again what its user stops. Whether it was about to. */
static bool leave(const struct local *local, const struct container *container)
{
	return local->options.worker && worker_standalone_leave(local->options.worker, container);
}

static void stop(struct local *local, struct api_request *request, struct container *container,
		 void (*then)(struct local *local, struct api_request *request,
			      struct container *container))
{
	int number, rc;

	if (!signal_of(request, &number))
		return;
	if (!number)
		number = container_view(container).record->stop_signal;
	leave(local, container);
	rc = container_stop(container, number, grace_of(request));
	if (!rc)
		tell_signal(local, container, number);
	if (rc < 0)
		api_reply_error(request, 500, "Cannot stop container %s: %s",
				api_request_param(request, "id"), strerror(-rc));
	else
		local_after_end(local, request, container, then);
}

void local_container_stop(struct api_request *request, void *context)
{
	struct container *container = local_container(context, request);

	if (!container)
		return;
	if (local_lives(container))
		stop(context, request, container, ended);
	else
		api_reply_empty(request, leave(context, container) ? 204 : 304);
}

static void start_again(struct local *local, struct api_request *request,
			struct container *container)
{
	if (container)
		local_start(local, request, container);
	else /* removed meanwhile */
		api_reply_not_found(request, "container", api_request_param(request, "id"));
}

/* A service's container is followed by another, which is what its user wants. */
void local_container_restart(struct api_request *request, void *context)
{
	struct local *local = context;
	struct container *container = local_container(local, request);
	bool own;

	if (!container)
		return;
	own = local->options.worker && worker_standalone_is(local->options.worker, container);
	if (own && local_lives(container))
		worker_standalone_stay(local->options.worker, container);
	if (local_lives(container))
		stop(local, request, container, own ? start_again : ended);
	else if (own)
		local_start(local, request, container);
	else
		api_reply_error(
		    request, 409,
		    "Cannot restart container %s: its service starts another in its place",
		    api_request_param(request, "id"));
}

void local_container_kill(struct api_request *request, void *context)
{
	const char *id = api_request_param(request, "id");
	struct local *local = context;
	struct container *container = runtime_find(local->options.runtime, id);
	int number, rc;

	if (!container)
		api_reply_error(request, 404, "Cannot kill container: %s: No such container: %s",
				id, id);
	if (!container || !signal_of(request, &number))
		return;
	number = number ? number : SIGKILL;
	if (number == SIGKILL || number == container_view(container).record->stop_signal)
		leave(local, container);
	rc = container_kill(container, number);
	if (!rc)
		tell_signal(context, container, number);
	if (rc == -ESRCH)
		api_reply_error(
		    request, 409, "Cannot kill container: %s: Container %s is not running",
		    api_request_param(request, "id"), container_view(container).record->id);
	else if (rc < 0)
		api_reply_error(request, 500, "Cannot kill container: %s: %s",
				api_request_param(request, "id"), strerror(-rc));
	else if (number == SIGKILL)
		local_after_end(context, request, container, ended);
	else
		api_reply_empty(request, 204);
}

/* -- docker rm -------------------------------------------------------------------------------- */
struct removal {
	struct local *local;
	struct api_request *request;
};

static void removed(void *arg, struct container *container, int rc, const struct error *error)
{
	struct removal *removal = arg;

	(void)container;
	if (rc < 0)
		local_reply_error(removal->request, rc, error);
	else
		api_reply_empty(removal->request, 204);
	local_release(removal->local);
	free(removal);
}

static int begin_removal(struct local *local, struct api_request *request,
			 struct container *container)
{
	struct removal *removal = malloc(sizeof(*removal));
	int rc;

	if (!removal)
		return -ENOMEM;
	*removal = (struct removal){local, request};
	rc = container_delete(container, removed, removal);
	if (rc < 0)
		free(removal);
	else
		local_hold(local);
	return rc;
}

/* A task's that has yet to start is its worker's. */
static bool is_free(const struct container_view *view)
{
	return view->state == CONTAINER_EXITED ||
	       (view->state == CONTAINER_CREATED && !local_is_task(view));
}

static void remove_ended(struct local *local, struct api_request *request,
			 struct container *container)
{
	struct container_view view;
	int rc;

	if (!container) {
		api_reply_empty(request, 204);
		return;
	}
	view = container_view(container);
	rc = is_free(&view) ? begin_removal(local, request, container) : -EBUSY;
	if (rc == -EBUSY)
		api_reply_error(request, 409, "container %s is being %s",
				api_request_param(request, "id"),
				view.state == CONTAINER_DELETING ? "removed" : "prepared");
	else if (rc < 0)
		local_reply_error(request, rc, NULL);
}

void local_container_remove(struct api_request *request, void *context)
{
	struct container *container = local_container(context, request);
	struct container_view view;

	if (!container)
		return;
	view = container_view(container);
	if (!local_lives(container)) {
		leave(context, container);
		remove_ended(context, request, container);
		return;
	}
	if (!api_query_bool(api_request_query(request), "force", false)) {
		api_reply_error(request, 409,
				"You cannot remove a running container %s. Stop the container "
				"before attempting removal or force remove",
				view.record->id);
		return;
	}
	leave(context, container);
	container_kill(container, SIGKILL);
	local_after_end(context, request, container, remove_ended);
}

/* -- docker container prune ------------------------------------------------------------------- */
struct prune {
	struct local *local;
	struct api_request *request;
	struct local_prune_filter filter;
	json_t *wanted, *deleted; /* IDs */
};

static void want(void *arg, struct container *container)
{
	const struct prune *prune = arg;
	const struct container_view view = container_view(container);

	if (is_free(&view) &&
	    local_prune_fits(&prune->filter, view.record->labels, view.record->created_ns))
		json_array_append_new(prune->wanted, json_string(view.record->id));
}

static void prune_next(struct prune *prune);

static void pruned(void *arg, struct container *container, int rc, const struct error *error)
{
	struct prune *prune = arg;

	(void)container, (void)error;
	if (!rc)
		json_array_append(prune->deleted, json_array_get(prune->wanted, 0));
	json_array_remove(prune->wanted, 0);
	prune_next(prune);
}

/* One after the other: what cannot be removed, or is by somebody else, stays. */
static void prune_next(struct prune *prune)
{
	struct container *container;

	while (json_array_size(prune->wanted)) {
		container = runtime_find(prune->local->options.runtime,
					 json_string_value(json_array_get(prune->wanted, 0)));
		if (container && !container_delete(container, pruned, prune))
			return;
		json_array_remove(prune->wanted, 0);
	}
	local_pruned(prune->local, "container", 0);
	api_reply_json(
	    prune->request, 200,
	    json_pack("{s:O, s:i}", "ContainersDeleted", prune->deleted, "SpaceReclaimed", 0));
	local_prune_filter_clear(&prune->filter);
	json_decref(prune->wanted);
	json_decref(prune->deleted);
	local_release(prune->local);
	free(prune);
}

void local_container_prune(struct api_request *request, void *context)
{
	struct prune *prune = calloc(1, sizeof(*prune));

	if (!prune) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	if (!local_prune_filter_read(request, &prune->filter)) {
		free(prune);
		return;
	}
	prune->local = context;
	local_hold(prune->local);
	prune->request = request;
	prune->wanted = json_array();
	prune->deleted = json_array();
	runtime_each(prune->local->options.runtime, want, prune);
	prune_next(prune);
}

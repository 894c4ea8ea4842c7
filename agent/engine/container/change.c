/* SPDX-License-Identifier: BSD-2-Clause */
/* docker pause, unpause, rename, diff. */
#include <errno.h>
#include <string.h>

#include "agent/container/files/diff.h"
#include "control/base/cleanup.h"
#include "agent/engine/container/internal.h"

/* False: it was answered. */
static bool is_running(struct api_request *request, const struct container *container)
{
	const struct container_view view = container_view(container);

	if (view.state != CONTAINER_RUNNING)
		api_reply_error(request, 409, "Container %s is not running", view.record->id);
	return view.state == CONTAINER_RUNNING;
}

static void set_paused(struct local *local, struct api_request *request, bool paused)
{
	struct container *container = local_container(local, request);
	int rc;

	if (!container || !is_running(request, container))
		return;
	if (container_view(container).paused == paused) {
		api_reply_error(request, paused ? 409 : 500, "Container %s is %s",
				container_view(container).record->id,
				paused ? "already paused" : "not paused");
		return;
	}
	rc = container_pause(container, paused);
	if (rc < 0) {
		api_reply_error(request, 500, "Cannot %s container %s: %s",
				paused ? "pause" : "unpause", api_request_param(request, "id"),
				strerror(-rc));
		return;
	}
	local_container_happened(local, container, paused ? "pause" : "unpause", NULL);
	api_reply_empty(request, 204);
}

void local_container_pause(struct api_request *request, void *context)
{
	set_paused(context, request, true);
}

void local_container_unpause(struct api_request *request, void *context)
{
	set_paused(context, request, false);
}

/* -- docker rename ---------------------------------------------------------------------------- */
bool local_name_valid(const char *name)
{
	static const char letters[] =
	    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
	const size_t length = strlen(name);

	return length > 1 && length < LOCAL_NAME_SIZE && strspn(name, letters) == length &&
	       !strchr("_.-", *name);
}

void local_container_rename(struct api_request *request, void *context)
{
	const char *name = api_query_get(api_request_query(request), "name");
	struct container *container = local_container(context, request);
	AUTO_FREE char *old = NULL, *shown = NULL;
	struct error error;
	int rc;

	if (!container)
		return;
	name = name && *name == '/' ? name + 1 : name;
	if (!name || !*name) {
		api_reply_error(request, 400, "Neither old nor new names may be empty");
	} else if (!local_name_valid(name)) {
		api_reply_error(
		    request, 400,
		    "Error when allocating new name: Invalid container name (/%s), only "
		    "[a-zA-Z0-9][a-zA-Z0-9_.-] are allowed",
		    name);
	} else if (!strcmp(name, container_view(container).record->name)) {
		api_reply_error(request, 400,
				"Renaming a container with the same name as its current name");
	} else {
		old = strdup(container_view(container).record->name);
		rc = old ? container_rename(container, name, &error)
			 : error_set(&error, -ENOMEM, "out of memory");
		if (rc < 0) {
			api_reply_error(request, local_status(rc), "%s%s",
					rc == -EEXIST ? "Error when allocating new name: " : "",
					error.message);
			return;
		}
		local_place_rename(context, container_view(container).record->id, name);
		if (asprintf(&shown, "/%s", old) < 0)
			shown = NULL;
		local_container_happened(context, container, "rename",
					 (const char *[]){"oldName", shown ? shown : old, NULL});
		api_reply_empty(request, 204);
	}
}

/* -- docker diff ------------------------------------------------------------------------------ */
static void find_changes(struct local_work *work)
{
	AUTO_FREE char *layers = image_store_layers_folder(work->local->options.images);
	const char *upper = json_string_value(json_array_get(work->input, 0));
	const char *lower = json_string_value(json_array_get(work->input, 1));

	work->rc =
	    layers && upper && lower ? container_diff(upper, layers, lower, &work->reply) : -ENOMEM;
	if (work->rc < 0)
		error_set(&work->error, work->rc, "%s: %s", upper, strerror(-work->rc));
	else if (!json_array_size(work->reply)) /* as Go has an empty one */
		json_decref(work->reply), work->reply = json_null();
}

void local_container_changes(struct api_request *request, void *context)
{
	struct local *local = context;
	const struct container *container = local_container(local, request);
	AUTO_FREE char *lower = NULL;
	struct container_view view;

	if (!container)
		return;
	view = container_view(container);
	lower = image_store_lower(local->options.images, &view.record->image);
	local_work_start(&(struct local_work){
	    .local = local,
	    .request = request,
	    .input = json_pack("[o, s]", json_sprintf("%s/upper", view.folder), lower ? lower : ""),
	    .run = find_changes});
}

/* SPDX-License-Identifier: BSD-2-Clause */
/* docker volume: ls, create, inspect, rm, prune. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/files/volumes.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"

/* docker's label of volumes that nobody gave a name. */
#define ANONYMOUS "com.docker.volume.anonymous"

/* -- who uses it ------------------------------------------------------------------------------ */
struct usage {
	const char *name;
	json_t *ids;
};

static void look_at(void *arg, struct container *container)
{
	const struct usage *usage = arg;
	const struct container_record *record = container_view(container).record;
	const json_t *mount;
	size_t i;

	json_array_foreach (record->mounts, i, mount) {
		const char *name = json_text(mount, "Name");
		if (name && !strcmp(name, usage->name)) {
			json_array_append_new(usage->ids, json_string(record->id));
			return;
		}
	}
}

json_t *local_volume_users(const struct local *local, const char *name)
{
	struct usage usage = {name, json_array()};

	runtime_each(local->options.runtime, look_at, &usage);
	return usage.ids;
}

static bool is_used(const struct local *local, const char *name)
{
	AUTO_JSON json_t *ids = local_volume_users(local, name);

	return json_array_size(ids) > 0;
}

/* -- looking ---------------------------------------------------------------------------------- */
void local_volume_list(struct api_request *request, void *context)
{
	static const char *const accepted[] = {"dangling", "driver", "label", "name", NULL};
	const struct local *local = context;
	struct api_filters *terms;
	struct error problem;
	json_t *list;
	bool dangling;

	if (!local_filters(request, accepted, &terms))
		return;
	if (api_filters_bool(terms, "dangling", false, &dangling, &problem) < 0) {
		api_filters_free(terms);
		api_reply_problem(request, &problem);
		return;
	}
	list = volumes_list(local->options.volumes);
	for (size_t i = json_array_size(list); i--;) {
		const json_t *volume = json_array_get(list, i);
		const char *name = json_text(volume, "Name");
		if (!api_filters_match(terms, "name", name) || !api_filters_equal(terms, "driver", "local") ||
		    !local_filter_labels(terms, "label", json_object_get(volume, "Labels")) ||
		    (api_filters_count(terms, "dangling") && is_used(local, name) == dangling))
			json_array_remove(list, i);
	}
	api_filters_free(terms);
	api_reply_json(request, 200, json_pack("{s:o, s:n}", "Volumes", list, "Warnings"));
}

/* A new reference; NULL: it is not there. */
static json_t *find(const struct local *local, const char *name)
{
	AUTO_JSON json_t *list = volumes_list(local->options.volumes);
	json_t *volume;
	size_t i;

	json_array_foreach (list, i, volume) {
		if (!strcmp(json_text(volume, "Name"), name))
			return json_incref(volume);
	}
	return NULL;
}

void local_volume_inspect(struct api_request *request, void *context)
{
	const char *name = api_request_param(request, "name");
	json_t *volume = find(context, name);

	if (volume)
		api_reply_json(request, 200, volume);
	else
		api_reply_not_found(request, "volume", name);
}

/* -- docker volume create --------------------------------------------------------------------- */
static void create(struct local_work *work)
{
	const char *folder = work->local->options.volumes, *name = json_text(work->input, "Name");
	const struct volume_wish wish = {.labels = json_object_get(work->input, "Labels"),
					 .options = json_object_get(work->input, "DriverOpts")};
	char *path = NULL;

	work->rc = volume_open(folder, name, &wish, &path, &work->error);
	free(path);
	if (work->rc < 0)
		return;
	work->reply = find(work->local, name);
	if (!work->reply)
		work->rc = error_set(&work->error, -ENOENT, "get %s: no such volume", name);
}

static void created(struct local_work *work)
{
	local_volume_happened(work->local, "create", json_text(work->input, "Name"));
}

/* A nameless one is called by 64 random digits, and marked. */
static void give_name(json_t *json)
{
	const char *name = json_text(json, "Name");
	char id[LOCAL_ID + 1];

	if (name && *name)
		return;
	local_random_id(id);
	json_object_set_new(json, "Name", json_string(id));
	if (!json_is_object(json_object_get(json, "Labels")))
		json_object_set_new(json, "Labels", json_object());
	json_object_set_new(json_object_get(json, "Labels"), ANONYMOUS, json_string(""));
}

static bool is_text(const json_t *value)
{
	return !value || json_is_null(value) || json_is_string(value);
}

static bool is_map(const json_t *object)
{
	const json_t *value;
	const char *key;

	json_object_foreach ((json_t *)object, key, value) {
		if (!json_is_string(value))
			return false;
	}
	return !object || json_is_null(object) || json_is_object(object);
}

/* What is wrong with it; NULL: nothing. */
static const char *find_wrong(const json_t *json)
{
	static const char *const names[] = {"Name", "Driver", "Labels", "DriverOpts"};

	for (size_t i = 0; i < 4; i++) {
		const json_t *value = json_object_get(json, names[i]);
		if (i < 2 ? !is_text(value) : !is_map(value))
			return names[i];
	}
	return json_is_object(json) ? NULL : "volume";
}

void local_volume_create(struct api_request *request, void *context)
{
	struct error problem;
	const char *driver, *name, *wrong;
	json_t *json;
	int rc = api_request_json(request, &json, &problem);

	if (rc < 0) {
		api_reply_problem(request, &problem);
		return;
	}
	wrong = find_wrong(json);
	driver = json_text(json, "Driver");
	name = json_text(json, "Name");
	if (wrong) {
		api_reply_error(request, 400, "invalid JSON: %s is of the wrong type", wrong);
	} else if (driver && *driver && strcmp(driver, "local") != 0) {
		api_reply_error(
		    request, 404,
		    "create %s: error looking up volume plugin %s: plugin \"%s\" not found",
		    name ? name : "", driver, driver);
	} else {
		give_name(json);
		local_work_start(&(struct local_work){.local = context,
						      .request = request,
						      .input = json,
						      .run = create,
						      .done = created,
						      .status = 201});
		return;
	}
	json_decref(json);
}

/* -- docker volume rm, prune ------------------------------------------------------------------ */
static void remove_one(struct local_work *work)
{
	work->rc = volume_remove(work->local->options.volumes, work->name, &work->error);
	if (work->rc == -ENOENT && work->flag)
		work->rc = 0;
}

static void removed(struct local_work *work)
{
	local_volume_happened(work->local, "destroy", work->name);
}

static void reply_in_use(struct api_request *request, const char *name, const json_t *users)
{
	char list[8 * (CONTAINER_ID_MAX + 2)] = ""; /* some say enough */
	const json_t *id;
	size_t i, used = 0;

	json_array_foreach (users, i, id) {
		if (used + CONTAINER_ID_MAX + 3 < sizeof(list))
			used += (size_t)sprintf(list + used, "%s%s", i ? ", " : "",
						json_string_value(id));
	}
	api_reply_error(request, 409, "remove %s: volume is in use - [%s]", name, list);
}

void local_volume_remove(struct api_request *request, void *context)
{
	const char *name = api_request_param(request, "name");
	AUTO_JSON json_t *users = local_volume_users(context, name);

	if (json_array_size(users)) {
		reply_in_use(request, name, users);
		return;
	}
	local_work_start(
	    &(struct local_work){.local = context,
				 .request = request,
				 .name = name,
				 .flag = api_query_bool(api_request_query(request), "force", false),
				 .run = remove_one,
				 .done = removed,
				 .status = 204});
}

static void prune(struct local_work *work)
{
	const char *folder = work->local->options.volumes;
	json_t *deleted = json_array(), *name;
	json_int_t size = 0;
	size_t i;

	json_array_foreach (work->input, i, name) {
		AUTO_FREE char *path = NULL;
		json_int_t own;
		if (asprintf(&path, "%s/%s/_data", folder, json_string_value(name)) < 0)
			break;
		own = disk_usage(path);
		if (volume_remove(folder, json_string_value(name), NULL) < 0)
			continue;
		size += own;
		json_array_append(deleted, name);
	}
	work->reply = json_pack("{s:o, s:I}", "VolumesDeleted", deleted, "SpaceReclaimed", size);
}

static void pruned(struct local_work *work)
{
	const json_t *name;
	size_t i;

	json_array_foreach (json_object_get(work->reply, "VolumesDeleted"), i, name)
		local_volume_happened(work->local, "destroy", json_string_value(name));
	local_pruned(work->local, "volume", json_number_or(work->reply, "SpaceReclaimed", 0));
}

/* Since API 1.42 clients say that named ones stay, unless all are asked for. False: it was
 * answered. */
static bool takes_named(struct api_request *request, const struct api_filters *terms, bool *all)
{
	struct error problem;

	*all = !api_request_speaks(request, 42);
	if (*all || api_filters_bool(terms, "all", false, all, &problem) == 0)
		return true;
	api_reply_problem(request, &problem);
	return false;
}

void local_volume_prune(struct api_request *request, void *context)
{
	static const char *const accepted[] = {"all", "label", "label!", NULL};
	const struct local *local = context;
	AUTO_JSON json_t *list = NULL;
	struct api_filters *terms;
	json_t *names;
	const json_t *volume;
	bool all;
	size_t i;

	if (!local_filters(request, accepted, &terms))
		return;
	if (!takes_named(request, terms, &all)) {
		api_filters_free(terms);
		return;
	}
	list = volumes_list(local->options.volumes);
	names = json_array();
	json_array_foreach (list, i, volume) {
		const json_t *labels = json_object_get(volume, "Labels");
		if ((all || json_object_get(labels, ANONYMOUS)) &&
		    !is_used(local, json_text(volume, "Name")) &&
		    local_filter_labels(terms, "label", labels) &&
		    (!api_filters_count(terms, "label!") ||
		     !local_filter_labels(terms, "label!", labels)))
			json_array_append(names, json_object_get(volume, "Name"));
	}
	api_filters_free(terms);
	local_work_start(&(struct local_work){
	    .local = context, .request = request, .input = names, .run = prune, .done = pruned});
}

/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * docker system df. Up to API 1.51 clients add up the things that they are shown. Since then the
 * sums are made here, and who asks ?verbose= is shown the things beside their sums, or not at all.
 */
#include <string.h>

#include "agent/container/files/volumes.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"

/* -- sums ------------------------------------------------------------------------------------- */
struct sums {
	json_int_t active, all, size, reclaimable;
};

static void add(struct sums *sums, bool active, json_int_t size)
{
	sums->active += active;
	sums->all++;
	sums->size += size;
	sums->reclaimable += active ? 0 : size;
}

static void add_container(struct sums *sums, const json_t *container)
{
	const char *state = json_text(container, "State");

	add(sums, !strcmp(state, "running") || !strcmp(state, "paused"),
	    json_number_or(container, "SizeRw", 0));
}

/* What it shares with others stays when it goes. */
static void add_image(struct sums *sums, const json_t *image)
{
	add(sums, json_number_or(image, "Containers", 0) > 0,
	    json_number_or(image, "Size", 0) - json_number_or(image, "SharedSize", 0));
}

static void add_volume(struct sums *sums, const json_t *volume)
{
	const json_t *usage = json_object_get(volume, "UsageData");

	add(sums, json_number_or(usage, "RefCount", 0) > 0, json_number_or(usage, "Size", 0));
}

static const struct kind {
	const char *type;  /* in ?type= */
	const char *items; /* the list, as old clients know it */
	const char *usage;
	void (*add)(struct sums *sums, const json_t *item);
} kinds[] = {
    {"container", "Containers", "ContainerUsage", add_container},
    {"image", "Images", "ImageUsage", add_image},
    {"volume", "Volumes", "VolumeUsage", add_volume},
    {"build-cache", "BuildCache", "BuildCacheUsage", NULL}, /* nothing is built here */
};
enum { KINDS = sizeof(kinds) / sizeof(kinds[0]) };

static json_t *usage_of(const struct kind *kind, const json_t *reply)
{
	struct sums sums = {0};
	const json_t *item;
	size_t i;

	json_array_foreach (json_object_get(reply, kind->items), i, item)
		kind->add(&sums, item);
	if (kind->add == add_image) /* layers count once, however many images have them */
		sums.size = json_number_or(reply, "LayersSize", 0);
	return json_pack("{s:I, s:I, s:I, s:I}", "ActiveCount", sums.active, "TotalCount", sums.all,
			 "Reclaimable", sums.reclaimable, "TotalSize", sums.size);
}

/* -- what was asked for ----------------------------------------------------------------------- */
/* Everything, unless ?type= names some. */
static bool is_wanted(const struct api_request *request, const char *type)
{
	const struct api_query *query = api_request_query(request);
	const char *named;
	size_t i;

	if (!api_request_speaks(request, 42))
		return true;
	for (i = 0; (named = api_query_get_nth(query, "type", i)); i++)
		if (!strcmp(named, type))
			return true;
	return i == 0;
}

/* A type that there is not; NULL: none. */
static const char *find_unknown(const struct api_request *request)
{
	const char *named = NULL;

	for (size_t i = 0; api_request_speaks(request, 42) &&
			   (named = api_query_get_nth(api_request_query(request), "type", i));
	     i++) {
		unsigned int at = 0;
		while (at < KINDS && strcmp(kinds[at].type, named) != 0)
			at++;
		if (at == KINDS)
			return named;
	}
	return NULL;
}

/* On the loop: the reply as its client wants it. */
static void present(struct local_work *work)
{
	const struct api_query *query = api_request_query(work->request);
	const bool has_lists =
	    !api_request_speaks(work->request, 52) || !api_query_get(query, "verbose");
	const bool verbose = !has_lists && api_query_bool(query, "verbose", false);

	local_count_containers(work->local, json_object_get(work->reply, "Images"));
	for (unsigned int i = 0; i < KINDS; i++) {
		const struct kind *kind = &kinds[i];
		const bool wanted = is_wanted(work->request, kind->type);
		json_t *usage = wanted ? usage_of(kind, work->reply) : NULL;

		if (verbose && usage)
			json_object_set(usage, "Items", json_object_get(work->reply, kind->items));
		if (usage)
			json_object_set_new(work->reply, kind->usage, usage);
		if (!wanted || !has_lists)
			json_object_del(work->reply, kind->items);
	}
	if (!has_lists || !is_wanted(work->request, "image"))
		json_object_del(work->reply, "LayersSize");
}

/* -- measuring -------------------------------------------------------------------------------- */
static void list_one(void *arg, struct container *container)
{
	const struct local_work *work = arg;

	json_array_append_new(json_object_get(work->input, "Containers"),
			      container_json_summary(work->local, container));
}

/* In a thread. */
static void measure(struct local_work *work)
{
	json_t *volumes = json_object_get(work->input, "Volumes"), *volume;
	size_t i;

	json_object_update_new(work->input, image_store_disk_usage(work->local->options.images));
	local_fill_sizes(json_object_get(work->input, "Containers"));
	json_array_foreach (volumes, i, volume)
		json_object_set_new(json_object_get(volume, "UsageData"), "Size",
				    json_integer(disk_usage(json_text(volume, "Mountpoint"))));
	work->reply = json_incref(work->input);
}

/* With how many containers have each. */
static json_t *list_volumes(const struct local *local)
{
	json_t *volumes = volumes_list(local->options.volumes), *volume;
	size_t i;

	json_array_foreach (volumes, i, volume) {
		AUTO_JSON json_t *users = local_volume_users(local, json_text(volume, "Name"));
		json_object_set_new(volume, "UsageData",
				    json_pack("{s:i}", "RefCount", (int)json_array_size(users)));
	}
	return volumes;
}

void local_system_df(struct api_request *request, void *context)
{
	struct local *local = context;
	struct local_work work = {
	    .local = local, .request = request, .run = measure, .done = present};
	const char *unknown = find_unknown(request);

	if (unknown) {
		api_reply_error(request, 400, "unknown object type: %s", unknown);
		return;
	}
	/* What takes long is left out where nobody asked for it. */
	work.input = json_pack("{s:[], s:o, s:n, s:i}", "Containers", "Volumes",
			       is_wanted(request, "volume") ? list_volumes(local) : json_array(),
			       "BuildCache", "BuilderSize", 0);
	if (is_wanted(request, "container")) {
		runtime_each(local->options.runtime, list_one, &work);
		local_prepare_sizes(local, json_object_get(work.input, "Containers"));
	}
	local_work_start(&work);
}

/* `docker system prune` asks for it too. */
void local_build_prune(struct api_request *request, void *context)
{
	(void)context;
	api_reply_json(request, 200, json_pack("{s:n, s:i}", "CachesDeleted", "SpaceReclaimed", 0));
}

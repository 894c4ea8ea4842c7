/* SPDX-License-Identifier: BSD-2-Clause */
/* docker images, image inspect, history, tag, rmi, image prune. */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "control/base/moment.h"
#include "control/base/nanoseconds.h"
#include "agent/engine/node/internal.h"

/* -- docker images ---------------------------------------------------------------------------- */
/* A pattern for the name with its tag or without (distribution's FamiliarMatch). */
static bool fits_reference(const struct api_filters *terms, const char *name)
{
	struct reference reference;
	char plain[REFERENCE_TEXT] = "";
	const char *term;

	if (!reference_parse(name, &reference, NULL))
		reference_familiar_name(&reference, plain);
	for (size_t i = 0; (term = api_filters_term(terms, "reference", i)); i++) {
		if (!fnmatch(term, name, FNM_PATHNAME) || !fnmatch(term, plain, FNM_PATHNAME))
			return true;
	}
	return false;
}

/* Leaves the names that fit; how many. */
static size_t keep_fitting(const struct api_filters *terms, json_t *names)
{
	for (size_t i = json_array_size(names); i--;) {
		if (!fits_reference(terms, json_string_value(json_array_get(names, i))))
			json_array_remove(names, i);
	}
	return json_array_size(names);
}

static bool fits_names(const struct api_filters *terms, json_t *image)
{
	size_t left;

	if (!api_filters_count(terms, "reference"))
		return true;
	left = keep_fitting(terms, json_object_get(image, "RepoTags"));
	return keep_fitting(terms, json_object_get(image, "RepoDigests")) + left > 0;
}

/* When the image was made that a term names; false: it was answered. */
static bool find_bound(struct local *local, struct api_request *request,
		       const struct api_filters *terms, const char *field, const json_t *times,
		       json_int_t *bound)
{
	const char *term = api_filters_term(terms, field, 0);
	AUTO_JSON json_t *image = NULL;
	struct error error;

	if (!term)
		return true;
	if (image_store_inspect(local->options.images, term, &image, &error) < 0) {
		api_reply_error(request, 404, "%s", error.message);
		return false;
	}
	*bound = json_number_or(times, json_text(image, "Id"), 0);
	return true;
}

struct bounds {
	const json_t *times; /* image_store_times */
	json_int_t before, since;
	int64_t until_ns;
	bool dangling;
};

/* One that has a digest for a name, and no tag, is both, as with dockerd. */
static bool fits_dangling(const json_t *image, bool dangling)
{
	const bool tagged = json_array_size(json_object_get(image, "RepoTags")) > 0;

	return dangling ? !tagged
			: tagged || json_array_size(json_object_get(image, "RepoDigests"));
}

static bool fits(const struct api_filters *terms, const struct bounds *bounds, json_t *image)
{
	const json_int_t created = json_number_or(bounds->times, json_text(image, "Id"), 0);

	return (!api_filters_count(terms, "dangling") || fits_dangling(image, bounds->dangling)) &&
	       (!bounds->before || created < bounds->before) &&
	       (!bounds->since || created > bounds->since) && created < bounds->until_ns &&
	       local_filter_labels(terms, "label", json_object_get(image, "Labels")) &&
	       fits_names(terms, image);
}

static int newer(const void *one, const void *other, void *times)
{
	const json_int_t a = json_number_or(times, json_text(*(json_t *const *)one, "Id"), 0);
	const json_int_t b = json_number_or(times, json_text(*(json_t *const *)other, "Id"), 0);

	return (a < b) - (a > b);
}

/* Those that fit, the newest first. */
static json_t *choose(const struct api_filters *terms, const struct bounds *bounds, json_t *list)
{
	json_t **found = calloc(json_array_size(list) + 1, sizeof(*found)), *image;
	json_t *chosen = json_array();
	size_t i, count = 0;

	json_array_foreach (list, i, image) {
		if (found && fits(terms, bounds, image))
			found[count++] = image;
	}
	if (count)
		qsort_r(found, count, sizeof(*found), newer, (void *)bounds->times);
	for (i = 0; i < count; i++)
		json_array_append(chosen, found[i]);
	free(found);
	return chosen;
}

void local_image_list(struct api_request *request, void *context)
{
	static const char *const accepted[] = {"before", "dangling", "label", "reference",
					       "since",  "until",    NULL};
	struct local *local = context;
	AUTO_JSON json_t *list = NULL, *times = image_store_times(local->options.images);
	struct api_filters *terms;
	struct bounds bounds = {.times = times, .until_ns = INT64_MAX};
	struct error problem;
	const char *until;

	if (!local_filters(request, accepted, &terms))
		return;
	list = local_list_images(local, request);
	until = api_filters_term(terms, "until", 0);
	if (api_filters_bool(terms, "dangling", false, &bounds.dangling, &problem) < 0 ||
	    (until && moment_parse(until, clock_wall_ns(), &bounds.until_ns, &problem) < 0))
		api_reply_problem(request, &problem);
	else if (find_bound(local, request, terms, "before", times, &bounds.before) &&
		 find_bound(local, request, terms, "since", times, &bounds.since))
		api_reply_json(request, 200,
			       local_name_images(request, choose(terms, &bounds, list)));
	api_filters_free(terms);
}

/* -- one image -------------------------------------------------------------------------------- */
void local_image_inspect(struct api_request *request, void *context)
{
	const struct local *local = context;
	AUTO_JSON json_t *image = NULL;
	struct error error;
	const int rc = image_store_inspect(local->options.images,
					   api_request_param(request, "name"), &image, &error);

	if (rc == -ENOENT)
		api_reply_error(request, 404, "no such image: %s: %s",
				api_request_param(request, "name"), error.message);
	else if (rc < 0)
		local_reply_error(request, rc, &error);
	else if (local_platform_fits(request, "platform", 49, image))
		api_reply_json(request, 200, json_incref(image));
}

void local_image_history(struct api_request *request, void *context)
{
	const struct local *local = context;
	AUTO_JSON json_t *image = NULL;
	json_t *steps = NULL;
	struct error error;
	int rc;

	image_store_inspect(local->options.images, api_request_param(request, "name"), &image,
			    NULL);
	if (!local_platform_fits(request, "platform", 48, image))
		return;
	rc = image_store_history(local->options.images, api_request_param(request, "name"), &steps,
				 &error);

	if (rc < 0)
		local_reply_error(request, rc, &error);
	else
		api_reply_json(request, 200, steps);
}

static void tag(struct local_work *work)
{
	const char *text = json_string_value(work->input); /* NULL: it was no UTF-8 */
	struct reference as;

	work->rc = reference_parse(text ? text : "", &as, &work->error);
	if (!work->rc)
		work->rc =
		    image_store_tag(work->local->options.images, work->name, &as, &work->error);
}

static void tagged(struct local_work *work)
{
	AUTO_JSON json_t *image = NULL;
	struct reference as;
	char name[REFERENCE_TEXT];

	if (reference_parse(json_string_value(work->input), &as, NULL) < 0 ||
	    image_store_inspect(work->local->options.images, work->name, &image, NULL) < 0)
		return;
	reference_familiar(&as, name);
	local_image_happened(work->local, "tag", image, NULL, name);
}

void local_image_tag(struct api_request *request, void *context)
{
	const struct api_query *query = api_request_query(request);
	const char *repository = api_query_get(query, "repo"), *as = api_query_get(query, "tag");
	const bool tagged_so = as && *as;

	local_work_start(
	    &(struct local_work){.local = context,
				 .request = request,
				 .name = api_request_param(request, "name"),
				 .input = json_sprintf("%s%s%s", repository ? repository : "",
						       tagged_so ? ":" : "", tagged_so ? as : ""),
				 .run = tag,
				 .done = tagged,
				 .status = 201});
}

/* -- docker rmi, image prune: files are deleted ----------------------------------------------- */
/* input: the image as it was. Its layers went with it, or not: nobody has asked for those. */
static void tell_removed(struct local_work *work)
{
	const char *id = json_text(work->input, "Id");
	const json_t *line;
	size_t i;

	json_array_foreach (work->reply, i, line) {
		const char *deleted = json_text(line, "Deleted");
		if (!deleted)
			local_image_happened(work->local, "untag", work->input, NULL, NULL);
		else if (id && !strcmp(deleted, id))
			local_image_happened(work->local, "delete", work->input, NULL, NULL);
	}
}

static void remove_image(struct local_work *work)
{
	work->rc = image_store_remove(work->local->options.images, work->name, work->flag,
				      &work->reply, &work->error);
}

void local_image_remove(struct api_request *request, void *context)
{
	struct local *local = context;
	const char *name = api_request_param(request, "name");
	json_t *image = NULL;

	image_store_inspect(local->options.images, name, &image, NULL);
	if (!local_platform_fits(request, "platforms", 50, image)) {
		json_decref(image);
		return;
	}
	local_work_start(
	    &(struct local_work){.local = local,
				 .request = request,
				 .name = name,
				 .input = image,
				 .flag = api_query_bool(api_request_query(request), "force", false),
				 .run = remove_image,
				 .done = tell_removed});
}

/* Of all, each counted once however many images have it. */
static json_int_t layers_size(struct image_store *images)
{
	AUTO_JSON json_t *usage = image_store_disk_usage(images);

	return json_number_or(usage, "LayersSize", 0);
}

/* input: IDs. Those in use are refused by the store, and stay. */
static void prune_images(struct local_work *work)
{
	struct image_store *images = work->local->options.images;
	const json_int_t before = layers_size(images);
	json_t *deleted = json_array();
	const json_t *image;
	size_t i;

	json_array_foreach (work->input, i, image) {
		AUTO_JSON json_t *done = NULL;
		if (image_store_remove(images, json_text(image, "Id"), true, &done, NULL) < 0)
			continue;
		json_array_extend(deleted, done);
	}
	work->reply = json_pack("{s:o, s:I}", "ImagesDeleted", deleted, "SpaceReclaimed",
				before - layers_size(images));
}

static void tell_pruned(struct local_work *work)
{
	const json_t *line, *image;
	size_t i, j;

	json_array_foreach (json_object_get(work->reply, "ImagesDeleted"), i, line) {
		const char *deleted = json_text(line, "Deleted");
		json_array_foreach (work->input, j, image) {
			if (deleted && !strcmp(deleted, json_text(image, "Id")))
				local_image_happened(work->local, "delete", NULL, deleted, deleted);
		}
	}
	local_pruned(work->local, "image", json_number_or(work->reply, "SpaceReclaimed", 0));
}

void local_image_prune(struct api_request *request, void *context)
{
	struct local *local = context;
	struct local_prune_filter filter;
	json_t *list, *image;

	if (!local_prune_filter_read(request, &filter))
		return;
	list = image_store_list(local->options.images);
	for (size_t i = json_array_size(list); i--;) {
		image = json_array_get(list, i);
		if ((!filter.all && json_array_size(json_object_get(image, "RepoTags"))) ||
		    !local_prune_fits(&filter, json_object_get(image, "Labels"),
				      json_number_or(image, "Created", 0) * NS_PER_S))
			json_array_remove(list, i);
	}
	local_prune_filter_clear(&filter);
	local_work_start(&(struct local_work){.local = local,
					      .request = request,
					      .input = list,
					      .run = prune_images,
					      .done = tell_pruned});
}

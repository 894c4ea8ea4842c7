/* SPDX-License-Identifier: BSD-2-Clause */
/* Images as the Engine API shows them. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "agent/image/store_internal.h"
#include "control/base/rfc3339.h"

/* "2026-11-21T07:02:13.683298509Z" -> seconds; 0 if it is no time. */
static int64_t seconds_of(const char *text)
{
	struct tm time = {0};
	const char *end = text ? strptime(text, "%Y-%m-%dT%H:%M:%S", &time) : NULL;

	return end ? timegm(&time) : 0;
}

static json_t *names_of(const struct image *image, bool digests)
{
	json_t *list = json_array();

	for (unsigned int i = 0; i < image->name_count; i++) {
		struct reference reference;
		char text[REFERENCE_TEXT];
		if (reference_parse(image->names[i], &reference, NULL) < 0 ||
		    digests != (reference.digest.text[0] != '\0'))
			continue;
		reference_familiar(&reference, text);
		json_array_append_new(list, json_string(text));
	}
	return list;
}

static json_t *labels_of(const struct image *image)
{
	json_t *labels = json_object_get(image_config_run(&image->config), "Labels");
	return labels ? json_deep_copy(labels) : json_null();
}

json_t *image_store_list(struct image_store *store)
{
	json_t *list = json_array();

	pthread_mutex_lock(&store->lock);
	for (unsigned int i = 0; i < store->image_count; i++) {
		const struct image *image = store->images[i];
		json_array_append_new(
		    list,
		    json_pack("{s:I, s:I, s:s, s:o, s:s, s:o, s:o, s:I, s:I, s:I}", "Containers",
			      (json_int_t)-1, "Created",
			      (json_int_t)seconds_of(json_text(image->config.json, "created")),
			      "Id", image->id.text, "Labels", labels_of(image), "ParentId", "",
			      "RepoDigests", names_of(image, true), "RepoTags",
			      names_of(image, false), "SharedSize", (json_int_t)-1, "Size",
			      (json_int_t)image->size_bytes, "VirtualSize",
			      (json_int_t)image->size_bytes));
	}
	pthread_mutex_unlock(&store->lock);
	return list;
}

json_t *image_store_times(struct image_store *store)
{
	json_t *times = json_object();

	pthread_mutex_lock(&store->lock);
	for (unsigned int i = 0; i < store->image_count; i++) {
		const struct image *image = store->images[i];
		const char *created = json_text(image->config.json, "created");
		int64_t time_ns = 0;

		if (created)
			(void)rfc3339_parse(created, &time_ns);
		json_object_set_new(times, image->id.text, json_integer(time_ns));
	}
	pthread_mutex_unlock(&store->lock);
	return times;
}

static json_int_t layer_size(const struct image_store *store, const struct image *image,
			     unsigned int which)
{
	uint64_t size_bytes = 0;

	layers_find(&store->layers, &image->chains[which], &size_bytes);
	return (json_int_t)size_bytes;
}

/* {chain: how many images have it}; *total: the size of them all. */
static json_t *count_layers(const struct image_store *store, json_int_t *total)
{
	json_t *counts = json_object();

	for (unsigned int i = 0; i < store->image_count; i++) {
		const struct image *image = store->images[i];
		for (unsigned int j = 0; j < image->config.layer_count; j++) {
			const char *chain = image->chains[j].text;
			const json_int_t count = json_number_or(counts, chain, 0);
			*total += count ? 0 : layer_size(store, image, j);
			json_object_set_new(counts, chain, json_integer(count + 1));
		}
	}
	return counts;
}

json_t *image_store_disk_usage(struct image_store *store)
{
	json_t *list = image_store_list(store), *shown;
	AUTO_JSON json_t *counts = NULL;
	json_int_t total = 0;
	size_t i;

	pthread_mutex_lock(&store->lock);
	counts = count_layers(store, &total);
	json_array_foreach (list, i, shown) {
		struct digest id;
		const struct image *image =
		    digest_parse(json_text(shown, "Id"), &id) ? store_find_id(store, &id) : NULL;
		json_int_t shared = 0;
		for (unsigned int j = 0; image && j < image->config.layer_count; j++)
			shared += json_number_or(counts, image->chains[j].text, 0) > 1
				      ? layer_size(store, image, j)
				      : 0;
		json_object_set_new(shown, "SharedSize", json_integer(shared));
	}
	pthread_mutex_unlock(&store->lock);
	return json_pack("{s:I, s:o}", "LayersSize", total, "Images", list);
}

static json_t *layer_list(const struct image *image)
{
	json_t *layers = json_array();

	for (unsigned int i = 0; i < image->config.layer_count; i++)
		json_array_append_new(layers, json_string(image->config.diff_ids[i].text));
	return layers;
}

static void copy_text(json_t *into, const char *as, const struct image *image, const char *key)
{
	const char *text = json_text(image->config.json, key);
	json_object_set_new(into, as, json_string(text ? text : ""));
}

/* With the keys that dockerd gives though an image need not have them. */
static json_t *show_config(const json_t *run)
{
	static const char *const texts[] = {"Hostname", "Domainname", "User", "Image",
					    "WorkingDir"};
	static const char *const flags[] = {"AttachStdin", "AttachStdout", "AttachStderr",
					    "Tty",         "OpenStdin",    "StdinOnce"};
	static const char *const others[] = {"Env",        "Cmd",     "Volumes",
					     "Entrypoint", "OnBuild", "Labels"};
	json_t *out = json_object();

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		json_object_set_new(out, texts[i], json_string(""));
	for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
		json_object_set_new(out, flags[i], json_false());
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		json_object_set_new(out, others[i], json_null());
	if (run)
		json_object_update_new(out, json_deep_copy(run));
	return out;
}

/* The whole of it, as GET /images/{name}/json has it; keys that no image made today fills are
 * empty. */
static json_t *show(const struct image *image)
{
	static const struct {
		const char *as, *key;
	} texts[] = {{"Comment", "comment"},
		     {"Author", "author"},
		     {"Architecture", "architecture"},
		     {"Os", "os"},
		     {"DockerVersion", "docker_version"}};
	json_t *out =
	    json_pack("{s:s, s:o, s:o, s:s, s:s, s:o, s:I, s:I}", "Id", image->id.text, "RepoTags",
		      names_of(image, false), "RepoDigests", names_of(image, true), "Parent", "",
		      "Container", "", "ContainerConfig", show_config(NULL), "Size",
		      (json_int_t)image->size_bytes, "VirtualSize", (json_int_t)image->size_bytes);
	const json_t *run = image_config_run(&image->config);
	const char *created = json_text(image->config.json, "created");
	const char *variant = json_text(image->config.json, "variant");
	const time_t tagged = image->tagged_s;
	char when[32] = "";
	struct tm time;

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		copy_text(out, texts[i].as, image, texts[i].key);
	if (variant && *variant)
		json_object_set_new(out, "Variant", json_string(variant));
	json_object_set_new(out, "Created",
			    json_string(created ? created : "0001-01-01T00:00:00Z"));
	json_object_set_new(out, "Config", show_config(run));
	json_object_set_new(out, "GraphDriver",
			    json_pack("{s:n, s:s}", "Data", "Name", "overlay2"));
	json_object_set_new(out, "RootFS",
			    json_pack("{s:s, s:o}", "Type", "layers", "Layers", layer_list(image)));
	if (gmtime_r(&tagged, &time))
		strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &time);
	json_object_set_new(out, "Metadata", json_pack("{s:s}", "LastTagTime", when));
	return out;
}

int image_store_inspect(struct image_store *store, const char *name, json_t **out,
			struct error *error)
{
	const struct image *image;
	json_t *made = NULL;

	pthread_mutex_lock(&store->lock);
	image = store_find_image(store, name, error);
	if (image)
		made = show(image);
	pthread_mutex_unlock(&store->lock);
	if (!image)
		return -ENOENT;
	if (!made)
		return error_set(error, -ENOMEM, "out of memory");
	*out = made;
	return 0;
}

/* One step of how it was made. layer: counts those that left one. */
static json_t *show_step(const struct image_store *store, const struct image *image,
			 const json_t *step, unsigned int *layer)
{
	const bool empty = json_is_true(json_object_get(step, "empty_layer"));
	const char *by = json_text(step, "created_by"), *comment = json_text(step, "comment");
	const json_int_t size =
	    !empty && *layer < image->config.layer_count ? layer_size(store, image, (*layer)++) : 0;
	return json_pack("{s:s, s:I, s:s, s:s, s:I, s:n}", "Id", "<missing>", "Created",
			 (json_int_t)seconds_of(json_text(step, "created")), "CreatedBy",
			 by ? by : "", "Comment", comment ? comment : "", "Size", size, "Tags");
}

int image_store_history(struct image_store *store, const char *name, json_t **out,
			struct error *error)
{
	json_t *list = json_array(), *step;
	const struct image *image;
	unsigned int layer = 0;
	size_t i;

	pthread_mutex_lock(&store->lock);
	image = store_find_image(store, name, error);
	if (image) {
		json_array_foreach (json_object_get(image->config.json, "history"), i, step)
			json_array_insert_new(list, 0, show_step(store, image, step, &layer));
		json_object_set_new(json_array_get(list, 0), "Id", json_string(image->id.text));
		json_object_set_new(json_array_get(list, 0), "Tags", names_of(image, false));
	}
	pthread_mutex_unlock(&store->lock);
	if (!image) {
		json_decref(list);
		return -ENOENT;
	}
	*out = list;
	return 0;
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/load.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/image/archive_files.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "lbtables/array.h"

/* One image of the archive. */
struct found {
	struct digest config;
	struct digest manifest; /* empty text: not known */
	struct digest layers[IMAGE_LAYERS_MAX];
	unsigned int layer_count;
	struct reference names[64];
	unsigned int name_count;
};

/* All images of the archive: the store gets them together, when their layers are there. */
struct loading {
	const struct import *import;
	bool strict; /* images for other platforms are refused */
	struct image_new *images;
	unsigned int count;
};

static int add_image(struct loading *loading, const struct found *found, struct error *error)
{
	const size_t size = found->name_count * sizeof(*found->names);
	struct reference *names;

	if (loading->count == IMAGE_IMAGES_MAX)
		return error_set(error, -EFBIG, "archive: holds more than %d images",
				 IMAGE_IMAGES_MAX);
	names = ARRAY_ROOM(loading->images, loading->count) ? malloc(size + 1) : NULL;
	if (!names)
		return error_set(error, -ENOMEM, "out of memory");
	memcpy(names, found->names, size);
	loading->images[loading->count++] =
	    (struct image_new){found->config, found->manifest, .names = names, .name_count = found->name_count};
	return 0;
}

static int check_platform(const struct import *import, const struct image_config *config,
			  struct error *error)
{
	const struct platform own = platform_of_json(config->json);
	char wanted[PLATFORM_TEXT], text[PLATFORM_TEXT];

	if (platform_fit(&own, &import->platform))
		return 0;
	platform_text(&import->platform, wanted);
	platform_text(&own, text);
	return error_set(error, -ENOENT,
			 "requested platform (%s) not found: an image of the archive is for %s",
			 wanted, text);
}

static int install(struct loading *loading, const struct found *found, struct error *error)
{
	const struct import *import = loading->import;
	struct image_config config;
	int rc = install_config(import, &found->config, &config, error);

	if (rc < 0)
		return rc;
	rc = loading->strict ? check_platform(import, &config, error) : 0;
	if (!rc && config.layer_count != found->layer_count)
		rc = error_set(error, -EINVAL,
			       "invalid manifest, layers length mismatch: expected %u, got %u",
			       found->layer_count, config.layer_count);
	for (unsigned int i = 0; !rc && i < found->layer_count; i++) {
		char id[13];
		if (install_has_layer(import, &config, i))
			continue;
		snprintf(id, sizeof(id), "%.12s", digest_hex(&config.diff_ids[i]));
		import_say(import, id, "Loading layer", 0, 0);
		rc = install_layer(import, &config, i, &found->layers[i], error);
	}
	image_config_release(&config);
	return rc < 0 ? rc : add_image(loading, found, error);
}

static void tell(const struct image_new *image, json_t *loaded)
{
	char name[REFERENCE_TEXT];

	for (unsigned int i = 0; i < image->name_count; i++) {
		reference_familiar(&image->names[i], name);
		json_array_append_new(loaded, json_sprintf("Loaded image: %s", name));
	}
	if (!image->name_count)
		json_array_append_new(loaded,
				      json_sprintf("Loaded image ID: %s", image->config.text));
}

static int add_name(struct found *found, const char *name, struct error *error)
{
	if (found->name_count == sizeof(found->names) / sizeof(found->names[0]))
		return error_set(error, -EINVAL, "archive: an image in it has too many names");
	const int rc = reference_parse(name, &found->names[found->name_count], error);
	found->name_count += rc == 0;
	return rc;
}

static int find_file(const struct archive_files *files, const char *path, struct digest *out,
		     struct error *error)
{
	const struct digest *digest = path ? archive_files_find(files, path) : NULL;

	if (!digest)
		return error_set(error, -EINVAL,
				 "archive: manifest.json names %.200s, which is not there",
				 path ? path : "a file without a name");
	*out = *digest;
	return 0;
}

/* One object of `docker save`'s manifest.json. */
static int read_saved(const struct archive_files *files, const json_t *json, struct found *found,
		      struct error *error)
{
	const json_t *layers = json_object_get(json, "Layers"),
		     *names = json_object_get(json, "RepoTags"), *item;
	size_t i;
	int rc = find_file(files, json_text(json, "Config"), &found->config, error);

	if (!rc && json_array_size(layers) > IMAGE_LAYERS_MAX)
		return error_set(error, -EINVAL, "archive: an image in it has more than %d layers",
				 IMAGE_LAYERS_MAX);
	json_array_foreach (layers, i, item) {
		if (rc < 0)
			return rc;
		rc = find_file(files, json_string_value(item), &found->layers[i], error);
	}
	found->layer_count = (unsigned int)json_array_size(layers);
	json_array_foreach (names, i, item) {
		if (rc < 0)
			return rc;
		rc = add_name(found, json_string_value(item), error);
	}
	return rc;
}

static int load_saved(struct loading *loading, const struct archive_files *files,
		      struct error *error)
{
	AUTO_JSON json_t *list =
	    archive_files_json(loading->import, files, "manifest.json", IMAGE_MANIFEST_MAX, error);
	const json_t *json;
	size_t i;

	if (!list)
		return error->code;
	if (!json_is_array(list))
		return error_set(error, -EINVAL, "archive: manifest.json: is not a list");
	json_array_foreach (list, i, json) {
		struct found found = {0};
		int rc = read_saved(files, json, &found, error);
		rc = rc < 0 ? rc : install(loading, &found, error);
		if (rc < 0)
			return rc;
	}
	return 0;
}

/* Follows an index to the manifest for this machine; it is one blob to the next. */
static int read_manifest(const struct import *import, struct descriptor *at,
			 struct manifest *manifest, struct error *error)
{
	enum manifest_kind kind = MANIFEST_INDEX;

	for (int depth = 0; depth < 4; depth++) {
		AUTO_FREE char *bytes = NULL;
		struct descriptor next;
		size_t length;
		int rc = blobs_read_all(image_store_blobs(import->store), &at->digest,
					IMAGE_MANIFEST_MAX, &bytes, &length);
		if (rc < 0)
			return error_set(error, rc, "archive: manifest %s: %s", at->digest.text,
					 rc == -ENOENT ? "is missing" : strerror(-rc));
		rc =
		    manifest_parse(bytes, length, &import->platform, &kind, manifest, &next, error);
		if (rc < 0 || kind == MANIFEST_IMAGE)
			return rc;
		*at = next;
	}
	return error_set(error, -ELOOP, "archive: indexes lead to indexes");
}

static const char *name_of(const json_t *entry)
{
	const json_t *notes = json_object_get(entry, "annotations");
	const char *name = json_text(notes, "io.containerd.image.name");

	return name ? name : json_text(notes, "org.opencontainers.image.ref.name");
}

/*
 * Entries of one name that say their platform are one image, made for several. 1: this one is to be
 * loaded; 0: another is better for this machine.
 */
static int is_wanted(const struct platform *platform, const json_t *list, const json_t *entry,
		     struct error *error)
{
	const char *name = name_of(entry), *other_name;
	const unsigned int fit = manifest_entry_fit(entry, platform);
	unsigned int others = 0;
	const json_t *other;
	size_t i;

	if (!name || !json_object_get(entry, "platform"))
		return 1;
	json_array_foreach (list, i, other) {
		other_name = name_of(other);
		if (other == entry || !other_name || strcmp(name, other_name) != 0 ||
		    !json_object_get(other, "platform"))
			continue;
		if (manifest_entry_fit(other, platform) > fit)
			return 0;
		others++;
	}
	return fit || !others
		   ? 1
		   : error_set(error, -ENOENT, "archive: %.200s: no matching manifest for %s/%s",
			       name, platform->os, platform->architecture);
}

static int load_layout_image(struct loading *loading, const json_t *entry, struct error *error)
{
	const char *name = name_of(entry);
	struct found found = {0};
	struct descriptor at = {0};
	struct manifest manifest;
	int rc;

	if (!digest_parse(json_text(entry, "digest"), &at.digest))
		return error_set(error, -EINVAL,
				 "archive: index.json: digest is not a sha256 digest");
	rc = read_manifest(loading->import, &at, &manifest, error);
	rc = rc < 0 || !name ? rc : add_name(&found, name, error);
	if (rc < 0)
		return rc;
	found.config = manifest.config.digest;
	found.manifest = at.digest;
	found.layer_count = manifest.layer_count;
	for (unsigned int i = 0; i < manifest.layer_count; i++)
		found.layers[i] = manifest.layers[i].digest;
	return install(loading, &found, error);
}

static int load_layout(struct loading *loading, const struct archive_files *files,
		       struct error *error)
{
	AUTO_JSON json_t *root =
	    archive_files_json(loading->import, files, "index.json", IMAGE_MANIFEST_MAX, error);
	const json_t *list = json_object_get(root, "manifests"), *entry;
	size_t i;

	if (!root)
		return error->code;
	if (!json_is_array(list) || json_array_size(list) > IMAGE_INDEX_ENTRIES_MAX)
		return error_set(error, -EINVAL,
				 "archive: index.json: manifests is not a list, or too long");
	json_array_foreach (list, i, entry) {
		int rc = is_wanted(&loading->import->platform, list, entry, error);
		rc = rc > 0 ? load_layout_image(loading, entry, error) : rc;
		if (rc < 0)
			return rc;
	}
	return 0;
}

static int load(const struct import *import, bool strict, int fd, json_t *loaded,
		struct error *error)
{
	struct loading loading = {.import = import, .strict = strict};
	struct archive_files files;
	int rc = archive_files_read(import, fd, &files, error);

	if (rc < 0)
		return rc;
	if (archive_files_find(&files, "manifest.json"))
		rc = load_saved(&loading, &files, error);
	else if (archive_files_find(&files, "index.json"))
		rc = load_layout(&loading, &files, error);
	else
		rc = error_set(
		    error, -EINVAL,
		    "archive: has neither manifest.json (docker save) nor index.json (OCI layout)");
	archive_files_release(&files);
	rc = rc < 0 ? rc : image_store_add(import->store, loading.images, loading.count, error);
	for (unsigned int i = 0; i < loading.count; i++) {
		if (!rc)
			tell(&loading.images[i], loaded);
		free((void *)loading.images[i].names);
	}
	free(loading.images);
	return rc;
}

int image_load(struct image_store *store, int fd, const struct platform *platform,
	       const struct import_progress *progress, const atomic_bool *cancel, json_t **loaded,
	       struct error *error)
{
	const struct import import = {store, progress ? *progress : (struct import_progress){0},
				      cancel, platform ? *platform : platform_of_host()};
	AUTO_JSON json_t *list = json_array();
	struct error own;
	int rc;

	error = error ? error : &own;
	if (!list)
		return error_set(error, -ENOMEM, "out of memory");
	image_store_import_begin(store);
	rc = load(&import, platform != NULL, fd, list, error);
	image_store_import_end(store);
	if (rc < 0)
		return rc;
	*loaded = list;
	list = NULL;
	return 0;
}

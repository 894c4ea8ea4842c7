/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/save.h"

#include <archive_entry.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/image/manifest.h"
#include "agent/image/tar/out.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "lbtables/array.h"

#define MEDIA_OCI_CONFIG "application/vnd.oci.image.config.v1+json"
#define MEDIA_OCI_LAYER  "application/vnd.oci.image.layer.v1.tar"

/* A layer as it is written. */
struct layer {
	struct digest chain, digest;
	uint64_t size_bytes;
	bool original;
};

struct saving {
	struct image_store *store;
	const atomic_bool *cancel;
	struct error *error;
	struct image_selection selection;
	struct layer *layers; /* of all images, each once */
	unsigned int layer_count;
	struct archive *tar;
	json_t *written;          /* {digest: true}, of blobs */
	json_t *manifests, *list; /* of index.json; manifest.json */
};

/* -- layers: which they will be --------------------------------------------------------------- */

struct measuring {
	struct digest_stream stream;
	uint64_t size_bytes;
};

static int measure_bytes(void *arg, const void *bytes, size_t size)
{
	struct measuring *measuring = arg;

	measuring->size_bytes += size;
	return digest_stream_add(&measuring->stream, bytes, size);
}

static int measure(const struct saving *saving, struct layer *layer)
{
	struct measuring measuring = {0};
	const struct tar_sink sink = {measure_bytes, &measuring};
	int rc = digest_stream_begin(&measuring.stream);

	if (rc < 0)
		return error_set(saving->error, rc, "out of memory");
	rc = image_store_write_layer(saving->store, &layer->chain, layer->original, &sink,
				     saving->cancel, saving->error);
	if (rc < 0) {
		digest_stream_drop(&measuring.stream);
		return rc;
	}
	layer->size_bytes = measuring.size_bytes;
	rc = digest_stream_end(&measuring.stream, &layer->digest);
	return rc < 0 ? error_set(saving->error, rc, "out of memory") : 0;
}

static struct layer *find_layer(const struct saving *saving, const struct digest *chain)
{
	for (unsigned int i = 0; i < saving->layer_count; i++) {
		if (digest_equal(&saving->layers[i].chain, chain))
			return &saving->layers[i];
	}
	return NULL;
}

static int find_out(struct saving *saving, const struct digest *chain, const struct digest *diff_id)
{
	struct layer *layer;
	int rc;

	if (find_layer(saving, chain))
		return 0;
	if (!ARRAY_ROOM(saving->layers, saving->layer_count))
		return error_set(saving->error, -ENOMEM, "out of memory");
	layer = &saving->layers[saving->layer_count];
	*layer = (struct layer){.chain = *chain, .original = true};
	rc = measure(saving, layer);
	if ((!rc && !digest_equal(&layer->digest, diff_id)) || rc == -ENOENT || rc == -EBADMSG) {
		layer->original = false;
		rc = measure(saving, layer);
	}
	saving->layer_count += !rc;
	return rc;
}

static int find_out_all(struct saving *saving)
{
	int rc = 0;

	for (unsigned int i = 0; i < saving->selection.count; i++) {
		const struct image_selected *image = &saving->selection.images[i];

		for (unsigned int j = 0; !rc && j < image->layer_count; j++)
			rc = find_out(saving, &image->chains[j], &image->diff_ids[j]);
	}
	return rc;
}

/* -- the archive ------------------------------------------------------------------------------ */

static int fail(const struct saving *saving, int rc)
{
	return rc < 0 ? error_set(saving->error, rc, "writing the archive: %s", strerror(-rc)) : 0;
}

static int add_entry(const struct saving *saving, const char *name, mode_t type, uint64_t size)
{
	struct archive_entry *entry = archive_entry_new();
	int rc;

	if (!entry)
		return fail(saving, -ENOMEM);
	archive_entry_set_pathname(entry, name);
	archive_entry_set_filetype(entry, type);
	archive_entry_set_perm(entry, type == AE_IFDIR ? 0755 : 0644);
	archive_entry_set_mtime(entry, 0, 0); /* the same images, the same archive */
	archive_entry_set_size(entry, (la_int64_t)size);
	rc = tar_out_error(saving->tar, archive_write_header(saving->tar, entry));
	archive_entry_free(entry);
	return fail(saving, rc);
}

static int add_bytes(void *arg, const void *bytes, size_t size)
{
	struct archive *tar = arg;

	return archive_write_data(tar, bytes, size) < 0 ? tar_out_error(tar, ARCHIVE_FATAL) : 0;
}

static int add_file(const struct saving *saving, const char *name, const char *text, size_t size)
{
	const int rc = add_entry(saving, name, AE_IFREG, size);

	return rc < 0 ? rc : fail(saving, add_bytes(saving->tar, text, size));
}

struct blob_path {
	char text[DIGEST_SIZE + 16];
};

static struct blob_path blob_path(const struct digest *digest)
{
	struct blob_path path;

	snprintf(path.text, sizeof(path.text), "blobs/sha256/%s", digest_hex(digest));
	return path;
}

/* Whether it has yet to be written. */
static bool is_new(const struct saving *saving, const struct digest *digest)
{
	if (json_object_get(saving->written, digest->text))
		return false;
	json_object_set_new(saving->written, digest->text, json_true());
	return true;
}

static int add_blob(const struct saving *saving, const char *text, size_t size,
		    struct digest *digest)
{
	const int rc = digest_of(text, size, digest);

	if (rc < 0)
		return fail(saving, rc);
	return is_new(saving, digest) ? add_file(saving, blob_path(digest).text, text, size) : 0;
}

static int add_json(const struct saving *saving, const char *name, const json_t *json)
{
	AUTO_FREE char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;

	return text ? add_file(saving, name, text, strlen(text)) : fail(saving, -ENOMEM);
}

static int add_layer(const struct saving *saving, const struct layer *layer)
{
	const struct tar_sink sink = {add_bytes, saving->tar};
	int rc;

	if (!is_new(saving, &layer->digest))
		return 0;
	rc = add_entry(saving, blob_path(&layer->digest).text, AE_IFREG, layer->size_bytes);
	return rc < 0 ? rc
		      : image_store_write_layer(saving->store, &layer->chain, layer->original,
						&sink, saving->cancel, saving->error);
}

/* -- one image -------------------------------------------------------------------------------- */

/* Its config, with the layers as they are written; new. */
static char *make_config(const struct saving *saving, const struct image_selected *image,
			 size_t *size)
{
	AUTO_FREE char *bytes = NULL;
	AUTO_JSON json_t *json = NULL, *diff_ids = json_array();
	bool same = true;
	char *text;

	if (blobs_read_all(image_store_blobs(saving->store), &image->id, IMAGE_CONFIG_MAX, &bytes,
			   size) < 0)
		return NULL;
	for (unsigned int i = 0; i < image->layer_count; i++) {
		const struct digest *digest = &find_layer(saving, &image->chains[i])->digest;
		same = same && digest_equal(digest, &image->diff_ids[i]);
		json_array_append_new(diff_ids, json_string(digest->text));
	}
	if (same)
		return steal_ptr(&bytes);
	json = json_loadb(bytes, *size, 0, NULL);
	json_object_set(json_object_get(json, "rootfs"), "diff_ids", diff_ids);
	text = json ? json_dumps(json, JSON_COMPACT) : NULL;
	*size = text ? strlen(text) : 0;
	return text;
}

static json_t *describe(const char *media, const struct digest *digest, uint64_t size)
{
	return json_pack("{s:s, s:s, s:I}", "mediaType", media, "digest", digest->text, "size",
			 (json_int_t)size);
}

/* In index.json, once for each name. */
static void list_manifest(const struct saving *saving, const json_t *names,
			  const struct digest *digest, size_t size)
{
	const json_t *name;
	size_t i;

	json_array_foreach (names, i, name) {
		json_t *entry = describe(MEDIA_OCI_MANIFEST, digest, size);
		struct reference reference;
		char full[REFERENCE_TEXT];

		if (reference_parse(json_string_value(name), &reference, NULL) < 0)
			continue;
		reference_full(&reference, full);
		json_object_set_new(entry, "annotations",
				    json_pack("{s:s, s:s}", "io.containerd.image.name", full,
					      "org.opencontainers.image.ref.name", reference.tag));
		json_array_append_new(saving->manifests, entry);
	}
	if (!json_array_size(names))
		json_array_append_new(saving->manifests,
				      describe(MEDIA_OCI_MANIFEST, digest, size));
}

static int add_image(const struct saving *saving, const struct image_selected *image)
{
	AUTO_JSON json_t *layers = json_array(), *paths = json_array(), *manifest = NULL;
	struct digest config, digest;
	size_t size;
	AUTO_FREE char *text = make_config(saving, image, &size), *manifest_text = NULL;
	int rc = text ? add_blob(saving, text, size, &config) : fail(saving, -ENOMEM);

	for (unsigned int i = 0; !rc && i < image->layer_count; i++) {
		const struct layer *layer = find_layer(saving, &image->chains[i]);
		json_array_append_new(layers,
				      describe(MEDIA_OCI_LAYER, &layer->digest, layer->size_bytes));
		json_array_append_new(paths, json_string(blob_path(&layer->digest).text));
		rc = add_layer(saving, layer);
	}
	if (rc < 0)
		return rc;
	manifest =
	    json_pack("{s:i, s:s, s:o, s:O}", "schemaVersion", 2, "mediaType", MEDIA_OCI_MANIFEST,
		      "config", describe(MEDIA_OCI_CONFIG, &config, size), "layers", layers);
	manifest_text = manifest ? json_dumps(manifest, JSON_COMPACT) : NULL;
	if (!manifest_text)
		return fail(saving, -ENOMEM);
	rc = add_blob(saving, manifest_text, strlen(manifest_text), &digest);
	list_manifest(saving, image->names, &digest, strlen(manifest_text));
	json_array_append_new(
	    saving->list,
	    json_pack("{s:s, s:O?, s:O}", "Config", blob_path(&config).text, "RepoTags",
		      json_array_size(image->names) ? image->names : NULL, "Layers", paths));
	return rc;
}

static int add_all(const struct saving *saving)
{
	AUTO_JSON json_t *layout = json_pack("{s:s}", "imageLayoutVersion", "1.0.0");
	AUTO_JSON json_t *index = json_pack("{s:i, s:s, s:O}", "schemaVersion", 2, "mediaType",
					    MEDIA_OCI_INDEX, "manifests", saving->manifests);
	int rc = add_entry(saving, "blobs/", AE_IFDIR, 0);

	rc = rc < 0 ? rc : add_entry(saving, "blobs/sha256/", AE_IFDIR, 0);
	for (unsigned int i = 0; !rc && i < saving->selection.count; i++)
		rc = add_image(saving, &saving->selection.images[i]);
	rc = rc < 0 ? rc : add_json(saving, "index.json", index);
	rc = rc < 0 ? rc : add_json(saving, "manifest.json", saving->list);
	return rc < 0 ? rc : add_json(saving, "oci-layout", layout);
}

static int save(struct saving *saving, const struct tar_sink *sink)
{
	int rc = find_out_all(saving);

	if (rc < 0)
		return rc;
	saving->written = json_object();
	saving->manifests = json_array();
	saving->list = json_array();
	saving->tar = tar_out_open(sink);
	if (!saving->written || !saving->manifests || !saving->list || !saving->tar)
		rc = fail(saving, -ENOMEM);
	rc = rc < 0 ? rc : add_all(saving);
	if (saving->tar)
		rc = rc < 0 ? tar_out_close(saving->tar, rc)
			    : fail(saving, tar_out_close(saving->tar, 0));
	json_decref(saving->written);
	json_decref(saving->manifests);
	json_decref(saving->list);
	return rc;
}

int image_save(struct image_store *store, const char *const *names, unsigned int count,
	       const struct tar_sink *sink, const atomic_bool *cancel, struct error *error)
{
	struct saving saving = {.store = store, .cancel = cancel, .error = error};
	int rc;

	image_store_import_begin(store);
	rc = image_store_select(store, names, count, &saving.selection, error);
	if (!rc) {
		rc = save(&saving, sink);
		image_selection_release(&saving.selection);
	}
	free(saving.layers);
	image_store_import_end(store);
	return rc;
}

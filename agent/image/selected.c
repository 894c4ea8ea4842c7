/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/selected.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "agent/image/store_internal.h"
#include "agent/image/tar/split.h"
#include "agent/image/tar/tree.h"
#include "control/base/cleanup.h"
#include "lbtables/array.h"

/* The image's place in the selection. NULL: out of memory. */
static struct image_selected *select_image(struct image_selection *selection,
					   const struct image *image)
{
	struct image_selected *selected;

	for (unsigned int i = 0; i < selection->count; i++) {
		if (digest_equal(&selection->images[i].id, &image->id))
			return &selection->images[i];
	}
	if (!ARRAY_ROOM(selection->images, selection->count))
		return NULL;
	selected = &selection->images[selection->count];
	*selected = (struct image_selected){
	    .id = image->id, .names = json_array(), .layer_count = image->config.layer_count};
	memcpy(selected->chains, image->chains, sizeof(selected->chains));
	memcpy(selected->diff_ids, image->config.diff_ids, sizeof(selected->diff_ids));
	selection->count += selected->names != NULL;
	return selected->names ? selected : NULL;
}

static int add_name(struct image_selection *selection, const struct image *image,
		    const struct reference *name)
{
	struct image_selected *selected = select_image(selection, image);
	char text[REFERENCE_TEXT];
	const json_t *known;
	size_t i;

	if (!selected)
		return -ENOMEM;
	reference_familiar(name, text);
	json_array_foreach (selected->names, i, known) {
		if (!strcmp(json_string_value(known), text))
			return 0;
	}
	return json_array_append_new(selected->names, json_string(text)) < 0 ? -ENOMEM : 0;
}

/* All tags of the repository. 1: there are some. */
static int add_repository(const struct image_store *store, struct image_selection *selection,
			  const struct reference *wanted)
{
	int found = 0;

	for (unsigned int i = 0; i < store->image_count; i++) {
		const struct image *image = store->images[i];

		for (unsigned int j = 0; j < image->name_count; j++) {
			struct reference name;
			if (reference_parse(image->names[j], &name, NULL) < 0 || !name.tag[0] ||
			    !reference_same_name(&name, wanted))
				continue;
			if (add_name(selection, image, &name) < 0)
				return -ENOMEM;
			found = 1;
		}
	}
	return found;
}

static bool says_tag(const char *text)
{
	const char *slash = strrchr(text, '/');

	return strchr(slash ? slash : text, ':') || strchr(text, '@');
}

static int add(struct image_store *store, struct image_selection *selection, const char *text,
	       struct error *error)
{
	struct reference wanted;
	char full[REFERENCE_TEXT];
	const struct image *image;
	int rc = reference_parse(text, &wanted, NULL);
	const bool named = !rc && strncmp(text, "sha256:", 7) != 0;

	if (named && !says_tag(text)) {
		rc = add_repository(store, selection, &wanted);
		if (rc)
			return rc < 0 ? error_set(error, rc, "out of memory") : 0;
	}
	image = store_find_image(store, text, error);
	if (!image)
		return -ENOENT;
	if (named)
		reference_full(&wanted, full);
	rc = named && !wanted.digest.text[0] && store_find_name(store, full) == image
		 ? add_name(selection, image, &wanted)
	     : select_image(selection, image) ? 0
					      : -ENOMEM;
	return rc < 0 ? error_set(error, rc, "out of memory") : 0;
}

int image_store_select(struct image_store *store, const char *const *names, unsigned int count,
		       struct image_selection *out, struct error *error)
{
	struct image_selection selection = {0};
	int rc = 0;

	pthread_mutex_lock(&store->lock);
	for (unsigned int i = 0; !rc && i < count; i++)
		rc = add(store, &selection, names[i], error);
	pthread_mutex_unlock(&store->lock);
	if (rc < 0)
		image_selection_release(&selection);
	else
		*out = selection;
	return rc;
}

void image_selection_release(struct image_selection *selection)
{
	while (selection->count)
		json_decref(selection->images[--selection->count].names);
	free(selection->images);
	selection->images = NULL;
}

int image_store_write_layer(const struct image_store *store, const struct digest *chain,
			    bool original, const struct tar_sink *sink, const atomic_bool *cancel,
			    struct error *error)
{
	const struct tar_tree tree = {.name = "", .layer = true, .cancel = cancel};
	AUTO_FREE char *path = NULL;
	int rc;

	if (asprintf(&path, "%s/layers/%s", store->folder, layer_name_of(chain).text) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	AUTO_FD int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	AUTO_FD int root = openat(folder, "root", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (root < 0)
		return error_set(error, -errno, "%s: %s", path, strerror(errno));
	if (!original)
		return tar_tree_write(root, ".", &tree, sink, error);
	AUTO_FD int record = openat(folder, LAYER_SPLIT, O_RDONLY | O_CLOEXEC);
	rc = record < 0 ? -errno : tar_split_join(record, root, sink, cancel);
	return rc < 0 ? error_set(error, rc, "%s/" LAYER_SPLIT ": %s", path, strerror(-rc)) : 0;
}

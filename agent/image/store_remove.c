/* SPDX-License-Identifier: BSD-2-Clause */
/* Removing images, with dockerd's rules and words. */
#include <errno.h>
#include <string.h>

#include "agent/image/store_internal.h"

static bool is_name(const struct image *image, const char *name)
{
	struct reference reference;
	char full[REFERENCE_TEXT];

	if (reference_parse(name, &reference, NULL) < 0)
		return false;
	if (reference.digest.text[0])
		reference.tag[0] = '\0';
	reference_full(&reference, full);
	for (unsigned int i = 0; i < image->name_count; i++) {
		if (!strcmp(image->names[i], full))
			return true;
	}
	return false;
}

/* A name that looks like an ID is a name. */
static bool is_id(const char *name, const struct image *image)
{
	const char *hex = !strncmp(name, "sha256:", 7) ? name + 7 : name;
	return !is_name(image, name) && !strncmp(digest_hex(&image->id), hex, strlen(hex));
}

/*
 * Whether the image is known by one name in essence: at most one tag, and digests of the same
 * repository alone.
 */
static bool has_one_name(const struct image *image)
{
	struct reference first, other;
	unsigned int tags = 0;

	for (unsigned int i = 0; i < image->name_count; i++) {
		if (reference_parse(image->names[0], &first, NULL) < 0 ||
		    reference_parse(image->names[i], &other, NULL) < 0)
			continue;
		tags += other.tag[0] != '\0';
		if (!reference_same_name(&first, &other))
			return false;
	}
	return tags <= 1;
}

static void say(json_t *done, const char *what, const char *whom)
{
	json_array_append_new(done, json_pack("{s:s}", what, whom));
}

static void untag(struct image *image, unsigned int which, json_t *done)
{
	struct reference reference;
	char text[REFERENCE_TEXT];

	if (!reference_parse(image->names[which], &reference, NULL)) {
		reference_familiar(&reference, text);
		say(done, "Untagged", text);
	}
	store_words_remove(image->names, &image->name_count, image->names[which]);
}

static bool is_needed(const struct image_store *store, const struct digest *chain)
{
	for (unsigned int i = 0; i < store->image_count; i++) {
		const struct image *image = store->images[i];
		for (unsigned int j = 0; j < image->config.layer_count; j++) {
			if (digest_equal(&image->chains[j], chain))
				return true;
		}
	}
	return false;
}

static void delete_image(struct image_store *store, struct image *image, json_t *done)
{
	unsigned int at = 0;

	while (store->images[at] != image)
		at++;
	store->images[at] = store->images[--store->image_count];
	say(done, "Deleted", image->id.text);
	for (unsigned int i = image->config.layer_count; i--;) {
		if (!is_needed(store, &image->chains[i]))
			say(done, "Deleted", image->chains[i].text);
	}
	store_free_image(image);
}

static int check(const struct image *image, const char *name, bool by_id, bool force,
		 struct error *error)
{
	if (by_id && !force && !has_one_name(image))
		return error_set(
		    error, -EBUSY,
		    "conflict: unable to delete %.12s (must be forced) - image is referenced in "
		    "multiple repositories",
		    digest_hex(&image->id));
	if (!image->owner_count)
		return 0;
	if (by_id)
		return error_set(
		    error, -EBUSY,
		    "conflict: unable to delete %.12s (cannot be forced) - image is being used by "
		    "running container %.12s",
		    digest_hex(&image->id), image->owners[0]);
	if (!has_one_name(image) || force)
		return 0;
	return error_set(
	    error, -EBUSY,
	    "conflict: unable to remove repository reference \"%.300s\" (must force) - container "
	    "%.12s is using its referenced image %.12s",
	    name, image->owners[0], digest_hex(&image->id));
}

/* Those of a repository: with a tag, or by digest alone. True: there was one. */
static bool find_in_repository(const struct image *image, const struct reference *reference,
			       bool tags, unsigned int *which)
{
	struct reference other;

	for (*which = 0; *which < image->name_count; ++*which) {
		if (!reference_parse(image->names[*which], &other, NULL) &&
		    reference_same_name(reference, &other) && tags == (other.tag[0] != '\0'))
			return true;
	}
	return false;
}

static void take_name(struct image *image, const char *name, json_t *done)
{
	struct reference reference;
	char full[REFERENCE_TEXT];
	unsigned int which;

	if (reference_parse(name, &reference, NULL) < 0)
		return;
	if (reference.digest.text[0])
		reference.tag[0] = '\0';
	reference_full(&reference, full);
	for (which = 0; which < image->name_count; which++) {
		if (!strcmp(image->names[which], full)) {
			untag(image, which, done);
			break;
		}
	}
	/* The digest under which a repository had it goes with the last tag there. */
	while (reference.tag[0] && !find_in_repository(image, &reference, true, &which) &&
	       find_in_repository(image, &reference, false, &which))
		untag(image, which, done);
}

int image_store_remove(struct image_store *store, const char *name, bool force, json_t **done,
		       struct error *error)
{
	json_t *list = json_array();
	struct store_swept swept = {0};
	struct image *image;
	bool written = true;
	int rc = -ENOENT;

	pthread_mutex_lock(&store->lock);
	image = store_find_image(store, name, error);
	if (image) {
		const bool by_id = is_id(name, image);
		rc = check(image, name, by_id, force, error);
		if (!rc && by_id) {
			while (image->name_count)
				untag(image, 0, list);
		} else if (!rc) {
			take_name(image, name, list);
		}
		/* One that is in use only loses its name. */
		if (!rc && !image->name_count && !image->owner_count)
			delete_image(store, image, list);
		if (!rc)
			written = !store_index_write(store, NULL);
		if (!rc && !store->imports)
			swept = store_sweep(store);
	}
	pthread_mutex_unlock(&store->lock);
	store_delete_swept(store, swept);
	/* A full disk has room for the index only now. After a crash in between, the next start
	 * drops the image, because its files are gone. */
	if (!written) {
		pthread_mutex_lock(&store->lock);
		rc = store_index_write(store, error);
		pthread_mutex_unlock(&store->lock);
	}
	if (rc < 0)
		json_decref(list);
	else
		*done = list;
	return rc;
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/tar/image.h"

#include <errno.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/image/layer.h"
#include "control/base/cleanup.h"

enum { BLOCK = 128 << 10 };

static int copy(const struct import *import, int fd, struct blob_writer *writer,
		struct error *error)
{
	AUTO_FREE char *block = malloc(BLOCK);
	ssize_t got;
	int rc = 0;

	if (!block)
		return error_set(error, -ENOMEM, "out of memory");
	do {
		got = read(fd, block, BLOCK);
		/* Also at the end of the stream: a client that disconnects closes the pipe too. */
		if (import_canceled(import))
			return error_set(error, -ECANCELED, "canceled");
		if (got > 0)
			rc = blob_add(writer, block, (size_t)got, error);
		else if (got && errno != EINTR)
			rc = error_set(error, -errno, "reading the archive: %s", strerror(errno));
	} while (!rc && got);
	return rc;
}

/* What comes becomes a blob as it is. */
static int take_blob(const struct import *import, int fd, struct digest *blob, struct error *error)
{
	struct blob_writer writer;
	int rc = blob_begin(&writer, image_store_blobs(import->store), IMAGE_BLOB_MAX, error);

	if (rc < 0)
		return rc;
	rc = copy(import, fd, &writer, error);
	if (!rc)
		return blob_commit(&writer, NULL, blob, error);
	blob_drop(&writer);
	return rc;
}

static int find_diff_id(const struct import *import, const struct digest *blob,
			struct digest *diff_id, struct error *error)
{
	AUTO_FD int fd = blobs_read(image_store_blobs(import->store), blob);

	return fd < 0 ? error_set(error, fd, "layer: %s", strerror(-fd))
		      : layer_diff_id(fd, import->cancel, diff_id, error);
}

/* image-spec, config.md. */
static json_t *make_config(const struct import *import, const struct tar_image *image,
			   const struct digest *diff_id)
{
	const struct platform *platform = &import->platform;
	struct timespec now;
	char created[64];
	struct tm time;
	size_t length;

	clock_gettime(CLOCK_REALTIME, &now);
	gmtime_r(&now.tv_sec, &time);
	length = strftime(created, sizeof(created), "%Y-%m-%dT%H:%M:%S", &time);
	snprintf(created + length, sizeof(created) - length, ".%09ldZ", now.tv_nsec);
	return json_pack("{s:s, s:s, s:s*, s:s, s:s, s:O, s:{s:s, s:[s]}, s:[{s:s, s:s}]}", "os",
			 platform->os, "architecture", platform->architecture, "variant",
			 platform->variant[0] ? platform->variant : NULL, "created", created,
			 "comment", image->comment, "config", image->run, "rootfs", "type", "layers", "diff_ids",
			 diff_id->text, "history", "created", created, "comment", image->comment);
}

static int add_config(const struct import *import, const json_t *json, struct digest *id,
		      struct error *error)
{
	AUTO_FREE char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
	struct blob_writer writer;
	int rc;

	if (!text)
		return error_set(error, -EINVAL, "image config: contains invalid UTF-8");
	rc = blob_begin(&writer, image_store_blobs(import->store), IMAGE_CONFIG_MAX, error);
	if (rc < 0)
		return rc;
	rc = blob_add(&writer, text, strlen(text), error);
	if (!rc)
		return blob_commit(&writer, NULL, id, error);
	blob_drop(&writer);
	return rc;
}

static int add(const struct import *import, int fd, const struct tar_image *image,
	       struct digest *id, struct error *error)
{
	AUTO_JSON json_t *json = NULL;
	struct image_config config;
	struct digest blob, diff_id;
	int rc = take_blob(import, fd, &blob, error);

	rc = rc < 0 ? rc : find_diff_id(import, &blob, &diff_id, error);
	if (rc < 0)
		return rc;
	json = make_config(import, image, &diff_id);
	rc = add_config(import, json, id, error);
	rc = rc < 0 ? rc : install_config(import, id, &config, error);
	if (rc < 0)
		return rc;
	if (!install_has_layer(import, &config, 0))
		rc = install_layer(import, &config, 0, &blob, error);
	image_config_release(&config);
	return rc < 0 ? rc
		      : image_store_add(import->store,
					&(struct image_new){.config = *id,
							    .names = image->name,
							    .name_count = image->name ? 1 : 0},
					1, error);
}

int tar_image_add(struct image_store *store, int fd, const struct tar_image *image,
		  const struct import_progress *progress, const atomic_bool *cancel,
		  struct digest *id, struct error *error)
{
	const struct import import = {store, *progress, cancel,
				      image->platform.os[0] ? image->platform : platform_of_host()};
	int rc;

	image_store_import_begin(store);
	rc = add(&import, fd, image, id, error);
	image_store_import_end(store);
	return rc;
}

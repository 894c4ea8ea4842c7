/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/layers.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/image/image_limits.h"
#include "agent/image/layer.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/rooted.h"

int layers_open(struct layers *layers, char *folder, struct error *error)
{
	AUTO_FREE char *path = NULL;
	const int rc =
	    asprintf(&path, "%s/layers", folder) < 0 ? -ENOMEM : durable_make_private(path);

	if (rc < 0)
		return error_set(error, rc, "%s/layers: %s", folder, strerror(-rc));
	layers->folder = folder;
	return 0;
}

struct layer_name layer_name_of(const struct digest *chain)
{
	struct layer_name name;

	memcpy(name.text, digest_hex(chain), LAYER_NAME);
	name.text[LAYER_NAME] = '\0';
	return name;
}

int layers_find(const struct layers *layers, const struct digest *chain, uint64_t *size_bytes)
{
	AUTO_FREE char *path = NULL, *text = NULL;
	size_t length;
	uint64_t size;
	int rc;

	if (asprintf(&path, "%s/layers/%s/chain", layers->folder, layer_name_of(chain).text) < 0)
		return -ENOMEM;
	rc = durable_read(path, DIGEST_SIZE + 32, &text, &length);
	if (durable_is_transient(rc))
		return rc;
	if (rc < 0 || strncmp(text, chain->text, DIGEST_TEXT) != 0 ||
	    sscanf(text + DIGEST_TEXT, " %" SCNu64, &size) != 1)
		return -ENOENT;
	if (size_bytes)
		*size_bytes = size;
	return 0;
}

/* Unpacks it, and notes how its tar is made again. */
static int unpack(const char *folder, int root, int blob, const atomic_bool *cancel,
		  struct layer_result *result, struct error *error)
{
	struct layer_limits limits = {LAYER_UNPACKED_MAX, LAYER_ENTRIES_MAX, cancel, NULL};
	AUTO_FREE char *path = NULL;
	int rc, ended, fd;

	if (asprintf(&path, "%s/" LAYER_SPLIT, folder) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
	rc = fd < 0 ? -errno : tar_split_begin(fd, &limits.split);
	if (rc < 0)
		return error_set(error, rc, "%s: %s", path, strerror(-rc));
	rc = layer_unpack(blob, root, &limits, result, error);
	ended = tar_split_end(limits.split);
	return rc < 0 || !ended ? rc : error_set(error, ended, "%s: %s", path, strerror(-ended));
}

/* What is in a layer's folder, synced with all that was written for it. */
static int fill(const char *folder, const struct digest *chain, const struct digest *diff_id,
		int blob, const atomic_bool *cancel, uint64_t *left_out, struct error *error)
{
	struct layer_result result;
	AUTO_FREE char *root = NULL;
	char text[DIGEST_SIZE + 32];
	int rc, length;

	if (asprintf(&root, "%s/root", folder) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	if (mkdir(root, 0755) < 0 || chmod(root, 0755) < 0)
		return error_set(error, -errno, "%s: %s", root, strerror(errno));
	AUTO_FD int fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return error_set(error, -errno, "%s: %s", root, strerror(errno));
	rc = unpack(folder, fd, blob, cancel, &result, error);
	if (rc < 0)
		return rc;
	if (!digest_equal(&result.diff_id, diff_id))
		return error_set(error, -EBADMSG, "layer: its content has the digest %s and not %s",
				 result.diff_id.text, diff_id->text);
	*left_out = result.left_out;
	/* One sync of the file system instead of one for each of ten thousand files. */
	length = snprintf(text, sizeof(text), "%s %" PRIu64 "\n", chain->text, result.size_bytes);
	rc = syncfs(fd) < 0 ? -errno : durable_write(folder, "chain", text, (size_t)length, 0400);
	return rc < 0 ? error_set(error, rc, "%s: %s", folder, strerror(-rc)) : 0;
}

static int give_name(const struct layers *layers, const char *from, const struct digest *chain,
		     struct error *error)
{
	AUTO_FREE char *folder = NULL, *to = NULL;
	int rc;

	if (asprintf(&folder, "%s/layers", layers->folder) < 0 ||
	    asprintf(&to, "%s/%s", folder, layer_name_of(chain).text) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	rc = rename(from, to) < 0 ? -errno : durable_sync_folder(folder);
	/* Another unpacked the same one meanwhile. */
	if ((rc == -ENOTEMPTY || rc == -EEXIST) && !layers_find(layers, chain, NULL))
		return 0;
	return rc < 0 ? error_set(error, rc, "%s: %s", to, strerror(-rc)) : 0;
}

int layers_add(const struct layers *layers, const struct digest *chain,
	       const struct digest *diff_id, int blob, const atomic_bool *cancel,
	       uint64_t *left_out, struct error *error)
{
	AUTO_FREE char *beside = NULL;
	int rc;

	*left_out = 0;
	if (!layers_find(layers, chain, NULL))
		return 0;
	if (asprintf(&beside, "%s/tmp/layer-XXXXXX", layers->folder) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	if (!mkdtemp(beside))
		return error_set(error, -errno, "%s: %s", beside, strerror(errno));
	rc = fill(beside, chain, diff_id, blob, cancel, left_out, error);
	rc = rc < 0 ? rc : give_name(layers, beside, chain, error);
	/* It is gone if it got its name. */
	tree_delete(AT_FDCWD, beside);
	return rc;
}

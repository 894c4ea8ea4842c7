/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/tar/out.h"

#include <errno.h>
#include <stdbool.h>

enum { BLOCK = 64 << 10 };

static __thread bool discards; /* during give_up() */

static la_ssize_t put(struct archive *tar, void *arg, const void *bytes, size_t size)
{
	const struct tar_sink *sink = arg;
	const int rc = discards ? 0 : sink->put(sink->arg, bytes, size);

	if (!rc)
		return (la_ssize_t)size;
	archive_set_error(tar, -rc, "cannot write the archive");
	return -1;
}

struct archive *tar_out_open(const struct tar_sink *sink)
{
	struct archive *tar = archive_write_new();

	if (!tar)
		return NULL;
	/* Names that are not ASCII go as they are, each with a warning, because the locale is C. */
	archive_write_set_format_pax_restricted(tar);
	if (archive_write_set_bytes_per_block(tar, BLOCK) == ARCHIVE_OK &&
	    archive_write_set_bytes_in_last_block(tar, 1) == ARCHIVE_OK &&
	    archive_write_open(tar, (void *)sink, NULL, put, NULL) == ARCHIVE_OK)
		return tar;
	archive_write_free(tar);
	return NULL;
}

int tar_out_error(struct archive *tar, int result)
{
	if (result >= ARCHIVE_WARN)
		return 0;
	return archive_errno(tar) > 0 ? -archive_errno(tar) : -EIO;
}

/* libarchive frees its buffer only when it writes the archive's end, which the reader must not get. */
static void give_up(struct archive *tar)
{
	archive_write_fail(tar); /* or the entry would be filled up first */
	discards = true;
	archive_write_close(tar);
	discards = false;
}

int tar_out_close(struct archive *tar, int rc)
{
	if (rc < 0)
		give_up(tar);
	else
		rc = tar_out_error(tar, archive_write_close(tar));
	archive_write_free(tar);
	return rc;
}

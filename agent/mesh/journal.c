/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/journal.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"

enum {
	HEAD_SIZE = 8,
	LONG_SIZE = 1 << 20, /* so much may come on top whatever there is */
	FILE_SIZE_MAX = 1 << 30,
};

/* The next message; NULL: the end, or damage. */
static Fl__MeshUpdate *read_next(const uint8_t *bytes, size_t length, size_t *at)
{
	uint32_t head[2];
	Fl__MeshUpdate *update;

	if (length - *at < HEAD_SIZE)
		return NULL;
	memcpy(head, bytes + *at, HEAD_SIZE);
	head[0] = le32toh(head[0]);
	if (head[0] > length - *at - HEAD_SIZE ||
	    crc32(0, bytes + *at + HEAD_SIZE, head[0]) != le32toh(head[1]))
		return NULL;
	update = fl__mesh_update__unpack(NULL, head[0], bytes + *at + HEAD_SIZE);
	if (update)
		*at += HEAD_SIZE + head[0];
	return update;
}

int mesh_journal_open(struct mesh_journal *file, const char *folder,
		      void (*each)(void *context, const Fl__MeshUpdate *update), void *context)
{
	AUTO_FREE char *bytes = NULL;
	Fl__MeshUpdate *update;
	size_t length = 0, at = 0;
	int rc;

	*file = (struct mesh_journal){.fd = -1};
	if (asprintf(&file->path, "%s/mesh", folder) < 0) {
		file->path = NULL;
		return -ENOMEM;
	}
	rc = durable_read(file->path, FILE_SIZE_MAX, &bytes, &length);
	if (rc)
		return durable_is_transient(rc) ? rc : 0;
	while ((update = read_next((const uint8_t *)bytes, length, &at))) {
		each(context, update);
		fl__mesh_update__free_unpacked(update, NULL);
	}
	file->fd = open(file->path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
	if (file->fd < 0 || ftruncate(file->fd, (off_t)at))
		mesh_journal_remove(file);
	file->size = file->size_first = at;
	return 0;
}

void mesh_journal_close(struct mesh_journal *file)
{
	if (file->fd >= 0)
		close(file->fd);
	free(file->path);
	*file = (struct mesh_journal){.fd = -1};
}

void mesh_journal_remove(struct mesh_journal *file)
{
	if (file->fd >= 0)
		close(file->fd);
	file->fd = -1;
	unlink(file->path);
}

static int add_to(int fd, const Fl__MeshUpdate *update, size_t *size)
{
	const size_t length = fl__mesh_update__get_packed_size(update);
	AUTO_FREE uint8_t *bytes = malloc(HEAD_SIZE + length);
	uint32_t head[2];
	int rc;

	if (!bytes)
		return -ENOMEM;
	if (length > FILE_SIZE_MAX)
		return -EFBIG;
	fl__mesh_update__pack(update, bytes + HEAD_SIZE);
	head[0] = htole32((uint32_t)length);
	head[1] = htole32((uint32_t)crc32(0, bytes + HEAD_SIZE, (uInt)length));
	memcpy(bytes, head, HEAD_SIZE);
	rc = durable_write_all(fd, bytes, HEAD_SIZE + length);
	if (!rc)
		*size += HEAD_SIZE + length;
	return rc;
}

int mesh_journal_add(struct mesh_journal *file, const Fl__MeshUpdate *update)
{
	int rc;

	if (file->fd < 0)
		return mesh_journal_replace(file, update);
	rc = add_to(file->fd, update, &file->size);
	if (rc)
		mesh_journal_remove(file);
	return rc;
}

int mesh_journal_replace(struct mesh_journal *file, const Fl__MeshUpdate *whole)
{
	AUTO_FREE char *beside = NULL;
	AUTO_FD int fd = -1;
	size_t size = 0;
	int rc = asprintf(&beside, "%s.new", file->path) < 0 ? -ENOMEM : 0;

	if (rc) {
		beside = NULL;
		return rc;
	}
	fd = open(beside, O_WRONLY | O_APPEND | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
	rc = fd < 0 ? -errno : add_to(fd, whole, &size);
	if (!rc && rename(beside, file->path))
		rc = -errno;
	if (rc) {
		unlink(beside);
		mesh_journal_remove(file);
		return rc;
	}
	if (file->fd >= 0)
		close(file->fd);
	file->fd = steal_fd(&fd);
	file->size = file->size_first = size;
	return 0;
}

bool mesh_journal_is_long(const struct mesh_journal *file)
{
	return file->size > 2 * file->size_first + LONG_SIZE;
}

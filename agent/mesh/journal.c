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
	RESERVE_SIZE = 1 << 20, /* allocated beyond its end, for changes that come while the disk is full */
};

static const char *const names[MESH_JOURNAL_PLACES] = {"mesh.unsaved", "mesh.new", "mesh"};

struct path {
	char text[PATH_MAX];
};

static const char *folder_of(const struct mesh_journal *file, enum mesh_journal_place place)
{
	return place == MESH_JOURNAL_UNSAVED ? file->run_folder : file->folder;
}

static struct path path_of(const struct mesh_journal *file, enum mesh_journal_place place)
{
	struct path path;

	snprintf(path.text, sizeof(path.text), "%s/%s", folder_of(file, place), names[place]);
	return path;
}

static void leave_file(struct mesh_journal *file)
{
	cleanup_fd(&file->fd);
	file->fd = -1;
	file->sync.is_outdated = true;
}

static int append_at(struct mesh_journal *file, enum mesh_journal_place place, size_t size)
{
	file->fd = open(path_of(file, place).text, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
	if (file->fd < 0)
		return -errno;
	file->place = place;
	file->size = file->size_first = size;
	file->is_dirty = true;
	return 0;
}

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

/* -ENOENT: no whole message is there. */
static int read_place(struct mesh_journal *file, enum mesh_journal_place place,
		      void (*each)(void *context, const Fl__MeshUpdate *update), void *context)
{
	AUTO_FREE char *bytes = NULL;
	Fl__MeshUpdate *update;
	size_t length = 0, at = 0;
	const int rc = durable_read(path_of(file, place).text, FILE_SIZE_MAX, &bytes, &length);

	if (rc)
		return durable_is_transient(rc) ? rc : -ENOENT;
	while ((update = read_next((const uint8_t *)bytes, length, &at))) {
		each(context, update);
		fl__mesh_update__free_unpacked(update, NULL);
	}
	if (!at)
		return -ENOENT;
	file->error = append_at(file, place, at);
	if (!file->error && at < length && ftruncate(file->fd, (off_t)at)) {
		file->error = -errno;
		leave_file(file);
	}
	if (place == MESH_JOURNAL_UNSAVED)
		file->error = -EAGAIN;
	return 0;
}

int mesh_journal_open(struct mesh_journal *file, const char *folder, const char *run_folder,
		      void (*each)(void *context, const Fl__MeshUpdate *update), void *context)
{
	*file = (struct mesh_journal){.folder = strdup(folder), .run_folder = strdup(run_folder), .fd = -1, .sync.fd = -1};
	if (!file->folder || !file->run_folder)
		return -ENOMEM;
	for (enum mesh_journal_place place = 0; place < MESH_JOURNAL_PLACES; place++) {
		const int rc = read_place(file, place, each, context);

		if (rc != -ENOENT)
			return rc;
	}
	return 0;
}

void mesh_journal_close(struct mesh_journal *file)
{
	leave_file(file);
	free(steal_ptr(&file->folder));
	free(steal_ptr(&file->run_folder));
}

/* In this order a sync under way cannot bring a file back. */
void mesh_journal_remove(struct mesh_journal *file)
{
	bool was_there = false;

	leave_file(file);
	file->error = 0;
	for (enum mesh_journal_place place = 0; place < MESH_JOURNAL_PLACES; place++)
		was_there |= !unlink(path_of(file, place).text);
	if (was_there)
		(void)durable_sync_folder(file->folder);
}

/* *out is for free(). */
static int pack(const Fl__MeshUpdate *update, uint8_t **out, size_t *size)
{
	const size_t length = fl__mesh_update__get_packed_size(update);
	uint32_t head[2];
	uint8_t *bytes;

	if (length > FILE_SIZE_MAX)
		return -EFBIG;
	bytes = malloc(HEAD_SIZE + length);
	if (!bytes)
		return -ENOMEM;
	fl__mesh_update__pack(update, bytes + HEAD_SIZE);
	head[0] = htole32((uint32_t)length);
	head[1] = htole32((uint32_t)crc32(0, bytes + HEAD_SIZE, (uInt)length));
	memcpy(bytes, head, HEAD_SIZE);
	*out = bytes;
	*size = HEAD_SIZE + length;
	return 0;
}

int mesh_journal_add(struct mesh_journal *file, const Fl__MeshUpdate *update)
{
	AUTO_FREE uint8_t *bytes = NULL;
	size_t size;
	int rc;

	if (file->fd < 0 && file->error)
		return file->error;
	if (file->fd < 0)
		return mesh_journal_replace(file, update);
	rc = pack(update, &bytes, &size);
	if (!rc)
		rc = durable_write_all(file->fd, bytes, size);
	if (rc) {
		leave_file(file);
		file->error = rc;
		return rc;
	}
	file->size += size;
	file->is_dirty = true;
	return 0;
}

static int write_anew(struct mesh_journal *file, enum mesh_journal_place place, const Fl__MeshUpdate *whole)
{
	AUTO_FREE uint8_t *bytes = NULL;
	size_t size;
	int rc = pack(whole, &bytes, &size);

	if (!rc)
		rc = durable_replace(folder_of(file, place), names[place], bytes, size, 0600);
	if (!rc)
		rc = append_at(file, place, size);
	return rc;
}

/* Then a new file of that name would take the saved one's place without a sync. */
static bool is_being_renamed(const struct mesh_journal *file)
{
	return file->sync.fd >= 0 && file->sync.renames;
}

int mesh_journal_replace(struct mesh_journal *file, const Fl__MeshUpdate *whole)
{
	leave_file(file);
	if (is_being_renamed(file))
		file->error = -EAGAIN;
	else
		file->error = write_anew(file, MESH_JOURNAL_NEW, whole);
	if (file->error)
		(void)write_anew(file, MESH_JOURNAL_UNSAVED, whole);
	else
		unlink(path_of(file, MESH_JOURNAL_UNSAVED).text);
	return file->error;
}

bool mesh_journal_is_long(const struct mesh_journal *file)
{
	return file->size > 2 * file->size_first + LONG_SIZE && !is_being_renamed(file);
}

void mesh_journal_begin_sync(struct mesh_journal *file)
{
	const bool is_needed = file->is_dirty && file->fd >= 0 && !file->error;

	file->is_dirty = false;
	if (!is_needed)
		return;
	file->sync.renames = file->place == MESH_JOURNAL_NEW;
	file->sync.is_outdated = false;
	file->sync.fd = fcntl(file->fd, F_DUPFD_CLOEXEC, 0);
	if (file->sync.fd < 0)
		file->error = -errno;
}

static int sync_file(const struct mesh_journal *file)
{
	const int fd = file->sync.fd;

	(void)fallocate(fd, FALLOC_FL_KEEP_SIZE, lseek(fd, 0, SEEK_END), RESERVE_SIZE);
	if (fsync(fd))
		return -errno;
	if (file->sync.renames && rename(path_of(file, MESH_JOURNAL_NEW).text, path_of(file, MESH_JOURNAL_SAVED).text))
		return -errno;
	/* Also without a rename: an agent before this one may have been killed right after its own. */
	return durable_sync_folder(file->folder);
}

void mesh_journal_sync(struct mesh_journal *file)
{
	if (file->sync.fd >= 0)
		file->sync.result = sync_file(file);
}

/* After a failed fsync the kernel may have dropped the pages, so the file must be written anew. */
int mesh_journal_end_sync(struct mesh_journal *file)
{
	AUTO_FD int fd = steal_fd(&file->sync.fd);

	if (fd < 0 || file->sync.is_outdated)
		return file->error;
	file->error = file->sync.result;
	if (!file->error)
		file->place = MESH_JOURNAL_SAVED;
	return file->error;
}

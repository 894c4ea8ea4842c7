/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/message_files.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "lbtables/array.h"

enum { ID_MAX = 64, FILE_MAX = 16 << 20 };

const char *message_files_id(const ProtobufCMessage *message)
{
	const char *const *id =
	    (const void *)((const char *)message + message->descriptor->fields[0].offset);
	return *id ? *id : "";
}

bool message_files_id_valid(const char *id)
{
	const size_t length = strlen(id);

	return length && length <= ID_MAX &&
	       strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") ==
		   length;
}

int message_files_write(const char *folder, const ProtobufCMessage *message)
{
	const size_t size = protobuf_c_message_get_packed_size(message);
	AUTO_FREE uint8_t *bytes = malloc(size + 1);

	if (!bytes)
		return -ENOMEM;
	protobuf_c_message_pack(message, bytes);
	return durable_replace(folder, message_files_id(message), bytes, size, 0600);
}

static ssize_t index_of(const struct message_files *files, const char *id)
{
	for (size_t i = 0; i < files->count; i++) {
		if (!strcmp(message_files_id(files->items[i]), id))
			return (ssize_t)i;
	}
	return -1;
}

/* Takes the message over. */
static int add(struct message_files *files, ProtobufCMessage *message)
{
	if (!ARRAY_ADD(files->items, files->count, message)) {
		protobuf_c_message_free_unpacked(message, NULL);
		return -ENOMEM;
	}
	return 0;
}

static int read_one(struct message_files *files, const char *name)
{
	AUTO_FREE char *path = NULL, *bytes = NULL;
	ProtobufCMessage *message;
	size_t length;
	int rc;

	if (asprintf(&path, "%s/%s", files->folder, name) < 0)
		return -ENOMEM;
	rc = durable_read(path, FILE_MAX, &bytes, &length);
	if (durable_is_transient(rc))
		return rc;
	message =
	    rc < 0 ? NULL
		   : protobuf_c_message_unpack(files->kind, NULL, length, (const uint8_t *)bytes);
	if (message && !strcmp(message_files_id(message), name))
		return add(files, message);
	if (message)
		protobuf_c_message_free_unpacked(message, NULL);
	unlink(path);
	return 0;
}

int message_files_open(struct message_files *files, const ProtobufCMessageDescriptor *kind,
		       const char *parent, const char *name)
{
	const struct dirent *entry;
	int rc;

	*files = (struct message_files){.kind = kind};
	if (asprintf(&files->folder, "%s/%s", parent, name) < 0) {
		files->folder = NULL;
		return -ENOMEM;
	}
	rc = durable_make_private(files->folder);
	if (rc < 0)
		return rc;
	AUTO_DIR DIR *dir = opendir(files->folder);
	if (!dir)
		return -errno;
	while (!rc && (errno = 0, entry = readdir(dir))) {
		if (entry->d_name[0] != '.')
			rc = read_one(files, entry->d_name);
	}
	return rc ? rc : -errno;
}

void message_files_close(struct message_files *files)
{
	for (size_t i = 0; i < files->count; i++)
		protobuf_c_message_free_unpacked(files->items[i], NULL);
	free(files->items);
	free(files->folder);
	*files = (struct message_files){0};
}

const void *message_files_find(const struct message_files *files, const char *id)
{
	const ssize_t at = id ? index_of(files, id) : -1;

	return at < 0 ? NULL : files->items[at];
}

int message_files_put(struct message_files *files, const ProtobufCMessage *message)
{
	ProtobufCMessage *copy;
	ssize_t at;
	int rc;

	if (!message_files_id_valid(message_files_id(message)))
		return -EINVAL;
	copy = message_copy(message);
	if (!copy)
		return -ENOMEM;
	rc = message_files_write(files->folder, copy);
	if (rc < 0) {
		protobuf_c_message_free_unpacked(copy, NULL);
		return rc;
	}
	at = index_of(files, message_files_id(copy));
	if (at < 0)
		return add(files, copy);
	protobuf_c_message_free_unpacked(files->items[at], NULL);
	files->items[at] = copy;
	return 0;
}

static void remove_at(struct message_files *files, size_t at)
{
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/%s", files->folder, message_files_id(files->items[at])) >= 0)
		unlink(path);
	protobuf_c_message_free_unpacked(files->items[at], NULL);
	files->items[at] = files->items[--files->count];
}

void message_files_remove(struct message_files *files, const char *id)
{
	const ssize_t at = index_of(files, id);

	if (at >= 0)
		remove_at(files, (size_t)at);
}

void message_files_retain(struct message_files *files, ProtobufCMessage *const *list, size_t count)
{
	for (size_t i = files->count; i--;) {
		bool named = false;

		for (size_t j = 0; !named && j < count; j++)
			named =
			    !strcmp(message_files_id(list[j]), message_files_id(files->items[i]));
		if (!named)
			remove_at(files, i);
	}
}

int message_files_memory_folder(const char *path)
{
	struct statfs system;
	int rc = durable_make_private(path);

	if (rc < 0)
		return rc;
	if (statfs(path, &system) < 0)
		return -errno;
	if (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC)
		return 0;
	return mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0700") < 0
		   ? -errno
		   : 0;
}

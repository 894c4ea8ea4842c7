/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_DURABLE_H
#define FL_CONTROL_BASE_DURABLE_H
/*
 * Files that are there whole or not at all, also after a power cut: written beside, synced,
 * renamed, the folder synced. All functions block, and return 0 or a negative errno.
 */
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/*
 * Whether a negative errno tells of the machine and not of the file: the next try may succeed.
 * A file that failed so must not be taken for missing or damaged.
 */
static inline bool durable_is_transient(int rc)
{
	return rc == -EMFILE || rc == -ENFILE || rc == -ENOMEM || rc == -EIO;
}

/* mkdir -p of a path, mode 0755 for what is missing above it; the last part gets `mode`. */
int durable_make_folder(const char *path, mode_t mode);

/* The same, 0700, for what no other account of the node may pass: also where it is there already,
 * and open. */
int durable_make_private(const char *path);

/* Makes what was renamed or made in a folder survive a power cut. */
int durable_sync_folder(const char *path);

/* The same for a file or folder that others have made, and for the folders that lead to it, as far as they allow it. */
void durable_sync_path(const char *path);

/* Replaces folder/name. On an error the old file is still there, and nothing else. */
int durable_write(const char *folder, const char *name, const void *bytes, size_t length,
		  mode_t mode);

/*
 * The same, but for what means nothing after a power cut (a running container's files): whole or
 * not at all for whoever reads it, however the writer dies, without waiting for the disk.
 */
int durable_replace(const char *folder, const char *name, const void *bytes, size_t length,
		    mode_t mode);

/* Writes all bytes, whatever write() does in pieces. */
int durable_write_all(int fd, const void *bytes, size_t length);

/*
 * Reads a file of at most length_max bytes; a NUL follows the last. The caller frees *bytes.
 * -EFBIG if it is longer. Does not follow a symbolic link, and reads regular files alone.
 */
int durable_read(const char *path, size_t length_max, char **bytes, size_t *length);
int durable_read_fd(int fd, size_t length_max, char **bytes, size_t *length);

/* The same in a folder that is open, by its descriptor; nobody else writes to it. What is no plain file is
 * -EINVAL. */
int durable_read_at(int folder, const char *name, size_t length_max, char **bytes, size_t *length);
int durable_write_at(int folder, const char *name, const void *bytes, size_t length, mode_t mode);
/* What `to` was is gone. */
int durable_rename_at(int folder, const char *from, const char *to);
int durable_remove_at(int folder, const char *name); /* 0 also where there is none */
/* The folder path/name, made where it is missing: its descriptor. */
int durable_open_folder(const char *path, const char *name, mode_t mode);
#endif

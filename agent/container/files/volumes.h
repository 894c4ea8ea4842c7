/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_FILES_VOLUMES_H
#define FL_AGENT_CONTAINER_FILES_VOLUMES_H
/*
 * Named volumes of the local driver: FOLDER/NAME/_data, for as long as nobody removes them; beside
 * it labels.json and options.json, where there are any. All block.
 */
#include <jansson.h>
#include <stdbool.h>

#include "lbtables/error.h"

/* docker's: [a-zA-Z0-9][a-zA-Z0-9_.-]+ */
bool volume_name_valid(const char *name);

/* What a new one is to have: objects of texts; each may be NULL. options: "type", "device" and "o",
 * as mount(8) takes them. */
struct volume_wish {
	const json_t *labels, *options;
};
/* -EINVAL: no volume can have this name or these options. Pure. */
int volume_check(const char *name, const json_t *options, struct error *error);
/* Its folder, made if it is not there; one that is stays as it is. wish: may be NULL. The caller
 * frees *path. */
int volume_open(const char *folder, const char *name, const struct volume_wish *wish, char **path,
		struct error *error);

/*
 * volume_mount.c: mounts what the volume's options say on its folder, unless it is there. It stays
 * until the volume is removed, or the node starts anew. Of one without options: 0.
 */
int volume_mount(const char *folder, const char *name, struct error *error);
/* The same for each named volume among a container's mounts, as its record lists them. */
int volumes_mount(const char *folder, const json_t *mounts, struct error *error);
int volume_unmount(const char *folder, const char *name, struct error *error);
/* Undoes volume_mount for all volumes; other mounts stay. Returns the first error. */
int volumes_unmount_all(const char *folder, struct error *error);

/* One of its files, or null; a new reference. NULL: it cannot be read now. */
json_t *volume_read_object(const char *folder, const char *name, const char *file);

/* -ENOENT "get X: no such volume". That no container uses it is the caller's to know. */
int volume_remove(const char *folder, const char *name, struct error *error);

/* A new list, as GET /volumes has it, without those whose files cannot be read now: they must not be
 * pruned for lack of a label. NULL: out of memory. */
json_t *volumes_list(const char *folder);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
/* Volumes that are mounted: `docker volume create -o type=nfs -o o=addr=nas -o device=:/data`. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "agent/container/files/volumes.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

enum { DATA_MAX = 4096 }; /* what the kernel reads */

/* mount(8)'s words for the kernel's flags; all others are for the file system. */
static const struct {
	const char *word;
	unsigned long set, clear;
} words[] = {{"defaults", 0, 0},           {"rw", 0, MS_RDONLY},
	     {"ro", MS_RDONLY, 0},         {"nosuid", MS_NOSUID, 0},
	     {"suid", 0, MS_NOSUID},       {"nodev", MS_NODEV, 0},
	     {"dev", 0, MS_NODEV},         {"noexec", MS_NOEXEC, 0},
	     {"exec", 0, MS_NOEXEC},       {"sync", MS_SYNCHRONOUS, 0},
	     {"async", 0, MS_SYNCHRONOUS}, {"dirsync", MS_DIRSYNC, 0},
	     {"noatime", MS_NOATIME, 0},   {"nodiratime", MS_NODIRATIME, 0},
	     {"relatime", MS_RELATIME, 0}, {"strictatime", MS_STRICTATIME, 0},
	     {"bind", MS_BIND, 0},         {"rbind", MS_BIND | MS_REC, 0}};

struct order {
	const char *type, *device;
	unsigned long flags;
	char data[DATA_MAX];
};

/* NFS in the kernel knows addresses alone. */
static void write_address(const char *host, char *text, size_t size)
{
	struct addrinfo *found = NULL;

	snprintf(text, size, "%s", host);
	if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found))
		return;
	getnameinfo(found->ai_addr, found->ai_addrlen, text, (socklen_t)size, NULL, 0,
		    NI_NUMERICHOST);
	freeaddrinfo(found);
}

static void take_word(struct order *order, const char *word)
{
	const size_t used = strlen(order->data), room = sizeof(order->data) - used;
	const char *comma = used ? "," : "";
	char address[NI_MAXHOST];

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if (strcmp(word, words[i].word) != 0)
			continue;
		order->flags = (order->flags | words[i].set) & ~words[i].clear;
		return;
	}
	if (!strncmp(word, "addr=", 5)) {
		write_address(word + 5, address, sizeof(address));
		snprintf(order->data + used, room, "%saddr=%s", comma, address);
	} else {
		snprintf(order->data + used, room, "%s%s", comma, word);
	}
}

static int do_mount(const struct order *order, const char *path)
{
	if (mount(order->device, path, order->type, order->flags, order->data) < 0)
		return -errno;
	/* The kernel takes a bind's other flags only afterwards. */
	if ((order->flags & MS_BIND) && (order->flags & ~(unsigned long)(MS_BIND | MS_REC)) &&
	    mount(NULL, path, NULL, order->flags | MS_REMOUNT, NULL) < 0) {
		const int rc = -errno;

		umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
		return rc;
	}
	return 0;
}

static bool is_mounted(const char *path)
{
	struct statx stat;

	return !statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, 0, &stat) &&
	       (stat.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

int volume_mount(const char *folder, const char *name, struct error *error)
{
	AUTO_JSON json_t *options = volume_read_object(folder, name, "options.json");
	const char *list = json_text(options, "o");
	struct order order = {.type = json_text(options, "type"),
			      .device = json_text(options, "device")};
	AUTO_FREE char *path = NULL, *copy = strdup(list ? list : "");
	char *save = NULL;
	int rc;

	if (!options)
		return error_set(error, -EIO, "volume %s: cannot read %s/%s/options.json", name,
				 folder, name);
	if (!order.type || !order.device)
		return 0;
	if (!copy || asprintf(&path, "%s/%s/_data", folder, name) < 0) {
		path = NULL;
		return error_set(error, -ENOMEM, "out of memory");
	}
	if (is_mounted(path))
		return 0;
	for (const char *word = strtok_r(copy, ",", &save); word; word = strtok_r(NULL, ",", &save))
		take_word(&order, word);
	rc = do_mount(&order, path);
	return rc < 0 ? error_set(
			    error, rc,
			    "error while mounting volume '%s': failed to mount local volume: mount "
			    "%.200s:%s, flags: 0x%lx, data: %.200s: %s",
			    path, order.device, path, order.flags, order.data, strerror(-rc))
		      : 0;
}

int volumes_mount(const char *folder, const json_t *mounts, struct error *error)
{
	const json_t *one;
	int rc = 0;
	size_t i;

	json_array_foreach (mounts, i, one) {
		const char *type = json_text(one, "Type"), *name = json_text(one, "Name");

		if (!rc && type && !strcmp(type, "volume") && name && *name)
			rc = volume_mount(folder, name, error);
	}
	return rc;
}

int volume_unmount(const char *folder, const char *name, struct error *error)
{
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/%s/_data", folder, name) < 0) {
		path = NULL;
		return error_set(error, -ENOMEM, "out of memory");
	}
	if (is_mounted(path) && umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0)
		return error_set(error, -errno, "remove %s: cannot unmount it: %s", name,
				 strerror(errno));
	return 0;
}

int volumes_unmount_all(const char *folder, struct error *error)
{
	AUTO_DIR DIR *dir = opendir(folder);
	const struct dirent *entry;
	struct error later;
	int first = 0;

	while (dir && (entry = readdir(dir))) {
		AUTO_JSON json_t *options =
		    *entry->d_name == '.' ? NULL : volume_read_object(folder, entry->d_name, "options.json");
		const int rc = json_text(options, "type") && json_text(options, "device")
				   ? volume_unmount(folder, entry->d_name, first ? &later : error)
				   : 0;

		first = first ? first : rc;
	}
	return first;
}

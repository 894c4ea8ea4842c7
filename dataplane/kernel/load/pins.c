// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/pins.h"

#include <bpf/bpf.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

int pins_make_folder(const char *pin_dir, const char *name, struct error *error)
{
	char path[PATH_MAX];
	struct statfs fs;
	char *slash;

	snprintf(path, sizeof(path), "%s", pin_dir);
	slash = strrchr(path, '/');
	if (!slash || slash == path)
		return error_set(error, -EINVAL, "%s is not a directory on a BPF file system", pin_dir);
	*slash = 0;
	/* A mount on any other parent could hide its files. */
	if (statfs(path, &fs) || fs.f_type != BPF_FS_MAGIC)
		return error_set(error, -ENODEV, "%s is not a BPF file system; %s: mount -t bpf bpf /sys/fs/bpf", path,
				 strcmp(path, "/sys/fs/bpf") ? "pin below /sys/fs/bpf, and if that is not mounted" : "mount one");
	if (mkdir(pin_dir, 0700) && errno != EEXIST)
		return error_set(error, -errno, "cannot make %s: %s%s", pin_dir, strerror(errno),
				 errno == EACCES ? "; let root make it, and give it to this user" : "");
	snprintf(path, sizeof(path), "%s/%s", pin_dir, name);
	if (mkdir(path, 0700) && errno != EEXIST)
		return error_set(error, -errno, "cannot make %s: %s", path, strerror(errno));
	return 0;
}

const char *pins_map_path(char path[PATH_MAX], const char *pin_dir, const char *name)
{
	snprintf(path, PATH_MAX, "%s/maps/%s", pin_dir, name);
	return path;
}

int pins_open_map(const char *pin_dir, enum xdp_map map, struct bpf_map_info *info)
{
	uint32_t length = sizeof(*info);
	char path[PATH_MAX];
	const int fd = bpf_obj_get(pins_map_path(path, pin_dir, map_rows[map].name));
	int err;

	if (fd < 0 || !info)
		return fd;
	memset(info, 0, sizeof(*info));
	err = bpf_obj_get_info_by_fd(fd, info, &length);
	if (err)
		close(fd);
	return err ? err : fd;
}

uint32_t pins_entries(const char *pin_dir, enum xdp_map map)
{
	struct bpf_map_info info;
	const int fd = pins_open_map(pin_dir, map, &info);

	if (fd < 0)
		return 0;
	close(fd);
	return info.max_entries;
}

void pins_remove_folder(const char *path)
{
	DIR *folder = opendir(path);

	for (const struct dirent *e; folder && (e = readdir(folder));)
		unlinkat(dirfd(folder), e->d_name, 0);
	if (folder)
		closedir(folder);
	rmdir(path);
}

int pins_read_config(const char *pin_dir, struct lb_config *config)
{
	const int fd = pins_open_map(pin_dir, XDP_MAP_CONFIG, NULL);
	const int err = fd < 0 ? fd : bpf_map_lookup_elem(fd, &(uint32_t){0}, config);

	if (fd >= 0)
		close(fd);
	return err;
}

int pins_write_config(const char *pin_dir, const struct lb_config *config)
{
	const int fd = pins_open_map(pin_dir, XDP_MAP_CONFIG, NULL);
	const int err = fd < 0 ? fd : bpf_map_update_elem(fd, &(uint32_t){0}, config, BPF_ANY);

	if (fd >= 0)
		close(fd);
	return err;
}

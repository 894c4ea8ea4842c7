// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/pins.h"

#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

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
	if (statfs(path, &fs) || fs.f_type != BPF_FS_MAGIC)
		return error_set(error, -ENODEV,
				 "%s is not a BPF file system; mount one: mount -t bpf bpf %s",
				 path, path);
	if (mkdir(pin_dir, 0700) && errno != EEXIST)
		return error_set(error, -errno, "cannot make %s: %s", pin_dir, strerror(errno));
	snprintf(path, sizeof(path), "%s/%s", pin_dir, name);
	if (mkdir(path, 0700) && errno != EEXIST)
		return error_set(error, -errno, "cannot make %s: %s", path, strerror(errno));
	return 0;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/program_pins.h"

#include <bpf/bpf.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/kernel/load/pins.h"

#define FOLDER "programs"

enum { PROGRAM_MAPS_MAX = 64 }; /* the kernel's limit */

static const char *folder_path(char path[PATH_MAX], const char *pin_dir)
{
	snprintf(path, PATH_MAX, "%s/" FOLDER, pin_dir);
	return path;
}

static const char *pin_path(char path[PATH_MAX], const char *pin_dir, uint32_t id)
{
	snprintf(path, PATH_MAX, "%s/" FOLDER "/%u", pin_dir, id);
	return path;
}

int program_pins_add(const char *pin_dir, int prog_fd)
{
	struct bpf_prog_info info = {0};
	char path[PATH_MAX];
	int err = pins_make_folder(pin_dir, FOLDER, NULL);

	if (!err)
		err = bpf_obj_get_info_by_fd(prog_fd, &info, &(uint32_t){sizeof(info)});
	if (!err)
		err = bpf_obj_pin(prog_fd, pin_path(path, pin_dir, info.id));
	return err == -EEXIST ? 0 : err;
}

int program_pins_open(const char *pin_dir, uint32_t id)
{
	char path[PATH_MAX];
	const int fd = bpf_obj_get(pin_path(path, pin_dir, id));

	return fd >= 0 ? fd : bpf_prog_get_fd_by_id(id);
}

void program_pins_remove(const char *pin_dir, uint32_t id)
{
	char path[PATH_MAX];

	unlink(pin_path(path, pin_dir, id));
}

enum program_map_use program_pins_uses(const char *pin_dir, uint32_t id, uint32_t map_id)
{
	uint32_t maps[PROGRAM_MAPS_MAX] = {0};
	struct bpf_prog_info info = {.nr_map_ids = PROGRAM_MAPS_MAX, .map_ids = (uintptr_t)maps};
	const int fd = program_pins_open(pin_dir, id);
	int err;

	if (fd < 0)
		return PROGRAM_UNREADABLE;
	err = bpf_obj_get_info_by_fd(fd, &info, &(uint32_t){sizeof(info)});
	close(fd);
	if (err)
		return PROGRAM_UNREADABLE;
	for (int i = 0; i < PROGRAM_MAPS_MAX; i++)
		if (maps[i] == map_id)
			return PROGRAM_USES_MAP;
	return PROGRAM_WITHOUT_MAP;
}

void program_pins_remove_users(const char *pin_dir, uint32_t map_id)
{
	char path[PATH_MAX];
	DIR *folder = opendir(folder_path(path, pin_dir));

	if (!folder)
		return;
	for (const struct dirent *entry; (entry = readdir(folder));) {
		const uint32_t id = (uint32_t)strtoul(entry->d_name, NULL, 10);

		if (id && program_pins_uses(pin_dir, id, map_id) == PROGRAM_USES_MAP)
			program_pins_remove(pin_dir, id);
	}
	closedir(folder);
}

void program_pins_remove_all(const char *pin_dir)
{
	char path[PATH_MAX];

	pins_remove_folder(folder_path(path, pin_dir));
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/kernel/load/stages.h"

#include <bpf/bpf.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/kernel/load/attach.h"
#include "dataplane/kernel/load/object.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/program_pins.h"
#include "dataplane/machine/grace.h"

static const char *folder_path(char path[PATH_MAX], const char *pin_dir)
{
	snprintf(path, PATH_MAX, "%s/stages", pin_dir);
	return path;
}

/* 0: the kernel does not say. */
static uint32_t id_of(int array)
{
	struct bpf_map_info info = {0};

	return bpf_obj_get_info_by_fd(array, &info, &(uint32_t){sizeof(info)}) ? 0 : info.id;
}

int stages_pin(const char *pin_dir, int array, struct error *error)
{
	const int err = pins_make_folder(pin_dir, "stages", error);
	char path[PATH_MAX];
	uint32_t id;

	if (err)
		return err;
	id = id_of(array);
	snprintf(path, sizeof(path), "%s/stages/%u", pin_dir, id);
	if (!id || bpf_obj_pin(array, path))
		return error_set(error, -errno, "cannot pin %s: %s", path, strerror(errno));
	return 0;
}

/* Also true when that cannot be known. */
static bool uses(const char *pin_dir, const struct tc_filter *filter, uint32_t array_id)
{
	const enum program_id program = program_named(filter->program);

	if (program == FL_PROGRAM_COUNT || program_rows[program].hook != HOOK_INGRESS)
		return false;
	return program_pins_uses(pin_dir, filter->id, array_id) != PROGRAM_WITHOUT_MAP;
}

static bool is_used(const char *pin_dir, uint32_t array_id)
{
	struct tc_filter *filters = NULL;
	uint32_t count = 0;
	bool used = attach_list_tc(&filters, &count) != 0;

	for (uint32_t i = 0; i < count && !used; i++)
		used = uses(pin_dir, &filters[i], array_id);
	free(filters);
	return used;
}

void stages_prune(const char *pin_dir, int array, uint32_t spared)
{
	const uint32_t own = id_of(array);
	char path[PATH_MAX];
	uint32_t others = 0;
	DIR *folder;

	if (!own)
		return;
	folder = opendir(folder_path(path, pin_dir));
	if (!folder)
		return;
	for (const struct dirent *e = readdir(folder); e; e = readdir(folder)) {
		const uint32_t id = (uint32_t)strtoul(e->d_name, NULL, 10);

		if (!id || id == own)
			continue;
		others++;
		if (others <= spared || is_used(pin_dir, id))
			continue;
		grace_wait(); /* for the packets that are still in a replaced filter */
		program_pins_remove_users(pin_dir, id);
		unlinkat(dirfd(folder), e->d_name, 0);
	}
	closedir(folder);
}

void stages_unpin(const char *pin_dir)
{
	char path[PATH_MAX];

	pins_remove_folder(folder_path(path, pin_dir));
}

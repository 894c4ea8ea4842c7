// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/loaded.h"

#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct loaded_map {
	char name[32];
	int fd;
};

static int duplicate(int fd)
{
	/* libbpf takes descriptor 0 for none. */
	const int copy = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);

	return copy < 0 ? -errno : copy;
}

int loaded_keep(struct loaded *loaded, const struct bpf_object *object)
{
	struct loaded kept = {0};
	struct bpf_map *map;
	size_t count = 0;

	bpf_object__for_each_map(map, object)
		count++;
	kept.maps = calloc(count + 1, sizeof(*kept.maps));
	if (!kept.maps)
		return -ENOMEM;
	bpf_object__for_each_map(map, object) {
		struct loaded_map *to = &kept.maps[kept.count];
		int fd;

		if (bpf_map__is_internal(map) || bpf_map__fd(map) < 0)
			continue;
		fd = strlen(bpf_map__name(map)) < sizeof(to->name) ? duplicate(bpf_map__fd(map)) : -ENAMETOOLONG;
		if (fd < 0) {
			loaded_close(&kept);
			return fd;
		}
		snprintf(to->name, sizeof(to->name), "%s", bpf_map__name(map));
		to->fd = fd;
		kept.count++;
	}
	loaded_close(loaded);
	*loaded = kept;
	return 0;
}

void loaded_close(struct loaded *loaded)
{
	for (uint32_t i = 0; i < loaded->count; i++)
		close(loaded->maps[i].fd);
	free(loaded->maps);
	*loaded = (struct loaded){0};
}

int loaded_map(const struct loaded *loaded, const char *name)
{
	for (uint32_t i = 0; i < loaded->count; i++)
		if (!strcmp(loaded->maps[i].name, name))
			return loaded->maps[i].fd;
	return -ENOENT;
}

int loaded_share(const struct loaded *loaded, struct bpf_object *object)
{
	struct bpf_map *map;
	int err = 0;

	bpf_object__for_each_map(map, object) {
		const int same = loaded_map(loaded, bpf_map__name(map));

		if (!err)
			err = bpf_map__set_pin_path(map, NULL);
		if (!err && same >= 0)
			err = bpf_map__reuse_fd(map, same);
	}
	return err;
}

void loaded_choose(struct bpf_object *object, struct bpf_program *const *programs, size_t count)
{
	struct bpf_program *program;

	bpf_object__for_each_program(program, object)
		bpf_program__set_autoload(program, false);
	for (size_t i = 0; i < count; i++)
		bpf_program__set_autoload(programs[i], true);
}

int loaded_take_program(const struct bpf_program *program)
{
	return duplicate(bpf_program__fd(program));
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/pinned.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/dataplane.h"

void pinned_announce_path(const char *pin_dir, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/announce", pin_dir ? pin_dir : DP_PIN_DIR);
}

struct lb_announce *pinned_announce_map(const char *pin_dir)
{
	struct bpf_map_info info = {0};
	uint32_t length = sizeof(info);
	void *table = MAP_FAILED;
	char path[PATH_MAX];
	int fd, err = EINVAL;

	pinned_announce_path(pin_dir, path);
	fd = access(path, F_OK) ? -1 : bpf_obj_get(path);
	if (fd < 0)
		return NULL;
	if (!bpf_obj_get_info_by_fd(fd, &info, &length) && info.value_size == sizeof(struct lb_announce)) {
		table = mmap(NULL, sizeof(struct lb_announce), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
		err = errno;
	}
	close(fd);
	errno = err;
	return table == MAP_FAILED ? NULL : table;
}

void pinned_announce_unmap(struct lb_announce *table)
{
	if (table)
		munmap(table, sizeof(*table));
}

uint64_t pinned_announce_now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

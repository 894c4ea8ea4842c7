// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/status.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static const uint32_t key = 0;

/* A descriptor; -1 if there is no record of this layout. */
static int open_record(const char *pin_dir, char path[PATH_MAX])
{
	struct bpf_map_info info = {0};
	uint32_t length = sizeof(info);
	int fd;

	snprintf(path, PATH_MAX, "%s/status", pin_dir);
	fd = bpf_obj_get(path);
	if (fd < 0)
		return -1;
	if (!bpf_obj_get_info_by_fd(fd, &info, &length) && info.key_size == sizeof(key) &&
	    info.value_size == sizeof(struct dp_status))
		return fd;
	close(fd);
	return -1;
}

void dp_status_read(const char *pin_dir, struct dp_status *out)
{
	char path[PATH_MAX];
	const int fd = open_record(pin_dir, path);

	*out = (struct dp_status){0};
	if (fd < 0)
		return;
	bpf_map_lookup_elem(fd, &key, out);
	close(fd);
	out->reason[sizeof(out->reason) - 1] = 0;
	out->no_sockets[sizeof(out->no_sockets) - 1] = 0;
	out->self_test.detail[sizeof(out->self_test.detail) - 1] = 0;
}

int dp_status_write(const char *pin_dir, const struct dp_status *status)
{
	/* A hash map replaces a value whole, so a reader never sees half of two records. */
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_NO_PREALLOC);
	char path[PATH_MAX];
	int fd = open_record(pin_dir, path), err = 0;
	const bool is_new = fd < 0;

	if (is_new)
		fd = bpf_map_create(BPF_MAP_TYPE_HASH, "fl_status", sizeof(key), sizeof(*status), 1, &options);
	if (fd < 0)
		return -errno;
	if (is_new)
		unlink(path);
	if (bpf_map_update_elem(fd, &key, status, BPF_ANY) || (is_new && bpf_obj_pin(fd, path)))
		err = -errno;
	close(fd);
	return err;
}

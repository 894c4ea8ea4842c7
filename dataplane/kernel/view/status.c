// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/status.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const uint32_t key = 0;

/* A descriptor; -1 if there is no record of this layout. */
static int open_record(const char *pin_dir, const char *name, uint32_t size, char path[PATH_MAX])
{
	struct bpf_map_info info = {0};
	uint32_t length = sizeof(info);
	int fd;

	snprintf(path, PATH_MAX, "%s/%s", pin_dir, name);
	fd = bpf_obj_get(path);
	if (fd < 0)
		return -1;
	if (!bpf_obj_get_info_by_fd(fd, &info, &length) && info.key_size == sizeof(key) && info.value_size == size)
		return fd;
	close(fd);
	return -1;
}

void dp_record_read(const char *pin_dir, const char *name, void *out, uint32_t size)
{
	char path[PATH_MAX];
	const int fd = open_record(pin_dir, name, size, path);

	memset(out, 0, size);
	if (fd < 0)
		return;
	bpf_map_lookup_elem(fd, &key, out);
	close(fd);
}

void dp_status_read(const char *pin_dir, struct dp_status *out)
{
	dp_record_read(pin_dir, "status", out, sizeof(*out));
	out->reason[sizeof(out->reason) - 1] = 0;
	out->no_sockets[sizeof(out->no_sockets) - 1] = 0;
	out->self_test.detail[sizeof(out->self_test.detail) - 1] = 0;
}

int dp_status_write(const char *pin_dir, const struct dp_status *status)
{
	return dp_record_write(pin_dir, "status", status, sizeof(*status));
}

int dp_record_write(const char *pin_dir, const char *name, const void *record, uint32_t size)
{
	/* A hash map replaces a value whole, so a reader never sees half of two records. */
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_NO_PREALLOC);
	char path[PATH_MAX];
	int fd = open_record(pin_dir, name, size, path), err = 0;
	const bool is_new = fd < 0;

	if (is_new)
		fd = bpf_map_create(BPF_MAP_TYPE_HASH, "fl_status", sizeof(key), size, 1, &options);
	if (fd < 0)
		return -errno;
	if (is_new)
		unlink(path);
	if (bpf_map_update_elem(fd, &key, record, BPF_ANY) || (is_new && bpf_obj_pin(fd, path)))
		err = -errno;
	close(fd);
	return err;
}

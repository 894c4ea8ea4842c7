// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/event_ring.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/kernel/load/pins.h"

static const char *path_of(char path[PATH_MAX], const char *pin_dir)
{
	snprintf(path, PATH_MAX, "%s/events", pin_dir);
	return path;
}

static int create(void)
{
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);

	return bpf_map_create(BPF_MAP_TYPE_ARRAY, "fl_event_ring", sizeof(uint32_t), sizeof(struct lb_events), 1, &options);
}

static int open_or_create(const char *path)
{
	int err, fd = bpf_obj_get(path);

	if (fd != -ENOENT)
		return fd;
	fd = create();
	err = fd < 0 ? 0 : bpf_obj_pin(fd, path);
	if (err)
		close(fd);
	return err ?: fd;
}

static struct lb_events *map(int fd)
{
	struct lb_events *ring = mmap(NULL, sizeof(*ring), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	return ring == MAP_FAILED ? NULL : ring;
}

/* It closes the ring's descriptor, or returns the error in its place. */
static int give_to_programs(int holder, int fd, struct lb_events **out)
{
	struct lb_events *ring;
	int err;

	if (fd < 0)
		return fd;
	ring = map(fd);
	err = ring ? bpf_map_update_elem(holder, &(uint32_t){0}, &fd, BPF_ANY) : -errno;
	close(fd);
	if (err)
		event_ring_unmap(ring);
	else
		*out = ring;
	return err;
}

int event_ring_open(const char *pin_dir, struct lb_events **out)
{
	const int holder = pins_open_map(pin_dir, XDP_MAP_EVENTS, NULL);
	char path[PATH_MAX];
	int err;

	if (holder < 0)
		return holder;
	err = give_to_programs(holder, open_or_create(path_of(path, pin_dir)), out);
	close(holder);
	return err;
}

int event_ring_open_unpinned(int holder, struct lb_events **out)
{
	return give_to_programs(holder, create(), out);
}

struct lb_events *event_ring_map(const char *pin_dir)
{
	char path[PATH_MAX];
	const int fd = bpf_obj_get(path_of(path, pin_dir));
	struct lb_events *ring;

	if (fd < 0)
		return NULL;
	ring = map(fd);
	close(fd);
	return ring;
}

void event_ring_unmap(struct lb_events *ring)
{
	if (ring)
		munmap(ring, sizeof(*ring));
}

void event_ring_remove(const char *pin_dir)
{
	char path[PATH_MAX];
	int holder;

	if (access(path_of(path, pin_dir), F_OK))
		return;
	holder = pins_open_map(pin_dir, XDP_MAP_EVENTS, NULL);
	if (holder >= 0) {
		(void)bpf_map_delete_elem(holder, &(uint32_t){0});
		close(holder);
	}
	unlink(path);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/buffers.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <unistd.h>

#include "dataplane/kernel/load/pins.h"

int buffer_open(struct buffer *buffer, const char *pin_dir, uint32_t slot, uint32_t size, buffer_record *each, void *context)
{
	const int slots = pins_open_map(pin_dir, XDP_MAP_BUFFERS, NULL);
	struct ring_buffer *reader;
	int fd, err;

	if (slots < 0)
		return slots;
	fd = bpf_map_create(BPF_MAP_TYPE_RINGBUF, "fl_buffer", 0, 0, size, NULL);
	if (fd < 0) {
		close(slots);
		return fd;
	}
	reader = ring_buffer__new(fd, each, context, NULL);
	err = reader ? bpf_map_update_elem(slots, &slot, &fd, BPF_ANY) : -errno;
	close(slots);
	if (err) {
		ring_buffer__free(reader);
		close(fd);
		return err;
	}
	*buffer = (struct buffer){reader, fd};
	return 0;
}

void buffer_consume(const struct buffer *buffer)
{
	ring_buffer__consume(buffer->reader);
}

void buffer_close(struct buffer *buffer)
{
	if (!buffer->reader)
		return;
	ring_buffer__free(buffer->reader);
	close(buffer->fd);
	*buffer = (struct buffer){0};
}

void buffer_free_slot(const char *pin_dir, uint32_t slot)
{
	const int slots = pins_open_map(pin_dir, XDP_MAP_BUFFERS, NULL);

	if (slots < 0)
		return;
	bpf_map_delete_elem(slots, &slot);
	close(slots);
}

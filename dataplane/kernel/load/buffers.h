/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_BUFFERS_H
#define FL_DATAPLANE_KERNEL_LOAD_BUFFERS_H
/* The ring buffers in fl_buffers, through which the programs reach a reader that sleeps. Each reader brings its own. */
#include <stddef.h>
#include <stdint.h>

/* Zeros are a closed one. */
struct buffer {
	struct ring_buffer *reader;
	int fd; /* readable while there are records */
};

typedef int buffer_record(void *context, void *record, size_t size);

/* Replaces whatever the slot has. size: a power of two, and a page at least. 0 or a negative errno. */
int buffer_open(struct buffer *buffer, const char *pin_dir, uint32_t slot, uint32_t size, buffer_record *each, void *context);
/* Calls `each` for the waiting records, until it returns less than 0. */
void buffer_consume(const struct buffer *buffer);
/* The slot keeps the memory until buffer_free_slot. */
void buffer_close(struct buffer *buffer);
void buffer_free_slot(const char *pin_dir, uint32_t slot);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_SPAN_H
#define FL_DATAPLANE_XDP_SPAN_H
/*
 * Addresses for a map that is mapped to their front. Tables that ids index may be smaller than the highest id (sizes.h).
 * Behind their end a reader finds zeros, which are free entries and take no memory.
 */
#include <stddef.h>
#include <sys/mman.h>

/* As mmap. */
static inline void *span_reserve(size_t bytes)
{
	return mmap(NULL, bytes, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
}

static inline size_t span_of(size_t bytes, size_t entry_size, size_t ids)
{
	return bytes > entry_size * ids ? bytes : entry_size * ids;
}
#endif

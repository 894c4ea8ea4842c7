/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_EARLIER_H
#define FL_DATAPLANE_KERNEL_LOAD_EARLIER_H
/*
 * The smaller predecessors of a map of per-CPU counters. Nothing can be added to such a counter while programs count, so a
 * growth does not copy it. The old map stays pinned as NAME-1, NAME-2 and so on, and a counter is the sum over all of them.
 */
#include <stddef.h>
#include <stdint.h>

enum { EARLIER_MAX = 16 };

struct earlier {
	uint32_t count;
	int fd[EARLIER_MAX];
};

/* path: of the present map. 0 or a negative errno. */
int earlier_open(struct earlier *earlier, const char *path);
void earlier_close(struct earlier *earlier);
/* Pins a map behind the other predecessors of the one at path. */
int earlier_pin(int fd, const char *path);
/* Adds the entries from first on to sums, which has count times size bytes of 64-bit counters. */
int earlier_add(const struct earlier *earlier, uint32_t first, uint32_t count, void *sums, size_t size);
void earlier_clear(const struct earlier *earlier, uint32_t index, size_t size);
#endif

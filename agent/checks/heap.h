/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_HEAP_H
#define FL_AGENT_CHECKS_HEAP_H
/* Probes in a binary heap, the earliest wake_ns first. The caller provides the room. */
#include "agent/checks/probe.h"

struct check_heap {
	struct check_probe **probes;
	size_t count;
};

static inline void check_heap_place(struct check_heap *heap, struct check_probe *probe, size_t at)
{
	heap->probes[at] = probe;
	probe->heap_index = at;
}

static inline void check_heap_move(struct check_heap *heap, struct check_probe *probe, int64_t wake_ns)
{
	struct check_probe **probes = heap->probes;
	size_t at = probe->heap_index;

	for (; at && probes[(at - 1) / 2]->wake_ns > wake_ns; at = (at - 1) / 2)
		check_heap_place(heap, probes[(at - 1) / 2], at);
	for (size_t child; (child = 2 * at + 1) < heap->count; at = child) {
		child += child + 1 < heap->count && probes[child + 1]->wake_ns < probes[child]->wake_ns;
		if (probes[child]->wake_ns >= wake_ns)
			break;
		check_heap_place(heap, probes[child], at);
	}
	probe->wake_ns = wake_ns;
	check_heap_place(heap, probe, at);
}

static inline void check_heap_add(struct check_heap *heap, struct check_probe *probe)
{
	probe->heap_index = heap->count++;
	check_heap_move(heap, probe, probe->wake_ns);
}

static inline int64_t check_heap_due_ns(const struct check_heap *heap)
{
	return heap->count ? heap->probes[0]->wake_ns : INT64_MAX;
}
#endif

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/grace.h"

#include <bpf/bpf.h>
#include <linux/membarrier.h>
#include <stdbool.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* The kernel ends each update of a map of maps with a grace period. */
static bool wait_by_map(void)
{
	LIBBPF_OPTS(bpf_map_create_opts, options);
	const int inner = bpf_map_create(BPF_MAP_TYPE_ARRAY, "fl_grace_inner", 4, 4, 1, NULL);
	const uint32_t key = 0;
	bool waited;
	int outer;

	if (inner < 0)
		return false;
	options.inner_map_fd = (uint32_t)inner;
	outer = bpf_map_create(BPF_MAP_TYPE_ARRAY_OF_MAPS, "fl_grace", 4, 4, 1, &options);
	waited = outer >= 0 && !bpf_map_update_elem(outer, &key, &inner, BPF_ANY);
	if (outer >= 0)
		close(outer);
	close(inner);
	return waited;
}

void grace_wait(void)
{
	/* Without descriptors or memory only time is left. A program runs for microseconds. */
	struct timespec rest = {.tv_sec = 1};

	/* A kernel with nohz_full refuses membarrier's global command. */
	if (!syscall(__NR_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0) || wait_by_map())
		return;
	while (nanosleep(&rest, &rest))
		continue;
}

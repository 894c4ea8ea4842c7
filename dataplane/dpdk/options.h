/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_OPTIONS_H
#define FL_DATAPLANE_DPDK_OPTIONS_H
/* The command line of fairlead-dpdk. The strings point into argv. */
#include <stdbool.h>
#include <stdint.h>

struct dpdk_options {
	const char *uplink, *pin_dir, *run_dir;
	const char *cores, *device, *kernel, *eal; /* NULL: not given */
	uint32_t queues, memory_mib, idle_us;      /* 0: not given */
	bool huge, copy;
};

enum { OPTIONS_RUN = -1 };
/* Returns OPTIONS_RUN, or the exit status after it has printed the usage, the version or an error. */
int options_parse(int argc, char **argv, struct dpdk_options *out);

/* Prints one line to standard error, and returns -1. The daemon shows the last line as the reason. */
__attribute__((format(printf, 1, 2))) int complain(const char *format, ...);
#endif

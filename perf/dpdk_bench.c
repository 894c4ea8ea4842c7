// SPDX-License-Identifier: BSD-2-Clause
/* The benchmarks that need DPDK; fairlead-bench runs this program for them. */
#include "perf/dpdk_bench.h"

#include <stdio.h>
#include <string.h>

#include "perf/connections/burst.h"
#include "perf/connections/command.h"

int main(int argc, char **argv)
{
	if (argc > 1 && !strcmp(argv[1], "cycles"))
		return dpdk_cycles(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "pktgen"))
		return dpdk_pktgen(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "connections"))
		return connections_command(argc - 1, argv + 1, &burst_stage);
	fprintf(stderr, "usage: fairlead-bench cycles|pktgen|connections [options]\n");
	return 2;
}

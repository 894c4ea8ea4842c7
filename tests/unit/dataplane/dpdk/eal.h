/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_DPDK_EAL_H
#define FL_TESTS_UNIT_DATAPLANE_DPDK_EAL_H
/* DPDK inside a test: one lcore, and no hugepages, devices or files of the machine's. */
#include <rte_eal.h>
#include <stdbool.h>

static inline bool eal_start(void)
{
	char *arguments[] = {"test", "--no-huge", "-m256", "--no-pci", "--no-shconf", "-l0",
			     "--no-telemetry", "--log-level=lib.eal:error", NULL};

	return rte_eal_init((int)(sizeof(arguments) / sizeof(*arguments)) - 1, arguments) >= 0;
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_EAL_H
#define FL_DATAPLANE_DPDK_EAL_H
/*
 * Starts DPDK's EAL and adds devices to it. EAL loads its drivers as plug-ins, so the errors name a
 * missing one and its package. Both functions return 0 or a negative errno.
 */
#include "dataplane/dpdk/cores.h"
#include "dataplane/dpdk/options.h"

/* Lcore i + 1 runs on cpu[i]. EAL probes no PCI device except the one that --device names. */
int eal_start(const struct dpdk_options *o, const struct core *cpu, uint32_t count, uint32_t memory_mib, struct error *error);
/* The port of a device. A virtual device is created here. */
int eal_plug(const char *arguments, uint16_t *port, struct error *error);
#endif

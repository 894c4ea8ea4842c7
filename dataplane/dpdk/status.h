/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_STATUS_H
#define FL_DATAPLANE_DPDK_STATUS_H
/*
 * <run_dir>/dpdk.wanted exists while the node is configured for DPDK, also between two daemons. It holds
 * the sentence that dp_dpdk_down() reports whenever no forwarder runs.
 */
#include <stdbool.h>

/* dedicated: the kernel cannot take over. A failure to write costs only the report. */
void dpdk_status_set(const char *run_dir, bool dedicated, const char *reason);
void dpdk_status_remove(const char *run_dir);
/* What the node does without a forwarder. */
const char *dpdk_status_effect(bool dedicated);
#endif

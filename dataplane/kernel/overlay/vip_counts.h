/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_OVERLAY_VIP_COUNTS_H
#define FL_DATAPLANE_KERNEL_OVERLAY_VIP_COUNTS_H
/* The map of bpf/vip_counts.h. */
#include "dataplane/kernel/apply/mirror.h"
#include "dataplane/outcomes.h"

/* map may be -1. An entry that comes or goes meanwhile may be missed. */
void vip_counts_each(int map, dp_vip_visitor *each, void *context);
/* Removes the entries whose virtual IP or task these endpoints do not have. */
void vip_counts_prune(int map, const struct mirror *endpoints);
#endif

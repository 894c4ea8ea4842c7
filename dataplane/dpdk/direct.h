/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_DIRECT_H
#define FL_DATAPLANE_DPDK_DIRECT_H
/* A burst through the director (lbtables/director), before the decision for tasks. It shares the kernel's flow table. */
#include "dataplane/dpdk/forward.h"

/* Takes the director's frames out of in[], and returns how many others are left there, in order. */
uint16_t direct_burst(struct forwarder *f, struct rte_mbuf **in, uint16_t count, struct forwarded *done);
#endif

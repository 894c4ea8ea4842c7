/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_STEER_SOCKETS_H
#define FL_BPF_STEER_SOCKETS_H
#include "bpf/steer_limits.h"

/* By RX queue. The forwarder fills it (dataplane/dpdk/xsk.c). */
struct {
	__uint(type, BPF_MAP_TYPE_XSKMAP);
	__uint(max_entries, FL_STEER_QUEUES);
	__type(key, uint32_t);
	__type(value, uint32_t);
} xsks_map SEC(".maps");

/* After a lookup of the route to a client. The forwarder can send only through the uplink. */
static __always_inline bool fl_leaves_elsewhere(const struct lb_config *config, const struct bpf_fib_lookup *fib, long found)
{
	return (found == BPF_FIB_LKUP_RET_SUCCESS || found == BPF_FIB_LKUP_RET_NO_NEIGH) && fib->ifindex != config->uplink_ifindex;
}
#endif

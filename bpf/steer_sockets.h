/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_STEER_SOCKETS_H
#define FL_BPF_STEER_SOCKETS_H
/* After a lookup of the route to a client. The forwarder can send only through the uplink. */
#include "bpf/env.h"

static __always_inline bool fl_leaves_elsewhere(const struct lb_config *config, const struct bpf_fib_lookup *fib, long found)
{
	return (found == BPF_FIB_LKUP_RET_SUCCESS || found == BPF_FIB_LKUP_RET_NO_NEIGH) && fib->ifindex != config->uplink_ifindex;
}
#endif

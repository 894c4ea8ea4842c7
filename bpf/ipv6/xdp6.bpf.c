// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* XDP for IPv6 clients. fl_uplink calls it (calls.h), and it ends as that would. */
#define LB_ENV_SKB       0
#define LB_ENV_TASKS     1
#define LB_ENV_RESOLVES  0
#define LB_ENV_SEQUENCES 0
#define LB_ENV_HAS_IPV6  1
#define LB_ENV_HOOK      struct xdp_md

#include "bpf/ipv6/uplink.h"

SEC("xdp.frags")
int fl_uplink6(struct xdp_md *ctx)
{
	return fl_uplink6_tagged(ctx);
}

/* The same for a caller in libxdp's dispatcher. */
SEC("xdp")
int fl_uplink6_dispatched(struct xdp_md *ctx)
{
	return fl_uplink6_tagged(ctx);
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";

// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* Asks the cache and the kernel for the same route. */
#define LB_ENV_SKB       0
#define LB_ENV_TASKS     1
#define LB_ENV_RESOLVES  0
#define LB_ENV_SEQUENCES 0
#define LB_ENV_HOOK      struct xdp_md
#define FL_DIRECTOR6

#include "bpf/env.h"
#include "tests/unit/bpf/route_cache_query.h"

struct route_query query;

#define bpf_fib_lookup(...) (query.lookups++, bpf_fib_lookup(__VA_ARGS__))
#include "bpf/route_cache.h"

static __always_inline void ask_kernel(struct xdp_md *ctx, const struct lb_config *config, uint64_t addrs)
{
	struct bpf_fib_lookup *fib = FL_CPU(fib);
	long failed;

	if (query.is_ipv6)
		failed = fl_lookup_flow_route6(ctx, fib, &query.from, &query.to, query.ports, fl_frame_protocol(ctx), query.length);
	else
		failed = fl_lookup_route(ctx, config, fib, addrs, query.ports, fl_frame_protocol(ctx), query.length);
	if (failed)
		return;
	if (query.is_ipv6)
		query.kernels.gateway = lb_addr6_load((const uint8_t *)fib->ipv6_dst);
	else if (fib->family == 2)
		query.kernels.gateway.half[0] = fib->ipv4_dst;
	query.kernels.ifindex = fib->ifindex;
	lb_copy_mac(query.kernels.macs, fib->dmac);
	lb_copy_mac(query.kernels.macs + LB_ETH_SOURCE, fib->smac);
}

SEC("xdp")
int ask_both(struct xdp_md *ctx)
{
	const struct lb_conn flow = {.to_addrs = query.to.half[0] << 32 | (uint32_t)query.from.half[0], .to_ports = query.ports};
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	if (!config)
		return XDP_ABORTED;
	ask_kernel(ctx, config, flow.to_addrs);
	query.lookups = 0;
	query.jiffies = bpf_jiffies64();
	if (query.is_ipv6) {
		const struct fl_route6 *route = fl_route6_of(ctx, &query.from, &query.to, query.ports, query.length);

		if (!route)
			return XDP_PASS;
		query.is_shared = !lb_addr6_equal(route->to, query.to);
		query.cached.gateway = route->gateway;
		query.cached.ifindex = route->ifindex;
		__builtin_memcpy(query.cached.macs, route->macs, sizeof(route->macs));
	} else {
		const struct fl_route *route = fl_route_of(ctx, &flow, query.length);

		if (!route)
			return XDP_PASS;
		query.is_shared = route->addrs != flow.to_addrs;
		query.cached.gateway.half[0] = route->gateway_be;
		query.cached.ifindex = route->ifindex;
		__builtin_memcpy(query.cached.macs, route->macs, sizeof(route->macs));
	}
	return XDP_PASS;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_ROUTE_CACHE_H
#define FL_BPF_ROUTE_CACHE_H
/*
 * The routes of replies, for the director's fast paths. The kernel's lookup costs four times as much as the rest of a reply, so a
 * CPU keeps its result until the jiffy ends. A changed route or MAC thus applies within 10 ms, also without the daemon.
 *
 * Few clients get two replies in a jiffy, so all those without a mark (route_marks.h) share one entry. It holds the route to a
 * stand-in address, and never a client's: a route that is newer than the marks must not divert the other clients.
 */
#include "bpf/route.h"

enum { FL_NO_ROUTE = UINT8_MAX }; /* as an index */

static __always_inline uint64_t fl_shared_index(uint64_t source)
{
	return fl_route_hash(source, FL_SHARED_ROUTE_BITS);
}

static __always_inline uint64_t fl_own_index(uint64_t addrs)
{
	return FL_SHARED_ROUTES + fl_route_hash(addrs, FL_OWN_ROUTE_BITS);
}

static __always_inline bool fl_may_share(const struct lb_director *director, const struct fl_family_marks *marks)
{
	return !(director->routing & LB_ROUTING_PORTS) && bpf_ktime_get_coarse_ns() < marks->until_ns;
}

/* A result that depends on the ports serves once. */
static __always_inline uint32_t fl_own_longest(const struct lb_director *director, uint32_t length)
{
	return director->routing & (LB_ROUTING_PORTS | LB_ROUTING_HASH) ? 0 : length;
}

static __always_inline int fl_route_keep(uint64_t index, uint64_t addrs, uint32_t longest)
{
	struct fl_cpu *cpu = fl_this_cpu();
	const struct bpf_fib_lookup *fib = &cpu->directed.fib;
	struct fl_route *route = &cpu->routes[index];

	route->addrs = addrs;
	route->jiffies = bpf_jiffies64();
	route->ifindex = fib->ifindex;
	route->gateway_be = fib->family == 2 /* AF_INET */ ? fib->ipv4_dst : 0;
	route->longest = longest;
	lb_copy_mac(route->macs, fib->dmac);
	lb_copy_mac(route->macs + LB_ETH_SOURCE, fib->smac);
	return (int)index;
}

/* Returns the index of the entry that it has filled. */
lb_global int fl_route_learn(LB_ENV_HOOK *ctx, uint64_t addrs, uint32_t ports, uint32_t length)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct fl_route_marks *marks = FL_LOOKUP(fl_route_marks, 0);
	struct bpf_fib_lookup *fib = &FL_CPU(directed)->fib;

	if (!config || !director || !marks || addrs >> 32 == config->tunnel_be || length > UINT16_MAX)
		return FL_NO_ROUTE;
	if (!fl_is_marked(marks, addrs >> 32) && fl_may_share(director, &marks->ipv4)) {
		const uint64_t source = (uint32_t)addrs & marks->ipv4.source_mask, stand_in = LB_ONCE(marks->ipv4.stand_in);
		const long failed = fl_lookup_route(ctx, config, fib, stand_in << 32 | source, 0, 0, length);
		const bool has_gateway = fib->ipv4_dst != stand_in;

		if (!failed && has_gateway && !fl_is_marked(marks, stand_in)) /* the daemon may be writing */
			return fl_route_keep(fl_shared_index(source), source, length);
	}
	if (fl_lookup_route(ctx, config, fib, addrs, ports, fl_frame_protocol(ctx), length))
		return FL_NO_ROUTE;
	return fl_route_keep(fl_own_index(addrs), addrs, fl_own_longest(director, length));
}

/* The verifier must see the test on the whole register, and before the compiler computes an address from it. */
static __always_inline bool fl_is_below(uint64_t *index, uint64_t count)
{
	barrier_var(*index);
	if (*index >= count)
		return false;
	barrier_var(*index);
	return true;
}

static __always_inline bool fl_route_serves(const struct fl_route *route, uint64_t addrs, uint32_t length)
{
	return route->addrs == addrs && route->jiffies == bpf_jiffies64() && length <= route->longest;
}

/* length: the reply's IP length. NULL: the route has no resolved next hop, or does not take the packet. */
static __always_inline const struct fl_route *fl_route_of(LB_ENV_HOOK *ctx, const struct lb_conn *flow, uint32_t length)
{
	const struct fl_route *routes = *FL_CPU(routes), *route;
	const struct fl_route_marks *marks = FL_LOOKUP(fl_route_marks, 0);
	const uint64_t addrs = flow->to_addrs;
	uint64_t index;

	if (marks && !fl_is_marked(marks, addrs >> 32)) {
		const uint64_t source = (uint32_t)addrs & marks->ipv4.source_mask;

		route = &routes[fl_shared_index(source)];
		if (fl_route_serves(route, source, length))
			return route;
	}
	route = &routes[fl_own_index(addrs)];
	if (fl_route_serves(route, addrs, length))
		return route;
	index = (uint8_t)fl_route_learn(ctx, addrs, flow->to_ports, length);
	if (!fl_is_below(&index, FL_ROUTES))
		return (const struct fl_route *)0;
	return &routes[index];
}

#ifdef FL_DIRECTOR6
static __always_inline struct lb_addr6 fl_shared_source6(const struct fl_route_marks *marks, const struct lb_addr6 *from)
{
	const uint64_t mask = marks->ipv6.source_mask;

	return (struct lb_addr6){{from->half[0] & mask, from->half[1] & mask}};
}

/* Addresses differ most in their last bytes, which a multiplication alone would shift out. */
static __always_inline uint64_t fl_route6_key(const struct lb_addr6 *address)
{
	return __builtin_bswap64(address->half[1]) + address->half[0];
}

static __always_inline uint64_t fl_own_index6(const struct lb_addr6 *from, const struct lb_addr6 *to)
{
	return FL_SHARED_ROUTES + fl_route_hash(fl_route6_key(from) + fl_route6_key(to), FL_OWN_ROUTE6_BITS);
}

static __always_inline int fl_route6_keep(uint64_t index, const struct lb_addr6 *from, const struct lb_addr6 *to, uint32_t longest)
{
	struct fl_cpu *cpu = fl_this_cpu();
	const struct bpf_fib_lookup *fib = &cpu->directed.fib;
	struct fl_route6 *route = &cpu->routes6[index];

	route->from = *from;
	route->to = *to;
	route->jiffies = bpf_jiffies64();
	route->ifindex = fib->ifindex;
	route->gateway = lb_addr6_load((const uint8_t *)fib->ipv6_dst);
	route->longest = longest;
	route->protocol = fib->l4_protocol;
	lb_copy_mac(route->macs, fib->dmac);
	lb_copy_mac(route->macs + LB_ETH_SOURCE, fib->smac);
	return (int)index;
}

lb_global int fl_route6_learn(LB_ENV_HOOK *ctx, const struct lb_addr6 *from, const struct lb_addr6 *to, uint32_t ports,
			      uint32_t length)
{
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const struct fl_route_marks *marks = FL_LOOKUP(fl_route_marks, 0);
	struct bpf_fib_lookup *fib = &FL_CPU(directed)->fib;

	if (!from || !to || !director || !marks || length > UINT16_MAX)
		return FL_NO_ROUTE;
	if (!fl_is_marked6(marks, to->half[0]) && fl_may_share(director, &marks->ipv6)) {
		const struct lb_addr6 source = fl_shared_source6(marks, from), stand_in = {{LB_ONCE(marks->ipv6.stand_in), 0}};
		const long failed = fl_lookup_flow_route6(ctx, fib, &source, &stand_in, 0, 0, length);
		const bool has_gateway = fib->ipv6_dst[0] != stand_in.half[0];

		if (!failed && has_gateway && !fl_is_marked6(marks, stand_in.half[0]))
			return fl_route6_keep(fl_shared_index(fl_route6_key(&source)), &source, &stand_in, length);
	}
	if (fl_lookup_flow_route6(ctx, fib, from, to, ports, fl_frame_protocol(ctx), length))
		return FL_NO_ROUTE;
	return fl_route6_keep(fl_own_index6(from, to), from, to, fl_own_longest(director, length));
}

static __always_inline bool fl_route6_serves(const struct fl_route6 *route, const struct lb_addr6 *from, uint32_t length)
{
	return lb_addr6_equal(route->from, *from) && route->jiffies == bpf_jiffies64() && length <= route->longest;
}

/*
 * As fl_route_of, for an IPv6 client. The arguments describe the translated reply, and must not point into the packet. The frame
 * may be of either family, without extension headers.
 */
static __always_inline const struct fl_route6 *fl_route6_of(LB_ENV_HOOK *ctx, const struct lb_addr6 *from,
							    const struct lb_addr6 *to, uint32_t ports, uint32_t length)
{
	const struct fl_route6 *routes = *FL_CPU(routes6), *route;
	const struct fl_route_marks *marks = FL_LOOKUP(fl_route_marks, 0);
	uint64_t index;

	if (marks && !fl_is_marked6(marks, to->half[0])) {
		const struct lb_addr6 source = fl_shared_source6(marks, from);

		route = &routes[fl_shared_index(fl_route6_key(&source))];
		if (fl_route6_serves(route, &source, length))
			return route;
	}
	route = &routes[fl_own_index6(from, to)];
	if (lb_addr6_equal(route->to, *to) && fl_route6_serves(route, from, length) && route->protocol == fl_frame_protocol(ctx))
		return route;
	index = (uint8_t)fl_route6_learn(ctx, from, to, ports, length);
	if (!fl_is_below(&index, FL_ROUTES6))
		return (const struct fl_route6 *)0;
	return &routes[index];
}
#endif
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_DIRECTOR_H
#define FL_BPF_DIRECTOR_H
/* What XDP and tc share of the director. */
#include "bpf/director_env.h"
#include "bpf/route.h"
#include "lbtables/director/lb_direct_write.h"

/* Actions neither of XDP nor of tc. The last two ask for the call of FL_IPV6_DIRECTOR (bpf/ipv6/director.h). */
enum { FL_DIRECT_TRACK = -14, FL_DIRECT_OPEN = -15, FL_NOT_DIRECTED = -16, FL_DIRECT_HANDED_OVER = -20, FL_DIRECT_IPV6 = -21 };

static __always_inline uint8_t fl_flow_protocol(const struct lb_conn *flow)
{
	return flow->word & LB_CONN_UDP ? LB_PROTO_UDP : LB_PROTO_TCP;
}

static __always_inline long fl_lookup_route(LB_ENV_HOOK *ctx, const struct lb_config *config, struct bpf_fib_lookup *fib,
					    uint64_t addrs, uint32_t ports, uint8_t protocol, uint32_t length)
{
	*fib = (struct bpf_fib_lookup){
	    .family = 2, /* AF_INET */
	    .l4_protocol = protocol,
	    .sport = (uint16_t)ports,
	    .dport = (uint16_t)(ports >> 16),
	    .tos = fl_frame_tos(ctx),
	    .tot_len = (uint16_t)length,
	    .ipv4_src = (uint32_t)addrs,
	    .ipv4_dst = (uint32_t)(addrs >> 32),
	    .ifindex = config->uplink_ifindex,
	};
	return bpf_fib_lookup(ctx, fib, sizeof(*fib), 0);
}

/*
 * The route of a reply, by its translated addresses. length: its IP length, or 0 to skip the MTU. For an address of the node
 * it names the loopback interface.
 */
static __always_inline long fl_direct_fib(void *ctx, const struct lb_config *config, struct fl_directed *s, uint32_t length)
{
	const long found = fl_lookup_route(ctx, config, &s->fib, s->d.flow.conn.to_addrs, s->d.flow.conn.to_ports,
					   fl_flow_protocol(&s->d.flow.conn), length);
	const struct lb_director *director;

	if (!LB_ENV_SKB || found != BPF_FIB_LKUP_RET_NOT_FWDED)
		return found;
	director = FL_LOOKUP(fl_director, 0);
	if (!director || !lb_is_machines_address(director, (uint32_t)(s->d.flow.conn.to_addrs >> 32)))
		return found;
	s->fib.ifindex = LB_LOOPBACK_IFINDEX;
	return BPF_FIB_LKUP_RET_NO_NEIGH;
}

static __always_inline struct fl_route *fl_route_place(uint64_t addrs)
{
	return &(*FL_CPU(routes))[addrs * 0x9e3779b97f4a7c15ULL >> (64 - FL_ROUTE_BITS)];
}

/* 0: the route has no resolved next hop, or does not take the packet. A result that depends on the ports serves once. */
lb_global int fl_route_learn(LB_ENV_HOOK *ctx, uint64_t addrs, uint32_t ports, uint32_t length)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_director *director = FL_LOOKUP(fl_director, 0);
	const uint8_t *ip = (const uint8_t *)(long)ctx->data + LB_AT_IP;
	struct bpf_fib_lookup *fib = &FL_CPU(directed)->fib;
	struct fl_route *route;

	if (!config || !director || ip + LB_IP_MIN > (const uint8_t *)(long)ctx->data_end || addrs >> 32 == config->tunnel_be ||
	    length > UINT16_MAX ||
	    fl_lookup_route(ctx, config, fib, addrs, ports, ip[LB_IP_PROTO], length) != BPF_FIB_LKUP_RET_SUCCESS)
		return 0;
	if (director->routing & (LB_ROUTING_PORTS | LB_ROUTING_HASH))
		length = 0;
	route = fl_route_place(addrs);
	*route = (struct fl_route){addrs, bpf_jiffies64(), fib->ifindex, fib->family == 2 ? fib->ipv4_dst : 0, length, {0}};
	lb_copy_mac(route->macs, fib->dmac);
	lb_copy_mac(route->macs + LB_ETH_SOURCE, fib->smac);
	return 1;
}

/*
 * The same for the fast paths, or NULL. The kernel's lookup costs four times as much as the rest of a reply, so a CPU keeps its
 * result until the jiffy ends. No event needs to be heard of: a new route or MAC applies within 10 ms, also without the daemon.
 */
static __always_inline const struct fl_route *fl_route_of(LB_ENV_HOOK *ctx, const struct lb_conn *flow, uint32_t length)
{
	const uint64_t addrs = flow->to_addrs;
	const struct fl_route *route = fl_route_place(addrs);

	if ((route->addrs == addrs && route->jiffies == bpf_jiffies64() && length <= route->longest) ||
	    fl_route_learn(ctx, addrs, flow->to_ports, length))
		return route;
	return (const struct fl_route *)0;
}

/* Is the node itself the client of this reply (lb_hairpin.h)? */
static __always_inline bool fl_direct_is_for_node(const struct lb_config *config, const struct fl_directed *s)
{
	return s->d.flow.conn.to_addrs >> 32 == config->tunnel_be;
}

/* For `fairlead watch`. The sample's backend is the server. */
lb_global int fl_direct_sample(uint32_t action, uint32_t length)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct fl_directed *s = FL_CPU(directed);
	struct lb_sample *sample;

	if (!config || (bpf_get_prandom_u32() & (config->sample_mask >> 1)))
		return 0;
	sample = bpf_ringbuf_reserve(&fl_samples, sizeof(*sample), 0);
	if (!sample)
		return 0;
	*sample = (struct lb_sample){
	    .time_ns = bpf_ktime_get_ns(),
	    .saddr_be = (uint32_t)s->d.flow.conn.addrs,
	    .daddr_be = (uint32_t)(s->d.flow.conn.addrs >> 32),
	    .sport_be = (uint16_t)s->d.flow.conn.ports,
	    .dport_be = (uint16_t)(s->d.flow.conn.ports >> 16),
	    .length = (uint16_t)length,
	    .proto = fl_flow_protocol(&s->d.flow.conn),
	    .hook = LB_SAMPLE_DIRECTOR,
	    .verdict = action,
	    .reason = s->d.reason,
	    .backend = lb_conn_server(s->d.flow.conn.word),
	};
	bpf_ringbuf_submit(sample, 0);
	return 0;
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_COMMON_H
#define FL_BPF_IPV6_COMMON_H
/* What XDP and tc share for IPv6 clients: routes, counting and samples. */
#include "bpf/env.h"
#include "lbtables/mesh/lb_uplink6.h"

enum { FL_AF_INET6 = 10 };

/* Looks a route up, into fl_cpu.fib. dataplane/machine/routes6.h says why the loopback interface asks. */
static __always_inline int fl_lookup_route6(LB_ENV_HOOK *hook, struct lb_addr6 from, struct lb_addr6 to)
{
	struct bpf_fib_lookup *fib = FL_CPU(fib);

	*fib = (struct bpf_fib_lookup){.family = FL_AF_INET6, .ifindex = LB_LOOPBACK_IFINDEX};
	lb_addr6_store((uint8_t *)fib->ipv6_src, from);
	lb_addr6_store((uint8_t *)fib->ipv6_dst, to);
	return (int)bpf_fib_lookup(hook, fib, sizeof(*fib), 0);
}

/* The route from the current packet's frontend to its client. */
lb_global int fl_route6(LB_ENV_HOOK *hook)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);

	return fl_lookup_route6(hook, p6->frontend, p6->client);
}

/* what: | hook | reason | action |. The ports are those that the frame has by now. */
lb_global int fl_sample6(LB_ENV_HOOK *hook, uint32_t at, uint32_t length, uint32_t what, uint32_t backend)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	uint16_t ports_be[2] = {0};
	struct lb_sample6 *s;

	if (!config || !p6->valid || (bpf_get_prandom_u32() & (config->sample_mask >> 1)))
		return 0;
	lb_env_read(&(struct lb_env){0}, hook, at + p6->header, (uint8_t *)ports_be, sizeof(ports_be));
	s = bpf_ringbuf_reserve(&fl_samples, sizeof(*s), 0);
	if (!s)
		return 0;
	s->sample = (struct lb_sample){
	    .time_ns = bpf_ktime_get_ns(),
	    .sport_be = ports_be[0],
	    .dport_be = ports_be[1],
	    .length = (uint16_t)length,
	    .proto = p6->proto,
	    .hook = (uint8_t)(what >> 16),
	    .verdict = (uint8_t)what,
	    .reason = (uint8_t)(what >> 8),
	    .backend = backend,
	};
	s->saddr = p6->reply ? p6->frontend : p6->client;
	s->daddr = p6->reply ? p6->client : p6->frontend;
	bpf_ringbuf_submit(s, 0);
	return 0;
}

/* Counts a verdict. tunnelled: the client's packet lies behind the tunnel's headers. hook: as in struct lb_sample. */
static __always_inline void fl_count6(LB_ENV_HOOK *ctx, const struct lb_config *config, const struct lb_verdict *v, bool tunnelled,
				      uint32_t length, uint32_t hook)
{
	const bool delivers = v->action == LB_DELIVER || v->action == LB_DELIVER_TRANSLATED;

	lb_env_count(&(struct lb_env){0}, v->reason);
	if (config->sample_mask)
		fl_sample6(ctx, tunnelled ? LB_OUTER_LEN + LB_ETH_LEN : LB_ETH_LEN, length,
			   hook << 16 | (uint32_t)v->reason << 8 | (delivers ? LB_DELIVER : v->action),
			   delivers ? v->task : v->backend);
}

/* After lb_uplink6_parse. A reply needs no order, because its entry node looks nothing up. */
static __always_inline bool fl_needs_order6(bool tunnelled)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);

	return fl_reorders && p6->valid && p6->fragment_be && !p6->reply && (tunnelled || p6->own) &&
	       (p6->proto == LB_PROTO_TCP || p6->proto == LB_PROTO_UDP);
}
#endif

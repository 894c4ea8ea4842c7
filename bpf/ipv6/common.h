/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_COMMON_H
#define FL_BPF_IPV6_COMMON_H
/* What XDP and tc share for IPv6 clients: routes and counting. */
#include "bpf/watch.h"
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

/* Counts a verdict. */
static __always_inline void fl_count6(LB_ENV_HOOK *ctx, const struct lb_config *config, const struct lb_verdict *v,
				      enum lb_hook hook)
{
	lb_env_count(&(struct lb_env){0}, v->reason);
	if (config->is_watched)
		fl_watch(ctx, v, hook);
}

/* After lb_uplink6_parse. A reply needs no order, because its entry node looks nothing up. */
static __always_inline bool fl_needs_order6(bool tunnelled)
{
	const struct lb_packet6 *p6 = FL_CPU(packet6);

	return fl_reorders && p6->valid && p6->fragment_be && !p6->reply && (tunnelled || p6->own) &&
	       (p6->proto == LB_PROTO_TCP || p6->proto == LB_PROTO_UDP);
}
#endif

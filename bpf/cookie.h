/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_COOKIE_H
#define FL_BPF_COOKIE_H
/* XDP carries out LB_SYN_ACK: the SYN's frame leaves as its answer (lbtables/mesh/lb_cookie.h). */
#include "bpf/env.h"
#include "lbtables/mesh/lb_uplink.h"

/* Writes the Ethernet addresses towards the client into this CPU's scratch. 0: tc has to find the way. */
lb_global int fl_cookie_route(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_arrival *a = FL_CPU(arrival);
	union lb_backend *scratch = FL_CPU(outer);
	struct bpf_fib_lookup *fib = FL_CPU(fib);
	uint32_t flags = BPF_FIB_LOOKUP_OUTPUT;

	if (!config)
		return 0;
	*fib = (struct bpf_fib_lookup){.family = 2 /* AF_INET */, .ipv4_dst = a->saddr_be, .ifindex = config->uplink_ifindex};
	if (config->flags & LB_CONFIG_ROUTES) {
		fib->ipv4_src = a->daddr_be;
		flags = 0;
	}
	if (bpf_fib_lookup(ctx, fib, sizeof(*fib), flags) != BPF_FIB_LKUP_RET_SUCCESS || fib->ifindex != config->uplink_ifindex) {
		lb_rate_refund(&(struct lb_env){0}, a);
		return 0;
	}
	__builtin_memcpy(scratch->t.dst, fib->dmac, 6);
	__builtin_memcpy(scratch->t.src, fib->smac, 6);
	scratch->t.outer_type_be = LB_ETHERTYPE_IPV4_BE;
	return 1;
}

/* Replaces the frame by the SYN-ACK, behind the scratch's Ethernet or outer header. 0: it failed. */
lb_global int fl_cookie_store(struct xdp_md *ctx, int tunnelled)
{
	union lb_backend *scratch = FL_CPU(outer);
	struct lb_arrival *a = FL_CPU(arrival);
	const uint32_t front = tunnelled ? sizeof(*scratch) : LB_ETH_LEN;
	uint64_t length;
	int excess;

	excess = (int)(bpf_xdp_get_buff_len(ctx) - front - a->syn.length);
	if ((excess && bpf_xdp_adjust_tail(ctx, -excess)) || bpf_xdp_store_bytes(ctx, 0, scratch, front))
		return 0;
	length = lb_syn_length(&a->syn);
	return length && !bpf_xdp_store_bytes(ctx, front, a->syn.headers, (uint32_t)length);
}

/* A direct answer needs fl_cookie_route first. False: the frame is to be dropped. */
static __always_inline bool fl_cookie_write(struct xdp_md *ctx, const struct lb_config *config, const struct lb_verdict *v)
{
	union lb_backend *scratch = FL_CPU(outer);
	struct lb_arrival *a = FL_CPU(arrival);
	struct lb_verdict routed;

	if (!v->vtep_be)
		return (!v->strip || !bpf_xdp_adjust_head(ctx, LB_OUTER_LEN)) && fl_cookie_store(ctx, false);
	routed = fl_with_template(v);
	lb_cookie_outer(scratch, config, &routed, LB_ETH_LEN + a->syn.length);
	return fl_cookie_store(ctx, true);
}
#endif

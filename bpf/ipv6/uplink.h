/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_UPLINK_H
#define FL_BPF_IPV6_UPLINK_H
/* As bpf/uplink.h, for IPv6 clients. tc translates to IPv4, after GRO. */
#include "bpf/icmp.h"
#include "bpf/ipv6/not_ours.h"
#include "bpf/ipv6/steer.h"
#include "bpf/vlan.h"
#include "bpf/xdp_frame.h"
#include "lbtables/mesh/lb_fast6.h"

static __always_inline struct lb_frame fl_frame_now(struct xdp_md *ctx)
{
	return fl_frame(ctx, (uint8_t *)(long)ctx->data, (uint8_t *)(long)ctx->data_end);
}

static __always_inline int fl_xdp_outer6(struct xdp_md *ctx, const struct lb_config *config, const struct lb_verdict *stored,
					 uint32_t inner_length)
{
	const struct lb_verdict v = fl_with_template(stored);
	uint8_t *data;

	if (v.action == LB_ENCAP && bpf_xdp_adjust_head(ctx, -LB_OUTER_LEN))
		return XDP_DROP;
	data = (uint8_t *)(long)ctx->data;
	if (!v.template || data + sizeof(*v.template) > (uint8_t *)(long)ctx->data_end)
		return XDP_DROP;
	lb_write_outer(data, &v, inner_length);
	lb_write_inner_ipv6(data);
	return fl_xmit(config, ctx->ingress_ifindex);
}

/* Writes the Ethernet header towards the client into this CPU's scratch. 0: tc has to find the way. */
lb_global int fl_xdp_route6(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct bpf_fib_lookup *fib = FL_CPU(fib);
	union lb_backend *scratch = FL_CPU(outer);

	if (!config || fl_route6(ctx) != BPF_FIB_LKUP_RET_SUCCESS || fib->ifindex != config->uplink_ifindex)
		return 0;
	lb_copy_mac(scratch->t.dst, fib->dmac);
	lb_copy_mac(scratch->t.src, fib->smac);
	scratch->t.outer_type_be = LB_ETHERTYPE_IPV6_BE;
	return 1;
}

/* After fl_xdp_route6. */
lb_global int fl_xdp_return6(struct xdp_md *ctx)
{
	const union lb_backend *scratch = FL_CPU(outer);
	uint8_t *data;

	if (bpf_xdp_adjust_head(ctx, LB_OUTER_LEN))
		return 0;
	data = (uint8_t *)(long)ctx->data;
	if (data + LB_ETH_LEN > (uint8_t *)(long)ctx->data_end)
		return 0;
	lb_copy_mac(data, scratch->t.dst);
	lb_copy_mac(data + LB_ETH_SOURCE, scratch->t.src);
	return 1;
}

/* Replaces the frame by the scratch's Ethernet or outer headers, and this CPU's front. 0: it failed. */
lb_global int fl_xdp_replace6(struct xdp_md *ctx, int tunnelled)
{
	union lb_backend *scratch = FL_CPU(outer);
	struct lb_packet6 *p6 = FL_CPU(packet6);
	const uint32_t headers = tunnelled ? sizeof(*scratch) : LB_ETH_LEN;
	uint64_t length;
	int excess;

	excess = (int)(bpf_xdp_get_buff_len(ctx) - headers - p6->front.length);
	if ((excess && bpf_xdp_adjust_tail(ctx, -excess)) || bpf_xdp_store_bytes(ctx, 0, scratch, headers))
		return 0;
	length = lb_syn_within(p6->front.length, LB_IP6_LEN, sizeof(p6->front.bytes));
	return length && !bpf_xdp_store_bytes(ctx, headers, p6->front.bytes, (uint32_t)length);
}

/* Turns the frame round as an ICMPv6 error. It grows at its head, where there is always room. */
lb_global int fl_xdp_icmp6(struct xdp_md *ctx, uint32_t kind, uint32_t mtu)
{
	union lb_backend *scratch = FL_CPU(outer);
	const uint8_t *data = (const uint8_t *)(long)ctx->data;

	if (data + LB_ETH_LEN > (const uint8_t *)(long)ctx->data_end)
		return 0;
	lb_copy_mac(scratch->t.dst, data + LB_ETH_SOURCE);
	lb_copy_mac(scratch->t.src, data);
	scratch->t.outer_type_be = LB_ETHERTYPE_IPV6_BE;
	return fl_icmp_allowed() && lb_make_icmp6(&(struct lb_env){0}, ctx, LB_ETH_LEN, kind, mtu) &&
	       !bpf_xdp_adjust_head(ctx, -(LB_IP6_LEN + LB_ICMP_LEN)) && fl_xdp_replace6(ctx, false);
}

static __always_inline int fl_xdp_syn_ack6(struct xdp_md *ctx, const struct lb_config *config, const struct lb_verdict *v)
{
	union lb_backend *scratch = FL_CPU(outer);
	const struct lb_packet6 *p6 = FL_CPU(packet6);
	const struct lb_arrival *a = FL_CPU(arrival);

	if (v->vtep_be) {
		const struct lb_verdict whole = fl_with_template(v);

		lb_cookie_outer(scratch, config, &whole, LB_ETH_LEN + (uint32_t)p6->front.length);
		lb_write_inner_ipv6((uint8_t *)scratch);
	} else if (!fl_xdp_route6(ctx)) {
		lb_rate_refund(&(struct lb_env){0}, a);
		return XDP_PASS;
	}
	fl_count6(ctx, config, v, LB_HOOK_UPLINK);
	if (!v->vtep_be && v->strip && bpf_xdp_adjust_head(ctx, LB_OUTER_LEN))
		return XDP_DROP;
	return fl_xdp_replace6(ctx, v->vtep_be != 0) ? fl_xmit(config, ctx->ingress_ifindex) : XDP_DROP;
}

/* Carries out this CPU's verdict, as fl_xdp_act. */
lb_global int fl_xdp_act6(struct xdp_md *ctx)
{
	const struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint32_t length = fl_frame_now(ctx).length;

	if (!config)
		return XDP_PASS;
	if (v->action == LB_SYN_ACK)
		return fl_xdp_syn_ack6(ctx, config, v);
	if (v->reason == LB_REASON_NOT_OURS || (v->action == LB_ICMP && (v->strip || !fl_xdp_may_turn(config))) ||
	    (v->action == LB_RETURN && !fl_xdp_route6(ctx)))
		return XDP_PASS;
	fl_count6(ctx, config, v, LB_HOOK_UPLINK);
	switch (v->action) {
	case LB_ENCAP:
		return fl_xdp_outer6(ctx, config, v, length);
	case LB_REENCAP:
		return fl_xdp_outer6(ctx, config, v, length - LB_OUTER_LEN);
	case LB_DELIVER:
	case LB_DELIVER_TRANSLATED:
		return fl_xdp_deliver(ctx, config, v);
	case LB_RETURN:
		return fl_xdp_return6(ctx) ? fl_xmit(config, ctx->ingress_ifindex) : XDP_DROP;
	case LB_ICMP:
		return fl_xdp_icmp6(ctx, lb_icmp6_kind(v->icmp_type, v->icmp_code), v->icmp_mtu)
			   ? fl_xmit(config, ctx->ingress_ifindex)
			   : XDP_DROP;
	case LB_DROP:
		return XDP_DROP;
	default:
		return XDP_PASS;
	}
}

/* These three write this CPU's verdict. The first two return whether it is LB_MISS. */
static __always_inline int fl_decide6_begin(struct xdp_md *ctx, bool tunnelled)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_frame frame = fl_frame_now(ctx);

	if (!config)
		return 0;
	lb_uplink6_begin(&(struct lb_env){0}, config, &frame, tunnelled, v);
	return v->action == LB_MISS;
}

lb_global int fl_decide6_entry(struct xdp_md *ctx)
{
	return fl_decide6_begin(ctx, false);
}

lb_global int fl_decide6_tunnel(struct xdp_md *ctx)
{
	return fl_decide6_begin(ctx, true);
}

lb_global int fl_decide6_end(struct xdp_md *ctx)
{
	struct lb_verdict *v = FL_CPU(verdict);
	const struct lb_frame frame = fl_frame_now(ctx);

	lb_uplink_end(&(struct lb_env){0}, &frame, v);
	return 0;
}

/* The whole decision (lb_uplink6). outgoing: LB_CONFIG_OUTGOING. */
static __always_inline int fl_decide6(struct xdp_md *ctx, bool outgoing)
{
	const struct lb_frame frame = lb_env_frame((struct lb_env *)0, ctx);
	const bool tunnelled = !lb_is_ipv6_frame(&frame);
	struct lb_env env = {0};

	lb_uplink6_parse(&env, ctx, &frame, tunnelled);
	if (fl_needs_order6(tunnelled) || (outgoing && !tunnelled && fl_answers_outgoing6(ctx)))
		return XDP_PASS;
	if (tunnelled ? fl_decide6_tunnel(ctx) : fl_decide6_entry(ctx)) {
		lb_arrive(&env, ctx);
		fl_decide6_end(ctx);
	}
	return fl_xdp_act6(ctx);
}

static __always_inline int fl_delivered6(struct xdp_md *ctx, const struct lb_config *config, const struct lb_verdict *v)
{
	lb_env_count(&(struct lb_env){0}, v->reason);
	return fl_xdp_deliver(ctx, config, v);
}

/* The fast paths, or FL_RARE. */
static __noinline int fl_from_tunnel6(struct xdp_md *ctx, const struct lb_config *config)
{
	const struct lb_frame frame = fl_frame_now(ctx);
	struct lb_verdict v = {0};

	return lb_task_fast6(&(struct lb_env){0}, config, &frame, &v) ? fl_delivered6(ctx, config, &v) : FL_RARE;
}

static __noinline int fl_opens_from_tunnel6(struct xdp_md *ctx, const struct lb_config *config)
{
	const struct lb_frame frame = fl_frame_now(ctx);
	struct lb_verdict v = {0};

	return lb_open_fast6(&(struct lb_env){0}, config, &frame, &v) ? fl_delivered6(ctx, config, &v) : FL_RARE;
}

static __noinline int fl_to_task_here6(struct xdp_md *ctx, const struct lb_config *config, uint32_t backend, uint32_t task,
				       uint32_t total)
{
	const struct lb_fast fast = {.task = task, .backend = backend, .total = (uint16_t)total};
	const struct lb_frame frame = fl_frame_now(ctx);
	struct lb_verdict v = {0};

	return lb_task_fast6_here(&(struct lb_env){0}, config, &frame, &fast, &v) ? fl_delivered6(ctx, config, &v) : FL_RARE;
}

static __noinline int fl_into_tunnel6(struct xdp_md *ctx, const struct lb_config *config)
{
	const struct lb_frame frame = fl_frame_now(ctx);
	struct lb_env env = {0};
	struct lb_fast fast;
	uint8_t *data;

	lb_entry_fast6(&env, config, &frame, &fast);
	if (fast.task)
		return fl_to_task_here6(ctx, config, fast.backend, fast.task, fast.total);
	if (!fast.template) {
		if (fast.foreign)
			lb_env_count(&env, LB_REASON_IPV6);
		return fast.foreign ? XDP_PASS : FL_RARE;
	}
	lb_env_count_backend(&env, fast.backend, fast.total, fast.opening);
	lb_env_count(&env, LB_REASON_ENTRY_REMOTE);
	if (bpf_xdp_adjust_head(ctx, -LB_OUTER_LEN))
		return XDP_DROP;
	data = (uint8_t *)(long)ctx->data;
	if (data + sizeof(*fast.template) > (uint8_t *)(long)ctx->data_end)
		return XDP_DROP;
	lb_write_fast6(data, &fast, frame.length);
	return fl_xmit(config, ctx->ingress_ifindex);
}

static __always_inline int fl_uplink6_untagged(struct xdp_md *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	int action = FL_RARE;

	if (!config || config->flags & LB_CONFIG_NEEDS_KERNEL)
		return XDP_PASS;
	if (fl_is_for_forwarder6(ctx))
		return (int)bpf_redirect_map(&xsks_map, ctx->rx_queue_index, 0);
	if (!config->is_watched && !(config->flags & LB_CONFIG_OUTGOING)) {
		const struct lb_frame frame = lb_env_frame((struct lb_env *)0, ctx);

		if (lb_is_ipv6_frame(&frame))
			action = fl_into_tunnel6(ctx, config);
		else
			action = lb_open_fast6_is_syn(&frame) ? fl_opens_from_tunnel6(ctx, config) : fl_from_tunnel6(ctx, config);
	}
	return action == FL_RARE ? fl_decide6(ctx, config->flags & LB_CONFIG_OUTGOING) : action;
}

static __always_inline int fl_uplink6_tagged(struct xdp_md *ctx)
{
	const uint32_t tag_be = fl_vlan_be ? fl_vlan_pop(ctx) : 0;
	const int action = fl_uplink6_untagged(ctx);

	return fl_vlan_be ? fl_vlan_finish(ctx, action, tag_be) : action;
}
#endif

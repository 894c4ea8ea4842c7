/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_XDP_FRAME_H
#define FL_BPF_XDP_FRAME_H
/* What the XDP programs of both families do with a frame. */
#include "bpf/env.h"
#include "bpf/handover.h"
#include "lbtables/packet/lb_reorder.h"

enum { FL_RARE = -1, FL_MISS = -2, FL_IPV6 = -3 }; /* no actions of XDP */

static __always_inline bool fl_has_ethertype(const struct xdp_md *ctx, uint16_t type_be)
{
	const uint8_t *data = (const uint8_t *)(long)ctx->data;

	return data + LB_ETH_LEN <= (const uint8_t *)(long)ctx->data_end && lb_load16(data + LB_ETH_TYPE) == type_be;
}

static __always_inline bool fl_is_ipv6(const struct xdp_md *ctx)
{
	return fl_has_ethertype(ctx, LB_ETHERTYPE_IPV6_BE);
}

static __always_inline bool fl_is_left_to_order(const struct lb_frame *frame)
{
	return fl_reorders && frame->data + LB_AT_L4 <= frame->end && lb_is_fragment_at(frame, 0) &&
	       lb_load16(frame->data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV4_BE;
}

/* Out of the uplink. XDP_TX on a virtual interface reaches nobody unless its peer runs XDP too. */
static __always_inline int fl_xmit(const struct lb_config *config, uint32_t ifindex)
{
	if (config->flags & LB_CONFIG_TX_REDIRECT)
		return (int)bpf_redirect(ifindex, 0);
	return XDP_TX;
}

/* XDP answers a client by turning its frame round. That reaches the client only if the uplink is the node's one
 * way in: else the card may have stripped the tag of another VLAN. */
static __always_inline bool fl_xdp_may_turn(const struct lb_config *config)
{
	return !(config->flags & LB_CONFIG_ROUTES);
}

/* To a task, by way of GRO and tc (handover.h). */
static __always_inline int fl_xdp_deliver(struct xdp_md *ctx, const struct lb_config *config, const struct lb_verdict *v)
{
	uint8_t *data = (uint8_t *)(long)ctx->data, *end = (uint8_t *)(long)ctx->data_end;
	const uint32_t task = LB_ENV_HAS_IPV6 && v->action == LB_DELIVER_TRANSLATED ? v->task | LB_TASK_TRANSLATED : v->task;

	if (v->strip) {
		if (data + LB_OUTER_LEN + FL_MARK_LEN > end)
			return XDP_DROP;
		/* A kernel's vxlan device sends a checksum, which the rewriting has made wrong. */
		lb_store16(data + LB_AT_L4 + LB_UDP_CHECK, 0);
		fl_mark_write(data + LB_OUTER_LEN, config, task);
	} else {
		if (data + FL_MARK_LEN > end)
			return XDP_DROP;
		fl_mark_write(data, config, task);
	}
	return XDP_PASS;
}

/* Only frames near the linear part's end can have more in further buffers. */
static __always_inline struct lb_frame fl_frame(struct xdp_md *ctx, uint8_t *data, uint8_t *end)
{
	struct lb_frame frame = {.data = data, .end = end, .length = (uint32_t)(end - data)};

	if (frame.length > FL_LINEAR_MAX)
		frame.length = (uint32_t)bpf_xdp_get_buff_len(ctx);
	return frame;
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_SAMPLE_H
#define FL_BPF_SAMPLE_H
/* Sampled verdicts for `fairlead watch`. Off by default: one branch on a word that is hot anyway. */
#include "bpf/env.h"

/* what: | hook | reason | action | */
lb_global int fl_sample_send(LB_ENV_HOOK *ctx, uint32_t length, uint32_t what, uint32_t backend)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint8_t *ip = (const uint8_t *)(long)ctx->data + LB_ETH_LEN;
	struct lb_sample *s;

	if (!config || (bpf_get_prandom_u32() & (config->sample_mask >> 1)) ||
	    ip + LB_IP_MIN + 4 > (const uint8_t *)(long)ctx->data_end)
		return 0;
	s = bpf_ringbuf_reserve(&fl_samples, sizeof(*s), 0);
	if (!s)
		return 0;
	*s = (struct lb_sample){
	    .time_ns = bpf_ktime_get_ns(),
	    .saddr_be = lb_load32(ip + LB_IP_SADDR),
	    .daddr_be = lb_load32(ip + LB_IP_DADDR),
	    .sport_be = lb_load16(ip + LB_IP_MIN + LB_L4_SPORT),
	    .dport_be = lb_load16(ip + LB_IP_MIN + LB_L4_DPORT),
	    .length = (uint16_t)length,
	    .proto = ip[LB_IP_PROTO],
	    .hook = (uint8_t)(what >> 16),
	    .verdict = (uint8_t)what,
	    .reason = (uint8_t)(what >> 8),
	    .backend = backend,
	};
	bpf_ringbuf_submit(s, 0);
	return 0;
}

/* It passes on no pointer, so that the caller's verdict needs no place on the stack. */
static __always_inline void fl_sample(LB_ENV_HOOK *ctx, uint32_t length, const struct lb_verdict *v, uint32_t hook)
{
	fl_sample_send(ctx, length,
		       hook << 16 | (uint32_t)v->reason << 8 | (v->action == LB_DELIVER_TRANSLATED ? LB_DELIVER : v->action),
		       v->action == LB_DELIVER ? v->task : v->backend);
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_WATCH_H
#define FL_BPF_WATCH_H
/* Copies packets and their verdicts for `fairlead watch`. Off, it is one branch on a word that is hot anyway. */
#include "bpf/env.h"
#include "lbtables/packet/lb_packet6.h"
#include "lbtables/packet/lb_syn.h"

/* A ring buffer's record has a constant size, so a packet takes the least of these that it fits. */
enum { FL_SAMPLE_SMALL = 128, FL_SAMPLE_FRAME = 1600, FL_SAMPLE_JUMBO = 9216 };

/* 1: the watch wants this CPU's packet. 0: it does not. -1: it has ended. */
lb_global int fl_watch_judge(uint32_t number)
{
	const struct lb_watches *all = FL_LOOKUP(fl_watches, 0);
	const struct lb_watch *watch;

	if (!all)
		return -1;
	watch = &all->at[lb_bounded(number, LB_WATCHES - 1)];
	if (lb_read_once(&watch->until_ns) < bpf_ktime_get_coarse_ns())
		return -1;
	return lb_watch_wants(&watch->filter, &FL_CPU(watching)->packet) && !(bpf_get_prandom_u32() & watch->filter.skip_mask);
}

/* Finds the watches that want this CPU's packet. After the last has ended it gives the fast paths back, which needs no daemon. */
static __always_inline void fl_watch_select(void)
{
	struct lb_config *config;
	uint32_t watches = 0, ended = 1;

	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_WATCHES; i++) {
		const uint32_t verdict = (uint32_t)fl_watch_judge(i);

		ended &= verdict >> 31;
		watches |= (verdict & ~(verdict >> 31) & 1) << i;
	}
	FL_CPU(watching)->watches = watches;
	config = FL_LOOKUP(fl_config, 0);
	if (config && ended)
		config->is_watched = 0;
}

/* False: the buffer is full. */
static __always_inline bool fl_watch_copy(LB_ENV_HOOK *ctx, void *buffer, const struct lb_watching *w, const uint32_t room)
{
	struct lb_sample *sample = bpf_ringbuf_reserve(buffer, sizeof(*sample) + room, 0);
	uint64_t length;

	if (!sample)
		return false;
	*sample = w->sample;
	length = w->sample.length < room ? w->sample.length : room;
	length = lb_syn_within(length - 1, 0, room - 1) + 1; /* Linux 6.1's verifier learns nothing from a test for 0 */
	if (!lb_env_read(&(struct lb_env){0}, ctx, w->ip_at, (uint8_t *)(sample + 1), (uint32_t)length))
		bpf_ringbuf_submit(sample, 0);
	else
		bpf_ringbuf_discard(sample, 0);
	return true;
}

lb_global int fl_watch_send_to(LB_ENV_HOOK *ctx, uint32_t number)
{
	const struct lb_watching *w = FL_CPU(watching);
	void *buffer = w->watches >> number & 1 ? FL_LOOKUP(fl_buffers, number) : (void *)0;
	struct lb_watches *all;
	bool is_sent;

	if (!buffer)
		return 0;
	if (w->sample.length <= FL_SAMPLE_SMALL)
		is_sent = fl_watch_copy(ctx, buffer, w, FL_SAMPLE_SMALL);
	else if (w->sample.length <= FL_SAMPLE_FRAME)
		is_sent = fl_watch_copy(ctx, buffer, w, FL_SAMPLE_FRAME);
	else if (w->sample.length <= FL_SAMPLE_JUMBO)
		is_sent = fl_watch_copy(ctx, buffer, w, FL_SAMPLE_JUMBO);
	else
		is_sent = fl_watch_copy(ctx, buffer, w, LB_SAMPLE_BYTES_MAX);
	all = FL_LOOKUP(fl_watches, 0);
	if (all && !is_sent)
		__sync_fetch_and_add(&all->at[lb_bounded(number, LB_WATCHES - 1)].lost, 1);
	return 0;
}

/* Gives the frame, as it is now, to the watches that want it. */
static __always_inline void fl_watch_send(LB_ENV_HOOK *ctx, bool leaves)
{
	struct lb_watching *w = FL_CPU(watching);

	if (!w->watches)
		return;
#if LB_ENV_SKB
	w->sample.length = ctx->len - w->ip_at;
#else
	w->sample.length = (uint32_t)bpf_xdp_get_buff_len(ctx) - w->ip_at;
#endif
	w->sample.time_ns = bpf_ktime_get_ns();
	w->sample.leaves = leaves;
	LB_NO_UNROLL
	for (uint32_t i = 0; i < LB_WATCHES; i++)
		fl_watch_send_to(ctx, i);
}

/* Reads the addresses of the Ethernet frame at this offset into this CPU's packet. Returns where UDP begins, or 0. */
lb_global int fl_watch_read_ends(LB_ENV_HOOK *ctx, uint32_t at)
{
	struct lb_watched *packet = &FL_CPU(watching)->packet;
	struct lb_env env = {0};
	uint8_t head[LB_IP_MIN + 4] __attribute__((aligned(4)));
	const uint8_t *ip = head + 4;

	if (lb_env_read(&env, ctx, at + LB_ETH_LEN - 4, head, sizeof(head)))
		return 0;
	if (lb_load16(head + 2) == LB_ETHERTYPE_IPV6_BE)
		lb_env_read(&env, ctx, at + LB_ETH_LEN + LB_IP6_SADDR, (uint8_t *)packet->ends, sizeof(packet->ends));
	if (lb_load16(head + 2) != LB_ETHERTYPE_IPV4_BE)
		return 0;
	packet->ends[0] = lb_watch_mapped(lb_load32(ip + LB_IP_SADDR));
	packet->ends[1] = lb_watch_mapped(lb_load32(ip + LB_IP_DADDR));
	return ip[0] == LB_IP_PLAIN && ip[LB_IP_PROTO] == LB_PROTO_UDP ? (int)at + LB_AT_L4 : 0;
}

/* what: | hook | reason | action |. The client of a tunnelled packet is inside. */
lb_global int fl_watch_mesh(LB_ENV_HOOK *ctx, uint32_t what, uint32_t backend)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	struct lb_watching *w = FL_CPU(watching);
	const uint8_t action = (uint8_t)what, reason = (uint8_t)(what >> 8);
	const bool is_dropped = action == LB_DROP || action == LB_ICMP || action == LB_RESET;
	uint16_t port_be = 0;

	if (!config)
		return 0;
	w->packet = (struct lb_watched){.is_dropped = is_dropped && reason != LB_REASON_TUNNEL_PROBE}; /* it has arrived */
	w->sample = (struct lb_sample){.backend = backend, .hook = (uint8_t)(what >> 16), .reason = reason};
	w->ip_at = LB_ETH_LEN;
	if (fl_watch_read_ends(ctx, 0))
		lb_env_read(&(struct lb_env){0}, ctx, LB_AT_L4 + LB_L4_DPORT, (uint8_t *)&port_be, sizeof(port_be));
	if (port_be && port_be == config->vxlan_port_be)
		fl_watch_read_ends(ctx, LB_OUTER_LEN);
	if (!(w->packet.ends[1].half[0] | w->packet.ends[1].half[1])) /* it is no IP */
		return 0;
	fl_watch_select();
	fl_watch_send(ctx, false);
	return 0;
}

/* For a verdict that is not the director's. It passes on no pointer, so that the caller's verdict needs no place on the stack. */
static __always_inline void fl_watch(LB_ENV_HOOK *ctx, const struct lb_verdict *v, enum lb_hook hook)
{
	const bool delivers = v->action == LB_DELIVER || v->action == LB_DELIVER_TRANSLATED;

	fl_watch_mesh(ctx, (uint32_t)hook << 16 | (uint32_t)v->reason << 8 | v->action, delivers ? v->task : v->backend);
}
#endif

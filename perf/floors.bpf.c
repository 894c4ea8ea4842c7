// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * The benchmark's driver and its floors. The program under test is reached by a tail call, which
 * leaves it as it is. The index is a constant, so the call is a direct jump; what is in the map's
 * only place decides what is measured. The driver does the same work for each of them: it asks for
 * the head to be moved even where it is in its place.
 */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
/* order matters */
#include <bpf/bpf_helpers.h>

#include "lbtables/packet/lb_bytes.h"

#include "perf/floors.h"

struct floors_plan floors_plan;

struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 1);
	__type(key, uint32_t);
	__type(value, uint32_t);
} floors_target SEC(".maps"), floors_target_skb SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, FLOORS_TUPLES);
	__type(key, uint32_t);
	__type(value, struct floors_tuple);
} floors_tuples SEC(".maps");

lb_inline uint64_t floors_load64(const uint8_t *p)
{
	return ((const struct lb_u64 *)p)->v;
}
lb_inline void floors_store64(uint8_t *p, uint64_t v)
{
	((struct lb_u64 *)p)->v = v;
}

lb_inline void floors_write(uint8_t *p, int ipv6, int lists)
{
	const uint32_t flow = floors_flow(floors_plan.next++, floors_plan.mask, floors_plan.draw), mixed = floors_mix(flow);
	const struct floors_tuple *tuple = lists && floors_plan.listed ? bpf_map_lookup_elem(&floors_tuples, &flow) : (void *)0;
	const uint8_t *block = floors_plan.block;

	/* As wide as no reader's load straddles two stores, which would stall it. */
	floors_store64(p, floors_load64(block));
	lb_store32(p + 8, lb_load32(block + 8));
	lb_store16(p + 12, lb_load16(block + 12));
	if (ipv6) {
		floors_store64(p + 14, floors_load64(block + 14));
		floors_store64(p + 22, FLOORS_NETWORK6);
		floors_store64(p + 30, floors_host6(mixed));
		floors_store64(p + 38, floors_load64(block + 38));
		floors_store64(p + 46, floors_load64(block + 46));
		floors_store64(p + 54, (floors_load64(block + 54) & ~0xffffULL) | floors_port6_be(mixed));
		floors_store64(p + 62, floors_load64(block + 62));
		lb_store32(p + 70, lb_load32(block + 70));
	} else {
		lb_store32(p + 14, lb_load32(block + 14));
		floors_store64(p + 18, floors_load64(block + 18));
		if (tuple) {
			floors_store64(p + 26, tuple->addrs);
			floors_store64(p + 34, (floors_load64(block + 34) & ~0xffffffffULL) | tuple->ports);
		} else {
			floors_store64(p + 26, (uint64_t)lb_load32(block + 30) << 32 | floors_client_be(mixed));
			floors_store64(p + 34, (floors_load64(block + 34) & ~0xffffULL) | floors_port_be(mixed));
		}
		floors_store64(p + 42, floors_load64(block + 42));
		lb_store32(p + 50, lb_load32(block + 50));
	}
}

lb_inline int floors_next(struct xdp_md *ctx, int ipv6, int lists)
{
	uint32_t length = (uint32_t)(ctx->data_end - ctx->data);
	uint8_t *p;

	/* As it stands: the verifier takes a sum of pointers and numbers amiss. */
	__asm__ __volatile__("" : "+r"(length));
	if (bpf_xdp_adjust_head(ctx, (int)(length - floors_plan.length)))
		return XDP_ABORTED;
	p = (uint8_t *)(long)ctx->data + (floors_plan.at & 63);
	if (p + (ipv6 ? FLOORS_BLOCK6 : FLOORS_BLOCK) > (uint8_t *)(long)ctx->data_end)
		return XDP_ABORTED;
	floors_write(p, ipv6, lists);
	bpf_tail_call(ctx, &floors_target, 0);
	return XDP_ABORTED;
}

SEC("xdp.frags")
int floors_drive(struct xdp_md *ctx)
{
	return floors_next(ctx, 0, 0);
}

SEC("xdp.frags")
int floors_drive6(struct xdp_md *ctx)
{
	return floors_next(ctx, 1, 0);
}

SEC("xdp.frags")
int floors_drive_listed(struct xdp_md *ctx)
{
	return floors_next(ctx, 0, 1);
}

/* For a program that keeps the frame's length. */
SEC("tc")
int floors_drive_skb(struct __sk_buff *skb)
{
	uint8_t *p = (uint8_t *)(long)skb->data;

	if (p + FLOORS_BLOCK > (uint8_t *)(long)skb->data_end)
		return TC_ACT_SHOT;
	floors_write(p, 0, 1);
	bpf_tail_call(skb, &floors_target_skb, 0);
	return TC_ACT_SHOT;
}

SEC("tc")
int floors_empty_skb(struct __sk_buff *skb)
{
	(void)skb;
	return TC_ACT_OK;
}

/* For a program that sends a tunnelled frame on, and so overwrites its outer header. */
SEC("xdp.frags")
int floors_drive_tunnel(struct xdp_md *ctx)
{
	uint8_t *p = (uint8_t *)(long)ctx->data;

	if (p + FLOORS_OUTER > (uint8_t *)(long)ctx->data_end)
		return XDP_ABORTED;
#pragma GCC unroll 8
	for (int i = 0; i < FLOORS_OUTER / 8; i++)
		floors_store64(p + 8 * i, floors_load64(floors_plan.tunnel + 8 * i));
	return floors_next(ctx, 0, 0);
}

SEC("xdp.frags")
int floors_empty(struct xdp_md *ctx)
{
	(void)ctx;
	return XDP_PASS;
}

SEC("xdp.frags")
int floors_swap(struct xdp_md *ctx)
{
	uint8_t *p = (uint8_t *)(long)ctx->data;
	uint32_t dst, src;
	uint16_t dst_high, src_low;

	if (p + 14 > (uint8_t *)(long)ctx->data_end)
		return XDP_ABORTED;
	dst = lb_load32(p);
	dst_high = lb_load16(p + 4);
	src_low = lb_load16(p + 6);
	src = lb_load32(p + 8);
	lb_store16(p, src_low);
	lb_store32(p + 2, src);
	lb_store32(p + 6, dst);
	lb_store16(p + 10, dst_high);
	return XDP_TX;
}

SEC("xdp.frags")
int floors_encapsulate(struct xdp_md *ctx)
{
	uint32_t length = (uint32_t)(ctx->data_end - ctx->data);
	uint16_t total_be;
	uint8_t *p;

	if (bpf_xdp_adjust_head(ctx, -FLOORS_ROOM))
		return XDP_ABORTED;
	p = (uint8_t *)(long)ctx->data;
	if (p + FLOORS_OUTER > (uint8_t *)(long)ctx->data_end)
		return XDP_ABORTED;
#pragma GCC unroll 8
	for (int i = 0; i < FLOORS_OUTER / 8; i++)
		floors_store64(p + 8 * i, floors_load64(floors_plan.outer + 8 * i));
	total_be = lb_swap16((uint16_t)(length + FLOORS_ROOM - 14));
	lb_store16(p + 16, total_be);
	lb_store16(p + 24,
		   (uint16_t)~lb_fold((uint64_t)lb_load16(floors_plan.outer + 24) + total_be));
	lb_store16(p + 38, lb_swap16((uint16_t)(length + 16)));
	return XDP_TX;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";

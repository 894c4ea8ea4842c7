// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * Each repetition of a test run hands the next frame to the program under test, and keeps its verdict and its bytes.
 * The tail call stands in a function, so that the program returns to the driver.
 */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
/* order matters */
#include <bpf/bpf_helpers.h>

#include "lbtables/packet/lb_bytes.h"
#include "perf/connections/frame.h"

struct driver_io driver_io;
volatile uint64_t driver_head; /* a pointer that has been through a map is a number for the verifier */

struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, DRIVER_SLOTS);
	__type(key, uint32_t);
	__type(value, uint32_t);
} driver_xdp_calls SEC(".maps"), driver_tc_calls SEC(".maps");

/* From 1 to FRAME_BYTES_MAX, in a way that the verifier follows. */
lb_inline uint32_t driver_bounded(uint64_t length)
{
	uint64_t last = length - 1;

	__asm__ __volatile__("" : "+r"(last));
	if (last >= FRAME_BYTES_MAX)
		last = FRAME_BYTES_MAX - 1;
	__asm__ __volatile__("" : "+r"(last));
	return (uint32_t)last + 1;
}

/* Constant slots make direct jumps. */
lb_inline void driver_call(void *context, void *calls)
{
	if (driver_io.slot == DRIVER_TARGET)
		bpf_tail_call_static(context, calls, DRIVER_TARGET);
	else
		bpf_tail_call_static(context, calls, DRIVER_EMPTY);
}

lb_global int driver_call_xdp(struct xdp_md *ctx)
{
	driver_call(ctx, &driver_xdp_calls);
	return XDP_ABORTED;
}

lb_global int driver_call_tc(struct __sk_buff *skb)
{
	driver_call(skb, &driver_tc_calls);
	return TC_ACT_SHOT;
}

lb_inline uint64_t driver_head_of(const struct xdp_md *ctx)
{
	driver_head = ctx->data;
	return driver_head;
}

lb_inline bool driver_put(struct xdp_md *ctx, struct frame *frame)
{
	if (bpf_xdp_adjust_tail(ctx, (int)(frame->length - bpf_xdp_get_buff_len(ctx))))
		return false;
	return !bpf_xdp_store_bytes(ctx, 0, frame->bytes, driver_bounded(frame->length));
}

/* Under BPF_F_TEST_XDP_LIVE_FRAMES the kernel carries out the verdict. */
SEC("xdp")
int driver_live(struct xdp_md *ctx)
{
	uint64_t i = driver_io.next++;

	__asm__ __volatile__("" : "+r"(i));
	if (i >= FLIGHT_FRAMES_MAX)
		return XDP_ABORTED;
	return driver_put(ctx, &driver_io.in[i]) ? XDP_TX : XDP_ABORTED;
}

SEC("xdp.frags")
int driver_xdp(struct xdp_md *ctx)
{
	const uint64_t head = driver_head_of(ctx);
	uint64_t i = driver_io.next++;
	struct frame *in, *out;

	__asm__ __volatile__("" : "+r"(i));
	if (i >= FLIGHT_FRAMES_MAX)
		return XDP_ABORTED;
	in = &driver_io.in[i];
	out = &driver_io.out[i];
	out->verdict = XDP_ABORTED;
	if (!driver_put(ctx, in))
		return XDP_ABORTED;
	out->verdict = (uint32_t)driver_call_xdp(ctx);
	out->length = (uint32_t)bpf_xdp_get_buff_len(ctx);
	bpf_xdp_load_bytes(ctx, 0, out->bytes, driver_bounded(out->length));
	bpf_xdp_adjust_head(ctx, (int)(head - driver_head_of(ctx)));
	return XDP_DROP;
}

SEC("tc")
int driver_tc(struct __sk_buff *skb)
{
	uint64_t i = driver_io.next++;
	struct frame *in, *out;

	__asm__ __volatile__("" : "+r"(i));
	if (i >= FLIGHT_FRAMES_MAX)
		return TC_ACT_SHOT;
	in = &driver_io.in[i];
	out = &driver_io.out[i];
	out->verdict = TC_ACT_SHOT;
	if (bpf_skb_change_tail(skb, in->length, 0))
		return TC_ACT_SHOT;
	if (bpf_skb_store_bytes(skb, 0, in->bytes, driver_bounded(in->length), 0))
		return TC_ACT_SHOT;
	out->verdict = (uint32_t)driver_call_tc(skb);
	out->length = skb->len;
	bpf_skb_load_bytes(skb, 0, out->bytes, driver_bounded(out->length));
	return TC_ACT_SHOT;
}

SEC("xdp.frags")
int driver_empty_xdp(struct xdp_md *ctx)
{
	(void)ctx;
	return XDP_PASS;
}

SEC("tc")
int driver_empty_tc(struct __sk_buff *skb)
{
	(void)skb;
	return TC_ACT_OK;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";

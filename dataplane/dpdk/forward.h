/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_FORWARD_H
#define FL_DATAPLANE_DPDK_FORWARD_H
/*
 * A burst of frames from the uplink through the forwarding decision, on the lcore that received it or that
 * it was handed to (spread.h).
 *
 *   in --> decision --+--> out: encapsulated, returned to its client, answered by ICMP
 *                     +--> kernel: untouched; not ours, or for a task of this node
 *                     `--> freed: dropped, and counted by reason
 */
#define LB_ENV_TASKS 0
#include <rte_mbuf.h>

#include "dataplane/burst/env.h"
#include "dataplane/dpdk/next_hop.h"
#include "lbtables/packet/lb_packet.h"

enum { FORWARD_BURST = BURST_MAX, FORWARD_ASKED = 256 };

struct forwarder {
	struct lb_env env;
	struct next_hops *next_hops; /* towards clients */
	/* Asks for the way to a client or node that next_hops does not have. The frame that waits for it is
	 * ready but for its first twelve bytes, and the callee's from then on. An empty frame is only a question.
	 * addr_be may be NEXT_HOP_IPV6. */
	void (*ask)(void *context, uint32_t addr_be, struct rte_mbuf *frame);
	void *ask_context;
	bool has_kernel;               /* else frames that are left to the kernel are lost */
	bool leaves_fragments;         /* to the kernel, which puts them in order (lb_reorder.h) */
	uint64_t asked[FORWARD_ASKED]; /* tick << 32 | address of recent questions */
};

/* What became of a burst; frames are the caller's. */
struct forwarded {
	struct rte_mbuf *out[FORWARD_BURST], *kernel[FORWARD_BURST];
	uint16_t out_count, kernel_count;
};

/* count <= FORWARD_BURST. Takes all of in[], and may overwrite the array. */
void forward_burst(struct forwarder *f, struct rte_mbuf **in, uint16_t count, struct forwarded *done);
#endif

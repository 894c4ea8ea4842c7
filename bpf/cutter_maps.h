/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_CUTTER_MAPS_H
#define FL_BPF_CUTTER_MAPS_H
/* The cutter's links and marks (cutter.h). */
#include "bpf/env.h"

enum {
	FL_CUT = 0x666c0000, /* in skb->mark, with the MTU; nobody else marks what is on flcut1 */
	FL_CUT_REST = 0x00010000,
	FL_CUT_HAIRPIN = 0x00020000, /* the node's own datagram (hairpin.h); MTU 0 while it is whole */
	FL_CUT_REPLY = 0x00100000,   /* a task's datagram for an IPv6 client; MTU 0 while it is whole */
	FL_CUT_MASK = 0xffec0000,
	FL_CB_HAIRPIN = 4,  /* in skb->cb: that bit, once the mark is cleared */
	FL_ROOM_MAX = 4088, /* bpf_skb_adjust_room takes less than 4096 away; in units of 8 */
};

_Static_assert(FL_HELD_MARK == (FL_CUT | FL_CUT_REST), "no part has it");

enum { FL_PACKET_HOST = 0 };

static __always_inline bool fl_is_cutter(uint32_t ifindex)
{
	const struct fl_cutter *cutter = FL_LOOKUP(fl_cutters, 0);

	return cutter && cutter->in == ifindex;
}
#endif

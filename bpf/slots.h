/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_SLOTS_H
#define FL_BPF_SLOTS_H
/* The entries of the program arrays (calls.h). */

/* Of fl_stages, which each start of the driver makes anew. */
enum fl_stage {
	FL_STAGE_DIRECTOR, /* only on a node with servers */
	FL_STAGE_MESH,
	FL_STAGE_OVERLAY, /* an overlay network's frame from the tunnel */
	FL_STAGES,
};

/* Programs of two releases may call each other by these, so the numbers are part of the pinned format. */
enum fl_ipv6_slot {
	FL_IPV6_UPLINK,         /* XDP and tc: an IPv6 frame, or the tunnel with one inside */
	FL_IPV6_TASK,           /* tc: a task's IPv6 frame, or its IPv4 frame for a pseudo address */
	FL_IPV6_OVERLAY = 8,    /* tc: a task's IPv6 frame on an overlay network */
	FL_IPV6_OVERLAY_TUNNEL, /* tc: the tunnel with such a frame inside */
	FL_IPV6_DIRECTOR,       /* XDP and tc, before FL_IPV6_UPLINK: director.h */
	FL_IPV6_DIRECTOR_LOCAL, /* tc egress: an IPv6 frame of the node's kernel */
	FL_IPV6_SLOTS = 16,
};
#endif

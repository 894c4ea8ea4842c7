/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_SLOTS_H
#define FL_BPF_IPV6_SLOTS_H
/* The entries of the pinned program arrays (calls.h). Their numbers are part of the pinned format. */
enum fl_ipv6_slot {
	FL_IPV6_UPLINK, /* XDP and tc: an IPv6 frame, or the tunnel with one inside */
	FL_IPV6_TASK,   /* tc: a task's IPv6 frame, or its IPv4 frame for a pseudo address */
	FL_IPV6_OVERLAY = 8,    /* tc: a task's IPv6 frame on an overlay network */
	FL_IPV6_OVERLAY_TUNNEL, /* tc: the tunnel with such a frame inside */
	FL_IPV6_DIRECTOR,       /* XDP and tc, before FL_IPV6_UPLINK: director.h */
	FL_IPV6_DIRECTOR_LOCAL, /* tc egress: an IPv6 frame of the node's kernel */
	FL_IPV6_SLOTS = 16,
};
#endif

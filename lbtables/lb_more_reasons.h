/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_LB_MORE_REASONS_H
#define FL_LBTABLES_LB_MORE_REASONS_H
/*
 * The reasons that came after the 64 of lb_reason.h, whose pinned counters cannot grow. They have an array of their
 * own, and numbers behind the director's. Count them with lb_count. New ones go to the end.
 */
#include <stdint.h>

#define LB_MORE_REASONS(X)                                                                         \
	X(VIP_NO_TASK, "vip_no_task", "packet to a virtual IP without a backend: refused")         \
	X(VIP_REQUEST, "vip_request", "packet to a virtual IP: translated for a task")             \
	X(VIP_ANSWER, "vip_answer", "task's answer: translated back to the virtual IP")            \
	X(VIP_MOVED, "vip_moved", "a flow to a virtual IP left a task that drains or is gone")     \
	X(VIP_ALIASED, "vip_aliased", "a client's port was aliased, because it reaches one task by two addresses") \
	X(VIP_EVICTED, "vip_evicted", "an idle flow to a virtual IP was evicted from the full table") \
	X(VIP_NO_FLOW, "vip_no_flow", "TCP to a virtual IP, but the connection is unknown or its task is gone: reset") \
	X(DROP_VIP_FULL, "drop_vip_full", "no capacity or no alias port for a new flow to a virtual IP") \
	X(FRAGMENT_HELD, "fragment_held", "fragment before the first one of its datagram: held for it") \
	X(HAIRPIN, "hairpin", "UDP from this host to its own published port: sent to the entry path") \
	X(TUNNEL_ENCRYPTED, "tunnel_encrypted", "encrypted network: sent to another node by WireGuard") \
	X(DROP_UNENCRYPTED, "drop_unencrypted", "encrypted network, but the packet arrived in the clear") \
	X(DROP_NO_KEY, "drop_no_key", "encrypted network, but no key or no node for the destination") \
	X(DROP_HEADROOM, "drop_headroom", "libfairlead in process: no room for new headers before the frame") \
	/* end of the list */

enum { LB_MORE_REASON_FIRST = 96, LB_MORE_REASONS_MAX = 64 /* a power of two: BPF masks the index */ };
enum lb_more_reason {
	LB_MORE_REASON_BEFORE = LB_MORE_REASON_FIRST - 1,
#define LB_REASON_ENUM(name, text, help) LB_REASON_##name,
	LB_MORE_REASONS(LB_REASON_ENUM)
#undef LB_REASON_ENUM
	    LB_MORE_REASON_END
};
_Static_assert(LB_MORE_REASON_END <= LB_MORE_REASON_FIRST + LB_MORE_REASONS_MAX, "");

struct lb_more_counters {
	uint64_t packets[LB_MORE_REASONS_MAX]; /* by reason less LB_MORE_REASON_FIRST */
};
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_PROGRAM_LIST_H
#define FL_BPF_PROGRAM_LIST_H
/*
 * Every program on a packet's path, one row each.
 * The driver loads, replaces and removes them by it (dataplane/kernel/load/loader.h).
 *
 *   X(id, name, object, place, features)
 *
 * place     HOOK(enum program_hook), or SLOT(program array, slot). The driver fills the slots in the order of the rows
 * features  enum xdp_feature: a node that has all of these needs the program. Any other is loaded at its first use
 */
#include "bpf/slots.h"

/* An object comes after those that make its maps. */
#define FL_OBJECTS(X)    \
	X(maps)          \
	X(tc)            \
	X(tc6)           \
	X(overlay6)      \
	X(director_tc6)  \
	X(xdp)           \
	X(director_xdp6) \
	X(xdp6)

/* clang-format off */
#define FL_PROGRAMS(X) \
	X(UPLINK, fl_uplink_skb, tc, HOOK(INGRESS), FOR_NODE) \
	X(UPLINK_RAW, fl_uplink_raw, tc, HOOK(INGRESS), FOR_RAW_UPLINK) \
	X(OVERLAY_IN, fl_overlay_in, tc, SLOT(STAGES, FL_STAGE_OVERLAY), FOR_MESH) \
	X(MESH, fl_mesh_skb, tc, SLOT(STAGES, FL_STAGE_MESH), FOR_MESH) \
	X(PASS, fl_pass_skb, tc, SLOT(STAGES, FL_STAGE_MESH), FOR_NO_MESH) \
	X(DIRECT, fl_direct_skb, tc, SLOT(STAGES, FL_STAGE_DIRECTOR), FOR_SERVERS) \
	X(TASK, fl_task, tc, HOOK(TASK), FOR_MESH) \
	X(OVERLAY, fl_overlay, tc, HOOK(TASK), FOR_TASKS) \
	X(LOOPBACK, fl_loopback, tc, HOOK(LOOPBACK), FOR_TASKS) \
	X(LOCAL, fl_local, tc, HOOK(EGRESS), FOR_FIRST_USE) \
	X(LOCAL_RAW, fl_local_raw, tc, HOOK(EGRESS), FOR_FIRST_USE) \
	X(DROP, fl_drop, tc, HOOK(DEVICE), FOR_MESH) \
	X(UNWRAP, fl_unwrap, tc, HOOK(DEVICE), FOR_FIRST_USE) \
	X(DECRYPTED, fl_decrypted, tc, HOOK(DEVICE), FOR_FIRST_USE) \
	X(SWEEP, fl_sweep, tc, HOOK(NONE), FOR_MESH) \
	X(SWEEP6, fl_sweep, tc6, HOOK(NONE), FOR_IPV6) \
	/* The director comes first, because the mesh's program would refuse the servers' clients. */ \
	X(LOCAL6, fl_local6, director_tc6, SLOT(IPV6_TC, FL_IPV6_DIRECTOR_LOCAL), FOR_SERVERS6) \
	X(DIRECT6, fl_direct6_skb, director_tc6, SLOT(IPV6_TC, FL_IPV6_DIRECTOR), FOR_SERVERS6) \
	X(TASK6, fl_task6, tc6, SLOT(IPV6_TC, FL_IPV6_TASK), FOR_IPV6) \
	X(UPLINK6, fl_uplink6_skb, tc6, SLOT(IPV6_TC, FL_IPV6_UPLINK), FOR_IPV6) \
	X(OVERLAY6_IN, fl_overlay6_arrived, overlay6, SLOT(IPV6_TC, FL_IPV6_OVERLAY_TUNNEL), FOR_NETWORKS6) \
	X(OVERLAY6, fl_overlay6, overlay6, SLOT(IPV6_TC, FL_IPV6_OVERLAY), FOR_NETWORKS6) \
	X(XDP, fl_uplink, xdp, HOOK(XDP), FOR_FIRST_USE) \
	X(XDP_STEER, fl_uplink_steer, xdp, HOOK(XDP), FOR_FIRST_USE) \
	/* A program in libxdp's dispatcher lacks the flag for multi-buffer frames, and its callee must too. */ \
	X(XDP_DIRECT6, fl_direct6, director_xdp6, SLOT(IPV6_XDP, FL_IPV6_DIRECTOR), FOR_SERVERS6 | FOR_XDP_ALONE) \
	X(DISPATCHED_DIRECT6, fl_direct6_dispatched, director_xdp6, SLOT(IPV6_XDP, FL_IPV6_DIRECTOR), \
	  FOR_SERVERS6 | FOR_XDP_DISPATCHED) \
	X(XDP6, fl_uplink6, xdp6, SLOT(IPV6_XDP, FL_IPV6_UPLINK), FOR_IPV6 | FOR_XDP_ALONE) \
	X(DISPATCHED6, fl_uplink6_dispatched, xdp6, SLOT(IPV6_XDP, FL_IPV6_UPLINK), FOR_IPV6 | FOR_XDP_DISPATCHED)
/* clang-format on */
#endif

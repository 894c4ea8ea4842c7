/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_TESTS_UNIT_BPF_REFUSING_BPF_H
#define FL_TESTS_UNIT_BPF_REFUSING_BPF_H
/*
 * Stands before the sources of bpf/ in the objects of refused_test.c. The helpers that resize or
 * copy a frame fail on demand, as they do without memory, or without room in a driver's buffer.
 */
#include <linux/bpf.h>
/* order matters */
#include <bpf/bpf_helpers.h>

/* Goes down with each call; the one that brings it to 0 fails. */
volatile int calls_left;

#define REFUSING(call) (--calls_left ? (call) : -12 /* ENOMEM */)

#define bpf_xdp_adjust_head(...) REFUSING(bpf_xdp_adjust_head(__VA_ARGS__))
#define bpf_xdp_adjust_tail(...) REFUSING(bpf_xdp_adjust_tail(__VA_ARGS__))
#define bpf_skb_adjust_room(...) REFUSING(bpf_skb_adjust_room(__VA_ARGS__))
#define bpf_skb_change_head(...) REFUSING(bpf_skb_change_head(__VA_ARGS__))
#define bpf_skb_change_tail(...) REFUSING(bpf_skb_change_tail(__VA_ARGS__))
#define bpf_skb_load_bytes(...)  REFUSING(bpf_skb_load_bytes(__VA_ARGS__))
#define bpf_skb_store_bytes(...) REFUSING(bpf_skb_store_bytes(__VA_ARGS__))
#define bpf_clone_redirect(...)  REFUSING(bpf_clone_redirect(__VA_ARGS__))

/* As before Linux 6.1.139: the redirect keeps the packet type, and the task's kernel drops a foreign one. */
#define bpf_redirect_peer(...) (skb->pkt_type ? REFUSING_FOREIGN_TYPE : bpf_redirect_peer(__VA_ARGS__))
#define REFUSING_FOREIGN_TYPE  99

/* Time stands still, so that a packet's walk takes the same direction in each run. */
#define bpf_jiffies64() (1000ULL << 8)
#endif

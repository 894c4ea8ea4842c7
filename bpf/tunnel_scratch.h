/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_TUNNEL_SCRATCH_H
#define FL_BPF_TUNNEL_SCRATCH_H
/* This CPU's space for IPsec, WireGuard and the tunnel over IPv6, whose callers have no stack left. It is one map, because
 * Linux 6.1 allows a program 64, .rodata included, and fl_uplink_skb uses them all. */
#include "bpf/env.h"
#include "lbtables/lb_encryption.h"
#include "lbtables/lb_policy.h"

struct fl_tunnel_scratch {
	struct lb_policy_flow flow;
	struct bpf_tunnel_key key __attribute__((aligned(8)));
	struct bpf_fib_lookup fib __attribute__((aligned(8)));
	struct lb_encrypted_key encrypted_key __attribute__((aligned(8)));
};
FL_PER_CPU(fl_tunnel_scratch, struct fl_tunnel_scratch);

/* The barrier keeps the offset behind the test for NULL, as the verifier demands. */
#define FL_TUNNEL_SCRATCH(member)                                                                  \
	({                                                                                         \
		struct fl_tunnel_scratch *scratch_ = FL_LOOKUP(fl_tunnel_scratch, 0);              \
		__typeof__(scratch_->member) *member_ = NULL;                                      \
		if (scratch_) {                                                                    \
			__asm__ __volatile__("" : "+r"(scratch_));                                 \
			member_ = &scratch_->member;                                               \
		}                                                                                  \
		member_;                                                                           \
	})
#endif

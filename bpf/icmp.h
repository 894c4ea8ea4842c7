/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_ICMP_H
#define FL_BPF_ICMP_H
/*
 * How many ICMP errors leave (RFC 1812 section 4.3.2.8): the kernel's own limit does not see them, and whoever sends to
 * ports that nobody serves would have a packet for each of his, or for each address that he claims to have.
 */
#include "bpf/env.h"

/* May one more? */
static __always_inline bool fl_icmp_allowed(void)
{
	struct fl_icmp_spent *spent = FL_CPU(icmp);
	uint64_t second;

	if (!fl_icmp_per_s)
		return true;
	second = bpf_ktime_get_coarse_ns() >> 30; /* nearly */
	if (spent->second != second) {
		spent->second = second;
		spent->count = 0;
	}
	return spent->count++ < fl_icmp_per_s;
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_SWEEP_H
#define FL_BPF_SWEEP_H
/* The sweep (lb_sweep.h) as a program, because only BPF can ask the tasks' kernels for a socket cheaply. It is
 * never attached: the driver runs it by BPF_PROG_RUN. */
#include "bpf/env.h"
#include "bpf/sweep_request.h"
#include "lbtables/mesh/lb_sweep.h"

SEC("tc")
int fl_sweep(struct __sk_buff *skb)
{
	struct fl_sweep_request request;
	struct lb_env env = {0};

	if (bpf_skb_load_bytes(skb, 0, &request, sizeof(request)))
		return TC_ACT_SHOT;
	if (request.spilled.flow)
		lb_sweep_spilled(&env, skb, &request.spilled);
	else
		for (uint32_t i = 0; i < FL_SWEEP_BUCKETS; i++)
			lb_sweep_bucket(&env, skb, request.first_bucket + i);
	return TC_ACT_OK;
}
#endif

// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* tc for IPv6 clients. fl_uplink_skb, fl_uplink_raw and fl_task call these programs (calls.h). */
#define LB_ENV_SKB      1
#define LB_ENV_TASKS    1
#define LB_ENV_RESOLVES 1
#define LB_ENV_HAS_IPV6 1
#define LB_ENV_HOOK     struct __sk_buff

#include "bpf/ipv6/task.h"
#include "bpf/ipv6/uplink_skb.h"
#include "bpf/sweep.h"

char LICENSE[] SEC("license") = "Dual BSD/GPL";

// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* tc for IPv6 on overlay networks. fl_overlay, fl_uplink_skb and fl_uplink_raw call these programs (calls.h). */
#define LB_ENV_SKB 1
#define LB_ENV_TASKS 1
#define LB_ENV_RESOLVES 1
#define LB_ENV_HAS_IPV6 1
#define LB_ENV_HOOK struct __sk_buff
#include "bpf/env.h"

#include <linux/pkt_cls.h>

#include "lbtables/ipv6/lb_vip6.h"

#include "bpf/icmp.h"
/* before its users */
#include "bpf/cutter_maps.h"
#include "bpf/ipv6/common.h"
#include "bpf/task_client.h"
/* order matters */
#include "bpf/skb.h"
/* order matters */
#include "bpf/ipsec.h"
/* order matters */
#include "bpf/overlay_maps.h"
/* order matters */
#include "bpf/wireguard.h"
/* order matters */
#include "bpf/deliver_skb.h"
#include "bpf/ipv6/ipsec.h"
#include "bpf/overlay_send.h"
#include "bpf/vip_maps.h"
/* after what it uses */
#include "bpf/ipv6/skb.h"
/* after what it uses */
#include "bpf/ipv6/overlay.h"

char LICENSE[] SEC("license") = "Dual BSD/GPL";

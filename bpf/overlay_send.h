/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OVERLAY_SEND_H
#define FL_BPF_OVERLAY_SEND_H
/* Out of the uplink in the outer header that is ready. Where the next hop is known the kernel looks
 * for no route. */
#include "bpf/wireguard.h"

static __always_inline int fl_overlay_send(struct __sk_buff *skb, const struct lb_config *config, const union lb_backend *outer,
					   uint32_t hop_be)
{
	struct bpf_redir_neigh next = {.nh_family = 2, .ipv4_nh = hop_be};

	if (!hop_be || config->flags & LB_CONFIG_GUARDS_TUNNEL)
		return fl_skb_tunnel(skb, config, outer, false);
	if (!fl_skb_put_outer(skb, outer))
		return TC_ACT_SHOT;
	return (int)bpf_redirect_neigh(config->uplink_ifindex, &next, sizeof(next), 0);
}
#endif

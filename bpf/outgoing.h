/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OUTGOING_H
#define FL_BPF_OUTGOING_H
/*
 * Connections that the node or a container opened from a port before it was published (dataplane/kernel/apply/outgoing.h). Their
 * replies are the kernel's. The hooks look them up only while LB_CONFIG_OUTGOING says that there are any.
 */
#include "bpf/env.h"

/* Is the frame a reply of such a connection, or an ICMP error about it? */
static __always_inline bool fl_is_outgoing(const uint8_t *data, const uint8_t *end)
{
	const uint8_t *ip = data + LB_AT_IP, *l4 = data + LB_AT_L4, *quote = l4 + LB_ICMP_LEN;
	struct fl_outgoing_key key;

	if (l4 + 4 > end || lb_load16(data + LB_ETH_TYPE) != LB_ETHERTYPE_IPV4_BE || ip[0] != LB_IP_PLAIN ||
	    lb_load16(ip + LB_IP_FRAGMENT) & LB_IP_OFFSET_BE)
		return false;
	if (ip[LB_IP_PROTO] != LB_PROTO_ICMP)
		key = (struct fl_outgoing_key){lb_load32(ip + LB_IP_SADDR), lb_load32(ip + LB_IP_DADDR),
					       lb_load16(l4 + LB_L4_SPORT), lb_load16(l4 + LB_L4_DPORT), ip[LB_IP_PROTO]};
	else if (quote + LB_IP_MIN + 4 <= end && lb_icmp_is_error(l4[0]) && quote[0] == LB_IP_PLAIN)
		key = (struct fl_outgoing_key){lb_load32(quote + LB_IP_DADDR), lb_load32(quote + LB_IP_SADDR),
					       lb_load16(quote + LB_IP_MIN + LB_L4_DPORT),
					       lb_load16(quote + LB_IP_MIN + LB_L4_SPORT), quote[LB_IP_PROTO]};
	else
		return false;
	return bpf_map_lookup_elem(&fl_outgoing, &key);
}

/* The same for the hook's frame. An skb's headers have been pulled. */
lb_global int fl_answers_outgoing(LB_ENV_HOOK *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	return config && config->flags & LB_CONFIG_OUTGOING &&
	       fl_is_outgoing((const uint8_t *)(long)ctx->data, (const uint8_t *)(long)ctx->data_end);
}
#endif

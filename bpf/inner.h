/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_INNER_H
#define FL_BPF_INNER_H
/* Inner links (lbtables/director/lb_defer.h), for tc. */
#include "bpf/cutter_maps.h"

lb_inline bool fl_is_inner(uint32_t ifindex, bool is_ipv6)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const uint8_t *families;

	if (!config || ifindex == config->uplink_ifindex)
		return false;
	families = FL_LOOKUP(fl_inner_links, ifindex);
	return families && (*families & (is_ipv6 ? FL_INNER_IPV6 : FL_INNER_IPV4));
}

/*
 * For a packet to a closed port of an announced address. It may be the reply of a server behind DNAT, which netfilter has yet to
 * translate. l4: its transport header.
 */
static __always_inline bool fl_may_be_inner_reply(const struct __sk_buff *skb, bool is_ipv6, uint32_t proto, const uint8_t *l4,
						  const uint8_t *end)
{
	const bool acknowledges = proto == LB_PROTO_TCP && l4 + LB_TCP_MIN <= end && (l4[LB_TCP_FLAGS] & LB_TCP_ACK);

	return (acknowledges || proto == LB_PROTO_UDP) && fl_is_inner(skb->ifindex, is_ipv6);
}
#endif

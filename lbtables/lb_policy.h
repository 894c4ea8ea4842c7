/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_LB_POLICY_H
#define FL_LBTABLES_LB_POLICY_H
/*
 * The host's IPsec policies as the data plane reads them (RFC 4301 section 4.4.1). A packet is *covered* if the first
 * policy that matches it says PROTECT or DISCARD. Only the kernel may send or accept a covered packet.
 *
 *   longest match on (direction, remote address) --> every policy for that address, in order of priority
 *
 * "Local" is the destination of an inbound packet, and the source of an outbound one.
 */
#include "lbtables/lb_packet.h"
#include "lbtables/lb_types.h"

enum {
	LB_POLICIES_MAX = 4096,
	LB_POLICY_LIST_MAX = 32, /* for one remote address; the last of a longer list covers all packets */
};

enum lb_direction { LB_INBOUND, LB_OUTBOUND };

/* ICMP has its type in place of the source port, and its code in place of the destination port. */
lb_inline uint32_t lb_policy_ports(uint16_t local_be, uint16_t remote_be)
{
	return (uint32_t)local_be << 16 | remote_be;
}

/* A policy without its direction and remote prefix. */
struct lb_selector {
	uint32_t local_be, local_mask_be;
	uint32_t ports, ports_mask; /* lb_policy_ports */
	uint8_t proto;              /* 0: any */
	uint8_t covers;             /* 0: BYPASS */
	uint16_t reserved;
};

struct lb_policy_key {
	uint32_t bits; /* of what follows: 32 + the length of the prefix */
	uint32_t direction;
	uint32_t remote_be;
};

struct lb_policy_list {
	uint32_t count;
	struct lb_selector at[LB_POLICY_LIST_MAX];
};

struct lb_policy_flow {
	uint32_t local_be, remote_be;
	uint32_t ports, ports_known; /* a later fragment shows no bit of its ports */
	uint8_t proto;
	uint8_t direction;
};

/* The daemon's summary, for the tc programs and for `fairlead`. All 0 while no policy touches the mesh. */
struct lb_ipsec {
	uint32_t device;   /* the vxlan device for covered peers; 0: there is none, and they are refused */
	uint32_t error;    /* errno: the policies are not known, so every packet counts as covered */
	uint32_t policies; /* that touch the mesh */
	uint32_t peers, peer_be; /* covered ones, and the first of them */
	uint32_t client_policies, client_be; /* that match a published port; the first one's prefix */
	uint16_t client_bits, more_clients;  /* the last: another one has another prefix */
};

/* Unknown ports match a selector that covers and no selector that bypasses (RFC 4301 section 7.4). */
lb_inline bool lb_selector_matches(const struct lb_selector *s, const struct lb_policy_flow *flow)
{
	return !((flow->local_be ^ s->local_be) & s->local_mask_be) && (!s->proto || s->proto == flow->proto) &&
	       !((flow->ports ^ s->ports) & s->ports_mask & flow->ports_known) &&
	       (s->covers || !(s->ports_mask & ~flow->ports_known));
}

lb_inline bool lb_policy_covers(const struct lb_policy_list *list, const struct lb_policy_flow *flow)
{
	for (uint32_t i = 0; i < LB_POLICY_LIST_MAX && i < list->count; i++)
		if (lb_selector_matches(&list->at[i], flow))
			return list->at[i].covers;
	return false;
}

/* The tunnel to or from a peer. Its source port varies, but lies in the upper half. */
lb_inline struct lb_policy_flow lb_policy_tunnel(uint32_t tunnel_be, uint16_t port_be, uint32_t peer_be,
						 enum lb_direction direction)
{
	const uint16_t upper = LB_BE16(0x8000);
	const bool out = direction == LB_OUTBOUND;

	return (struct lb_policy_flow){
	    .local_be = tunnel_be,
	    .remote_be = peer_be,
	    .ports = out ? lb_policy_ports(upper, port_be) : lb_policy_ports(port_be, upper),
	    .ports_known = out ? lb_policy_ports(upper, 0xffff) : lb_policy_ports(0xffff, upper),
	    .proto = LB_PROTO_UDP,
	    .direction = (uint8_t)direction,
	};
}
#endif

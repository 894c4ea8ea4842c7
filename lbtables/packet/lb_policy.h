/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_POLICY_H
#define FL_LBTABLES_PACKET_LB_POLICY_H
/*
 * The host's IPsec policies as the data plane reads them (RFC 4301 section 4.4.1). A packet is *covered* if the first
 * policy that matches it says PROTECT or DISCARD. Only the kernel may send or accept a covered packet.
 *
 *   longest match on (direction, remote address) --> every policy for that address, in order of priority
 *
 * "Local" is the destination of an inbound packet, and the source of an outbound one.
 */
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_packet.h"

enum {
	LB_POLICIES_MAX = 4096,
	LB_POLICY_LIST_MAX = 32, /* for one remote address; the last of a longer list covers all packets */
};

enum lb_direction { LB_INBOUND, LB_OUTBOUND };

/* ICMP and ICMPv6 have their type in place of the source port, and their code in place of the destination port. */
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
	uint16_t local_bits6;       /* IPv6: the length of the local prefix. local_be is then its lb_policy_local6 */
};

struct lb_policy_key {
	uint32_t bits; /* of what follows: 32 + the length of the prefix */
	uint32_t direction;
	uint32_t remote_be;
};

/* Of the trie for IPv6. It begins as the other, so user space has this one for both. */
struct lb_policy_key6 {
	uint32_t bits;
	uint32_t direction;
	uint32_t remote_be[4];
};
enum { LB_POLICY_KEY6_BITS = 32 + 128 };

/* One word of a prefix's mask. */
lb_inline uint32_t lb_policy_mask_be(uint32_t bits, uint32_t word)
{
	const uint32_t here = bits > word * 32 ? bits - word * 32 : 0;

	return __builtin_bswap32(here >= 32 ? ~0U : ~(~0U >> here));
}

/* A local IPv6 prefix in 32 bits. No client chooses a local address, so a hash is exact enough. */
lb_inline uint32_t lb_policy_local6(const uint32_t address_be[4], uint32_t bits)
{
	uint32_t hash = 0;

	for (uint32_t i = 0; i < 4; i++) {
		hash = (hash ^ (address_be[i] & lb_policy_mask_be(bits, i))) * 0x9e3779b1U;
		hash ^= hash >> 15;
	}
	return hash;
}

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

/* The daemon's summary, for the tc programs and for `fairlead`. */
struct lb_ipsec {
	uint32_t device;                     /* the vxlan device for covered peers; 0: there is none, and they are refused */
	uint32_t error;                      /* errno: the policies are not known, so every packet counts as covered */
	uint32_t policies;                   /* that touch the mesh */
	uint32_t peers, peer_be;             /* covered ones, and the first of them */
	uint32_t client_policies, client_be; /* that match a published port; the first one's prefix */
	uint8_t client_bits;
	uint8_t tunnel6;      /* all peers need the device, because the tunnel runs over IPv6 */
	uint8_t more_clients; /* another one has another prefix */
	uint8_t clients6;     /* some IPv6 policy matches a published port; the four fields above are IPv4's */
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

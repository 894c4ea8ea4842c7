/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_TUNNEL6_H
#define FL_LBTABLES_PACKET_LB_TUNNEL6_H
/*
 * The tunnel over IPv6. The tables and the decision know a node by a 32-bit VTEP, so a node whose data path address is
 * IPv6 gets an *alias* in 246.0.0.0/8. Only bpf/tunnel6.h sees the IPv6 address.
 *
 * Every node computes the aliases by itself, so lb_vtep_alias is part of the protocol between releases.
 */
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_packet.h"

enum {
	LB_VTEP_ALIAS_FIRST_BYTE = 246,
	LB_OUTER6_LEN = LB_OUTER_LEN + 20,
	LB_VTEPS6_MAX = 1 << 16,
	LB_MAC_GROUP = 1, /* in a MAC address's first byte */
};

/* Of the trie from aliases to addresses, which takes no memory while it is empty. */
struct lb_vtep6_key {
	uint32_t bits; /* 32 */
	uint32_t alias_be;
};

struct lb_vtep6 {
	uint32_t word_be[4];
};

lb_inline bool lb_is_vtep_alias(uint32_t addr_be)
{
	return (uint8_t)addr_be == LB_VTEP_ALIAS_FIRST_BYTE;
}

/* Addresses that differ only in their last 24 bits never share an alias. Others do once in 16 million. */
lb_inline uint32_t lb_vtep_alias(const uint32_t address_be[4])
{
	const uint32_t last = __builtin_bswap32(address_be[3]);
	uint32_t hash = last >> 24;

	for (int i = 0; i < 3; i++) {
		hash = (hash * 0x85ebca6bU ^ __builtin_bswap32(address_be[i])) * 0x9e3779b1U;
		hash ^= hash >> 15;
	}
	return __builtin_bswap32((uint32_t)LB_VTEP_ALIAS_FIRST_BYTE << 24 | ((hash + last) & 0xffffff));
}

/* The length of the tunnel's headers on a node with this VTEP. */
lb_inline uint32_t lb_outer_length(uint32_t vtep_be)
{
	return lb_is_vtep_alias(vtep_be) ? LB_OUTER6_LEN : LB_OUTER_LEN;
}

/*
 * The kernel's VXLAN carries no reserved bytes, which hold a search's origin (lb_write_search). Searches exist only on
 * the ingress network, so the origin's last 24 bits take the VNI's place, and the group bit of the inner source says so.
 * False: the frame cannot be sent.
 */
lb_inline bool lb_tunnel6_pack(union lb_backend *outer)
{
	const uint32_t origin_be = outer->t.vxlan_flags_be >> 8 | (outer->t.vxlan_vni_be & ~LB_VXLAN_VNI_MASK_BE);

	if (outer->t.inner_src[0] & LB_MAC_GROUP)
		return false;
	if (!origin_be)
		return true;
	outer->t.vxlan_flags_be = LB_VXLAN_FLAGS_BE;
	outer->t.vxlan_vni_be = origin_be >> 8;
	outer->t.inner_src[0] |= LB_MAC_GROUP;
	return lb_is_vtep_alias(origin_be);
}

lb_inline void lb_tunnel6_unpack(union lb_backend *outer, uint32_t ingress_vni_be)
{
	const uint32_t origin_be = outer->t.vxlan_vni_be << 8 | LB_VTEP_ALIAS_FIRST_BYTE;

	if (!(outer->t.inner_src[0] & LB_MAC_GROUP))
		return;
	outer->t.inner_src[0] &= (uint8_t)~LB_MAC_GROUP;
	outer->t.vxlan_flags_be = LB_VXLAN_FLAGS_BE | origin_be << 8;
	outer->t.vxlan_vni_be = ingress_vni_be | (origin_be & ~LB_VXLAN_VNI_MASK_BE);
}
#endif

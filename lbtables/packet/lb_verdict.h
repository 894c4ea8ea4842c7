/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_VERDICT_H
#define FL_LBTABLES_PACKET_LB_VERDICT_H
/*
 * What the decision says, and the writes that turn it into bytes. A target asks for a verdict, makes
 * room or takes it away at the front of the frame (only it knows how), then calls the matching write.
 */
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/packet/lb_packet.h"

enum lb_action {
	LB_PASS,    /* leave the frame to the kernel, untouched but for strip bytes, which tc takes off */
	LB_DROP,
	LB_ENCAP,   /* 50 bytes more, lb_write_outer, out of the uplink */
	LB_REENCAP, /* lb_write_outer over the outer header that is there, out of the uplink */
	LB_DELIVER, /* strip bytes less (already rewritten), to the task's interface */
	LB_RETURN,  /* strip bytes less, MACs by route to daddr_be, out of the uplink */
	LB_ICMP,    /* strip less, 28 bytes more, lb_write_icmp, cut to LB_ICMP_FRAME, back where it came from */
	LB_REPLY,   /* already rewritten: by route to daddr_be, out of the uplink */
	LB_REPLY_TUNNEL, /* already rewritten: 50 bytes more, lb_write_return to vtep_be */
	LB_TURN,    /* already rewritten: back where it came from */
	LB_RESET,   /* the same, cut to LB_RESET_FRAME */
	LB_TUNNEL,  /* 50 bytes more, an outer header that is ready, out of the uplink */
	LB_SYN_ACK, /* becomes the arrival's SYN-ACK: lb_cookie_outer to vtep_be, or else as LB_RETURN */
	LB_MISS,    /* of lb_uplink_begin: lb_arrive and lb_uplink_end go on; of lb_overlay_task: lb_vip_send does */
	LB_DELIVER_TRANSLATED, /* as LB_DELIVER, with lb_vip_receive before the task gets it; IPv6: with lb_to_ipv4 */
};

struct lb_verdict {
	const union lb_backend *template; /* ENCAP, REENCAP */
	uint32_t backend;
	uint32_t task;     /* DELIVER */
	uint32_t ifindex;  /* DELIVER */
	uint32_t daddr_be; /* RETURN, REPLY; TUNNEL: the next hop, 0: by route */
	uint32_t vtep_be;  /* REPLY_TUNNEL: where to; ENCAP, REENCAP: a search's entry node, 0: no search */
	uint32_t hash;     /* tunnel's entropy */
	struct lb_search search; /* ENCAP, REENCAP with vtep_be */
	uint8_t action;    /* enum lb_action */
	uint8_t reason;    /* enum lb_reason */
	uint8_t strip;
	uint8_t tos;   /* of the inner packet */
	uint8_t icmp_type, icmp_code;
	bool unresolved; /* ENCAP with LB_ENV_RESOLVES: without Ethernet addresses, which are to be found */
	bool udp; /* with l4_check: 0 there means "none" */
	uint16_t icmp_mtu;
	/* Where LB_ENV_SKB: what the transport checksum must take in. */
	uint16_t l4_check;             /* offset from the IP header, 0: nothing */
	uint16_t addr_diff, port_diff; /* folded sums */
};

lb_inline void lb_refuse(struct lb_verdict *v, uint8_t reason)
{
	v->action = LB_DROP;
	v->reason = reason;
}

/* An answer by ICMP, unless none may be given (RFC 1812 section 4.3.2.7). */
lb_inline void lb_answer(const struct lb_ip *p, uint8_t type, uint8_t code, uint16_t mtu,
			 uint8_t reason, uint8_t else_reason, struct lb_verdict *v)
{
	uint8_t first = (uint8_t)p->saddr_be;

	if (p->fragment_later || p->icmp ||
	    (!p->ipv6 && (p->ip[0] != LB_IP_PLAIN || !first || first == 127 || first >= 224))) {
		lb_refuse(v, else_reason);
		return;
	}
	v->action = LB_ICMP;
	v->reason = reason;
	v->icmp_type = type;
	v->icmp_code = code;
	v->icmp_mtu = mtu;
}

lb_inline void lb_answer_too_big(const struct lb_ip *p, uint16_t mtu, struct lb_verdict *v)
{
	lb_answer(p, LB_ICMP_UNREACHABLE, LB_ICMP_NEEDS_FRAGMENTING, mtu, LB_REASON_ICMP_TOO_BIG,
		  LB_REASON_DROP_TOO_BIG, v);
}

/* The longest frame that leaves: a GSO packet is cut by then. */
lb_inline uint32_t lb_longest(uint32_t segment, const struct lb_frame *frame)
{
	const uint8_t *ip = frame->data + LB_ETH_LEN, *l4;
	uint32_t header;
	bool ipv6;

	if (!segment || ip + LB_IP_MIN > frame->end)
		return frame->length;
	ipv6 = ip[0] >> 4 == 6;
	header = ipv6 ? LB_IP6_LEN : (uint32_t)(ip[0] & 0xf) * 4;
	l4 = ip + header;
	if (ip[ipv6 ? LB_IP6_NEXT : LB_IP_PROTO] != LB_PROTO_TCP || l4 + LB_TCP_MIN > frame->end)
		header += LB_UDP_LEN;
	else
		header += (uint32_t)(l4[LB_TCP_OFFSET] >> 4) * 4;
	return LB_ETH_LEN + header + segment;
}

/* The same for the IP packet, without the frame's header and trailer. */
lb_inline uint32_t lb_longest_packet(uint32_t segment, const struct lb_frame *frame, const struct lb_ip *p)
{
	const uint32_t longest = lb_longest(segment, frame) - LB_ETH_LEN;

	return longest < p->total ? longest : p->total;
}

/* Does a packet not fit? Then its sender is told what does. The frame counts, because bytes after the packet would
 * travel along. */
lb_inline bool lb_is_too_long(uint32_t segment, const struct lb_frame *frame, const struct lb_ip *p,
			      uint32_t mtu, struct lb_verdict *v)
{
	if (frame->length <= mtu + LB_ETH_LEN ||
	    lb_longest(segment, frame) <= mtu + LB_ETH_LEN)
		return false;
	if (p->total <= mtu)
		lb_refuse(v, LB_REASON_DROP_TOO_BIG);
	else
		lb_answer_too_big(p, (uint16_t)mtu, v);
	return true;
}

enum {
	LB_ICMP_QUOTE = LB_IP_MIN + 8,
	LB_ICMP_ROOM = 28, /* more at the front: the quoted header then already is in its place */
	LB_ICMP_FRAME = LB_ETH_LEN + LB_IP_MIN + LB_ICMP_LEN + LB_ICMP_QUOTE,
	/* RFC 7348 section 5: a range for entropy, here the dynamic ports of RFC 6335. */
	LB_ENTROPY_FIRST = 49152,
	LB_ENTROPY_MASK = 0x3fff,
};

lb_inline uint16_t lb_entropy_port_be(uint32_t hash)
{
	return lb_swap16((uint16_t)(LB_ENTROPY_FIRST + (hash & LB_ENTROPY_MASK)));
}

/* The mesh's own MAC addresses (lb_types.h). */
lb_inline void lb_write_mesh_mac(uint8_t *mac, uint8_t kind, uint32_t vtep_be)
{
	mac[0] = LB_MAC_PREFIX;
	mac[LB_MESH_MAC_KIND] = kind;
	lb_store32(mac + LB_MESH_MAC_WORD, vtep_be);
}
lb_inline bool lb_is_mesh_mac(const uint8_t *mac, uint8_t kind)
{
	return mac[0] == LB_MAC_PREFIX && mac[LB_MESH_MAC_KIND] == kind;
}

/* Makes a search's frame of a template. p: the outer Ethernet header. */
lb_inline void lb_write_search(uint8_t *p, const struct lb_search *s, uint32_t entry_vtep_be)
{
	uint8_t *vxlan = p + LB_AT_VXLAN, *eth = p + LB_OUTER_LEN, *source = eth + LB_ETH_SOURCE;

	lb_store32(vxlan, LB_VXLAN_FLAGS_BE | s->origin_be << 8);
	vxlan[LB_VXLAN_LEN - 1] = (uint8_t)(s->origin_be >> 24);
	source[0] = LB_MAC_PREFIX_ASKED;
	source[LB_MESH_MAC_KIND] = s->asked;
	lb_store32(source + LB_MESH_MAC_WORD, entry_vtep_be);
	if (s->step < LB_STEP_REDIRECT)
		return;
	source[0] = LB_MAC_PREFIX_SEARCH;
	lb_write_mesh_mac(eth, s->step, LB_BE32(s->word));
}

/* The reverse, of any frame for a task. Returns the entry node's VTEP, which is sender_be where the
 * frame names none: a kernel's vxlan device sent it. */
lb_inline uint32_t lb_read_search(const uint8_t *p, uint32_t sender_be, struct lb_search *s)
{
	const uint8_t *vxlan = p + LB_AT_VXLAN, *eth = p + LB_OUTER_LEN, *source = eth + LB_ETH_SOURCE;
	const uint32_t entry_vtep_be = lb_load32(source + LB_MESH_MAC_WORD);

	s->origin_be = lb_load32(vxlan) >> 8 | (uint32_t)vxlan[LB_VXLAN_LEN - 1] << 24;
	s->word = LB_BE32(lb_load32(eth + LB_MESH_MAC_WORD));
	s->asked = source[LB_MESH_MAC_KIND];
	s->step = eth[LB_MESH_MAC_KIND];
	if (source[0] == LB_MAC_PREFIX_SEARCH && eth[0] == LB_MAC_PREFIX && s->step >= LB_STEP_REDIRECT)
		return entry_vtep_be;
	if (source[0] == LB_MAC_PREFIX_ASKED) {
		s->step = s->asked == LB_ASKED_ALL ? LB_STEP_KEEP : LB_STEP_HINT;
		return entry_vtep_be;
	}
	s->step = LB_STEP_FIRST;
	s->asked = 0;
	return lb_is_mesh_mac(source, LB_MAC_ENTRY) ? entry_vtep_be : sender_be;
}

/* Lengths, ECN (RFC 6040: the inner field is copied), entropy and checksum of an outer header
 * whose ip.check holds the partial sum. inner_length: inner frame with its Ethernet header. */
lb_inline void lb_patch_outer(uint8_t *p, uint32_t inner_length, uint8_t tos, uint32_t hash)
{
	uint8_t ecn = tos & 3;
	uint16_t total_be = lb_swap16((uint16_t)(inner_length + LB_OUTER_LEN - LB_ETH_LEN));
	uint32_t sum = (uint32_t)lb_load16(p + LB_AT_IP + LB_IP_CHECK) + total_be + ((uint32_t)ecn << 8);

	p[LB_AT_IP + LB_IP_TOS] = ecn;
	lb_store16(p + LB_AT_IP + LB_IP_TOTAL, total_be);
	lb_store16(p + LB_AT_IP + LB_IP_CHECK, (uint16_t)~lb_fold32(sum));
	lb_store16(p + LB_AT_L4 + LB_L4_SPORT, lb_entropy_port_be(hash));
	lb_store16(p + LB_AT_L4 + LB_UDP_LENGTH,
		   lb_swap16((uint16_t)(inner_length + LB_UDP_LEN + LB_VXLAN_LEN)));
}

/* Word by word in BPF; elsewhere by what is widest, because the compiler may then load before it stores.
 * No vector load tears an aligned word, but the thread sanitizer does not know that. */
lb_inline void lb_copy_template(uint8_t *p, const union lb_backend *template)
{
#if defined(__bpf__) || defined(__SANITIZE_THREAD__)
#pragma GCC unroll 8
	for (int i = 0; i < 8; i++)
		((struct lb_u64 *)p)[i].v = LB_PEEK(template->word[i]);
#else
	__builtin_memcpy(p, template, sizeof(*template));
#endif
}

/* The first 64 bytes of a frame with outer header; inner_length as above. */
lb_inline void lb_write_outer(uint8_t *p, const struct lb_verdict *v, uint32_t inner_length)
{
	lb_copy_template(p, v->template);
	/* The entry may have become something else since its kind was read; its addresses hold. */
	lb_store16(p + LB_ETH_TYPE, LB_ETHERTYPE_IPV4_BE);
	if (v->vtep_be)
		lb_write_search(p, &v->search, v->vtep_be);
	lb_patch_outer(p, inner_length, v->tos, v->hash);
}

/* After a write of the outer headers, which says IPv4: the tunnel carries IPv6. */
lb_inline void lb_write_inner_ipv6(uint8_t *p)
{
	lb_store16(p + LB_OUTER_LEN + LB_ETH_TYPE, LB_ETHERTYPE_IPV6_BE);
}

/* A template towards a VTEP, without Ethernet addresses. Also what user space builds backends from.*/
lb_inline void lb_make_outer(union lb_backend *b, const struct lb_config *config, uint32_t vtep_be)
{
	uint64_t sum;

	for (int i = 0; i < 8; i++)
		b->word[i] = 0;
	b->t.outer_type_be = LB_ETHERTYPE_IPV4_BE;
	b->t.ip[0] = LB_IP_PLAIN;
	b->t.ip[LB_IP_FRAGMENT] = 0x40; /* DF: what does not fit was answered before */
	b->t.ip[LB_IP_TTL] = 64;
	b->t.ip[LB_IP_PROTO] = LB_PROTO_UDP;
	lb_store32(b->t.ip + LB_IP_SADDR, config->tunnel_be);
	lb_store32(b->t.ip + LB_IP_DADDR, vtep_be);
	sum = 0x45 + 0x40 + (64 | LB_PROTO_UDP << 8) + lb_sum32(config->tunnel_be) + lb_sum32(vtep_be);
	lb_store16(b->t.ip + LB_IP_CHECK, lb_fold(sum));
	b->t.udp_dst_be = config->vxlan_port_be;
	b->t.vxlan_flags_be = LB_VXLAN_FLAGS_BE;
	b->t.vxlan_vni_be = config->vni_be;
	b->t.inner_type_be = LB_ETHERTYPE_IPV4_BE;
}

/* The outer header of a reply to its entry node; outer Ethernet addresses are left 0. */
lb_inline void lb_make_return(union lb_backend *b, const struct lb_config *config,
			      const struct lb_verdict *v, uint32_t inner_length)
{
	lb_make_outer(b, config, v->vtep_be);
	lb_write_mesh_mac(b->t.inner_dst, LB_MAC_RETURN, v->vtep_be);
	lb_write_mesh_mac(b->t.inner_src, LB_MAC_ENTRY, config->vtep_be);
	lb_patch_outer((uint8_t *)b, inner_length, v->tos, v->hash);
}

/*
 * An ICMP error in front of the packet it is about. p has LB_ICMP_ROOM new bytes, then the frame:
 *
 *   0     14    28   34     42          70
 *   | Eth | IP       | ICMP | quoted IP |
 *               | old Eth   | old IP ...
 */
lb_inline void lb_write_icmp(uint8_t *p, const struct lb_verdict *v)
{
	uint8_t *ip = p + LB_ETH_LEN, *icmp = ip + LB_IP_MIN, *quote = icmp + LB_ICMP_LEN;
	uint8_t *old = p + LB_ICMP_ROOM;
	uint64_t sum;

	lb_copy_mac(p, old + LB_ETH_SOURCE);
	lb_copy_mac(p + LB_ETH_SOURCE, old);
	lb_store16(p + LB_ETH_TYPE, LB_ETHERTYPE_IPV4_BE);
	lb_store32(ip, LB_BE32(0x45c00000U | (LB_ICMP_FRAME - LB_ETH_LEN)));
	lb_store32(ip + LB_IP_ID, LB_BE32(0x00004000U));
	lb_store32(ip + LB_IP_TTL, LB_BE32(64U << 24 | LB_PROTO_ICMP << 16));
	lb_store32(ip + LB_IP_SADDR, lb_load32(quote + LB_IP_DADDR));
	lb_store32(ip + LB_IP_DADDR, lb_load32(quote + LB_IP_SADDR));
	sum = lb_sum32(LB_BE32(0x45c00000U | (LB_ICMP_FRAME - LB_ETH_LEN))) +
	      lb_sum32(LB_BE32(0x00004000U)) + lb_sum32(LB_BE32(64U << 24 | LB_PROTO_ICMP << 16)) +
	      lb_sum32(lb_load32(quote + LB_IP_DADDR)) + lb_sum32(lb_load32(quote + LB_IP_SADDR));
	lb_store16(ip + LB_IP_CHECK, (uint16_t)~lb_fold(sum));
	icmp[0] = v->icmp_type;
	icmp[LB_ICMP_CODE] = v->icmp_code;
	lb_store16(icmp + LB_ICMP_CHECK, 0);
	lb_store16(icmp + 4, 0);
	lb_store16(icmp + LB_ICMP_MTU, lb_swap16(v->icmp_mtu));
	sum = 0;
#pragma GCC unroll 9
	for (int i = 0; i < (LB_ICMP_LEN + LB_ICMP_QUOTE) / 4; i++)
		sum += lb_sum32(lb_load32(icmp + 4 * i));
	lb_store16(icmp + LB_ICMP_CHECK, (uint16_t)~lb_fold(sum));
}
#endif

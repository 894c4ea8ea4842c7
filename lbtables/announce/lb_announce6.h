/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_ANNOUNCE_LB_ANNOUNCE6_H
#define FL_LBTABLES_ANNOUNCE_LB_ANNOUNCE6_H
/*
 * Announced IPv6 addresses: the election of lb_announce.h, by neighbour discovery (RFC 4861).
 *
 * An announcement is an unsolicited advertisement. A probe is an ordinary solicitation from the node's own address:
 * one from :: would make a foreign machine's duplicate address detection fail, or make it advertise to all nodes.
 * The tag is an option of an experimental type (RFC 4727), which other receivers ignore:
 *
 *   0          14     54                  62       78         86                  88    110
 *   | Ethernet | IPv6 | type, sum, flags | target | MAC option | type 253, length | tag |
 */
#include "lbtables/announce/lb_announce.h"
#include "lbtables/packet/lb_addr6.h"

enum {
	LB_ND_TYPE = LB_ETH_LEN + LB_IP6_LEN, /* offsets */
	LB_ND_CHECKSUM = LB_ND_TYPE + 2,
	LB_ND_FLAGS = LB_ND_TYPE + 4,
	LB_ND_TARGET = LB_ND_TYPE + 8,
	LB_ND_MAC_OPTION = LB_ND_TARGET + 16,
	LB_ND_TAG_OPTION = LB_ND_MAC_OPTION + 8,
	LB_ND_FRAME = LB_ND_TAG_OPTION + 24,
	LB_ND_TAG_SHIFT = LB_ND_TAG_OPTION + 2 - LB_TAG_MAGIC, /* from the tag's place in an ARP frame */

	LB_ND_PROTO = 58,
	LB_ND_HOPS = 255,
	LB_ND_SOLICITATION = 135,
	LB_ND_ADVERTISEMENT = 136,
	LB_ND_SOLICITED = 0x40,
	LB_ND_OVERRIDE = 0x20,
	LB_ND_SOURCE_MAC_BE = LB_BE16(0x0101), /* an option's type and length */
	LB_ND_TARGET_MAC_BE = LB_BE16(0x0201),
	LB_ND_TAG_BE = LB_BE16(0xfd02),
};

struct lb_announced6 {
	struct lb_addr6 addr;
	struct lb_addr6 source; /* the node's own address on that subnet */
};

/* Pinned as <pin_dir>/announce6. An entry's addr_be is lb_announce6_name of its address. */
struct lb_announce6 {
	struct lb_announce table;
	struct lb_announced6 addresses[LB_ANNOUNCED_MAX];
};
_Static_assert(sizeof(struct lb_announce6) == sizeof(struct lb_announce) + 32UL * LB_ANNOUNCED_MAX, "the layout is pinned");

/* Never 0, and not unique. */
lb_inline uint32_t lb_announce6_name(struct lb_addr6 addr)
{
	const uint64_t fold = lb_addr6_fold(0, addr);

	return (uint32_t)(fold ^ fold >> 32) | 1;
}

/* The entry of an address, or -1. */
lb_cold int lb_announce6_find(const struct lb_announce6 *all, uint64_t first, uint64_t second)
{
	if (!all || !first)
		return -1;
	for (uint32_t i = 0; i < LB_ANNOUNCED_MAX && i < all->table.count; i++)
		if (lb_addr6_equal(all->addresses[i].addr, (struct lb_addr6){{first, second}}))
			return (int)i;
	return -1;
}

/* ff02::1:ffXX:XXXX (RFC 4291 section 2.7.1) */
lb_inline struct lb_addr6 lb_nd_solicited_node(struct lb_addr6 addr)
{
	return (struct lb_addr6){{0x02ff, (addr.half[1] & 0xffffff0000000000ULL) | 0xff01000000ULL}};
}

lb_inline struct lb_addr6 lb_nd_all_nodes(void)
{
	return (struct lb_addr6){{0x02ff, 1ULL << 56}};
}

/* With the pseudo header. The frame has zeros from the message's end to LB_ND_FRAME. */
lb_inline uint16_t lb_nd_sum(const uint8_t *eth)
{
	uint64_t sum = lb_load16(eth + LB_ETH_LEN + LB_IP6_PAYLOAD) + (uint64_t)LB_BE16(LB_ND_PROTO);

	for (int at = LB_ETH_LEN + LB_IP6_SADDR; at < LB_ND_FRAME; at += 4)
		sum += lb_load32(eth + at);
	return lb_fold(sum);
}

struct lb_nd_message {
	struct lb_addr6 from, to;
	uint8_t type, flags;
	bool tagged;
	uint32_t term;
};

/* Writes a whole frame into LB_ND_FRAME zeros, to the MAC of a multicast destination. Returns its length. */
lb_inline uint32_t lb_nd_write(uint8_t *eth, const struct lb_announce *table, const struct lb_announced *entry,
			       struct lb_addr6 target, const struct lb_nd_message *m, uint64_t now_ms)
{
	const uint32_t length = m->tagged ? LB_ND_FRAME : LB_ND_TAG_OPTION;
	uint8_t *ip = eth + LB_ETH_LEN;

	lb_store16(eth, 0x3333);
	lb_store32(eth + 2, (uint32_t)(m->to.half[1] >> 32));
	lb_copy_mac(eth + LB_ETH_SOURCE, entry->mac);
	lb_store16(eth + LB_ETH_TYPE, LB_ETHERTYPE_IPV6_BE);
	ip[0] = 6 << 4;
	ip[LB_IP6_PAYLOAD + 1] = (uint8_t)(length - LB_ND_TYPE);
	ip[LB_IP6_NEXT] = LB_ND_PROTO;
	ip[LB_IP6_HOPS] = LB_ND_HOPS;
	lb_addr6_store(ip + LB_IP6_SADDR, m->from);
	lb_addr6_store(ip + LB_IP6_DADDR, m->to);
	eth[LB_ND_TYPE] = m->type;
	eth[LB_ND_FLAGS] = m->flags;
	lb_addr6_store(eth + LB_ND_TARGET, target);
	lb_store16(eth + LB_ND_MAC_OPTION, m->type == LB_ND_SOLICITATION ? LB_ND_SOURCE_MAC_BE : LB_ND_TARGET_MAC_BE);
	lb_copy_mac(eth + LB_ND_MAC_OPTION + 2, entry->mac);
	if (m->tagged) {
		lb_store16(eth + LB_ND_TAG_OPTION, LB_ND_TAG_BE);
		lb_write_tag(eth + LB_ND_TAG_SHIFT, table, entry, m->term, now_ms);
	}
	lb_store16(eth + LB_ND_CHECKSUM, (uint16_t)~lb_nd_sum(eth));
	return length;
}

lb_inline struct lb_nd_message lb_nd_probe(const struct lb_announced6 *address, uint32_t term)
{
	return (struct lb_nd_message){.from = address->source,
				      .to = lb_nd_solicited_node(address->addr),
				      .type = LB_ND_SOLICITATION,
				      .tagged = true,
				      .term = term};
}

/* An unsolicited advertisement, which is also the answer to duplicate address detection. */
lb_inline struct lb_nd_message lb_nd_announcement(const struct lb_announced6 *address, uint32_t term)
{
	return (struct lb_nd_message){.from = address->addr,
				      .to = lb_nd_all_nodes(),
				      .type = LB_ND_ADVERTISEMENT,
				      .flags = LB_ND_OVERRIDE,
				      .tagged = true,
				      .term = term};
}

/* The length that a frame's IPv6 header gives it. */
lb_inline uint32_t lb_nd_length(const uint8_t *eth)
{
	return LB_ND_TYPE + (uint32_t)lb_swap16(lb_load16(eth + LB_ETH_LEN + LB_IP6_PAYLOAD));
}

/* Of a frame's first LB_ND_TYPE + 2 bytes. The hop limit proves that no router has forwarded it. */
lb_inline bool lb_is_nd(const uint8_t *eth)
{
	return eth[LB_ETH_LEN + LB_IP6_NEXT] == LB_ND_PROTO && eth[LB_ETH_LEN + LB_IP6_HOPS] == LB_ND_HOPS &&
	       (eth[LB_ND_TYPE] == LB_ND_SOLICITATION || eth[LB_ND_TYPE] == LB_ND_ADVERTISEMENT) && !eth[LB_ND_TYPE + 1];
}

/* RFC 4861 section 7.1. Of a message that is longer than the copy, the checksum is not verified. */
lb_inline bool lb_nd_is_valid(const uint8_t *eth)
{
	const uint32_t length = lb_nd_length(eth);

	return lb_is_nd(eth) && length >= LB_ND_MAC_OPTION && eth[LB_ETH_LEN + LB_IP6_SADDR] != 0xff &&
	       (length > LB_ND_FRAME || lb_nd_sum(eth) == 0xffff);
}

/* Records a foreign machine's advertisement. A switch's proxy advertises the last holder's MAC. */
lb_inline void lb_announce6_from_foreign(struct lb_announced *entry, const uint8_t *eth, uint64_t now_ms)
{
	const bool has_option = lb_load16(eth + LB_ND_MAC_OPTION) == LB_ND_TARGET_MAC_BE;

	lb_announce_note_foreign(entry, has_option ? lb_load_mac(eth + LB_ND_MAC_OPTION + 2) : lb_load_mac(eth + LB_ETH_SOURCE),
				 now_ms);
}

/*
 * eth: the first LB_ND_FRAME bytes of a frame, with zeros behind the message. Returns the
 * length of the answer that it has written into the LB_ND_FRAME zeros at out, or 0.
 */
lb_inline uint32_t lb_announce6_receive(struct lb_announce6 *all, const uint8_t *eth, uint8_t *out, struct lb_heard *heard)
{
	const struct lb_addr6 target = lb_addr6_load(eth + LB_ND_TARGET);
	const uint8_t *tagged = eth + LB_ND_TAG_SHIFT;
	const uint64_t now_ms = heard->at_ms;
	enum lb_claim_answer answer = LB_CLAIM_DEFEND;
	struct lb_announced *entry;
	struct lb_nd_message m;
	uint32_t own, length;
	bool from_node;
	uint64_t at;

	if (!lb_is_nd(eth))
		return 0;
	heard->mac = lb_load_mac(eth + LB_ETH_SOURCE);
	heard->addr = target;
	if (eth[LB_ND_TYPE] == LB_ND_ADVERTISEMENT && (eth[LB_ND_FLAGS] & LB_ND_SOLICITED))
		heard->kind = LB_HEARD_NEIGHBOUR_REPLY;
	at = (uint64_t)(int64_t)lb_announce6_find(all, target.half[0], target.half[1]);
	__asm__ __volatile__("" : "+r"(at)); /* else clang tests only 32 bits, which Linux 6.1's verifier refuses */
	if (at >= LB_ANNOUNCED_MAX)
		return 0;
	entry = &all->table.entries[at];
	if (entry->ifindex != heard->ifindex || !lb_nd_is_valid(eth))
		return 0;
	own = lb_acquire(entry, term);
	from_node = lb_load16(eth + LB_ND_TAG_OPTION) == LB_ND_TAG_BE && lb_is_tag(&all->table, tagged);
	if (from_node) {
		heard->kind = LB_HEARD_NODE;
		answer = lb_announce_hear(&all->table, entry, own, tagged, heard->mac, now_ms);
	} else if (eth[LB_ND_TYPE] == LB_ND_ADVERTISEMENT) {
		lb_announce6_from_foreign(entry, eth, now_ms);
	} else if (lb_load32(eth + LB_ETH_LEN + LB_IP6_SADDR) && heard->mac != lb_load_mac(entry->mac)) {
		heard->kind = LB_HEARD_NEIGHBOUR_REQUEST;
		heard->addr = lb_addr6_load(eth + LB_ETH_LEN + LB_IP6_SADDR);
	}
	if (!own || (answer == LB_CLAIM_DEFEND && eth[LB_ND_TYPE] != LB_ND_SOLICITATION) ||
	    lb_load_mac(eth + LB_ETH_SOURCE) == lb_load_mac(entry->mac))
		return 0;
	m = answer == LB_CLAIM_YIELD ? lb_nd_probe(&all->addresses[at], own) : lb_nd_announcement(&all->addresses[at], own);
	m.tagged = from_node;
	if (answer == LB_CLAIM_DEFEND && lb_load32(eth + LB_ETH_LEN + LB_IP6_SADDR)) {
		m.to = lb_addr6_load(eth + LB_ETH_LEN + LB_IP6_SADDR);
		m.flags |= LB_ND_SOLICITED;
	}
	length = lb_nd_write(out, &all->table, entry, target, &m, now_ms);
	if (m.flags != LB_ND_OVERRIDE) /* all others go to the sender alone (RFC 6085) */
		lb_copy_mac(out, eth + LB_ETH_SOURCE);
	return length;
}

/*
 * Turns a solicitation that the node has answered into one for its own address, from which its kernel learns the sender's MAC.
 * False: the frame has nothing to teach.
 */
lb_inline bool lb_nd_readdress(const struct lb_announce6 *all, uint8_t *eth)
{
	const struct lb_addr6 target = lb_addr6_load(eth + LB_ND_TARGET);
	const uint64_t at = (uint64_t)(int64_t)lb_announce6_find(all, target.half[0], target.half[1]);

	if (at >= LB_ANNOUNCED_MAX || lb_nd_length(eth) != LB_ND_TAG_OPTION ||
	    lb_load16(eth + LB_ND_MAC_OPTION) != LB_ND_SOURCE_MAC_BE)
		return false;
	lb_addr6_store(eth + LB_ETH_LEN + LB_IP6_DADDR, all->addresses[at].source);
	lb_addr6_store(eth + LB_ND_TARGET, all->addresses[at].source);
	lb_store16(eth + LB_ND_CHECKSUM, 0);
	lb_store16(eth + LB_ND_CHECKSUM, (uint16_t)~lb_nd_sum(eth));
	return true;
}
#endif

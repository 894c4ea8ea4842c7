/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_ANNOUNCE_LB_ANNOUNCE_H
#define FL_LBTABLES_ANNOUNCE_LB_ANNOUNCE_H
/*
 * Announced addresses (docs/addresses.md): their table, and the handling of received ARP frames. The
 * kernel runs this half, so a node answers and yields without its daemon. election.h has the daemon's half.
 *
 * Nodes use the probes and announcements of RFC 5227. A tag in the frame's padding tells their frames from
 * a foreign machine's, and orders two holders:
 *
 *   0          14      42      44        46       50       54          55         56       58       60
 *   | Ethernet |  ARP  | magic | cluster |  VTEP  |  term  | readiness | unserved | 253, 1 | digest |
 *
 * The term is 0 unless the sender holds the address. The higher term wins, then the higher VTEP. The tag
 * authenticates nothing, like the rest of ARP. The digest covers all addresses that the sender holds on the link, so one
 * frame confirms them all. Version 0.2.0 sends zeros after the readiness.
 */
#include "lbtables/announce/lb_heard.h"
#include "lbtables/packet/lb_arp.h"

enum {
	LB_ANNOUNCED_MAX = 256,
	LB_ANNOUNCE_FRAME = 60,
	LB_TAG_MAGIC = LB_ETH_LEN + LB_ARP_LEN, /* offsets */
	LB_TAG_CLUSTER = LB_TAG_MAGIC + 2,
	LB_TAG_VTEP = LB_TAG_CLUSTER + 2,
	LB_TAG_TERM = LB_TAG_VTEP + 4,
	LB_TAG_READINESS = LB_TAG_TERM + 4,
	LB_TAG_UNSERVED = LB_TAG_READINESS + 1,
	LB_TAG_OPTION = LB_TAG_UNSERVED + 1, /* neighbour discovery needs a second option for the digest */
	LB_TAG_DIGEST = LB_TAG_OPTION + 2,
	LB_TAG_MAGIC_BE = LB_BE16(0xf1a1),
	LB_TAG_OPTION_BE = LB_BE16(0xfd01),
};

/* A node takes an address over from a holder with more unserved services, or else with a lower value. */
enum lb_readiness {
	LB_NODE_LEAVING,  /* its daemon stops. A node without servers says so too once its daemon is gone */
	LB_NODE_ISOLATED, /* it reaches no other node through the tunnel */
	LB_NODE_DRAINED,
	LB_NODE_READY,
};

enum {
	LB_ANNOUNCE_ARP = 1,
	LB_ANNOUNCE_ROUTE = 2,
	LB_ANNOUNCE_HOMED =
	    4, /* with ARP: one node's source, which it holds for as long as it forwards. Its `unserved` is 0 only there */
};

/* Times are of CLOCK_MONOTONIC; 0: never. MACs are as lb_load_mac returns them. */
struct lb_announced {
	uint32_t addr_be; /* 0: the entry is free */
	uint32_t ifindex; /* 0: this node is no candidate for ARP */
	uint8_t mac[6];   /* of that interface */
	uint8_t methods;  /* LB_ANNOUNCE_* */
	uint8_t routes;   /* the daemon's record of the kernel routes that may exist */
	uint32_t term;    /* 0: this node is not the holder. The daemon sets it, and both halves clear it */
	uint32_t takeovers;
	uint8_t is_local; /* an interface of this node has the address, so the kernel answers for it */
	uint8_t unserved; /* the address's services for which this node has no backend, plus standing.h's penalties */
	uint16_t digest;  /* of a holder */
	/* The kernel writes the rest, but for is_cut_off and has_lost_router. */
	uint32_t challenges; /* claims of other nodes that lost against this node's */
	uint32_t holder_vtep_be, holder_term;
	uint8_t holder_readiness, holder_unserved;
	uint16_t holder_digest;
	uint8_t holder_has_other_key;
	uint8_t is_cut_off;      /* this node's link loses frames, so a failed check says nothing about a server there */
	uint8_t has_lost_router; /* the default router is on that link, and has stopped answering */
	uint8_t spare;
	uint64_t holder_mac, holder_ms;
	uint64_t foreign_mac, foreign_ms;
};

/* Pinned as <pin_dir>/announce. */
struct lb_announce {
	uint32_t vtep_be;
	uint16_t cluster;
	uint8_t readiness;
	uint8_t is_alone;        /* no other node could take an address over */
	uint32_t count;          /* entries from here on are free */
	uint32_t skipped;        /* addresses beyond the limit, which are not announced */
	uint64_t ready_until_ms; /* the daemon renews it */
	uint64_t leaving_ms;     /* since when the node hands its addresses over */
	struct lb_announced entries[LB_ANNOUNCED_MAX];
};
_Static_assert(sizeof(struct lb_announce) == 32 + 80 * LB_ANNOUNCED_MAX, "the layout is pinned");

lb_inline uint8_t lb_announce_readiness(const struct lb_announce *table, uint64_t now_ms)
{
	if (lb_read_once(&table->leaving_ms) || now_ms >= lb_read_once(&table->ready_until_ms))
		return LB_NODE_LEAVING;
	return table->readiness;
}

/* After the entry's interface and MAC, or the new holder's fields: readers acquire the term. */
lb_inline void lb_announce_set_term(struct lb_announced *entry, uint32_t term)
{
	lb_release32(&entry->term, term);
}

/* The entry of an address, or -1. */
lb_cold int lb_announce_find(const struct lb_announce *table, uint32_t addr_be)
{
	if (!table || !addr_be)
		return -1;
	for (uint32_t i = 0; i < LB_ANNOUNCED_MAX && i < table->count; i++)
		if (table->entries[i].addr_be == addr_be)
			return (int)i;
	return -1;
}

lb_inline void lb_write_tag(uint8_t *eth, const struct lb_announce *table, const struct lb_announced *entry, uint32_t term,
			    uint64_t now_ms)
{
	lb_store16(eth + LB_TAG_MAGIC, LB_TAG_MAGIC_BE);
	lb_store16(eth + LB_TAG_CLUSTER, table->cluster);
	lb_store32(eth + LB_TAG_VTEP, table->vtep_be);
	lb_store32(eth + LB_TAG_TERM, LB_BE32(term));
	eth[LB_TAG_READINESS] = lb_announce_readiness(table, now_ms);
	eth[LB_TAG_UNSERVED] = entry->unserved;
	lb_store16(eth + LB_TAG_OPTION, LB_TAG_OPTION_BE);
	lb_store16(eth + LB_TAG_DIGEST, entry->digest);
}

/* All of a request for the entry's address but its Ethernet destination. sender_be: 0 for a probe, the
 * address for an announcement. */
lb_inline void lb_write_arp_request(uint8_t *eth, const struct lb_announced *entry, uint32_t sender_be)
{
	uint8_t *arp = eth + LB_ETH_LEN;

	lb_copy_mac(eth + LB_ETH_SOURCE, entry->mac);
	lb_store16(eth + LB_ETH_TYPE, LB_ETHERTYPE_ARP_BE);
	lb_store32(arp, LB_BE32(0x00010800U));
	lb_store32(arp + 4, LB_BE32(0x06040001U));
	lb_copy_mac(arp + LB_ARP_SENDER_MAC, entry->mac);
	lb_store32(arp + LB_ARP_SENDER, sender_be);
	lb_store32(arp + LB_ARP_TARGET_MAC, 0);
	lb_store16(arp + LB_ARP_TARGET_MAC + 4, 0);
	lb_store32(arp + LB_ARP_TARGET, entry->addr_be);
}

/* Terms wrap around (RFC 1982). */
lb_inline bool lb_claim_wins(uint32_t term, uint32_t vtep_be, uint32_t other_term, uint32_t other_vtep_be)
{
	return term != other_term ? (int32_t)(term - other_term) > 0 : vtep_be > other_vtep_be;
}

lb_inline struct lb_announced *lb_announce_entry(struct lb_announce *table, uint32_t addr_be, uint32_t ifindex)
{
	const uint64_t at = (uint64_t)(int64_t)lb_announce_find(table, addr_be);

	if (at >= LB_ANNOUNCED_MAX || table->entries[at].ifindex != ifindex)
		return (struct lb_announced *)0;
	return &table->entries[at];
}

enum lb_claim_answer {
	LB_CLAIM_NONE,
	LB_CLAIM_DEFEND, /* this node stays the holder */
	LB_CLAIM_YIELD,  /* it was the holder. Neighbours may still have its MAC, so a last claim makes the winner announce again */
};

/* Takes in the tag of another node's frame. own: this node's term. */
lb_inline enum lb_claim_answer lb_announce_hear(const struct lb_announce *table, struct lb_announced *entry, uint32_t own,
						const uint8_t *eth, uint64_t mac, uint64_t now_ms)
{
	const uint32_t term = LB_BE32(lb_load32(eth + LB_TAG_TERM)), vtep_be = lb_load32(eth + LB_TAG_VTEP);

	if (own && !(term && lb_claim_wins(term, vtep_be, own, table->vtep_be))) {
		entry->challenges += term != 0;
		return LB_CLAIM_DEFEND;
	}
	if (!term)
		return LB_CLAIM_NONE;
	entry->holder_vtep_be = vtep_be;
	entry->holder_term = term;
	entry->holder_readiness = eth[LB_TAG_READINESS];
	entry->holder_unserved = eth[LB_TAG_UNSERVED];
	entry->holder_digest = lb_load16(eth + LB_TAG_DIGEST);
	entry->holder_has_other_key = lb_load16(eth + LB_TAG_CLUSTER) != table->cluster;
	entry->holder_mac = mac;
	lb_release(&entry->holder_ms, now_ms); /* the daemon reads it first */
	if (!own)
		return LB_CLAIM_NONE;
	lb_announce_set_term(entry, 0);
	return LB_CLAIM_YIELD;
}

/* A switch that suppresses ARP answers in the name of the last holder, dead or alive. */
lb_inline void lb_announce_note_foreign(struct lb_announced *entry, uint64_t mac, uint64_t now_ms)
{
	if (mac == entry->holder_mac || mac == lb_load_mac(entry->mac))
		return;
	entry->foreign_mac = mac;
	lb_release(&entry->foreign_ms, now_ms);
}

/* A tagged frame, from another node. True: it has become the answer. */
lb_inline bool lb_announce_from_node(const struct lb_announce *table, struct lb_announced *entry, uint8_t *eth, uint64_t now_ms)
{
	const uint8_t *arp = eth + LB_ETH_LEN;
	const uint32_t own = lb_acquire(entry, term);
	const enum lb_claim_answer answer = lb_announce_hear(table, entry, own, eth, lb_load_mac(arp + LB_ARP_SENDER_MAC), now_ms);

	if (answer == LB_CLAIM_YIELD) {
		lb_copy_mac(eth, eth + LB_ETH_SOURCE);
		lb_write_arp_request(eth, entry, 0);
	} else if (answer == LB_CLAIM_DEFEND && arp[LB_ARP_OPERATION_LOW] == 1) {
		lb_write_arp_reply(eth, entry->mac);
	} else {
		return false;
	}
	lb_write_tag(eth, table, entry, own, now_ms);
	return true;
}

/* A foreign machine that answers in place returns this node's own tag. */
lb_inline bool lb_is_tag(const struct lb_announce *table, const uint8_t *eth)
{
	return lb_load16(eth + LB_TAG_MAGIC) == LB_TAG_MAGIC_BE && lb_load32(eth + LB_TAG_VTEP) != table->vtep_be;
}

lb_inline bool lb_is_tagged(const struct lb_announce *table, const struct lb_frame *frame)
{
	return frame->data + LB_ANNOUNCE_FRAME <= frame->end && lb_is_tag(table, frame->data);
}

/* An ARP frame. True: it has become the answer, to be sent out where it arrived. */
lb_inline bool lb_announce_receive(struct lb_announce *table, const struct lb_frame *frame, struct lb_heard *heard)
{
	uint8_t *eth = frame->data, *arp = eth + LB_ETH_LEN;
	struct lb_announced *entry, *claimed, *asked = (struct lb_announced *)0;

	if (arp + LB_ARP_LEN > frame->end || lb_load32(arp) != LB_BE32(0x00010800U) || lb_load16(arp + 4) != LB_BE16(0x0604))
		return false;
	heard->mac = lb_load_mac(arp + LB_ARP_SENDER_MAC);
	heard->addr = lb_heard_address4(lb_load32(arp + LB_ARP_SENDER));
	claimed = lb_announce_entry(table, lb_load32(arp + LB_ARP_SENDER), heard->ifindex);
	if (lb_is_arp_request(frame))
		asked = lb_announce_entry(table, lb_load32(arp + LB_ARP_TARGET), heard->ifindex);
	else if (!(eth[0] & 1))
		heard->kind = LB_HEARD_NEIGHBOUR_REPLY;
	entry = claimed ? claimed : asked;
	/* Else clang tests both pointers by one OR, which Linux 6.1's verifier refuses. */
	__asm__ __volatile__("" : "+r"(entry));
	if (!entry)
		return false;
	if (lb_is_tagged(table, frame)) {
		heard->kind = LB_HEARD_NODE;
		return lb_announce_from_node(table, entry, eth, heard->at_ms);
	}
	if (claimed)
		lb_announce_note_foreign(claimed, heard->mac, heard->at_ms);
	if (!asked || asked == claimed || heard->mac == lb_load_mac(asked->mac))
		return false;
	if (lb_load32(arp + LB_ARP_SENDER))
		heard->kind = LB_HEARD_NEIGHBOUR_REQUEST;
	if (!lb_acquire(asked, term))
		return false;
	lb_write_arp_reply(eth, asked->mac);
	return true;
}
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_ANNOUNCE_LB_MESSAGE_H
#define FL_LBTABLES_ANNOUNCE_LB_MESSAGE_H
/*
 * The nodes' own messages. Switches suppress ARP or limit its rate, so the tag of lb_announce.h also travels in frames of
 * IEEE 802's first local EtherType. The kernel answers and yields as it does by ARP.
 *
 *   0          14       15          16        32             36            40      41         42    60
 *   | Ethernet | family | is_answer | address | holder's age | copies' age | flags | handicap | tag |
 *
 * A message without a term is a query, and has the fields of struct lb_query. One with a term is a claim. Unless it is an answer,
 * it has the index and the digest of the sender's configuration in place of the ages. An IPv4 address is mapped.
 */
#include "lbtables/announce/lb_announce6.h"

enum {
	LB_ETHERTYPE_MESSAGE_BE = LB_BE16(0x88b5),
	LB_MESSAGE_FAMILY = LB_ETH_LEN, /* offsets */
	LB_MESSAGE_IS_ANSWER = LB_MESSAGE_FAMILY + 1,
	LB_MESSAGE_ADDRESS = LB_MESSAGE_IS_ANSWER + 1,
	LB_MESSAGE_ADDRESS4 = LB_MESSAGE_ADDRESS + 12,
	LB_MESSAGE_HOLDER_AGE = LB_MESSAGE_ADDRESS + 16,
	LB_MESSAGE_COPIES_AGE = LB_MESSAGE_HOLDER_AGE + 4,
	LB_MESSAGE_FLAGS = LB_MESSAGE_COPIES_AGE + 4,
	LB_MESSAGE_HANDICAP = LB_MESSAGE_FLAGS + 1,
	LB_MESSAGE_INDEX = LB_MESSAGE_HOLDER_AGE,
	LB_MESSAGE_DIGEST = LB_MESSAGE_COPIES_AGE,
};
_Static_assert(LB_MESSAGE_HANDICAP + 1 == LB_TAG_MAGIC, "the tag lies where ARP has it");

/* These two return the entry that a message of LB_ANNOUNCE_FRAME bytes is about, or -1. */
lb_inline int lb_message_find(const struct lb_announce *table, const uint8_t *eth)
{
	if (eth[LB_MESSAGE_FAMILY] != 4)
		return -1;
	return lb_announce_find(table, lb_load32(eth + LB_MESSAGE_ADDRESS4));
}

lb_inline int lb_message_find6(const struct lb_announce6 *all, const uint8_t *eth)
{
	const struct lb_addr6 addr = lb_addr6_load(eth + LB_MESSAGE_ADDRESS);

	if (eth[LB_MESSAGE_FAMILY] != 6)
		return -1;
	return lb_announce6_find(all, addr.half[0], addr.half[1]);
}

lb_inline void lb_message_read(const uint8_t *eth, struct lb_heard *heard)
{
	heard->mac = lb_load_mac(eth + LB_ETH_SOURCE);
	if (lb_load32(eth + LB_TAG_TERM)) {
		heard->kind = eth[LB_MESSAGE_IS_ANSWER] ? LB_HEARD_ANSWER : LB_HEARD_CLAIM;
		heard->revision.index = LB_BE32(lb_load32(eth + LB_MESSAGE_INDEX));
		heard->revision.digest = LB_BE32(lb_load32(eth + LB_MESSAGE_DIGEST));
		return;
	}
	heard->kind = LB_HEARD_QUERY;
	heard->query.vtep_be = lb_load32(eth + LB_TAG_VTEP);
	heard->query.holder_age_ms = LB_BE32(lb_load32(eth + LB_MESSAGE_HOLDER_AGE));
	heard->query.copies_age_ms = LB_BE32(lb_load32(eth + LB_MESSAGE_COPIES_AGE));
	heard->query.flags = eth[LB_MESSAGE_FLAGS];
	heard->query.handicap = eth[LB_MESSAGE_HANDICAP];
	heard->query.readiness = eth[LB_TAG_READINESS];
	heard->query.unserved = eth[LB_TAG_UNSERVED];
}

/* found: from lb_message_find. True: the message has become the answer, to be sent out where it arrived. */
lb_inline bool lb_message_receive(struct lb_announce *table, int found, uint8_t *eth, struct lb_heard *heard)
{
	uint64_t at = (uint64_t)(int64_t)found;
	enum lb_claim_answer answer;
	struct lb_announced *entry;
	uint32_t own;

	__asm__ __volatile__("" : "+r"(at)); /* the verifier must see the bound on the register that indexes */
	if (at >= LB_ANNOUNCED_MAX || !lb_is_tag(table, eth))
		return false;
	entry = &table->entries[at];
	if (entry->ifindex != heard->ifindex)
		return false;
	heard->entry = (uint16_t)at;
	lb_message_read(eth, heard);
	own = lb_acquire(entry, term);
	answer = lb_announce_hear(table, entry, own, eth, heard->mac, heard->at_ms);
	if (answer == LB_CLAIM_NONE)
		return false;
	if (answer == LB_CLAIM_DEFEND && eth[LB_MESSAGE_IS_ANSWER])
		return false;
	lb_copy_mac(eth, eth + LB_ETH_SOURCE);
	lb_copy_mac(eth + LB_ETH_SOURCE, entry->mac);
	eth[LB_MESSAGE_IS_ANSWER] = 1;
	lb_write_tag(eth, table, entry, own, heard->at_ms);
	return true;
}
#endif

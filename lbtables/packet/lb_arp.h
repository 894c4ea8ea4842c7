/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_ARP_H
#define FL_LBTABLES_PACKET_LB_ARP_H
/* ARP for IPv4 over Ethernet (RFC 826). */
#include "lbtables/packet/lb_packet.h"

enum {
	LB_ARP_LEN = 28,
	LB_ARP_OPERATION_LOW = 7, /* offsets */
	LB_ARP_SENDER_MAC = 8,
	LB_ARP_SENDER = 14,
	LB_ARP_TARGET_MAC = 18,
	LB_ARP_TARGET = 24,
};

/* RFC 826: who has an address? Ethernet and IPv4 only. */
lb_inline bool lb_is_arp_request(const struct lb_frame *frame)
{
	const uint8_t *arp = frame->data + LB_ETH_LEN;

	return arp + LB_ARP_LEN <= frame->end && lb_load32(arp) == LB_BE32(0x00010800U) &&
	       lb_load32(arp + 4) == LB_BE32(0x06040001U);
}

/* Rewrites a request in place as the reply from mac. */
lb_inline void lb_write_arp_reply(uint8_t *eth, const uint8_t *mac)
{
	uint8_t *arp = eth + LB_ETH_LEN;
	const uint32_t asked_be = lb_load32(arp + LB_ARP_TARGET);

	lb_copy_mac(eth, eth + LB_ETH_SOURCE);
	lb_copy_mac(eth + LB_ETH_SOURCE, mac);
	arp[LB_ARP_OPERATION_LOW] = 2;
	lb_copy_mac(arp + LB_ARP_TARGET_MAC, arp + LB_ARP_SENDER_MAC);
	lb_store32(arp + LB_ARP_TARGET, lb_load32(arp + LB_ARP_SENDER));
	lb_copy_mac(arp + LB_ARP_SENDER_MAC, mac);
	lb_store32(arp + LB_ARP_SENDER, asked_be);
}
#endif

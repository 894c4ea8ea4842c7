/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_RESET_H
#define FL_LBTABLES_PACKET_LB_RESET_H
/* The answer to TCP for a peer that is gone: only a reset ends an open connection, Linux takes no
 * ICMP error for that. */
#include "lbtables/packet/lb_verdict.h"

enum {
	LB_RESET_FRAME = LB_ETH_LEN + LB_IP_MIN + LB_TCP_MIN,
	LB_RESET_LEN = LB_IP_MIN + LB_TCP_MIN,
};

/* May this be a server's answer to a probe from an announced address? The daemon reads it from a packet socket. */
lb_inline bool lb_may_answer_probe(const uint8_t *tcp)
{
	const uint32_t port = lb_swap16(lb_load16(tcp + LB_L4_DPORT));

	return (tcp[LB_TCP_FLAGS] & LB_TCP_ACK) && port >= LB_PROBE_PORT_FIRST;
}

lb_inline void lb_swap_macs(uint8_t *eth)
{
	const uint64_t mac = lb_load_mac(eth);

	lb_copy_mac(eth, eth + 6);
	lb_store32(eth + 6, (uint32_t)mac);
	lb_store16(eth + 10, (uint16_t)(mac >> 32));
}

/* RFC 9293 section 3.5.2: what a segment's reset says of sequence numbers, in place of its own. */
lb_inline void lb_write_reset_numbers(uint8_t *tcp, uint32_t length)
{
	const uint8_t flags = tcp[13];
	uint32_t sequence = lb_load32(tcp + 4), acknowledged_be = lb_load32(tcp + 8);

	if (flags & LB_TCP_ACK) {
		lb_store32(tcp + 4, acknowledged_be);
		lb_store32(tcp + 8, 0);
		lb_store32(tcp + 12, LB_BE32(0x50000000U | LB_TCP_RST << 16));
		return;
	}
	sequence = __builtin_bswap32(sequence) + length + ((flags & LB_TCP_SYN) != 0) +
		   ((flags & LB_TCP_FIN) != 0);
	lb_store32(tcp + 4, 0);
	lb_store32(tcp + 8, LB_BE32(sequence));
	lb_store32(tcp + 12, LB_BE32(0x50000000U | (LB_TCP_RST | LB_TCP_ACK) << 16));
}

/*
 * A frame with a TCP segment (no IP options) becomes its reset, and is then to be cut to
 * LB_RESET_FRAME.
 *
 * The kernel may mean to write the checksum yet, and nobody can see whether it does. The field
 * therefore has what is there before (the sum of the pseudo-header), and the window, which a reset
 * does not need, makes the whole sum right: it then is what the kernel writes, too.
 */
lb_inline void lb_write_reset(uint8_t *eth, const struct lb_ip *p)
{
	uint8_t *ip = eth + LB_ETH_LEN, *tcp = ip + LB_IP_MIN;
	const uint32_t header = (uint32_t)(tcp[12] >> 4) * 4,
		       length = p->total - LB_IP_MIN - header;
	const uint32_t saddr_be = p->daddr_be, daddr_be = p->saddr_be;
	const uint64_t addresses = lb_sum32(saddr_be) + lb_sum32(daddr_be);
	const uint16_t sport_be = lb_load16(tcp + 2);
	uint16_t pseudo;

	lb_swap_macs(eth);
	lb_store32(ip, LB_BE32(0x45000000U | LB_RESET_LEN));
	lb_store32(ip + 4, LB_BE32(0x00004000U));
	lb_store32(ip + 8, LB_BE32(64U << 24 | LB_PROTO_TCP << 16));
	lb_store32(ip + 12, saddr_be);
	lb_store32(ip + 16, daddr_be);
	lb_store16(ip + 10, (uint16_t)~lb_fold(addresses + LB_BE16(0x4500) + LB_BE16(LB_RESET_LEN) +
					       LB_BE16(0x4000) + LB_BE16(64 << 8 | LB_PROTO_TCP)));
	lb_store16(tcp + 2, lb_load16(tcp));
	lb_store16(tcp, sport_be);
	lb_write_reset_numbers(tcp, length);
	pseudo = lb_fold(addresses + LB_BE16(LB_PROTO_TCP) + LB_BE16(LB_TCP_MIN));
	lb_store32(tcp + 16, pseudo);
	lb_store16(tcp + 14,
		   (uint16_t)~lb_fold((uint64_t)pseudo * 2 + lb_sum32(lb_load32(tcp)) +
				      lb_sum32(lb_load32(tcp + 4)) + lb_sum32(lb_load32(tcp + 8)) +
				      lb_load16(tcp + 12)));
}
#endif

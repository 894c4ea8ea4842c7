// SPDX-License-Identifier: BSD-2-Clause
#include "perf/pktgen_frames.h"

#include <arpa/inet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <string.h>

#include "lbtables/lb_bytes.h"
#include "perf/floors.h"

enum { ETH = 14, IP = 20, IP6 = 40, TCP = 20, UDP = 8, STAMP = 16, VXLAN = 8 };

static uint32_t l4_at(const struct pktgen_plan *plan)
{
	return plan->ipv6 ? ETH + IP6 : ETH + IP;
}

static uint32_t l4_length(const struct pktgen_plan *plan)
{
	return plan->kind == PKTGEN_UDP ? UDP : TCP;
}

static uint32_t check_at(const struct pktgen_plan *plan)
{
	return l4_at(plan) + (plan->kind == PKTGEN_UDP ? 6 : 16);
}

static uint64_t sum(const uint8_t *p, uint32_t length)
{
	uint64_t s = 0;

	for (; length > 1; length -= 2, p += 2)
		s += lb_load16(p);
	return length ? s + *p : s;
}

/* Both return the sum of the addresses. */
static uint64_t write_ipv4(const struct pktgen_plan *plan, uint8_t *ip, uint8_t protocol, uint32_t client)
{
	ip[0] = 0x45;
	lb_store16(ip + 2, htons((uint16_t)(plan->length - ETH)));
	ip[6] = 0x40;
	ip[8] = 64;
	ip[9] = protocol;
	lb_store32(ip + 12, htonl(client));
	lb_store32(ip + 16, htonl(plan->target));
	lb_store16(ip + 10, (uint16_t)~lb_fold(sum(ip, IP)));
	return sum(ip + 12, 8);
}

static uint64_t write_ipv6(const struct pktgen_plan *plan, uint8_t *ip, uint8_t protocol, uint32_t client)
{
	ip[0] = 0x60;
	lb_store16(ip + 4, htons((uint16_t)(plan->length - ETH - IP6)));
	ip[6] = protocol;
	ip[7] = 64;
	memcpy(ip + 8, plan->source_front, sizeof(plan->source_front));
	lb_store32(ip + 20, htonl(client));
	memcpy(ip + 24, plan->target_front, sizeof(plan->target_front));
	lb_store32(ip + 36, htonl(plan->target));
	return sum(ip + 8, 32);
}

void pktgen_make(const struct pktgen_plan *plan, uint32_t i, uint8_t *p)
{
	const uint8_t protocol = plan->kind == PKTGEN_UDP ? IPPROTO_UDP : IPPROTO_TCP;
	uint32_t mixed = floors_mix(i), l4 = plan->length - l4_at(plan);
	uint8_t *h = p + l4_at(plan), *stamp = h + l4_length(plan);
	uint64_t addresses;

	memset(p, 0, plan->length);
	memcpy(p, plan->dst_mac, 6);
	memcpy(p + 6, plan->src_mac, 6);
	lb_store16(p + 12, htons(plan->ipv6 ? ETHERTYPE_IPV6 : ETHERTYPE_IP));
	/* Clients in turn, each with ports of its own: i and its flow are one to one. */
	addresses = (plan->ipv6 ? write_ipv6 : write_ipv4)(plan, p + ETH, protocol, plan->source + i % plan->sources);
	lb_store16(h, htons((uint16_t)(1024 + i / plan->sources % 64000)));
	lb_store16(h + 2, htons(plan->port));
	if (plan->kind == PKTGEN_UDP) {
		lb_store16(h + 4, htons((uint16_t)l4));
	} else {
		lb_store32(h + 4, mixed);
		lb_store32(h + 8, plan->kind == PKTGEN_SYN ? 0 : ~mixed);
		h[12] = 0x50;
		h[13] = plan->kind == PKTGEN_SYN ? 0x02 : 0x10;
		lb_store16(h + 14, htons(65535));
	}
	memcpy(stamp, &plan->mark, sizeof(plan->mark));
	lb_store16(p + check_at(plan), (uint16_t)~lb_fold(addresses + htons(protocol) + htons((uint16_t)l4) + sum(h, l4)));
}

void pktgen_stamp(const struct pktgen_plan *plan, uint8_t *p, uint64_t time)
{
	uint8_t *check = p + check_at(plan), *stamp = p + l4_at(plan) + l4_length(plan) + 8;
	uint64_t before = sum(stamp, 8);
	uint16_t now;

	memcpy(stamp, &time, sizeof(time));
	/* RFC 1624, and for UDP a sum of 0 would say that there is none. */
	now = (uint16_t)~lb_fold((uint64_t)(uint16_t)~lb_load16(check) + sum(stamp, 8) +
				 (uint16_t)~lb_fold(before));
	lb_store16(check, plan->kind == PKTGEN_UDP && !now ? 0xffff : now);
}

static bool is_ipv6(const uint8_t *p, uint32_t length)
{
	return length >= ETH + IP6 && lb_load16(p + 12) == htons(ETHERTYPE_IPV6);
}

/* What an IP frame carries; 0: it is none. */
static uint8_t protocol_of(const uint8_t *p, uint32_t length)
{
	if (is_ipv6(p, length))
		return p[ETH + 6];
	return length >= ETH + IP && lb_load16(p + 12) == htons(ETHERTYPE_IP) ? p[ETH + 9] : 0;
}

bool pktgen_read(const struct pktgen_plan *plan, const uint8_t *p, uint32_t length, uint64_t *time)
{
	const uint32_t outer_udp = is_ipv6(p, length) ? ETH + IP6 : ETH + IP, tunnel = outer_udp + UDP + VXLAN;
	uint32_t at = l4_at(plan) + l4_length(plan);

	if (length >= at + STAMP + tunnel && protocol_of(p, length) == IPPROTO_UDP && lb_load16(p + outer_udp + 2) == htons(4789)) {
		p += tunnel;
		length -= tunnel;
	}
	/* An error quotes the packet, mark and all, and says that it did not arrive. */
	if (protocol_of(p, length) == IPPROTO_ICMP || protocol_of(p, length) == IPPROTO_ICMPV6)
		return false;
	/* An echo may have put words of its own before it: the mark is looked for in the first of them. */
	for (uint32_t end = at + 64; at + STAMP <= length && at < end; at++)
		if (!memcmp(p + at, &plan->mark, sizeof(plan->mark))) {
			memcpy(time, p + at + 8, sizeof(*time));
			return true;
		}
	return false;
}

bool pktgen_answer_arp(const struct pktgen_plan *plan, uint8_t *p, uint32_t length)
{
	uint8_t *arp = p + ETH;
	uint32_t asked;

	if (plan->ipv6 || length < ETH + 28 || lb_load16(p + 12) != htons(0x0806) || lb_load16(arp + 6) != htons(1))
		return false;
	asked = lb_load32(arp + 24);
	if (ntohl(asked) - plan->source >= plan->sources)
		return false;
	memcpy(p, p + 6, 6);
	memcpy(p + 6, plan->src_mac, 6);
	lb_store16(arp + 6, htons(2));
	memcpy(arp + 18, arp + 8, 10); /* the asker is the target now */
	memcpy(arp + 8, plan->src_mac, 6);
	lb_store32(arp + 14, asked);
	return true;
}

/* RFC 4861, sections 4.3 and 4.4. Duplicate address detection, which comes from ::, gets no answer. */
bool pktgen_answer_solicitation(const struct pktgen_plan *plan, uint8_t *p, uint32_t length)
{
	enum { MESSAGE = PKTGEN_ADVERTISEMENT - ETH - IP6 };
	uint8_t *ip = p + ETH, *icmp = ip + IP6, *asked = icmp + 8;

	if (!plan->ipv6 || length < ETH + IP6 + sizeof(struct nd_neighbor_solicit) || protocol_of(p, length) != IPPROTO_ICMPV6 ||
	    icmp[0] != ND_NEIGHBOR_SOLICIT || !sum(ip + 8, 16))
		return false;
	if (memcmp(asked, plan->source_front, sizeof(plan->source_front)) != 0 ||
	    ntohl(lb_load32(asked + sizeof(plan->source_front))) - plan->source >= plan->sources)
		return false;
	memcpy(p, p + 6, 6);
	memcpy(p + 6, plan->src_mac, 6);
	lb_store16(ip + 4, htons(MESSAGE));
	ip[7] = 255;
	memcpy(ip + 24, ip + 8, 16);
	memcpy(ip + 8, asked, 16);
	lb_store32(icmp, htonl((uint32_t)ND_NEIGHBOR_ADVERT << 24));
	lb_store32(icmp + 4, ND_NA_FLAG_SOLICITED | ND_NA_FLAG_OVERRIDE);
	icmp[24] = ND_OPT_TARGET_LINKADDR;
	icmp[25] = 1;
	memcpy(icmp + 26, plan->src_mac, 6);
	lb_store16(icmp + 2, (uint16_t)~lb_fold(sum(ip + 8, 32 + MESSAGE) + htons(IPPROTO_ICMPV6) + htons(MESSAGE)));
	return true;
}

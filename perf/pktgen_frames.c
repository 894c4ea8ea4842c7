// SPDX-License-Identifier: BSD-2-Clause
#include "perf/pktgen_frames.h"

#include <arpa/inet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <string.h>

#include "lbtables/packet/lb_bytes.h"

enum { ETH = 14, IP = 20, IP6 = 40, TCP = 20, UDP = 8, VXLAN = 8, GUE = 4, STAMP = 8 };
enum { VXLAN_PORT = 4789, GUE_PORT = 6080, FIRST_PORT = 1024, TUNNELS_MAX = 2, ECHO_PREFIX_MAX = 64 };

const char *const pktgen_kind_names[PKTGEN_KINDS] = {"udp", "syn", "ack"};

static uint32_t l4_at(const struct pktgen_plan *plan)
{
	return plan->ipv6 ? ETH + IP6 : ETH + IP;
}

uint16_t pktgen_length_min(const struct pktgen_plan *plan)
{
	const uint32_t length = l4_at(plan) + (plan->kind == PKTGEN_UDP ? UDP + STAMP : TCP);

	return (uint16_t)(length > PKTGEN_LENGTH_MIN ? length : PKTGEN_LENGTH_MIN);
}

/* With the header. The shortest SYN has Ethernet's padding in place of data, as a real one does. */
static uint16_t l4_length(const struct pktgen_plan *plan)
{
	return plan->kind == PKTGEN_SYN && plan->length == PKTGEN_LENGTH_MIN ? TCP : (uint16_t)(plan->length - l4_at(plan));
}

static uint64_t sum(const uint8_t *p, uint32_t length)
{
	uint64_t s = 0;

	for (; length > 1; length -= 2, p += 2)
		s += lb_load16(p);
	return length ? s + *p : s;
}

/* Both return the sum of the addresses. */
static uint64_t write_ipv4(const struct pktgen_plan *plan, uint8_t *ip, uint8_t protocol)
{
	ip[0] = 0x45;
	lb_store16(ip + 2, htons((uint16_t)(IP + l4_length(plan))));
	ip[6] = 0x40;
	ip[8] = 64;
	ip[9] = protocol;
	lb_store32(ip + 16, htonl(plan->target));
	return sum(ip + 12, 8);
}

static uint64_t write_ipv6(const struct pktgen_plan *plan, uint8_t *ip, uint8_t protocol)
{
	ip[0] = 0x60;
	lb_store16(ip + 4, htons(l4_length(plan)));
	ip[6] = protocol;
	ip[7] = 64;
	memcpy(ip + 8, plan->source_front, sizeof(plan->source_front));
	memcpy(ip + 24, plan->target_front, sizeof(plan->target_front));
	lb_store32(ip + 36, htonl(plan->target));
	return sum(ip + 8, 32);
}

void pktgen_prepare(const struct pktgen_plan *plan, struct pktgen_template *template)
{
	const uint8_t protocol = plan->kind == PKTGEN_UDP ? IPPROTO_UDP : IPPROTO_TCP;
	uint8_t *p = template->headers, *l4 = p + l4_at(plan);
	uint64_t addresses;

	*template = (struct pktgen_template){0};
	memcpy(p, plan->dst_mac, 6);
	memcpy(p + 6, plan->src_mac, 6);
	lb_store16(p + 12, htons(plan->ipv6 ? ETHERTYPE_IPV6 : ETHERTYPE_IP));
	addresses = (plan->ipv6 ? write_ipv6 : write_ipv4)(plan, p + ETH, protocol);
	lb_store16(l4 + 2, htons(plan->port));
	if (plan->kind == PKTGEN_UDP) {
		lb_store16(l4 + 4, htons(l4_length(plan)));
		lb_store32(l4 + UDP, plan->mark);
	} else {
		l4[12] = TCP / 4 << 4;
		l4[13] = plan->kind == PKTGEN_SYN ? TH_SYN : TH_ACK;
		lb_store16(l4 + 14, htons(65535));
	}
	template->ip_sum = lb_fold(sum(p + ETH, IP));
	template->l4_sum = lb_fold(addresses + htons(protocol) + htons(l4_length(plan)) + sum(l4, TCP));
}

void pktgen_write(const struct pktgen_plan *plan, const struct pktgen_template *template, uint32_t flow, uint32_t token,
		  uint8_t *p)
{
	/* Clients in turn, each with ports of its own: a flow and its number are one to one. */
	const uint32_t client_be = htonl(plan->source + (flow & (plan->sources - 1))), token_be = htonl(token);
	const uint16_t port_be = htons((uint16_t)(FIRST_PORT + (flow >> __builtin_ctz(plan->sources)) % PKTGEN_PORTS));
	uint64_t l4_sum = (uint64_t) template->l4_sum + client_be + port_be + token_be;
	uint8_t *l4 = p + l4_at(plan);
	uint16_t check;

	memcpy(p, template->headers, PKTGEN_HEADERS_MAX);
	if (plan->length > PKTGEN_HEADERS_MAX)
		memset(p + PKTGEN_HEADERS_MAX, 0, plan->length - (size_t)PKTGEN_HEADERS_MAX);
	lb_store32(p + ETH + (plan->ipv6 ? 20 : 12), client_be);
	if (!plan->ipv6)
		lb_store16(p + ETH + 10, (uint16_t)~lb_fold((uint64_t) template->ip_sum + client_be));
	lb_store16(l4, port_be);
	if (plan->kind == PKTGEN_UDP) {
		check = (uint16_t)~lb_fold(l4_sum);
		lb_store16(l4 + 6, check ? check : 0xffff); /* 0 would say that there is none */
		lb_store32(l4 + UDP + 4, token_be);
		return;
	}
	lb_store32(l4 + 4, token_be);
	if (plan->kind == PKTGEN_ACK) {
		lb_store32(l4 + 8, token_be);
		l4_sum += token_be;
	}
	lb_store16(l4 + 16, (uint16_t)~lb_fold(l4_sum));
}

/* What follows an IP header, up to the frame's end. */
struct segment {
	const uint8_t *at;
	uint32_t length;
	uint8_t protocol;
};

/* Steps over that many bytes and an IP header of either family. False: there is none, or it is a later fragment's. */
static bool enter_ip(struct segment *s, uint32_t skipped)
{
	const uint8_t *ip;
	uint32_t header;

	if (s->length < skipped + IP)
		return false;
	ip = s->at + skipped;
	header = ip[0] >> 4 == 6 ? IP6 : (ip[0] & 15U) * 4;
	if (header < IP || s->length < skipped + header || (ip[0] >> 4 != 6 && (ip[0] >> 4 != 4 || ntohs(lb_load16(ip + 6)) & 0x1fff)))
		return false;
	*s = (struct segment){ip + header, s->length - skipped - header, ip[0] >> 4 == 6 ? ip[6] : ip[9]};
	return true;
}

static bool enter_ethernet(struct segment *s, uint32_t skipped)
{
	const uint16_t type = s->length < skipped + ETH ? 0 : ntohs(lb_load16(s->at + skipped + 12));

	return (type == ETHERTYPE_IP || type == ETHERTYPE_IPV6) && enter_ip(s, skipped + ETH);
}

/* False: s is no tunnel, and stays as it is. */
static bool enter_tunnel(struct segment *s)
{
	const uint16_t port = s->protocol == IPPROTO_UDP && s->length > UDP ? ntohs(lb_load16(s->at + 2)) : 0;

	if (s->protocol == IPPROTO_IPIP || s->protocol == IPPROTO_IPV6)
		return enter_ip(s, 0);
	if (port == VXLAN_PORT)
		return enter_ethernet(s, UDP + VXLAN);
	/* GUE's variant 1 has no header; variant 0 has one, and so many words of options. */
	return port == GUE_PORT && enter_ip(s, s->at[UDP] >> 6 ? UDP : UDP + GUE + (s->at[UDP] & 31U) * 4);
}

/* An echo may put words of its own before the payload. */
static enum pktgen_frame read_udp(const struct pktgen_plan *plan, const struct segment *s, uint32_t *token)
{
	for (uint32_t at = UDP; at + STAMP <= s->length && at < UDP + ECHO_PREFIX_MAX; at++)
		if (lb_load32(s->at + at) == plan->mark) {
			*token = ntohl(lb_load32(s->at + at + 4));
			return PKTGEN_RETURNED;
		}
	return PKTGEN_FOREIGN;
}

/* RFC 9293 section 3.10.7: a SYN-ACK acknowledges the SYN alone, and a reset its data too. The reset for an ACK has
 * that segment's acknowledgement number as its sequence number. */
static enum pktgen_frame read_tcp(const struct pktgen_plan *plan, const uint8_t *tcp, uint32_t *token)
{
	const bool resets = tcp[13] & TH_RST;

	if (plan->kind == PKTGEN_SYN && tcp[13] & TH_ACK)
		*token = ntohl(lb_load32(tcp + 8)) - 1 - (resets ? l4_length(plan) - (uint32_t)TCP : 0);
	else
		*token = ntohl(lb_load32(tcp + 4));
	if (plan->kind == PKTGEN_SYN && !(tcp[13] & (TH_SYN | TH_RST)))
		return PKTGEN_FOREIGN;
	return resets ? PKTGEN_RESET : PKTGEN_RETURNED;
}

static bool is_icmp_error(const struct segment *s)
{
	if (s->protocol == IPPROTO_ICMPV6)
		return s->length && !(s->at[0] & ICMP6_INFOMSG_MASK);
	return s->protocol == IPPROTO_ICMP && s->length && (s->at[0] == ICMP_DEST_UNREACH || s->at[0] == ICMP_TIME_EXCEEDED);
}

enum pktgen_frame pktgen_read(const struct pktgen_plan *plan, const uint8_t *p, uint32_t length, uint32_t *token)
{
	struct segment s = {p, length, 0};

	if (!enter_ethernet(&s, 0))
		return PKTGEN_FOREIGN;
	for (int depth = 0; depth < TUNNELS_MAX && enter_tunnel(&s); depth++)
		;
	if (is_icmp_error(&s))
		return PKTGEN_ICMP_ERROR;
	if (plan->kind == PKTGEN_UDP)
		return s.protocol == IPPROTO_UDP ? read_udp(plan, &s, token) : PKTGEN_FOREIGN;
	return s.protocol == IPPROTO_TCP && s.length >= TCP ? read_tcp(plan, s.at, token) : PKTGEN_FOREIGN;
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

	if (!plan->ipv6 || length < ETH + IP6 + sizeof(struct nd_neighbor_solicit) || lb_load16(p + 12) != htons(ETHERTYPE_IPV6) ||
	    ip[6] != IPPROTO_ICMPV6 || icmp[0] != ND_NEIGHBOR_SOLICIT || !sum(ip + 8, 16))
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

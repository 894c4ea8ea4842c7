// SPDX-License-Identifier: BSD-2-Clause
/* The simulator's switch, and the machines that are no nodes. */
#include <assert.h>

#include "lbtables/write/address6.h"
#include "tests/unit/lbtables/announce/simulator.h"

enum { HOPS_MAX = 3 }; /* a claim, the defence, and the last claim of one that yields */

struct site site;

uint32_t random_below(uint32_t bound)
{
	site.random_state = site.random_state * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(site.random_state >> 33) % bound;
}

/* 10.99.0.N or 2001:db8::ab:cdN */
struct ip_address network_address(int number, bool ipv6)
{
	const struct in6_addr address6 = {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, [13] = 0xab, 0xcd, (uint8_t)number}};

	return ipv6 ? ip_address_of6(address6) : ip_address_of4((struct in_addr){htonl(0x0a630000U + (uint32_t)number)});
}

struct lb_announced network_entry(int station, int address)
{
	return (struct lb_announced){.addr_be = htonl(0x0a630000U + (uint32_t)address),
				     .ifindex = LINK,
				     .mac = {2, 0, 0, 0, 0, (uint8_t)station},
				     .methods = LB_ANNOUNCE_ARP};
}

static bool is_ipv6(const uint8_t *frame)
{
	if (lb_load16(frame + LB_ETH_TYPE) == LB_ETHERTYPE_MESSAGE_BE)
		return frame[LB_MESSAGE_FAMILY] == 6;
	return lb_load16(frame + LB_ETH_TYPE) == LB_ETHERTYPE_IPV6_BE;
}

bool network_is_partners(const uint8_t *frame)
{
	return site.plan.partner_link && is_ipv6(frame);
}

static bool is_lost(const struct loss *loss, uint32_t percent, int other, unsigned int traffic)
{
	return percent && (loss->traffic & traffic) && !(loss->spared >> other & 1) && random_below(100) < percent;
}

static bool is_on_link(int station)
{
	if (station < NODES)
		return site.nodes[station].is_powered && entry_of(station)->ifindex;
	return station != FOREIGN || site.plan.has_foreign;
}

bool network_passes(int from, int to, unsigned int traffic)
{
	if (!is_on_link(from) || !is_on_link(to) || ((traffic & MESSAGES) && site.plan.drops_messages))
		return false;
	return !is_lost(&site.losses[from], site.losses[from].out_percent, to, traffic) &&
	       !is_lost(&site.losses[to], site.losses[to].in_percent, from, traffic);
}

/* ARP and neighbour discovery in common terms. Addresses are their last bytes. */
struct plain {
	bool ipv6, is_request, is_gratuitous;
	int sender, target;
};

static struct plain read_plain(const uint8_t *frame)
{
	const uint8_t *arp = frame + LB_ETH_LEN;

	if (is_ipv6(frame))
		return (struct plain){.ipv6 = true,
				      .is_request = frame[LB_ND_TYPE] == LB_ND_SOLICITATION,
				      .is_gratuitous = frame[LB_ND_FLAGS] == LB_ND_OVERRIDE,
				      .sender = frame[LB_ETH_LEN + LB_IP6_SADDR + 15],
				      .target = frame[LB_ND_TARGET + 15]};
	return (struct plain){.is_request = arp[LB_ARP_OPERATION_LOW] == 1,
			      .is_gratuitous = lb_load32(arp + LB_ARP_SENDER) == lb_load32(arp + LB_ARP_TARGET),
			      .sender = arp[LB_ARP_SENDER + 3],
			      .target = arp[LB_ARP_TARGET + 3]};
}

/* to NOBODY: a broadcast. */
static void write_plain(uint8_t *frame, int from, int to, struct plain plain)
{
	const struct lb_announced entry = network_entry(from, plain.target);
	const struct ip_address sender = network_address(plain.sender, plain.ipv6);
	const struct ip_address target = network_address(plain.is_request ? plain.target : plain.sender, plain.ipv6);
	const struct lb_nd_message message = {.from = address6_pack(&sender.in6),
					      .type = plain.is_request ? LB_ND_SOLICITATION : LB_ND_ADVERTISEMENT,
					      .flags = plain.is_request ? 0 : LB_ND_SOLICITED};

	memset(frame, 0, LB_ND_FRAME);
	if (plain.ipv6) {
		lb_nd_write(frame, NULL, &entry, address6_pack(&target.in6), &message, 0);
	} else {
		lb_write_arp_request(frame, &entry, ip_address_to4(sender).s_addr);
		frame[LB_ETH_LEN + LB_ARP_OPERATION_LOW] = plain.is_request ? 1 : 2;
	}
	memset(frame, 0xff, sizeof(entry.mac));
	if (to != NOBODY)
		lb_copy_mac(frame, network_entry(to, 0).mac);
}

static bool neighbour_receive(int station, uint8_t *frame)
{
	const struct plain plain = read_plain(frame);
	const int own = station == FOREIGN ? FIRST_ADDRESS : station;
	const int from = frame[LB_ETH_SOURCE + 5];

	if (lb_load16(frame + LB_ETH_TYPE) == LB_ETHERTYPE_MESSAGE_BE)
		return false;
	if (station == ROUTER && plain.sender >= FIRST_ADDRESS && !(plain.is_gratuitous && site.plan.ignores_gratuitous_arp))
		site.router_cache[plain.sender - FIRST_ADDRESS] = from;
	if (!plain.is_request || plain.is_gratuitous || plain.target != own)
		return false;
	write_plain(frame, station, from, (struct plain){.ipv6 = plain.ipv6, .sender = own, .target = plain.sender});
	return true;
}

/* Each answer goes back to the sender, and so on. */
static void exchange(int from, int to, const uint8_t *sent, uint32_t length, enum traffic traffic)
{
	const unsigned int family = network_is_partners(sent) ? OF_PARTNER : 0;
	uint8_t frame[LB_ND_FRAME] = {0};

	memcpy(frame, sent, length);
	for (int hops = 1; network_passes(from, to, traffic | family); hops++) {
		const int answering = to;

		if (!(to < NODES ? node_receive(to, frame) : neighbour_receive(to, frame)))
			return;
		if (to < NODES && traffic == ARP)
			site.nodes[to].arp_frames++;
		assert(frame[5] == from && frame[LB_ETH_SOURCE + 5] == to && hops <= HOPS_MAX);
		to = from;
		from = answering;
	}
}

static void answer_for_neighbour(int node, struct plain request)
{
	uint8_t frame[LB_ND_FRAME];

	if (!request.is_request || (request.target != ROUTER && request.target != SERVER))
		return;
	write_plain(frame, request.target, node,
		    (struct plain){.ipv6 = request.ipv6, .sender = request.target, .target = request.sender});
	node_receive(node, frame);
}

void network_send(int from, const uint8_t *frame, uint32_t length)
{
	const enum traffic traffic = lb_load16(frame + LB_ETH_TYPE) == LB_ETHERTYPE_MESSAGE_BE ? MESSAGES : ARP;
	const bool is_suppressed = site.plan.suppresses_arp && traffic == ARP && from < NODES;

	if (from < NODES && traffic == ARP)
		site.nodes[from].arp_frames++;
	if (!(frame[0] & 1)) {
		exchange(from, frame[5], frame, length, traffic);
		return;
	}
	if (is_suppressed)
		answer_for_neighbour(from, read_plain(frame));
	for (int to = is_suppressed ? NODES : 0; to < (traffic == ARP ? STATIONS : NODES); to++)
		if (to != from && is_on_link(to))
			exchange(from, to, frame, length, traffic);
}

int network_resolve(void)
{
	uint8_t frame[LB_ND_FRAME];

	write_plain(frame, ROUTER, NOBODY,
		    (struct plain){.ipv6 = site.plan.ipv6, .is_request = true, .sender = ROUTER, .target = FIRST_ADDRESS});
	network_send(ROUTER, frame, sizeof(frame));
	return site.router_cache[0];
}

void network_answer_for(int station)
{
	for (int to = 0; to < site.plan.node_count; to++) {
		uint8_t frame[LB_ND_FRAME];

		write_plain(frame, station, to, (struct plain){.ipv6 = site.plan.ipv6, .sender = FIRST_ADDRESS, .target = to});
		node_receive(to, frame);
	}
}

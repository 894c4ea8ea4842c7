// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_cases.h"

#include <arpa/inet.h>
#include <linux/bpf.h>
#include <string.h>

#include "bpf/handover.h"
#include "lbtables/lb_reason.h"
#include "lbtables/packet/lb_verdict.h"
#include "perf/packet_ipv6.h"
#include "perf/packet_options.h"
#include "perf/packet_world.h"

enum {
	TTL = 63,
	FRAME_LENGTH = 60, /* the shortest on Ethernet, without its checksum */
};

#define ENTRY(name_, text_, frame_, flows_, goal, goal_case_)                                      \
	{                                                                                          \
		.name = name_, .text = text_, .program = PACKET_UPLINK, .frame = frame_,           \
		.flows = flows_, .effect = PACKET_ENTERED, .verdict = XDP_TX,                      \
		.reason = LB_REASON_ENTRY_REMOTE, .goal_ns = goal, .goal_case = goal_case_         \
	}
#define HOST(name_, text_, frame_, flows_, goal)                                                   \
	{                                                                                          \
		.name = name_, .text = text_, .program = PACKET_UPLINK, .frame = frame_,           \
		.flows = flows_, .effect = PACKET_DELIVERED, .verdict = XDP_PASS,                  \
		.reason = LB_REASON_TUNNEL_DELIVER, .goal_ns = goal, .goal_case = -1               \
	}
#define ENTRY6(name_, text_, frame_, flows_)                                                       \
	{                                                                                          \
		.name = name_, .text = text_, .program = PACKET_UPLINK6, .frame = frame_,          \
		.flows = flows_, .effect = PACKET_ENTERED, .verdict = XDP_TX,                      \
		.reason = LB_REASON_ENTRY_REMOTE, .goal_ratio = 1.3, .goal_case = -1               \
	}
#define LISTENER(name_, text_, program_, frame_, flows_, ratio)                                    \
	{                                                                                          \
		.name = name_, .text = text_, .program = program_, .frame = frame_,                \
		.flows = flows_, .effect = PACKET_DELIVERED, .verdict = XDP_PASS, .listens = true, \
		.reason = LB_REASON_TUNNEL_DELIVER, .goal_ratio = ratio, .goal_case = -1           \
	}
#define HOST6(name, text, frame, flows) LISTENER(name, text, PACKET_UPLINK6, frame, flows, 1.5)
#define SEARCH(name_, text_, frame_, flows_, reason_)                                              \
	{                                                                                          \
		.name = name_, .text = text_, .program = PACKET_UPLINK, .frame = frame_,           \
		.flows = flows_, .effect = PACKET_SENT_ON, .verdict = XDP_TX, .reason = reason_,   \
		.goal_case = -1                                                                    \
	}
#define OTHERS(name_, text_, frame_, reason_)                                                      \
	{                                                                                          \
		.name = name_, .text = text_, .program = PACKET_UPLINK, .frame = frame_,           \
		.flows = PACKET_HOT, .effect = PACKET_SAME, .verdict = XDP_PASS,                   \
		.reason = reason_, .goal_ns = 10, .goal_case = -1                                  \
	}
#define FLOOR(name_, text_, program_, effect_)                                                     \
	{                                                                                          \
		.name = name_, .text = text_, .program = program_, .frame = PACKET_ENTRY_ACK,      \
		.effect = effect_, .verdict = XDP_TX, .reason = -1, .goal_case = -1                \
	}

#define PEER(name_, text_, frame_, flows_, beside_)                                                \
	{                                                                                          \
		.name = name_, .text = text_, .program = PACKET_PEER, .frame = frame_,             \
		.flows = flows_, .effect = PACKET_TAKEN, .verdict = XDP_TX, .reason = -1,          \
		.goal_case = -1, .beside = beside_                                                 \
	}

enum { CASE_ENTRY_HOT = 2, CASE_ENTRY_MANY = 4, CASE_ENTRY_NEW = 6 };

const struct packet_case packet_cases[] = {
    FLOOR("floor_swap", "MAC swap, XDP_TX", PACKET_SWAP, PACKET_SWAPPED),
    FLOOR("floor_encap", "bare encapsulation", PACKET_ENCAPSULATE, PACKET_WRAPPED),
    [CASE_ENTRY_HOT] = ENTRY("entry_hot", "entry, 1 flow", PACKET_ENTRY_ACK, PACKET_HOT, 40, -1),
    ENTRY6("entry_hot_ipv6", "entry, 1 flow, IPv6", PACKET_ENTRY_ACK, PACKET_HOT),
    [CASE_ENTRY_MANY] =
	ENTRY("entry_many", "entry, many flows", PACKET_ENTRY_ACK, PACKET_MANY, 45, -1),
    ENTRY6("entry_many_ipv6", "entry, many flows, IPv6", PACKET_ENTRY_ACK, PACKET_MANY),
    [CASE_ENTRY_NEW] = ENTRY("entry_new", "entry, new flows (SYN)", PACKET_ENTRY_SYN, PACKET_NEW, 0,
			     CASE_ENTRY_MANY),
    ENTRY6("entry_new_ipv6", "entry, new flows, IPv6", PACKET_ENTRY_SYN, PACKET_NEW),
    ENTRY("entry_rule", "entry, many, one prefix", PACKET_RULE_ACK, PACKET_MANY, 0, -1),
    ENTRY("entry_rules", "entry, many, 1000 prefixes", PACKET_RULES_ACK, PACKET_MANY, 0, -1),
    PACKET_ENTRY_OPTION_CASES,
    {.name = "here_hot",
     .text = "task here, 1 flow",
     .program = PACKET_UPLINK,
     .frame = PACKET_HERE_ACK,
     .flows = PACKET_HOT,
     .effect = PACKET_DELIVERED_HERE,
     .verdict = XDP_PASS,
     .reason = LB_REASON_ENTRY_LOCAL,
     .goal_case = -1},
    HOST("host_hot", "host side, 1 flow", PACKET_TUNNEL_ACK, PACKET_HOT, 70),
    HOST6("host_hot_ipv6", "host side, 1 flow, IPv6", PACKET_TUNNEL_ACK, PACKET_HOT),
    HOST("host_many", "host side, many flows", PACKET_TUNNEL_ACK, PACKET_MANY, 150),
    HOST6("host_many_ipv6", "host side, many flows, IPv6", PACKET_TUNNEL_ACK, PACKET_MANY),
    HOST("host_drawn", "host side, many, by lot", PACKET_TUNNEL_ACK, PACKET_DRAWN, 0),
    HOST("host_new", "host side, new flows (SYN)", PACKET_TUNNEL_SYN, PACKET_NEW, 0),
    {.name = "host_new_uncounted",
     .text = "host side, new, no outcomes",
     .program = PACKET_UNCOUNTED,
     .frame = PACKET_TUNNEL_SYN,
     .flows = PACKET_NEW,
     .effect = PACKET_DELIVERED,
     .verdict = XDP_PASS,
     .reason = LB_REASON_TUNNEL_DELIVER,
     .goal_case = -1},
    LISTENER("host_new_listener", "host side, new, listener", PACKET_UPLINK, PACKET_TUNNEL_SYN, PACKET_NEW, 0),
    HOST6("host_new_ipv6", "host side, new, IPv6", PACKET_TUNNEL_SYN, PACKET_NEW),
    PACKET_HOST_OPTION_CASES,
    {.name = "host_cookie",
     .text = "host side, SYN cookie",
     .program = PACKET_UPLINK,
     .frame = PACKET_TUNNEL_FLOOD,
     .flows = PACKET_NEW,
     .effect = PACKET_ANSWERED,
     .verdict = XDP_TX,
     .reason = LB_REASON_SYN_COOKIE_SENT,
     .goal_case = -1},
    SEARCH("redirect", "redirected, 1 flow", PACKET_TUNNEL_MOVED, PACKET_HOT,
	   LB_REASON_SEARCH_REDIRECT),
    SEARCH("search", "search, one node, 3 tasks", PACKET_TUNNEL_WALK, PACKET_NEW,
	   LB_REASON_SEARCH_WALK),
    OTHERS("other_port", "not ours: port 22", PACKET_OTHER_PORT, -1),
    OTHERS("other_address", "not ours: address", PACKET_OTHER_ADDRESS, -1),
    OTHERS("ipv6", "not ours: IPv6", PACKET_IPV6, LB_REASON_IPV6),
    PEER("peer_hot", "peer, 1 flow", PACKET_ENTRY_ACK, PACKET_HOT, CASE_ENTRY_HOT),
    PEER("peer_many", "peer, many flows", PACKET_ENTRY_ACK, PACKET_MANY, CASE_ENTRY_MANY),
    PEER("peer_new", "peer, new flows (SYN)", PACKET_ENTRY_SYN, PACKET_NEW, CASE_ENTRY_NEW),
};
const uint32_t packet_case_count = sizeof(packet_cases) / sizeof(*packet_cases) - PACKET_PEER_CASES;

static uint64_t sum_bytes(const uint8_t *p, uint32_t length)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i + 1 < length; i += 2)
		sum += lb_load16(p + i);
	return sum;
}
/* Of a TCP segment with its pseudo header; p is the IPv4 header. */
static uint16_t sum_tcp(const uint8_t *p)
{
	uint32_t length = lb_swap16(lb_load16(p + 2)) - (uint32_t)LB_IP_MIN;

	return lb_fold(sum_bytes(p + 12, 8) + htons(LB_PROTO_TCP) + htons((uint16_t)length) +
		       sum_bytes(p + LB_IP_MIN, length));
}

static void make_ip(uint8_t *ip, uint32_t length, uint8_t proto, uint32_t saddr, uint32_t daddr)
{
	memset(ip, 0, LB_IP_MIN);
	ip[0] = 0x45;
	lb_store16(ip + 2, htons((uint16_t)length));
	ip[6] = 0x40;
	ip[8] = TTL;
	ip[9] = proto;
	lb_store32(ip + 12, htonl(saddr));
	lb_store32(ip + 16, htonl(daddr));
	lb_store16(ip + 10, (uint16_t)~lb_fold(sum_bytes(ip, LB_IP_MIN)));
}

/* Checksums are those of a client 0.0.0.0:0: the driver puts in addresses and leaves the sums,
 * which the programs only ever update. */
static void make_segment(uint8_t *eth, uint32_t daddr, uint16_t port, uint8_t flags)
{
	uint8_t *ip = eth + LB_ETH_LEN, *tcp = ip + LB_IP_MIN;

	memset(eth, 0, FRAME_LENGTH);
	memcpy(eth, own_mac, 6);
	memcpy(eth + 6, router_mac, 6);
	lb_store16(eth + 12, LB_ETHERTYPE_IPV4_BE);
	make_ip(ip, FRAME_LENGTH - LB_ETH_LEN, LB_PROTO_TCP, 0, daddr);
	lb_store16(tcp + 2, htons(port));
	lb_store32(tcp + 4, htonl(0x01020304));
	tcp[12] = 5 << 4;
	tcp[13] = flags;
	lb_store16(tcp + 14, htons(512));
	lb_store16(tcp + 16, (uint16_t)~sum_tcp(ip));
}

/* Around the frame that is behind it already. */
static uint32_t make_outer(uint8_t *out, uint16_t port, uint32_t length)
{
	uint8_t *udp = out + LB_ETH_LEN + LB_IP_MIN, *inner = out + LB_OUTER_LEN;

	memcpy(out, own_mac, 6);
	memcpy(out + 6, router_mac, 6);
	lb_store16(out + 12, LB_ETHERTYPE_IPV4_BE);
	make_ip(out + LB_ETH_LEN, LB_OUTER_LEN - LB_ETH_LEN + length, LB_PROTO_UDP, NODES, OWN);
	lb_store16(udp, htons(50000));
	lb_store16(udp + 2, htons(VXLAN_PORT));
	lb_store16(udp + 4, htons((uint16_t)(16 + length)));
	lb_store16(udp + 6, 0);
	lb_store32(udp + 8, LB_VXLAN_FLAGS_BE);
	lb_store32(udp + 12, htonl((uint32_t)VNI << 8));
	memcpy(inner, task_mac, 6);
	if (port == MOVED_PORT)
		inner[5] = (uint8_t)(task_mac[5] + 2);
	lb_write_mesh_mac(inner + 6, LB_MAC_ENTRY, htonl(NODES));
	return LB_OUTER_LEN + length;
}

static uint32_t make_tunnel(uint8_t *out, uint16_t port, uint8_t flags)
{
	make_segment(out + LB_OUTER_LEN, NODES, port, flags);
	return make_outer(out, port, FRAME_LENGTH);
}

static uint32_t make_ipv6(enum packet_frame frame, uint8_t *out)
{
	const uint8_t flags = frame == PACKET_ENTRY_SYN || frame == PACKET_TUNNEL_SYN ? LB_TCP_SYN : LB_TCP_ACK;

	if (frame == PACKET_ENTRY_ACK || frame == PACKET_ENTRY_SYN)
		return packet_ipv6_segment(out, true, ENTRY_PORT, flags);
	return make_outer(out, HOST_PORT, packet_ipv6_segment(out + LB_OUTER_LEN, false, HOST_PORT, flags));
}

/* The driver does not restore the options: the answer leaves the same kinds there. */
static uint32_t make_flood(uint8_t *out)
{
	static const uint8_t options[20] = {2, 4, 5, 180, 4, 2, 8, 10, [16] = 1, 3, 3, 7};
	enum { IP_LENGTH = LB_IP_MIN + LB_TCP_MIN + sizeof(options) };
	uint8_t *ip = out + LB_OUTER_LEN + LB_ETH_LEN, *tcp = ip + LB_IP_MIN;

	make_tunnel(out, HOST_PORT, LB_TCP_SYN);
	make_ip(out + LB_AT_IP, LB_OUTER_LEN + IP_LENGTH, LB_PROTO_UDP, NODES, OWN);
	lb_store16(out + LB_AT_L4 + LB_UDP_LENGTH, htons(LB_OUTER_LEN - LB_IP_MIN + IP_LENGTH));
	make_ip(ip, IP_LENGTH, LB_PROTO_TCP, 0, NODES);
	tcp[LB_TCP_OFFSET] = (IP_LENGTH - LB_IP_MIN) / 4 << 4;
	memcpy(tcp + LB_TCP_MIN, options, sizeof(options));
	return LB_OUTER_LEN + LB_ETH_LEN + IP_LENGTH;
}

static uint32_t make_search(uint8_t *out, enum lb_step step, uint32_t origin)
{
	const uint32_t length = make_tunnel(out, MOVED_PORT, LB_TCP_ACK);

	lb_write_search(out, &(struct lb_search){htonl(origin), 1, (uint8_t)step, 0}, htonl(NODES));
	return length;
}

uint32_t packet_frame_make(const struct packet_case *c, uint8_t *out)
{
	if (packet_is_ipv6(c))
		return make_ipv6(c->frame, out);
	switch (c->frame) {
	case PACKET_ENTRY_ACK:
		make_segment(out, OWN, c->port ? c->port : ENTRY_PORT, LB_TCP_ACK);
		break;
	case PACKET_ENTRY_SYN:
		make_segment(out, OWN, c->port ? c->port : ENTRY_PORT, LB_TCP_SYN);
		break;
	case PACKET_RULE_ACK:
		make_segment(out, OWN, RULE_PORT, LB_TCP_ACK);
		break;
	case PACKET_RULES_ACK:
		make_segment(out, OWN, RULES_PORT, LB_TCP_ACK);
		break;
	case PACKET_HERE_ACK:
		make_segment(out, OWN, HERE_PORT, LB_TCP_ACK);
		break;
	case PACKET_TUNNEL_ACK:
		return make_tunnel(out, c->port ? c->port : HOST_PORT, LB_TCP_ACK);
	case PACKET_TUNNEL_SYN:
		return make_tunnel(out, c->port ? c->port : HOST_PORT, LB_TCP_SYN);
	case PACKET_TUNNEL_FLOOD:
		return make_flood(out);
	case PACKET_TUNNEL_MOVED:
		return make_tunnel(out, MOVED_PORT, LB_TCP_ACK);
	case PACKET_TUNNEL_FOUND:
		return make_search(out, LB_STEP_FOUND, NODES);
	case PACKET_TUNNEL_WALK:
		return make_search(out, LB_STEP_WALK_UP, NODES + NODE_COUNT - 1);
	case PACKET_OTHER_PORT:
		make_segment(out, OWN, SSH_PORT, LB_TCP_ACK);
		break;
	case PACKET_OTHER_ADDRESS:
		make_segment(out, OTHER, ENTRY_PORT, LB_TCP_ACK);
		break;
	case PACKET_IPV6:
	case PACKET_FRAMES:
		make_segment(out, OWN, ENTRY_PORT, LB_TCP_ACK);
		lb_store16(out + 12, LB_ETHERTYPE_IPV6_BE);
		out[LB_ETH_LEN] = 0x60;
		break;
	}
	return FRAME_LENGTH;
}

static uint32_t frame_block(enum packet_frame kind)
{
	return kind >= PACKET_TUNNEL_ACK && kind <= PACKET_TUNNEL_WALK ? (uint32_t)LB_OUTER_LEN : 0;
}

void packet_plan_set(struct floors_plan *plan, const struct packet_case *c, uint32_t mask, bool draw,
		     uint32_t next)
{
	uint8_t frame[PACKET_FRAME_MAX];

	plan->length = packet_frame_make(c, frame);
	plan->at = frame_block(c->frame);
	plan->mask = mask;
	plan->draw = draw;
	plan->next = next;
	memcpy(plan->block, frame + plan->at, packet_is_ipv6(c) ? FLOORS_BLOCK6 : FLOORS_BLOCK);
	memcpy(plan->tunnel, frame, FLOORS_OUTER);
}

/* The outer header, field by field (RFC 7348 section 5), around an inner frame of this length. */
static const char *check_outer(const uint8_t *p, uint32_t inner_length)
{
	const uint8_t *ip = p + LB_ETH_LEN, *udp = ip + LB_IP_MIN;
	uint32_t node = ntohl(lb_load32(ip + 16));

	if (memcmp(p, router_mac, 6) || memcmp(p + 6, own_mac, 6) ||
	    lb_load16(p + 12) != LB_ETHERTYPE_IPV4_BE)
		return "outer Ethernet header";
	if (ip[0] != 0x45 || ip[9] != LB_PROTO_UDP || lb_load32(ip + 12) != htonl(OWN) ||
	    node < NODES || node >= NODES + NODE_COUNT)
		return "outer IP header";
	if (lb_load16(ip + 2) != htons((uint16_t)(inner_length + LB_OUTER_LEN - LB_ETH_LEN)) ||
	    lb_load16(udp + 4) != htons((uint16_t)(inner_length + 16)))
		return "outer length";
	if (lb_fold(sum_bytes(ip, LB_IP_MIN)) != 0xffff)
		return "outer IP checksum";
	if (lb_load16(udp + 2) != htons(VXLAN_PORT))
		return "UDP port";
	if (lb_load32(udp + 8) != LB_VXLAN_FLAGS_BE ||
	    lb_load32(udp + 12) != htonl((uint32_t)VNI << 8))
		return "VXLAN header";
	return NULL;
}

static const char *check_entered(const uint8_t *p, const uint8_t *in, uint32_t length)
{
	const char *wrong = check_outer(p, length);
	const uint8_t *inner = p + LB_OUTER_LEN;
	uint32_t number = (uint32_t)inner[4] << 8 | inner[5];
	uint8_t mac[6];

	if (wrong)
		return wrong;
	backend_mac(mac, number);
	if (memcmp(inner, mac, 6) || number >= BACKEND_COUNT ||
	    ntohl(lb_load32(p + LB_ETH_LEN + 16)) != NODES + number % NODE_COUNT)
		return "backend";
	if (!lb_is_mesh_mac(inner + 6, LB_MAC_ENTRY) || lb_load32(inner + 8) != htonl(OWN) ||
	    lb_load16(inner + 12) != lb_load16(in + 12))
		return "inner Ethernet header";
	if (ntohs(lb_load16(p + LB_ETH_LEN + LB_IP_MIN)) < LB_ENTROPY_FIRST)
		return "entropy port";
	return memcmp(inner + LB_ETH_LEN, in + LB_ETH_LEN, length - LB_ETH_LEN) ? "inner packet"
										: NULL;
}

/* To the first of the other nodes: it has the connection, follows this one in a walk, and is the second candidate. */
static const char *check_sent_on(const uint8_t *p, const uint8_t *in, uint32_t length)
{
	const uint32_t inner_ip = LB_OUTER_LEN + LB_ETH_LEN;

	if (lb_load32(p + LB_AT_IP + LB_IP_DADDR) != htonl(NODES) ||
	    lb_fold(sum_bytes(p + LB_AT_IP, LB_IP_MIN)) != 0xffff)
		return "outer IP header";
	return memcmp(p + inner_ip, in + inner_ip, length - inner_ip) ? "inner packet" : NULL;
}

static const char *check_answered(const uint8_t *p, const uint8_t *in, uint32_t length)
{
	const uint8_t *ip = p + LB_OUTER_LEN + LB_ETH_LEN;
	const char *wrong = check_outer(p, length - LB_OUTER_LEN);

	if (wrong)
		return wrong;
	if (lb_load32(ip + LB_IP_DADDR) != lb_load32(in + LB_AT_IP + LB_IP_SADDR) ||
	    ip[LB_IP_MIN + LB_TCP_FLAGS] != (LB_TCP_SYN | LB_TCP_ACK))
		return "no SYN-ACK for the client";
	return lb_fold(sum_bytes(ip, LB_IP_MIN)) != 0xffff || sum_tcp(ip) != 0xffff ? "checksum" : NULL;
}

/* in: the frame that came in, or out of the tunnel. */
static const char *check_delivered(const uint8_t *p, const uint8_t *in, uint32_t task)
{
	const uint8_t *ip = p + LB_ETH_LEN, *tcp = ip + LB_IP_MIN;
	const uint8_t *in_ip = in + LB_ETH_LEN;

	if (lb_load32(p + FL_MARK_TASK) != task + 1 || lb_load16(p + 12) != LB_ETHERTYPE_IPV4_BE)
		return "mark for tc";
	if (lb_load32(ip + 12) != lb_load32(in_ip + 12) ||
	    lb_load32(ip + 16) != htonl(TASK + task) || ip[8] != TTL - 1 ||
	    lb_load16(tcp) != lb_load16(in_ip + LB_IP_MIN) ||
	    lb_load16(tcp + 2) != htons(TARGET_PORT))
		return "addresses and ports";
	/* What was wrong before by the flow's address and port is wrong by as much now. */
	if (lb_fold(sum_bytes(ip, LB_IP_MIN)) != lb_fold(sum_bytes(in_ip, LB_IP_MIN)) ||
	    sum_tcp(ip) != sum_tcp(in_ip))
		return "checksum";
	return NULL;
}

const char *packet_check(const struct packet_case *c, uint32_t flow, const struct packet_run *run)
{
	static const int grown[] = {[PACKET_WRAPPED] = LB_OUTER_LEN,
				    [PACKET_ENTERED] = LB_OUTER_LEN,
				    [PACKET_DELIVERED] = 0,
				    [PACKET_DELIVERED_HERE] = 0,
				    [PACKET_SENT_ON] = 0,
				    [PACKET_ANSWERED] = 0};
	uint32_t length, mixed = floors_mix(flow);
	uint8_t in[PACKET_FRAME_MAX], *block;
	const uint8_t *p = run->frame;

	length = packet_frame_make(c, in);
	block = in + frame_block(c->frame);
	if (packet_is_ipv6(c)) {
		packet_ipv6_set_flow(block, mixed);
	} else {
		lb_store32(block + LB_ETH_LEN + 12, floors_client_be(mixed));
		lb_store16(block + LB_ETH_LEN + LB_IP_MIN, floors_port_be(mixed));
	}
	if (run->verdict != c->verdict)
		return c->effect == PACKET_TAKEN ? "it does not take TCP for 192.0.2.1:8000"
						 : "verdict";
	if (c->effect != PACKET_TAKEN && (int)run->length != (int)length + grown[c->effect])
		return "length";
	switch (c->effect) {
	case PACKET_SAME:
		return memcmp(p, in, length) ? "bytes" : NULL;
	case PACKET_SWAPPED:
		return memcmp(p, in + 6, 6) || memcmp(p + 6, in, 6) ||
			       memcmp(p + 12, in + 12, length - 12)
			   ? "bytes"
			   : NULL;
	case PACKET_WRAPPED:
		return check_outer(p, length);
	case PACKET_ENTERED:
		return check_entered(p, in, length);
	case PACKET_DELIVERED:
		return packet_is_ipv6(c) ? packet_ipv6_check_delivered(p + LB_OUTER_LEN, block)
					 : check_delivered(p + LB_OUTER_LEN, block, 0);
	case PACKET_DELIVERED_HERE:
		return check_delivered(p, in, 1);
	case PACKET_SENT_ON:
		return check_sent_on(p, in, length);
	case PACKET_ANSWERED:
		return check_answered(p, block, length);
	case PACKET_TAKEN:
		return run->length > length ? NULL : "length";
	}
	return "effect";
}

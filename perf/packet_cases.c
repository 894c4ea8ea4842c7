// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_cases.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <stdlib.h>
#include <string.h>

#include "bpf/handover.h"
#include "lbtables/access.h"
#include "lbtables/lb_flow_entry.h"
#include "lbtables/lb_reason.h"
#include "lbtables/lb_verdict.h"

enum {
	OWN = 0xc0000201,     /* 192.0.2.1 */
	OTHER = 0xc0000263,   /* 192.0.2.99 */
	NODES = 0xc6336401,   /* 198.51.100.1 and on */
	TASK = 0xac1e0002,    /* 172.30.0.2 */
	CLIENTS = 0x0a000000, /* 10.0.0.0/8 */
	NODE_COUNT = 10,
	BACKEND_COUNT = 100,
	ENTRY_PORT = 8000,
	HOST_PORT = 8001,
	RULE_PORT = 8002,
	RULES_PORT = 8003,
	HERE_PORT = 8004,
	MOVED_PORT = 8005,
	RATE_PORT = 8006,
	OVER_PORT = 8007,
	SH_PORT = 8010,
	LC_PORT = 8011,
	AFFINITY_PORT = 8012,
	OFFER_PORT = 8013,
	SSH_PORT = 22,
	TARGET_PORT = PACKET_FLOOD_PORT,
	VXLAN_PORT = 4789,
	VNI = 4096,
	TASK_IFINDEX = 1,
	TASK_COUNT = 3, /* of HOST_PORT, HERE_PORT and MOVED_PORT */
	TTL = 63,
	FRAME_LENGTH = 60, /* the shortest on Ethernet, without its checksum */
};

static const uint8_t own_mac[6] = {0x02, 0, 0, 0, 0, 1}, router_mac[6] = {0x02, 0, 0, 0, 0, 2},
		     task_mac[6] = {0x02, 0x42, 0xac, 0x1e, 0, 2},
		     gateway_mac[6] = {0x02, 0x42, 0xac, 0x1e, 0, 1};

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

enum { CASE_ENTRY_HOT = 2, CASE_ENTRY_MANY, CASE_ENTRY_NEW };

const struct packet_case packet_cases[] = {
    FLOOR("floor_swap", "MAC swap, XDP_TX", PACKET_SWAP, PACKET_SWAPPED),
    FLOOR("floor_encap", "bare encapsulation", PACKET_ENCAPSULATE, PACKET_WRAPPED),
    [CASE_ENTRY_HOT] = ENTRY("entry_hot", "entry, 1 flow", PACKET_ENTRY_ACK, PACKET_HOT, 40, -1),
    [CASE_ENTRY_MANY] =
	ENTRY("entry_many", "entry, many flows", PACKET_ENTRY_ACK, PACKET_MANY, 45, -1),
    [CASE_ENTRY_NEW] = ENTRY("entry_new", "entry, new flows (SYN)", PACKET_ENTRY_SYN, PACKET_NEW, 0,
			     CASE_ENTRY_MANY),
    ENTRY("entry_rule", "entry, many, one prefix", PACKET_RULE_ACK, PACKET_MANY, 0, -1),
    ENTRY("entry_rules", "entry, many, 1000 prefixes", PACKET_RULES_ACK, PACKET_MANY, 0, -1),
    ENTRY("entry_rate", "entry, SYN within a rate", PACKET_RATE_SYN, PACKET_NEW, 0, -1),
    {.name = "entry_over",
     .text = "entry, SYN over a rate",
     .program = PACKET_UPLINK,
     .frame = PACKET_OVER_SYN,
     .flows = PACKET_HOT,
     .effect = PACKET_SAME,
     .verdict = XDP_DROP,
     .reason = LB_REASON_DROP_RATE,
     .goal_case = -1},
    ENTRY("entry_sh", "entry, many, sh", PACKET_SH_ACK, PACKET_MANY, 0, -1),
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
    HOST("host_many", "host side, many flows", PACKET_TUNNEL_ACK, PACKET_MANY, 150),
    HOST("host_drawn", "host side, many, by lot", PACKET_TUNNEL_ACK, PACKET_DRAWN, 0),
    HOST("host_new", "host side, new flows (SYN)", PACKET_TUNNEL_SYN, PACKET_NEW, 0),
    HOST("host_new_lc", "host side, new, lc", PACKET_LC_SYN, PACKET_NEW, 0),
    HOST("host_new_affinity", "host side, new, affinity", PACKET_AFFINITY_SYN, PACKET_NEW, 0),
    SEARCH("offer", "lc, to the second node", PACKET_OFFER_SYN, PACKET_NEW,
	   LB_REASON_SEARCH_SCHEDULER),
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

static void backend_mac(uint8_t mac[6], uint32_t number)
{
	const uint8_t m[6] = {0x02, 0x42, 10, 0, (uint8_t)(number >> 8), (uint8_t)number};

	memcpy(mac, m, 6);
}

static int fill_node(struct tables *t)
{
	struct lb_config config = {
	    .addrs_be = {htonl(OWN)},
	    .vtep_be = htonl(OWN),
	    .vni_be = htonl((uint32_t)VNI << 8),
	    .vxlan_port_be = htons(VXLAN_PORT),
	    .inner_mtu = 1450,
	    .uplink_mtu = 1500,
	    .key = {0x243f6a8885a308d3, 0x13198a2e03707344},
	    .ticks_closed = 60,
	    .ticks_new = 60,
	    .ticks_udp = 180,
	    .uplink_ifindex = 1,
	};
	struct lb_via vias[NODE_COUNT + 1] = {{htonl(OWN), htonl(OWN)}};
	struct tables_node nodes[NODE_COUNT] = {0};
	int err = tables_set_config(t, &config);

	for (uint32_t n = 0; n < NODE_COUNT; n++) {
		vias[n + 1] = (struct lb_via){htonl(NODES + n), htonl(NODES + n)};
		nodes[n].vtep_be = htonl(NODES + n);
		if (!err)
			err = tables_set_next_hop(t, htonl(NODES + n), router_mac, own_mac);
	}
	if (!err)
		err = tables_set_vias(t, vias, NODE_COUNT + 1);
	return err ? err : tables_set_nodes(t, nodes, NODE_COUNT);
}

/* The clients' network is let in, and count - 1 others that are none of theirs. */
static int take_access(struct tables *t, uint32_t count, uint16_t *name)
{
	const struct access_port port = {.protocol = LB_PROTO_TCP, .number = ENTRY_PORT};
	struct access_range *allowed = calloc(count, sizeof(*allowed));
	struct lb_access *rows = NULL;
	uint32_t row_count;
	int err;

	if (!allowed)
		return -ENOMEM;
	allowed[0] = (struct access_range){CLIENTS, CLIENTS | 0xffffff};
	for (uint32_t i = 1; i < count; i++)
		allowed[i].first = allowed[i].last = i * 0x00400000 | 1 << 24;
	err = access_compile(NULL, allowed, count, &port, &rows, &row_count);
	if (!err)
		err = tables_take_access(t, rows, row_count, name);
	free(allowed);
	free(rows);
	return err;
}

static int fill_entry(struct tables *t)
{
	struct tables_backend backends[BACKEND_COUNT] = {0};
	struct tables_port ports[] = {
	    {.index = ENTRY_PORT, .target_port_be = htons(TARGET_PORT)},
	    {.index = RULE_PORT, .target_port_be = htons(TARGET_PORT)},
	    {.index = RULES_PORT, .target_port_be = htons(TARGET_PORT)},
	};
	struct tables_service service = {.name = 1,
					 .ports = ports,
					 .port_count = 3,
					 .backends = backends,
					 .backend_count = BACKEND_COUNT};

	int err = take_access(t, 1, &ports[1].access);

	if (!err)
		err = take_access(t, 1000, &ports[2].access);
	if (err)
		return err;
	for (uint32_t b = 0; b < BACKEND_COUNT; b++) {
		backend_mac(backends[b].mac, b);
		backends[b].weight = 100;
		backends[b].vtep_be = htonl(NODES + b % NODE_COUNT);
	}
	err = tables_set_service(t, &service, NULL);
	service.port_count = 1;
	for (uint32_t port = RATE_PORT; port <= OVER_PORT && !err; port++) {
		service.name = ports[0].index = port;
		service.balancing = (struct balancing){.rate = port == RATE_PORT ? 1000000 : 1, .rate_prefix = 32};
		err = tables_set_service(t, &service, NULL);
	}
	ports[0].index = SH_PORT;
	service.name = SH_PORT;
	service.balancing = (struct balancing){.scheduler = BALANCING_SH};
	return err ? err : tables_set_service(t, &service, NULL);
}

/* Services with options, whose local task is HOST_PORT's. */
static int fill_scheduled(struct tables *t, uint32_t task)
{
	static const struct {
		uint16_t port;
		uint32_t backend_count;
		struct balancing balancing;
	} services[] = {
	    {LC_PORT, 1, {.scheduler = BALANCING_LC}},
	    {AFFINITY_PORT, 1, {.affinity_s = 600, .affinity_prefix = 32}},
	    {OFFER_PORT, BACKEND_COUNT, {.scheduler = BALANCING_LC}},
	};
	struct tables_backend backends[BACKEND_COUNT] = {{.weight = 100, .task = task}};
	int err = 0;

	memcpy(backends[0].mac, task_mac, 6);
	for (uint32_t b = 1; b < BACKEND_COUNT; b++) {
		backends[b] = (struct tables_backend){.weight = 100, .vtep_be = htonl(NODES)};
		backend_mac(backends[b].mac, b);
	}
	for (size_t i = 0; i < sizeof(services) / sizeof(*services) && !err; i++) {
		const struct tables_port port = {.index = services[i].port, .target_port_be = htons(TARGET_PORT)};
		const struct tables_service service = {.name = services[i].port,
						       .ports = &port,
						       .port_count = 1,
						       .backends = backends,
						       .backend_count = services[i].backend_count,
						       .balancing = services[i].balancing};

		err = tables_set_service(t, &service, NULL);
	}
	return err;
}

static int fill_host(struct tables *t)
{
	static const uint16_t ports[TASK_COUNT] = {HOST_PORT, HERE_PORT, MOVED_PORT};
	struct lb_task tasks[TASK_COUNT];
	uint32_t numbers[TASK_COUNT];
	int err;

	for (uint32_t i = 0; i < TASK_COUNT; i++) {
		tasks[i] = (struct lb_task){
		    .addr_be = htonl(TASK + i), .ifindex = TASK_IFINDEX, .mtu = 1450, .netns = 1};
		memcpy(tasks[i].mac, task_mac, 6);
		memcpy(tasks[i].gateway_mac, gateway_mac, 6);
		tasks[i].mac[5] = (uint8_t)(task_mac[5] + i);
	}
	err = tables_set_tasks(t, tasks, TASK_COUNT, numbers);
	for (uint32_t i = 0; i < TASK_COUNT && !err; i++) {
		struct tables_backend backend = {.weight = 100, .task = numbers[i]};
		struct tables_port port = {.index = ports[i], .target_port_be = htons(TARGET_PORT)};
		const struct tables_service service = {.name = 2 + i,
						       .ports = &port,
						       .port_count = 1,
						       .backends = &backend,
						       .backend_count = 1};

		memcpy(backend.mac, tasks[i].mac, 6);
		err = tables_set_service(t, &service, NULL);
	}
	return err ? err : fill_scheduled(t, numbers[0]);
}

int packet_world_fill(struct packet_bed *bed)
{
	union lb_backend outer;
	int err = fill_node(bed->tables);

	if (!err)
		err = fill_entry(bed->tables);
	if (!err)
		err = fill_host(bed->tables);
	if (err)
		return err;
	lb_make_outer(&outer, bed->l.config, htonl(NODES));
	memcpy(outer.t.dst, router_mac, 6);
	memcpy(outer.t.src, own_mac, 6);
	memcpy(bed->plan->outer, &outer, sizeof(bed->plan->outer));
	return 0;
}

/* Ids are given in the order of fill_node and fill_host. */
static int establish(struct packet_bed *bed, uint32_t flow, uint32_t task, uint32_t via, uint16_t port)
{
	const uint32_t mixed = floors_mix(flow);
	const struct lb_flow entry = {
	    lb_flow_key(floors_client_be(mixed), floors_port_be(mixed), task, false),
	    lb_flow_value(via, htons(port), 0, LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED)};

	return packet_bed_put_flow(bed, &entry, htons(TARGET_PORT));
}

int packet_world_establish(struct packet_bed *bed, uint32_t flows)
{
	int err = establish(bed, 0, 2, 1, HERE_PORT);

	for (uint32_t flow = 0; flow < flows && !err; flow++)
		err = establish(bed, flow, 1, 2, HOST_PORT);
	return err;
}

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

static uint32_t make_tunnel(uint8_t *out, uint16_t port, uint8_t flags)
{
	uint8_t *udp = out + LB_ETH_LEN + LB_IP_MIN, *inner = out + LB_OUTER_LEN;

	memcpy(out, own_mac, 6);
	memcpy(out + 6, router_mac, 6);
	lb_store16(out + 12, LB_ETHERTYPE_IPV4_BE);
	make_ip(out + LB_ETH_LEN, LB_OUTER_LEN - LB_ETH_LEN + FRAME_LENGTH, LB_PROTO_UDP, NODES,
		OWN);
	lb_store16(udp, htons(50000));
	lb_store16(udp + 2, htons(VXLAN_PORT));
	lb_store16(udp + 4, htons(16 + FRAME_LENGTH));
	lb_store16(udp + 6, 0);
	lb_store32(udp + 8, LB_VXLAN_FLAGS_BE);
	lb_store32(udp + 12, htonl((uint32_t)VNI << 8));
	make_segment(inner, NODES, port, flags);
	memcpy(inner, task_mac, 6);
	if (port == MOVED_PORT)
		inner[5] = (uint8_t)(task_mac[5] + 2);
	lb_write_mesh_mac(inner + 6, LB_MAC_ENTRY, htonl(NODES));
	return LB_OUTER_LEN + FRAME_LENGTH;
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

uint32_t packet_frame_make(enum packet_frame kind, uint8_t *out)
{
	switch (kind) {
	case PACKET_ENTRY_ACK:
		make_segment(out, OWN, ENTRY_PORT, LB_TCP_ACK);
		break;
	case PACKET_ENTRY_SYN:
		make_segment(out, OWN, ENTRY_PORT, LB_TCP_SYN);
		break;
	case PACKET_RULE_ACK:
		make_segment(out, OWN, RULE_PORT, LB_TCP_ACK);
		break;
	case PACKET_RULES_ACK:
		make_segment(out, OWN, RULES_PORT, LB_TCP_ACK);
		break;
	case PACKET_RATE_SYN:
		make_segment(out, OWN, RATE_PORT, LB_TCP_SYN);
		break;
	case PACKET_OVER_SYN:
		make_segment(out, OWN, OVER_PORT, LB_TCP_SYN);
		break;
	case PACKET_SH_ACK:
		make_segment(out, OWN, SH_PORT, LB_TCP_ACK);
		break;
	case PACKET_HERE_ACK:
		make_segment(out, OWN, HERE_PORT, LB_TCP_ACK);
		break;
	case PACKET_TUNNEL_ACK:
		return make_tunnel(out, HOST_PORT, LB_TCP_ACK);
	case PACKET_TUNNEL_SYN:
		return make_tunnel(out, HOST_PORT, LB_TCP_SYN);
	case PACKET_LC_SYN:
		return make_tunnel(out, LC_PORT, LB_TCP_SYN);
	case PACKET_AFFINITY_SYN:
		return make_tunnel(out, AFFINITY_PORT, LB_TCP_SYN);
	case PACKET_OFFER_SYN:
		return make_tunnel(out, OFFER_PORT, LB_TCP_SYN);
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

void packet_plan_set(struct floors_plan *plan, enum packet_frame kind, uint32_t mask, bool draw,
		     uint32_t next)
{
	uint8_t frame[PACKET_FRAME_MAX];

	plan->length = packet_frame_make(kind, frame);
	plan->at = frame_block(kind);
	plan->mask = mask;
	plan->draw = draw;
	plan->next = next;
	memcpy(plan->block, frame + plan->at, FLOORS_BLOCK);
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
	    lb_load16(inner + 12) != LB_ETHERTYPE_IPV4_BE)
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

	length = packet_frame_make(c->frame, in);
	block = in + frame_block(c->frame);
	lb_store32(block + LB_ETH_LEN + 12, floors_client_be(mixed));
	lb_store16(block + LB_ETH_LEN + LB_IP_MIN, floors_port_be(mixed));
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
		return check_delivered(p + LB_OUTER_LEN, block, 0);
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

// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_servers.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/machine/rtnl.h"
#include "lbtables/director/director.h"
#include "lbtables/packet/lb_packet.h"

enum {
	OWN = 0xc0000201, /* 192.0.2.1 */
	ROUTER = 0xc00002fe,
	SERVERS = 0xcb007101, /* 203.0.113.1 and on */
	SERVER_COUNT = 100,
	TARGET_PORT = 80,
	FIRST_PORT = 8100, /* plus enum lb_forward */
	/* The driver writes flow 0's client into each source, so this service has one server at that address and port. */
	REPLY_PORT = 8110,
	REPLY_CLIENT = 1,
	WARM_UP = 4096,
	NEW_FLOWS_MAX = 1 << 16, /* in one run */
};

static const uint8_t own_mac[6] = {0x02, 0, 0, 0, 0, 1}, router_mac[6] = {0x02, 0, 0, 0, 0, 2};

enum {
	IPIP_HOT,
	IPIP_MANY,
	IPIP_NEW,
	GUE_HOT,
	DR_HOT,
	FULLNAT_HOT,
	FULLNAT_MANY,
	FULLNAT_NEW,
	FULLNAT_REPLY,
	NAT_HOT,
	FIRST_OF_MESH, /* from here on the director only lets the packet pass */
};

static const uint8_t forwards[FIRST_OF_MESH] = {
    [IPIP_HOT] = LB_FORWARD_IPIP,        [IPIP_MANY] = LB_FORWARD_IPIP,      [IPIP_NEW] = LB_FORWARD_IPIP,
    [GUE_HOT] = LB_FORWARD_GUE,          [DR_HOT] = LB_FORWARD_DR,           [FULLNAT_HOT] = LB_FORWARD_FULLNAT,
    [FULLNAT_MANY] = LB_FORWARD_FULLNAT, [FULLNAT_NEW] = LB_FORWARD_FULLNAT, [FULLNAT_REPLY] = LB_FORWARD_FULLNAT,
    [NAT_HOT] = LB_FORWARD_NAT,
};

#define CASE(name_, text_, flows_, ...)                                                            \
	{                                                                                          \
		.name = name_, .text = text_, .flows = flows_, .verdict = XDP_TX, .goal_case = -1, \
		.frame = flows_ == PACKET_NEW ? PACKET_ENTRY_SYN : PACKET_ENTRY_ACK, __VA_ARGS__   \
	}
#define OURS(name, text, flows)       CASE(name, text, flows, .program = PACKET_UPLINK, .reason = LB_REASON_SERVER_REQUEST)
#define PEER(name, text, flows, ours) CASE(name, text, flows, .program = PACKET_PEER, .effect = PACKET_TAKEN, .beside = (ours))

const struct packet_case packet_server_cases[] = {
    [IPIP_HOT] = OURS("ipip_hot", "ipip, 1 flow", PACKET_HOT),
    [IPIP_MANY] = OURS("ipip_many", "ipip, many flows", PACKET_MANY),
    [IPIP_NEW] = OURS("ipip_new", "ipip, new flows (SYN)", PACKET_NEW),
    [GUE_HOT] = OURS("gue_hot", "gue, 1 flow", PACKET_HOT),
    [DR_HOT] = OURS("dr_hot", "dr, 1 flow", PACKET_HOT),
    [FULLNAT_HOT] = OURS("fullnat_hot", "fullnat, 1 flow", PACKET_HOT),
    [FULLNAT_MANY] = OURS("fullnat_many", "fullnat, many flows", PACKET_MANY),
    [FULLNAT_NEW] = OURS("fullnat_new", "fullnat, new flows (SYN)", PACKET_NEW),
    [FULLNAT_REPLY] =
	CASE("fullnat_reply", "fullnat, reply, 1 flow", PACKET_HOT, .program = PACKET_UPLINK, .reason = LB_REASON_SERVER_REPLY),
    [NAT_HOT] = OURS("nat_hot", "nat, 1 flow", PACKET_HOT),
    CASE("entry_beside", "entry, beside servers", PACKET_HOT, .program = PACKET_UPLINK, .effect = PACKET_ENTERED),
    {.name = "other_beside",
     .text = "port 22, beside servers",
     .program = PACKET_UPLINK,
     .frame = PACKET_OTHER_PORT,
     .effect = PACKET_SAME,
     .verdict = XDP_PASS,
     .goal_case = -1},
    PEER("peer_hot", "peer, 1 flow", PACKET_HOT, IPIP_HOT),
    PEER("peer_many", "peer, many flows", PACKET_MANY, IPIP_MANY),
    PEER("peer_new", "peer, new flows (SYN)", PACKET_NEW, IPIP_NEW),
};

static int add_uplink(uint32_t *ifindex)
{
	char bytes[256] __attribute__((aligned(8)));
	struct nlmsghdr *request = rtnl_new_link(bytes, "uplink");
	struct nlattr *kind;
	int err;

	mnl_attr_put(request, IFLA_ADDRESS, sizeof(own_mac), own_mac);
	kind = mnl_attr_nest_start(request, IFLA_LINKINFO);
	mnl_attr_put_strz(request, IFLA_INFO_KIND, "veth");
	mnl_attr_nest_end(request, kind);
	err = rtnl_talk(request);
	if (!err)
		err = rtnl_bring_up("veth0"); /* the kernel's name for the other end */
	if (!err)
		err = rtnl_bring_up("uplink");
	if (!err)
		err = rtnl_bring_up("lo"); /* without a local table the kernel takes no gateway */
	*ifindex = if_nametoindex("uplink");
	return err;
}

static void *new_entry(char *bytes, uint16_t type, size_t header)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);

	request->nlmsg_type = type;
	request->nlmsg_flags = NLM_F_CREATE;
	return mnl_nlmsg_put_extra_header(request, header);
}

/* A reply's next hop comes from the kernel's tables, which are this process's own (packet_bed_isolate). */
static int add_router(uint32_t ifindex)
{
	char bytes[256] __attribute__((aligned(8)));
	struct nlmsghdr *request = (struct nlmsghdr *)bytes;
	FILE *forwarding;
	int err;

	*(struct rtmsg *)new_entry(bytes, RTM_NEWROUTE, sizeof(struct rtmsg)) =
	    (struct rtmsg){.rtm_family = AF_INET, .rtm_table = RT_TABLE_MAIN, .rtm_type = RTN_UNICAST, .rtm_flags = RTNH_F_ONLINK};
	mnl_attr_put_u32(request, RTA_GATEWAY, htonl(ROUTER));
	mnl_attr_put_u32(request, RTA_OIF, ifindex);
	err = rtnl_talk(request);
	if (err)
		return err;
	*(struct ndmsg *)new_entry(bytes, RTM_NEWNEIGH, sizeof(struct ndmsg)) =
	    (struct ndmsg){.ndm_family = AF_INET, .ndm_ifindex = (int)ifindex, .ndm_state = NUD_PERMANENT};
	mnl_attr_put_u32(request, NDA_DST, htonl(ROUTER));
	mnl_attr_put(request, NDA_LLADDR, sizeof(router_mac), router_mac);
	err = rtnl_talk(request);
	if (err)
		return err;
	forwarding = fopen("/proc/sys/net/ipv4/conf/uplink/forwarding", "we");
	if (!forwarding)
		return -errno;
	fputs("1", forwarding);
	return fclose(forwarding) ? -errno : 0;
}

static void route_server(void *context, uint32_t id)
{
	const struct packet_bed *bed = context;
	const struct director_route route = {.ifindex = bed->l.config->uplink_ifindex,
					     .gateway_be = htonl(ROUTER),
					     .source_be = htonl(OWN),
					     .mtu = bed->l.config->uplink_mtu,
					     .mac = router_mac};

	director_set_route(&bed->director.tables.director.servers[id], &route);
}

static int add_service(struct packet_bed *bed, uint16_t number, uint8_t forward)
{
	const bool translates = forward < LB_FORWARD_DR;
	const struct tables_port port = {.index = number, .target_port_be = htons(translates ? TARGET_PORT : number)};
	struct tables_service service = {.name = number, .ports = &port, .port_count = 1, .flags = LB_PORT_SERVERS};
	struct director_server servers[SERVER_COUNT];
	struct director_service pool = {.name = number, .servers = servers, .server_count = SERVER_COUNT};
	int id;

	for (uint32_t i = 0; i < SERVER_COUNT; i++)
		servers[i] = (struct director_server){.addr_be = htonl(SERVERS + i),
						      .tunnel_port_be = forward == LB_FORWARD_GUE ? htons(DIRECTOR_GUE_PORT) : 0,
						      .weight = 1,
						      .forward = forward,
						      .state = LB_SERVER_ACTIVE};
	if (number == REPLY_PORT) {
		servers[0].addr_be = floors_client_be(floors_mix(0));
		servers[0].port_be = floors_port_be(floors_mix(0));
		pool.server_count = 1;
	}
	id = director_set_service(&bed->director.tables.director, &pool, route_server, bed);
	service.pool = (uint16_t)id;
	return id < 0 ? id : tables_set_service(bed->tables, &service, NULL);
}

int packet_servers_fill(struct packet_bed *bed)
{
	struct director_config director = {.local_first = 32768, .local_last = 60999, .has_fullnat = true};
	struct lb_config config = *bed->l.config;
	int err = add_uplink(&config.uplink_ifindex);

	memcpy(director.mac, own_mac, sizeof(own_mac));
	if (!err)
		err = add_router(config.uplink_ifindex);
	if (!err)
		err = tables_set_config(bed->tables, &config);
	if (!err)
		err = director_set_config(&bed->director.tables.director, &director);
	for (uint8_t forward = 0; forward <= LB_FORWARD_GUE && !err; forward++)
		if (forward != LB_FORWARD_LOCAL)
			err = add_service(bed, FIRST_PORT + forward, forward);
	return err ? err : add_service(bed, REPLY_PORT, LB_FORWARD_FULLNAT);
}

/* Packets of one kind, for the driver. */
struct stream {
	uint8_t frame[PACKET_FRAME_MAX];
	uint32_t length, mask, next;
};

/* port 0: the frame's own. */
static struct stream stream_of(enum packet_frame kind, uint16_t port, uint32_t mask, uint32_t next)
{
	struct stream s = {.mask = mask, .next = next};

	s.length = packet_frame_make(&(struct packet_case){.frame = kind}, s.frame);
	if (port)
		lb_store16(s.frame + LB_AT_L4 + LB_L4_DPORT, htons(port));
	return s;
}

static int drive(struct packet_bed *bed, enum packet_program program, const struct stream *s, uint32_t skip, uint32_t repeat,
		 struct packet_run *run)
{
	const int err = packet_bed_aim(bed, program);

	packet_plan_set(bed->plan, &(struct packet_case){.frame = PACKET_ENTRY_ACK}, s->mask, false, s->next + skip);
	memcpy(bed->plan->block, s->frame, FLOORS_BLOCK);
	return err ? err : packet_bed_run(bed, bed->driver, s->frame, s->length, repeat, run);
}

/* Empties the flow table, and opens the case's flows. New flows meet a table that holds many. */
static int prepare(struct packet_bed *bed, uint32_t number, uint32_t flows, struct stream *s)
{
	const struct lb_director_tables *t = &bed->director.tables.director;
	const bool reply = number == FULLNAT_REPLY;
	const uint16_t port = reply ? REPLY_PORT : FIRST_PORT + forwards[number];
	const struct stream syns = stream_of(PACKET_ENTRY_SYN, port, ~0U, reply ? REPLY_CLIENT : 0);
	struct packet_run run = {0};
	int err;

	memset(t->tags, 0, t->groups * sizeof(*t->tags));
	memset(t->conns, 0, (size_t)t->groups * LB_CONN_WAYS * sizeof(*t->conns));
	memset(t->loads, 0, LB_SERVERS_MAX * sizeof(*t->loads));
	err = drive(bed, PACKET_UPLINK, &syns, 0, packet_server_cases[number].flows == PACKET_HOT ? 1 : flows, &run);
	for (struct lb_conn *c = t->conns; c < t->conns + (size_t)t->groups * LB_CONN_WAYS; c++) /* as their handshakes would */
		if (c->word)
			c->word = (c->word & ~(uint64_t)LB_CONN_AWAITED) | LB_CONN_ANSWERED | LB_CONN_ESTABLISHED;
	lb_store16(s->frame + LB_AT_L4 + LB_L4_DPORT, reply ? lb_load16(run.frame + LB_AT_L4 + LB_L4_SPORT) : htons(port));
	if (reply)
		lb_store32(s->frame + LB_AT_IP + LB_IP_DADDR, lb_load32(run.frame + LB_AT_IP + LB_IP_SADDR));
	return err;
}

static uint16_t sum_of(const uint8_t *p, uint32_t length)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < length; i += 2)
		sum += lb_load16(p + i);
	return lb_fold(sum);
}

static bool is_among(const uint8_t *address, uint32_t first, uint32_t count)
{
	return ntohl(lb_load32(address)) - first < count;
}

/* The driver leaves checksums wrong by the flow's address and port. They must be wrong by as much afterwards. */
static const char *check_inner(const uint8_t *ip, const uint8_t *in_ip, uint32_t total)
{
	if (ip[LB_IP_TTL] != in_ip[LB_IP_TTL] - 1)
		return "TTL";
	if (sum_of(ip, LB_IP_MIN) != sum_of(in_ip, LB_IP_MIN) ||
	    sum_of(ip + LB_IP_SADDR, total - LB_IP_SADDR) != sum_of(in_ip + LB_IP_SADDR, total - LB_IP_SADDR))
		return "checksum";
	return NULL;
}

static const char *check_tunnel(const uint8_t *ip, uint32_t total, bool gue)
{
	if (ip[LB_IP_PROTO] != (gue ? IPPROTO_UDP : IPPROTO_IPIP) || lb_load16(ip + 2) != htons((uint16_t)total) ||
	    sum_of(ip, LB_IP_MIN) != 0xffff || !is_among(ip + LB_IP_SADDR, OWN, 1) ||
	    !is_among(ip + LB_IP_DADDR, SERVERS, SERVER_COUNT))
		return "outer IP header";
	return gue && lb_load16(ip + LB_IP_MIN + LB_L4_DPORT) != htons(DIRECTOR_GUE_PORT) ? "GUE's port" : NULL;
}

static bool has_right_tuple(uint32_t number, const uint8_t *ip, const uint8_t *in_ip)
{
	const uint8_t *tcp = ip + LB_IP_MIN;
	const uint32_t client = floors_mix(REPLY_CLIENT);

	if (forwards[number] >= LB_FORWARD_DR)
		return !memcmp(ip + LB_IP_SADDR, in_ip + LB_IP_SADDR, 12);
	if (number == FULLNAT_REPLY)
		return is_among(ip + LB_IP_SADDR, OWN, 1) && lb_load16(tcp) == htons(REPLY_PORT) &&
		       lb_load32(ip + LB_IP_DADDR) == floors_client_be(client) &&
		       lb_load16(tcp + LB_L4_DPORT) == floors_port_be(client);
	return is_among(ip + LB_IP_DADDR, SERVERS, SERVER_COUNT) && lb_load16(tcp + LB_L4_DPORT) == htons(TARGET_PORT) &&
	       (number == NAT_HOT ? !memcmp(ip + LB_IP_SADDR, in_ip + LB_IP_SADDR, 4) : is_among(ip + LB_IP_SADDR, OWN, 1));
}

/* NULL, or what is wrong with the last packet of a run. */
static const char *check(uint32_t number, struct stream s, uint32_t flow, const struct packet_run *run)
{
	const uint8_t forward = forwards[number];
	const uint32_t headers = forward == LB_FORWARD_IPIP ? LB_IPIP_LEN : forward == LB_FORWARD_GUE ? LB_GUE_LEN : 0;
	const uint8_t *ip = run->frame + LB_AT_IP + headers, *in_ip = s.frame + LB_AT_IP;
	const char *wrong;

	lb_store32(s.frame + LB_AT_IP + LB_IP_SADDR, floors_client_be(floors_mix(flow)));
	lb_store16(s.frame + LB_AT_L4 + LB_L4_SPORT, floors_port_be(floors_mix(flow)));
	if (run->verdict != XDP_TX || run->length != s.length + headers)
		return "verdict or length";
	if (memcmp(run->frame, router_mac, 6) || memcmp(run->frame + LB_ETH_SOURCE, own_mac, 6))
		return "Ethernet header";
	if (!has_right_tuple(number, ip, in_ip))
		return "addresses and ports";
	wrong = headers ? check_tunnel(run->frame + LB_AT_IP, run->length - LB_ETH_LEN, forward == LB_FORWARD_GUE) : NULL;
	return wrong ? wrong : check_inner(ip, in_ip, s.length - LB_ETH_LEN);
}

/* The director's counters, and the number of its flows. */
struct tally {
	uint64_t reasons[LB_REASONS_MAX];
	uint64_t flows;
};

static int tally(const struct packet_bed *bed, struct tally *t)
{
	t->flows = 0;
	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		t->flows += bed->director.tables.director.loads[id];
	return packet_bed_reasons(bed, t->reasons);
}

static const char *check_counters(uint32_t number, uint32_t repeat, const struct tally *before, const struct tally *after)
{
	const struct packet_case *c = &packet_server_cases[number];

	for (int r = LB_REASON_DIRECTOR_FIRST; r < LB_REASON_DIRECTOR_END; r++)
		if (after->reasons[r] - before->reasons[r] != (r == c->reason ? repeat : 0))
			return "count of verdicts";
	return after->flows - before->flows != (number < FIRST_OF_MESH && c->flows == PACKET_NEW ? repeat : 0)
		   ? "count of new flows"
		   : NULL;
}

static int measure_case(struct packet_bed *bed, uint32_t number, const struct stream *s, uint32_t warm, uint32_t repeat, double *ns)
{
	const struct packet_case *c = &packet_server_cases[number];
	const uint32_t last = floors_flow(s->next + warm + repeat - 1, s->mask, false);
	struct tally before, after;
	struct packet_run run;
	const char *wrong;
	int err = drive(bed, c->program, s, 0, warm, &run);

	if (!err)
		err = tally(bed, &before);
	if (!err)
		err = drive(bed, c->program, s, warm, repeat, &run);
	if (!err)
		err = tally(bed, &after);
	if (err)
		return err;
	*ns = run.ns;
	wrong = number < FIRST_OF_MESH ? check(number, *s, last, &run) : packet_check(c, last, &run);
	if (!wrong)
		wrong = check_counters(number, repeat, &before, &after);
	if (wrong)
		fprintf(stderr, "packet: %s: not what was to be measured: %s (verdict %u, %u bytes)\n", c->name, wrong, run.verdict,
			run.length);
	return wrong ? -EPROTO : 0;
}

int packet_servers_measure(struct packet_bed *bed, uint32_t number, struct packet_servers_run *r)
{
	const struct packet_case *c = &packet_server_cases[number];
	const bool many = c->flows == PACKET_MANY, fresh = c->flows == PACKET_NEW;
	const uint32_t warm = many ? r->flows : WARM_UP, repeat = fresh && r->repeat > NEW_FLOWS_MAX ? NEW_FLOWS_MAX : r->repeat;
	struct stream s = stream_of(c->frame, 0, many ? r->flows - 1 : fresh ? ~0U : 0, fresh ? *r->fresh : 0);
	struct packet_run before = {0}, after = {0};
	int err;

	/* The reply's case marks flow 0's client as a server, which would send that flow down the slow path. */
	memset(bed->director.tables.director.director->filter, 0, sizeof(bed->director.tables.director.director->filter));
	err = number < FIRST_OF_MESH ? prepare(bed, number, r->flows, &s) : 0;
	if (fresh)
		*r->fresh += warm + repeat;
	if (!err)
		err = drive(bed, PACKET_EMPTY, &s, 0, WARM_UP, &before);
	if (!err)
		err = drive(bed, PACKET_EMPTY, &s, 0, repeat / 2, &before);
	if (!err)
		err = measure_case(bed, number, &s, warm, repeat, &r->gross_ns);
	if (!err)
		err = drive(bed, PACKET_EMPTY, &s, 0, repeat / 2, &after);
	r->floor_ns = (before.ns + after.ns) / 2;
	return err;
}

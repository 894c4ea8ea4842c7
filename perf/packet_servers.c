// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_servers.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
#include <stdio.h>
#include <string.h>

#include "lbtables/director/director.h"
#include "lbtables/lb_reason_text.h"
#include "lbtables/packet/lb_packet.h"
#include "perf/harness.h"
#include "perf/packet_ipv6.h"
#include "perf/packet_world.h"

enum {
	WARM_UP = 4096,
	NEW_FLOWS_MAX = 1 << 16, /* in one run */
	RESTED_TICKS = 5,
	FLOWS_PER_MS = 1000, /* at least, even if each is refreshed */
	AT_TCP6 = LB_ETH_LEN + LB_IP6_LEN,
};

enum {
	FULLNAT = PACKET_FORWARD_PORT + LB_FORWARD_FULLNAT,
	NAT = PACKET_FORWARD_PORT + LB_FORWARD_NAT,
	DR = PACKET_FORWARD_PORT + LB_FORWARD_DR,
	IPIP = PACKET_FORWARD_PORT + LB_FORWARD_IPIP,
	GUE = PACKET_FORWARD_PORT + LB_FORWARD_GUE,
};

#define CASE(name_, text_, flows_, program_, ...)                             \
	{.name = name_,                                                       \
	 .text = text_,                                                       \
	 .flows = flows_,                                                     \
	 .program = program_,                                                 \
	 .verdict = XDP_TX,                                                   \
	 .goal_case = -1,                                                     \
	 .frame = flows_ == PACKET_NEW ? PACKET_ENTRY_SYN : PACKET_ENTRY_ACK, \
	 __VA_ARGS__}
#define REQUEST(name, text, flows, program, ...) CASE(name, text, flows, program, .reason = LB_REASON_SERVER_REQUEST, __VA_ARGS__)
#define XDP(name, text, flows, ...)              REQUEST(name, text, flows, PACKET_UPLINK, __VA_ARGS__)
#define REPLY(name, text, flows, program)        CASE(name, text, flows, program, .reason = LB_REASON_SERVER_REPLY, .port = FULLNAT)
#define PEER(name, text, flows, ours)            CASE(name, text, flows, PACKET_PEER, .effect = PACKET_TAKEN, .beside = (ours))

/* A case without a port is the mesh's: the director only lets its packets pass. */
const struct packet_case packet_server_cases[] = {
    XDP("ipip_hot", "ipip, 1 flow", PACKET_HOT, .port = IPIP),
    XDP("ipip_many", "ipip, many flows", PACKET_MANY, .port = IPIP),
    XDP("ipip_new", "ipip, new flows (SYN)", PACKET_NEW, .port = IPIP),
    XDP("gue_hot", "gue, 1 flow", PACKET_HOT, .port = GUE),
    XDP("dr_hot", "dr, 1 flow", PACKET_HOT, .port = DR),
    XDP("fullnat_hot", "fullnat, 1 flow", PACKET_HOT, .port = FULLNAT),
    REQUEST("fullnat_hot_ipv6", "fullnat, 1 flow, IPv6", PACKET_HOT, PACKET_UPLINK6, .port = PACKET_IPV6_PORT),
    XDP("fullnat_many", "fullnat, many flows", PACKET_MANY, .port = FULLNAT),
    XDP("fullnat_refresh", "fullnat, many, after a pause", PACKET_MANY, .port = FULLNAT, .refreshes = true),
    XDP("fullnat_new", "fullnat, new flows (SYN)", PACKET_NEW, .port = FULLNAT),
    REQUEST("fullnat_new_ipv6", "fullnat, new flows, IPv6", PACKET_NEW, PACKET_UPLINK6, .port = PACKET_IPV6_PORT),
    XDP("fullnat_new_resting", "fullnat, new, ports rest", PACKET_NEW, .port = PACKET_FEW_PORT),
    REPLY("fullnat_reply", "fullnat, reply, 1 flow", PACKET_HOT, PACKET_UPLINK),
    REPLY("fullnat_reply_many", "fullnat, reply, many flows", PACKET_MANY, PACKET_UPLINK),
    REQUEST("fullnat_hot_tc", "fullnat, 1 flow, tc", PACKET_HOT, PACKET_UPLINK_SKB, .port = FULLNAT),
    REPLY("fullnat_reply_tc", "fullnat, reply, 1 flow, tc", PACKET_HOT, PACKET_UPLINK_SKB),
    XDP("wlc_many", "wlc, many flows", PACKET_MANY, .port = PACKET_WLC_PORT),
    XDP("wlc_many_two", "wlc, many flows, 2 cores", PACKET_MANY, .port = PACKET_WLC_PORT, .two_cores = true),
    XDP("wlc_new", "wlc, new flows (SYN)", PACKET_NEW, .port = PACKET_WLC_PORT),
    XDP("wlc_new_two", "wlc, new flows, 2 cores", PACKET_NEW, .port = PACKET_WLC_PORT, .two_cores = true),
    XDP("nat_hot", "nat, 1 flow", PACKET_HOT, .port = NAT),
    CASE("entry_beside", "entry, beside servers", PACKET_HOT, PACKET_UPLINK, .effect = PACKET_ENTERED),
    {.name = "other_beside",
     .text = "port 22, beside servers",
     .program = PACKET_UPLINK,
     .frame = PACKET_OTHER_PORT,
     .effect = PACKET_SAME,
     .verdict = XDP_PASS,
     .goal_case = -1},
    PEER("peer_hot", "peer, 1 flow", PACKET_HOT, 0),
    PEER("peer_many", "peer, many flows", PACKET_MANY, 1),
    PEER("peer_new", "peer, new flows (SYN)", PACKET_NEW, 2),
};

/* port 0: the frame's own. */
static struct packet_stream stream_of(enum packet_program program, enum packet_frame kind, uint16_t port, uint8_t flags)
{
	struct packet_stream s = {.program = program, .driven = program, .mask = ~0U};

	/* A SYN's payload becomes the frame's padding, because one with data takes another entry (lb_retry.h). */
	if (program == PACKET_UPLINK6) {
		s.length = packet_ipv6_segment(s.frame, true, port, flags);
		if (flags == LB_TCP_SYN)
			lb_store16(s.frame + LB_AT_IP + LB_IP6_PAYLOAD, htons(LB_TCP_MIN));
		return s;
	}
	s.length = packet_frame_make(&(struct packet_case){.frame = kind, .port = port}, s.frame);
	if (port)
		s.frame[LB_AT_L4 + LB_TCP_FLAGS] = flags;
	if (port && flags == LB_TCP_SYN)
		lb_store16(s.frame + LB_AT_IP + LB_IP_TOTAL, htons(LB_IP_MIN + LB_TCP_MIN));
	return s;
}

/* Sends one packet for each of the first flows, by XDP. */
static int send_all(struct packet_bed *bed, const struct packet_case *c, uint16_t port, uint8_t flags, uint32_t flows)
{
	const struct packet_stream s = stream_of(packet_is_ipv6(c) ? PACKET_UPLINK6 : PACKET_UPLINK, PACKET_ENTRY_ACK, port, flags);
	struct packet_run run;

	return packet_director_drive(bed, &s, flows, &run);
}

static struct lb_conn *conns_end(const struct lb_director_tables *t)
{
	return t->conns + (size_t)t->groups * LB_CONN_WAYS;
}

/* The replies' tuples, in an order that has nothing to do with their places. Returns their number. */
static uint32_t list_replies(struct packet_bed *bed)
{
	const struct lb_director_tables *t = &bed->director.tables.director;
	uint32_t count = 0;

	for (const struct lb_conn *c = t->conns; c < conns_end(t) && count < FLOORS_TUPLES; c++) {
		const uint32_t place = floors_mix(count) % (count + 1);

		if (!(c->word & LB_CONN_REPLY))
			continue;
		bed->tuples[count++] = bed->tuples[place];
		bed->tuples[place] = (struct floors_tuple){.addrs = c->addrs, .ports = c->ports};
	}
	return count;
}

/* Ends every flow as its two FINs would have, some seconds ago, so that the servers' TIME-WAITs would accept a SYN. */
static int close_flows(struct packet_bed *bed, const struct packet_case *c, uint32_t flows)
{
	const struct lb_director_tables *t = &bed->director.tables.director;
	const int err = send_all(bed, c, c->port, LB_TCP_FIN | LB_TCP_ACK, flows);

	for (struct lb_conn *entry = t->conns; entry < conns_end(t); entry++)
		if (entry->word)
			entry->word = (entry->word | LB_CONN_FINISHED) - ((uint64_t)RESTED_TICKS << 32);
	for (uint32_t i = 0; i < lb_lease_buckets(t->groups) * LB_LEASE_WAYS; i++) {
		const uint64_t ticks = (LB_LEASE_TICKS - 1) << LB_LEASE_TICK_SHIFT;
		struct lb_lease *lease = &t->leases[i / LB_LEASE_WAYS].way[i % LB_LEASE_WAYS];
		const uint64_t earlier = (lease->word - (RESTED_TICKS << LB_LEASE_TICK_SHIFT)) & ticks;

		if (!lease->word)
			continue;
		lease->word = (lease->word & ~(ticks | LB_LEASE_TAKEN)) | earlier | LB_LEASE_ACKED;
		lease->client_end -= UINT16_MAX;
	}
	return err;
}

/* Empties the flow table, and opens the case's flows. New flows meet a table that holds many. */
static int prepare(struct packet_bed *bed, const struct packet_case *c, uint32_t flows)
{
	const struct lb_director_tables *t = &bed->director.tables.director;
	/* The same flows as by wlc, sooner. */
	const uint16_t port = c->port == PACKET_WLC_PORT && c->flows == PACKET_NEW ? FULLNAT : c->port;
	int err;

	memset(t->tags, 0, t->groups * sizeof(*t->tags));
	memset(t->conns, 0, (size_t)t->groups * LB_CONN_WAYS * sizeof(*t->conns));
	memset(t->leases, 0, lb_lease_buckets(t->groups) * sizeof(*t->leases));
	memset(t->loads, 0, LB_SERVERS_MAX * sizeof(*t->loads));
	err = send_all(bed, c, port, LB_TCP_SYN, flows);
	for (struct lb_conn *entry = t->conns; entry < conns_end(t); entry++) /* as their handshakes would */
		if (entry->word)
			entry->word = (entry->word & ~(uint64_t)LB_CONN_AWAITED) | LB_CONN_ANSWERED | LB_CONN_ESTABLISHED;
	for (struct lb_conn *entry = t->conns; c->refreshes && entry < conns_end(t); entry++)
		entry->word -= entry->word ? (uint64_t)RESTED_TICKS << 32 : 0;
	if (!err && c->reason == LB_REASON_SERVER_REPLY && list_replies(bed) != flows)
		err = -ENOSPC;
	return err || c->port != PACKET_FEW_PORT ? err : close_flows(bed, c, flows);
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
	    !is_among(ip + LB_IP_DADDR, PACKET_SERVERS, PACKET_SERVER_COUNT))
		return "outer IP header";
	return gue && lb_load16(ip + LB_IP_MIN + LB_L4_DPORT) != htons(DIRECTOR_GUE_PORT) ? "GUE's port" : NULL;
}

static bool has_right_tuple(const struct packet_case *c, const uint8_t *ip, const uint8_t *in_ip)
{
	const uint8_t *tcp = ip + LB_IP_MIN;

	if (c->port == DR || c->port == IPIP || c->port == GUE)
		return !memcmp(ip + LB_IP_SADDR, in_ip + LB_IP_SADDR, 12);
	if (c->reason == LB_REASON_SERVER_REPLY)
		return is_among(ip + LB_IP_SADDR, OWN, 1) && lb_load16(tcp) == htons(c->port) &&
		       is_among(ip + LB_IP_DADDR, CLIENTS, 1 << 24);
	return is_among(ip + LB_IP_DADDR, PACKET_SERVERS, PACKET_SERVER_COUNT) &&
	       lb_load16(tcp + LB_L4_DPORT) == htons(TARGET_PORT) &&
	       (c->port == NAT ? !memcmp(ip + LB_IP_SADDR, in_ip + LB_IP_SADDR, 4) : is_among(ip + LB_IP_SADDR, OWN, 1));
}

static const char *check_ipv6(struct packet_stream *s, uint32_t flow, const struct packet_run *run)
{
	const uint8_t *ip = run->frame + LB_AT_IP, *in_ip = s->frame + LB_AT_IP;
	const uint32_t summed = s->length - LB_AT_IP - LB_IP6_SADDR;

	packet_ipv6_set_flow(s->frame, floors_mix(flow));
	if (memcmp(ip + LB_IP6_SADDR, in_ip + LB_IP6_DADDR, 16) || ip[LB_IP6_DADDR + 5] != 5 ||
	    lb_load16(run->frame + AT_TCP6 + LB_L4_DPORT) != htons(TARGET_PORT))
		return "addresses and ports";
	return sum_of(ip + LB_IP6_SADDR, summed) != sum_of(in_ip + LB_IP6_SADDR, summed) ? "checksum" : NULL;
}

/* NULL, or what is wrong with the last packet of a run. At tc the kernel writes the Ethernet addresses later. */
static const char *check(const struct packet_bed *bed, const struct packet_case *c, struct packet_stream s, uint32_t flow,
			 const struct packet_run *run)
{
	const uint32_t headers = c->port == IPIP ? LB_IPIP_LEN : c->port == GUE ? LB_GUE_LEN : 0;
	const bool skb = c->program == PACKET_UPLINK_SKB;
	const uint8_t *ip = run->frame + LB_AT_IP + headers;
	uint8_t *in_ip = s.frame + LB_AT_IP;
	const char *wrong;

	if (run->verdict != (skb ? TC_ACT_REDIRECT : XDP_TX) || run->length != s.length + headers)
		return "verdict or length";
	if (!skb && (memcmp(run->frame, router_mac, 6) || memcmp(run->frame + LB_ETH_SOURCE, own_mac, 6)))
		return "Ethernet header";
	if (packet_is_ipv6(c))
		return check_ipv6(&s, flow, run);
	lb_store32(in_ip + LB_IP_SADDR, floors_client_be(floors_mix(flow)));
	lb_store16(in_ip + LB_IP_MIN + LB_L4_SPORT, floors_port_be(floors_mix(flow)));
	if (s.listed)
		memcpy(in_ip + LB_IP_SADDR, &bed->tuples[flow], 12);
	if (!has_right_tuple(c, ip, in_ip))
		return "addresses and ports";
	wrong =
	    headers ? check_tunnel(run->frame + LB_AT_IP, ntohs(lb_load16(in_ip + LB_IP_TOTAL)) + headers, c->port == GUE) : NULL;
	return wrong ? wrong : check_inner(ip, in_ip, s.length - LB_ETH_LEN);
}

/* The director's counters, and the number of its active flows. */
struct tally {
	uint64_t reasons[LB_REASONS_MAX];
	uint32_t flows;
};

static int tally(struct packet_bed *bed, const struct packet_case *c, struct tally *t)
{
	t->flows = 0;
	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		t->flows += (uint32_t)*lb_director_load(&bed->director.tables.director, id);
	bed->counts_ipv6 = packet_is_ipv6(c);
	return packet_bed_reasons(bed, t->reasons);
}

static const char *check_counters(const struct packet_case *c, uint32_t packets, const struct tally *before,
				  const struct tally *after)
{
	for (int r = LB_REASON_DIRECTOR_END - 1; r >= LB_REASON_DIRECTOR_FIRST; r--)
		if (after->reasons[r] - before->reasons[r] != (r == c->reason ? packets : 0))
			return lb_reason_name((uint32_t)r);
	/* A closed flow that the preparation has left in the loads takes one off when it gives its port up. */
	if (c->port == PACKET_FEW_PORT)
		return NULL;
	return after->flows - before->flows != (c->port && c->flows == PACKET_NEW ? packets : 0) ? "count of new flows" : NULL;
}

static int measure_case(struct packet_bed *bed, const struct packet_case *c, struct packet_stream s, uint32_t warm, uint32_t repeat,
			double *ns)
{
	const uint32_t last = floors_flow(s.next + warm + repeat - 1, s.mask, false);
	struct tally before, after;
	struct packet_run run;
	const char *wrong;
	int err = packet_director_drive(bed, &s, warm, &run) ?: tally(bed, c, &before);

	s.next += warm;
	err = err ?: packet_director_drive(bed, &s, repeat, &run) ?: tally(bed, c, &after);
	if (err)
		return err;
	*ns = run.ns;
	wrong = c->port ? check(bed, c, s, last, &run) : packet_check(c, last, &run);
	if (!wrong)
		wrong = check_counters(c, c->two_cores ? 2 * repeat : repeat, &before, &after);
	if (wrong)
		fprintf(stderr, "packet: %s: not what was to be measured: %s (verdict %u, %u bytes)\n", c->name, wrong, run.verdict,
			run.length);
	return wrong ? -EPROTO : 0;
}

static int measure_between_floors(struct packet_bed *bed, const struct packet_case *c, uint32_t warm, uint32_t repeat,
				  struct packet_servers_run *r)
{
	const bool fresh = c->flows == PACKET_NEW;
	struct packet_stream s = stream_of(c->program, c->frame, c->port, fresh ? LB_TCP_SYN : LB_TCP_ACK), floor;
	struct packet_run before = {0}, after = {0};
	int err;

	s.mask = c->flows == PACKET_MANY ? r->flows - 1 : fresh ? ~0U : 0;
	s.next = fresh ? *r->fresh : 0;
	s.listed = c->reason == LB_REASON_SERVER_REPLY;
	s.two_cores = c->two_cores;
	if (fresh)
		*r->fresh += warm + repeat;
	if (c->flows == PACKET_MANY && c->port && !c->refreshes)
		harness_await_tick((warm + repeat) / FLOWS_PER_MS);
	floor = s;
	floor.program = PACKET_EMPTY;
	err = packet_director_drive(bed, &floor, WARM_UP, &before)
		  ?: packet_director_drive(bed, &floor, repeat / 2, &before)
		  ?: measure_case(bed, c, s, warm, repeat, &r->gross_ns)
		  ?: packet_director_drive(bed, &floor, repeat / 2, &after);
	r->floor_ns = (before.ns + after.ns) / 2;
	return err;
}

int packet_servers_measure(struct packet_bed *bed, uint32_t number, struct packet_servers_run *r)
{
	const struct packet_case *c = &packet_server_cases[number];
	struct lb_director *director = bed->director.tables.director.director;
	const uint16_t all_ports = director->shared_count;
	uint32_t flows = c->flows == PACKET_HOT ? 1 : r->flows, warm = c->flows == PACKET_MANY ? r->flows : WARM_UP;
	uint32_t repeat = c->flows == PACKET_NEW && r->repeat > NEW_FLOWS_MAX ? NEW_FLOWS_MAX : r->repeat;
	int err;

	if (c->two_cores && c->flows == PACKET_NEW) /* the table fills as far as with one */
		repeat /= 2;
	if (c->refreshes)
		warm = repeat = (repeat < flows / 2 ? repeat : flows / 2) ?: 1;
	/* 15 of 16 ports rest, and an eighth of them is used again. A small table gets fewer ports. */
	if (c->port == PACKET_FEW_PORT) {
		if (r->flows / 16 < all_ports)
			director->shared_count = (uint16_t)(r->flows / 16 + 16);
		flows = PACKET_FEW_SERVERS * (uint32_t)director->shared_count / 16 * 15;
		repeat = flows / 8;
		warm = repeat / 4;
	}
	err = (c->port ? prepare(bed, c, flows) : 0) ?: measure_between_floors(bed, c, warm, repeat, r);
	director->shared_count = all_ports;
	return err;
}

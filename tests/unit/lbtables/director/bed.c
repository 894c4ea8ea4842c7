// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/bed.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "lbtables/director/lb_director_host.h"
#include "lbtables/write/tables.h"

void bed_fail(const char *file, int line, const char *condition)
{
	fprintf(stderr, "%s:%d: false: %s\n", file, line, condition);
	abort();
}

uint32_t bed_number(const char *variable, uint32_t otherwise)
{
	const char *given = getenv(variable);

	return given ? (uint32_t)strtoul(given, NULL, 0) : otherwise;
}

uint64_t bed_seed(void)
{
	const uint32_t seed = bed_number("FL_SEED", (uint32_t)time(NULL));

	fprintf(stderr, "FL_SEED=%" PRIu32 "\n", seed);
	return seed;
}

/* SplitMix64 */
uint32_t bed_below(uint64_t *seed, uint32_t bound)
{
	uint64_t x = *seed += 0x9e3779b97f4a7c15ULL;

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return (uint32_t)((x ^ x >> 31) % bound);
}

static void no_grace(void *context)
{
	(void)context;
}

void bed_set_timeouts(struct bed *b, uint32_t tcp_s, uint32_t udp_s)
{
	struct director_config config = {.tcp_timeout_s = tcp_s, .udp_timeout_s = udp_s, .local_first = 32768, .local_last = 60999};

	memcpy(config.mac, packet_mac_node, sizeof(config.mac));
	BED_CHECK(!director_set_config(&b->tables.director, &config));
}

struct bed *bed_open(uint32_t groups, uint64_t secret)
{
	const struct lb_config config = {.addrs_be = {htonl(BED_NODE), htonl(BED_VIP)},
					 .vtep_be = htonl(BED_NODE),
					 .vxlan_port_be = htons(4789),
					 .uplink_mtu = BED_MTU,
					 .inner_mtu = BED_MTU - 50,
					 .key = {0x243f6a8885a308d3, 0x13198a2e03707344},
					 .table_key = 0x9e3779b97f4a7c15};
	struct bed *b = calloc(1, sizeof(*b));

	BED_CHECK(b);
	b->tables = (struct lb_tables){.ring_count = BED_RINGS,
				       .slot_count = 4096,
				       .backend_count = 1024,
				       .index_buckets = 64,
				       .flow_buckets = 1,
				       .director = {.groups = groups, .cell_count = 1 << 17}};
	BED_CHECK(!lb_tables_alloc(&b->tables) && !lb_director_tables_alloc(&b->tables.director));
	BED_CHECK(!tables_open(&b->tables, no_grace, NULL, &b->writer) && !tables_set_config(b->writer, &config));
	b->env.tables = &b->tables;
	b->env.now_ns = 1000 * BED_SECOND;
	b->ifindex = 2;
	bed_set_timeouts(b, 0, 0);
	b->tables.director.director->secret[0] = (secret + 1) * 0xbf58476d1ce4e5b9ULL;
	b->tables.director.director->secret[1] = (secret + 1) * 0x94d049bb133111ebULL;
	return b;
}

void bed_close(struct bed *b)
{
	tables_close(b->writer);
	lb_director_tables_free(&b->tables.director);
	lb_tables_free(&b->tables);
	free(b);
}

struct director_server bed_server(uint32_t n, uint8_t forward, uint16_t weight)
{
	return (struct director_server){.addr_be = htonl(forward == LB_FORWARD_LOCAL ? BED_NODE : BED_SERVER(n)),
					.port_be = forward == LB_FORWARD_LOCAL ? htons((uint16_t)(9000 + n)) : 0,
					.tunnel_port_be = forward == LB_FORWARD_GUE ? htons(DIRECTOR_GUE_PORT) : 0,
					.weight = weight,
					.forward = forward,
					.state = LB_SERVER_ACTIVE};
}

void bed_route(void *bed, uint32_t id)
{
	const struct bed *b = bed;
	struct lb_server *s = &b->tables.director.servers[id];
	uint8_t mac[6] = {2, 1};

	put32(mac + 2, ntohl(s->addr_be));
	director_set_route(s, &(struct director_route){b->ifindex, s->addr_be, htonl(BED_NODE), BED_MTU, mac, false, 0});
}

int bed_set(struct bed *b, const struct director_service *service)
{
	const uint16_t port_be = htons((uint16_t)service->name);
	const struct tables_port ports[] = {{lb_port_index(port_be, false), htons(BED_TARGET), 0},
					    {lb_port_index(port_be, true), htons(BED_TARGET), 0}};
	const int pool = director_set_service(&b->tables.director, service, bed_route, b);
	const struct tables_service published = {
	    .name = (uint32_t)service->name, .ports = ports, .port_count = 2, .flags = LB_PORT_SERVERS, .pool = (uint16_t)pool};

	BED_CHECK(pool < 0 || !tables_set_service(b->writer, &published, NULL));
	return pool;
}

void bed_keep(struct bed *b, uint32_t kept)
{
	uint64_t pools[LB_POOLS_MAX / 64] = {0}, ports[2 * LB_PORTS_MAX / 64] = {0};

	for (uint32_t port = BED_PORT; kept; port++, kept >>= 1) {
		const uint32_t pool = kept & 1 ? director_find(&b->tables.director, port) : 0;

		for (int udp = 0; pool && udp < 2; udp++) {
			const uint32_t index = lb_port_index(htons((uint16_t)port), udp);

			pools[pool / 64] |= 1ULL << (pool % 64);
			ports[index / 64] |= 1ULL << (index % 64);
		}
	}
	BED_CHECK(!tables_keep_ports(b->writer, ports));
	director_keep(&b->tables.director, pools);
}

void bed_sweep(struct bed *b)
{
	director_sweep(&b->tables.director, 0, b->tables.director.groups, b->env.now_ns);
	director_collect(&b->tables.director, b->env.now_ns);
}

static bool is_later_fragment(const uint8_t *ip)
{
	return get16(ip + 6) & 0x1fff;
}

static struct tuple tuple_of(const uint8_t *ip)
{
	const uint8_t *l4 = ip + ip_header_length(ip);

	if (is_later_fragment(ip))
		return (struct tuple){get32(ip + 12), get32(ip + 16), 0, 0};
	if (ip[9] == PROTO_ICMP)
		return (struct tuple){get32(l4 + 24), get32(l4 + 20), get16(l4 + 30), get16(l4 + 28)};
	return (struct tuple){get32(ip + 12), get32(ip + 16), get16(l4), get16(l4 + 2)};
}

/* Both zeros of one's complement are equal. */
static bool sums_agree(uint32_t a, uint32_t b)
{
	return a % 0xffff == b % 0xffff;
}

/*
 * Only addresses, ports, the TTL and the ID of a packet that may be fragmented can change, and each checksum
 * is as right or wrong as it was.
 */
static void judge_translation(const uint8_t *in, const uint8_t *out, uint32_t hops)
{
	const uint32_t header = ip_header_length(in), length = l4_length(in);
	uint8_t want[PACKET_MAX], *l4 = want + header;

	memcpy(want, in, header + length);
	want[8] = (uint8_t)(want[8] - hops);
	memcpy(want + 10, out + 10, 10);
	if (get16(in + 6) != FRAG_DF)
		memcpy(want + 4, out + 4, 2);
	BED_CHECK(sums_agree(sum16(in, header, 0), sum16(out, header, 0)) && (out[8] || !hops));
	if (in[9] == PROTO_ICMP) {
		memcpy(l4 + 2, out + header + 2, 2);
		memcpy(l4 + 18, out + header + 18, 14);
		BED_CHECK(sums_agree(sum16(in + header, length, 0), sum16(l4, length, 0)));
		BED_CHECK(sums_agree(sum16(in + header + 8, 20, 0), sum16(l4 + 8, 20, 0)));
		BED_CHECK(get32(out + 16) == get32(l4 + 20));
	} else if (!is_later_fragment(in)) {
		memcpy(l4, out + header, 4);
		if (in[9] == PROTO_TCP || get16(l4 + 6)) {
			memcpy(l4_check(want), out + (l4_check(want) - want), 2);
			BED_CHECK(sums_agree(l4_sum(in, length), l4_sum(want, length)) && (in[9] == PROTO_TCP || get16(l4 + 6)));
		}
	}
	BED_CHECK(!memcmp(want, out, header + length));
}

/* RFC 2003 section 3.1; draft-ietf-intarea-gue-09 section 3.1. */
static void judge_tunnel(const uint8_t *outer, uint32_t headers, const struct outcome *o)
{
	const uint8_t *inner = outer + headers;

	BED_CHECK(outer[0] == 0x45 && outer[1] == inner[1] && get16(outer + 2) == get16(inner + 2) + headers);
	BED_CHECK(get16(outer + 6) == (get16(inner + 6) & FRAG_DF) && outer[8] && ip_check_valid(outer));
	BED_CHECK(get32(outer + 12) == BED_NODE && get32(outer + 16) == o->server);
	BED_CHECK(outer[9] == (o->forward == LB_FORWARD_GUE ? PROTO_UDP : 4));
	if (o->forward == LB_FORWARD_GUE) {
		BED_CHECK(get16(outer + 20) >= 49152 && get16(outer + 22) == DIRECTOR_GUE_PORT);
		BED_CHECK(get16(outer + 24) == l4_length(outer) && !get16(outer + 26) && get32(outer + 28) == 0x00040000);
	}
}

static void judge_forwarded(const uint8_t *in, uint32_t length, struct packet *p, struct outcome *o, bool from_node)
{
	const bool request = o->action != LB_DIRECT_TO_CLIENT;
	const uint32_t headers = !request ? 0 : o->forward == LB_FORWARD_IPIP ? 20 : o->forward == LB_FORWARD_GUE ? 32 : 0;
	const uint8_t *eth = packet_at(p, 0), *ip = eth + 14 + headers;

	BED_CHECK(p->length == length + headers && get16(eth + 12) == 0x0800);
	judge_translation(in + 14, ip, !from_node && o->action != LB_DIRECT_TO_NODE);
	o->tuple = tuple_of(ip);
	if (headers)
		judge_tunnel(eth + 14, headers, o);
	if (!request)
		return;
	BED_CHECK((o->action == LB_DIRECT_TO_NODE) == (o->forward == LB_FORWARD_LOCAL));
	if (o->action == LB_DIRECT_TO_SERVER) {
		BED_CHECK(get16(eth) == 0x0201 && get32(eth + 2) == o->server && !memcmp(eth + 6, packet_mac_node, 6));
		BED_CHECK(p->length <= 14 + BED_MTU);
	}
	if (o->forward >= LB_FORWARD_DR)
		BED_CHECK(tuple_equals(o->tuple, tuple_of(in + 14)));
	else
		BED_CHECK(o->tuple.daddr == o->server &&
			  (o->forward == LB_FORWARD_FULLNAT || o->tuple.saddr == tuple_of(in + 14).saddr));
}

/* The director has made the segment anew. site.c and sources_test.c judge its contents. A kept payload keeps its damage. */
static void judge_edited(const uint8_t *in, struct packet *p, struct outcome *o, uint32_t kept)
{
	const uint8_t *ip = packet_at(p, 14);

	BED_CHECK(ip[9] == PROTO_TCP && p->length == 14U + get16(ip + 2));
	BED_CHECK(l4_check_valid(ip) == (!kept || l4_check_valid(in + 14)));
	BED_CHECK(!memcmp(ip + get16(ip + 2) - kept, in + 14 + get16(in + 16) - kept, kept));
	o->tuple = tuple_of(ip);
	BED_CHECK(o->action == LB_DIRECT_TO_CLIENT || o->tuple.daddr == o->server);
}

static void judge_answer(const uint8_t *in, struct packet *p, int action)
{
	const uint8_t *ip = packet_at(p, 14);

	BED_CHECK(!memcmp(packet_at(p, 0), in + 6, 6) && ip_check_valid(ip) && get32(ip + 16) == get32(in + 26));
	BED_CHECK(p->length == 14U + get16(ip + 2) && in[23] != PROTO_ICMP && !is_later_fragment(in + 14));
	if (action == LB_DIRECT_ICMP) {
		BED_CHECK(ip[9] == PROTO_ICMP && icmp_check_valid(ip) && !memcmp(ip + 28, in + 14, 28));
	} else {
		BED_CHECK(in[23] == PROTO_TCP && !(in[47] & TCP_RST) && (ip[33] & TCP_RST) && l4_check_valid(ip));
		BED_CHECK(tuple_equals(tuple_of(ip), tuple_reverse(tuple_of(in + 14))));
	}
}

struct outcome bed_direct(struct lb_env *env, struct packet *p, bool from_node)
{
	/* The frame ends where its allocation does, so that AddressSanitizer sees a read past it. */
	struct lb_host_frame f = {malloc(PACKET_HEAD + p->length), PACKET_HEAD, p->length, PACKET_HEAD + p->length};
	const uint32_t length = p->length;
	struct outcome o = {0};
	struct lb_directed d, unused;
	uint8_t in[PACKET_MAX];
	bool is_edited;

	BED_CHECK(f.bytes);
	memset(&d, 0xa5, sizeof(d)); /* BPF's scratch space has the last packet's */
	unused = d;
	memcpy(in, packet_at(p, 0), length);
	memcpy(f.bytes + f.head, in, length);
	if (from_node)
		o.action = lb_host_local_reply(env, &f, &d);
	else
		o.action = lb_host_direct(env, &f, &d);
	o.reason = o.action == LB_DIRECT_SKIP || o.action == LB_DIRECT_LEAVE ? 0 : d.reason;
	p->head = f.head;
	p->length = f.length;
	memcpy(packet_at(p, 0), f.bytes + f.head, f.length);
	free(f.bytes);
	is_edited = d.segment.tcp_sum != unused.segment.tcp_sum || d.segment.pseudo_sum != unused.segment.pseudo_sum;
	if (bed_is_forwarded(&o)) {
		const struct lb_server *server = &env->tables->director.servers[lb_conn_server(d.flow.conn.word)];

		o.server = ntohl(server->addr_be);
		o.forward = server->forward;
		if (is_edited)
			judge_edited(in, p, &o, d.segment.kept);
		else
			judge_forwarded(in, length, p, &o, from_node);
	} else if (o.action == LB_DIRECT_ICMP || o.action == LB_DIRECT_RESET) {
		judge_answer(in, p, o.action);
	} else if (!is_edited || o.action != LB_DIRECT_DROP) {
		BED_CHECK(p->length == length && !memcmp(in, packet_at(p, 0), length));
	}
	return o;
}

struct outcome bed_send(struct bed *b, struct packet *p, bool from_node)
{
	return (b->tap ? b->tap : bed_direct)(&b->env, p, from_node);
}

struct packet_spec bed_spec(struct tuple t, uint8_t flags)
{
	return (struct packet_spec){.saddr = t.saddr,
				    .daddr = t.daddr,
				    .sport = t.sport,
				    .dport = t.dport,
				    .proto = flags ? PROTO_TCP : PROTO_UDP,
				    .tcp_flags = flags};
}

static struct outcome send_plain(struct bed *b, struct tuple t, uint8_t flags, bool from_node)
{
	const struct packet_spec spec = bed_spec(t, flags);
	struct packet p;

	packet_build(&p, &spec);
	return bed_send(b, &p, from_node);
}

struct outcome bed_request(struct bed *b, struct tuple t, uint8_t flags)
{
	return send_plain(b, t, flags, false);
}

struct outcome bed_reply(struct bed *b, const struct outcome *request, uint8_t flags)
{
	return send_plain(b, tuple_reverse(request->tuple), flags, request->forward == LB_FORWARD_LOCAL);
}

uint32_t bed_audit(const struct bed *b)
{
	const struct lb_director_tables *t = &b->tables.director;
	uint64_t *loads = calloc(LB_SERVERS_MAX, sizeof(*loads));
	uint32_t entries = 0;

	BED_CHECK(loads);
	for (uint32_t i = 0; i < t->groups * LB_CONN_WAYS; i++) {
		const uint64_t word = t->conns[i].word;

		BED_CHECK(!word == !(t->tags[i / LB_CONN_WAYS] >> (i % LB_CONN_WAYS * 8) & 0xff));
		entries += word != 0;
		if (!word || (word & (LB_CONN_REPLY | LB_CONN_BINDING)))
			continue;
		loads[lb_load_place(t->director, lb_conn_server(word))] +=
		    word & (LB_CONN_UDP | LB_CONN_CLOSING) ? LB_LOAD_INACTIVE : LB_LOAD_ACTIVE;
		BED_CHECK(t->servers[lb_conn_server(word)].state != LB_SERVER_FREE);
	}
	BED_CHECK(!memcmp(loads, t->loads, LB_SERVERS_MAX * sizeof(*loads)));
	free(loads);
	return entries;
}

void bed_drain(struct bed *b)
{
	const struct lb_director_tables *t = &b->tables.director;

	bed_keep(b, 0);
	b->env.now_ns += 86400 * BED_SECOND;
	bed_sweep(b);
	BED_CHECK(!bed_audit(b));
	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		BED_CHECK(t->servers[id].state == LB_SERVER_FREE);
	for (uint32_t id = 0; id < LB_POOLS_MAX; id++)
		BED_CHECK(!t->pools[id].name && !t->pools[id].members && !t->pools[id].ring);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/families.h"

#include <stdlib.h>

#include "lbtables/director/lb_director_host6.h"
#include "lbtables/write/tables.h"

enum { FLOWS = 32, ROUTER_MTU = 1400 };

static bool is_ipv4(struct in6_addr a)
{
	return IN6_IS_ADDR_V4MAPPED(&a);
}

static bool is_same(struct in6_addr a, struct in6_addr b)
{
	return IN6_ARE_ADDR_EQUAL(&a, &b);
}

struct bed *families_open(uint32_t groups, uint64_t secret)
{
	const struct tables_address6 own[] = {{BED_NODE6, LB_ADDRESS6_OWN | LB_ADDRESS6_NODE}, {BED_VIP6, LB_ADDRESS6_OWN}};
	struct bed *b = bed_open(groups, secret);

	BED_CHECK(!lb_tables_alloc6(&b->tables) && !lb_director_tables_alloc6(&b->tables.director));
	BED_CHECK(!tables_set_addresses6(b->writer, own, 2));
	return b;
}

struct director_server families_server(uint32_t n, uint8_t forward)
{
	struct director_server s = bed_server(n, forward, 1);

	s.addr_be = 0;
	s.address6 = forward == LB_FORWARD_LOCAL ? BED_NODE6 : IP6(5, 0, n);
	return s;
}

void families_route(void *bed, uint32_t id)
{
	const struct lb_director_tables *t = &((struct bed *)bed)->tables.director;
	const struct in6_addr address = director_server_address(&t->servers[id]), source = BED_NODE6;

	if (!is_ipv4(address))
		director_set_route6(&t->ipv6.servers[id], &address, &source);
	bed_route(bed, id);
}

void families_set(struct bed *b, const struct director_service *service)
{
	const uint16_t port_be = htons((uint16_t)service->name), target_be = htons(BED_TARGET);
	const struct tables_port ports[] = {{lb_port_index(port_be, false), target_be, 0},
					    {lb_port_index(port_be, true), target_be, 0},
					    {lb_port_index6(port_be, false), target_be, 0},
					    {lb_port_index6(port_be, true), target_be, 0}};
	const int pool = director_set_service(&b->tables.director, service, families_route, b);
	const struct tables_service published = {
	    .name = (uint32_t)service->name,
	    .ports = ports,
	    .port_count = 4,
	    .flags = LB_PORT_SERVERS,
	    .pool = (uint16_t)pool,
	    .balancing = {.rate = service->balancing.rate, .rate_prefix = service->balancing.rate_prefix}};

	BED_CHECK(pool > 0 && !tables_set_service(b->writer, &published, NULL));
}

void families_build(struct packet *p, struct ends e, uint8_t flags, uint16_t payload)
{
	struct packet_spec s =
	    bed_spec((struct tuple){get32(e.from.s6_addr + 12), get32(e.to.s6_addr + 12), e.sport, e.dport}, flags);

	s.payload = payload;
	s.tos = 0x2a;
	s.fragment = FRAG_DF;
	if (is_ipv4(e.from))
		packet_build(p, &s);
	else
		packet6_build(p, e.from, e.to, &s);
}

static struct ends addresses_of(const uint8_t *ip)
{
	struct ends e = {bed_mapped(get32(ip + 12)), bed_mapped(get32(ip + 16)), 0, 0};

	if (ip_is_6(ip)) {
		memcpy(&e.from, ip + 8, 16);
		memcpy(&e.to, ip + 24, 16);
	}
	return e;
}

struct ends families_ends(const uint8_t *ip)
{
	const struct upper_layer u = upper_layer(ip);
	struct ends e = addresses_of(ip);

	if (u.proto == PROTO_ICMP || u.proto == NEXT_ICMP6)
		return ends_reverse(families_ends(ip + u.at + 8));
	e.sport = get16(ip + u.at);
	e.dport = get16(ip + u.at + 2);
	return e;
}

void families_find_twins(const struct bed *b, struct in6_addr twins[2])
{
	enum { SLOTS = 1 << 16 };
	struct in6_addr *seen = calloc(SLOTS, sizeof(*seen));

	BED_CHECK(seen);
	for (uint32_t n = 1;; n++) {
		const struct in6_addr client = IP6(0xc, n >> 8, n & 0xff);
		const uint32_t name = lb_conn_name(b->tables.director.director, address6_pack(&client));

		twins[0] = seen[name >> 16];
		twins[1] = seen[name >> 16] = client;
		if (twins[0].s6_addr[0] && lb_conn_name(b->tables.director.director, address6_pack(&twins[0])) == name)
			break;
	}
	free(seen);
}

struct outcome families_direct(struct lb_env *env, struct packet *p, bool from_node)
{
	/* The frame ends where its allocation does, so that AddressSanitizer sees a read past it. */
	struct lb_host_frame f = {malloc(p->head + p->length), p->head, p->length, p->head + p->length};
	struct outcome o = {0};
	struct lb_directed d;

	BED_CHECK(f.bytes);
	memcpy(f.bytes + f.head, packet_at(p, 0), f.length);
	memset(&d, 0xa5, sizeof(d));
	if (from_node)
		o.action = lb_host_local_reply_any(env, &f, &d);
	else
		o.action = lb_host_direct_any(env, &f, &d);
	o.reason = o.action == LB_DIRECT_SKIP || o.action == LB_DIRECT_LEAVE ? 0 : d.reason;
	p->head = f.head;
	p->length = f.length;
	memcpy(packet_at(p, 0), f.bytes + f.head, f.length);
	free(f.bytes);
	if (bed_is_forwarded(&o)) {
		o.server = lb_conn_server(d.flow.conn.word);
		o.forward = env->tables->director.servers[o.server].forward;
	}
	return o;
}

struct outcome families_send(struct bed *b, struct packet *p, bool from_node)
{
	return (b->tap ? b->tap : families_direct)(&b->env, p, from_node);
}

/* The model of a flow. */
struct flow {
	struct ends client, server; /* as the client sends, and as the server receives */
	uint32_t server_id;         /* 0: it is not open */
	uint8_t forward, flags;     /* flags: of an ordinary segment, or 0 for UDP */
};

struct history {
	struct bed *bed;
	uint64_t seed;
	uint32_t fragment_id;
	struct flow flows[FLOWS];
};

static uint32_t tunnel_length(const struct history *h, const struct flow *f)
{
	if (f->forward < LB_FORWARD_IPIP)
		return 0;
	return (lb_server_is_ipv6(&h->bed->tables.director.servers[f->server_id]) ? 40U : 20U) +
	       (f->forward == LB_FORWARD_GUE ? 12 : 0);
}

static uint8_t class_of(const uint8_t *ip)
{
	return ip_is_6(ip) ? (uint8_t)(get16(ip) >> 4) : ip[1];
}

static uint8_t hops_of(const uint8_t *ip)
{
	return ip[ip_is_6(ip) ? 7 : 8];
}

/* Checks a frame's outer headers (RFC 2003, 2473, 4213; draft-ietf-intarea-gue-09), and returns the packet inside. */
static uint8_t *unwrap(const struct history *h, const struct flow *f, struct packet *p, bool request)
{
	const struct lb_server *server = &h->bed->tables.director.servers[f->server_id];
	uint8_t *outer = packet_at(p, 14), *inner = outer + (request ? tunnel_length(h, f) : 0);
	const struct upper_layer u = upper_layer(outer);
	const struct ends e = addresses_of(outer);
	const uint8_t proto = ip_is_6(inner) ? 41 : 4;

	BED_CHECK(get16(outer - 2) == (ip_is_6(outer) ? ETHER_IPV6 : 0x0800) && (ip_is_6(outer) || ip_check_valid(outer)));
	BED_CHECK(p->length == 14 + u.at + u.length && (p->length <= 14 + BED_MTU || f->forward == LB_FORWARD_LOCAL));
	BED_CHECK(!request || f->forward == LB_FORWARD_LOCAL || get32(packet_at(p, 2)) == ntohl(server->addr_be));
	if (inner == outer)
		return inner;
	BED_CHECK(is_same(e.to, director_server_address(server)) &&
		  is_same(e.from, ip_is_6(outer) ? BED_NODE6 : bed_mapped(BED_NODE)));
	BED_CHECK(class_of(outer) == class_of(inner) && u.proto == (f->forward == LB_FORWARD_GUE ? PROTO_UDP : proto));
	if (f->forward == LB_FORWARD_GUE)
		BED_CHECK(get16(outer + u.at + 2) == DIRECTOR_GUE_PORT && get16(outer + u.at + 4) == u.length &&
			  get32(outer + u.at + 8) == (uint32_t)proto << 16);
	return inner;
}

static struct ends sent_by(const struct flow *f, bool request)
{
	return request ? f->client : ends_reverse(f->server);
}

static struct ends received(const struct flow *f, bool request)
{
	return request ? f->server : ends_reverse(f->client);
}

/* Sends a frame of an open flow, and returns the packet that arrives at the other end. */
static uint8_t *pass(struct history *h, const struct flow *f, struct packet *p, bool request)
{
	const bool local = f->forward == LB_FORWARD_LOCAL;
	const uint8_t hops = hops_of(packet_at(p, 14));
	const struct outcome o = families_send(h->bed, p, local && !request);
	uint8_t *ip;

	BED_CHECK(o.action == (!request ? LB_DIRECT_TO_CLIENT : local ? LB_DIRECT_TO_NODE : LB_DIRECT_TO_SERVER));
	BED_CHECK(o.server == f->server_id);
	ip = unwrap(h, f, p, request);
	BED_CHECK(is_same(addresses_of(ip).to, received(f, request).to) && hops_of(ip) == hops - !local);
	return ip;
}

/* The arrived packet must be the one that its new addresses would have given. */
static void judge(const uint8_t *ip, struct ends e, uint8_t flags, uint16_t payload)
{
	const struct upper_layer u = upper_layer(ip);
	struct packet want;

	families_build(&want, e, flags, payload);
	BED_CHECK(ends_equal(families_ends(ip), e) && class_of(ip) == 0x2a && upper_check_valid(ip));
	BED_CHECK(!memcmp(ip + u.at, packet_at(&want, want.length - u.length), upper_check_offset(u.proto)));
	BED_CHECK(!memcmp(ip + u.at + u.length - payload, packet_at(&want, want.length - payload), payload));
}

static void exchange(struct history *h, const struct flow *f, bool request, uint8_t flags)
{
	const uint16_t payload = (uint16_t)bed_below(&h->seed, 1200);
	struct packet p;

	families_build(&p, sent_by(f, request), flags, payload);
	if (ip_is_6(packet_at(&p, 14)) && !bed_below(&h->seed, 8))
		packet6_extend(&p, NEXT_OPTIONS, 16);
	judge(pass(h, f, &p, request), received(f, request), flags, payload);
}

static void open_flow(struct history *h, struct flow *f)
{
	const struct lb_server *server;
	struct outcome o;
	struct packet p;
	uint8_t *ip;

	families_build(&p, f->client, f->flags ? TCP_SYN : 0, 0);
	o = families_send(h->bed, &p, false);
	BED_CHECK(bed_is_forwarded(&o));
	server = &h->bed->tables.director.servers[o.server];
	f->server_id = o.server;
	f->forward = o.forward;
	ip = unwrap(h, f, &p, true);
	f->server = families_ends(ip);
	judge(ip, f->server, f->flags ? TCP_SYN : 0, 0);
	if (f->forward >= LB_FORWARD_DR) {
		BED_CHECK(ends_equal(f->server, f->client));
		return;
	}
	BED_CHECK(is_same(f->server.to, director_server_address(server)));
	BED_CHECK(f->server.dport == (server->port_be ? ntohs(server->port_be) : BED_TARGET));
	if (f->forward != LB_FORWARD_FULLNAT)
		BED_CHECK(is_same(f->server.from, f->client.from));
	else if (is_ipv4(f->server.from) || is_same(f->server.from, BED_NODE6))
		BED_CHECK(f->server.sport < 32768 && (!is_ipv4(f->server.from) || is_same(f->server.from, bed_mapped(BED_NODE))));
	else
		BED_CHECK(is_same(f->server.from, IP6(1, 0, 0x11)) && f->client.dport == BED_PORT);
	for (const struct flow *other = h->flows; other < h->flows + FLOWS; other++)
		BED_CHECK(other == f || !other->server_id || other->flags != f->flags || !ends_equal(other->server, f->server));
	exchange(h, f, false, f->flags ? TCP_SYN | TCP_ACK : 0);
	exchange(h, f, true, f->flags);
}

/* Both fragments must have one ID, and make up a right packet. */
static void exchange_fragments(struct history *h, const struct flow *f, bool request)
{
	enum { PAYLOAD = 1500, CUT = 1000 };
	struct packet parts[2], whole;
	struct upper_layer u[2];
	uint8_t *l4;

	families_build(&whole, received(f, request), f->flags, PAYLOAD);
	l4 = packet_at(&whole, 14 + upper_layer(packet_at(&whole, 14)).at);
	h->fragment_id++;
	for (uint32_t i = 0; i < 2; i++) {
		const uint8_t *ip;

		families_build(&parts[i], sent_by(f, request), f->flags, PAYLOAD);
		packet_fragment(&parts[i], h->fragment_id, i * CUT, (i + 1) * CUT);
		ip = pass(h, f, &parts[i], request);
		u[i] = upper_layer(ip);
		BED_CHECK(u[i].offset == i * CUT && u[i].more == !i && u[i].id == u[0].id);
		memcpy(l4 + u[i].offset, ip + u[i].at, u[i].length);
	}
	judge(packet_at(&whole, 14), received(f, request), f->flags, PAYLOAD);
}

/* "Packet too big" or "fragmentation needed" from a router, about a frame. */
static void build_too_big(struct packet *p, const struct packet *about, uint16_t mtu)
{
	const uint8_t *ip = about->bytes + about->head + 14;

	if (ip_is_6(ip))
		packet6_error(p, &(struct error6){IP6(9, 0, 1), addresses_of(ip).from, ERROR6_TOO_BIG, .word = mtu, .quoted = 200},
			      about);
	else
		packet_icmp(p, BED_ROUTER, get32(ip + 12), 3, 4, mtu, about, 200);
}

static uint32_t judge_too_big(const uint8_t *ip, struct ends e)
{
	const uint8_t *icmp = ip + upper_layer(ip).at;

	BED_CHECK(get16(icmp) == (ip_is_6(ip) ? ERROR6_TOO_BIG << 8 : 0x0304) && upper_check_valid(ip));
	BED_CHECK(ends_equal(families_ends(ip), e) && is_same(addresses_of(ip).to, e.to));
	return get32(icmp + 4);
}

/* How much longer a whole packet of one direction becomes (RFC 7915 sections 4.2 and 5.2). */
static int growth(const struct flow *f, bool request)
{
	if (is_ipv4(f->client.from) == is_ipv4(f->server.from))
		return 0;
	if (!is_ipv4(sent_by(f, request).from))
		return -20;
	return 20;
}

/* What an error takes off the MTU. A sender of UDP will make fragments of that size, which get a fragment header. */
static int reserve(const struct flow *f, bool request)
{
	return growth(f, request) > 0 && !f->flags ? 20 + 8 : growth(f, request);
}

/* The error travels in that direction, and is about a packet of the other one. */
static void exchange_error(struct history *h, const struct flow *f, bool request)
{
	struct packet about, p;

	families_build(&about, received(f, !request), f->flags, 1400);
	build_too_big(&p, &about, ROUTER_MTU);
	BED_CHECK((int)judge_too_big(pass(h, f, &p, request), received(f, request)) == ROUTER_MTU - reserve(f, !request));
}

/* The longest packet passes, and one more byte is answered. */
static void exchange_longest(struct history *h, const struct flow *f, bool request, uint32_t mtu)
{
	const int room = (int)(mtu - (request ? tunnel_length(h, f) : 0));
	const uint32_t limit = (uint32_t)(room - growth(f, request));
	const uint16_t payload = (uint16_t)(limit - (is_ipv4(sent_by(f, request).from) ? 20 : 40) - (f->flags ? 20 : 8));
	struct packet p;

	families_build(&p, sent_by(f, request), f->flags, payload);
	judge(pass(h, f, &p, request), received(f, request), f->flags, payload);
	families_build(&p, sent_by(f, request), f->flags, payload + 1);
	BED_CHECK(families_send(h->bed, &p, false).action == LB_DIRECT_ICMP);
	BED_CHECK((int)judge_too_big(packet_at(&p, 14), ends_reverse(sent_by(f, request))) == room - reserve(f, request));
}

static void learn_tunnel_mtu(struct history *h, const struct flow *f)
{
	struct packet tunnelled, p;

	families_build(&tunnelled, f->client, f->flags, 1380);
	pass(h, f, &tunnelled, true);
	build_too_big(&p, &tunnelled, ROUTER_MTU);
	BED_CHECK(families_send(h->bed, &p, false).reason == LB_REASON_SERVER_PATH_MTU);
	exchange_longest(h, f, true, ROUTER_MTU);
	h->bed->tables.director.servers[f->server_id].path_mtu = 0;
}

static void end_flow(struct history *h, struct flow *f)
{
	struct lb_server *server = &h->bed->tables.director.servers[f->server_id];
	struct packet p;

	if (bed_below(&h->seed, 2)) {
		exchange(h, f, true, TCP_RST);
	} else {
		server->state = LB_SERVER_DOWN;
		families_build(&p, f->client, TCP_ACK, 10);
		BED_CHECK(families_send(h->bed, &p, false).action == LB_DIRECT_RESET);
		BED_CHECK(ends_equal(families_ends(packet_at(&p, 14)), ends_reverse(f->client)) &&
			  upper_check_valid(packet_at(&p, 14)));
		server->state = LB_SERVER_ACTIVE;
	}
	f->server_id = 0;
}

static void step(struct history *h, struct flow *f)
{
	const bool request = f->forward >= LB_FORWARD_DR || bed_below(&h->seed, 2);
	const uint32_t what = bed_below(&h->seed, 10);

	if (!f->server_id)
		open_flow(h, f);
	else if (what == 0)
		exchange_fragments(h, f, request);
	else if (what == 1)
		exchange_error(h, f, request);
	else if (what == 2 && f->forward != LB_FORWARD_LOCAL)
		exchange_longest(h, f, request, BED_MTU);
	else if (what == 3 && f->forward >= LB_FORWARD_IPIP)
		learn_tunnel_mtu(h, f);
	else if (what == 4 && f->flags)
		end_flow(h, f);
	else
		exchange(h, f, request, f->flags);
}

/* nat, local and dr take IPv6 clients alone. */
static bool is_dual(uint32_t service)
{
	return service < LB_FORWARD_NAT || service > LB_FORWARD_DR;
}

/* One for each way of forwarding, and a last one with fullnat and affinity. */
static void set_services(struct history *h)
{
	const struct in6_addr sources[] = {BED_NODE6, IP6(1, 0, 0x11)};

	for (uint32_t i = 0; i < FAMILIES_SERVICES; i++) {
		const uint8_t forward = (uint8_t)(i % (LB_FORWARD_GUE + 1));
		const struct director_server servers[] = {families_server(1, forward),
							  is_dual(i) ? bed_server(2, forward, 1) : families_server(2, forward)};

		families_set(h->bed,
			     &(struct director_service){.name = BED_PORT + i,
							.servers = servers,
							.server_count = 2,
							.sources6 = sources,
							.source6_count = i ? 0 : 2,
							.ring_size = 61,
							.balancing = {.scheduler = (uint8_t)bed_below(&h->seed, BALANCING_FO),
								      .affinity_s = i == FAMILIES_SERVICES - 1 ? 600 : 0,
								      .affinity_prefix = 32}});
	}
}

/* The first flows come in pairs whose clients have one name and one port. */
static void make_flows(struct history *h)
{
	struct in6_addr twins[2];

	families_find_twins(h->bed, twins);
	for (uint32_t i = 0; i < FLOWS; i++) {
		const uint32_t service = i / 2 % FAMILIES_SERVICES;
		const bool twin = i < 2 * FAMILIES_SERVICES, ipv4 = !twin && is_dual(service);

		h->flows[i].flags = (i / 2 + h->seed) % 2 ? TCP_ACK : 0;
		h->flows[i].client = (struct ends){twin ? twins[i % 2] : IP6(0xd, 0, i), BED_VIP6, (uint16_t)(40000 + i / 2),
						   (uint16_t)(BED_PORT + service)};
		if (ipv4) {
			h->flows[i].client.from = bed_mapped(BED_CLIENT(i));
			h->flows[i].client.to = bed_mapped(BED_VIP);
		}
	}
}

static void audit(const struct history *h)
{
	const struct lb_director_tables *t = &h->bed->tables.director;
	uint32_t active = 0;

	bed_sweep(h->bed);
	bed_audit(h->bed);
	for (uint32_t id = 1; id <= t->director->next_server; id++)
		active += (uint32_t)*lb_director_load(t, id);
	for (const struct flow *f = h->flows; f < h->flows + FLOWS; f++)
		active -= f->server_id && f->flags;
	BED_CHECK(!active);
}

void families_run(struct bed *b, uint64_t seed, uint32_t steps)
{
	struct history h = {.bed = b, .seed = seed};

	bed_set_timeouts(b, 86400, 86400);
	set_services(&h);
	make_flows(&h);
	for (uint32_t i = 0; i < steps; i++) {
		struct flow *f = &h.flows[bed_below(&h.seed, FLOWS)];
		const bool opens = !f->server_id;

		step(&h, f);
		if (opens) /* so that a flow without replies is established too */
			exchange(&h, f, true, f->flags);
		b->env.now_ns += bed_below(&h.seed, 500) * (BED_SECOND / 1000);
		if (i % 200 == 199)
			audit(&h);
	}
	b->env.now_ns += 86400 * BED_SECOND;
	bed_drain(b);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/history.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lbtables/director/lb_director_host.h"

enum { MACHINES = 6, CLIENTS = 8, PORTS = 4, SLOTS = CLIENTS * PORTS * 2 * HISTORY_SERVICES * 2, RESTS_MAX = 4096, GONE = 0xff };

/* The services share their machines, so that replies of different services can have one tuple. */
struct service {
	bool exists;
	struct director_server server[MACHINES];
	bool listed[MACHINES];
	struct balancing balancing;
	uint32_t sources_be[2], source_count, reloads;
	struct binding {
		struct outcome to;
		uint64_t until;
	} bindings[CLIENTS];
};

enum phase { IDLE, SYN_SENT, ANSWERED, OPEN };

/* A client's tuple, and the connection that uses it now. */
struct slot {
	struct tuple tuple;
	struct service *service;
	uint32_t client;
	bool udp;
	enum phase phase;
	bool fin_client, fin_server;
	bool lingers; /* the director has not seen the last connection end, and may still have its flow */
	bool hashed;  /* the ring chose the server */
	uint32_t reloads;
	uint32_t crowding;   /* the most that crowding_of has been since both ends closed */
	struct outcome seen; /* by the server */
	uint64_t unanswered; /* when the server has first sent since the client did; 0: it has not */
	uint64_t last;       /* when the director saw a packet of it */
};

struct history {
	struct bed *bed, *second;
	struct history_options options;
	struct history_figures *figures;
	uint32_t tcp_s, udp_s;
	uint16_t next_id;
	struct service services[HISTORY_SERVICES];
	struct slot slots[SLOTS];
	struct rest { /* a server's TIME-WAIT */
		struct tuple tuple;
		const struct slot *slot;
		uint64_t until;
	} rests[RESTS_MAX];
	uint32_t rest_count;
	bool had_window;
	bool had_fin[1 << 16]; /* by source port */
};

static uint32_t below(struct history *h, uint32_t bound)
{
	return bed_below(&h->options.seed, bound);
}

static uint64_t now(const struct history *h)
{
	return h->bed->env.now_ns;
}

static bool is_usable(const struct service *s, uint32_t m)
{
	return s->listed[m] && s->server[m].state == LB_SERVER_ACTIVE && s->server[m].weight;
}

static uint8_t state_at(const struct service *s, uint32_t m)
{
	if (!s->listed[m])
		return GONE;
	if (!is_usable(s, m))
		return s->server[m].state == LB_SERVER_ACTIVE ? LB_SERVER_DRAIN : s->server[m].state;
	for (uint32_t other = 0; s->server[m].backup && other < MACHINES; other++)
		if (is_usable(s, other) && !s->server[other].backup)
			return LB_SERVER_STANDBY;
	return LB_SERVER_ACTIVE;
}

static uint8_t state_of(const struct service *s, const struct outcome *o)
{
	const uint32_t m = o->forward == LB_FORWARD_LOCAL ? o->tuple.dport - 9000U : o->server - BED_SERVER(0);

	BED_CHECK(m < MACHINES);
	return s->server[m].forward == o->forward ? state_at(s, m) : GONE;
}

static bool is_same_server(const struct outcome *a, const struct outcome *b)
{
	return a->server == b->server && a->forward == b->forward && a->tuple.dport == b->tuple.dport;
}

static bool is_same_flow(const struct outcome *a, const struct outcome *b)
{
	return bed_is_forwarded(a) && is_same_server(a, b) && tuple_equals(a->tuple, b->tuple);
}

static bool is_one_way(const struct slot *c)
{
	return c->seen.forward >= LB_FORWARD_DR;
}

static struct lb_conn request_key(const struct slot *c)
{
	return (struct lb_conn){.addrs = (uint64_t)htonl(c->tuple.daddr) << 32 | htonl(c->tuple.saddr),
				.ports = (uint32_t)htons(c->tuple.dport) << 16 | htons(c->tuple.sport),
				.word = LB_CONN_LIVE};
}

static struct lb_conn reply_key(const struct slot *c)
{
	const uint32_t server = c->seen.forward == LB_FORWARD_LOCAL ? 0 : c->seen.server;

	return (struct lb_conn){.addrs = (uint64_t)htonl(c->seen.tuple.saddr) << 32 | htonl(server),
				.ports = (uint32_t)htons(c->seen.tuple.sport) << 16 | htons(c->seen.tuple.dport),
				.word = LB_CONN_LIVE | LB_CONN_REPLY};
}

/* How many entries the fullest of the flow's groups has. */
static uint32_t crowding_of(const struct history *h, const struct slot *c)
{
	const struct lb_director_tables *t = &h->bed->tables.director;
	const struct lb_conn keys[] = {request_key(c), reply_key(c)};
	uint32_t used = 0;

	for (uint32_t i = 0; i < 4; i++) {
		const uint32_t group = lb_conn_group(t->director, lb_conn_hash(t->director, &keys[i / 2]), i % 2);

		used = MAX(used, lb_tags_used(t->tags[group]));
	}
	return used;
}

/*
 * Even a table with room has a crowded group now and then, where a closed connection's entries give way sooner. Its leases may be
 * crowded too, and new flows then share a narrow window of ports (lb_port_probe.h).
 */
static void note_shortages(struct history *h)
{
	h->had_window |= h->bed->tables.director.state->port_window != 0;
	for (struct slot *c = h->slots; c < h->slots + SLOTS; c++)
		if (c->phase != IDLE && c->fin_client && c->fin_server)
			c->crowding = MAX(c->crowding, crowding_of(h, c));
}

/* For how many idle seconds the director keeps the flow, at least. */
static uint32_t promise_s(const struct history *h, const struct slot *c)
{
	const bool scarce = h->options.crowded || h->options.few_ports;

	if (c->udp)
		return scarce ? 4 : h->udp_s; /* site_test.c holds a scarce port to its whole timeout */
	if (c->fin_client && c->fin_server && !scarce)
		return c->crowding <= LB_CONN_CROWDED ? 60 : 60U >> (c->crowding - LB_CONN_CROWDED);
	if (c->phase != OPEN || (c->fin_client && (c->fin_server || is_one_way(c))))
		return scarce ? 1 : 60;
	if (is_one_way(c) ? h->options.crowded : c->fin_client || c->fin_server)
		return h->tcp_s < 890 ? h->tcp_s : 890;
	return h->tcp_s;
}

/* Half-open flows give way at any age when they take most ports or entries. */
static bool has_given_way(const struct history *h, const struct slot *c)
{
	const struct lb_director_tables *t = &h->bed->tables.director;
	const struct lb_conn own = request_key(c), mate = reply_key(c);
	const bool lacks_ports = h->options.few_ports || (h->had_window && c->seen.forward == LB_FORWARD_FULLNAT);
	bool request = false, reply = is_one_way(c);

	if (c->udp || c->phase == OPEN || !(h->options.crowded || lacks_ports))
		return false;
	for (const struct lb_conn *e = t->conns; e < t->conns + (size_t)t->groups * LB_CONN_WAYS; e++) {
		const bool leads_back = e->to_addrs == lb_swap_addrs(own.addrs) && e->to_ports == lb_swap_ports(own.ports);

		request |= (e->word & LB_CONN_KIND) == own.word && lb_conn_has_key(e, &own);
		reply |= (e->word & LB_CONN_KIND) == mate.word && lb_conn_has_key(e, &mate) && leads_back;
	}
	return !request || !reply;
}

/* docs/servers.md: the client has ignored its server's retransmissions, or has not followed its close while room is scarce. */
static bool is_abandoned(const struct history *h, const struct slot *c)
{
	const uint64_t patience_s = c->fin_server || h->options.few_ports ? 120 : 299;
	const uint64_t ignored_s = (now(h) - c->unanswered) / BED_SECOND;

	if (c->udp || c->phase != OPEN || is_one_way(c))
		return false;
	if (c->fin_server && now(h) - c->last >= 66 * BED_SECOND && h->options.few_ports)
		return true;
	if (c->fin_server && now(h) - c->last >= 120 * BED_SECOND && h->options.crowded)
		return true;
	return c->unanswered && c->last != c->unanswered && (ignored_s >= patience_s || ignored_s >= h->tcp_s);
}

static bool is_alive(const struct history *h, const struct slot *c)
{
	return c->phase != IDLE && now(h) - c->last <= promise_s(h, c) * BED_SECOND && !has_given_way(h, c) && !is_abandoned(h, c);
}

static void end(struct slot *c, bool lingers)
{
	c->phase = IDLE;
	c->lingers = lingers;
}

/* Frames vary in all that the director has to preserve. */
static struct packet_spec vary(struct history *h, struct tuple t, uint8_t flags)
{
	struct packet_spec s = bed_spec(t, flags);

	s.id = h->next_id++;
	s.tos = (uint8_t)below(h, 256);
	s.ttl = (uint8_t)(2 + below(h, 254));
	s.fragment = below(h, 2) ? FRAG_DF : 0;
	s.payload = (uint16_t)(below(h, 32) ? below(h, 40) : below(h, 1400));
	if (flags == TCP_SYN) /* with data it would never leave its server */
		s.payload = 0;
	s.tcp_options = (uint8_t)below(h, 4);
	s.no_check = !flags && !below(h, 4);
	return s;
}

/* Twice, as when XDP leaves a frame to tc: always if it is answered, else now and then. Or in two fragments. */
static struct outcome transmit(struct history *h, struct tuple t, uint8_t flags, bool from_node)
{
	const bool fragmented = !(flags & TCP_SYN) && !below(h, 12);
	struct packet_spec s = vary(h, t, flags);
	struct outcome o, again;
	struct packet p;
	uint16_t id;

	s.fragment = fragmented ? FRAG_MF : s.fragment;
	packet_build(&p, &s);
	o = bed_send(h->bed, &p, from_node);
	if (o.action == LB_DIRECT_RESET || o.action == LB_DIRECT_ICMP) {
		packet_build(&p, &s);
		BED_CHECK(bed_send(h->bed, &p, from_node).action == o.action);
	}
	if (!bed_is_forwarded(&o) || (!fragmented && below(h, 8)))
		return o;
	id = get16(packet_at(&p, p.length - s.payload - (flags ? 20 + s.tcp_options * 4U : 8) - 16));
	s.fragment = fragmented ? 200 : s.fragment;
	packet_build(&p, &s);
	again = bed_send(h->bed, &p, from_node);
	if (fragmented) {
		BED_CHECK(again.action == o.action && get16(packet_at(&p, p.length - s.payload - 16)) == id);
		again.tuple.sport = o.tuple.sport;
		again.tuple.dport = o.tuple.dport;
		h->figures->fragmented++;
	}
	BED_CHECK(is_same_flow(&again, &o));
	return o;
}

/* No other client's socket at the server has the new flow's tuple. */
static void check_port(struct history *h, const struct slot *c)
{
	for (const struct slot *other = h->slots; other < h->slots + SLOTS; other++)
		BED_CHECK(other == c || other->udp != c->udp || !tuple_equals(other->seen.tuple, c->seen.tuple) ||
			  !is_alive(h, other));
	for (uint32_t i = h->rest_count; !c->udp && i-- > 0;) {
		const bool hit = h->rests[i].until > now(h) && tuple_equals(h->rests[i].tuple, c->seen.tuple);

		BED_CHECK(!hit || h->rests[i].slot == c);
		h->figures->returned += hit;
		if (hit || h->rests[i].until <= now(h))
			h->rests[i] = h->rests[--h->rest_count];
	}
}

static void rest(struct history *h, struct slot *c)
{
	if (!h->options.crowded && !is_one_way(c) && h->rest_count < RESTS_MAX)
		h->rests[h->rest_count++] = (struct rest){c->seen.tuple, c, now(h) + 66 * BED_SECOND};
}

static void check_refusal(struct history *h, const struct slot *c, const struct outcome *o)
{
	if (o->action == LB_DIRECT_DROP) {
		BED_CHECK(o->reason == LB_REASON_DROP_SOURCE_PORTS
			      ? h->options.few_ports
			      : o->reason == LB_REASON_DROP_SERVER_FLOWS && h->options.crowded);
		(*(o->reason == LB_REASON_DROP_SOURCE_PORTS ? &h->figures->no_port : &h->figures->no_room))++;
		return;
	}
	BED_CHECK(o->action == LB_DIRECT_ICMP);
	for (uint32_t m = 0; m < MACHINES; m++)
		BED_CHECK(state_at(c->service, m) != LB_SERVER_ACTIVE ||
			  (o->reason == LB_REASON_SERVERS_FULL && c->service->server[m].max_connections && !c->udp));
	h->figures->no_server++;
}

/* The scheduler or a binding has chosen the server. */
static void check_choice(struct history *h, struct slot *c)
{
	struct service *s = c->service;
	struct binding *binding = &s->bindings[s->balancing.affinity_prefix == 24 ? c->client & 1 : c->client];
	const uint32_t source_be = htonl(c->seen.tuple.saddr);
	const uint8_t state = state_of(s, &c->seen);

	BED_CHECK(state == LB_SERVER_ACTIVE || (state == LB_SERVER_DRAIN && s->balancing.affinity_s));
	if (c->seen.forward == LB_FORWARD_FULLNAT) {
		BED_CHECK(s->source_count ? source_be == s->sources_be[0] || source_be == s->sources_be[s->source_count - 1]
					  : c->seen.tuple.saddr == BED_NODE);
		BED_CHECK(c->seen.tuple.sport >= 1024 && (c->seen.tuple.saddr != BED_NODE || c->seen.tuple.sport < 32768));
	}
	BED_CHECK(c->seen.forward > LB_FORWARD_NAT || c->seen.tuple.dport == BED_TARGET);
	/* A server without a port passes the flow on. */
	c->hashed = !s->balancing.affinity_s && s->balancing.scheduler <= BALANCING_SH && !h->options.few_ports;
	if (!s->balancing.affinity_s || h->options.crowded)
		return;
	if (binding->until > now(h)) {
		BED_CHECK(binding->to.server == c->seen.server && binding->to.forward == c->seen.forward);
		h->figures->bound++;
	}
	*binding = (struct binding){c->seen, now(h) + s->balancing.affinity_s * BED_SECOND};
}

static void begin(struct history *h, struct slot *c)
{
	const struct outcome o = transmit(h, c->tuple, c->udp ? 0 : TCP_SYN, false);

	note_shortages(h);
	if (!bed_is_forwarded(&o)) {
		check_refusal(h, c, &o);
		end(c, c->lingers);
		return;
	}
	c->seen = o;
	c->phase = c->udp ? OPEN : SYN_SENT;
	c->fin_client = c->fin_server = c->hashed = false;
	c->last = now(h);
	c->unanswered = 0;
	c->crowding = 0;
	c->reloads = c->service->reloads;
	check_port(h, c);
	BED_CHECK(state_of(c->service, &o) != LB_SERVER_DOWN && (!c->udp || state_of(c->service, &o) <= LB_SERVER_DRAIN));
	if (!c->lingers)
		check_choice(h, c);
	h->figures->opened[o.forward]++;
	h->figures->renumbered += o.forward != LB_FORWARD_FULLNAT && o.tuple.sport != c->tuple.sport;
}

/* False: the connection has been reset. */
static bool client_sends(struct history *h, struct slot *c, uint8_t flags)
{
	const struct outcome o = transmit(h, c->tuple, flags, false);
	const uint8_t state = state_of(c->service, &c->seen);

	if (state == LB_SERVER_DOWN) {
		BED_CHECK(o.reason == LB_REASON_SERVER_RESET && !bed_is_forwarded(&o));
		h->figures->reset++;
		end(c, false);
		return false;
	}
	BED_CHECK(is_same_flow(&o, &c->seen));
	h->figures->outlived += state > LB_SERVER_DRAIN;
	c->last = now(h);
	c->unanswered = 0;
	return true;
}

static void server_sends(struct history *h, struct slot *c, uint8_t flags)
{
	struct outcome o;

	if (is_one_way(c))
		return;
	o = transmit(h, tuple_reverse(c->seen.tuple), flags, c->seen.forward == LB_FORWARD_LOCAL);
	BED_CHECK(o.action == LB_DIRECT_TO_CLIENT && tuple_equals(o.tuple, tuple_reverse(c->tuple)));
	c->last = now(h);
	c->unanswered = c->unanswered ?: now(h);
}

/* From a router on either side, or from the node's own kernel. */
static void report_error(struct history *h, struct slot *c)
{
	const bool to_server = is_one_way(c) || below(h, 2), from_node = !to_server && c->seen.forward == LB_FORWARD_LOCAL;
	const struct packet_spec s = vary(h, to_server ? tuple_reverse(c->tuple) : c->seen.tuple, c->udp ? 0 : TCP_ACK);
	struct packet quoted, p;
	struct outcome o;

	packet_build(&quoted, &s);
	packet_icmp(&p, from_node ? BED_NODE : BED_ROUTER, s.saddr, 3, 4, 1200, &quoted, 28 + below(h, 1 + s.payload % 64U));
	o = bed_send(h->bed, &p, from_node);
	BED_CHECK(to_server ? is_same_flow(&o, &c->seen)
			    : o.action == LB_DIRECT_TO_CLIENT && tuple_equals(o.tuple, tuple_reverse(c->tuple)));
	h->figures->errors++;
}

static void set_service(struct history *h, struct bed *b, const struct service *s)
{
	struct director_server servers[MACHINES];
	struct director_service service = {.name = BED_PORT + (uint64_t)(s - h->services),
					   .servers = servers,
					   .sources_be = s->sources_be,
					   .source_count = s->source_count,
					   .ring_size = 251,
					   .balancing = s->balancing,
					   .options.tries = 1}; /* retries.c has the model of retries */

	for (uint32_t m = 0; m < MACHINES; m++)
		if (s->listed[m])
			servers[service.server_count++] = s->server[m];
	BED_CHECK(bed_set(b, &service) > 0);
}

/* The second node has missed most reloads, and has no flows. */
static void adopt(struct history *h, const struct slot *c)
{
	const bool continues = is_one_way(c) || c->seen.forward == LB_FORWARD_NAT;
	struct outcome o;

	if (!c->hashed || c->reloads != c->service->reloads)
		return;
	for (uint32_t m = 0; m < MACHINES; m++)
		if (c->service->server[m].max_connections)
			return;
	h->second->env.now_ns += 3600 * BED_SECOND;
	bed_sweep(h->second);
	set_service(h, h->second, c->service);
	o = bed_request(h->second, c->tuple, TCP_ACK);
	BED_CHECK(continues ? bed_is_forwarded(&o) && is_same_server(&o, &c->seen) : o.action == LB_DIRECT_RESET);
	if (o.forward == LB_FORWARD_NAT)
		BED_CHECK(o.tuple.sport == c->tuple.sport &&
			  tuple_equals(bed_reply(h->second, &o, TCP_ACK).tuple, tuple_reverse(c->tuple)));
	h->figures->adopted += continues;
}

static void shake_hands(struct history *h, struct slot *c)
{
	if (!below(h, 4)) { /* the SYN again */
		const bool may_be_refused = c->phase == SYN_SENT && !is_one_way(c) && h->had_fin[c->seen.tuple.sport];

		if (!may_be_refused && state_of(c->service, &c->seen) <=
					   (c->phase == ANSWERED && !is_one_way(c) ? LB_SERVER_DRAIN : LB_SERVER_ACTIVE)) {
			client_sends(h, c, TCP_SYN);
		} else {
			c->lingers = true;
			begin(h, c);
		}
	} else if (c->phase == ANSWERED) {
		if (client_sends(h, c, TCP_ACK))
			c->phase = OPEN;
	} else if (below(h, 16)) {
		server_sends(h, c, TCP_SYN | TCP_ACK);
		c->phase = ANSWERED;
	} else {
		server_sends(h, c, TCP_RST | TCP_ACK);
		end(c, is_one_way(c));
	}
}

static void converse(struct history *h, struct slot *c)
{
	const uint32_t choice = below(h, 40);

	h->had_fin[c->seen.tuple.sport] |= choice >= 22 && choice < 34;
	if (c->fin_client && c->fin_server) {
		server_sends(h, c, TCP_ACK);
		if (client_sends(h, c, TCP_ACK))
			rest(h, c);
		h->figures->closed++;
		end(c, false);
	} else if (choice < 12) {
		client_sends(h, c, TCP_ACK);
	} else if (choice < 22) {
		server_sends(h, c, TCP_ACK);
	} else if (choice < 28) {
		c->fin_client = client_sends(h, c, TCP_FIN | TCP_ACK);
	} else if (choice < 34) {
		server_sends(h, c, TCP_FIN | TCP_ACK);
		c->fin_server = true;
	} else if (choice < 36) {
		report_error(h, c);
	} else if (choice == 36) {
		if (client_sends(h, c, TCP_RST) && !h->options.few_ports)
			rest(h, c);
		end(c, false);
	} else if (choice == 37) {
		server_sends(h, c, TCP_RST);
		end(c, is_one_way(c));
	} else if (choice == 38) {
		adopt(h, c);
	} else if (!below(h, 4)) {
		end(c, true); /* the client has lost power */
	}
}

static void step(struct history *h, struct slot *c)
{
	if (!c->service->exists) {
		BED_CHECK(transmit(h, c->tuple, c->udp ? 0 : TCP_SYN, false).action == LB_DIRECT_SKIP);
	} else if (c->phase == IDLE) {
		begin(h, c);
	} else if (!is_alive(h, c)) {
		end(c, true);
		if (!c->udp && below(h, 2)) /* nothing is promised for this one but right bytes */
			transmit(h, c->tuple, TCP_ACK, false);
	} else if (!c->udp) {
		(c->phase == OPEN ? converse : shake_hands)(h, c);
	} else if (below(h, 2)) {
		below(h, 8) ? server_sends(h, c, 0) : report_error(h, c);
	} else if (state_of(c->service, &c->seen) <= LB_SERVER_DRAIN) {
		client_sends(h, c, 0);
	} else {
		end(c, false);
		begin(h, c);
	}
}

static void change(struct history *h, struct service *s)
{
	static const uint8_t states[] = {LB_SERVER_ACTIVE, LB_SERVER_ACTIVE, LB_SERVER_ACTIVE,
					 LB_SERVER_DRAIN,  LB_SERVER_FAILED, LB_SERVER_DOWN};
	const uint32_t m = below(h, MACHINES), choice = below(h, 16);

	if (choice < 5) {
		s->server[m].state = states[below(h, sizeof(states))];
	} else if (choice < 7) {
		s->listed[m] = below(h, 3);
	} else if (choice < 9) {
		s->server[m] = bed_server(m, below(h, 3) ? (uint8_t)below(h, LB_FORWARD_GUE + 1) : LB_FORWARD_FULLNAT, 1);
	} else if (choice < 11) {
		s->server[m].weight = (uint16_t)below(h, 7);
	} else if (choice == 11) {
		s->server[m].backup = !below(h, 3);
	} else if (choice == 12) {
		s->server[m].max_connections = below(h, 4) ? 0 : 1 + below(h, 8);
	} else if (choice == 13) {
		s->balancing.scheduler = (uint8_t)below(h, below(h, 2) ? BALANCING_FO + 1 : BALANCING_SH + 1);
	} else if (choice == 14) {
		s->balancing.affinity_s = below(h, 2) ? 0 : 1 + below(h, 400);
		s->balancing.affinity_prefix = !s->balancing.affinity_s ? 0 : below(h, 2) ? 24 : 32;
		memset(s->bindings, 0, sizeof(s->bindings));
	} else if (!h->options.few_ports) {
		s->source_count = below(h, 3);
		s->sources_be[0] = htonl(BED_NODE + below(h, 3));
		s->sources_be[1] = htonl(BED_NODE + 3);
	}
}

static void reload(struct history *h)
{
	struct service *s = &h->services[below(h, HISTORY_SERVICES)];
	uint32_t kept = 0;

	do
		change(h, s);
	while (below(h, 2));
	s->reloads++;
	s->exists = below(h, 64);
	for (struct binding *b = s->bindings; b < s->bindings + CLIENTS; b++)
		if (b->until && (!s->exists || state_of(s, &b->to) > LB_SERVER_DRAIN))
			b->until = 0;
	for (struct slot *c = h->slots; !s->exists && c < h->slots + SLOTS; c++)
		if (c->service == s)
			end(c, true);
	for (uint32_t i = 0; i < HISTORY_SERVICES; i++) {
		kept |= (uint32_t)h->services[i].exists << i;
		if (h->services[i].exists && (s == &h->services[i] || !below(h, 4)))
			set_service(h, h->bed, &h->services[i]);
	}
	if (!s->exists || !below(h, 16))
		bed_keep(h->bed, kept);
}

/* A sweep may take UDP flows off a draining server, with their bindings. ends_test.c holds it to the times. */
static void sweep(struct history *h)
{
	for (struct slot *c = h->slots; c < h->slots + SLOTS; c++) /* the sweep hides which groups were crowded */
		if (c->phase == OPEN && c->fin_client && c->fin_server && !is_alive(h, c))
			end(c, true);
	bed_sweep(h->bed);
	for (struct slot *c = h->slots; c < h->slots + SLOTS; c++) {
		if (!c->udp || !bed_is_forwarded(&c->seen) || state_of(c->service, &c->seen) != LB_SERVER_DRAIN)
			continue;
		end(c, true);
		c->service->bindings[c->service->balancing.affinity_prefix == 24 ? c->client & 1 : c->client].until = 0;
	}
}

static void pass_time(struct history *h)
{
	const uint32_t ms_max = below(h, 16) ? 600 : below(h, 8) ? 70000 : 1200000;

	h->bed->env.now_ns += below(h, ms_max) * (BED_SECOND / 1000);
	if (!h->options.unswept && !below(h, 3))
		sweep(h);
	if (!below(h, 16))
		bed_audit(h->bed);
}

static void prepare(struct history *h)
{
	h->tcp_s = 100 + below(h, 2000);
	h->udp_s = 10 + below(h, 200);
	bed_set_timeouts(h->bed, h->tcp_s, h->udp_s);
	if (h->options.few_ports)
		h->bed->tables.director.director->shared_count = 12;
	if (below(h, 2)) /* the ticks wrap */
		h->bed->env.now_ns = (1ULL << (32 + LB_TICK_SHIFT)) - below(h, 1000) * BED_SECOND;
	for (struct service *s = h->services; s < h->services + HISTORY_SERVICES; s++) {
		for (uint32_t m = 0; m < MACHINES; m++) {
			s->server[m] = bed_server(m, (uint8_t)m, 1);
			s->listed[m] = true;
		}
		s->exists = true;
		set_service(h, h->bed, s);
	}
	for (uint32_t i = 0; i < SLOTS; i++) {
		const uint32_t client = i % CLIENTS, port = i / CLIENTS % PORTS, rest = i / CLIENTS / PORTS;

		h->slots[i] = (struct slot){.tuple = {BED_CLIENT((client & 1) << 8 | client), rest & 1 ? BED_VIP : BED_NODE,
						      (uint16_t)(40000 + port), (uint16_t)(BED_PORT + rest / 2 % HISTORY_SERVICES)},
					    .service = &h->services[rest / 2 % HISTORY_SERVICES],
					    .client = client,
					    .udp = rest / 2 >= HISTORY_SERVICES && port < 2};
		if (rest / 2 >= HISTORY_SERVICES && port >= 2)
			h->slots[i].tuple.sport += PORTS;
	}
}

void history_run(struct bed *b, const struct history_options *options, struct history_figures *figures)
{
	struct history *h = calloc(1, sizeof(*h));

	BED_CHECK(h);
	h->bed = b;
	h->second = bed_open(16, ~options->seed);
	h->options = *options;
	h->figures = figures;
	prepare(h);
	for (uint32_t i = 0; i < options->steps; i++) {
		struct slot *c = &h->slots[below(h, SLOTS)];

		if (!below(h, 200))
			reload(h);
		if (!below(h, 60))
			pass_time(h);
		do
			step(h, c);
		while (below(h, 2));
	}
	bed_audit(b);
	bed_drain(b);
	bed_close(h->second);
	free(h);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/forwarders.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CLIENTS = 2, SERVERS = 4, NUMBERS_PER_CONNECTION = 4 };
enum { GROUPS = 32, GROUPS_SWEPT = 8, ROUNDS_PER_RELOAD = 32 };

static _Atomic(const struct forwarded_connection *) owners[SERVERS][FORWARDER_PORTS_MAX];
/* It only grows, so that a server's TIME-WAIT would accept any later SYN. */
static _Atomic uint32_t next_number;

/* The numbers are relative to the connection's first. */
struct segment {
	uint8_t flags;
	uint32_t seq, ack;
};

static struct outcome send_as(struct forwarder *f, const struct forwarded_connection *c, struct tuple t, struct segment segment)
{
	const struct packet_spec s = bed_spec(t, segment.flags);
	struct packet p;
	uint8_t *ip;

	packet_build(&p, &s);
	ip = packet_at(&p, LB_AT_IP);
	put32(packet_at(&p, LB_AT_L4 + LB_TCP_SEQ), c->first_number + segment.seq);
	put32(packet_at(&p, LB_AT_L4 + LB_TCP_ACK_SEQ), c->first_number + segment.ack);
	l4_check_set(ip, l4_length(ip));
	return bed_direct(&f->env, &p, false);
}

static void send_request(struct forwarder *f, const struct forwarded_connection *c, struct segment segment)
{
	const struct outcome o = send_as(f, c, c->tuple, segment);

	BED_CHECK(o.action == LB_DIRECT_TO_SERVER && o.server == c->seen.server && tuple_equals(o.tuple, c->seen.tuple));
}

/* A tunnel's replies do not pass the node. */
static void send_reply(struct forwarder *f, const struct forwarded_connection *c, struct segment segment)
{
	struct outcome o;

	if (c->seen.forward != LB_FORWARD_FULLNAT)
		return;
	o = send_as(f, c, tuple_reverse(c->seen.tuple), segment);
	BED_CHECK(o.action == LB_DIRECT_TO_CLIENT && tuple_equals(o.tuple, tuple_reverse(c->tuple)));
}

static void own_port(const struct forwarded_connection *c, const struct forwarded_connection *was,
		     const struct forwarded_connection *is)
{
	if (c->seen.forward == LB_FORWARD_FULLNAT)
		BED_CHECK(atomic_exchange(&owners[c->seen.server - BED_SERVER(0)][c->seen.tuple.sport - 1024], is) == was);
}

void forwarder_connect(struct forwarder *f, struct forwarded_connection *c)
{
	c->first_number = atomic_fetch_add_explicit(&next_number, NUMBERS_PER_CONNECTION, memory_order_relaxed);
	c->seen = send_as(f, c, c->tuple, (struct segment){TCP_SYN, 0, 0});
	c->open = bed_is_forwarded(&c->seen);
	if (!c->open) {
		f->refused++;
		return;
	}
	f->opened++;
	own_port(c, NULL, c);
	send_reply(f, c, (struct segment){TCP_SYN | TCP_ACK, 0, 1});
	send_request(f, c, (struct segment){TCP_ACK, 1, 1});
}

void forwarder_exchange(struct forwarder *f, const struct forwarded_connection *c)
{
	send_reply(f, c, (struct segment){TCP_ACK, 1, 1});
	send_request(f, c, (struct segment){TCP_ACK, 1, 1});
}

void forwarder_disconnect(struct forwarder *f, struct forwarded_connection *c, bool has_last_ack)
{
	own_port(c, c, NULL);
	send_reply(f, c, (struct segment){TCP_FIN | TCP_ACK, 1, 1});
	send_request(f, c, (struct segment){TCP_FIN | TCP_ACK, 1, 2});
	if (has_last_ack)
		send_reply(f, c, (struct segment){TCP_ACK, 2, 2});
	c->open = false;
}

void forwarder_step(struct forwarder *f)
{
	const uint32_t index = f->steps++ % FORWARDER_CONNECTIONS;
	const uint16_t port = (uint16_t)(40000 + f->number * FORWARDER_CONNECTIONS + index);
	struct forwarded_connection *c = &f->connections[index];

	if (!c->open) {
		c->tuple = (struct tuple){BED_CLIENT(bed_below(&f->seed, CLIENTS)), BED_VIP, port, BED_PORT};
		forwarder_connect(f, c);
	} else if (bed_below(&f->seed, 2)) {
		forwarder_exchange(f, c);
	} else {
		forwarder_disconnect(f, c, bed_below(&f->seed, 8) != 0);
	}
}

static void reload(struct forwarders *site)
{
	struct director_server servers[SERVERS];
	struct director_service service = {.name = BED_PORT, .servers = servers, .ring_size = 61};
	uint64_t *seed = &site->seed;

	for (uint32_t n = 0; n < SERVERS; n++) {
		servers[service.server_count] =
		    bed_server(n, n ? LB_FORWARD_FULLNAT : LB_FORWARD_GUE, (uint16_t)(1 + bed_below(seed, 3)));
		servers[service.server_count].state = bed_below(seed, 4) ? LB_SERVER_ACTIVE : LB_SERVER_FAILED;
		service.server_count += bed_below(seed, 8) != 0;
	}
	service.balancing.scheduler = (uint8_t)bed_below(seed, BALANCING_FO + 1);
	service.balancing.max_connections = bed_below(seed, 2) * 30;
	service.balancing.affinity_s = bed_below(seed, 2) * 5;
	service.balancing.affinity_prefix = 32;
	BED_CHECK(director_set_service(&site->bed->tables.director, &service, bed_route, site->bed) == 1);
	site->reloads++;
}

void forwarders_maintain(struct forwarders *site)
{
	director_sweep(&site->bed->tables.director, site->rounds * GROUPS_SWEPT % GROUPS, GROUPS_SWEPT, site->bed->env.now_ns);
	if (site->rounds++ % ROUNDS_PER_RELOAD == 0)
		reload(site);
}

struct forwarders *forwarders_open(uint64_t seed, uint16_t ports)
{
	struct forwarders *site = calloc(1, sizeof(*site));
	const struct director_server first = bed_server(1, LB_FORWARD_FULLNAT, 1);

	BED_CHECK(site);
	memset(owners, 0, sizeof(owners));
	site->seed = seed;
	site->bed = bed_open(GROUPS, seed);
	site->bed->tables.director.director->shared_count = ports;
	BED_CHECK(bed_set(site->bed, &(struct director_service){.name = BED_PORT, .servers = &first, .server_count = 1}) == 1);
	for (uint32_t i = 0; i < FORWARDERS; i++) {
		site->all[i].number = i;
		site->all[i].seed = seed << 8 | i;
		site->all[i].env = site->bed->env;
	}
	return site;
}

void forwarders_report(const struct forwarders *site)
{
	uint32_t opened = 0, refused = 0;

	for (uint32_t i = 0; i < FORWARDERS; i++) {
		opened += site->all[i].opened;
		refused += site->all[i].refused;
	}
	printf("%u connections, %u refused, %u reloads, %u s\n", opened, refused, site->reloads,
	       (uint32_t)(site->bed->env.now_ns / BED_SECOND));
	BED_CHECK(opened);
}

void forwarders_close(struct forwarders *site)
{
	bed_audit(site->bed);
	bed_drain(site->bed);
	bed_close(site->bed);
	free(site);
}

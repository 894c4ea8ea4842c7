// SPDX-License-Identifier: BSD-2-Clause
/* Between an entry, with this node's ids, ticks and names, and its copy. */
#include "lbtables/copies/internal.h"
#include "lbtables/ip_address.h"
#include "lbtables/rules/ring.h"

enum {
	NS_PER_MS = 1000000,
	TICK_NS = 1 << LB_TICK_SHIFT,
	CACHE_PROBES = 16,
	HANDSHAKE = LB_CONN_LIVE | LB_CONN_RECORD | LB_CONN_UDP
};

static bool is_ipv6(const struct in6_addr *address)
{
	return !IN6_IS_ADDR_V4MAPPED(address);
}

static struct entry handshake_of(const struct entry *e)
{
	struct entry key = entry_opposite(e);

	key.conn.word = e->conn.word >> 32 << 32 | HANDSHAKE;
	return key;
}

void copy_add_handshake(struct lb_env *env, const struct copy *copy, const struct entry *e)
{
	struct entry record = handshake_of(e), old;

	if (!copy->handshake_flags)
		return;
	if (entry_find(env, record, &old) && !lb_conn_remove(env, old.index, old.conn.word))
		return;
	record.conn.word |= copy->handshake_flags & LB_CONN_ANSWERED;
	memcpy(record.conn.numbers, copy->handshake, sizeof(record.conn.numbers));
	record.conn.to_ports = copy->handshake[2];
	entry_insert(env, &record);
}

/* The idle time counts from the middle of the last packet's tick. */
struct copy copy_of_key(const struct copies *c, const struct entry *e)
{
	const int64_t ticks = lb_conn_idle(e->conn.word, (uint32_t)(c->now_ns >> LB_TICK_SHIFT));
	const int64_t idle_ns = ticks * TICK_NS - TICK_NS / 2 + (int64_t)(c->now_ns % TICK_NS);

	return (struct copy){.version = COPY_VERSION,
			     .role = COPY_GONE,
			     .idle_ms = idle_ns > 0 ? (uint32_t)(idle_ns / NS_PER_MS) : 0,
			     .ends = director_ends_of(c->tables, &e->conn, &e->whole),
			     .ports = e->conn.word & LB_CONN_BINDING ? (uint8_t)e->conn.ports : e->conn.ports,
			     .to_ports = e->conn.to_ports,
			     .flags = (e->conn.word & COPY_FLAGS & ~(uint32_t)COPY_STATES) | state_of(e->conn.word)};
}

/* Would the entry mean nothing to another node? is_shared: a peer has it, and must hear of its end. */
static bool is_private(const struct lb_conn *conn, const struct lb_server *server, bool is_shared)
{
	const uint32_t client_be = (uint32_t)conn->addrs, frontend_be = (uint32_t)(conn->addrs >> 32);
	const bool is_translated = !(conn->word & LB_CONN_ONE_WAY);

	if (conn->word & LB_CONN_BINDING) /* it may outlive its server */
		return server->pool != conn->addrs >> 32 || server->addr_be != conn->to_addrs;
	/* The node's own connections go to stand-ins, leave from its address, or are translated even for a dr server. */
	if (server->forward == LB_FORWARD_FULLNAT && client_be == server->source_be && client_be == (uint32_t)conn->to_addrs)
		return !is_shared;
	return (uint16_t)frontend_be == LB_STAND_IN_BE || (is_translated && server->forward >= LB_FORWARD_DR);
}

/* A flow to the node's own server that is not `local` has another source than its client. */
static void encode_forward(struct copy *copy, const struct lb_server *server, uint64_t word)
{
	copy->forward = server->forward;
	if (server->forward != LB_FORWARD_LOCAL)
		return;
	copy->is_local = (word & (LB_CONN_LOCAL | LB_CONN_BINDING)) != 0;
	if (word & LB_CONN_ONE_WAY)
		copy->forward = LB_FORWARD_DR;
	else
		copy->forward = copy->is_local ? LB_FORWARD_NAT : LB_FORWARD_FULLNAT;
}

bool copy_is_ignored(const struct copies *c, const struct entry *e)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry reply;

	if (!lb_conn_awaits_ack(e->conn.word) || !entry_find(&env, entry_opposite(e), &reply))
		return false;
	return lb_conn_ignored_for(e->conn.word, reply.conn.word, (uint32_t)(c->now_ns >> LB_TICK_SHIFT)) > 0;
}

bool copy_encode(const struct copies *c, const struct entry *e, enum copy_role role, struct copy *copy)
{
	struct lb_env env = {.tables = &c->tables->director};
	const uint64_t word = e->conn.word;
	const struct lb_server *server = &env.tables->servers[lb_conn_server(word)];
	const struct lb_pool *pool = &env.tables->pools[server->pool];
	struct entry record;

	if (is_private(&e->conn, server, notes_find(c, e) != NULL))
		return false;
	*copy = copy_of_key(c, e);
	copy->role = (uint8_t)role;
	encode_forward(copy, server, word);
	copy->is_ignored = copy_is_ignored(c, e);
	copy->service = pool->name;
	copy->server = director_server_address(server);
	copy->server_port_be = server->port_be;
	copy->tunnel_port_be = server->tunnel_port_be;
	if (lb_conn_is_half_open(word) && (pool->options & LB_POOL_PROXY) && entry_find(&env, handshake_of(e), &record)) {
		copy->handshake_flags = record.conn.word & (LB_CONN_LIVE | LB_CONN_ANSWERED);
		memcpy(copy->handshake, record.conn.numbers, sizeof(record.conn.numbers));
		copy->handshake[2] = record.conn.to_ports;
	}
	if (copy->is_local && IN6_ARE_ADDR_EQUAL(&copy->ends.frontend, &copy->server)) /* that address goes to no other node */
		return false;
	/* The flows of a removed service or address only wait for their timeouts. */
	if (director_pool_is_removed(pool))
		return false;
	if (!(word & LB_CONN_BINDING) && IN6_IS_ADDR_UNSPECIFIED(&copy->ends.frontend))
		return false;
	return copy_is_valid(copy);
}

static bool has_valid_server(const struct copy *copy)
{
	if (!copy->service || copy->forward == LB_FORWARD_LOCAL || copy->forward > LB_FORWARD_GUE)
		return false;
	if (is_ipv6(&copy->server))
		return address6_pack(&copy->server).half[0];
	return copy->server.s6_addr32[3];
}

static bool has_valid_families(const struct copy *copy)
{
	if (is_ipv6(&copy->ends.client) != is_ipv6(&copy->ends.frontend))
		return false;
	if (copy->forward > LB_FORWARD_DR) /* a tunnel carries either */
		return true;
	if (copy->forward == LB_FORWARD_DR)
		return is_ipv6(&copy->server) == is_ipv6(&copy->ends.client);
	return is_ipv6(&copy->server) == is_ipv6(&copy->ends.source);
}

bool copy_is_valid(const struct copy *copy)
{
	const bool client6 = is_ipv6(&copy->ends.client);
	const bool is_binding = copy->flags & LB_CONN_BINDING;
	const uint32_t prefix_max = client6 ? 128 : 32;

	if (copy->version != COPY_VERSION || copy->role > COPY_GONE || (copy->flags & ~(uint32_t)COPY_FLAGS))
		return false;
	if (client6 && !is_binding && !address6_pack(&copy->ends.client).half[0])
		return false;
	if (copy->role == COPY_GONE)
		return !is_binding;
	if (!has_valid_server(copy))
		return false;
	if (is_binding)
		return copy->flags == LB_CONN_BINDING && copy->ports && copy->ports <= prefix_max;
	if ((copy->flags & LB_CONN_UDP) && (copy->flags & COPY_STATES) > LB_CONN_ANSWERED)
		return false;
	return has_valid_families(copy);
}

/* A server that runs on a node is `local` only there. */
static bool is_server_of(const struct lb_director_tables *t, uint32_t id, const struct copy *copy)
{
	const struct lb_server *s = &t->servers[id];

	if (s->state == LB_SERVER_FREE || t->pools[s->pool].name != copy->service || s->port_be != copy->server_port_be)
		return false;
	if (!ip_address_equals(ip_address_of6(director_server_address(s)), ip_address_of6(copy->server)))
		return false;
	if (s->forward == LB_FORWARD_LOCAL)
		return true;
	if (copy->is_local) /* a program on the service's address has no use for a translated packet */
		return copy->forward != LB_FORWARD_DR || s->forward >= LB_FORWARD_DR;
	return s->forward == copy->forward && s->tunnel_port_be == copy->tunnel_port_be;
}

/* A packet that a peer has placed on this node has made its own flow here. */
static bool fits_local_server(const struct copy *copy)
{
	if (is_ipv6(&copy->ends.client) != is_ipv6(&copy->server))
		return false;
	return (copy->flags & LB_CONN_BINDING) || copy->forward < LB_FORWARD_DR;
}

/* Does the server see the client's own address and port? */
static bool keeps_client(const struct copy *copy)
{
	return IN6_ARE_ADDR_EQUAL(&copy->ends.source, &copy->ends.client) && (uint16_t)copy->to_ports == (uint16_t)copy->ports;
}

/* 0: there is none. A local flow may fit several entries, and would keep a removed one from ever being freed. */
static uint32_t search_server(const struct lb_director_tables *t, const struct copy *copy)
{
	uint32_t removed = 0;

	for (uint32_t id = (t->server_count ?: LB_SERVERS_MAX) - 1; id; id--) {
		if (!is_server_of(t, id, copy))
			continue;
		if (!lb_server_is_removed(t->servers[id].state))
			return id;
		if (!removed)
			removed = id;
	}
	return removed;
}

static enum copy_result find_server(struct copies *c, const struct copy *copy, bool adds, uint32_t *id)
{
	struct lb_director_tables *t = &c->tables->director;
	const uint64_t epoch = copy->is_local ? t->director->next_server + 1ULL : 0; /* a new entry may fit better */
	const uint64_t hash = lb_flow_hash_words(t->director->secret, copy->service + copy->server_port_be,
						 epoch << 32 | director_name_of(t->director, &copy->server));
	uint16_t *first = &c->server_ids[hash % (4 * LB_SERVERS_MAX - CACHE_PROBES)], *slot = first;
	uint32_t pool;

	for (; t->servers[*slot].state != LB_SERVER_FREE && slot < first + CACHE_PROBES; slot++) {
		*id = *slot;
		if (is_server_of(t, *id, copy))
			return COPY_TAKEN;
	}
	pool = director_find(t, copy->service);
	if (!pool)
		return COPY_UNKNOWN;
	*id = search_server(t, copy);
	if (!*id && adds) {
		*id = director_add_removed(t, pool,
					   &(struct director_server){.addr_be = ip_address_to4(ip_address_of6(copy->server)).s_addr,
								     .address6 = copy->server,
								     .port_be = copy->server_port_be,
								     .tunnel_port_be = copy->tunnel_port_be,
								     .forward = copy->forward});
		if (!*id)
			return COPY_FULL;
		c->server_added(c->context, *id);
	}
	if (slot == first + CACHE_PROBES)
		slot = first;
	*slot = (uint16_t)*id;
	return COPY_TAKEN;
}

bool copy_decode_key(const struct copies *c, const struct copy *copy, uint32_t age_ms, struct entry *e)
{
	const int64_t then_ns = (int64_t)c->now_ns - ((int64_t)copy->idle_ms + age_ms) * NS_PER_MS;
	const bool ipv6 = is_ipv6(&copy->ends.client);
	const uint32_t frontend_be = ipv6 ? address6_handle(c->tables, &copy->ends.frontend) : copy->ends.frontend.s6_addr32[3];

	*e = (struct entry){
	    .conn = {.addrs = (uint64_t)frontend_be << 32 | director_name_of(c->tables->director.director, &copy->ends.client),
		     .ports = copy->ports,
		     .to_ports = copy->to_ports,
		     .word = (uint64_t)(then_ns >> LB_TICK_SHIFT) << 32 | LB_CONN_LIVE | copy->flags}};
	if (ipv6) {
		e->conn.word |= LB_CONN_CLIENT6;
		e->whole.client = e->whole.source = address6_pack(&copy->ends.client);
		if (!c->tables->director.ipv6.conns)
			return false;
	}
	return frontend_be || (copy->flags & LB_CONN_BINDING);
}

enum copy_result copy_decode(struct copies *c, const struct copy *copy, uint32_t age_ms, struct entry *e)
{
	const struct lb_director_tables *t = &c->tables->director;
	const bool is_tcp = !(copy->flags & (LB_CONN_UDP | LB_CONN_BINDING));
	const struct lb_server *server;
	enum copy_result result;
	uint32_t id = 0;
	uint64_t word;

	if (!copy_decode_key(c, copy, age_ms, e))
		return COPY_UNKNOWN;
	if (is_ipv6(&copy->server) && !t->ipv6.conns)
		return COPY_UNKNOWN;
	result = find_server(c, copy, is_tcp && copy->role != COPY_RETURNED, &id);
	if (result != COPY_TAKEN || !id)
		return result;
	server = &t->servers[id];
	if (server->forward == LB_FORWARD_LOCAL && !fits_local_server(copy))
		return COPY_TAKEN;
	word = e->conn.word | id << 16;
	if (word & LB_CONN_BINDING) {
		if (word & LB_CONN_CLIENT6)
			lb_conn_key_binding6(t->director, e->whole.client, server->pool, copy->ports, &e->conn);
		else
			lb_conn_key_binding((uint32_t)e->conn.addrs, server->pool, copy->ports, &e->conn);
		e->conn.to_addrs = server->addr_be;
	} else if (server->forward >= LB_FORWARD_DR) {
		word |= LB_CONN_ONE_WAY;
		e->conn.to_addrs = e->conn.addrs;
		e->conn.to_ports = e->conn.ports;
	} else {
		e->conn.to_addrs = (uint64_t)server->addr_be << 32 | director_name_of(t->director, &copy->ends.source);
		if (lb_server_is_ipv6(server))
			e->whole.source = address6_pack(&copy->ends.source);
		if (server->forward == LB_FORWARD_LOCAL && keeps_client(copy))
			word |= LB_CONN_LOCAL;
	}
	if (lb_server_is_ipv6(server) && !(word & LB_CONN_BINDING))
		word |= LB_CONN_SERVER6;
	e->conn.word = word;
	return COPY_TAKEN;
}

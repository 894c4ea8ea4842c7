/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_DIRECTOR_H
#define FL_LBTABLES_DIRECTOR_DIRECTOR_H
/*
 * The writer of the director's tables. It keeps no state outside them, so a new daemon continues where the old one was
 * killed. One thread at a time; readers need no grace period.
 */
#include "lbtables/director/lb_director_tables.h"
#include "lbtables/rules/balancing.h"

enum { DIRECTOR_TCP_TIMEOUT_S = 3 * 3600, DIRECTOR_UDP_TIMEOUT_S = 300, DIRECTOR_GUE_PORT = 6080 };

struct director_config {
	uint8_t mac[6];                        /* the uplink's */
	uint32_t tcp_timeout_s, udp_timeout_s; /* 0: the default */
	uint16_t local_first, local_last;      /* net.ipv4.ip_local_port_range */
	bool has_fullnat;
};
/* Call it first. It also draws the secret of new tables. 0 or a negative errno. */
int director_set_config(struct lb_director_tables *t, const struct director_config *config);

struct director_server {
	uint32_t addr_be; /* 0: it has address6 */
	struct in6_addr address6;
	uint16_t port_be;         /* 0: each published port's target */
	uint16_t tunnel_port_be;  /* LB_FORWARD_GUE */
	uint32_t max_connections; /* 0: the service's */
	uint16_t weight;          /* 0 drains */
	uint8_t forward;          /* enum lb_forward */
	uint8_t state;            /* LB_SERVER_ACTIVE, _DRAIN, _FAILED, _CLOSED, _DOWN or _EJECTED */
	bool backup;              /* takes new flows only while no other server does */
	bool is_director;         /* as in struct lb_server */
	uint16_t rank;            /* of a backup: it takes new flows only while none of a lower rank does */
};
_Static_assert(sizeof(struct director_server) == 36, "no padding, because digests read all bytes");

/* Only the lowest tier that has an active server takes new flows. */
static inline uint32_t director_tier(const struct director_server *server)
{
	return server->backup ? 1U + server->rank : 0;
}

/* Why the server cannot take clients of these families (BALANCING_IPV*), and the cure. NULL: it can. */
const char *director_refusal(const struct director_server *server, uint8_t families);

/* What only a service of servers has (lbtables/rules/server_options.h). All zeros: the defaults. */
struct director_options {
	uint32_t tcp_timeout_s, udp_timeout_s; /* 0: those of struct director_config */
	uint32_t flags;                        /* LB_POOL_PROXY and the like */
	uint32_t gue_port;                     /* 0: DIRECTOR_GUE_PORT */
	uint32_t tries;                        /* as in struct lb_pool */
};

/* Flags that a pool keeps apart from its options. */
enum { DIRECTOR_LOGS_ERRORS = 1 << 17, DIRECTOR_LOGS_ALL = 1 << 18, DIRECTOR_LOGS = DIRECTOR_LOGS_ERRORS | DIRECTOR_LOGS_ALL };

/* enum lb_log */
static inline uint8_t director_log(const struct director_options *options)
{
	if (options->flags & DIRECTOR_LOGS_ALL)
		return LB_LOG_ALL;
	return options->flags & DIRECTOR_LOGS_ERRORS ? LB_LOG_ERRORS : LB_LOG_OFF;
}

/* Of a server whose health check fails. */
static inline uint8_t director_failed_state(const struct director_options *options)
{
	return options->flags & LB_POOL_RESETS ? LB_SERVER_DOWN : LB_SERVER_FAILED;
}

struct director_service {
	uint64_t name; /* ring_name of it */
	const struct director_server *servers;
	uint32_t server_count;
	const uint32_t *sources_be;      /* for fullnat */
	uint32_t source_count;           /* 0: each server's route decides */
	const struct in6_addr *sources6; /* the same for IPv6 servers */
	uint32_t source6_count;
	uint32_t ring_size;         /* 0: by the number of servers */
	struct balancing balancing; /* of which scheduler, affinity, max_connections and announce count */
	struct director_options options;
	bool is_settled; /* the last write of its pool has run to its end */
};

/* Called for a new server's entry before any flow can use it, to set its route and clear its counters. */
typedef void director_added(void *context, uint32_t id);

/*
 * Brings a service's pool to this state, and returns its id for tables_service.pool. -E2BIG: too many servers or
 * sources; -EINVAL: a server is listed twice; -EMFILE: no room for the pool or its servers; -ENOSPC: none for its
 * cells; -EAFNOSUPPORT: IPv6 without its tables; -ENOMEM. A failed call changes nothing.
 */
int director_set_service(struct lb_director_tables *t, const struct director_service *service, director_added *added,
			 void *context);
/* An entry in LB_SERVER_REMOVED, for another node's flows to a server that this one does not list. 0: there is no room. */
uint32_t director_add_removed(struct lb_director_tables *t, uint32_t pool, const struct director_server *server);
/* Removes the servers of all pools but these. keep: a bit for each of LB_POOLS_MAX. */
void director_keep(struct lb_director_tables *t, const uint64_t *keep);
/* Has director_keep left the pool out? Its flows then only wait for their timeouts. */
static inline bool director_pool_is_removed(const struct lb_pool *pool)
{
	return !LB_ONCE(pool->members) && !LB_ONCE(pool->digest);
}
/*
 * For tables that cannot hold the old and the new state at once. The first removes the servers that a service is about to lose, and
 * a ring that is about to change its size, and returns the pool or 0. The second joins the free cells.
 */
uint32_t director_shed(struct lb_director_tables *t, const struct director_service *service);
void director_compact(struct lb_director_tables *t);
/* The cells that a service takes, and a ring so small that the limits on services and servers fit into LB_CELLS_DEFAULT. */
uint32_t director_cells(const struct director_service *service);
uint32_t director_ring_size_small(uint32_t server_count);
/* The cells that its ring takes. */
uint32_t director_ring_size(const struct director_service *service);
/* A service's pool, or 0. */
uint32_t director_find(const struct lb_director_tables *t, uint64_t name);

/* Removed ones count until their last flow has ended. */
bool director_has_servers(const struct lb_director_tables *t, uint32_t pool);

struct director_route {
	uint32_t ifindex; /* 0: there is none */
	uint32_t gateway_be, source_be;
	uint32_t mtu;
	const uint8_t *mac; /* of the next hop if it is resolved and behind the uplink, else NULL */
	bool asks;          /* LB_HOP_ASKS */
	uint8_t prefix;     /* the length of a nat server's subnet; 0: not known */
};
/* Where no route tells it. */
static inline uint8_t director_subnet_guess(bool ipv6)
{
	return ipv6 ? 64 : 24;
}
void director_set_route(struct lb_server *server, const struct director_route *route);
/* Before that, for an IPv6 server that has a route. */
void director_set_route6(struct lb_server6 *server, const struct in6_addr *gateway, const struct in6_addr *source);

/* The node's own sockets get their replies at these addresses, also at a standby and just after a takeover (lb_may_be_reply). */
void director_filter_machine(struct lb_director_tables *t, const struct in6_addr *addresses, uint32_t count);
/* Makes the filter of the servers' addresses anew. */
void director_filter_servers(struct lb_director_tables *t);

/* Removes expired entries of these groups, and keeps the bindings of open flows alive. */
void director_sweep(struct lb_director_tables *t, uint32_t first_group, uint32_t count, uint64_t now_ns);
/* Removes the flow of the client's entry at this index, if that still has this word. */
void director_expire(struct lb_director_tables *t, uint32_t index, uint64_t word);
/* Frees removed servers without flows, and pools without servers. */
void director_free_unused(struct lb_director_tables *t);
/* The same, once a second. It also times drains, and forgets old path MTUs and refusals. */
void director_collect(struct lb_director_tables *t, uint64_t now_ns);
/* No copies will come, so no packet and no port waits for them. */
void director_forget_peers(struct lb_director_tables *t);
/*
 * A server's load counts handshakes as active, for the schedulers, and UDP flows as inactive. This adds to counts what turns
 * the load into open connections and UDP flows in use. It reads the whole table.
 */
void director_correct_active(const struct lb_director_tables *t, uint64_t now_ns, int32_t counts[LB_SERVERS_MAX]);
/* Adds to counts the flows and bindings that keep a draining server from being stopped. It reads the whole table. */
void director_count_uses(const struct lb_director_tables *t, uint64_t now_ns, uint32_t counts[LB_SERVERS_MAX]);
/* Has this address an open TCP connection from one of these ports? It reads the whole table. */
bool director_has_client(const struct lb_director_tables *t, uint32_t addr_be, uint32_t first_port, uint32_t port_count);

/*
 * Brings a larger flow table, with a struct lb_director and loads of its own, up to date with one that it replaces.
 * Programs may use both, but open no flow meanwhile. It may be repeated.
 */
void director_merge(struct lb_director_tables *to, const struct lb_director_tables *from);

/* "fullnat", "nat", "local", "dr", "ipip", "gue" */
const char *director_forward_name(uint32_t forward);
#endif

/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_DIRECTOR_TYPES_H
#define FL_LBTABLES_DIRECTOR_LB_DIRECTOR_TYPES_H
/*
 * The director's tables, as they lie in memory (README.md).
 *
 *   port word --> settings --> pools[] --> cells[] --> servers[], loads[]
 *   tags[group] --> conns[group * 8 + way] ------------^
 *   source, server and their ports --> leases[]
 *
 * With IPv6, pools, servers and conns each have a second table with the same indexes.
 */
#include "lbtables/director/lb_node_port_types.h"
#include "lbtables/director/lb_port_share_types.h"
#include "lbtables/lb_types6.h"

enum {
	LB_POOLS_MAX = 1 << 11,   /* services; id 0 means "none" */
	LB_SERVERS_MAX = 1 << 14, /* of all services, with removed ones that have flows; id 0 means "none" */
	LB_POOL_SERVERS_MAX = 1024,
	LB_POOL_SOURCES_MAX = 64,
	LB_CELLS_DEFAULT = 1 << 23, /* x 2 bytes */
	LB_CONN_WAYS = 8,
	LB_CONN_GROUPS_DEFAULT = 1 << 18, /* x 264 bytes: 2,097,152 entries in 66 MiB */
	LB_CONN_GROUPS_SMALL = 1 << 13,
	LB_CONN_GROUPS_MAX = 1 << 23,
	LB_SERVER_FILTER_WORDS = 1024,
	LB_SOURCE_PORT_FIRST = 1024,
	LB_PORT_PROBES = 128,    /* for a new flow's source port */
	LB_SCARCITY_LEVELS = 16, /* lb_port_probe.h */
	LB_LINE_SHIFT = 3,       /* a cache line has 2^3 words */
	LB_IP_ID_COUNTERS = 64,
	LB_COLLISIONS = 1024,
	LB_FAILURES_IN_LINE = 4,
	LB_RETRIES_DEFAULT = 2,
	LB_TICK_SHIFT = 30, /* the director's tick is 2^30 ns */
	LB_IPIP_LEN = 20,
	LB_GUE_LEN = 20 + 8 + 4, /* to an IPv6 server both are LB_IP6_GROWTH longer */
};

/* Reads a field that the writer changes in place. */
#ifdef __bpf__
#define LB_ONCE(field)       (*(const volatile __typeof__(field) *)&(field))
#define LB_SET(field, value) (*(volatile __typeof__(field) *)&(field) = (value))
#else
#define LB_ONCE(field)       __atomic_load_n(&(field), __ATOMIC_ACQUIRE)
#define LB_SET(field, value) __atomic_store_n(&(field), value, __ATOMIC_RELEASE)
#endif

/* What the kernel's choice of a route depends on, besides the destination. */
enum {
	LB_ROUTING_SOURCE = 1 << 0, /* a rule names a source or an input interface */
	LB_ROUTING_PORTS = 1 << 1,  /* a rule names ports, a protocol or a TOS */
	LB_ROUTING_HASH = 1 << 2,   /* multipath routes hash ports */
	LB_ROUTING_RULES = LB_ROUTING_SOURCE | LB_ROUTING_PORTS,
};

/* How long the packets of an unknown connection are dropped, before the hash adopts it or the node resets it. */
enum lb_awaits { LB_AWAITS_NOTHING, LB_AWAITS_BRIEFLY, LB_AWAITS_ALL_COPIES };
enum { LB_TICKS_COPY = 3 }; /* briefly: at least 2 s */

/* Why a node leaves packets of LB_POOL_BY_ARP alone (lb_defer.h). IPv6's bits lie above IPv4's. */
enum {
	LB_DEFERS_TO_HOLDER = 1 << 0, /* another node holds the addresses, and gets the servers' replies */
	LB_DEFERS_TO_COPIES = 1 << 1, /* the former holder's last ones are on their way */
	LB_DEFERS_IPV6_SHIFT = 2,
	LB_DEFERS_EITHER_TO_COPIES = LB_DEFERS_TO_COPIES | LB_DEFERS_TO_COPIES << LB_DEFERS_IPV6_SHIFT,
};

/* One entry. Each field may change on its own. */
struct lb_director {
	uint64_t secret[2]; /* of the flow table's hash */
	uint64_t mac;       /* the uplink's, as lb_load_mac reads it */
	uint32_t group_mask;
	uint32_t tcp_ticks, udp_ticks; /* idle timeouts */
	/* fullnat's ports at an address that the node's own sockets use too. */
	uint16_t shared_first, shared_count;
	uint8_t reserves;     /* the writer has made those reserved local ports */
	uint8_t defers;       /* LB_DEFERS_* */
	uint16_t took_over;   /* the tick in which the node took an address from a peer; 0: long ago */
	uint32_t next_server; /* the writer's: ids are used in turn, so that a free one rests */
	/* The dpdk driver's: every server lies behind the uplink and takes packets of this length. 0: not so. */
	uint32_t steer_mtu;
	uint16_t routing;   /* LB_ROUTING_* */
	uint8_t awaits;     /* enum lb_awaits */
	uint8_t load_shift; /* for lb_load_place: LB_LINE_SHIFT, or 0 in tables that an earlier release has made */
	/* A bit for each address and port whose replies have been translated, and one for each UDP port of a service that has had
	 * replies at a peer. None is ever cleared (lb_filter.h). */
	uint64_t filter[LB_SERVER_FILTER_WORDS];
};

/* A server's address and port at which a SYN has met a socket that the node did not know (lb_refusal.h). */
struct lb_collision {
	uint32_t tag;    /* of their hash */
	uint32_t tick;   /* of the last such SYN */
	uint32_t client; /* lb_collision_client of that SYN */
	uint32_t owed;   /* collisions, until the node hides another reset */
	uint32_t hidden; /* lb_refusal_name of the last one */
};

/* A cache line for each counter. The failures beside it are seldom written. */
struct lb_state_line {
	uint64_t ip_id;                         /* lb_datagram.h */
	uint64_t failures[LB_FAILURES_IN_LINE]; /* lb_failure.h */
	uint64_t reserved[3];
};

/* One entry, which stays when the flow table grows. Parts that packets write share no cache line with those that they only read. */
struct lb_director_state {
	uint64_t server_addresses[LB_SERVER_FILTER_WORDS]; /* lb_filter.h */
	uint64_t machine_addresses[LB_SERVER_FILTER_WORDS];
	/* The sweep's, while the leases are crowded: the ports that a server's new connections try first. 0: all. */
	uint32_t port_window;
	uint32_t known_ticks[2], reserved[13]; /* for IPv4 and IPv6 servers: lb_share_idle */
	uint16_t scarcity[LB_SERVERS_MAX];     /* lb_probe_first; a server's changes a few times in a tick */
	struct lb_node_ports node_ports;
	/* At lb_cursor_place: the least weight of a pool's round << 32 | the position of its next member. */
	uint64_t cursors[LB_POOLS_MAX];
	struct lb_state_line lines[LB_IP_ID_COUNTERS];
	struct lb_port_loans loans;
	struct lb_collision collisions[LB_COLLISIONS];
};
_Static_assert(sizeof(struct lb_director_state) == 212496, "a new daemon adopts the pinned map, so it cannot grow");

/* Where a word lies in an array of count, so that neighbouring ids get different cache lines. */
lb_inline uint32_t lb_spread(uint32_t id, uint32_t count, uint32_t shift)
{
	return ((id << shift) + (id << shift) / count) % count;
}
lb_inline uint32_t lb_cursor_place(uint32_t pool)
{
	return lb_spread(pool, LB_POOLS_MAX, LB_LINE_SHIFT);
}
lb_inline uint32_t lb_load_place(const struct lb_director *director, uint32_t server)
{
	return lb_spread(server, LB_SERVERS_MAX, director->load_shift);
}

enum lb_pool_scheduler {
	LB_POOL_HASH, /* mh, sh */
	LB_POOL_TURN, /* rr, wrr */
	LB_POOL_LC,
	LB_POOL_WLC,
	LB_POOL_SED,
	LB_POOL_NQ,
	LB_POOL_TWOS,
	LB_POOL_FO,
};

/* A run of cells, as one word: count << 32 | first. */
lb_inline uint32_t lb_run_first(uint64_t run)
{
	return (uint32_t)run;
}
lb_inline uint32_t lb_run_count(uint64_t run)
{
	return (uint32_t)(run >> 32);
}

/* As enum fairlead_service_flags. */
enum {
	LB_POOL_PROXY = 1 << 0,
	LB_POOL_RESTS_PORTS = 1 << 1,
	LB_POOL_ONE_REPLY = 1 << 2,
	LB_POOL_MANY_REPLIES = 1 << 3,
	LB_POOL_RESETS = 1 << 4,
	LB_POOL_PER_DATAGRAM = 1 << 5,
	LB_POOL_NO_HAIRPIN = 1 << 6,
};
enum { LB_POOL_NO_REPLY = LB_POOL_ONE_REPLY | LB_POOL_MANY_REPLIES }; /* both at once */
enum { LB_POOL_BY_ARP = 1 << 7 };                                     /* the nodes announce each of its addresses so */
/* Only a flow can get a header or a reset, so with these the node's own TCP takes the entry path too (lb_dial_server.h). */
enum { LB_POOL_NEEDS_FLOWS = LB_POOL_PROXY | LB_POOL_RESETS };
/*
 * Nodes that use the same sources divide their ports, so that no two give out the same.
 * The options' top byte has this node's share.
 */
enum { LB_POOL_SHARE_SHIFT = 8, LB_POOL_LAST_SHARE_SHIFT = 12, LB_POOL_SHARES_MAX = 16 };

enum lb_log { LB_LOG_OFF, LB_LOG_ERRORS, LB_LOG_ALL };

/* A service's servers. Cells hold server ids and change in place, so a reader checks the server's pool. */
struct lb_pool {
	uint64_t members;    /* in the order of IPVS's list: the last configured server comes first */
	uint64_t ring;       /* empty unless the scheduler hashes */
	uint8_t reserved[6]; /* the programs of earlier releases write it and the next byte, and zeros into the one after */
	uint8_t log;         /* enum lb_log */
	uint8_t tries;       /* of a handshake; 0: the default */
	uint64_t name;       /* hash of the service's name; 0: the entry is free */
	uint64_t digest;     /* the writer's: of the input of members and ring */
	uint32_t affinity_ticks;
	uint16_t top, step; /* wrr: the first round's least weight, and the distance between rounds. rr: 0 */
	uint8_t scheduler;  /* enum lb_pool_scheduler */
	uint8_t prefix;     /* of the client's address, for affinity and the ring; 0: the ring hashes the 5-tuple */
	uint16_t source_count;
	uint8_t prefix6;               /* as prefix, for IPv6 clients */
	bool has_ipv6;                 /* a member has an IPv6 address */
	uint16_t options;              /* LB_POOL_PROXY and the like */
	uint32_t tcp_ticks, udp_ticks; /* 0: those of struct lb_director */
	uint32_t sources_be[LB_POOL_SOURCES_MAX];
};
_Static_assert(sizeof(struct lb_pool) == 320, "");

lb_inline uint32_t lb_pool_retries(const struct lb_pool *pool)
{
	const uint32_t tries = LB_ONCE(pool->tries);

	return tries ? tries - 1 : (uint32_t)LB_RETRIES_DEFAULT;
}

struct lb_pool6 {
	uint64_t source_count;
	struct lb_addr6 sources[LB_POOL_SOURCES_MAX];
};

enum lb_forward {
	LB_FORWARD_FULLNAT,
	LB_FORWARD_NAT,
	LB_FORWARD_LOCAL,
	LB_FORWARD_DR, /* from here on the director sees no replies */
	LB_FORWARD_IPIP,
	LB_FORWARD_GUE,
};

enum lb_server_state {
	LB_SERVER_FREE,
	LB_SERVER_ACTIVE,
	LB_SERVER_DRAIN,   /* keeps all flows and bound clients */
	LB_SERVER_FAILED,  /* by its health check. From here on a server keeps its TCP connections alone */
	LB_SERVER_STANDBY, /* a backup that is not needed */
	LB_SERVER_REMOVED, /* the entry is freed when its last flow ends */
	LB_SERVER_DOWN,    /* its connections are reset */
	/* It fails handshakes. It keeps its place in the ring and takes UDP, but a SYN only as a last resort. */
	LB_SERVER_EJECTED,
	LB_SERVER_DISMISSED, /* removed, and its connections are reset */
	/* Failed, by a check that is only a handshake. A client's handshake shows as much, so a refused client may try it. */
	LB_SERVER_CLOSED,
};

lb_inline bool lb_server_has_failed(uint32_t state)
{
	return state == LB_SERVER_FAILED || state == LB_SERVER_CLOSED;
}

lb_inline bool lb_server_is_removed(uint32_t state)
{
	return state == LB_SERVER_REMOVED || state == LB_SERVER_DISMISSED;
}

lb_inline bool lb_server_keeps_udp(uint32_t state)
{
	return state == LB_SERVER_ACTIVE || state == LB_SERVER_DRAIN || state == LB_SERVER_EJECTED;
}

/* Has the server lost its role, so that both sides of its connections are reset? options: its pool's. */
lb_inline bool lb_server_is_cut_off(uint32_t state, uint32_t options)
{
	if (!(options & LB_POOL_RESETS))
		return false;
	return state == LB_SERVER_DOWN || state == LB_SERVER_STANDBY || state == LB_SERVER_DISMISSED;
}

/* In lb_server.hop, above the MAC: the next hop is resolved and lies behind the uplink. */
#define LB_HOP_UPLINK (1ULL << 48)
/* tc asks the kernel for each packet's route, because it depends on the packet, or its next hop is of the other family. */
#define LB_HOP_ASKS (1ULL << 49)
enum { LB_HOP_PREFIX_SHIFT = 56 }; /* the top byte: the prefix length of a nat server's subnet; 0: not known */

/* A director sends a packet with this TTL to a server that is a director too, which then delivers it to its own program. */
enum { LB_TTL_PLACED = 2 };

struct lb_server {
	uint64_t hop;
	/* With forward and addr6, these four are the server's identity and never change. */
	uint32_t addr_be; /* of an IPv6 server: lb_conn_name of addr6 */
	uint16_t port_be; /* 0: the published port's target */
	uint16_t tunnel_port_be;
	uint16_t pool;
	uint8_t forward; /* enum lb_forward */
	uint8_t state;   /* enum lb_server_state */
	uint16_t weight;
	uint16_t mtu;             /* of the route, less the tunnel's headers */
	uint32_t max_connections; /* 0: no limit */
	uint32_t ifindex;         /* 0: no route leads to it */
	uint32_t gateway_be;      /* the next hop, which may be the server */
	uint32_t source_be;       /* the route's */
	union {
		struct {
			uint16_t path_mtu; /* written by the data plane: what a router told a tunnel; 0: nothing */
			bool is_director;  /* it may be one. Of a local server: other directors place packets on it */
			uint8_t drained;   /* the sweep's: when its drain began */
		};
		uint32_t unusual; /* the fast path tests the first two at once */
	};
	union {
		uint32_t path_mtu_at;
		uint32_t refusal; /* without a tunnel: port << 16 | tick, of the last ICMP error for a datagram to it */
		uint32_t free_s;  /* the sweep's, in a free entry that still has its address */
	};
	struct lb_addr6 addr6; /* zeros: an IPv4 server */
};
_Static_assert(sizeof(struct lb_server) == 64, "one cache line");

lb_inline bool lb_server_is_ipv6(const struct lb_server *server)
{
	return server->addr6.half[0] != 0;
}

lb_inline bool lb_server_needs_tc(const struct lb_server *server)
{
	return (LB_ONCE(server->hop) & (LB_HOP_ASKS | LB_HOP_UPLINK)) == LB_HOP_ASKS;
}

/* The length of the tunnel's headers; 0: there is no tunnel. */
lb_inline uint32_t lb_server_headers(const struct lb_server *server)
{
	if (server->forward < LB_FORWARD_IPIP)
		return 0;
	return (server->forward == LB_FORWARD_IPIP ? LB_IPIP_LEN : LB_GUE_LEN) + (lb_server_is_ipv6(server) ? LB_IP6_GROWTH : 0U);
}

/* The route to an IPv6 server, in place of gateway_be and source_be. */
struct lb_server6 {
	struct lb_addr6 gateway, source;
};

/* A server's flows, in one word of an array of its own: all others << 32 | TCP flows before their first FIN or RST. */
#define LB_LOAD_ACTIVE   1ULL
#define LB_LOAD_INACTIVE (1ULL << 32)

/*
 * One direction of a flow, or a client's binding. Addresses and ports lie as in the packet, source first.
 *
 *   word  63      32 31              30 29     16 15         0
 *         | tick    | LB_CONN_*        | server  | LB_CONN_* |     tick: of the last packet in either direction
 *
 * A binding's addrs is pool << 32 | the masked client, and its ports the prefix length. A record (lb_record.h) has the
 * key of a reply, and TCP's numbers in place of the translation.
 *
 * For an IPv6 address an entry holds a name: the frontend's handle, or else lb_conn_name. An IPv6 client's binding has a
 * hash of its prefix in place of the masked client, and LB_BINDING_IPV6 and more of that hash in its ports.
 */
struct lb_conn {
	uint64_t addrs;
	uint32_t ports;
	uint32_t to_ports;
	union {
		uint64_t to_addrs;
		uint32_t numbers[2]; /* of a record: the client's and the server's */
	};
	uint64_t word; /* 0: the entry is free, or being written */
};
_Static_assert(sizeof(struct lb_conn) == 32, "two per cache line");

/* The whole addresses of an entry with a bit of LB_CONN_IPV6. Both directions have the same. */
struct lb_conn6 {
	struct lb_addr6 client; /* zeros: an IPv4 one */
	struct lb_addr6 source; /* as an IPv6 server sees it */
};
enum { LB_BINDING_IPV6 = 1 << 8 };

enum {
	LB_CONN_LIVE = 1 << 0, /* these four are part of the key */
	LB_CONN_UDP = 1 << 1,
	LB_CONN_REPLY = 1 << 2, /* from the server */
	LB_CONN_BINDING = 1 << 3,
	LB_CONN_KIND = 0xf,
	LB_CONN_ANSWERED = 1 << 4, /* states: lb_conn_with_state */
	LB_CONN_ESTABLISHED = 1 << 5,
	LB_CONN_FIN_CLIENT = 1 << 6,
	LB_CONN_FIN_SERVER = 1 << 7,
	LB_CONN_RESET = 1 << 8,
	LB_CONN_FINS = LB_CONN_FIN_CLIENT | LB_CONN_FIN_SERVER,
	LB_CONN_CLOSING = LB_CONN_FINS | LB_CONN_RESET,
	LB_CONN_ONE_WAY = 1 << 9,  /* there is no entry for replies */
	LB_CONN_LOCAL = 1 << 10,   /* the reply's key has source address 0, because the kernel chooses that address */
	LB_CONN_BOUND = 1 << 11,   /* the flow keeps its client's binding alive */
	LB_CONN_ABORTED = 1 << 12, /* a state: the reset was the server's */
	LB_CONN_CLIENT6 = 1 << 13,
	LB_CONN_SERVER6 = 1 << 14,
	/* The word is as a packet has left it that needs an answer: the first SYN (lb_outcome_server.h), or in an established
	 * connection the server's data (lb_note.h, lb_conn_ignored_for). Any change clears it. */
	LB_CONN_AWAITED = 1 << 15,
	LB_CONN_IPV6 = LB_CONN_CLIENT6 | LB_CONN_SERVER6,
	LB_CONN_ROUTED = 1 << 30, /* the node's conntrack has seen its first packet, and so must see the others (lb_defer.h) */

	LB_CONN_RECORD = LB_CONN_BINDING | LB_CONN_REPLY, /* a kind */
	/* A kind without LB_CONN_LIVE: when an unknown connection's first packet came. Also lb_conn_key_returned and histories. */
	LB_CONN_MISSED = LB_CONN_REPLY,
	LB_CONN_SAID = LB_CONN_RECORD, /* another: the numbers of one end's last segment (lb_proof.h) */
	/* A one-way connection that its server may have reset unseen. It is not active until its client's next packet. */
	LB_CONN_DORMANT = LB_CONN_FIN_SERVER,
	/* UDP has other uses for TCP's states. The reply's entry counts the requests without a reply, and stays at 7. */
	LB_CONN_COUNTED = LB_CONN_RESET,
	LB_CONN_REQUEST = LB_CONN_ESTABLISHED,
	LB_CONN_REQUESTS = LB_CONN_ESTABLISHED | LB_CONN_FINS,
	LB_CONN_NO_REPLY = LB_CONN_ABORTED, /* with LB_CONN_COUNTED: clients share the reply's entry, which drops */
};
/* The source port may be another connection's by now, so the flow passes no payload to its client without a proof (lb_proof.h). */
#define LB_CONN_UNPROVEN (1U << 31)
/* That, after both FINs: the port's lease has the TIME-WAIT, and the entries serve only a repeated FIN. */
#define LB_CONN_FINISHED (LB_CONN_UNPROVEN | LB_CONN_FINS)

lb_inline bool lb_conn_is_finished(uint64_t word)
{
	return (word & LB_CONN_FINISHED) == LB_CONN_FINISHED;
}

lb_inline uint32_t lb_conn_server(uint64_t word)
{
	return (uint32_t)(word >> 16) % LB_SERVERS_MAX;
}
/* Another CPU may have read the clock later. */
lb_inline int32_t lb_conn_idle(uint64_t word, uint32_t now)
{
	return (int32_t)(now - (uint32_t)(word >> 32));
}

/*
 * What a server remembers of a source port's last TCP connection (lb_lease.h).
 *
 *   word  63    24 23     7 6           0
 *         | page  | tick   | LB_LEASE_*  |     page: a hash of both addresses, the server's port and the source port's high byte
 */
struct lb_lease {
	uint64_t word;       /* 0: never used */
	uint32_t client_end; /* the number behind its FIN */
	union {
		uint32_t server_end; /* until the client has acknowledged it */
		uint32_t stamp;      /* from then on: the client's last timestamp */
	};
};

enum {
	LB_LEASE_TAKEN = 1 << 0,
	LB_LEASE_INHERITED = 1 << 1, /* the numbers are the previous connection's, whose TIME-WAIT an unanswered SYN has left */
	LB_LEASE_STAMPED = 1 << 2,
	LB_LEASE_CLIENT_ENDED = 1 << 3,
	LB_LEASE_SERVER_ENDED = 1 << 4,
	LB_LEASE_CLIENT_ACKED = 1 << 5, /* its FIN has been acknowledged */
	LB_LEASE_SERVER_ACKED = 1 << 6,
	LB_LEASE_ACKED = LB_LEASE_CLIENT_ACKED | LB_LEASE_SERVER_ACKED,
	LB_LEASE_NUMBERED = LB_LEASE_INHERITED | LB_LEASE_CLIENT_ENDED, /* with either, client_end holds */

	LB_LEASE_TICK_SHIFT = 7,
	LB_LEASE_PAGE_SHIFT = 24,
	LB_LEASE_FLAGS = (1 << LB_LEASE_TICK_SHIFT) - 1,
	LB_LEASE_TICKS = 1 << (LB_LEASE_PAGE_SHIFT - LB_LEASE_TICK_SHIFT),
};

enum { LB_LEASE_WAYS = 8, LB_LEASE_PAGE = 256, LB_LEASE_PAGE_BUCKETS = LB_LEASE_PAGE / LB_LEASE_WAYS };

/* Those of neighbouring ports. */
struct lb_lease_bucket {
	struct lb_lease way[LB_LEASE_WAYS];
};

/* Beside a flow table of so many groups: a lease for each flow. A node's first table grows long before it needs half of those. */
lb_inline uint32_t lb_lease_buckets(uint32_t groups)
{
	const uint32_t mask = groups > LB_CONN_GROUPS_SMALL ? (groups - 1) / 2 : (groups - 1) / 4;

	return (mask | (LB_LEASE_PAGE_BUCKETS - 1)) + 1;
}

/* The lease that a SYN has chosen. */
struct lb_lease_choice {
	uint64_t old, next; /* its word as it was read, and as the SYN takes it. next 0: the connection goes without */
};

/* A lookup in the flow table. In: addrs, ports, and the kind in word. Out: the entry. */
struct lb_lookup {
	struct lb_conn conn;
	uint64_t hash;
	uint32_t index;
};

/* The servers that a retry may get, besides active ones that have not just failed. It turns to them in this order. */
enum lb_resort {
	LB_RESORT_FAILED = 1 << 0, /* those that have just failed */
	LB_RESORT_EJECTED = 1 << 1,
	LB_RESORT_STANDBY = 1 << 2,
	LB_RESORT_CLOSED = 1 << 3,
	LB_RESORT_ALL = (1 << 4) - 1,
	LB_RESORT_UNTRIED = LB_RESORT_ALL & ~LB_RESORT_FAILED,
};

/* The state of a scheduler's scan (lb_pool.h). */
struct lb_pick {
	uint64_t load; /* of the best server so far */
	uint32_t weight, server;
	uint32_t position; /* behind it */
	uint32_t level;    /* LB_POOL_TURN: the least weight that may be picked */
	uint32_t heaviest; /* of the servers with room */
	uint16_t pool;
	uint16_t first;   /* the scheduler's server, if that has no source port */
	uint16_t after;   /* the scan skips all members up to this one */
	uint16_t avoided; /* a retry's last server, or 0. The next four count only with one */
	uint16_t earlier; /* another server that has failed the handshake, or 0 */
	uint16_t port_be; /* the published one */
	uint32_t now;
	uint8_t resort; /* enum lb_resort */
	bool is_retry;
	bool passed; /* a server was ejected or avoided */
	uint8_t scheduler;
	bool full;           /* a server was at its limit */
	bool unlimited;      /* limits do not apply */
	bool is_last_resort; /* no active server takes the SYN, so resort counts without avoided */
	bool ipv4_only;
};

enum lb_direct_action {
	LB_DIRECT_SKIP,  /* not the director's: lb_uplink decides */
	LB_DIRECT_LEAVE, /* to the kernel as it is, without lb_uplink */
	LB_DIRECT_DROP,
	LB_DIRECT_TO_SERVER,
	LB_DIRECT_TO_CLIENT, /* by route to the translated destination */
	LB_DIRECT_TO_NODE,   /* translated, to the kernel */
	LB_DIRECT_ICMP,      /* as LB_ICMP */
	LB_DIRECT_RESET,
	LB_DIRECT_CUT,   /* to be fragmented to icmp_mtu first */
	LB_DIRECT_IPV6,  /* an IPv4 packet of a flow whose other side is IPv6: lb_direct6 goes on */
	LB_DIRECT_OPEN,  /* no verdict yet: a lookup has missed, and lb_open goes on */
	LB_DIRECT_TRACK, /* the same for a segment of a handshake or a close: lb_track goes on */
	LB_DIRECT_EDIT,  /* the target replaces the TCP segment by lb_directed.segment, and goes on with lb_direct_onward */
	LB_DIRECT_RELAY, /* untranslated, to the neighbour that has the packet's destination */
};

enum { LB_TCP_MAX = 60, LB_PROXY_LEN = 16 + 12, LB_PROXY6_LEN = 16 + 36 };
enum { LB_SEGMENT_KEPT_MAX = 1400 }; /* of a payload that an edit keeps */

/* What a lease needs of a TCP header, in host order. */
struct lb_numbers {
	uint32_t seq, ack, stamp;
	uint16_t payload;
	uint8_t flags; /* 0: the header has not been read */
	bool is_stamped;
};

lb_inline bool lb_number_before(uint32_t a, uint32_t b)
{
	return (int32_t)(a - b) < 0;
}

/* A copy of a packet's TCP header (lb_segment.h). */
struct lb_segment {
	_Alignas(8) uint8_t ip[40];
	uint8_t tcp[LB_TCP_MAX + LB_PROXY6_LEN];
	struct lb_numbers numbers;    /* before any edit. The fast paths read only these */
	uint16_t at, total;           /* the IP headers' length, and the packet's */
	uint16_t pseudo_sum, tcp_sum; /* of an edited one; with a kept payload, their changes */
	uint16_t kept;                /* the payload's length, if the edit keeps it */
	uint8_t link;                 /* the length of what precedes the IP header */
	uint8_t length;               /* of tcp; 0: not read */
	uint8_t stamp_at;             /* in tcp, of the timestamp option; 0: none */
	bool ipv6, fragment;
	bool has_payload;
	bool unstamps; /* the SYN's source port is usable only without that option */
};

/* Has a packet in lb_open a flow already? */
enum lb_repeat { LB_REPEAT_NO, LB_REPEAT_YES, LB_REPEAT_UNKNOWN };

/* A packet in the director, and its verdict. It is this CPU's scratch space, which keeps it off BPF's stack. */
struct lb_directed {
	struct lb_lookup flow;  /* of the packet's direction */
	struct lb_lookup other; /* the opposite direction, or the binding */
	struct lb_lookup record;
	struct lb_fragment_key datagram;
	struct lb_pick pick;
	struct lb_lease_choice lease;
	uint32_t now;
	uint32_t ring;    /* of the published port */
	uint32_t state;   /* what the packet shows, for lb_conn_with_state */
	uint32_t window;  /* of a new flow: for lb_probe_draw */
	uint32_t last;    /* lb_probe_last_of its client's last connection, or 0 */
	uint32_t history; /* lb_retry.h */
	uint16_t options; /* those of its pool */
	bool masquerades; /* it gets a source of the node */
	bool is_short;    /* it has found no free port */
	uint16_t target_port_be;
	bool opening;
	uint8_t reason; /* enum lb_reason */
	uint8_t icmp_type, icmp_code;
	uint16_t icmp_mtu;
	/* For lb_direct_write_tunnel. */
	uint16_t total, id_be, df_be; /* id_be: also a translated fragment's */
	uint8_t tos;
	uint8_t repeat; /* enum lb_repeat */
	uint8_t probe;
	uint8_t tried;  /* the source ports that a new flow has found in use */
	uint8_t lapsed; /* of these: those that give way if no other is free */
	bool placed;    /* the packet's TTL is LB_TTL_PLACED */
	struct lb_segment segment;
};

/* The same for the parts that only lb_direct6 needs. */
struct lb_directed6 {
	struct lb_conn6 flow;     /* a lookup of a client's entry compares the client, and fills in the source */
	struct lb_conn6 found;    /* of the reply's entry that was last read */
	struct lb_conn6 opened;   /* a new flow's, while another is looked up */
	struct lb_addr6 from, to; /* after the translation, if the packet leaves as IPv6 */
	uint64_t hash;            /* of an IPv6 client's packet, the same on every node */
	uint32_t longest;         /* the IP length; with GSO that of a segment */
	uint16_t total;
	int16_t growth; /* by the translation between the families */
	bool ipv6;      /* the packet arrived as IPv6 */
	bool may_cut, may_answer;
	bool plain;    /* whole TCP or UDP */
	bool unsummed; /* IPv4's UDP without a checksum */
	_Alignas(8) uint8_t quote[LB_ICMP_LEN + LB_GUE_LEN + LB_IP6_GROWTH + LB_IP6_LEN + LB_FRAGMENT6_LEN + 4]; /* lb_tunnel6.h */
};
#endif

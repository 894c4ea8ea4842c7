/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_ANNOUNCE_SIMULATOR_H
#define FL_TESTS_UNIT_LBTABLES_ANNOUNCE_SIMULATOR_H
/*
 * A site in memory. The nodes run both halves of the real election; their copies, checks and configuration are models.
 *
 *   node 0 ... node 4     router     server     foreign machine
 *      |         |          |          |           |
 *      +---------+----------+----------+-----------+     a switch that loses frames
 *
 * The nodes announce site.address_count addresses by ARP or neighbour discovery, and one more by a route.
 * With a partner those are IPv4, and one IPv6 address is tied to them.
 */
#include "lbtables/announce/election.h"
#include "tests/unit/lbtables/announce/earlier.h"

enum { NODES = 5, ROUTER = NODES, SERVER, FOREIGN, STATIONS, NOBODY = -1 };
enum { LINK = 2, STEP_MS = 10, ADDRESSES_MAX = 50, FIRST_ADDRESS = 200, INBOX = LB_HEARD_QUEUE };
enum { SECOND_LINK = LINK + 1, PARTNER_ADDRESS = ADDRESSES_MAX - 1 };

/* What a loss applies to. */
enum traffic { ARP = 1, MESSAGES = 2, COPIES = 4, CONTROL = 8, CHECKS = 16, EVERYTHING = 31, OF_PARTNER = 32 };

struct loss {
	uint32_t in_percent, out_percent;
	unsigned int traffic;
	unsigned int spared; /* a bit for each station whose frames pass */
};

/* Only the parts in use are zeroed. */
struct family {
	union {
		struct lb_announce table;
		struct lb_announce6 table6;
	};
	uint32_t link;
	uint32_t inbox_first, inbox_end;
	struct lb_heard inbox[INBOX];
	struct election election;
	struct earlier_node earlier;
};

struct node {
	bool is_powered, has_daemon, is_hung, is_drained;
	bool is_earlier;   /* it runs 9bc188d2 */
	uint32_t unserved; /* besides what its checks find */
	uint8_t handicap;
	bool has_lost_ping[STATIONS]; /* since it began to compete */
	bool finds_server_down;
	bool lacks_servers_route; /* it has nothing to export, and seems no worse to its peers */
	uint32_t contrary_checks;
	uint64_t revision;
	uint64_t applying_ms; /* as in struct election_facts */
	uint64_t started_ms, tick_ms, check_ms, scan_ms;
	uint64_t copied_ms[NODES];     /* when it last got each node's flows */
	uint64_t peer_revision[NODES]; /* as told with those */
	bool is_waiting, exports;
	uint32_t arp_frames; /* that it has sent */
	struct family first, partner;
};

struct site_plan {
	int node_count;
	uint32_t address_count;
	bool ipv6, is_tied;
	uint32_t partner_link; /* LINK or SECOND_LINK; 0: there is no partner */
	bool has_only_tasks;
	bool knows_no_neighbour;
	bool has_foreign;    /* which owns the first address */
	bool suppresses_arp; /* the switch passes no node's broadcast of it to another node, and answers for the neighbours */
	bool drops_messages; /* the switch passes only IP and ARP */
	bool ignores_gratuitous_arp; /* the router */
	unsigned int earlier_nodes;  /* a bit for each */
};

extern struct site {
	struct site_plan plan;
	uint64_t now_ms, random_state;
	uint64_t revision; /* the leader's */
	struct loss losses[STATIONS];
	int router_cache[ADDRESSES_MAX]; /* it never expires */
	const struct earlier_release *earlier;
	struct node nodes[NODES];
} site;

uint32_t random_below(uint32_t bound);

/* network.c */
struct lb_announced network_entry(int station, int address);
struct ip_address network_address(int number, bool ipv6);
bool network_is_partners(const uint8_t *frame);
bool network_passes(int from, int to, unsigned int traffic);
void network_send(int from, const uint8_t *frame, uint32_t length);
/* The router asks for the first address, and returns what its cache then has. */
int network_resolve(void);
/* An untagged claim to the first address, as a switch makes it in a station's name. */
void network_answer_for(int station);

/* nodes.c */
void site_begin(struct site_plan plan);
void site_step(void);
void site_run(uint32_t ms);
/* Of an address, among the nodes with power. */
int site_count_holders(uint32_t address);
/* It boots first if it is off. */
void node_start(int node);
void node_power_off(int node);
void node_set_carrier(int node, bool is_up);
/* True: the frame has become the answer. */
bool node_receive(int node, uint8_t *frame);

static inline struct lb_announced *entry_of(int node)
{
	return &site.nodes[node].first.table.entries[0];
}

static inline struct lb_announced *partner_entry_of(int node)
{
	return &site.nodes[node].partner.table.entries[0];
}
#endif

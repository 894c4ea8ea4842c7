/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_BED_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_BED_H
/*
 * A node with a director on the host, and the real writers of its tables.
 *
 *   clients 203.0.x.y ---- node 192.0.2.10, virtual IP 198.51.100.80 ---- servers 10.0.x.y, MAC 02:01 and the address
 *
 * A service's name is its published port, for TCP and UDP. The target port is 80. Addresses and ports are in host order.
 */
#include "lbtables/director/director.h"
#include "lbtables/lb_host.h"
#include "tests/unit/lbtables/packets.h"

#define BED_NODE             IP4(192, 0, 2, 10)
#define BED_VIP              IP4(198, 51, 100, 80)
#define BED_ROUTER           IP4(192, 0, 2, 1)
#define BED_CLIENT(n)        (IP4(203, 0, 0, 1) + (n))
#define BED_SERVER(n)        (IP4(10, 0, 0, 0) + (n))
#define BED_SECOND           1000000000ULL
#define BED_CHECK(condition) ((condition) ? (void)0 : bed_fail(__FILE__, __LINE__, #condition))

enum { BED_PORT = 8000, BED_TARGET = 80, BED_MTU = 1500, BED_RINGS = 48 };

struct tuple {
	uint32_t saddr, daddr;
	uint16_t sport, dport;
};

struct outcome {
	int action;
	uint8_t reason;
	/* Of a forwarded packet: */
	uint8_t forward;
	uint32_t server;    /* its address */
	struct tuple tuple; /* inside any tunnel. For an ICMP error: the reverse of its quote */
};

struct bed {
	struct lb_tables tables;
	struct tables *writer;
	struct lb_env env;
	uint32_t ifindex;
	/* Stands in for bed_direct in bed_send and bed_reply. May be NULL. */
	struct outcome (*tap)(struct lb_env *env, struct packet *p, bool from_node);
};

_Noreturn void bed_fail(const char *file, int line, const char *condition);
/* FL_SEED, or the time. It is printed. */
uint64_t bed_seed(void);
uint32_t bed_below(uint64_t *seed, uint32_t bound);
uint32_t bed_number(const char *variable, uint32_t otherwise);

/* groups: of the flow table. secret: of its hash, so that a run repeats. */
struct bed *bed_open(uint32_t groups, uint64_t secret);
void bed_close(struct bed *b);
void bed_set_timeouts(struct bed *b, uint32_t tcp_s, uint32_t udp_s);
struct director_server bed_server(uint32_t n, uint8_t forward, uint16_t weight);
/* Gives a server its route: director_added. */
void bed_route(void *bed, uint32_t id);
/* Returns as director_set_service does, and publishes the port. */
int bed_set(struct bed *b, const struct director_service *service);
/* Removes all services but those at BED_PORT plus the bits of kept. */
void bed_keep(struct bed *b, uint32_t kept);
void bed_sweep(struct bed *b);

/* Directs a frame in place. It aborts unless the bytes that come out are right for the action, whatever went in. */
struct outcome bed_direct(struct lb_env *env, struct packet *p, bool from_node);
struct outcome bed_send(struct bed *b, struct packet *p, bool from_node);
/* flags 0: UDP. */
struct packet_spec bed_spec(struct tuple t, uint8_t flags);
struct outcome bed_request(struct bed *b, struct tuple t, uint8_t flags);
/* The server's answer to a request that it got. */
struct outcome bed_reply(struct bed *b, const struct outcome *request, uint8_t flags);

/* Aborts unless tags match entries, loads match a recount, and each flow's server exists. Returns the entries. */
uint32_t bed_audit(const struct bed *b);
/* Removes all services, lets a day pass, and aborts unless everything is free. */
void bed_drain(struct bed *b);

static inline struct tuple tuple_reverse(struct tuple t)
{
	return (struct tuple){t.daddr, t.saddr, t.dport, t.sport};
}
static inline bool tuple_equals(struct tuple a, struct tuple b)
{
	return a.saddr == b.saddr && a.daddr == b.daddr && a.sport == b.sport && a.dport == b.dport;
}
static inline bool bed_is_forwarded(const struct outcome *o)
{
	return o->action == LB_DIRECT_TO_SERVER || o->action == LB_DIRECT_TO_NODE || o->action == LB_DIRECT_TO_CLIENT;
}
#endif

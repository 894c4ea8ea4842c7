/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_FAMILIES_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_FAMILIES_H
/*
 * The bed with IPv6, and a random history of flows in and across both families against a model.
 *
 *   clients 2001:db8:c:x::y ---- node 2001:db8:1::10, virtual IP 2001:db8:80::80 ---- servers 2001:db8:5::n
 *
 * An IPv4 address is IPv4-mapped here. outcome.server is the server's id, and outcome.tuple is not set.
 */
#include "lbtables/director/ends.h"
#include "tests/unit/lbtables/director/bed.h"
#include "tests/unit/lbtables/packets6.h"

#define BED_NODE6 IP6(1, 0, 0x10)
#define BED_VIP6  IP6(0x80, 0, 0x80)

enum { FAMILIES_SERVICES = 7 };

struct ends {
	struct in6_addr from, to;
	uint16_t sport, dport;
};

/* As bed_open, bed_server and bed_set. The port is published in both families. */
struct bed *families_open(uint32_t groups, uint64_t secret);
struct director_server families_server(uint32_t n, uint8_t forward);
void families_route(void *bed, uint32_t id);
void families_set(struct bed *b, const struct director_service *service);

/* flags 0: UDP. IPv4 has DF. */
void families_build(struct packet *p, struct ends e, uint8_t flags, uint16_t payload);
/* Of a packet that has ports; for an ICMP error those of the reverse of its quote. */
struct ends families_ends(const uint8_t *ip);
/* Two clients that the flow table gives one name. */
void families_find_twins(const struct bed *b, struct in6_addr twins[2]);

/* Directs a frame in place. */
struct outcome families_direct(struct lb_env *env, struct packet *p, bool from_node);
/* The same through the bed's tap. */
struct outcome families_send(struct bed *b, struct packet *p, bool from_node);

/* Sets FAMILIES_SERVICES services from BED_PORT on, and aborts at the first wrong frame. */
void families_run(struct bed *b, uint64_t seed, uint32_t steps);

static inline struct ends ends_reverse(struct ends e)
{
	return (struct ends){e.to, e.from, e.dport, e.sport};
}
static inline bool ends_equal(struct ends a, struct ends b)
{
	return !memcmp(&a, &b, sizeof(a));
}
static inline struct in6_addr bed_mapped(uint32_t address)
{
	return director_mapped(htonl(address));
}
#endif

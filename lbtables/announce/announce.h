/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ANNOUNCE_ANNOUNCE_H
#define FL_LBTABLES_ANNOUNCE_ANNOUNCE_H
/* Which addresses a mesh announces, and what the table of lb_announce.h says about them. Pure. */
#include "lbtables/announce/lb_announce6.h"
#include "lbtables/ip_address.h"
#include "lbtables/rules/balancing.h"

enum {
	ANNOUNCE_HOLDER_MS = 2100,        /* an address is vacant once its holder has been silent for so long */
	ANNOUNCE_FOREIGN_PROBE_MS = 5000, /* between the probes for an address that a foreign machine has */
	ANNOUNCE_VIAS_MAX = 4096,         /* addresses times nodes: each pair takes an entry of the index */
};

/* then_ms 0: never. */
static inline bool announce_is_within(uint64_t then_ms, uint64_t span_ms, uint64_t now_ms)
{
	return then_ms && now_ms < then_ms + span_ms;
}

/* The holder's VTEP as far as this node knows, or 0. */
uint32_t announce_holder(const struct lb_announce *table, const struct lb_announced *entry, uint64_t now_ms);
/* Has a machine outside the cluster claimed the address lately? */
bool announce_has_foreign(const struct lb_announced *entry, uint64_t now_ms);
/* Does this standby follow a holder that has another key? */
bool announce_holder_has_other_key(const struct lb_announced *entry, uint64_t now_ms);

/* A service's announced address at index, of both families together; IPv4 comes first. Not set: there are no more. */
struct ip_address announce_address(const struct balancing *options, uint32_t index);
/* How many addresses so many nodes can announce. */
uint32_t announce_room(uint32_t nodes);

/* The different addresses that services announce, up to one too many. All zeros at first. */
struct announce_tally {
	uint32_t count;
	struct ip_address addresses[LB_ANNOUNCED_MAX + 1];
};
void announce_tally_add(struct announce_tally *tally, const struct balancing *options);
/* -EINVAL: they are too many for so many nodes. */
int announce_tally_check(const struct announce_tally *tally, uint32_t nodes, struct error *error);
#endif

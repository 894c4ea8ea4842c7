/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_SOURCES_H
#define FL_DATAPLANE_SYNC_SOURCES_H
/* The sources that move between the nodes, and which of them this one holds. */
#include "dataplane/dataplane.h"
#include "lbtables/loans/loans.h"

enum { SYNC_SOURCES_MAX = LB_POOLS_MAX * 4 }; /* the node knows nothing of further ones */

enum source_place { SOURCE_UNKNOWN /* or it never moves */, SOURCE_HERE, SOURCE_ELSEWHERE };

struct sync_source {
	struct ip_address address;
	uint32_t name;     /* as in a flow's entry */
	bool is_own;       /* behind ECMP */
	uint8_t udp_ports; /* enum dp_source_ports; DP_PORTS_OF_PEER too if none of its services has UDP */
	uint8_t place;     /* enum source_place */
};

/* All zeros at first. */
struct sync_sources {
	struct sync_source *at; /* in the order of their names */
	uint32_t count;
	uint32_t timeout_s; /* the longest of their services with UDP */
};

struct sync_holdings {
	uint64_t looked_ns;
	struct loan_facts facts[2]; /* for IPv4 and IPv6 */
	uint64_t held[SYNC_SOURCES_MAX / 64];
};

/* -ENOMEM changes nothing. */
int sync_sources_follow(struct sync_sources *sources, const struct dp_mesh *mesh, const struct lb_director *director);
/* It changes nothing, and without sources it makes no system call. 0 or a negative errno. */
int sync_sources_look(const struct sync_sources *sources, const char *pin_dir, struct sync_holdings *holdings);
/* Takes that result. Returns 1 << enum source_place for each place to which a source has moved. */
uint32_t sync_sources_take(struct sync_sources *sources, const struct sync_holdings *holdings);
enum source_place sync_sources_place(const struct sync_sources *sources, uint32_t name);
/* Does the node hold it, or is it the node's own, which comes home? */
bool sync_sources_get_replies(const struct sync_sources *sources, uint32_t name);
void sync_sources_free(struct sync_sources *sources);
#endif

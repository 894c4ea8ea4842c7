/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_LIST_H
#define FL_DATAPLANE_ANNOUNCE_LIST_H
/*
 * The addresses that a mesh's services announce, and the mesh in which every node has them. A node forwards
 * an address whether or not it announces it, so a takeover changes no table. Pure.
 */
#include "dataplane/dataplane.h"
#include "lbtables/announce/announce.h"

struct announce_item {
	struct ip_address address;
	uint8_t methods; /* LB_ANNOUNCE_* */
	bool is_away;    /* with LB_ANNOUNCE_HOMED: its home is another node */
	bool is_vtep;    /* or another node's own IPv6 address: a mistake, which must not cut that node off */
};

struct announce_list {
	struct dp_mesh mesh;
	struct announce_item *items; /* ascending, so IPv4 comes first */
	uint32_t count, skipped;     /* all nodes skip the same ones: the highest */
	uint32_t ipv4_count;         /* of count */
	struct in_addr *addresses;   /* for mesh */
	struct lb_via *vias;
	struct dp_via6 *vias6;
	/* The driver sets these on a node with servers. The bits, one for each pool with a usable server, outlive the announcer. */
	const struct lb_director_tables *director;
	const uint64_t *usable_pools;
	const bool *awaits_flows; /* likewise */
};

/* mesh must outlive the list. 0 or -ENOMEM; free the list in both cases. */
int announce_list_make(const struct dp_mesh *mesh, struct announce_list *list);
void announce_list_free(struct announce_list *list);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_ANNOUNCER_H
#define FL_DATAPLANE_ANNOUNCE_ANNOUNCER_H
/*
 * The driver's part in announcing addresses: it keeps the pinned tables, the tc filters and the routes in
 * line with the mesh and the machine's interfaces. All three outlive the daemon. One thread at a time.
 */
#include "dataplane/announce/list.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/sync/board.h"

struct announcer; /* NULL while no address is announced */

/* What the rest of the driver knows. The pointers outlive the announcer. */
struct announcing_node {
	bool is_alone; /* no other node is alive */
	bool has_servers;
	uint32_t unusable_servers;
	uint32_t mtu; /* of the uplink */
	int events;   /* an epoll set that wakes for announcer_work */
	struct sync_board *board;
	struct neighbours *neighbours;
};

/* Call it once the tables forward the list's addresses. It creates, adopts or removes *announcer.
 * pin_dir must outlive the announcer. */
int announcer_apply(struct announcer **announcer, const char *pin_dir, const struct announce_list *list,
		    struct announcing_node node, struct error *error);
/* An apply begins, which may take seconds. The next announcer_apply or announcer_work ends it. announcer may be NULL. */
void announcer_expect_apply(struct announcer *announcer);
/* At least once a second. links_changed: interfaces or their addresses may have changed. */
void announcer_work(struct announcer *announcer, bool links_changed, struct announcing_node node);
/* The tables have grown. The former director must stay mapped until this call. */
void announcer_follow_director(struct announcer *announcer, struct lb_director *director);
/* Would the kernel route this interface's packets for an announced address by another link, and by the same one in any role? */
bool announcer_routes_from(const struct announcer *announcer, uint32_t ifindex);
/* Changes when the node has taken an address over. announcer may be NULL. */
uint32_t announcer_takeovers(const struct announcer *announcer);
/* Do the packets for this address go to its holder alone, and was that last another node? announcer may be NULL. */
bool announcer_is_standby(const struct announcer *announcer, struct ip_address address);
/* The addresses stay announced. */
void announcer_close(struct announcer *announcer);
/* Removes routes, filters, multicast memberships and the tables at once. */
void announcer_detach(const char *pin_dir);
#endif

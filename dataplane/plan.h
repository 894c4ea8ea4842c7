/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_PLAN_H
#define FL_DATAPLANE_PLAN_H
/*
 * A struct dp_mesh that owns its lists, as the library and a cluster's node build it. A function that gets no memory
 * sets failed, and the builder asks for that at its end. One thread at a time.
 */
#include "dataplane/dataplane.h"

struct dp_plan {
	struct dp_mesh dp;
	bool failed;
	/* dp's lists, for writing. */
	struct dp_service *services;
	struct in_addr *addresses, *peers;
	uint32_t *peer_mtus;
	bool *peers_down;
	struct in6_addr *vteps6;
	struct lb_via *vias;
	struct dp_via6 *vias6;
	void **blocks; /* of dp_plan_take */
	size_t block_count;
};

/* Starts a plan with room for so many nodes and services. False: no memory. Free it either way. */
bool dp_plan_begin(struct dp_plan *plan, size_t nodes, size_t services);
void dp_plan_free(struct dp_plan *plan);
#define AUTO_PLAN __attribute__((cleanup(dp_plan_free)))
/* Zeroed room that lasts as long as the plan. NULL: no memory. */
void *dp_plan_take(struct dp_plan *plan, size_t count, size_t size);

/* Adds an own address and its way in by dp.vtep, unless the plan has the address. */
void dp_plan_add_address(struct dp_plan *plan, struct in_addr address);
bool dp_plan_has_address(const struct dp_plan *plan, struct in_addr address);
void dp_plan_add_via(struct dp_plan *plan, struct in_addr address, struct in_addr vtep);
void dp_plan_add_vias6(struct dp_plan *plan, const struct in6_addr *addresses, size_t count, struct in_addr vtep);
void dp_plan_add_peer(struct dp_plan *plan, struct in_addr vtep, uint32_t mtu, bool down);
#endif

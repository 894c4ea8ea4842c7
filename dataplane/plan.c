// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/plan.h"

#include "lbtables/array.h"

void *dp_plan_take(struct dp_plan *plan, size_t count, size_t size)
{
	void *block = ARRAY_ROOM(plan->blocks, plan->block_count) ? calloc(count + 1, size) : NULL;

	if (block)
		plan->blocks[plan->block_count++] = block;
	plan->failed |= !block;
	return block;
}

bool dp_plan_begin(struct dp_plan *plan, size_t nodes, size_t services)
{
	struct dp_mesh *dp = &plan->dp;

	*plan = (struct dp_plan){0};
	dp->services = plan->services = dp_plan_take(plan, services, sizeof(*plan->services));
	dp->peers = plan->peers = dp_plan_take(plan, nodes, sizeof(*plan->peers));
	dp->peer_mtus = plan->peer_mtus = dp_plan_take(plan, nodes, sizeof(*plan->peer_mtus));
	dp->peers_down = plan->peers_down = dp_plan_take(plan, nodes, sizeof(*plan->peers_down));
	dp->vteps6 = plan->vteps6 = dp_plan_take(plan, nodes, sizeof(*plan->vteps6));
	/* The drivers add counts to these, so they are not NULL while the lists are empty. */
	dp->addresses = dp_plan_take(plan, 0, sizeof(*dp->addresses));
	dp->vias = dp_plan_take(plan, 0, sizeof(*dp->vias));
	dp->vias6 = dp_plan_take(plan, 0, sizeof(*dp->vias6));
	return !plan->failed;
}

void dp_plan_free(struct dp_plan *plan)
{
	for (size_t i = 0; i < plan->block_count; i++)
		free(plan->blocks[i]);
	free((void *)plan->blocks);
	free(plan->addresses);
	free(plan->vias);
	free(plan->vias6);
	*plan = (struct dp_plan){0};
}

bool dp_plan_has_address(const struct dp_plan *plan, struct in_addr address)
{
	for (uint32_t i = 0; i < plan->dp.address_count; i++)
		if (plan->addresses[i].s_addr == address.s_addr)
			return true;
	return false;
}

void dp_plan_add_address(struct dp_plan *plan, struct in_addr address)
{
	if (dp_plan_has_address(plan, address))
		return;
	plan->failed |= !ARRAY_ADD(plan->addresses, plan->dp.address_count, address);
	plan->dp.addresses = plan->addresses;
	dp_plan_add_via(plan, address, plan->dp.vtep);
}

void dp_plan_add_via(struct dp_plan *plan, struct in_addr address, struct in_addr vtep)
{
	plan->failed |= !ARRAY_ADD(plan->vias, plan->dp.via_count, (struct lb_via){address.s_addr, vtep.s_addr});
	plan->dp.vias = plan->vias;
}

void dp_plan_add_vias6(struct dp_plan *plan, const struct in6_addr *addresses, size_t count, struct in_addr vtep)
{
	for (size_t i = 0; i < count; i++) {
		plan->failed |= !ARRAY_ADD(plan->vias6, plan->dp.via6_count, (struct dp_via6){addresses[i], vtep});
		plan->dp.vias6 = plan->vias6;
	}
}

void dp_plan_add_peer(struct dp_plan *plan, struct in_addr vtep, uint32_t mtu, bool down)
{
	plan->peer_mtus[plan->dp.peer_count] = mtu;
	plan->peers_down[plan->dp.peer_count] = down;
	plan->peers[plan->dp.peer_count++] = vtep;
}

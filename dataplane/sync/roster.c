// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/roster.h"

#include "dataplane/clock.h"
#include "lbtables/packet/vtep6.h"

enum { PEERS_MAX = DP_SYNC_NODES_MAX - 1 };

/* The peers before the change. Those that stay have left no channel here. */
struct earlier {
	struct dp_sync status;
	struct sync_peer at[PEERS_MAX];
};

struct ip_address sync_roster_address(const struct dp_mesh *mesh, struct in_addr vtep)
{
	for (uint32_t i = 0; i < mesh->vtep6_count; i++)
		if (vtep_of(ip_address_of6(mesh->vteps6[i])).s_addr == vtep.s_addr)
			return ip_address_of6(mesh->vteps6[i]);
	return ip_address_of4(vtep);
}

const struct dp_sync_peer *sync_roster_find(const struct dp_sync *status, uint32_t vtep_be)
{
	for (uint32_t i = 0; i < status->peer_count; i++)
		if (status->peers[i].vtep_be == vtep_be)
			return &status->peers[i];
	return NULL;
}

static bool is_member(const struct dp_mesh *mesh, uint32_t vtep_be)
{
	for (uint32_t i = 0; i < mesh->peer_count; i++)
		if (mesh->peers[i].s_addr == vtep_be)
			return true;
	return false;
}

/* These two return the peer's new index. */
static uint32_t keep(struct sync_peers *all, struct earlier *earlier, uint32_t old)
{
	const uint32_t index = all->status.peer_count++;

	all->status.peers[index] = earlier->status.peers[old];
	all->at[index] = earlier->at[old];
	earlier->at[old] = (struct sync_peer){0};
	return index;
}

static uint32_t add(struct sync_peers *all, struct ip_address address, uint32_t vtep_be)
{
	const uint32_t index = all->status.peer_count++;

	all->opened_ms = dp_now_ms();
	all->status.peers[index] = (struct dp_sync_peer){.address = address, .vtep_be = vtep_be, .state = DP_SYNC_UNREACHABLE};
	all->at[index] = (struct sync_peer){.scan_ms = all->opened_ms};
	return index;
}

static void add_member(struct sync_peers *all, struct earlier *earlier, const struct dp_mesh *mesh, uint32_t member)
{
	const struct in_addr vtep = mesh->peers[member];
	const struct ip_address address = sync_roster_address(mesh, vtep);
	const struct dp_sync_peer *known = sync_roster_find(&earlier->status, vtep.s_addr);
	uint32_t index;

	if (known && ip_address_equals(known->address, address))
		index = keep(all, earlier, (uint32_t)(known - earlier->status.peers));
	else
		index = add(all, address, vtep.s_addr);
	all->at[index].left_ms = 0;
	all->status.peers[index].is_down = mesh->peers_down && mesh->peers_down[member];
}

static void add_former_member(struct sync_peers *all, struct earlier *earlier, uint32_t old)
{
	const uint32_t index = keep(all, earlier, old);
	struct sync_peer *p = &all->at[index];

	channel_close(&p->channels[SYNC_TO]);
	channel_close(&p->channels[SYNC_UNPROVEN]);
	if (!p->left_ms)
		p->left_ms = dp_now_ms();
	all->status.peers[index].is_down = true;
}

void sync_roster_follow(struct sync_peers *all, const struct dp_mesh *mesh)
{
	struct earlier earlier = {.status = all->status};

	memcpy(earlier.at, all->at, sizeof(earlier.at));
	all->status.peer_count = 0;
	if (mesh->sync_port)
		for (uint32_t i = 0; i < mesh->peer_count && i < PEERS_MAX; i++)
			add_member(all, &earlier, mesh, i);
	for (uint32_t old = 0; old < earlier.status.peer_count; old++) {
		if (!is_member(mesh, earlier.status.peers[old].vtep_be) && all->status.peer_count < PEERS_MAX)
			add_former_member(all, &earlier, old);
		for (int which = 0; which < SYNC_CHANNELS; which++)
			channel_close(&earlier.at[old].channels[which]);
	}
	sync_lending_follow_roster(all);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/tunnel/rotation.h"

static bool has(const struct dp_keys *keys, uint32_t epoch)
{
	return epoch && keys->slot[dp_key_slot(epoch)].epoch == epoch;
}

static const struct dp_key *older_of(const struct dp_keys *keys)
{
	return &keys->slot[dp_key_slot(dp_keys_newest(keys) + 1)];
}

static bool is_settled(const struct dp_keys *keys, uint32_t epoch)
{
	return has(keys, epoch) && (!older_of(keys)->epoch || older_of(keys)->idle);
}

uint32_t rotation_epoch(const struct dp_keys *own, const struct dp_encryption *cluster, bool due)
{
	const uint32_t mine = dp_keys_newest(own);
	bool settled = is_settled(own, mine);
	uint32_t newest = mine ? mine : 1;

	for (uint32_t i = 0; i < cluster->peer_count; i++) {
		const struct dp_key_peer *peer = &cluster->peers[i];

		if (dp_keys_newest(&peer->keys) > newest)
			newest = dp_keys_newest(&peer->keys);
		settled = settled && (peer->down || is_settled(&peer->keys, mine));
	}
	return newest == mine && due && settled && mine < UINT32_MAX ? mine + 1 : newest;
}

uint32_t rotation_way(const struct dp_keys *own, const struct dp_keys *peer, uint32_t before, bool shaken)
{
	const uint32_t newest = dp_keys_newest(own), older = older_of(own)->epoch;

	if (!has(peer, older))
		return has(peer, newest) ? newest : 0;
	return has(peer, newest) && (shaken || before == newest) ? newest : older;
}

bool rotation_keeps_peer(const struct dp_keys *own, unsigned int slot, const struct dp_keys *peer, uint32_t way)
{
	const uint32_t epoch = own->slot[slot].epoch;

	if (!has(peer, epoch))
		return false;
	return epoch == dp_keys_newest(own) || way == epoch || !peer->slot[slot].idle;
}

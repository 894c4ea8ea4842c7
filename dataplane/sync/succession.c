// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/succession.h"

#include <sys/param.h>

#include "dataplane/clock.h"
#include "dataplane/sync/peers.h"

enum { PROBES_WAIT_MS = 10 }; /* until the peers know that the node wants the clients' answers */

static bool is_elsewhere(const void *sources, uint32_t source_be)
{
	return sync_sources_place(sources, source_be) == SOURCE_ELSEWHERE;
}

static bool gets_replies(const void *sources, uint32_t source_be)
{
	return sync_sources_get_replies(sources, source_be);
}

static bool do_all_exchange_proofs(const struct sync_peers *all)
{
	for (uint32_t i = 0; i < all->status.peer_count; i++)
		if (all->at[i].ignores_proofs)
			return false;
	return true;
}

/* A peer that refuses has only lost its daemon, and one that has rebooted is another origin. */
static uint64_t find_lost_origins(const struct sync_peers *all)
{
	const struct copy_notes *notes = all->copies.notes;
	uint64_t lost = 0;

	for (uint32_t origin = 1; origin < COPIES_ORIGINS; origin++) {
		bool lives = !notes->origins[origin];

		for (uint32_t i = 0; i < all->status.peer_count && !lives; i++)
			lives = all->at[i].from_id == notes->origins[origin] && all->status.peers[i].state != DP_SYNC_UNREACHABLE;
		lost |= (uint64_t)!lives << origin;
	}
	return lost;
}

/* A bit for each peer whose flows the node has, and which gets the node's copies. */
static uint32_t find_joined_peers(const struct sync_peers *all)
{
	uint32_t joined = 0;

	for (uint32_t i = 0; i < all->status.peer_count; i++)
		if (all->status.peers[i].state == DP_SYNC_CURRENT && all->status.peers[i].is_subscribed)
			joined |= 1U << i;
	return joined;
}

uint64_t sync_succession_work(struct sync_peers *all)
{
	struct sync_succession *s = &all->succession;
	const bool exchanges_proofs = do_all_exchange_proofs(all);
	const uint64_t lost_origins = all->status.awaits_flows ? 0 : find_lost_origins(all);
	const uint32_t joined_peers = find_joined_peers(all);
	const bool has_new_source = s->moves & 1U << SOURCE_HERE;
	bool has_asked = false;

	if ((s->moves & 1U << SOURCE_ELSEWHERE) || exchanges_proofs != all->copies.exchanges_proofs) {
		all->copies.exchanges_proofs = exchanges_proofs;
		copies_review_proofs(&all->copies, is_elsewhere, &s->sources);
	}
	if (has_new_source || (joined_peers & ~s->joined_peers))
		has_asked = copies_ask_for_proofs(&all->copies, gets_replies, &s->sources);
	if (has_new_source)
		sync_probes_begin(&s->probes, dp_now_ms() + (has_asked ? PROBES_WAIT_MS : 0));
	else if (lost_origins & ~s->lost_origins)
		sync_probes_begin(&s->probes, MAX(dp_now_ms(), CHANNEL_SILENCE_MS) - CHANNEL_SILENCE_MS);
	s->moves = 0;
	s->joined_peers = joined_peers;
	s->lost_origins = lost_origins;
	return sync_probes_work(&s->probes, &all->copies, &s->sources, lost_origins);
}

void sync_succession_close(struct sync_succession *succession)
{
	sync_probes_close(&succession->probes);
	sync_sources_free(&succession->sources);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/fitness.h"

#include "dataplane/kernel/load/demand.h"
#include "dataplane/sync/exchange.h"

enum {
	CONFIRMED_MS = 2000, /* connections older than this are to survive */
	BEHIND_MS = 4000,    /* a change spreads in 1.5 s, is on the peer's board a second later, and then in its next answer */
};

void sync_fitness_acknowledge(struct sync_peers *all, struct sync_peer *p)
{
	const struct sync_fitness own = sync_board_fitness(all->board);
	const uint64_t entries = demand_conns_used(&all->copies.tables->director);
	uint64_t fitness = (uint64_t)own.revision.digest << 32 | FITNESS_EXCHANGES_PROOFS;

	fitness |= own.unserved < UINT16_MAX ? own.unserved : UINT16_MAX;
	if (own.is_cut_off)
		fitness |= FITNESS_CUT_OFF;
	if (p->renew_ms)
		fitness |= FITNESS_INCOMPLETE;
	p->acked_ms = now_of(all);
	send_frame(all, p, (struct frame){.type = FRAME_FITNESS, .value = fitness}, NULL);
	send_frame(all, p, (struct frame){.type = FRAME_REVISION, .value = own.revision.index}, NULL);
	send_frame(all, p, (struct frame){.type = FRAME_MTU, .value = own.mtu}, NULL);
	send_frame(all, p, (struct frame){.type = FRAME_ENTRIES, .value = entries}, NULL);
	send_frame(all, p, (struct frame){.type = FRAME_ACK, .value = p->scan}, NULL);
}

void sync_fitness_take_answer(struct sync_peers *all, struct sync_peer *p, const struct frame *frame)
{
	switch (frame->type) {
	case FRAME_ACK:
		if (frame->value > p->acked_scan)
			p->confirmed_ms = now_of(all);
		p->acked_scan = frame->value;
		p->ignores_proofs = !(p->fitness & FITNESS_EXCHANGES_PROOFS);
		break;
	case FRAME_FITNESS:
		p->fitness = frame->value;
		break;
	case FRAME_REVISION:
		p->revision = frame->value;
		break;
	case FRAME_ENTRIES:
		p->entries = frame->value;
		break;
	case FRAME_MTU:
		p->mtu = (uint32_t)frame->value;
		break;
	default: /* of a later release */
		break;
	}
}

static bool has_own_flows(const struct sync_peers *all, const struct sync_peer *p)
{
	return p->channels[SYNC_TO] && announce_is_within(p->confirmed_ms, CONFIRMED_MS, now_of(all));
}

static struct standing_revision revision_of(const struct sync_peer *p)
{
	return (struct standing_revision){.index = p->revision, .digest = (uint32_t)(p->fitness >> 32)};
}

void sync_fitness_tell_election(struct sync_peers *all)
{
	struct standing_peers peers = {0};

	_Static_assert(STANDING_PEERS_MAX == DP_SYNC_NODES_MAX - 1, "the election knows of every peer");
	FOR_EACH_PEER (all, p) {
		struct standing_peer *peer = &peers.at[peers.count++];

		peer->vtep_be = status_of(all, p)->vtep_be;
		peer->mtu = p->mtu;
		peer->is_incomplete = p->renew_ms;
		peer->has_left = p->left_ms;
		peer->has_no_daemon = status_of(all, p)->state == DP_SYNC_REFUSES;
		if (status_of(all, p)->state == DP_SYNC_CURRENT)
			peer->copied_ms = p->scan_ms;
		if (has_own_flows(all, p))
			peer->revision = revision_of(p);
	}
	sync_board_set_peers(all->board, peers);
}

/* Returns for how long the peer has had an older configuration. */
static uint64_t follow_lag(const struct sync_peers *all, struct sync_peer *p)
{
	const uint64_t later_index = standing_is_later(all->revision, revision_of(p)) ? all->revision.index : 0;

	if (!p->revision) /* it tells none, or has just connected again */
		return 0;
	return standing_follow_lag(&p->lag, p->revision, later_index, now_of(all));
}

static enum dp_survival_reason judge(const struct sync_peers *all, const struct sync_peer *p, uint64_t lag_ms)
{
	if (!has_own_flows(all, p))
		return DP_SURVIVAL_NO_COPIES;
	if (p->fitness & FITNESS_INCOMPLETE)
		return DP_SURVIVAL_DROPPED_COPIES;
	if (p->fitness & FITNESS_CUT_OFF)
		return DP_SURVIVAL_PEER_CUT_OFF;
	if (lag_ms >= BEHIND_MS)
		return DP_SURVIVAL_PEER_BEHIND;
	if ((uint16_t)p->fitness > sync_board_fitness(all->board).unserved)
		return DP_SURVIVAL_PEER_UNSERVED;
	return DP_SURVIVAL_ASSURED;
}

void sync_fitness_judge(struct sync_peers *all, struct dp_successor successors[DP_SYNC_NODES_MAX - 1])
{
	FOR_EACH_PEER (all, p) {
		const uint64_t lag_ms = follow_lag(all, p);

		successors[p - all->at] = (struct dp_successor){judge(all, p, lag_ms), status_of(all, p)->address};
	}
}

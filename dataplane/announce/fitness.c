// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/fitness.h"

#include "dataplane/log.h"
#include "dataplane/machine/routes.h"

enum { NO_ROUTE_HANDICAP = 128 };

static uint32_t lacks_link(const struct lb_announced *entry)
{
	return (entry->methods & LB_ANNOUNCE_ARP) && !entry->ifindex;
}

/* Tied addresses share one count, to which each missing link adds. */
static void tell_offers(struct family *a, struct election *e)
{
	struct offer_count counts[LB_ANNOUNCED_MAX];
	struct offer_count tied = {0};

	offers_count(&a->offers, counts);
	for (uint32_t i = 0; i < a->table->count; i++) {
		if ((a->table->entries[i].methods & (LB_ANNOUNCE_ARP | LB_ANNOUNCE_HOMED)) != LB_ANNOUNCE_ARP)
			continue;
		tied.served += counts[i].served;
		tied.unserved += counts[i].unserved + lacks_link(&a->table->entries[i]);
	}
	for (uint32_t i = 0; i < a->table->count; i++) {
		const struct offer_count count = a->offers.is_tied ? tied : counts[i];
		struct election_offer *offer = &e->addresses[i].offer;

		a->addresses[i].services = counts[i];
		offer->unserved = a->table->entries[i].methods & LB_ANNOUNCE_HOMED ? a->addresses[i].is_away : count.unserved;
		offer->is_useless = count.unserved && !count.served;
		offer->keeps_route = counts[i].keeps_route;
	}
}

static bool lacks_router(const struct family *a)
{
	return !a->has_default_route || a->has_silent_router;
}

static bool has_lost_route(const struct family *a)
{
	return a->had_default_route && !a->has_default_route;
}

/* A node drops the frames that exceed its MTU, and no sender learns of it. */
static uint32_t count_larger_mtus(struct announcing_node node)
{
	const struct standing_peers peers = sync_board_peers(node.board);
	uint32_t count = 0;

	for (uint32_t i = 0; i < peers.count; i++)
		count += peers.at[i].mtu > node.mtu;
	return count;
}

static uint8_t handicap_of(const struct family *a, const struct family *follower, struct announcing_node node)
{
	uint32_t handicap = node.unusable_servers + count_larger_mtus(node);

	if (handicap >= NO_ROUTE_HANDICAP)
		handicap = NO_ROUTE_HANDICAP - 1;
	if (lacks_router(a) || (follower && lacks_router(follower)))
		handicap += NO_ROUTE_HANDICAP;
	return (uint8_t)handicap;
}

/* Only rivals need a survey, and only with servers does the choice between them matter. */
static struct survey_targets targets_of(const struct family *a, const struct family *follower)
{
	struct survey_targets targets = a->witnesses.servers;

	if (!a->facts.has_servers || a->facts.node_count < 2)
		return (struct survey_targets){0};
	survey_add_target(&targets, a->witnesses.router);
	if (follower)
		survey_add_target(&targets, follower->witnesses.router);
	return targets;
}

void fitness_consult_election(struct family *a, const struct family *follower, struct announcing_node node, uint64_t now_ms)
{
	struct election *e = speaker_lock(a->speaker);
	const bool was_behind = a->is_behind;

	a->facts.is_alone = node.is_alone;
	a->facts.has_servers = node.has_servers;
	a->facts.handicap = handicap_of(a, follower, node);
	a->had_default_route |= a->has_default_route;
	a->facts.has_lost_route = has_lost_route(a);
	if (follower)
		a->facts.has_lost_route |= has_lost_route(follower) || follower->has_lost_router;
	a->facts.is_tied = a->offers.is_tied;
	a->facts.is_waiting = a->awaits_flows && *a->awaits_flows;
	a->shares.board = node.board;
	a->shares.targets = targets_of(a, follower);
	tell_offers(a, e);
	election_set_facts(e, &a->facts, now_ms);
	speaker_share(a->speaker, a->shares);
	for (uint32_t i = 0; i < a->table->count; i++) {
		a->addresses[i].exports = election_exports(e, i, a->table->entries[i].routes & ROUTE_EXPORTED);
		a->addresses[i].has_no_witness = e->addresses[i].link && witness_has_lost_all(e->addresses[i].link);
	}
	a->is_behind = e->is_behind;
	a->is_in_doubt = e->is_in_doubt;
	a->has_silent_router = e->has_silent_router;
	a->has_lost_router = e->has_lost_router;
	speaker_unlock(a->speaker);
	if (a->is_behind && !was_behind)
		dp_log("a peer has a later configuration, so this node gives its IPv%d addresses up; check its way to the managers",
		       a->nd ? 6 : 4);
}

/* A peer gives its addresses up for a later configuration, so the node tells its own only while it could take them. */
void fitness_add(const struct family *a, struct sync_fitness *fitness)
{
	uint32_t served = 0;

	fitness->is_cut_off |= a->is_in_doubt;
	fitness->unserved += a->facts.handicap;
	for (uint32_t i = 0; i < a->table->count; i++) {
		served += a->addresses[i].services.served;
		fitness->unserved += a->addresses[i].services.unserved + lacks_link(&a->table->entries[i]);
		fitness->is_cut_off |= a->addresses[i].has_no_witness;
	}
	if (served && !a->facts.is_drained && !a->facts.is_waiting && !lb_read_once(&a->table->leaving_ms))
		fitness->revision = a->facts.revision;
}

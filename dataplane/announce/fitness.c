// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/fitness.h"

#include "dataplane/log.h"
#include "dataplane/machine/routes.h"

enum {
	NO_ROUTE_HANDICAP = 128,
	DROPPED_MS = 2000, /* enough for a handover, which must go on even if the link returns */
};

/* What speaks against the node as the holder of addresses that move together. Tied families have one between them. */
struct condition {
	struct offer_count services; /* each missing link counts as an unserved one */
	bool has_lost_link, has_lost_route, lacks_router;
	struct survey_targets targets;
};

static bool lacks_link(const struct lb_announced *entry)
{
	return (entry->methods & LB_ANNOUNCE_ARP) && !entry->ifindex;
}

void fitness_take_stock(struct family *a)
{
	struct offer_count counts[LB_ANNOUNCED_MAX];

	offers_count(&a->offers, counts);
	for (uint32_t i = 0; i < a->table->count; i++)
		a->addresses[i].services = counts[i];
	a->had_default_route |= a->has_default_route;
}

static void add_family(struct condition *to, const struct family *a, uint64_t now_ms)
{
	for (uint32_t i = 0; i < a->table->count; i++) {
		const struct lb_announced *entry = &a->table->entries[i];
		const struct address *address = &a->addresses[i];

		if ((entry->methods & (LB_ANNOUNCE_ARP | LB_ANNOUNCE_HOMED)) != LB_ANNOUNCE_ARP)
			continue;
		to->services.served += address->services.served;
		to->services.unserved += address->services.unserved;
		if (lacks_link(entry))
			to->services.unserved++;
		to->has_lost_link |= announce_is_within(address->dropped_ms, DROPPED_MS, now_ms);
	}
	to->has_lost_route |= a->had_default_route && !a->has_default_route;
	to->lacks_router |= !a->has_default_route || a->has_silent_router;
	survey_add_target(&to->targets, a->witnesses.router);
}

static struct condition condition_of(const struct family *a, const struct family *partner, uint64_t now_ms)
{
	struct condition condition = {.targets = a->witnesses.servers};

	add_family(&condition, a, now_ms);
	if (partner)
		add_family(&condition, partner, now_ms);
	return condition;
}

static void tell_offers(const struct family *a, struct offer_count tied, struct election *e)
{
	for (uint32_t i = 0; i < a->table->count; i++) {
		const struct offer_count own = a->addresses[i].services;
		const struct offer_count count = a->offers.is_tied ? tied : own;
		struct election_offer *offer = &e->addresses[i].offer;

		offer->unserved = a->table->entries[i].methods & LB_ANNOUNCE_HOMED ? a->addresses[i].is_away : count.unserved;
		offer->is_useless = count.unserved && !count.served;
		offer->keeps_route = own.keeps_route;
	}
}

/* A node drops the frames that exceed its MTU, and no sender learns of it. */
static uint32_t count_larger_mtus(struct announcing_node node)
{
	const struct standing_peers peers = sync_board_peers(node.board);
	uint32_t count = 0;

	for (uint32_t i = 0; i < peers.count; i++)
		if (peers.at[i].mtu > node.mtu)
			count++;
	return count;
}

static uint8_t handicap_of(const struct condition *condition, struct announcing_node node)
{
	uint32_t handicap = node.unusable_servers + count_larger_mtus(node);

	if (handicap >= NO_ROUTE_HANDICAP)
		handicap = NO_ROUTE_HANDICAP - 1;
	if (condition->lacks_router)
		handicap += NO_ROUTE_HANDICAP;
	return (uint8_t)handicap;
}

static void note_facts(struct family *a, const struct condition *condition, struct announcing_node node)
{
	/* Only rivals need a survey, and only with servers does the choice between them matter. */
	const bool surveys = node.has_servers && a->facts.node_count >= 2;

	a->facts.is_alone = node.is_alone;
	a->facts.has_servers = node.has_servers;
	a->facts.handicap = handicap_of(condition, node);
	a->facts.has_lost_link = condition->has_lost_link;
	a->facts.has_lost_route = condition->has_lost_route;
	a->facts.is_tied = a->offers.is_tied;
	a->facts.is_waiting = a->awaits_flows && *a->awaits_flows;
	a->shares.board = node.board;
	a->shares.targets = surveys ? condition->targets : (struct survey_targets){0};
}

void fitness_consult_election(struct family *a, const struct family *partner, struct announcing_node node, uint64_t now_ms)
{
	struct election *e = speaker_lock(a->speaker, a->ipv6);
	const bool was_behind = a->is_behind;
	const struct condition condition = condition_of(a, partner, now_ms);

	note_facts(a, &condition, node);
	tell_offers(a, condition.services, e);
	election_set_facts(e, &a->facts, now_ms);
	speaker_share(a->speaker, a->ipv6, a->shares);
	for (uint32_t i = 0; i < a->table->count; i++) {
		a->addresses[i].exports = election_exports(e, i, a->table->entries[i].routes & ROUTE_EXPORTED);
		a->addresses[i].has_no_witness = e->addresses[i].link && witness_has_lost_all(e->addresses[i].link);
		a->table->entries[i].has_lost_router = e->addresses[i].link && witness_has_lost_router(e->addresses[i].link);
	}
	a->is_behind = e->is_behind;
	a->is_in_doubt = e->is_in_doubt;
	a->has_silent_router = e->has_silent_router;
	speaker_unlock(a->speaker);
	if (a->is_behind && !was_behind)
		dp_log("warning: a peer has a later configuration, so this node gives its IPv%d addresses up; "
		       "check its way to the managers",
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
		fitness->unserved += a->addresses[i].services.unserved;
		if (lacks_link(&a->table->entries[i]))
			fitness->unserved++;
		fitness->is_cut_off |= a->addresses[i].has_no_witness;
	}
	if (served && !a->facts.is_drained && !a->facts.is_waiting && !lb_read_once(&a->table->leaving_ms))
		fitness->revision = a->facts.revision;
}

// SPDX-License-Identifier: BSD-2-Clause
/* The order of a tick, and what the node says about itself. */
#include "lbtables/announce/internal.h"

enum {
	DAEMON_GONE_MS = 10000,
	HOMECOMING_TICKS = 30, /* after which a node exports its routes although it lacks its source */
};

static uint8_t readiness_of(const struct election_facts *facts)
{
	if (facts->is_alone)
		return LB_NODE_ISOLATED;
	/* Rule 9. It has given one address up already, so the others must follow without delay. */
	if (facts->is_tied && facts->has_lost_link)
		return LB_NODE_DRAINED;
	return facts->is_drained ? LB_NODE_DRAINED : LB_NODE_READY;
}

void election_set_facts(struct election *e, const struct election_facts *facts, uint64_t now_ms)
{
	e->facts = *facts;
	e->is_behind = standing_is_behind(&e->lag, facts->revision, &e->peers, now_ms);
	e->table->is_alone = facts->is_alone;
	e->table->readiness = readiness_of(facts);
	/* Rule 5. Without the daemon nobody copies the flows, so the kernel must not invite a successor. */
	lb_write_once(&e->table->ready_until_ms, facts->has_servers ? UINT64_MAX : now_ms + DAEMON_GONE_MS);
}

static bool is_used(const struct election *e, const struct witness_link *link)
{
	FOR_EACH_ENTRY (e, entry)
		if (entry->ifindex == link->ifindex)
			return true;
	return false;
}

static struct witness_link *find_link(struct election *e, uint32_t ifindex)
{
	for (uint32_t i = 0; i < e->link_count; i++)
		if (e->links[i].ifindex == ifindex)
			return &e->links[i];
	return NULL;
}

/* A link keeps its witnesses while it has no carrier, unless room is short. */
struct witness_link *election_link(struct election *e, uint32_t ifindex)
{
	struct witness_link *link = find_link(e, ifindex);

	if (link)
		return link;
	if (e->link_count < LB_ANNOUNCED_MAX)
		e->link_count++;
	link = &e->links[e->link_count - 1];
	while (link > e->links && link->ifindex && is_used(e, link))
		link--;
	*link = (struct witness_link){.ifindex = ifindex};
	return link;
}

static void hear_claim(struct election *e, const struct lb_heard *heard)
{
	const struct standing_revision revision = {.index = heard->revision.index, .digest = heard->revision.digest};

	e->claimed_ms = heard->at_ms;
	if (e->table->entries[heard->entry].holder_has_other_key)
		return;
	FOR_EACH_FAMILY (e, family)
		if (revision.index > family->claimed_revision.index)
			family->claimed_revision = revision;
}

void election_hear(struct election *e, const struct lb_heard *heard)
{
	struct witness_link *link = find_link(e, heard->ifindex);

	if (!link)
		return;
	witness_hear(link, heard);
	if (heard->kind == LB_HEARD_ANSWER)
		witness_note_round_trip(link, heard);
	if (heard->kind == LB_HEARD_CLAIM)
		hear_claim(e, heard);
	if (heard->kind != LB_HEARD_QUERY)
		return;
	handover_hear(e, heard);
	if (!is_held(&e->table->entries[heard->entry]))
		queries_hear(e, link, heard);
	else if (heard->query.holder_age_ms < OVERDUE_MS)
		witness_note_round_trip(link, heard);
}

static void tick_links(struct election *e)
{
	FOR_EACH_ENTRY (e, entry) {
		const uint32_t ifindex = entry->ifindex;

		ADDRESS_OF(e, entry)->link = ifindex ? election_link(e, ifindex) : NULL;
	}
	for (struct witness_link *link = e->links; link < e->links + e->link_count; link++) {
		if (is_used(e, link))
			witness_tick(link, e->facts.node_count, e->now_ms);
		else
			witness_pause(link);
	}
}

static bool is_true_of_any_link(const struct election *e, bool (*test)(const struct witness_link *link))
{
	FOR_EACH_FAMILY (e, family)
		for (uint32_t i = 0; i < family->link_count; i++)
			if (test(&family->links[i]) && is_used(family, &family->links[i]))
				return true;
	return false;
}

/* Rule 9: a tied address bears the faults of all links. */
static uint32_t link_penalties(const struct election *e, const struct lb_announced *entry)
{
	const struct witness_link *link = ADDRESS_OF(e, entry)->link;
	bool has_lost_router = e->has_lost_router;
	bool is_in_doubt = e->is_in_doubt;

	if (!is_tied(e, entry)) {
		has_lost_router = link && witness_has_lost_router(link);
		is_in_doubt = link && witness_is_in_doubt(link);
	}
	return (has_lost_router ? STANDING_LOST_ROUTE : 0U) | (is_in_doubt ? STANDING_IN_DOUBT : 0U);
}

/* Rule 4. */
static uint8_t unserved_of(const struct election *e, const struct lb_announced *entry)
{
	uint32_t unserved = ADDRESS_OF(e, entry)->offer.unserved;

	if (unserved > STANDING_UNSERVED_MAX)
		unserved = STANDING_UNSERVED_MAX;
	if (e->facts.has_lost_route)
		unserved |= STANDING_LOST_ROUTE;
	if (e->is_behind && !is_homed(entry))
		unserved |= STANDING_BEHIND;
	return (uint8_t)(unserved | link_penalties(e, entry));
}

static bool is_cut_off(struct election *e, const struct lb_announced *entry)
{
	struct election_address *a = ADDRESS_OF(e, entry);

	if (!a->link)
		return a->had_sound_link && (entry->methods & LB_ANNOUNCE_ARP) && !entry->is_local;
	a->had_sound_link = a->link->was_sound;
	return witness_is_cut_off(a->link, e->now_ms);
}

static void begin_tick(struct election *e, uint64_t now_ms)
{
	e->was_paused = e->now_ms && now_ms >= e->now_ms + DEAD_MS;
	e->now_ms = now_ms;
	e->tick++;
	e->took_over = false;
	e->is_competing = false;
	e->readiness = lb_announce_readiness(e->table, now_ms);
	e->is_behind = standing_is_behind(&e->lag, e->facts.revision, &e->peers, now_ms);
	tick_links(e);
}

static bool has_route(const struct election *e, const struct election_address *a)
{
	if (!a->offer.keeps_route || e->is_behind)
		return false;
	return !e->facts.is_drained && !lb_read_once(&e->table->leaving_ms);
}

static void judge_node(struct election *e)
{
	e->is_in_doubt = is_true_of_any_link(e, witness_is_in_doubt);
	e->has_silent_router = is_true_of_any_link(e, witness_has_silent_router);
	e->has_lost_router = is_true_of_any_link(e, witness_has_lost_router);
	e->has_unheard_router = is_true_of_any_link(e, witness_has_unheard_router);
	FOR_EACH_ENTRY (e, entry) {
		struct election_address *a = ADDRESS_OF(e, entry);

		a->send = 0;
		a->query_flags = 0;
		entry->unserved = unserved_of(e, entry);
		entry->is_cut_off = is_cut_off(e, entry);
		if (e->facts.is_waiting || !has_route(e, a))
			a->unready_tick = e->tick;
	}
}

void election_tick(struct election *e, uint64_t now_ms)
{
	FOR_EACH_FAMILY (e, family)
		begin_tick(family, now_ms);
	FOR_EACH_FAMILY (e, family) {
		judge_node(family);
		queries_confirm(family);
	}
	standby_tick(e);
	FOR_EACH_FAMILY (e, family)
		queries_merge(family);
	holder_tick(e);
}

/* The replies to a flow from the node's own source would go to the stand-in, before the flow's copy. */
static bool awaits_own_source(const struct election *e, const struct election_address *routed)
{
	if (e->tick - routed->unready_tick >= HOMECOMING_TICKS)
		return false;
	FOR_EACH_ENTRY (e, entry)
		if (is_homed(entry) && entry->ifindex && !ADDRESS_OF(e, entry)->offer.unserved && !is_held(entry))
			return true;
	return false;
}

/* Rule 10. */
bool election_exports(const struct election *e, uint32_t entry, bool is_exported)
{
	if (!has_route(e, &e->addresses[entry]))
		return false;
	if (is_exported)
		return true;
	return !e->facts.is_waiting && !awaits_own_source(e, &e->addresses[entry]);
}

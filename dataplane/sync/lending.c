// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/lending.h"

#include "dataplane/clock.h"
#include "dataplane/sync/peers.h"
#include "dataplane/sync/roster.h"

#define FOR_EACH_FAMILY(all, l) for (struct loans * (l) = (all)->lending.loans; (l) < (all)->lending.loans + 2; (l)++)

_Static_assert(sizeof(struct loan_statement) <= FRAME_COPIES_MAX * sizeof(struct copy), "a statement is one frame");
_Static_assert(LB_LOAN_PEERS_MAX == DP_SYNC_NODES_MAX - 1, "the loans know of every peer");

/* NULL: it is a former member. */
static struct loan_peer *peer_of(const struct sync_peers *all, struct loans *l, const struct sync_peer *p)
{
	return loans_peer(l, all->status.peers[p - all->at].vtep_be);
}

static bool send_statement(const struct loans *l, uint32_t vtep_be, const struct loan_statement *statement, size_t size)
{
	struct sync_peers *all = l->copies->context;
	const struct sync_peer *p = &all->at[sync_roster_find(&all->status, vtep_be) - all->status.peers];
	const struct frame frame = {
	    .type = FRAME_LOANS, .count = (uint32_t)(size / sizeof(struct copy)), .sent_ms = l->worked_ms, .value = l->ipv6};

	if (!p->channels[SYNC_TO] || p->next_entry != UINT32_MAX)
		return false;
	channel_send(p->channels[SYNC_TO], frame, (const struct copy *)statement);
	return true;
}

void sync_lending_follow_roster(struct sync_peers *all)
{
	uint32_t vteps_be[LB_LOAN_PEERS_MAX], count = 0;

	for (uint32_t i = 0; i < all->status.peer_count; i++)
		if (!all->at[i].left_ms)
			vteps_be[count++] = all->status.peers[i].vtep_be;
	FOR_EACH_FAMILY (all, l) {
		l->copies = &all->copies;
		l->own_be = all->ends.own_be;
		l->ipv6 = l != all->lending.loans;
		l->send = send_statement;
		loans_set_peers(l, vteps_be, count);
	}
}

bool sync_lending_set_facts(struct sync_peers *all, const struct loan_facts facts[2])
{
	bool has_news = false;

	FOR_EACH_FAMILY (all, l) {
		l->has_news |= loans_source_has_moved(&all->lending.facts[l->ipv6], &facts[l->ipv6]);
		has_news |= l->has_news;
		all->lending.facts[l->ipv6] = facts[l->ipv6];
	}
	all->lending.facts_ms = dp_now_ms();
	return has_news;
}

void sync_lending_take(struct sync_peers *all, struct sync_peer *p, const struct frame *frame)
{
	FOR_EACH_FAMILY (all, l) {
		struct loan_peer *peer = peer_of(all, l, p);
		int err = 0;

		if (!peer)
			continue;
		if (frame->type == FRAME_PROOF)
			loans_lose(l, peer);
		if (frame->type == FRAME_LOANS && frame->value == l->ipv6)
			err = loans_receive(l, peer, p->from_id, frame + 1, frame->count * sizeof(struct copy));
		if (err)
			p->channels[SYNC_FROM]->error = err;
	}
}

void sync_lending_greet(struct sync_peers *all, const struct sync_peer *p)
{
	FOR_EACH_FAMILY (all, l) {
		struct loan_peer *peer = peer_of(all, l, p);

		if (peer)
			peer->is_told = false;
	}
}

static void follow_connections(struct sync_peers *all, struct loans *l)
{
	for (uint32_t i = 0; i < all->status.peer_count; i++) {
		struct loan_peer *peer = peer_of(all, l, &all->at[i]);

		if (!peer)
			continue;
		peer->is_incomplete = all->at[i].renew_ms;
		peer->copied_ms = all->at[i].scan_ms;
		if (all->status.peers[i].state != DP_SYNC_CURRENT)
			loans_lose(l, peer);
	}
}

/* While imports are held, the programs may be using other tables. */
void sync_lending_work(struct sync_peers *all)
{
	struct sync_lending *lending = &all->lending;
	const bool has_facts = lending->facts_ms && all->copies.now_ns / 1000000 < lending->facts_ms + LOANS_PAUSE_MS;

	if (!has_facts)
		return;
	FOR_EACH_FAMILY (all, l) {
		follow_connections(all, l);
		if (all->holds_imports)
			loans_watch(l, &lending->facts[l->ipv6]);
		else if (l->has_news || lending->scan != all->scan)
			loans_work(l, &lending->facts[l->ipv6]);
	}
	lending->scan = all->scan;
}

void sync_lending_close(struct sync_peers *all)
{
	FOR_EACH_FAMILY (all, l)
		loans_free(l);
}

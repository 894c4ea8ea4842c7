// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/announce/standing.h"

#include "lbtables/packet/lb_hash.h"

enum {
	SPREAD_MS = 1500,
	COPIES_LEAD_MS = 700, /* less is chance */
};

const struct standing_peer *standing_peer(const struct standing_peers *peers, uint32_t vtep_be)
{
	for (uint32_t i = 0; i < peers->count; i++)
		if (peers->at[i].vtep_be == vtep_be)
			return &peers->at[i];
	return NULL;
}

/* 0: no live peer has a later configuration. */
static uint64_t latest_other_index(struct standing_revision own, const struct standing_peers *peers, uint64_t now_ms)
{
	uint64_t latest = 0;

	for (const struct standing_peer *p = peers->at; p < peers->at + peers->count; p++) {
		if (!announce_is_within(p->copied_ms, STANDING_FRESH_MS, now_ms) || !standing_is_later(p->revision, own))
			continue;
		if (p->revision.index > latest)
			latest = p->revision.index;
	}
	return latest;
}

/* In a busy cluster some peer is always ahead. So the time runs for one index, until the node has that one. */
uint64_t standing_follow_lag(struct standing_lag *lag, uint64_t index, uint64_t later_index, uint64_t now_ms)
{
	if (!later_index) {
		*lag = (struct standing_lag){0};
		return 0;
	}
	if (lag->index <= index)
		*lag = (struct standing_lag){.index = later_index, .since_ms = now_ms};
	return now_ms > lag->since_ms ? now_ms - lag->since_ms : 0;
}

bool standing_is_behind(struct standing_lag *lag, struct standing_revision own, const struct standing_peers *peers, uint64_t now_ms)
{
	return standing_follow_lag(lag, own.index, latest_other_index(own, peers, now_ms), now_ms) >= SPREAD_MS;
}

static bool has_later_copies(const struct lb_query *bid, const struct lb_query *other)
{
	return (uint64_t)bid->copies_age_ms + COPIES_LEAD_MS < other->copies_age_ms;
}

bool standing_is_flawed(const struct lb_query *bid)
{
	if ((bid->flags & (LB_QUERY_USELESS | LB_QUERY_INCOMPLETE)) || bid->flags >> LB_QUERY_LOSSY_SHIFT)
		return true;
	return bid->unserved || bid->handicap || bid->readiness != LB_NODE_READY;
}

/* The hash spreads addresses over equal nodes. */
bool standing_outbids(const struct lb_query *bid, const struct lb_query *other, uint32_t name)
{
	static const uint64_t no_key[2];
	const uint8_t differing = bid->flags ^ other->flags;

	if (differing & LB_QUERY_USELESS)
		return other->flags & LB_QUERY_USELESS;
	if (has_later_copies(bid, other) || has_later_copies(other, bid))
		return bid->copies_age_ms < other->copies_age_ms;
	if (differing & LB_QUERY_INCOMPLETE)
		return other->flags & LB_QUERY_INCOMPLETE;
	if (bid->unserved != other->unserved)
		return bid->unserved < other->unserved;
	if (bid->readiness != other->readiness)
		return bid->readiness > other->readiness;
	if (bid->handicap != other->handicap)
		return bid->handicap < other->handicap;
	if (differing >> LB_QUERY_LOSSY_SHIFT)
		return bid->flags >> LB_QUERY_LOSSY_SHIFT < other->flags >> LB_QUERY_LOSSY_SHIFT;
	return lb_flow_hash_words(no_key, name, bid->vtep_be) < lb_flow_hash_words(no_key, name, other->vtep_be);
}

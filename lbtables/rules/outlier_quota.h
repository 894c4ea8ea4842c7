/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_OUTLIER_QUOTA_H
#define FL_LBTABLES_RULES_OUTLIER_QUOTA_H
/*
 * Keeps the limit of half (outlier.h) for a service whose backends are on several nodes without a leader. Pure.
 *
 * In a round, a node asks the other nodes' data planes about each of their backends of the service (lb_claim.h).
 *
 *   UNDECIDED, DENIED --a round finds room--> CLAIMED --a round begins--> ASKED --it finds room too--> HELD
 *
 * A claim is in the node's tables before the round that confirms it begins. So of all HELD backends, the one whose round
 * began last has counted the others, and they are at most half. Claims that collide are withdrawn, and retried after
 * a random pause. Holders keep asking, and release what exceeds the limit after a change of the service.
 * The answers of a round are not a snapshot: stale ones can release a holder, which then claims again.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { OUTLIER_ROUND_MS = 1000 }; /* the longest wait for answers, and the longest pause between rounds */

enum outlier_stage { OUTLIER_UNDECIDED, OUTLIER_DENIED, OUTLIER_CLAIMED, OUTLIER_ASKED, OUTLIER_HELD };

/* Of one failing backend. Zero it when the backend recovers. HELD: it may be ejected. */
struct outlier_quota {
	enum outlier_stage stage;
	int64_t asks_ms;
};

/* The other nodes' backends in one round. Those of silent nodes are not asked, and do not count as serving. */
struct outlier_tally {
	uint32_t asked, answered, claimed, ejected;
};

static inline bool outlier_quota_claims(const struct outlier_quota *q)
{
	return q->stage >= OUTLIER_CLAIMED;
}

/* Each takes this node's failing backends of one service, in the order of outlier_grant. */
bool outlier_round_is_due(struct outlier_quota *const *failing, size_t count, int64_t now_ms);
/* The node's tables must have the current claims. */
void outlier_round_begin(struct outlier_quota *const *failing, size_t count);
/* serving: this node's backends of the service, failing or not. random: any number that differs between nodes.
 * Returns whether the claims of all nodes are within the limit. */
bool outlier_round_end(struct outlier_quota *const *failing, size_t count, uint32_t serving, struct outlier_tally tally,
		       uint32_t random, int64_t now_ms);
#endif

// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/outlier_quota.h"

bool outlier_round_is_due(struct outlier_quota *const *failing, size_t count, int64_t now_ms)
{
	for (size_t i = 0; i < count; i++)
		if (now_ms >= failing[i]->asks_ms)
			return true;
	return false;
}

void outlier_round_begin(struct outlier_quota *const *failing, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (failing[i]->stage == OUTLIER_CLAIMED)
			failing[i]->stage = OUTLIER_ASKED;
}

/* A missing answer may hide a claim, so it blocks new ejections. It ends none, and neither does a mere claim. */
bool outlier_round_end(struct outlier_quota *const *failing, size_t count, uint32_t serving, struct outlier_tally tally,
		       uint32_t random, int64_t now_ms)
{
	const int64_t half = (serving + tally.asked) / 2;
	const int64_t missing = tally.asked > tally.answered ? tally.asked - tally.answered : 0;
	int64_t taken = 0;

	for (size_t i = 0; i < count; i++) {
		if (failing[i]->stage != OUTLIER_HELD)
			continue;
		if (taken + tally.ejected < half)
			taken++;
		else
			failing[i]->stage = OUTLIER_DENIED;
	}
	for (size_t i = 0; i < count; i++) {
		struct outlier_quota *q = failing[i];

		if (q->stage != OUTLIER_HELD && taken + tally.claimed + missing >= half) {
			q->stage = OUTLIER_DENIED;
		} else if (q->stage != OUTLIER_HELD) {
			q->stage = q->stage == OUTLIER_ASKED ? OUTLIER_HELD : OUTLIER_CLAIMED;
			taken++;
		}
		q->asks_ms = now_ms + (q->stage == OUTLIER_CLAIMED ? 0
				       : q->stage == OUTLIER_HELD  ? OUTLIER_ROUND_MS
								   : random % OUTLIER_ROUND_MS);
	}
	return taken + tally.claimed <= half;
}

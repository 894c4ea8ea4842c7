// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/outlier.h"

#include <stdlib.h>
#include <string.h>

static int64_t decay_ms(struct outlier_policy policy)
{
	return (int64_t)policy.base_ms * OUTLIER_LEVEL_MAX;
}

static void clear(struct outlier *o, struct outlier_policy policy, int64_t rests_until_ms, int64_t now_ms)
{
	if (outlier_fails(o))
		o->decays_ms = now_ms + decay_ms(policy);
	else if (o->may_hang)
		o->mute_ms = now_ms + OUTLIER_MUTE_REST_MS;
	o->state = OUTLIER_WELL;
	o->is_in_doubt = false;
	o->attempts = o->refused = o->retries = o->stranded = o->mute = 0;
	o->until_ms = rests_until_ms;
	o->has_answered = false;
	overload_forgive(&o->overload);
}

/* OUTLIER_ACCEPTS: there are not enough failures in a row. */
static enum outlier_result count_failures(struct outlier *o, uint32_t after, struct outlier_counts counts, int64_t now_ms)
{
	if (counts.answered) {
		o->attempts = o->refused = o->retries = o->stranded = 0;
		return OUTLIER_ACCEPTS;
	}
	if (o->attempts < after)
		o->silent_ms = now_ms;
	o->attempts += counts.attempts;
	o->refused += counts.refused;
	o->retries += counts.retries;
	o->stranded += counts.stranded;
	if (o->refused >= after)
		return OUTLIER_REFUSES;
	return o->attempts >= after && now_ms - o->silent_ms >= OUTLIER_PATIENCE_MS ? OUTLIER_IGNORES : OUTLIER_ACCEPTS;
}

static bool is_mute(struct outlier *o, uint32_t after, struct outlier_counts counts, int64_t now_ms)
{
	if (o->mute < after && o->mute_ms < now_ms + OUTLIER_MUTE_MS)
		o->mute_ms = now_ms + OUTLIER_MUTE_MS;
	o->mute = counts.has_data ? 0 : o->mute + counts.completed;
	return o->mute >= after && now_ms >= o->mute_ms;
}

static void mark(struct outlier *o, struct outlier_counts counts, int64_t now_ms)
{
	const enum outlier_result seen = count_failures(o, OUTLIER_MARK_AFTER, counts, now_ms);

	if (o->state == OUTLIER_WELL && seen) {
		o->state = OUTLIER_FAILING;
		o->cause = seen;
		o->since_ms = now_ms;
		o->until_ms = now_ms + OUTLIER_MARK_MAX_MS;
	} else if (seen && counts.attempts) {
		o->until_ms = now_ms + OUTLIER_MARK_MAX_MS;
	} else if (o->state != OUTLIER_WELL && (now_ms >= o->until_ms || (!seen && now_ms - o->since_ms >= OUTLIER_MARK_MIN_MS))) {
		*o = (struct outlier){0};
	}
}

/* With the option, an ejected backend serves its time, whatever it answers to stragglers. */
static bool has_recovered(const struct outlier *o, struct outlier_policy policy, struct outlier_counts counts, int64_t now_ms)
{
	if (policy.is_default)
		return counts.answered || (policy.doubts_probes && now_ms - o->since_ms >= OUTLIER_DOUBT_MS);
	return (o->cause == OUTLIER_HANGS ? counts.has_data : counts.answered) && !o->ejected;
}

static bool is_suspect(struct outlier *o, struct outlier_policy policy, struct outlier_counts counts, int64_t now_ms)
{
	const enum outlier_result seen = count_failures(o, policy.after, counts, now_ms);
	const bool heeds_one_failure = policy.is_default || policy.binds_clients;

	if (heeds_one_failure && counts.answered && !counts.refused) /* the failures are over, so the next one is news */
		o->until_ms = now_ms;
	if (heeds_one_failure && o->has_answered && !counts.answered && counts.refused) /* so is the end of its answers */
		o->until_ms = now_ms;
	if (counts.answered)
		o->has_answered = true;
	if (now_ms < o->until_ms)
		return false;
	return seen || o->stranded || (heeds_one_failure && (counts.refused || o->refused || o->retries));
}

void outlier_observe(struct outlier *o, struct outlier_policy policy, struct outlier_counts counts, int64_t now_ms)
{
	bool has_failed_clients;

	if (!policy.after) {
		mark(o, counts, now_ms);
		return;
	}
	if (outlier_fails(o)) {
		if (o->cause == OUTLIER_IGNORES)
			overload_stay_silent(&o->overload, now_ms);
		if (has_recovered(o, policy, counts, now_ms))
			clear(o, policy, policy.is_default ? now_ms : now_ms + OUTLIER_REST_MS, now_ms);
		else if (now_ms >= o->until_ms)
			o->state = OUTLIER_RETRIAL;
		return;
	}
	for (; o->level && now_ms >= o->decays_ms; o->level--)
		o->decays_ms += decay_ms(policy);
	has_failed_clients = is_suspect(o, policy, counts, now_ms);
	if (has_failed_clients || counts.answered)
		o->is_in_doubt = false;
	o->state = has_failed_clients || o->is_in_doubt ? OUTLIER_SUSPECT : OUTLIER_WELL;
	o->may_hang = !policy.is_default && is_mute(o, policy.after, counts, now_ms) && o->state == OUTLIER_WELL;
	if (policy.finds_overload)
		overload_observe(&o->overload, counts.attempts, counts.answered + counts.refused, now_ms);
	o->may_be_overloaded = o->state == OUTLIER_WELL && !o->may_hang && overload_wants_probe(&o->overload, now_ms);
	if (o->may_hang || o->may_be_overloaded)
		o->state = OUTLIER_SUSPECT;
}

static uint32_t suspect_probe_ms(const struct outlier *o)
{
	if (o->may_hang)
		return OUTLIER_RETRIAL_MS;
	if (o->may_be_overloaded && o->overload.has_lost_probe && !o->overload.is_near) /* it may only be distant */
		return OUTLIER_DEFAULT_RETRIAL_MS;
	return OUTLIER_PROBE_MS;
}

uint32_t outlier_probe_ms(const struct outlier *o, struct outlier_policy policy)
{
	if (o->state == OUTLIER_SUSPECT)
		return suspect_probe_ms(o);
	if (o->state != OUTLIER_RETRIAL)
		return 0;
	return policy.is_default ? OUTLIER_DEFAULT_RETRIAL_MS : OUTLIER_RETRIAL_MS;
}

/* A firewall that admits only the clients drops a probe that takes another way, so that silence needs a client's failure too. */
static bool ends_doubt(struct outlier_policy policy, enum outlier_result result)
{
	return result == OUTLIER_ACCEPTS || (result == OUTLIER_IGNORES && policy.doubts_probes);
}

/* These probes bring no rest, or a flood that causes them would hide a real failure. */
static void judge_overload(struct outlier *o, struct outlier_policy policy, enum outlier_result result, int64_t now_ms)
{
	o->state = OUTLIER_WELL;
	if (result == OUTLIER_ACCEPTS)
		overload_forgive(&o->overload);
	else
		overload_lose_probe(&o->overload, policy.doubts_probes, now_ms);
}

void outlier_probed(struct outlier *o, struct outlier_policy policy, enum outlier_result result, int64_t now_ms)
{
	if (!outlier_probe_ms(o, policy))
		return;
	if (o->may_be_overloaded && result != OUTLIER_REFUSES) {
		judge_overload(o, policy, result, now_ms);
		return;
	}
	if (o->is_in_doubt && ends_doubt(policy, result)) { /* without a rest, because this server may restart next */
		o->state = OUTLIER_WELL;
		o->is_in_doubt = false;
		return;
	}
	if (result == OUTLIER_ACCEPTS) {
		clear(o, policy, outlier_fails(o) ? now_ms : now_ms + OUTLIER_REST_MS, now_ms);
		return;
	}
	if (!outlier_fails(o))
		o->since_ms = now_ms;
	if (!outlier_fails(o) && result == OUTLIER_IGNORES)
		overload_fall_silent(&o->overload, now_ms);
	o->state = OUTLIER_FAILING;
	o->is_in_doubt = false;
	o->may_be_overloaded = false;
	o->cause = result;
	o->level += o->level < (policy.is_default ? 1U : OUTLIER_LEVEL_MAX);
	o->until_ms = now_ms + (int64_t)o->level * policy.base_ms;
}

static int compare_claims(const void *left, const void *right)
{
	const struct outlier_claim *a = left, *b = right;

	return a->since != b->since ? (a->since > b->since) - (a->since < b->since) : strcmp(a->name, b->name);
}

size_t outlier_grant(struct outlier_claim *claims, size_t count, size_t serving)
{
	if (count > 1)
		qsort(claims, count, sizeof(*claims), compare_claims);
	return count < outlier_room(serving) ? count : outlier_room(serving);
}

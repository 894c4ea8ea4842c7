// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/overload.h"

#include <sys/param.h>

bool overload_has_debt(const struct overload *o)
{
	return o->debt >= (uint64_t)OVERLOAD_AFTER * OVERLOAD_ANSWERS_PER_DROP;
}

/* An answer that was still on its way at the last look repays its SYN at this one. */
static void count_debt(struct overload *o, uint64_t attempts, uint64_t ended, int64_t now_ms)
{
	const uint64_t owed = o->debt + attempts * OVERLOAD_ANSWERS_PER_DROP;
	const uint64_t paid = ended * (OVERLOAD_ANSWERS_PER_DROP + 1);

	if (!overload_has_debt(o)) {
		o->probes_ms = now_ms + OVERLOAD_PATIENCE_MS;
		o->attempts = o->ended = 0;
	}
	o->attempts += attempts;
	o->ended += ended;
	o->debt = owed > paid ? owed - paid : 0;
	if (!overload_has_debt(o))
		o->has_lost_probe = false;
}

void overload_observe(struct overload *o, uint64_t attempts, uint64_t ended, int64_t now_ms)
{
	count_debt(o, attempts, ended, now_ms);
	if (!o->is_spare)
		o->lost_steps = 0;
	if (!o->lost_steps || now_ms < o->rises_ms)
		return;
	o->lost_steps -= MIN(o->rise, o->lost_steps);
	o->rise *= 2;
	o->rises_ms = now_ms + OVERLOAD_RISE_MS;
}

/* A server that cannot be throttled needs only the probes that keep it strained. */
bool overload_wants_probe(const struct overload *o, int64_t now_ms)
{
	if (!overload_has_debt(o) || now_ms < o->probes_ms)
		return false;
	return o->is_spare || !overload_is_strained(o, now_ms + OVERLOAD_MEMORY_MS / 2);
}

void overload_forgive(struct overload *o)
{
	o->debt = 0;
	o->has_lost_probe = false;
}

static void strain(struct overload *o, int64_t now_ms)
{
	o->strained_until_ms = now_ms + OVERLOAD_MEMORY_MS;
	o->rises_ms = now_ms + OVERLOAD_CALM_MS;
	o->rise = 1;
}

/* To this share of the weight, and by at least one step. */
static void cut(struct overload *o, uint64_t ended, uint64_t attempts)
{
	const uint32_t before = overload_step(o);
	uint64_t step = before * ended / MAX(attempts, 1);

	step = MAX(step, before / OVERLOAD_CUT_MAX);
	step = MIN(step, before - 1);
	step = MAX(step, 1);
	o->lost_steps = RAMP_STEPS - (uint32_t)step;
	overload_forgive(o);
}

void overload_lose_probe(struct overload *o, bool doubts_probes, int64_t now_ms)
{
	const bool is_known_to_be_slow = o->lost_steps && o->is_near;

	if (doubts_probes && !o->is_near) { /* a firewall may drop them all */
		overload_forgive(o);
		return;
	}
	strain(o, now_ms);
	if (o->is_spare && (o->has_lost_probe || is_known_to_be_slow))
		cut(o, o->ended, o->attempts);
	else
		o->has_lost_probe = true;
}

void overload_fall_silent(struct overload *o, int64_t now_ms)
{
	if (o->is_spare && now_ms < o->relapses_until_ms)
		cut(o, 0, 1);
	overload_stay_silent(o, now_ms);
}

void overload_stay_silent(struct overload *o, int64_t now_ms)
{
	strain(o, now_ms);
	o->relapses_until_ms = now_ms + OVERLOAD_CALM_MS;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/overload.h"

bool overload_has_debt(const struct overload *o)
{
	return o->debt >= (uint64_t)OVERLOAD_AFTER * OVERLOAD_ANSWERS_PER_DROP;
}

/* An answer that was still on its way at the last look repays its SYN at this one. */
void overload_observe(struct overload *o, uint64_t attempts, uint64_t ended, int64_t now_ms)
{
	const uint64_t owed = o->debt + attempts * OVERLOAD_ANSWERS_PER_DROP;
	const uint64_t paid = ended * (OVERLOAD_ANSWERS_PER_DROP + 1);

	if (!overload_has_debt(o))
		o->probes_ms = now_ms + OVERLOAD_PATIENCE_MS;
	o->debt = owed > paid ? owed - paid : 0;
	if (!overload_has_debt(o))
		o->has_lost_probe = false;
	if (!overload_is_strained(o, now_ms))
		o->silences = 0;
}

/* A server that cannot be ejected needs only the probes that keep it strained. */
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

bool overload_lose_probe(struct overload *o, bool doubts_probes, int64_t now_ms)
{
	if (doubts_probes && !o->is_near) { /* a firewall may drop them all */
		overload_forgive(o);
		return false;
	}
	overload_strain(o, now_ms);
	if (o->has_lost_probe && o->is_spare)
		return true;
	o->has_lost_probe = true;
	return false;
}

void overload_back_off(struct overload *o, bool is_overloaded, int64_t now_ms)
{
	if (is_overloaded && !o->silences)
		o->silences = 1;
	o->backoff_ms = o->silences * OVERLOAD_STEP_MS;
	o->out_until_ms = now_ms + o->backoff_ms;
	if (o->silences < OVERLOAD_STEPS_MAX)
		o->silences++;
	overload_strain(o, now_ms);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/probe.h"

#include <string.h>

void check_probe_inherit(struct check_probe *probe, const struct check_health *health, int64_t now_ms)
{
	const struct check_timing *timing = &probe->attempt.plan->spec.timing;

	probe->health = *health;
	probe->stale = now_ms - health->checked_ms > (int64_t)timing->interval_ms * timing->fall + timing->timeout_ms;
}

bool check_probe_record(struct check_probe *probe, int64_t now_ms, uint32_t duration_us)
{
	const struct check_attempt *attempt = &probe->attempt;
	const struct check_timing *timing = &attempt->plan->spec.timing;
	const enum check_state seen = attempt->result == CHECK_PASSED ? CHECK_UP : CHECK_DOWN;
	struct check_health *health = &probe->health;
	const enum check_state before = health->state;
	const bool decides = before == CHECK_PENDING || probe->stale;

	if (attempt->result == CHECK_SKIPPED) {
		health->skipped++;
		if (before == CHECK_PENDING)
			memcpy(health->reason, attempt->reason, sizeof(health->reason));
		return false;
	}
	probe->stale = false;
	health->runs++;
	health->failures += seen == CHECK_DOWN;
	health->checked_ms = now_ms;
	health->duration_us = duration_us;
	if (seen != before && !decides && ++health->streak < (seen == CHECK_UP ? timing->rise : timing->fall))
		return false;
	health->streak = 0;
	memcpy(health->reason, attempt->reason, sizeof(health->reason));
	if (seen == before)
		return false;
	health->transitions += seen == CHECK_DOWN || before == CHECK_DOWN;
	health->state = seen;
	health->since_ms = now_ms;
	return true;
}

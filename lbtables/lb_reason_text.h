/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LB_REASON_TEXT_H
#define FL_LBTABLES_LB_REASON_TEXT_H
/* Names of reasons, for people and for metrics. */
#include <stdint.h>

#include "lbtables/director/lb_director_types.h"
#include "lbtables/lb_more_reasons.h"
#include "lbtables/lb_reason.h"

_Static_assert((int)LB_REASON_COUNT == (int)LB_DIRECTOR_REASON_FIRST, "the two lists are numbered as one");
_Static_assert(LB_DIRECTOR_REASON_FIRST + LB_DIRECTOR_REASONS_MAX == LB_MORE_REASON_FIRST, "");

static inline const char *lb_reason_name(uint32_t reason)
{
	static const char *const names[] = {
#define LB_REASON_NAME(name, text, help) [LB_REASON_##name] = text,
	    LB_REASONS(LB_REASON_NAME) LB_DIRECTOR_REASONS(LB_REASON_NAME) LB_MORE_REASONS(LB_REASON_NAME)
#undef LB_REASON_NAME
	};

	return reason < LB_MORE_REASON_END && names[reason] ? names[reason] : "unknown";
}

static inline const char *lb_reason_help(uint32_t reason)
{
	static const char *const help_texts[] = {
#define LB_REASON_HELP(name, text, help) [LB_REASON_##name] = help,
	    LB_REASONS(LB_REASON_HELP) LB_DIRECTOR_REASONS(LB_REASON_HELP) LB_MORE_REASONS(LB_REASON_HELP)
#undef LB_REASON_HELP
	};

	return reason < LB_MORE_REASON_END && help_texts[reason] ? help_texts[reason] : "";
}
#endif

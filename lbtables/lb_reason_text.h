/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_LB_REASON_TEXT_H
#define FL_LBTABLES_LB_REASON_TEXT_H
/* Names of reasons, for people and for metrics. */
#include <stdbool.h>

#include "lbtables/lb_reason.h"

static inline const char *lb_reason_name(uint32_t reason)
{
	static const char *const names[] = {
#define LB_REASON_NAME(name, text, help) [LB_REASON_##name] = text,
	    LB_REASONS(LB_REASON_NAME)
#undef LB_REASON_NAME
	};

	return reason < LB_REASON_COUNT ? names[reason] : "unknown";
}

/* A node without servers lists none of the director's reasons. */
static inline bool lb_reason_is_listed(uint32_t reason, bool has_servers)
{
	return has_servers ||
	       ((reason < LB_REASON_DIRECTOR_FIRST || reason >= LB_REASON_DIRECTOR_END) && reason != LB_REASON_DROP_SERVER_STALE &&
		reason != LB_REASON_DROP_NO_REPLY && reason != LB_REASON_FLOW_HELD && reason != LB_REASON_AWAITS_COPY &&
		reason != LB_REASON_RELAYED && reason != LB_REASON_SERVER_RETRIED && reason != LB_REASON_REFUSAL_WITHHELD &&
		reason != LB_REASON_PAYLOAD_WITHHELD);
}

static inline const char *lb_reason_help(uint32_t reason)
{
	static const char *const help_texts[] = {
#define LB_REASON_HELP(name, text, help) [LB_REASON_##name] = help,
	    LB_REASONS(LB_REASON_HELP)
#undef LB_REASON_HELP
	};

	return reason < LB_REASON_COUNT ? help_texts[reason] : "";
}
#endif

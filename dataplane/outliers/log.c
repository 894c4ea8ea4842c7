// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/array.h"

enum news { FAILURE, RECOVERY };

/* Without memory a deferred line is lost. */
static void write_line(struct outlier_log *log, const char *line)
{
	char *copy;

	if (!log->defers) {
		log->options->log(log->options->context, line);
		return;
	}
	copy = strdup(line);
	if (copy && !ARRAY_ADD(log->deferred_lines, log->deferred_count, copy))
		free(copy);
}

void outlier_log_flush(struct outlier_log *log)
{
	for (size_t i = 0; i < log->deferred_count; i++) {
		log->options->log(log->options->context, log->deferred_lines[i]);
		free(log->deferred_lines[i]);
	}
	free((void *)log->deferred_lines);
	log->deferred_lines = NULL;
	log->deferred_count = 0;
}

static const char *kind_of(const struct watched *w)
{
	if (w->is_server)
		return "server";
	return *w->row.task_id ? "task" : "backend";
}

__attribute__((format(printf, 4, 5))) static void say(struct outlier_log *log, enum news news, const struct watched *w,
						      const char *format, ...)
{
	char what[128], line[400];
	va_list args;

	if (!log->options->log || !w->policy.after)
		return;
	va_start(args, format);
	vsnprintf(what, sizeof(what), format, args);
	va_end(args);
	snprintf(line, sizeof(line), "%s%s: %s %s %s", news == FAILURE ? "warning: " : "", w->row.service, kind_of(w),
		 *w->row.task_id ? w->row.task_id : ip_endpoint_text(w->row.address, w->row.port).text, what);
	write_line(log, line);
}

void outlier_log_stand_in(struct outlier_log *log, const struct watched *w)
{
	say(log, RECOVERY, w, "accepts connections before its check has passed; it serves while all others refuse them");
}

static const char *why_not_ejected(const struct outlier_log *log, const struct watched *w)
{
	if (log->options->leader_ejects && !w->row.ejected)
		return "asking the leader to eject it";
	if (outlier_bears_no_load(&w->rule, w->policy))
		return "not ejected, because it is the last one";
	if (w->policy.is_default)
		return "not ejected, because all others fail too";
	return "not ejected, because at most half of the service may be";
}

static void log_throttle(struct outlier_log *log, const struct watched *w)
{
	if (w->row.cause != OUTLIER_DROPS)
		say(log, FAILURE, w, "%s, perhaps by overload; its weight is lowered until it keeps up",
		    outlier_cause_text(OUTLIER_DROPS));
}

void outlier_log_change(struct outlier_log *log, struct watched *w, enum outlier_result cause)
{
	const bool is_ejected_now = cause && w->rule.ejected && !w->row.ejected;
	const bool is_prolonged = cause && w->rule.ejected && !w->policy.is_default && w->logged_level != w->rule.level;

	if (cause == OUTLIER_DROPS)
		log_throttle(log, w);
	else if (is_ejected_now && w->policy.is_default)
		say(log, FAILURE, w, "%s; ejected until it accepts them", outlier_cause_text(cause));
	else if (is_ejected_now || is_prolonged)
		say(log, FAILURE, w, "%s; %s for %u s", outlier_cause_text(cause), w->row.ejected ? "it stays ejected" : "ejected",
		    w->rule.level * (w->policy.base_ms / 1000));
	else if (cause && !w->rule.ejected && (!w->row.cause || w->row.cause == OUTLIER_DROPS || w->row.ejected))
		say(log, FAILURE, w, "%s; %s", outlier_cause_text(cause), why_not_ejected(log, w));
	else if (!cause && w->row.cause == OUTLIER_DROPS && w->serves)
		say(log, RECOVERY, w, "has its full weight again");
	else if (!cause && w->row.cause && w->serves)
		say(log, RECOVERY, w, "accepts connections again");
	w->logged_level = w->rule.level;
}

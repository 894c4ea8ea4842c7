/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_LOG_H
#define FL_DATAPLANE_OUTLIERS_LOG_H
/* The lines that the watcher logs about its backends. */
#include "dataplane/outliers/watched.h"

struct outlier_log {
	const struct outliers_options *options;
	bool defers; /* until outlier_log_flush, because a library's log must be called on its user's thread */
	char **deferred_lines;
	size_t deferred_count;
};

/* Compares w's rule and this cause with its row, so call it before the row follows. */
void outlier_log_change(struct outlier_log *log, struct watched *w, enum outlier_result cause);
void outlier_log_stand_in(struct outlier_log *log, const struct watched *w);
void outlier_log_flush(struct outlier_log *log);
#endif

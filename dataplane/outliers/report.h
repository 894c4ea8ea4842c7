/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_REPORT_H
#define FL_DATAPLANE_OUTLIERS_REPORT_H
/*
 * The file <run_dir>/outliers, for `fairlead`, the metrics and the live page. It has a line for each backend of this
 * node that fails or has the option, and is absent if there is none. No daemon reads it back.
 *
 *	SERVICE ADDRESS PORT HAS_OPTION CAUSE EJECTED EJECTIONS SINCE_MS
 */
#include "lbtables/ip_address.h"
#include "lbtables/rules/outlier.h"

enum { OUTLIER_NAME_SIZE = 64 };

struct outlier_row {
	char service[OUTLIER_NAME_SIZE];
	char task_id[OUTLIER_NAME_SIZE]; /* "" outside a cluster, and in the file */
	struct ip_address address;       /* as in the tables */
	uint16_t port;                   /* a server's own; 0: none */
	bool has_option, ejected;        /* a server has the option by default */
	bool is_default;                 /* then it has a line only from its first failure on. Not in the file */
	enum outlier_result cause;       /* OUTLIER_ACCEPTS: it does not fail */
	uint64_t ejections;              /* since the daemon started */
	int64_t since_ms;                /* by the wall clock, while it fails */
};

/* Sorted by outlier_row_compare. */
struct outlier_report {
	struct outlier_row *rows;
	size_t count;
};

/* By address, port and service. */
int outlier_row_compare(const void *a, const void *b);
struct outlier_row outlier_row_key(const char *service, struct ip_address address, uint16_t port);

static inline const char *outlier_cause_text(enum outlier_result cause)
{
	if (cause == OUTLIER_DROPS)
		return "drops some new connections";
	if (cause == OUTLIER_HANGS)
		return "accepts connections but does not serve them";
	return cause == OUTLIER_REFUSES ? "refuses new connections" : cause == OUTLIER_IGNORES ? "ignores new connections" : "";
}

/* run_dir may be NULL. An unreadable file gives no rows. */
struct outlier_report outlier_report_read(const char *run_dir);
void outlier_report_free(struct outlier_report *report);
/* NULL: the backend is well, and lacks the option. */
const struct outlier_row *outlier_report_find(const struct outlier_report *report, const char *service, struct ip_address address,
					      uint16_t port);
/* Replaces the file by the rows that row_at gives until NULL. 0 or a negative errno. */
int outlier_report_write(const char *run_dir, const struct outlier_row *(*row_at)(const void *list, size_t i), const void *list);
#endif

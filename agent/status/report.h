/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_REPORT_H
#define FL_AGENT_STATUS_REPORT_H
/* What one node knows, from its pinned tables and its run directory. README.md has the format. It blocks; any thread. */
#include <jansson.h>

#include "lbtables/error.h"

enum status_detail {
	STATUS_BRIEF,    /* the first servers that are not usable */
	STATUS_DETAILED, /* also the others, and the last minutes' rates */
	STATUS_DETAILS,
};

enum {
	STATUS_BRIEF_ROWS_MAX = 20, /* of a service */
	STATUS_ROWS_MAX = 4096,     /* of all */
};

/* A new reference. NULL: the node has no data plane, or the caller may not read it. pin_dir may be NULL. */
json_t *status_report(const char *pin_dir, const char *run_dir, enum status_detail detail, struct error *error);
#endif

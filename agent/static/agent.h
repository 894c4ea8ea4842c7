/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_AGENT_H
#define FL_AGENT_STATIC_AGENT_H
/* Gives each handle of libfairlead a supervisor, for static mode and libfairlead-agent. */
#include "agent/metrics/data_plane.h"
#include "agent/supervisor/supervisor.h"
#include "dataplane/library/fairlead.h"

struct agent {
	struct supervisor *supervisor;
	bool has_followed;   /* the mesh of the commit under way */
	bool needs_settling; /* after that commit */
	uint64_t generation; /* the supervisor's, before it */
	bool has_new_names;  /* for agent_write_names */
	int64_t names_due_ms;
	struct data_plane_metrics metrics; /* for fairlead_agent_metrics, as is page */
	char *page;
};

/* Before the first handle is opened. */
void agent_install(void);
/* These two need a commit in one of the kernel modes. */
struct supervisor *agent_supervisor(const struct fairlead *lb);
/* Writes the file `names` (journal.h) now. Otherwise it follows a commit within a second or two. */
int agent_write_names(struct fairlead *lb, struct error *error);
#endif

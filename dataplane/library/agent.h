/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_AGENT_H
#define FL_DATAPLANE_LIBRARY_AGENT_H
/* What libfairlead-agent (agent/library/) adds to a handle: its health checks, and the names for its metrics. */
#include "dataplane/library/fairlead.h"
#include "dataplane/library/mesh.h"

struct library_agent_ops {
	/* From each check_text to a check. */
	int (*read_checks)(struct static_service *service, struct error *error);
	int (*validate)(const struct fairlead *lb, const struct mesh *mesh, struct error *error);
	/* Around a commit. The first may set lb->agent, which the others need. */
	int (*begin)(struct fairlead *lb, const struct mesh *mesh, struct error *error);
	void (*end)(struct fairlead *lb, bool is_committed);
	void (*mark_failed)(struct fairlead *lb, const struct static_service *service, struct dp_service *planned);
	int (*fd)(const struct fairlead *lb);
	/* True: a verdict has changed. */
	bool (*work)(struct fairlead *lb);
	void (*close)(struct fairlead *lb);
};

/* NULL, unless that library has set it as it was loaded. */
extern const struct library_agent_ops *library_agent;
#endif

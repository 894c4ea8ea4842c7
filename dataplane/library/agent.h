/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_AGENT_H
#define FL_DATAPLANE_LIBRARY_AGENT_H
/* What static mode and libfairlead-agent add to a handle: a supervisor of its servers (agent/static/agent.c). */
#include "dataplane/library/fairlead.h"
#include "dataplane/library/mesh.h"

enum library_agent_news {
	LIBRARY_NEW_VERDICTS = 1 << 0,
	LIBRARY_NEW_SERVERS = 1 << 1,
};

struct library_agent_ops {
	/* Reads each check_text and each name. The message begins with a position in the service. */
	int (*read_service)(struct static_service *service, struct error *error);
	int (*validate)(const struct fairlead *lb, const struct mesh *mesh, struct error *error);
	/* Around a commit. The first may set lb->agent, which the others need. */
	int (*begin)(struct fairlead *lb, const struct mesh *mesh, struct error *error);
	void (*end)(struct fairlead *lb, bool is_committed);
	/* The mesh in force. Its services are those of the last commit, or of the one under way, in their order. */
	const struct mesh *(*mesh)(const struct fairlead *lb);
	/* Before each write of that service. True: a weight or a state has changed since the last call. */
	bool (*update)(struct fairlead *lb, uint32_t index);
	int (*fd)(const struct fairlead *lb);
	void (*work)(struct fairlead *lb); /* sets agent_news, and for new servers stale */
	void (*close)(struct fairlead *lb);
};

/* NULL, unless the program has set it before it opened a handle. */
extern const struct library_agent_ops *library_agent;
#endif

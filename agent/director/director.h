/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DIRECTOR_DIRECTOR_H
#define FL_AGENT_DIRECTOR_DIRECTOR_H
/* A cluster's node as a director of ordinary servers. All on the loop's thread. */
#include "agent/mesh/apply.h"
#include "dataplane/library/kept_ports.h"

struct director;

struct director_setup {
	uv_loop_t *loop;
	struct mesh_apply *mesh; /* it owns the director, and closes it */
	const char *pin_dir, *run_dir;
	const char *state_dir;      /* for the servers of names and the overrides of `--local`, which outlive a boot */
	const char *check_commands; /* the directory of the programs that checks may run; NULL: none */
	bool no_probes;             /* as in supervisor_options */
	void (*log)(void *context, const char *line);
	void (*answer)(void *context, const Fl__Survey *answer);
	void (*list_ports)(void *context, struct kept_ports *kept); /* adds the daemon's; may be NULL */
	void *context;
};
struct director *director_open(const struct director_setup *setup); /* NULL: no memory */

/* Answers a manager's question, at once or when the mesh is in force. */
void director_survey(struct director *director, const Fl__Survey *question);
#endif

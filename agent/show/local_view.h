/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_LOCAL_VIEW_H
#define FL_AGENT_SHOW_LOCAL_VIEW_H
/* The part of `fairlead` that shows this node's data plane. It needs no daemon. */
#include <stdbool.h>

extern const char local_view_usage[];

struct dial;
struct show;
struct local_view_program {
	const char *name, *usage;
	/* task_view_run, or NULL in a program without the cluster. */
	int (*task_view)(const struct show *show, const char *run_dir, const char *task, const struct dial *dial);
};

bool local_view_is_command(const char *word);
/* As a main: options and one command; 0, 1 for an error, 2 for wrong usage. */
int local_view_run(const struct local_view_program *program, int argc, char **argv);
#endif

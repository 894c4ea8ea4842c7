/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_TASK_VIEW_H
#define FL_AGENT_SHOW_TASK_VIEW_H
/* The commands about tasks on overlay networks, which only a cluster has. */
#include "agent/show/dial.h"

/* `trace --from`, or with dial NULL `names [TASK]`. Returns the exit code. */
int task_view_run(const struct show *show, const char *run_dir, const char *task, const struct dial *dial);
#endif

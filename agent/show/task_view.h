/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_TASK_VIEW_H
#define FL_AGENT_SHOW_TASK_VIEW_H
/* The commands about tasks on overlay networks, which only a cluster has. */
#include "agent/command/command.h"

extern const struct command task_view_commands[];
#endif

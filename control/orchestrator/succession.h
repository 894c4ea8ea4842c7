/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ORCHESTRATOR_SUCCESSION_H
#define FL_CONTROL_ORCHESTRATOR_SUCCESSION_H
/*
 * Addresses pass from a task to its successor, so that a full network takes down no service that ran.
 * The orchestrator marks the addresses in the tasks, and the allocator honours the marks
 * (control/allocator/README.md).
 */
#include "control/orchestrator/roster.h"

enum { SUCCESSION_RESERVED_MAX = 32 };

/* Task.reserved of a new task. It lends from the instance's tasks. */
struct succession {
	Fl__NetworkAttachment items[SUCCESSION_RESERVED_MAX], *list[SUCCESSION_RESERVED_MAX];
	size_t count;
};

/* The addresses that the instance's tasks hold or reserve, those of the newest task first. */
void succession_gather(const struct roster *roster, const struct instance *instance, struct succession *out);
/* Whether an update may stop the task: its successor has all its addresses, or will inherit them. */
bool succession_is_safe(const struct roster *roster, const struct instance *instance, const struct roster_task *old);
/* Whether the instance waits for addresses that it never had. An update goes on without it. */
bool succession_is_starved(const struct roster *roster, const struct instance *instance);
/* Decides roster_task.keeps, after all tasks' desired states. */
void succession_keep_spares(struct roster *roster);
#endif

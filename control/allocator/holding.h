/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ALLOCATOR_HOLDING_H
#define FL_CONTROL_ALLOCATOR_HOLDING_H
/* Until when a task's addresses are taken. The allocator, the orchestrator and the API share this rule. */
#include <stdbool.h>

#include "control/proto/objects.pb-c.h"

/* A task that has ended holds its addresses until the orchestrator has decided on a successor. */
static inline bool task_holds_addresses(const Fl__Task *task)
{
	const Fl__TaskState state = task->status ? task->status->state : FL__TASK_STATE__NEW;

	if (state <= FL__TASK_STATE__RUNNING)
		return true;
	if (task->desired_state == FL__TASK_STATE__COMPLETE) /* of a job */
		return state != FL__TASK_STATE__COMPLETE;
	return task->desired_state < FL__TASK_STATE__COMPLETE;
}

/* It is to run and has no addresses yet. */
static inline bool task_awaits_addresses(const Fl__Task *task)
{
	return task->status && task->status->state == FL__TASK_STATE__NEW && task->desired_state <= FL__TASK_STATE__COMPLETE;
}
#endif

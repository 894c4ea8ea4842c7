/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ORCHESTRATOR_LAST_TASK_H
#define FL_CONTROL_ORCHESTRATOR_LAST_TASK_H
/*
 * A drain, an update and a scale-down each leave some tasks, but together they could stop all. So a service with published
 * ports keeps its last serving task while another replica is starting.
 */
#include "control/orchestrator/roster.h"

/* Call it once the instances have their fates. It sets roster->stoppable. */
void last_task_spare(struct roster *roster);
#endif

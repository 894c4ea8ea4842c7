/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_VERDICTS_H
#define FL_AGENT_ENGINE_BALANCER_VERDICTS_H
/*
 * Whether the services of a change serve, by what each director says before and after it (agent/director/verdicts.h), and by the
 * manager's own trials. The first row that holds decides. Pure.
 *
 *   fails       a director has lost its servers or is left with backups; it is new to the service, and all of them fail;
 *               they refuse the trials at a port; or it has got an address that cannot work
 *   pending     a director or a trial has no result yet
 *   failed      one of the first row's faults, which the change has not caused
 *   backups     a director has only backups, as before
 *   unknown     no server answers the trials at a port, or no director tells
 *   unchecked   the servers have no check, and no trial
 *   empty       it has no server, or all rest, and it did not serve before
 *   serves
 */
#include "agent/engine/balancer/change.h"

#define VERDICT_FAILS     "fails"
#define VERDICT_FAILED    "failed"
#define VERDICT_PENDING   "pending"
#define VERDICT_UNCHECKED "unchecked"

/* A new array of {"service", "state", "reason"}. The reason is a whole sentence; the last two states have none. */
json_t *verdicts_judge(const struct store_view *view, const json_t *before, const json_t *after, const struct change *change);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_NOTICES_H
#define FL_AGENT_CHECKS_NOTICES_H
/* Commands that run when a server or a quorum changes its state: one at a time, in the order of the changes. */
#include "agent/checks/roster.h"
#include "agent/checks/runner.h"

/* Starts as zeros. */
struct check_notices {
	struct check_notice *first, *last;
	size_t count;
	int64_t deadline_ns; /* of the first; 0: it has not started */
};

/* Queues the server's command of this role, if it has one. False: too many are waiting. */
bool check_notices_add(struct check_notices *notices, const struct check_link *server, enum check_role role);
int64_t check_notices_due_ns(const struct check_notices *notices, const struct check_runner *runner, int64_t now_ns);
/* When that time has come: starts the first, or kills it. */
void check_notices_step(struct check_notices *notices, struct check_runner *runner, int64_t now_ns);
/* Frees the first, which is not running. */
void check_notices_pop(struct check_notices *notices, struct check_pool *pool);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_RUNNER_H
#define FL_AGENT_CHECKS_RUNNER_H
/* Runs attempts of every type on one epoll descriptor. The caller keeps their deadlines. */
#include "agent/checks/attempt.h"

struct check_runner;

/* The caller's own descriptors in `epoll` have CHECK_OWNER_CALLER as data. NULL: no memory. */
struct check_runner *check_runner_open(int epoll);
/* No attempt may be running. */
void check_runner_close(struct check_runner *runner);

/* False while CHECK_COMMANDS_MAX commands run. */
bool check_runner_has_room(const struct check_runner *runner);
/* The attempt stays in place until check_runner_finished returns it. A command needs room. */
void check_runner_start(struct check_runner *runner, struct check_attempt *attempt);
/* Finishes a running attempt now, as a timeout. */
void check_runner_expire(struct check_runner *runner, struct check_attempt *attempt);

/* Handles a batch of events. True: more are waiting. */
bool check_runner_poll(struct check_runner *runner);
/* When to poll even without an event, on the steady clock; INT64_MAX: never. */
int64_t check_runner_due_ns(const struct check_runner *runner);
/* The next attempt that has its result, or NULL. */
struct check_attempt *check_runner_finished(struct check_runner *runner);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_QUORUM_H
#define FL_AGENT_CHECKS_QUORUM_H
/* Whether enough of a service's servers pass. `service` is its first link, and has a quorum. */
#include "agent/checks/roster.h"

/* True: quorum_state has changed. */
bool check_quorum_judge(struct check_link *service);
/* Sets each verdict's `yields` by that state. True: one has changed. */
bool check_quorum_enforce(const struct check_link *service);

/* The state outlives the daemon, as the link RUN_DIR/quorum.SERVICE. CHECK_PENDING: there is none. */
enum check_state check_quorum_load(const char *run_dir, const struct check_link *service);
void check_quorum_store(const char *run_dir, const struct check_link *service, enum check_state state);
#endif

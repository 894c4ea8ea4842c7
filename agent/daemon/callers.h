/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_CALLERS_H
#define FL_AGENT_DAEMON_CALLERS_H
/*
 * Links that came in on the cluster's port, until it is known what they want: their first message
 * leads to the part of the manager that answers it, or ends them.
 *
 *   kind                              who may send it                 answered by
 *   ROOT_REQUEST, CERTIFICATE_REQUEST anybody, also without a         membership
 *                                     certificate; the token decides
 *   LEAVE_REQUEST                     a manager, for itself           membership
 *   PROPOSE                           a manager                       manager
 *   LOGS_SUBSCRIBE                    a manager                       dispatcher
 *   SESSION_OPEN                      a node                          dispatcher
 *   all else                          nobody                          dispatcher, which hangs up
 *
 * A manager is one by its certificate and by the store (manager_trusts), a node by both, too. TLS
 * and the link have seen to it that a certificate is one of this cluster's, and is valid.
 */
#include "control/dispatcher/dispatcher.h"
#include "control/membership/membership.h"

/* That are not its session: a manager's ways to the leader, a renewal, and those before them that
 * may be half-open. */
enum { CALLERS_OF_A_NODE_MAX = 16 };

struct callers;

struct callers_options {
	const char *cluster; /* its id; copied */
	struct manager *manager;
	struct membership *membership;
	struct dispatcher *dispatcher;
	void (*said)(void *context, const char *line);
	void *context;
};
int callers_open(const struct callers_options *options, struct callers **out);
/* Hangs up on all of them. Before the three parts; NULL is fine. */
void callers_close(struct callers *callers);
/* A listener's: the link is ours from now on. */
void callers_accept(struct callers *callers, struct link *link);
#endif

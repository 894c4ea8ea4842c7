/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_ANSWERS_H
#define FL_AGENT_ENGINE_BALANCER_ANSWERS_H
/* Sums up the nodes' answers to a survey (agent/director/README.md). answers: an object, by the nodes' IDs. Pure. */
#include "agent/engine/balancer/change.h"

/* Whether a survey waits for this node. */
bool answers_are_due_from(const Fl__Node *node);

/* To a proposal. A service that all of its directors refuse fails the change; other objections become warnings. */
int answers_judge(const struct store_view *view, json_t *answers, struct change *change);
/* After a change: a new array with each node's state. It adds to the warnings. */
json_t *answers_nodes(const struct store_view *view, json_t *answers, struct change *change);
/* -ETIMEDOUT, in change->error: a node that serves, member or not, does not have the change in force. */
int answers_confirm(const struct store_view *view, json_t *answers, struct change *change);
/* A new array with the servers of a service, or with NULL of all. */
json_t *answers_servers(const struct store_view *view, json_t *answers, const char *service);
#endif

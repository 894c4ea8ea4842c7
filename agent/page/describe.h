/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_DESCRIBE_H
#define FL_AGENT_PAGE_DESCRIBE_H
/*
 * Objects of the cluster as the page is told of them: no more than it shows, so no
 * environment, no labels, no commands. malloc'ed JSON; NULL: no memory. Pure.
 */
#include <jansson.h>
#include <stdbool.h>

#include "control/store/store.h"

/* {TASK_ID: {"cause", "ejected"}}; NULL: the node has no failing task. description may be NULL. */
json_t *describe_failing(const Fl__NodeDescription *description);
char *describe_node(const Fl__Node *node);
char *describe_service(const Fl__Service *service, uint8_t default_families);
/* Whether a page has any use for it: tasks that ended as they were to end are history. */
bool describe_shows(const Fl__Task *task);
/* service: NULL where it is not known, or gone. */
char *describe_task(const Fl__Task *task, const Fl__Service *service);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_SERVING_H
#define FL_AGENT_ENGINE_BALANCER_SERVING_H
/*
 * Whether clients may reach a node, as the others tell in their answers to a survey. A node that is down may well serve, because
 * its kernel forwards without a daemon or a leader. Pure.
 *
 *   the node                                                       it serves
 *   is no director of the service                                  no
 *   holds one of the service's addresses                           yes
 *   stands by: other nodes hold all of them                        no
 *   answers no node's probes                                       no
 *   else: a route, keepalived or its own address may lead to it    yes
 */
#include <jansson.h>

#include "control/store/store.h"

/* service NULL: any that the node has ever had. *held: NULL, or the address that it holds, borrowed from answers. */
bool serving_includes(json_t *answers, const Fl__Node *node, const Fl__Service *service, const char **held);
/* Whether the machine has joined again, and has answered under its new ID. */
bool serving_has_rejoined(const struct store_view *view, json_t *answers, const Fl__Node *node);
/*
 * The VTEP of a machine that is no member and holds one of the service's addresses, or NULL. service NULL: any address.
 * The result and *held are borrowed from answers.
 */
const char *serving_find_outsider(const struct store_view *view, json_t *answers, const Fl__Service *service, const char **held);
#endif

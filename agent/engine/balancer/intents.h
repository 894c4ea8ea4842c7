/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_INTENTS_H
#define FL_AGENT_ENGINE_BALANCER_INTENTS_H
/*
 * A command may mean a host at any port, or all services, so also some that only a rollback brings back. The history keeps that
 * meaning as an *intent* (control/store/history.h), and the rollback repeats it on the facts (facts.h) that it has restored. Pure.
 *
 *   "state SERVICE SERVER=drain", or "=active"     SERVICE is "*" for all, and SERVER is HOST or HOST:PORT
 *   "weight SERVICE SERVER=N"
 *   "server SERVICE SERVER=removed"
 *   "deny SERVICE CLIENT=true", or "=false"        CLIENT is by access_range_text
 *
 * The store keeps them, so later releases must read this form.
 */
#include <jansson.h>

#include "control/store/history.h"

/* service NULL: all. 0 or -ENOMEM. */
int intents_add(struct history_draft *draft, const char *kind, const char *service, const char *subject, const char *value);

struct intents_scene {
	const struct history *history;
	uint64_t since;  /* the first change that is undone */
	json_t *present; /* the facts before the rollback, by service */
	json_t *wanted;  /* those after it, of the same services */
	/* Whether a command has set that very fact at that change or later. */
	bool (*is_set_since)(const void *context, uint64_t number, const char *service, const char *fact);
	const void *context;
};

/* Repeats them on `wanted`, oldest first. It appends a sentence to `losses` for each that cannot hold. 0 or -ENOMEM. */
int intents_repeat(const struct intents_scene *scene, json_t *losses);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_STATUS_SITE_H
#define FL_AGENT_ENGINE_STATUS_SITE_H
/* Joins the store and the nodes' answers into the site that agent/status/summary.h sums up. Pure. */
#include <jansson.h>

#include "control/store/store.h"

struct site_survey {
	const struct store_view *view; /* NULL: this node is no manager */
	const char *node_id, *name;    /* this node's */
	bool has_asked;                /* else only this node has answered */
	json_t *answers;               /* as text, by the nodes' IDs */
	json_t *problems;              /* of the cluster as a whole */
	int64_t now_ns;                /* by the wall clock */
};

/* Whether a survey waits for this node. */
bool site_expects_answer(const Fl__Node *node);
/* A new reference. */
json_t *site_make(const struct site_survey *survey);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_BALANCER_H
#define FL_AGENT_ENGINE_BALANCER_BALANCER_H
/* The API below /fairlead: a cluster's mesh file and its servers (docs/openapi.json). */
#include "control/engine/cluster/engine.h"

/* The caller sets the first three. It needs no closing, because a server ends only after its last answer. */
struct balancer_api {
	struct engine *engine;
	void (*ask)(void *context, const Fl__Survey *question);
	void *context;
	struct job *jobs; /* oldest first */
};

struct api_routes balancer_api_routes(struct balancer_api *api);
void balancer_api_take(struct balancer_api *api, const Fl__Survey *answer);

/* For struct engine_ops. */
int balancer_check_servers(const struct store_view *view, const Fl__ClusterSpec *cluster, const Fl__Service *service,
			   char **overrides, struct error *error);
int balancer_describe_change(const struct store_view *view, const struct transaction *transaction, const char *caller,
			     struct history_draft *draft);
#endif

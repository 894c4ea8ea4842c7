/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_ENGINE_H
#define FL_CONTROL_ENGINE_CLUSTER_ENGINE_H
/*
 * This node, as the Engine API's handlers see it. The daemon fills it and keeps it right; handlers
 * look at it anew in each call and callback, because a node joins, leaves, is promoted and demoted
 * while requests wait.
 */
#include "control/api/errors.h"
#include "control/api/route.h"
#include "control/dispatcher/dispatcher.h"
#include "control/engine/event_hub.h"
#include "control/json/map.h"
#include "control/manager/manager.h"
#include "control/membership/membership.h"
#include "control/store/history.h"

#include "control/proto/api.pb-c.h"

/* Once, maybe before the call returns. status: of the reply. message: 200: what the reply says
 * (init: the node's id), or ""; else the error, in dockerd's words. */
typedef void engine_done(void *context, unsigned status, const char *message);

/* What changes the node itself. Messages are good during the call. */
struct engine_ops {
	void (*init)(void *node, const Fl__SwarmInitRequest *request, engine_done *done,
		     void *context);
	void (*join)(void *node, const Fl__SwarmJoinRequest *request, engine_done *done,
		     void *context);
	void (*leave)(void *node, bool force, engine_done *done, void *context);
	void (*unlock)(void *node, const char *key, engine_done *done, void *context);
	/* Networks that this node knows of by its assignments, the ingress network among them: what
	 * a worker shows. Calls visit for each. */
	void (*each_network)(void *node, void (*visit)(void *context, const Fl__Network *network),
			     void *context);
	/* Whether nodes could run the service's tasks; NULL: nobody knows. -EINVAL. */
	int (*check_task)(const Fl__ServiceSpec *spec, struct error *error);
	/* Whether the servers of all services would make a valid mesh file, with these settings and this service; NULL: the stored
	 * ones. *overrides (may be NULL) gets those of the service's overrides that still hold, for free(). */
	int (*check_servers)(const struct store_view *view, const Fl__ClusterSpec *cluster, const Fl__Service *service,
			     char **overrides, struct error *error);
	/* What the transaction would do to the services with servers, for the history. 0 or -ENOMEM. */
	int (*describe_change)(const struct store_view *view, const struct transaction *transaction, const char *caller,
			       struct history_draft *draft);
	/* As check_task, of a secret's or config's text that is a template. */
	int (*check_template)(const char *text, struct error *error);
	/* `Containers` of the node's own network "bridge", or of its docker_gwbridge, a new
	 * reference; NULL: nobody knows. */
	json_t *(*bridge_containers)(void *node, bool gateway);
	/* The same of a network of the cluster, for nodes that manage nothing. */
	json_t *(*network_containers)(void *node, const char *network_id);
};

struct engine {
	uv_loop_t *loop;
	const struct json_map *json;
	const struct engine_ops *ops;
	void *node; /* ops' */
	struct event_hub *events;

	enum api_swarm_state state;
	struct error failure;  /* the cause of API_SWARM_FAILED */
	char node_id[ID_SIZE]; /* "": in no swarm */
	char address[64];      /* the node's, without port; "" */
	const char *hostname;
	/* API_SWARM_MANAGER alone, else NULL. */
	struct manager *manager;
	struct dispatcher *dispatcher;
	struct membership *membership;
	/* As last heard from the leader; may be NULL. */
	const Fl__SessionInfo *session;
	struct task_list *task_lists; /* that are being written; the first is the next */
	int64_t started;              /* the daemon, first of all: local networks are as old */
	int64_t gateway_created;      /* docker_gwbridge is shown since then, once the node was in a
					 swarm; 0 */
};

/* Routes of the cluster's objects, for api_config.tables; context is the engine. */
enum { HANDLERS_TABLES = 1 };
void handlers_tables(struct engine *engine, struct api_routes tables[HANDLERS_TABLES]);

/* `Swarm` of GET /info, a new reference; NULL: no memory. */
json_t *handlers_swarm_info(const struct engine *engine);
/* Of the network "bridge", on which a task is that is on none of the cluster's. */
void handlers_bridge_id(const struct engine *engine, char id[65]);
#endif

/* SPDX-License-Identifier: BSD-2-Clause */
/* What a node does to itself (init, join, leave, unlock), and GET /swarm. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/swarm_show.h"
#include "control/store/balancing.h"
#include "control/membership/quorum.h"

/* --- The answers of engine_ops --- */

/* context is the request. */
static void on_done(void *context, unsigned status, const char *message)
{
	struct api_request *request = context;

	if (status >= 400)
		api_reply_error(request, status, "%s", message);
	else if (*message)
		api_reply_json(request, status, json_string(message));
	else
		api_reply_empty(request, status);
}

/* docker's client always says where to listen; dockerd has no default for others. False: it was answered. */
static bool has_address(struct api_request *request, const char *field, const char *address)
{
	if (address && *address)
		return true;
	api_reply_error(request, 400, "invalid %s \"\": invalid empty address", field);
	return false;
}

void swarm_init(struct api_request *request, void *context)
{
	const struct engine *engine = context;
	Fl__SwarmInitRequest *wanted =
	    call_body(engine, request, &fl__swarm_init_request__descriptor);
	struct error error;

	if (!wanted)
		return;
	if (engine->state != API_SWARM_INACTIVE && !wanted->force_new_cluster)
		api_reply_already_in_swarm(request);
	else if (engine->state == API_SWARM_WORKER || engine->state == API_SWARM_PENDING ||
		 engine->state == API_SWARM_LOCKED)
		api_reply_not_manager(request, engine->state);
	else if (swarm_check_task_defaults(engine, wanted->spec, &error) ||
		 balancing_check_cluster_labels(NULL, wanted->spec, &error))
		api_reply_error(request, 400, "%s", error.message);
	else if (has_address(request, "ListenAddr", wanted->listen_addr))
		engine->ops->init(engine->node, wanted, on_done, request);
	fl__swarm_init_request__free_unpacked(wanted, NULL);
}

/* False: it was answered. */
static bool check_join(struct api_request *request, const Fl__SwarmJoinRequest *wanted)
{
	if (!has_address(request, "ListenAddr", wanted->listen_addr))
		return false;
	if (!wanted->n_remote_addrs) {
		api_reply_error(request, 400, "at least 1 RemoteAddr is required to join");
		return false;
	}
	for (size_t i = 0; i < wanted->n_remote_addrs; i++) {
		if (!has_address(request, "remoteAddr", wanted->remote_addrs[i]))
			return false;
	}
	if (!wanted->join_token || !*wanted->join_token) {
		api_reply_error(request, 400, "invalid join token");
		return false;
	}
	return true;
}

void swarm_join(struct api_request *request, void *context)
{
	const struct engine *engine = context;
	Fl__SwarmJoinRequest *wanted;

	if (engine->state != API_SWARM_INACTIVE) {
		api_reply_already_in_swarm(request);
		return;
	}
	wanted = call_body(engine, request, &fl__swarm_join_request__descriptor);
	if (!wanted)
		return;
	if (check_join(request, wanted))
		engine->ops->join(engine->node, wanted, on_done, request);
	fl__swarm_join_request__free_unpacked(wanted, NULL);
}

void swarm_unlock(struct api_request *request, void *context)
{
	const struct engine *engine = context;
	Fl__SwarmUnlock *wanted = call_body(engine, request, &fl__swarm_unlock__descriptor);

	if (!wanted)
		return;
	if (engine->state == API_SWARM_INACTIVE)
		api_reply_not_in_swarm(request);
	else if (engine->state != API_SWARM_LOCKED)
		api_reply_error(request, 409, "swarm is not locked");
	else
		engine->ops->unlock(engine->node, wanted->unlock_key ? wanted->unlock_key : "",
				    on_done, request);
	fl__swarm_unlock__free_unpacked(wanted, NULL);
}

/* Why a manager had better stay. */
static void warn(struct api_request *request, const struct engine *engine)
{
	static const char begin[] = "You are attempting to leave the swarm on a node that is "
				    "participating as a manager. ";
	static const char end[] = "The only way to restore a swarm that has lost consensus is to "
				  "reinitialize it with `--force-new-cluster`. Use `--force` to "
				  "suppress this message.";
	const struct quorum quorum =
	    engine->manager ? quorum_count(manager_view(engine->manager), engine->node_id)
			    : (struct quorum){0};

	if (quorum_is_last(&quorum))
		api_reply_error(request, 503,
				"%sRemoving the last manager erases all current state of the "
				"swarm. Use `--force` to ignore this message. ",
				begin);
	/* As docker counts: one more than a majority must be there. */
	else if (quorum.is_reachable && quorum.reachable <= quorum.unreachable + 2)
		api_reply_error(request, 503,
				"%sRemoving this node leaves %zu managers out of %zu. Without a "
				"Raft quorum your swarm will be inaccessible. %s",
				begin, quorum.reachable - 1, quorum.reachable + quorum.unreachable,
				end);
	else
		api_reply_error(request, 503, "%s%s", begin, end);
}

void swarm_leave(struct api_request *request, void *context)
{
	const struct engine *engine = context;
	const bool force = api_query_bool(api_request_query(request), "force", false);

	if (engine->state == API_SWARM_INACTIVE)
		api_reply_not_in_swarm(request);
	else if (engine->state == API_SWARM_LOCKED && !force)
		api_reply_error(request, 503,
				"Swarm is encrypted and locked. Please unlock it first or use "
				"`--force` to ignore this message.");
	else if (engine->state == API_SWARM_MANAGER && !force)
		warn(request, engine);
	else
		engine->ops->leave(engine->node, force, on_done, request);
}

/* --- The cluster --- */

json_t *swarm_show(const struct json_map *json, const Fl__Cluster *cluster)
{
	Fl__Cluster shown = *cluster;
	Fl__ClusterSpec spec;
	Fl__CAConfig ca;

	if (cluster->spec && cluster->spec->ca_config) {
		spec = *cluster->spec;
		ca = *spec.ca_config;
		/* Nor the certificate: who sends the spec back would ask for another root. */
		ca.signing_ca_key = ca.signing_ca_cert = NULL;
		spec.ca_config = &ca;
		shown.spec = &spec;
	}
	return json_map_encode(json, &shown.base);
}

void swarm_inspect(struct engine *engine, struct api_request *request,
		   const struct store_view *view)
{
	const Fl__Cluster *cluster = store_cluster(view);

	if (cluster)
		api_reply_json(request, 200, swarm_show(engine->json, cluster));
	else
		api_reply_no_leader(request);
}

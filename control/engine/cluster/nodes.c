/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"
#include "control/membership/quorum.h"
#include "control/store/balancing.h"

static Fl__NodeSpec__Role role_of(const Fl__Node *node)
{
	return node->has_role ? node->role : FL__NODE_SPEC__ROLE__WORKER;
}

static int node_fits(const struct api_filters *filters, const Fl__Node *node, bool *fits,
		     struct error *error)
{
	const struct lookup_labels labels = {node->spec ? node->spec->n_labels : 0,
					     node->spec ? node->spec->labels : NULL};
	const Fl__EngineDescription *engine = node->description ? node->description->engine : NULL;
	const struct lookup_labels engine_labels = {engine ? engine->n_labels : 0,
						    engine ? engine->labels : NULL};
	bool role = false, membership = false;

	*fits = false;
	if (lookup_word(filters, "role", &fl__node_spec__role__descriptor, (int)role_of(node),
			&role, error) ||
	    lookup_word(filters, "membership", &fl__node__membership__descriptor,
			(int)node->membership, &membership, error))
		return error->code;
	*fits =
	    role && membership &&
	    lookup_fits(filters, node->id, node->description ? node->description->hostname : NULL,
			engine_labels) &&
	    lookup_labels_fit(filters, "node.label", labels);
	return 0;
}

void nodes_list(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	static const char *const accepted[] = {"id",   "label",      "name", "node.label",
					       "role", "membership", NULL};
	struct api_filters *filters;
	struct store_iterator nodes;
	struct error error = {0};
	const Fl__Node *node;
	json_t *list;
	bool fits = false;

	if (!lookup_filters(request, accepted, &filters))
		return;
	list = json_array();
	store_iterate(view, STORE_NODE, &nodes);
	while (!error.code && (node = store_next(&nodes))) {
		if (node_fits(filters, node, &fits, &error) == 0 && fits)
			list = lookup_append(list, json_map_encode(engine->json, &node->base));
	}
	api_filters_free(filters);
	if (!error.code) {
		api_reply_json(request, 200, list);
		return;
	}
	json_decref(list);
	api_reply_problem(request, &error);
}

void nodes_inspect(struct engine *engine, struct api_request *request,
		   const struct store_view *view)
{
	const Fl__Node *node = lookup_object(request, view, STORE_NODE);

	if (node)
		api_reply_json(request, 200, json_map_encode(engine->json, &node->base));
}

static bool is_manager(const Fl__NodeSpec *spec)
{
	return spec && spec->has_role && spec->role == FL__NODE_SPEC__ROLE__MANAGER;
}

/* Whether the new spec may be; answers where it may not. */
static bool may_become(struct api_request *request, const struct store_view *view,
		       const Fl__Node *node, const Fl__NodeSpec *spec)
{
	const struct quorum quorum = quorum_count(view, node->id);
	struct error error;

	if (!spec->has_role || !spec->has_availability) {
		api_reply_error(request, 400, "invalid %s: \"\"",
				spec->has_role ? "Availability" : "Role");
		return false;
	}
	if (balancing_check_node_labels(view, spec, &error)) {
		api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "%s", error.message);
		return false;
	}
	if (!is_manager(node->spec) || is_manager(spec))
		return true;
	if (quorum_is_last(&quorum)) {
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
			      "attempting to demote the last manager of the swarm");
		return false;
	}
	if (quorum_survives_without(&quorum))
		return true;
	api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
		      "can't remove member from the raft: this would result in a loss of quorum");
	return false;
}

void nodes_update(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	const Fl__Node *node;
	Fl__NodeSpec *spec;
	uint64_t version;

	if (!call_version(request, "node", &version))
		return;
	node = lookup_object(request, view, STORE_NODE);
	spec = node ? call_body(engine, request, &fl__node_spec__descriptor) : NULL;
	if (!spec)
		return;
	if (may_become(request, view, node, spec)) {
		Fl__Node changed = *node;

		changed.spec = spec;
		changed.version = version;
		call_update(engine, request, &changed.base, (struct call_answer){.status = 200, .body = NULL});
	}
	fl__node_spec__free_unpacked(spec, NULL);
}

void nodes_remove(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	const Fl__Node *node = lookup_object(request, view, STORE_NODE);
	const bool force = api_query_bool(api_request_query(request), "force", false);

	if (!node)
		return;
	/* One that was promoted while it was off is none yet. */
	if (is_manager(node->spec) && node->manager_status)
		api_reply_rpc(
		    request, API_RPC_FAILED_PRECONDITION,
		    "node %s is a cluster manager and is a member of the raft cluster. It "
		    "must be demoted to worker before removal",
		    node->id);
	else if (!force && node->status && node->status->state == FL__NODE_STATUS__STATE__READY)
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
			      "node %s is not down and can't be removed", node->id);
	else
		call_delete(engine, request, STORE_NODE, node->id, (struct call_answer){.status = 200, .body = NULL});
}

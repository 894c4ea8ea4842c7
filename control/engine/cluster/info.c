/* SPDX-License-Identifier: BSD-2-Clause */
/* `Swarm` of GET /info. */
#include "control/engine/cluster/engine.h"
#include "control/engine/cluster/swarm_show.h"

static bool has_leader(const struct engine *engine)
{
	return engine->manager &&
	       (manager_leads(engine->manager) || manager_leader_address(engine->manager));
}

static json_t *manager_json(const char *node_id, const char *address)
{
	return json_pack("{s:s, s:s}", "NodeID", node_id ? node_id : "", "Addr",
			 address ? address : "");
}

/* NULL where none is known. */
static json_t *remote_managers(const struct engine *engine)
{
	json_t *list = json_array();
	struct store_iterator nodes;
	const Fl__Node *node;

	if (engine->manager) {
		store_iterate(manager_view(engine->manager), STORE_NODE, &nodes);
		while ((node = store_next(&nodes)))
			if (node->manager_status)
				json_array_append_new(
				    list, manager_json(node->id, node->manager_status->addr));
	}
	for (size_t i = 0; !engine->manager && engine->session && i < engine->session->n_managers;
	     i++)
		json_array_append_new(list, manager_json(engine->session->managers[i]->node_id,
							 engine->session->managers[i]->addr));
	if (json_array_size(list))
		return list;
	json_decref(list);
	return json_null();
}

static void add_cluster(const struct engine *engine, json_t *info)
{
	const struct store_view *view = manager_view(engine->manager);
	const Fl__Cluster *cluster = store_cluster(view);
	json_t *shown = cluster ? swarm_show(engine->json, cluster) : NULL;
	struct store_iterator nodes;
	const Fl__Node *node;
	json_int_t managers = 0;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		managers += node->manager_status != NULL;
	json_object_set_new(info, "Nodes", json_integer((json_int_t)store_count(view, STORE_NODE)));
	json_object_set_new(info, "Managers", json_integer(managers));
	if (!shown)
		return;
	json_object_del(shown, "JoinTokens");
	json_object_set_new(info, "Cluster", shown);
}

/* "": none. */
static const char *trouble_of(const struct engine *engine)
{
	const char *own = engine->manager ? manager_trouble(engine->manager) : NULL;

	if (own)
		return own;
	if (engine->state == API_SWARM_LOCKED)
		return "Swarm is encrypted and needs to be unlocked before it can be used. Please "
		       "use \"docker swarm unlock\" to unlock it.";
	if (engine->state == API_SWARM_EXPIRED)
		return "Swarm certificates have expired. To replace them, leave the swarm and join "
		       "again.";
	if (engine->state == API_SWARM_EARLY)
		return API_SWARM_EARLY_TEXT;
	if (engine->state == API_SWARM_FAILED)
		return engine->failure.message;
	if (engine->session && engine->session->removed)
		return "This node was removed from the swarm. Use \"docker swarm leave\" to leave "
		       "it.";
	if (engine->state == API_SWARM_MANAGER && !has_leader(engine))
		return "rpc error: code = Unknown desc = The swarm does not have a leader. It's "
		       "possible that too few managers are online. Make sure more than half of "
		       "the managers are online.";
	return "";
}

json_t *handlers_swarm_info(const struct engine *engine)
{
	static const char *const states[] = {
	    [API_SWARM_INACTIVE] = "inactive", [API_SWARM_WORKER] = "active", [API_SWARM_MANAGER] = "active",
	    [API_SWARM_LOCKED] = "locked",     [API_SWARM_EXPIRED] = "error", [API_SWARM_EARLY] = "error",
	    [API_SWARM_PENDING] = "pending",   [API_SWARM_FAILED] = "error",
	};
	const bool is_manager = engine->state == API_SWARM_MANAGER;
	const char *error = trouble_of(engine);
	json_t *info;

	info =
	    json_pack("{s:s, s:s, s:s, s:b, s:s, s:o}", "NodeID", engine->node_id, "NodeAddr",
		      engine->address, "LocalNodeState", states[engine->state], "ControlAvailable",
		      is_manager, "Error", error, "RemoteManagers", remote_managers(engine));
	if (info && is_manager && !*error)
		add_cluster(engine, info);
	return info;
}

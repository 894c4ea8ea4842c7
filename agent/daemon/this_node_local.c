/* SPDX-License-Identifier: BSD-2-Clause */
/* What the Engine API says of the node's own things, as far as it is the daemon that knows it. */
#include "agent/oci/apparmor.h"
#include "agent/daemon/this_node.h"
#include "agent/engine/container/networks.h"
#include "agent/engine/node/node.h"
#include "control/engine/cluster/shortage.h"
#include "control/engine/cluster/unused_settings.h"

static json_t *swarm_info(void *context)
{
	const struct node *node = context;

	return handlers_swarm_info(&node->engine);
}

static int listeners(void *context)
{
	return event_hub_listeners(((const struct node *)context)->engine.events);
}

static const char *data_plane(void *context)
{
	return worker_data_plane(((const struct node *)context)->worker);
}

static void add_problem(void *context, const char *text)
{
	json_array_append_new(context, json_string(text));
}

static json_t *problems(void *context)
{
	const struct node *node = context;
	json_t *list = json_array();

	if (node->settings->refusal.code)
		add_problem(list, node->settings->refusal.message);
	worker_each_problem(node->worker, add_problem, list);
	if (node->engine.manager) {
		shortage_of_cluster(manager_view(node->engine.manager), list);
		unused_settings_of_cluster(manager_view(node->engine.manager), list);
	}
	if (apparmor_lacks_parser())
		add_problem(list,
			    "containers run without an AppArmor profile: apparmor_parser is not "
			    "installed (Debian: apparmor)");
	return list;
}

static json_t *networks_of(void *context, const struct container_view *container)
{
	const struct node *node = context;

	char bridge[65];

	handlers_bridge_id(&node->engine, bridge);
	return container_networks(node->worker, container, bridge);
}

static json_t *ports_of(void *context, const struct container_view *container)
{
	return container_ports(((const struct node *)context)->worker, container);
}

int node_open_local(struct node *node, const struct registry_options *registry, struct local **out,
		    struct error *error)
{
	const int rc = local_open(
	    &(struct local_options){
		.loop = node->loop,
		.runtime = worker_runtime(node->worker),
		.images = worker_images(node->worker),
		.jobs = worker_jobs(node->worker),
		.volumes = worker_volumes(node->worker),
		.state = node->settings->state_dir,
		.hostname = node->engine.hostname,
		.registry = registry,
		.worker = node->worker,
		.json = node->engine.json,
		.attachments = worker_runtime(node->worker) ? node->attachments : NULL,
		.swarm_info = swarm_info,
		.listeners = listeners,
		.data_plane = data_plane,
		.problems = problems,
		.labels = node->settings->labels,
		.networks = networks_of,
		.ports = ports_of,
		.happened = node_happened_here,
		.context = node,
	    },
	    out);

	return rc ? error_set(error, rc, "out of memory") : 0;
}

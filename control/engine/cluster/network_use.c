/* SPDX-License-Identifier: BSD-2-Clause */
/* Who is on a network: `docker network inspect`, and with --verbose. */
#include <errno.h>
#include <string.h>

#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/network_ipv6.h"
#include "control/engine/cluster/network_show.h"
#include "control/orchestrator/task.h"

static const Fl__NetworkAttachment *attachment_of(const Fl__Task *task, const char *network_id)
{
	for (size_t i = 0; i < task->n_networks_attachments; i++) {
		const Fl__NetworkAttachment *attachment = task->networks_attachments[i];

		if (attachment->network_id && strcmp(attachment->network_id, network_id) == 0 &&
		    attachment->n_addresses)
			return attachment;
	}
	return NULL;
}

/* With its prefix length. */
static const char *address_of(const Fl__NetworkAttachment *attachment)
{
	for (size_t i = 0; i < attachment->n_addresses; i++)
		if (!strchr(attachment->addresses[i], ':'))
			return attachment->addresses[i];
	return "";
}

static void format_mac(const Fl__NetworkAttachment *attachment, char text[18])
{
	text[0] = '\0';
	for (size_t i = 0; attachment->mac.len == 6 && i < 6; i++)
		snprintf(text + 3 * i, 4, i < 5 ? "%02x:" : "%02x", attachment->mac.data[i]);
}

/* Containers of this node. */
static int show_containers(const struct engine *engine, const struct store_view *view,
			   const Fl__Network *network, json_t *shown)
{
	json_t *containers = json_object();
	struct store_iterator tasks;
	const Fl__Task *task;
	int rc = containers ? 0 : -1;

	store_iterate_index(view, STORE_TASKS_BY_NODE, engine->node_id, &tasks);
	while (!rc && (task = store_next(&tasks))) {
		const Fl__NetworkAttachment *at = attachment_of(task, network->id);
		const Fl__ContainerStatus *status =
		    task->status ? task->status->container_status : NULL;
		char title[TASK_NAME_SIZE], mac[18], ipv6[ADDRESS_TEXT_SIZE];

		if (!at || !status || !status->container_id || task_is_over(task))
			continue;
		task_write_name(task, title);
		format_mac(at, mac);
		rc = json_object_set_new(containers, status->container_id,
					 json_pack("{s:s, s:s, s:s, s:s, s:s}", "Name", title,
						   "EndpointID", task->id, "MacAddress", mac,
						   "IPv4Address", address_of(at),
						   "IPv6Address", network_ipv6_address(network, address_of(at), ipv6)));
	}
	if (rc) {
		json_decref(containers);
		return -ENOMEM;
	}
	return json_object_set_new(shown, "Containers", containers) ? -ENOMEM : 0;
}

static const char *host_of(const struct store_view *view, const Fl__Task *task)
{
	const Fl__Node *node = task->node_id ? store_get(view, STORE_NODE, task->node_id) : NULL;

	return node && node->status && node->status->addr ? node->status->addr : "";
}

static json_t *show_tasks(const struct store_view *view, const Fl__Service *service,
			  const char *network_id)
{
	json_t *list = json_array();
	struct store_iterator tasks;
	const Fl__Task *task;

	store_iterate_index(view, STORE_TASKS_BY_SERVICE, service->id, &tasks);
	while (list && (task = store_next(&tasks))) {
		const Fl__NetworkAttachment *at = attachment_of(task, network_id);
		char title[TASK_NAME_SIZE], ip[64];

		if (!at || task_state(task) != FL__TASK_STATE__RUNNING)
			continue;
		task_write_name(task, title);
		snprintf(ip, sizeof(ip), "%s", address_of(at));
		ip[strcspn(ip, "/")] = '\0';
		if (json_array_append_new(list,
					  json_pack("{s:s, s:s, s:s, s:{s:s}}", "Name", title,
						    "EndpointID", task->id, "EndpointIP", ip,
						    "Info", "Host IP", host_of(view, task)))) {
			json_decref(list);
			list = NULL;
		}
	}
	return list;
}

/* As dockerd does, on the ingress network alone. */
static json_t *show_ports(const Fl__Endpoint *endpoint, const Fl__Network *network)
{
	json_t *list = json_array();

	if (!network->spec->ingress)
		return list;
	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++) {
		const Fl__PortConfig *port = endpoint->ports[i];
		char text[64];

		if (port->publish_mode != FL__PORT_CONFIG__PUBLISH_MODE__INGRESS)
			continue;
		snprintf(text, sizeof(text), "Target: %u, Publish: %u", port->target_port,
			 port->published_port);
		json_array_append_new(list, json_string(text));
	}
	return list;
}

static const char *address_in(const Fl__Service *service, const char *network_id)
{
	const Fl__Endpoint *endpoint = service->endpoint;

	for (size_t i = 0; endpoint && i < endpoint->n_virtual_ips; i++) {
		const Fl__EndpointVirtualIP *ip = endpoint->virtual_ips[i];

		if (ip->network_id && strcmp(ip->network_id, network_id) == 0)
			return ip->addr;
	}
	return NULL;
}

static bool names_network(Fl__NetworkAttachmentConfig *const *list, size_t count, const char *id)
{
	for (size_t i = 0; i < count; i++)
		if (list[i]->target && strcmp(list[i]->target, id) == 0)
			return true;
	return false;
}

/* Old clients name them beside the task's spec. */
static bool asks_for(const Fl__ServiceSpec *spec, const char *network_id)
{
	const Fl__TaskSpec *task = spec->task_template;

	return names_network(spec->networks, spec->n_networks, network_id) ||
	       (task && names_network(task->networks, task->n_networks, network_id));
}

/* Those with a virtual IP there, or whose name stands for their tasks: dockerd's "<nil>". */
static json_t *show_services(const struct store_view *view, const Fl__Network *network)
{
	json_t *all = json_object();
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const char *address = address_in(service, network->id);
		char ip[64];

		if (!address && !asks_for(service->spec, network->id))
			continue;
		snprintf(ip, sizeof(ip), "%s", address ? address : "<nil>");
		ip[strcspn(ip, "/")] = '\0';
		json_object_set_new(all, service->spec->name,
				    json_pack("{s:s, s:o, s:i, s:o}", "VIP", ip, "Ports",
					      show_ports(service->endpoint, network),
					      "LocalLBIndex", 0, "Tasks",
					      show_tasks(view, service, network->id)));
	}
	return all;
}

static json_t *show_peers(const struct store_view *view)
{
	json_t *list = json_array();
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		if (node->status && node->status->state == FL__NODE_STATUS__STATE__READY)
			json_array_append_new(
			    list, json_pack("{s:s#, s:s}", "Name", node->id, 12, "IP",
					    node->status->addr ? node->status->addr : ""));
	return list;
}

int network_show_use(const struct engine *engine, const struct store_view *view,
		     const struct network_item *item, bool verbose, json_t *shown)
{
	const bool gateway = strcmp(item->name, "docker_gwbridge") == 0;

	if (!item->network && (gateway || strcmp(item->name, "bridge") == 0) &&
	    engine->ops->bridge_containers)
		return json_object_set_new(shown, "Containers",
					   engine->ops->bridge_containers(engine->node, gateway))
			   ? -ENOMEM
			   : 0;
	if (item->network && !view && engine->ops->network_containers)
		return json_object_set_new(
			   shown, "Containers",
			   engine->ops->network_containers(engine->node, item->network->id))
			   ? -ENOMEM
			   : 0;
	if (!item->network || !view)
		return 0;
	if (show_containers(engine, view, item->network, shown) ||
	    json_object_set_new(shown, "Status", network_status(view, item->network)))
		return -ENOMEM;
	if (verbose && (json_object_set_new(shown, "Peers", show_peers(view)) ||
			json_object_set_new(shown, "Services", show_services(view, item->network))))
		return -ENOMEM;
	return 0;
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/networks.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "agent/network/links6.h"
#include "agent/network/network.h"
#include "agent/worker/standalone.h"
#include "control/base/json_auto.h"

/* A container of the node's own is a task by its own ID. */
static const char *task_of(const struct container_record *record)
{
	const char *task = json_text(record->labels, "com.docker.swarm.task.id");

	return task ? task : record->id;
}

struct networks {
	const char *bridge_id;
	const struct container_view *container;
	const Fl__OwnContainer *own; /* NULL: it is a service's */
	json_t *shown;
};

static json_t *address_json(struct in_addr address)
{
	char text[INET_ADDRSTRLEN] = "";

	if (address.s_addr)
		inet_ntop(AF_INET, &address, text, sizeof(text));
	return json_string(text);
}

enum { MAC_SIZE = 18 };

static void format_mac(const struct network_link *link, char text[MAC_SIZE])
{
	snprintf(text, MAC_SIZE, "%02x:%02x:%02x:%02x:%02x:%02x", link->mac[0], link->mac[1],
		 link->mac[2], link->mac[3], link->mac[4], link->mac[5]);
}

/* Clients send it back to recreate a container, so it has only an address that the user chose. */
static json_t *ipam_of(const Fl__OwnContainer *own, const struct network_link *link)
{
	if (own && !own->address)
		return json_null();
	return json_pack("{s:o}", "IPv4Address", address_json(link->address));
}

static json_t *aliases_of(const Fl__OwnContainer *own)
{
	json_t *list = own && own->n_aliases ? json_array() : json_null();

	for (size_t i = 0; own && i < own->n_aliases; i++)
		json_array_append_new(list, json_string(own->aliases[i]));
	return list;
}

/* One that has ended is on its networks no more: dockerd shows their names and IDs. */
static void add(void *context, const Fl__Network *network, const struct network_link *link)
{
	struct networks *networks = context;
	const bool running = networks->container->state == CONTAINER_RUNNING;
	const struct in_addr none = {0};
	const char *id = network && network->id ? network->id : networks->bridge_id;
	const char *name = network && network->spec ? network->spec->name : "bridge";
	char mac[MAC_SIZE], address6[INET6_ADDRSTRLEN] = "", gateway6[INET6_ADDRSTRLEN] = "";

	format_mac(link, mac);
	if (running) {
		links6_address_text(link, address6);
		links6_address_text(&(struct network_link){.address = {htonl(1)}, .prefix6 = link->prefix6}, gateway6);
	}
	json_object_set_new(
	    networks->shown, name ? name : id,
	    json_pack("{s:o, s:n, s:o, s:s, s:s, s:o, s:o, s:i, s:s, s:s, s:i, s:s, s:n, s:n, "
		      "s:i}",
		      "IPAMConfig", ipam_of(networks->own, link), "Links", "Aliases",
		      aliases_of(network ? networks->own : NULL), "NetworkID", id, "EndpointID",
		      running ? networks->container->record->id : "", "Gateway",
		      address_json(running ? link->gateway : none), "IPAddress",
		      address_json(running ? link->address : none), "IPPrefixLen",
		      running ? (int)link->prefix : 0, "IPv6Gateway", gateway6, "GlobalIPv6Address", address6,
		      "GlobalIPv6PrefixLen", running ? (int)link->prefix6.length : 0, "MacAddress", running ? mac : "", "DriverOpts",
		      "DNSNames", "GwPriority", 0));
}

json_t *container_networks(const struct worker *worker, const struct container_view *container,
			   const char *bridge_id)
{
	const char *task = task_of(container->record);
	struct networks networks = {bridge_id, container, worker_standalone_order(worker, task),
				    json_object()};

	worker_each_link(worker, task, add, &networks);
	return networks.shown;
}

struct bridge {
	const struct worker *worker;
	const struct container_record *record; /* that is looked at */
	bool gateway;
	const char *network_id; /* of the cluster, and not of a bridge */
	json_t *shown;
};

/* Here a way out has no address of its own: it is the one of the container's first network that is
 * not internal. */
static bool is_shown(const struct bridge *bridge, const Fl__Network *network)
{
	if (bridge->network_id)
		return network && network->id && !strcmp(network->id, bridge->network_id);
	if (!bridge->gateway)
		return !network;
	return network && !(network->spec && network->spec->internal) &&
	       !json_object_get(bridge->shown, bridge->record->id);
}

static void add_to_bridge(void *context, const Fl__Network *network,
			  const struct network_link *link)
{
	const struct bridge *bridge = context;
	char address[INET_ADDRSTRLEN], address6[INET6_ADDRSTRLEN], mac[MAC_SIZE];
	json_t *name;

	if (!is_shown(bridge, network))
		return;
	name = bridge->gateway ? json_sprintf("gateway_%.12s", bridge->record->id)
			       : json_string(bridge->record->name);
	inet_ntop(AF_INET, &link->address, address, sizeof(address));
	format_mac(link, mac);
	json_object_set_new(bridge->shown, bridge->record->id,
			    json_pack("{s:o, s:s, s:s, s:o, s:o}", "Name", name, "EndpointID",
				      bridge->record->id, "MacAddress", mac, "IPv4Address",
				      json_sprintf("%s/%d", address, link->prefix), "IPv6Address",
				      !bridge->gateway && *links6_address_text(link, address6)
					  ? json_sprintf("%s/%u", address6, link->prefix6.length)
					  : json_string("")));
}

static void look_at(void *context, struct container *container)
{
	const struct container_view view = container_view(container);
	const char *task = task_of(view.record);
	struct bridge *bridge = context;

	bridge->record = view.record;
	if (view.state == CONTAINER_RUNNING)
		worker_each_link(bridge->worker, task, add_to_bridge, bridge);
}

json_t *container_networks_on(struct worker *worker, const char *network_id)
{
	struct bridge on = {.worker = worker, .network_id = network_id, .shown = json_object()};

	runtime_each(worker_runtime(worker), look_at, &on);
	return on.shown;
}

json_t *container_networks_bridge(struct worker *worker, bool gateway)
{
	struct bridge bridge = {.worker = worker, .gateway = gateway, .shown = json_object()};

	runtime_each(worker_runtime(worker), look_at, &bridge);
	return bridge.shown;
}

static void add_port(void *context, const Fl__PortConfig *port, const char *address)
{
	json_array_append_new(
	    context,
	    json_pack("{s:s, s:i, s:i, s:s}", "IP", address, "PrivatePort",
		      (int)port->target_port, "PublicPort", (int)port->published_port, "Type",
		      port->protocol == FL__PORT_CONFIG__PROTOCOL__UDP ? "udp" : "tcp"));
}

json_t *container_ports(const struct worker *worker, const struct container_view *container)
{
	const char *task = task_of(container->record);
	json_t *ports = json_array();

	if (container->state == CONTAINER_RUNNING)
		worker_each_port(worker, task, add_port, ports);
	return ports;
}

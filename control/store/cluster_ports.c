// SPDX-License-Identifier: BSD-2-Clause
#include "control/store/cluster_ports.h"

#include "control/base/host_port.h"
#include "control/base/json_auto.h"
#include "control/store/servers.h"
#include "lbtables/rules/own_ports.h"

static uint32_t port_of(const char *endpoint)
{
	struct host_port at;

	return endpoint && host_port_parse(endpoint, &at) ? at.port : 0;
}

/* A node of an earlier release lists none, but a manager's are in its certificate's entry. */
static void add_ports_of(const Fl__Node *node, struct own_ports *own)
{
	for (size_t i = 0; node->description && i < node->description->n_own_ports; i++)
		own_ports_add(own, OWN_PORT_CLUSTER, node->description->own_ports[i]);
	if (node->certificate) {
		own_ports_add(own, OWN_PORT_CLUSTER, port_of(node->certificate->addr));
		own_ports_add(own, OWN_PORT_CLUSTER, port_of(node->certificate->raft_addr));
	}
}

/* 0: the nodes copy no flows. */
static uint32_t sync_port_of(const struct store_view *view, const Fl__ClusterSpec *spec)
{
	AUTO_JSON json_t *settings = servers_file(spec);

	if (!servers_copy_flows(spec))
		return 0;
	return (uint32_t)json_number_or(settings, "sync_port", store_cluster(view)->data_path_port);
}

static bool is_at(const struct balancing *options, const char *text)
{
	struct ip_address address;

	return text && ip_address_parse(text, &address) && own_ports_are_exposed(options, address);
}

static bool is_at_a_node(const struct store_view *view, const Fl__ServiceSpec *spec)
{
	const struct balancing options = service_balancing(spec);
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		if (node->status && is_at(&options, node->status->addr))
			return true;
		if (node->description && is_at(&options, node->description->vtep))
			return true;
	}
	return false;
}

static int check_ports(const struct store_view *view, const struct own_ports *own, const Fl__ServiceSpec *spec, struct error *error)
{
	for (size_t i = 0; spec->endpoint_spec && i < spec->endpoint_spec->n_ports; i++) {
		const Fl__PortConfig *port = spec->endpoint_spec->ports[i];
		const uint8_t protocol = port->protocol == FL__PORT_CONFIG__PROTOCOL__UDP ? IPPROTO_UDP : IPPROTO_TCP;
		const struct own_port *covered = own_ports_find(own, protocol, port->published_port, port->published_port);

		if (covered && is_at_a_node(view, spec))
			return own_port_refuse(covered, error);
	}
	return 0;
}

int cluster_ports_check_service(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *error)
{
	const Fl__Cluster *cluster = store_cluster(view);
	struct own_ports own = {0};
	struct store_iterator nodes;
	const Fl__Node *node;

	if (!cluster)
		return 0;
	own_ports_add(&own, OWN_PORT_COPIES, sync_port_of(view, cluster->spec));
	own_ports_add(&own, OWN_PORT_TUNNEL, cluster->data_path_port);
	own_ports_add_encrypted(&own, cluster->data_path_port);
	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		add_ports_of(node, &own);
	return check_ports(view, &own, spec, error);
}

int cluster_ports_check_settings(const struct store_view *view, const Fl__ClusterSpec *was, const Fl__ClusterSpec *is,
				 struct error *error)
{
	const uint32_t port = sync_port_of(view, is);
	struct own_ports own = {0};
	struct store_iterator services;
	const Fl__Service *service;
	struct error why;

	if (port == sync_port_of(view, was))
		return 0;
	own_ports_add(&own, OWN_PORT_COPIES, port);
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services)))
		if (check_ports(view, &own, service->spec, &why))
			return error_set(error, why.code, "service %s: %s", service->spec->name, why.message);
	return 0;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/own_ports.h"

#include <errno.h>

static const struct {
	uint8_t protocol;
	const char *text;
} uses[] = {
    [OWN_PORT_CLUSTER] = {IPPROTO_TCP, "tcp for the cluster or its API"},
    [OWN_PORT_COPIES] = {IPPROTO_TCP, "tcp for the copies of flows (\"sync_port\")"},
    [OWN_PORT_TUNNEL] = {IPPROTO_UDP, "udp for their tunnel"},
};

void own_ports_add(struct own_ports *own, enum own_port_use use, uint32_t number)
{
	if (!number || number > UINT16_MAX || own_ports_find(own, uses[use].protocol, number, number))
		return;
	if (own->count < OWN_PORTS_MAX)
		own->at[own->count++] = (struct own_port){(uint16_t)number, use};
}

void own_ports_add_encrypted(struct own_ports *own, uint32_t vxlan_port)
{
	own_ports_add(own, OWN_PORT_TUNNEL, vxlan_port + OWN_PORTS_ENCRYPTED);
	own_ports_add(own, OWN_PORT_TUNNEL, vxlan_port + OWN_PORTS_ENCRYPTED + 1);
}

const struct own_port *own_ports_find(const struct own_ports *own, uint8_t protocol, uint32_t first, uint32_t last)
{
	const struct own_port *lowest = NULL;

	for (const struct own_port *port = own->at; port < own->at + own->count; port++) {
		if (uses[port->use].protocol != protocol || port->number < first || port->number > last)
			continue;
		lowest = port;
		last = port->number;
	}
	return lowest;
}

bool own_ports_are_exposed(const struct balancing *service, struct ip_address node)
{
	if (!service->address_count && !service->address6_count)
		return true;
	if (ip_address_is6(node))
		return balancing_has_address6(service, &node.in6);
	return balancing_has_address(service, ip_address_to4(node).s_addr);
}

int own_port_refuse(const struct own_port *port, struct error *error)
{
	return error_set(error, -EINVAL,
			 "the nodes need port %u/%s; leave it out, or limit the service to \"addresses\" that are no node's own",
			 port->number, uses[port->use].text);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "agent/daemon/this_node_ports.h"

#include <stdlib.h>

#include "agent/daemon/this_node.h"
#include "control/base/host_port.h"

/* endpoint: HOST:PORT, where HOST may be empty. */
static void add_endpoint(struct kept_ports *kept, const char *endpoint)
{
	const char *colon = strrchr(endpoint, ':');
	struct ip_address address;
	struct host_port at;

	if (colon)
		own_ports_add(&kept->ports, OWN_PORT_CLUSTER, (uint32_t)strtoul(colon + 1, NULL, 10));
	if (!host_port_parse(endpoint, &at))
		return;
	if (ip_address_parse(at.host, &address) && kept->host_count < OWN_PORTS_MAX)
		kept->hosts[kept->host_count++] = address;
}

void node_list_ports(void *context, struct kept_ports *kept)
{
	const struct node *node = *(struct node **)context;
	char member[NODE_ADDRESS_SIZE];

	if (!node || !*node->record.addresses.advertise)
		return;
	node_member_address(node, member);
	add_endpoint(kept, member);
	add_endpoint(kept, node->record.addresses.listen);
	add_endpoint(kept, node->record.addresses.advertise);
	for (const char *const *host = node->settings->hosts; *host; host++)
		if (!strncmp(*host, SETTINGS_TCP, strlen(SETTINGS_TCP)))
			add_endpoint(kept, *host + strlen(SETTINGS_TCP));
	for (unsigned int i = 0; i < node->record.manager_count; i++)
		add_endpoint(kept, node->record.managers[i]);
}

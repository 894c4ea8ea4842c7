/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/task_routes.h"

#include <errno.h>
#include <linux/rtnetlink.h>

enum { TABLE_REPLIES = 241 };

static struct netlink_route route_to(const struct network_subnet *subnet, int interface, struct in_addr gateway, uint8_t table)
{
	return (struct netlink_route){.interface = interface,
				      .to = {subnet->address.s_addr & network_mask(subnet->prefix)},
				      .prefix = subnet->prefix,
				      .gateway = gateway,
				      .table = table};
}

int task_routes_add(struct netlink *task, const struct network_link *link, int interface, bool is_first,
		    const uint8_t gateway_mac[6])
{
	const struct in_addr none = {0};
	int rc = 0;

	/* The kernel has added the first. */
	for (unsigned int i = 1; !rc && i < link->subnet_count; i++)
		rc = netlink_add_route(task, route_to(&link->subnets[i], interface, none, RT_TABLE_MAIN));
	if (rc || !link->gateway.s_addr)
		return rc;
	rc = netlink_add_neighbour(task, interface, link->gateway, gateway_mac);
	if (!rc && is_first)
		rc = netlink_add_route(task, route_to(&(struct network_subnet){0}, interface, link->gateway, RT_TABLE_MAIN));
	for (unsigned int i = 0; !rc && i < link->subnet_count; i++)
		rc = netlink_add_route(task, route_to(&link->subnets[i], interface, link->gateway, RT_TABLE_LOCAL));
	return rc;
}

static int add_rule(struct netlink *task, struct netlink_rule rule)
{
	const int rc = netlink_add_rule(task, rule);

	return rc == -EEXIST ? 0 : rc;
}

/* Table local has priority 0, and a new rule goes behind those of its priority. */
static int put_local_behind(struct netlink *task)
{
	int rc = add_rule(task, (struct netlink_rule){.priority = 1, .table = RT_TABLE_LOCAL});

	rc = rc ? rc : netlink_delete_rule(task, (struct netlink_rule){.table = RT_TABLE_LOCAL});
	return rc == -ENOENT ? 0 : rc;
}

int task_routes_add_replies(struct netlink *task, const struct network_plan *plan, int interface)
{
	const struct network_link *first = &plan->links[0];
	const struct network_subnet own = {first->address, 32};
	int rc;

	if (!plan->publishes || !first->node_address.s_addr || !first->gateway.s_addr || (first->vni && plan->link_count == 1))
		return 0;
	rc = add_rule(task, (struct netlink_rule){.from = first->address, .sent = true, .table = TABLE_REPLIES});
	if (rc == -EOPNOTSUPP) /* a kernel without policy routing */
		return 0;
	for (const struct network_link *link = first + 1; link < first + plan->link_count; link++)
		for (unsigned int i = 0; !rc && i < link->subnet_count; i++)
			rc = netlink_add_route(task, route_to(&link->subnets[i], interface, first->gateway, TABLE_REPLIES));
	/* An overlay address is the host name, and the task's own traffic to it stays on loopback. */
	if (!rc && !first->vni)
		rc = netlink_add_route(task, route_to(&own, interface, first->gateway, TABLE_REPLIES));
	if (!rc && !first->vni)
		rc = add_rule(task, (struct netlink_rule){.to = first->address, .sent = true, .table = TABLE_REPLIES});
	return rc ? rc : put_local_behind(task);
}

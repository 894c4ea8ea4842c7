/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/links6.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/network/forwarding6.h"

enum { PREFIX_MAX = 96, HOST_PREFIX = 128 };

static const struct in6_addr next_hop = {.s6_addr = {0xfe, 0x80, [15] = 1}}, subnet_hop = {.s6_addr = {0xfe, 0x80, [15] = 2}};

struct dp_prefix6 links6_parse_prefix(const char *subnet)
{
	const char *slash = subnet ? strchr(subnet, '/') : NULL;
	struct dp_prefix6 prefix = {0};
	char text[INET6_ADDRSTRLEN];
	struct in6_addr address;
	unsigned long length;

	if (!slash)
		return prefix;
	snprintf(text, sizeof(text), "%.*s", (int)(slash - subnet), subnet);
	length = strtoul(slash + 1, NULL, 10);
	if (length > PREFIX_MAX || inet_pton(AF_INET6, text, &address) != 1)
		return prefix;
	memcpy(prefix.bytes, &address, sizeof(prefix.bytes));
	prefix.length = (uint32_t)length;
	return prefix;
}

char *links6_address_text(const struct network_link *link, char text[INET6_ADDRSTRLEN])
{
	const struct in6_addr address = dp_address6(&link->prefix6, link->address);

	*text = '\0';
	if (link->prefix6.length)
		inet_ntop(AF_INET6, &address, text, INET6_ADDRSTRLEN);
	return text;
}

static bool leads_out(const struct network_link *link)
{
	return link->prefix6.length && !link->internal;
}

int links6_way_out(const struct network_plan *plan)
{
	for (unsigned int i = 0; i < plan->link_count; i++)
		if (leads_out(&plan->links[i]))
			return (int)i;
	return -1;
}

/* The firewall takes these routes as the list of the link's sources. */
static int add_ways_in(const struct network_plan *plan, const struct network_link *by, const struct link6_ends *ends)
{
	int rc = ipv6_setting_set(ends->node_name, "addr_gen_mode", '1'); /* no link-local address */

	rc = rc ? rc : ipv6_setting_set(ends->node_name, "accept_ra", '0');
	rc = rc ? rc : ipv6_setting_set(ends->node_name, "disable_ipv6", '0');
	for (const struct network_link *link = plan->links; !rc && link < plan->links + plan->link_count; link++) {
		const struct netlink_route6 route = {
		    .interface = ends->node_index, .to = dp_address6(&link->prefix6, link->address), .prefix = HOST_PREFIX};

		if (!leads_out(link))
			continue;
		rc = netlink_add_neighbour6(ends->node, ends->node_index, &route.to, by->mac);
		rc = rc ? rc : netlink_add_route6(ends->node, &route);
	}
	return rc;
}

/*
 * RFC 6724 prefers IPv4 to a unique local address, and so do musl, Go and Java. glibc has the older table, but it avoids
 * a deprecated source. So clients try IPv4 first, where more servers listen.
 */
static bool yields_to_ipv4(const struct dp_prefix6 *prefix)
{
	return (prefix->bytes[0] & 0xfe) == 0xfc;
}

int links6_add(const struct network_plan *plan, unsigned int number, const struct link6_ends *ends)
{
	const struct network_link *link = &plan->links[number];
	const struct in6_addr address = dp_address6(&link->prefix6, link->address);
	struct netlink_route6 route = {.interface = ends->task_index,
				       .to = dp_address6(&link->prefix6, (struct in_addr){0}),
				       .prefix = link->prefix6.length,
				       .gateway = &subnet_hop,
				       .source = &address};
	uint8_t nobody[6];
	int rc;

	if (!link->prefix6.length)
		return 0;
	memcpy(nobody, ends->node_mac, sizeof(nobody));
	nobody[1] ^= 0x40;
	rc = netlink_add_address6(ends->task, ends->task_index, &address, route.prefix, yields_to_ipv4(&link->prefix6));
	rc = rc ? rc : netlink_add_neighbour6(ends->task, ends->task_index, &subnet_hop, nobody);
	rc = rc ? rc : netlink_add_route6(ends->task, &route);
	if (rc || (int)number != links6_way_out(plan))
		return rc;
	route.prefix = 0;
	route.gateway = &next_hop;
	rc = netlink_add_neighbour6(ends->task, ends->task_index, &next_hop, ends->node_mac);
	rc = rc ? rc : netlink_add_route6(ends->task, &route);
	return rc ? rc : add_ways_in(plan, link, ends);
}

/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/netlink.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>

int netlink_open(struct netlink *netlink)
{
	return netlink_client_open(&netlink->client, NETLINK_ROUTE, NETLINK_TIMEOUT_S);
}

void netlink_close(struct netlink *netlink)
{
	netlink_client_close(&netlink->client);
}

static void *begin(struct netlink *netlink, uint16_t type, uint16_t flags, size_t header_size)
{
	struct nlmsghdr *message = mnl_nlmsg_put_header(netlink->bytes);

	message->nlmsg_type = type;
	message->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | NLM_F_ACK | flags);
	return mnl_nlmsg_put_extra_header(message, header_size);
}

static struct nlmsghdr *message_of(struct netlink *netlink)
{
	return (struct nlmsghdr *)netlink->bytes;
}

static int ask(struct netlink *netlink)
{
	return netlink_client_request(&netlink->client, message_of(netlink), NULL, NULL);
}

int netlink_add_veth(struct netlink *netlink, const struct netlink_veth *veth)
{
	struct ifinfomsg *link =
	    begin(netlink, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, sizeof(*link));
	struct nlmsghdr *message = message_of(netlink);
	struct nlattr *info, *data, *peer;

	link->ifi_index = veth->index;
	link->ifi_flags = link->ifi_change = IFF_UP;
	mnl_attr_put_strz(message, IFLA_IFNAME, veth->name);
	mnl_attr_put_u32(message, IFLA_MTU, veth->mtu);
	mnl_attr_put(message, IFLA_ADDRESS, 6, veth->mac);
	info = mnl_attr_nest_start(message, IFLA_LINKINFO);
	mnl_attr_put_strz(message, IFLA_INFO_KIND, "veth");
	data = mnl_attr_nest_start(message, IFLA_INFO_DATA);
	peer = mnl_attr_nest_start(message, VETH_INFO_PEER);
	mnl_nlmsg_put_extra_header(message, sizeof(*link));
	mnl_attr_put_strz(message, IFLA_IFNAME, veth->peer_name);
	mnl_attr_put_u32(message, IFLA_MTU, veth->mtu);
	mnl_attr_put(message, IFLA_ADDRESS, 6, veth->peer_mac);
	mnl_attr_put_u32(message, IFLA_NET_NS_FD, (uint32_t)veth->peer_ns);
	mnl_attr_nest_end(message, peer);
	mnl_attr_nest_end(message, data);
	mnl_attr_nest_end(message, info);
	return ask(netlink);
}

int netlink_delete_link(struct netlink *netlink, const char *name)
{
	begin(netlink, RTM_DELLINK, 0, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(message_of(netlink), IFLA_IFNAME, name);
	return ask(netlink);
}

int netlink_link_up(struct netlink *netlink, int interface)
{
	struct ifinfomsg *link = begin(netlink, RTM_NEWLINK, 0, sizeof(*link));

	link->ifi_index = interface;
	link->ifi_flags = link->ifi_change = IFF_UP;
	return ask(netlink);
}

int netlink_add_address(struct netlink *netlink, int interface, struct in_addr address,
			unsigned int prefix)
{
	struct ifaddrmsg *header = begin(netlink, RTM_NEWADDR, NLM_F_CREATE, sizeof(*header));
	struct nlmsghdr *message = message_of(netlink);
	int rc;

	header->ifa_family = AF_INET;
	header->ifa_scope = prefix == 32 ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
	header->ifa_prefixlen = (uint8_t)prefix;
	header->ifa_index = (uint32_t)interface;
	mnl_attr_put_u32(message, IFA_LOCAL, address.s_addr);
	mnl_attr_put_u32(message, IFA_ADDRESS, address.s_addr);
	if (prefix < 31) /* RFC 3021 */
		mnl_attr_put_u32(message, IFA_BROADCAST, address.s_addr | htonl(~0U >> prefix));
	rc = ask(netlink);
	return rc == -EEXIST ? 0 : rc;
}

static struct rtmsg *put_route(struct netlink *netlink, uint16_t type, uint16_t flags, struct netlink_route route)
{
	struct rtmsg *header = begin(netlink, type, flags, sizeof(*header));
	struct nlmsghdr *message = message_of(netlink);

	header->rtm_family = AF_INET;
	header->rtm_dst_len = (uint8_t)route.prefix;
	header->rtm_table = route.table;
	header->rtm_scope = route.gateway.s_addr ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK;
	header->rtm_type = RTN_UNICAST;
	if (route.prefix)
		mnl_attr_put_u32(message, RTA_DST, route.to.s_addr);
	if (route.gateway.s_addr)
		mnl_attr_put_u32(message, RTA_GATEWAY, route.gateway.s_addr);
	mnl_attr_put_u32(message, RTA_OIF, (uint32_t)route.interface);
	return header;
}

int netlink_add_route(struct netlink *netlink, struct netlink_route route)
{
	/* `ip route` names no protocol for a default route of Docker's, and scripts cut the line by its words. */
	put_route(netlink, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, route)->rtm_protocol =
	    route.prefix ? RTPROT_STATIC : RTPROT_BOOT;
	return ask(netlink);
}

int netlink_delete_route(struct netlink *netlink, struct netlink_route route)
{
	put_route(netlink, RTM_DELROUTE, 0, route);
	return ask(netlink);
}

static int change_rule(struct netlink *netlink, uint16_t type, uint16_t flags, struct netlink_rule rule)
{
	struct fib_rule_hdr *header = begin(netlink, type, flags, sizeof(*header));
	struct nlmsghdr *message = message_of(netlink);

	header->family = AF_INET;
	header->action = FR_ACT_TO_TBL;
	header->table = rule.table;
	header->src_len = rule.from.s_addr ? 32 : 0;
	header->dst_len = rule.to.s_addr ? 32 : 0;
	mnl_attr_put_u32(message, FRA_PRIORITY, rule.priority);
	if (rule.from.s_addr)
		mnl_attr_put_u32(message, FRA_SRC, rule.from.s_addr);
	if (rule.to.s_addr)
		mnl_attr_put_u32(message, FRA_DST, rule.to.s_addr);
	if (rule.sent)
		mnl_attr_put_strz(message, FRA_IIFNAME, "lo");
	return ask(netlink);
}

int netlink_add_rule(struct netlink *netlink, struct netlink_rule rule)
{
	return change_rule(netlink, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, rule);
}

int netlink_delete_rule(struct netlink *netlink, struct netlink_rule rule)
{
	return change_rule(netlink, RTM_DELRULE, 0, rule);
}

static int add_neighbour(struct netlink *netlink, int interface, const void *address, size_t size, const uint8_t mac[6])
{
	struct ndmsg *neighbour =
	    begin(netlink, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, sizeof(*neighbour));
	struct nlmsghdr *message = message_of(netlink);

	neighbour->ndm_family = size == sizeof(struct in_addr) ? AF_INET : AF_INET6;
	neighbour->ndm_ifindex = interface;
	neighbour->ndm_state = NUD_PERMANENT;
	mnl_attr_put(message, NDA_DST, size, address);
	mnl_attr_put(message, NDA_LLADDR, 6, mac);
	return ask(netlink);
}

int netlink_add_neighbour(struct netlink *netlink, int interface, struct in_addr address, const uint8_t mac[6])
{
	return add_neighbour(netlink, interface, &address, sizeof(address), mac);
}

int netlink_add_neighbour6(struct netlink *netlink, int interface, const struct in6_addr *address, const uint8_t mac[6])
{
	return add_neighbour(netlink, interface, address, sizeof(*address), mac);
}

int netlink_add_address6(struct netlink *netlink, int interface, const struct in6_addr *address, unsigned int prefix,
			 bool deprecated)
{
	struct ifaddrmsg *header = begin(netlink, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, sizeof(*header));
	const struct ifa_cacheinfo lifetimes = {.ifa_prefered = deprecated ? 0 : UINT32_MAX, .ifa_valid = UINT32_MAX};
	struct nlmsghdr *message = message_of(netlink);

	header->ifa_family = AF_INET6;
	header->ifa_prefixlen = (uint8_t)prefix;
	header->ifa_index = (uint32_t)interface;
	mnl_attr_put(message, IFA_LOCAL, sizeof(*address), address);
	mnl_attr_put(message, IFA_CACHEINFO, sizeof(lifetimes), &lifetimes);
	mnl_attr_put_u32(message, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
	return ask(netlink);
}

int netlink_add_route6(struct netlink *netlink, const struct netlink_route6 *route)
{
	struct rtmsg *header = begin(netlink, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, sizeof(*header));
	struct nlmsghdr *message = message_of(netlink);

	header->rtm_family = AF_INET6;
	header->rtm_dst_len = (uint8_t)route->prefix;
	header->rtm_table = RT_TABLE_MAIN;
	header->rtm_protocol = RTPROT_BOOT;
	header->rtm_type = RTN_UNICAST;
	if (route->prefix)
		mnl_attr_put(message, RTA_DST, sizeof(route->to), &route->to);
	if (route->gateway)
		mnl_attr_put(message, RTA_GATEWAY, sizeof(*route->gateway), route->gateway);
	if (route->source)
		mnl_attr_put(message, RTA_PREFSRC, sizeof(*route->source), route->source);
	mnl_attr_put_u32(message, RTA_OIF, (uint32_t)route->interface);
	return ask(netlink);
}

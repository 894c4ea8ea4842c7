/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/task_ipv6.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fib_rules.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "agent/network/netlink.h"
#include "control/base/cleanup.h"
#include "control/base/netns.h"

enum { TABLE_REPLIES = 241, RULE_FROM = 240, RULE_MAIN, RULE_UNBOUND };

static const struct in6_addr GATEWAY = {.s6_addr = {0xfe, 0x80, [15] = 1}};

struct task_link {
	struct netlink netlink;
	uint32_t index;
	struct in6_addr address;
};

struct in6_addr task_ipv6_address(struct in_addr address)
{
	struct in6_addr out = {.s6_addr = {0xfd, 0x66, 0x6c, 0x62}};

	out.s6_addr32[3] = address.s_addr;
	return out;
}

static struct nlmsghdr *begin(struct task_link *link, uint16_t type, uint16_t flags, const void *header, size_t size)
{
	struct nlmsghdr *message = mnl_nlmsg_put_header(link->netlink.bytes);

	message->nlmsg_type = type;
	message->nlmsg_flags = NLM_F_ACK | NLM_F_CREATE | flags;
	memcpy(mnl_nlmsg_put_extra_header(message, size), header, size);
	return message;
}

static int ask(struct task_link *link, struct nlmsghdr *message)
{
	const int rc = netlink_client_request(&link->netlink.client, message, NULL, NULL);

	return rc == -EEXIST ? 0 : rc;
}

static int add_address(struct task_link *link)
{
	const struct ifaddrmsg header = {.ifa_family = AF_INET6, .ifa_prefixlen = 128, .ifa_index = link->index};
	const struct ifa_cacheinfo deprecated = {.ifa_prefered = 0, .ifa_valid = UINT32_MAX};
	struct nlmsghdr *message = begin(link, RTM_NEWADDR, NLM_F_EXCL, &header, sizeof(header));

	mnl_attr_put(message, IFA_LOCAL, sizeof(link->address), &link->address);
	mnl_attr_put(message, IFA_CACHEINFO, sizeof(deprecated), &deprecated);
	mnl_attr_put_u32(message, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
	return ask(link, message);
}

static int add_gateway(struct task_link *link, const uint8_t task_mac[6])
{
	const struct ndmsg header = {.ndm_family = AF_INET6, .ndm_ifindex = (int)link->index, .ndm_state = NUD_PERMANENT};
	struct nlmsghdr *message = begin(link, RTM_NEWNEIGH, NLM_F_REPLACE, &header, sizeof(header));
	uint8_t mac[6];

	memcpy(mac, task_mac, sizeof(mac));
	mac[1] ^= 0x80; /* as network.c names the node's side */
	mnl_attr_put(message, NDA_DST, sizeof(GATEWAY), &GATEWAY);
	mnl_attr_put(message, NDA_LLADDR, sizeof(mac), mac);
	return ask(link, message);
}

static int add_route(struct task_link *link)
{
	const struct rtmsg header = {
	    .rtm_family = AF_INET6, .rtm_table = TABLE_REPLIES, .rtm_protocol = RTPROT_STATIC, .rtm_type = RTN_UNICAST};
	struct nlmsghdr *message = begin(link, RTM_NEWROUTE, NLM_F_EXCL, &header, sizeof(header));

	mnl_attr_put(message, RTA_GATEWAY, sizeof(GATEWAY), &GATEWAY);
	mnl_attr_put(message, RTA_PREFSRC, sizeof(link->address), &link->address);
	mnl_attr_put_u32(message, RTA_OIF, link->index);
	return ask(link, message);
}

static int add_rule(struct task_link *link, uint32_t priority, const struct task_ipv6_ports *ports)
{
	const struct fib_rule_hdr header = {.family = AF_INET6,
					    .action = FR_ACT_TO_TBL,
					    .table = priority == RULE_MAIN ? RT_TABLE_MAIN : TABLE_REPLIES,
					    .src_len = priority == RULE_FROM ? 128 : 0};
	const struct fib_rule_port_range range = {ports->first, ports->last};
	struct nlmsghdr *message = begin(link, RTM_NEWRULE, NLM_F_EXCL, &header, sizeof(header));

	mnl_attr_put_u32(message, FRA_PRIORITY, priority);
	mnl_attr_put_u8(message, FRA_IP_PROTO, ports->protocol);
	mnl_attr_put(message, FRA_SPORT_RANGE, sizeof(range), &range);
	if (priority == RULE_FROM)
		mnl_attr_put(message, FRA_SRC, sizeof(link->address), &link->address);
	if (priority == RULE_MAIN)
		mnl_attr_put_u32(message, FRA_SUPPRESS_PREFIXLEN, 0);
	return ask(link, message);
}

static int add_rules(struct task_link *link, const struct task_ipv6_ports *ports)
{
	int rc = add_rule(link, RULE_FROM, ports);

	if (!rc && ports->protocol == IPPROTO_UDP)
		rc = add_rule(link, RULE_MAIN, ports) ?: add_rule(link, RULE_UNBOUND, ports);
	return rc;
}

static int open_link(struct task_link *link, const char *folder, const char *task_id)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", folder, task_id);
	AUTO_FD int task = open(path, O_RDONLY | O_CLOEXEC);
	AUTO_NETNS int home = task < 0 ? -1 : netns_enter(task);
	if (home < 0)
		return -errno;
	link->index = if_nametoindex("eth0");
	return link->index ? netlink_open(&link->netlink) : -ENODEV;
}

int task_ipv6_add(const char *folder, const char *task_id, struct in_addr address, const uint8_t mac[6],
		  const struct task_ipv6_ports *ports, size_t count)
{
	struct task_link link = {.address = task_ipv6_address(address)};
	int rc = open_link(&link, folder, task_id);

	if (rc)
		return rc;
	rc = add_address(&link) ?: add_gateway(&link, mac) ?: add_route(&link);
	for (size_t i = 0; !rc && i < count; i++)
		rc = add_rules(&link, &ports[i]);
	netlink_close(&link.netlink);
	return rc;
}

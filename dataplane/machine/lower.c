// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/lower.h"

#include <arpa/inet.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdbool.h>

#include "dataplane/machine/netlink_client.h"

static struct nlmsghdr *get_link(char *bytes, uint16_t flags, uint32_t ifindex)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct ifinfomsg *link = mnl_nlmsg_put_extra_header(request, sizeof(*link));

	request->nlmsg_type = RTM_GETLINK;
	request->nlmsg_flags = flags;
	link->ifi_index = (int)ifindex;
	return request;
}

struct vlan_reply {
	uint32_t parent;
	uint16_t id, protocol_be;
	bool elsewhere;
};

static int on_vlan_data(const struct nlattr *attribute, void *context)
{
	struct vlan_reply *reply = context;

	if (mnl_attr_get_type(attribute) == IFLA_VLAN_ID)
		reply->id = mnl_attr_get_u16(attribute);
	else if (mnl_attr_get_type(attribute) == IFLA_VLAN_PROTOCOL)
		reply->protocol_be = mnl_attr_get_u16(attribute);
	return MNL_CB_OK;
}

static int on_vlan_info(const struct nlattr *attribute, void *context)
{
	if (mnl_attr_get_type(attribute) != IFLA_INFO_DATA)
		return MNL_CB_OK;
	return mnl_attr_parse_nested(attribute, on_vlan_data, context);
}

static int on_vlan_attribute(const struct nlattr *attribute, void *context)
{
	struct vlan_reply *reply = context;

	if (mnl_attr_get_type(attribute) == IFLA_LINK)
		reply->parent = mnl_attr_get_u32(attribute);
	else if (mnl_attr_get_type(attribute) == IFLA_LINK_NETNSID)
		reply->elsewhere = true;
	else if (mnl_attr_get_type(attribute) == IFLA_LINKINFO)
		return mnl_attr_parse_nested(attribute, on_vlan_info, context);
	return MNL_CB_OK;
}

static int on_vlan(const struct nlmsghdr *message, void *context)
{
	return mnl_attr_parse(message, sizeof(struct ifinfomsg), on_vlan_attribute, context);
}

int lower_of_vlan(uint32_t ifindex, struct lower_vlan *out)
{
	char bytes[128] __attribute__((aligned(8)));
	struct vlan_reply reply = {0};
	const int err = netlink_client_request_once(NETLINK_ROUTE, get_link(bytes, NLM_F_ACK, ifindex), on_vlan, &reply);

	if (err)
		return err;
	out->ifindex = reply.elsewhere ? 0 : reply.parent;
	out->tag_be = htonl((uint32_t)ntohs(reply.protocol_be) << 16 | reply.id);
	return 0;
}

static int on_member(const struct nlmsghdr *message, void *context)
{
	const struct ifinfomsg *link = mnl_nlmsg_get_payload(message);
	struct lower_members *members = context;

	if (members->count < LOWER_MEMBERS_MAX)
		members->ifindex[members->count++] = (uint32_t)link->ifi_index;
	return MNL_CB_OK;
}

int lower_of_bond(uint32_t ifindex, struct lower_members *out)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = get_link(bytes, NLM_F_DUMP, 0);

	mnl_attr_put_u32(request, IFLA_MASTER, ifindex);
	out->count = 0;
	return netlink_client_request_once(NETLINK_ROUTE, request, on_member, out);
}

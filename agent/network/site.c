/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/site.h"

#include <linux/rtnetlink.h>
#include <stdio.h>

#include "control/base/cleanup.h"
#include "dataplane/machine/netlink_client.h"

static int note_type(const struct nlmsghdr *message, void *local)
{
	*(bool *)local = ((const struct rtmsg *)mnl_nlmsg_get_payload(message))->rtm_type == RTN_LOCAL;
	return MNL_CB_OK;
}

static bool is_local(struct in_addr address)
{
	char bytes[64] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct rtmsg *route = mnl_nlmsg_put_extra_header(request, sizeof(*route));
	bool local = false;

	request->nlmsg_type = RTM_GETROUTE;
	route->rtm_family = AF_INET;
	route->rtm_dst_len = 32;
	mnl_attr_put_u32(request, RTA_DST, address.s_addr);
	(void)netlink_client_request_once(NETLINK_ROUTE, request, note_type, &local);
	return local;
}

bool site_needs_address(struct in_addr address)
{
	AUTO_FILE FILE *routes = fopen("/proc/thread-self/net/route", "re");
	char line[256];
	unsigned int gateway;

	while (routes && fgets(line, sizeof(line), routes))
		if (sscanf(line, "%*s %*x %x", &gateway) == 1 && gateway == address.s_addr)
			return true;
	return is_local(address);
}

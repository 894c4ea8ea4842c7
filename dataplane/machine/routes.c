// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/routes.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "dataplane/machine/cutter.h"
#include "dataplane/machine/rtnl.h"

/* Any other route to the address wins. FRR reads the top byte as the distance, and exports only the best route. */
#define METRIC 0xff000000U

enum { REQUEST_BYTES = 128 };

static struct nlmsghdr *route_request(char *bytes, uint16_t type, uint32_t addr_be, enum route_kind kind)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct rtmsg *route = mnl_nlmsg_put_extra_header(request, sizeof(*route));

	request->nlmsg_type = type;
	route->rtm_family = AF_INET;
	route->rtm_dst_len = 32;
	route->rtm_protocol = ROUTES_PROTOCOL;
	route->rtm_table = kind == ROUTE_EXPORTED ? ROUTES_TABLE : RT_TABLE_MAIN;
	route->rtm_type = RTN_UNICAST;
	route->rtm_scope = RT_SCOPE_LINK;
	mnl_attr_put_u32(request, RTA_DST, addr_be);
	if (kind == ROUTE_INWARD)
		mnl_attr_put_u32(request, RTA_PRIORITY, METRIC);
	return request;
}

int routes_add(uint32_t addr_be, enum route_kind kind)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = route_request(bytes, RTM_NEWROUTE, addr_be, kind);
	struct cutter cutter = {0};
	int err = cutter_find(&cutter);

	if (err || !cutter.out)
		return err ? err : -ENODEV;
	request->nlmsg_flags = NLM_F_CREATE | NLM_F_EXCL;
	mnl_attr_put_u32(request, RTA_OIF, cutter.out);
	err = rtnl_talk(request);
	return err == -EEXIST ? 0 : err;
}

int routes_delete(uint32_t addr_be, enum route_kind kind)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	const int err = rtnl_talk(route_request(bytes, RTM_DELROUTE, addr_be, kind));

	return err == -ESRCH ? 0 : err;
}

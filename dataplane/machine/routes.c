// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/routes.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "dataplane/machine/cutter.h"
#include "dataplane/machine/routes6.h"
#include "dataplane/machine/rtnl.h"

/* Any other route to the address wins. FRR reads the top byte as the distance, and exports only the best route. */
#define METRIC 0xff000000U

enum { REQUEST_BYTES = 128 };

static bool is_blackhole(struct ip_address address, enum route_kind kind)
{
	return ip_address_is6(address) && kind == ROUTE_EXPORTED;
}

static struct nlmsghdr *route_request(char *bytes, uint16_t type, struct ip_address address, enum route_kind kind)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct rtmsg *route = mnl_nlmsg_put_extra_header(request, sizeof(*route));
	const bool ipv6 = ip_address_is6(address);

	request->nlmsg_type = type;
	route->rtm_family = ipv6 ? AF_INET6 : AF_INET;
	route->rtm_dst_len = ipv6 ? 128 : 32;
	route->rtm_protocol = ROUTES_PROTOCOL;
	route->rtm_table = kind == ROUTE_EXPORTED ? ROUTES_TABLE : RT_TABLE_MAIN;
	route->rtm_type = is_blackhole(address, kind) ? RTN_BLACKHOLE : RTN_UNICAST;
	route->rtm_scope = ipv6 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK;
	if (ipv6)
		mnl_attr_put(request, RTA_DST, sizeof(address.in6), &address.in6);
	else
		mnl_attr_put_u32(request, RTA_DST, ip_address_to4(address).s_addr);
	if (kind == ROUTE_INWARD)
		mnl_attr_put_u32(request, RTA_PRIORITY, METRIC);
	return request;
}

static int lead_to_cutter(struct nlmsghdr *request, bool ipv6)
{
	struct cutter cutter = {0};
	const int err = cutter_find(&cutter);

	if (err || !cutter.out)
		return err ? err : -ENODEV;
	if (ipv6)
		routes6_enable_without_address(CUTTER_OUT);
	mnl_attr_put_u32(request, RTA_OIF, cutter.out);
	return 0;
}

int routes_add(struct ip_address address, enum route_kind kind)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = route_request(bytes, RTM_NEWROUTE, address, kind);
	int err = is_blackhole(address, kind) ? 0 : lead_to_cutter(request, ip_address_is6(address));

	if (err)
		return err;
	request->nlmsg_flags = NLM_F_CREATE | NLM_F_EXCL;
	err = rtnl_talk(request);
	return err == -EEXIST ? 0 : err;
}

int routes_delete(struct ip_address address, enum route_kind kind)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	const int err = rtnl_talk(route_request(bytes, RTM_DELROUTE, address, kind));

	return err == -ESRCH ? 0 : err;
}

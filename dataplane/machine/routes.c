// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/routes.h"

#include <errno.h>
#include <linux/lwtunnel.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "dataplane/machine/cutter.h"
#include "dataplane/machine/rtnl.h"

/* Any other route to the address in its table wins. FRR reads the top byte as the distance, and exports only the best route. */
#define METRIC 0xff000000U

enum { REQUEST_BYTES = 256 };

static uint8_t table_of(enum route_kind kind)
{
	if (kind == ROUTE_EXPORTED)
		return ROUTES_TABLE;
	return kind == ROUTE_HELD ? RT_TABLE_LOCAL : RT_TABLE_MAIN;
}

static void put_address(struct nlmsghdr *request, uint16_t type, struct ip_address address)
{
	if (ip_address_is6(address))
		mnl_attr_put(request, type, sizeof(address.in6), &address.in6);
	else
		mnl_attr_put_u32(request, type, ip_address_to4(address).s_addr);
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
	route->rtm_table = table_of(kind);
	route->rtm_type = ipv6 && kind != ROUTE_HELD ? RTN_BLACKHOLE : RTN_UNICAST;
	route->rtm_scope = ipv6 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK;
	put_address(request, RTA_DST, address);
	if (kind != ROUTE_EXPORTED)
		mnl_attr_put_u32(request, RTA_PRIORITY, METRIC);
	return request;
}

static int lead_to_cutter(struct nlmsghdr *request)
{
	struct cutter cutter = {0};
	const int err = cutter_find(&cutter);

	if (err || !cutter.out)
		return err ? err : -ENODEV;
	mnl_attr_put_u32(request, RTA_OIF, cutter.out);
	return 0;
}

int routes_add(struct ip_address address, enum route_kind kind)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = route_request(bytes, RTM_NEWROUTE, address, kind);
	int err = ip_address_is6(address) ? 0 : lead_to_cutter(request);

	if (err)
		return err;
	request->nlmsg_flags = NLM_F_CREATE | NLM_F_EXCL;
	err = rtnl_talk(request);
	return err == -EEXIST ? 0 : err;
}

static void put_program(struct nlmsghdr *request, int program)
{
	struct nlattr *encapsulation, *hook;

	mnl_attr_put_u16(request, RTA_ENCAP_TYPE, LWTUNNEL_ENCAP_BPF);
	encapsulation = mnl_attr_nest_start(request, RTA_ENCAP);
	hook = mnl_attr_nest_start(request, LWT_BPF_XMIT);
	mnl_attr_put_u32(request, LWT_BPF_PROG_FD, (uint32_t)program);
	mnl_attr_put_strz(request, LWT_BPF_PROG_NAME, "fl_inward");
	mnl_attr_nest_end(request, hook);
	mnl_attr_nest_end(request, encapsulation);
}

int routes_add_held(struct ip_address address, struct route_way way, bool replaces)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *request = route_request(bytes, RTM_NEWROUTE, address, ROUTE_HELD);
	int err;

	mnl_attr_put_u32(request, RTA_OIF, way.ifindex);
	put_address(request, RTA_PREFSRC, way.source);
	put_program(request, way.program);
	request->nlmsg_flags = NLM_F_CREATE | (replaces ? NLM_F_REPLACE : NLM_F_EXCL);
	err = rtnl_talk(request);
	return err == -EEXIST ? 0 : err;
}

int routes_delete(struct ip_address address, enum route_kind kind)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	const int err = rtnl_talk(route_request(bytes, RTM_DELROUTE, address, kind));

	return err == -ESRCH ? 0 : err;
}

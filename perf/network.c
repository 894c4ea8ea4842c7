// SPDX-License-Identifier: BSD-2-Clause
#include "perf/network.h"

#include <errno.h>
#include <linux/net_namespace.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "dataplane/machine/rtnl.h"
#include "lbtables/director/director.h"
#include "perf/packet_world.h"

enum { ROUTER = 0xc00002fe };

const struct in6_addr network_own6 = {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, 0, 1, [15] = 1}};
static const struct in6_addr router6 = {.s6_addr = {0xfe, 0x80, [15] = 1}};

int network_isolate(void)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);

	request->nlmsg_type = RTM_NEWNSID;
	mnl_nlmsg_put_extra_header(request, sizeof(struct rtgenmsg));
	mnl_attr_put_u32(request, NETNSA_PID, (uint32_t)getpid());
	mnl_attr_put_u32(request, NETNSA_NSID, 0);
	return unshare(CLONE_NEWNET) ? -errno : rtnl_talk(request);
}

int network_add_veth(const char *name, const uint8_t *mac)
{
	char bytes[256] __attribute__((aligned(8)));
	struct nlmsghdr *request = rtnl_new_link(bytes, name);
	struct nlattr *kind;

	if (mac)
		mnl_attr_put(request, IFLA_ADDRESS, 6, mac);
	kind = mnl_attr_nest_start(request, IFLA_LINKINFO);
	mnl_attr_put_strz(request, IFLA_INFO_KIND, "veth");
	mnl_attr_nest_end(request, kind);
	return rtnl_talk(request);
}

static void *new_entry(char *bytes, uint16_t type, size_t header)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);

	request->nlmsg_type = type;
	request->nlmsg_flags = NLM_F_CREATE;
	return mnl_nlmsg_put_extra_header(request, header);
}

static int add_router(uint8_t family, const void *address, size_t size)
{
	char bytes[256] __attribute__((aligned(8)));
	struct nlmsghdr *request = (struct nlmsghdr *)bytes;
	int err;

	*(struct rtmsg *)new_entry(bytes, RTM_NEWROUTE, sizeof(struct rtmsg)) =
	    (struct rtmsg){.rtm_family = family, .rtm_table = RT_TABLE_MAIN, .rtm_type = RTN_UNICAST, .rtm_flags = RTNH_F_ONLINK};
	mnl_attr_put(request, RTA_GATEWAY, size, address);
	mnl_attr_put_u32(request, RTA_OIF, network_uplink());
	err = rtnl_talk(request);
	if (err)
		return err;
	*(struct ndmsg *)new_entry(bytes, RTM_NEWNEIGH, sizeof(struct ndmsg)) =
	    (struct ndmsg){.ndm_family = family, .ndm_ifindex = (int)network_uplink(), .ndm_state = NUD_PERMANENT};
	mnl_attr_put(request, NDA_DST, size, address);
	mnl_attr_put(request, NDA_LLADDR, sizeof(router_mac), router_mac);
	return rtnl_talk(request);
}

static int write_setting(const char *path, const char *value)
{
	FILE *file = fopen(path, "we");

	if (!file)
		return -errno;
	fputs(value, file);
	return fclose(file) ? -errno : 0;
}

static int add_ipv6(void)
{
	int err = write_setting("/proc/sys/net/ipv6/conf/uplink/disable_ipv6", "0");

	if (err == -ENOENT) /* a kernel without IPv6 */
		return 0;
	if (!err)
		err = write_setting("/proc/sys/net/ipv6/conf/all/forwarding", "1");
	if (!err)
		err = add_router(AF_INET6, &router6, sizeof(router6));
	return err;
}

int network_add_uplink(void)
{
	const uint32_t router_be = htonl(ROUTER);
	int err = network_add_veth("uplink", own_mac);

	if (!err)
		err = rtnl_bring_up("veth0"); /* the kernel's name for the other end */
	if (!err)
		err = rtnl_bring_up("uplink");
	if (!err)
		err = rtnl_bring_up("lo"); /* without a local table the kernel takes no gateway */
	if (!err)
		err = add_router(AF_INET, &router_be, sizeof(router_be));
	if (!err)
		err = write_setting("/proc/sys/net/ipv4/conf/uplink/forwarding", "1");
	if (!err)
		err = add_ipv6();
	return err;
}

uint32_t network_uplink(void)
{
	return if_nametoindex("uplink");
}

void network_route_server(void *tables, uint32_t id)
{
	const struct lb_director_tables *t = tables;
	const struct director_route route = {.ifindex = network_uplink(),
					     .gateway_be = htonl(ROUTER),
					     .source_be = htonl(OWN),
					     .mtu = NETWORK_MTU,
					     .mac = router_mac};

	if (t->ipv6.servers)
		director_set_route6(&t->ipv6.servers[id], &router6, &network_own6);
	director_set_route(&t->servers[id], &route);
}

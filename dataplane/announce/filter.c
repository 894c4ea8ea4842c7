// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/filter.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>

#include "dataplane/kernel/load/tc_filter.h"
#include "dataplane/machine/rtnl.h"

enum { IPV6_PRIORITY = ANNOUNCE_FILTER_PRIORITY_MIN, ARP_PRIORITY, REQUEST_BYTES = 256 };

static uint32_t info_of(bool ipv6)
{
	return TC_H_MAKE((uint32_t)(ipv6 ? IPV6_PRIORITY : ARP_PRIORITY) << 16, htons(ipv6 ? ETH_P_IPV6 : ETH_P_ARP));
}

bool announce_filter_is_at(uint32_t info)
{
	return info == info_of(false) || info == info_of(true);
}

static const char *name_of(bool ipv6)
{
	return ipv6 ? "fl_nd" : "fl_arp";
}

bool announce_filter_is_named(const char *name)
{
	return !strcmp(name, name_of(false)) || !strcmp(name, name_of(true));
}

static struct nlmsghdr *filter_request(char *bytes, uint16_t type, bool ipv6, uint32_t ifindex)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct tcmsg *filter = mnl_nlmsg_put_extra_header(request, sizeof(*filter));

	request->nlmsg_type = type;
	filter->tcm_ifindex = (int)ifindex;
	filter->tcm_handle = TC_FILTER_HANDLE;
	filter->tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS);
	filter->tcm_info = info_of(ipv6);
	mnl_attr_put_strz(request, TCA_KIND, "bpf");
	return request;
}

int announce_filter_attach(bool ipv6, uint32_t ifindex, int prog_fd)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *request = filter_request(bytes, RTM_NEWTFILTER, ipv6, ifindex);
	struct nlattr *options = mnl_attr_nest_start(request, TCA_OPTIONS);

	request->nlmsg_flags = NLM_F_CREATE | NLM_F_REPLACE;
	mnl_attr_put_u32(request, TCA_BPF_FD, (uint32_t)prog_fd);
	mnl_attr_put_strz(request, TCA_BPF_NAME, name_of(ipv6));
	mnl_attr_put_u32(request, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
	mnl_attr_nest_end(request, options);
	return rtnl_talk(request);
}

void announce_filter_remove_all(bool ipv6)
{
	struct if_nameindex *all = if_nameindex();

	for (const struct if_nameindex *i = all; i && i->if_index; i++) {
		char bytes[REQUEST_BYTES] __attribute__((aligned(8))) = {0};

		(void)rtnl_talk(filter_request(bytes, RTM_DELTFILTER, ipv6, i->if_index));
	}
	if (all)
		if_freenameindex(all);
}

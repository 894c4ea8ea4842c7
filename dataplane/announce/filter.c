// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/filter.h"

#include <arpa/inet.h>
#include <bpf/libbpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>

#include "dataplane/kernel/load/tc_filter.h"
#include "dataplane/machine/rtnl.h"

enum { REQUEST_BYTES = 256 };

/* Their priorities follow each other from ANNOUNCE_FILTER_PRIORITY_MIN on. */
static const struct kind {
	const char *program;
	uint16_t protocol;
	bool ipv6;
} kinds[] = {
    {"fl_elect6", ETH_P_802_EX1, true},
    {"fl_elect", ETH_P_802_EX1, false},
    {"fl_nd", ETH_P_IPV6, true},
    {"fl_arp", ETH_P_ARP, false},
};
static const struct kind *const kinds_end = kinds + sizeof(kinds) / sizeof(*kinds);

static uint32_t info_of(const struct kind *kind)
{
	return TC_H_MAKE((uint32_t)(ANNOUNCE_FILTER_PRIORITY_MIN + (kind - kinds)) << 16, htons(kind->protocol));
}

bool announce_filter_is_at(uint32_t info)
{
	for (const struct kind *kind = kinds; kind < kinds_end; kind++)
		if (info == info_of(kind))
			return true;
	return false;
}

bool announce_filter_is_named(const char *name)
{
	for (const struct kind *kind = kinds; kind < kinds_end; kind++)
		if (!strcmp(name, kind->program))
			return true;
	return false;
}

static struct nlmsghdr *filter_request(char *bytes, uint16_t type, const struct kind *kind, uint32_t ifindex)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct tcmsg *filter = mnl_nlmsg_put_extra_header(request, sizeof(*filter));

	request->nlmsg_type = type;
	filter->tcm_ifindex = (int)ifindex;
	filter->tcm_handle = TC_FILTER_HANDLE;
	filter->tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS);
	filter->tcm_info = info_of(kind);
	mnl_attr_put_strz(request, TCA_KIND, "bpf");
	return request;
}

static int attach(const struct kind *kind, uint32_t ifindex, int prog_fd)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *request = filter_request(bytes, RTM_NEWTFILTER, kind, ifindex);
	struct nlattr *options = mnl_attr_nest_start(request, TCA_OPTIONS);

	request->nlmsg_flags = NLM_F_CREATE | NLM_F_REPLACE;
	mnl_attr_put_u32(request, TCA_BPF_FD, (uint32_t)prog_fd);
	mnl_attr_put_strz(request, TCA_BPF_NAME, kind->program);
	mnl_attr_put_u32(request, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
	mnl_attr_nest_end(request, options);
	return rtnl_talk(request);
}

int announce_filter_attach(const struct bpf_object *object, uint32_t ifindex)
{
	int err = 0;

	for (const struct kind *kind = kinds; kind < kinds_end && !err; kind++) {
		const struct bpf_program *program = bpf_object__find_program_by_name(object, kind->program);

		if (program)
			err = attach(kind, ifindex, bpf_program__fd(program));
	}
	return err;
}

void announce_filter_remove_all(bool ipv6)
{
	struct if_nameindex *all = if_nameindex();

	for (const struct if_nameindex *i = all; i && i->if_index; i++) {
		for (const struct kind *kind = kinds; kind < kinds_end; kind++) {
			char bytes[REQUEST_BYTES] __attribute__((aligned(8))) = {0};

			if (kind->ipv6 == ipv6)
				(void)rtnl_talk(filter_request(bytes, RTM_DELTFILTER, kind, i->if_index));
		}
	}
	if (all)
		if_freenameindex(all);
}

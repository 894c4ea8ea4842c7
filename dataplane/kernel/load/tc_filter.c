// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/tc_filter.h"

#include <errno.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/machine/netlink_client.h"

static int on_option(const struct nlattr *option, void *context)
{
	struct tc_filter *filter = context;

	if (mnl_attr_get_type(option) == TCA_BPF_ID)
		filter->id = mnl_attr_get_u32(option);
	if (mnl_attr_get_type(option) == TCA_BPF_NAME) {
		const char *name = mnl_attr_get_str(option); /* libbpf writes "PROGRAM:[ID]" */

		snprintf(filter->program, sizeof(filter->program), "%.*s", (int)strcspn(name, ":"), name);
	}
	return MNL_CB_OK;
}

/* The kind comes before the options. */
static int on_attribute(const struct nlattr *attribute, void *filter)
{
	if (mnl_attr_get_type(attribute) == TCA_KIND && strcmp(mnl_attr_get_str(attribute), "bpf") != 0)
		return MNL_CB_STOP;
	if (mnl_attr_get_type(attribute) == TCA_OPTIONS)
		mnl_attr_parse_nested(attribute, on_option, filter);
	return MNL_CB_OK;
}

static int on_filter(const struct nlmsghdr *reply, void *filter)
{
	const struct tcmsg *found = mnl_nlmsg_get_payload(reply);

	if (found->tcm_handle == TC_FILTER_HANDLE)
		mnl_attr_parse(reply, sizeof(*found), on_attribute, filter);
	return MNL_CB_OK;
}

/* By a dump, which is empty without the interface or its qdisc. So an error never stands for "no filter". */
int tc_filter_read(struct tc_filter *filter)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct tcmsg *place = mnl_nlmsg_put_extra_header(request, sizeof(*place));
	int err;

	request->nlmsg_type = RTM_GETTFILTER;
	request->nlmsg_flags = NLM_F_DUMP;
	place->tcm_ifindex = (int)filter->ifindex;
	place->tcm_parent = TC_H_MAKE(TC_H_CLSACT, filter->point == BPF_TC_EGRESS ? TC_H_MIN_EGRESS : TC_H_MIN_INGRESS);
	place->tcm_info = filter->priority << 16;
	filter->id = 0;
	*filter->program = 0;
	err = netlink_client_request_once(NETLINK_ROUTE, request, on_filter, filter);
	if (err)
		return err;
	return filter->id ? 0 : -ENOENT;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/groups6.h"

#include <errno.h>
#include <linux/rtnetlink.h>

#include "dataplane/machine/rtnl.h"

static int change(uint16_t type, uint16_t flags, uint32_t ifindex, struct in6_addr group)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct ifaddrmsg *address = mnl_nlmsg_put_extra_header(request, sizeof(*address));

	request->nlmsg_type = type;
	request->nlmsg_flags = flags;
	*address = (struct ifaddrmsg){.ifa_family = AF_INET6, .ifa_prefixlen = 128, .ifa_index = ifindex};
	mnl_attr_put(request, IFA_LOCAL, sizeof(group), &group);
	mnl_attr_put_u32(request, IFA_FLAGS, IFA_F_MCAUTOJOIN | IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
	return rtnl_talk(request);
}

int groups6_join(uint32_t ifindex, struct in6_addr group)
{
	const int err = change(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, ifindex, group);

	/* EADDRINUSE: the interface was down, which removes the address and keeps the membership. */
	return err == -EEXIST || err == -EADDRINUSE ? 0 : err;
}

void groups6_leave(uint32_t ifindex, struct in6_addr group)
{
	(void)change(RTM_DELADDR, 0, ifindex, group);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/cutter.h"

#include <errno.h>
#include <linux/ethtool.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <linux/veth.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/machine/rtnl.h"
#include "dataplane/machine/uplink.h"

#define OUT "flcut0"
#define IN  "flcut1"

enum { MTU = 65535 };

static int make_pair(void)
{
	char bytes[512] __attribute__((aligned(8)));
	struct nlmsghdr *request = rtnl_new_link(bytes, OUT);
	struct nlattr *info, *data, *peer;

	mnl_attr_put_u32(request, IFLA_MTU, MTU);
	info = mnl_attr_nest_start(request, IFLA_LINKINFO);
	mnl_attr_put_strz(request, IFLA_INFO_KIND, "veth");
	data = mnl_attr_nest_start(request, IFLA_INFO_DATA);
	peer = mnl_attr_nest_start(request, VETH_INFO_PEER);
	mnl_nlmsg_put_extra_header(request, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(request, IFLA_IFNAME, IN);
	mnl_attr_put_u32(request, IFLA_MTU, MTU);
	mnl_attr_nest_end(request, peer);
	mnl_attr_nest_end(request, data);
	mnl_attr_nest_end(request, info);
	return rtnl_talk(request);
}

static int set_up(void)
{
	struct ethtool_value off = {.cmd = ETHTOOL_STXCSUM};
	struct ifreq ifr = {.ifr_name = OUT, .ifr_data = (void *)&off};
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int rc = fd < 0 || ioctl(fd, SIOCETHTOOL, &ifr) < 0 ? -errno : 0;

	rc = rc ? rc : rtnl_bring_up(OUT);
	rc = rc ? rc : rtnl_bring_up(IN);
	if (fd >= 0)
		close(fd);
	return rc;
}

int cutter_find(struct cutter *cutter)
{
	struct cutter found;
	int rc = uplink_index(OUT, &found.out);

	rc = rc ? rc : uplink_index(IN, &found.in);
	if (!rc)
		*cutter = found;
	return rc;
}

int cutter_follow(struct cutter *cutter)
{
	int rc = cutter_find(cutter);

	if (rc || (cutter->out && cutter->in))
		return rc;
	cutter_remove(); /* half of one */
	*cutter = (struct cutter){0};
	rc = make_pair();
	rc = rc ? rc : set_up();
	rc = rc ? rc : cutter_find(cutter);
	if (rc)
		cutter_remove();
	return rc;
}

void cutter_remove(void)
{
	(void)rtnl_delete_link(OUT); /* with its other end */
	(void)rtnl_delete_link(IN);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/tunnel/tunnel_port.h"

#include <arpa/inet.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <stdio.h>

#include "dataplane/kernel/load/attach.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/rtnl.h"
#include "lbtables/lb_types.h"

#define DEVICE TUNNEL_PORT_DEVICE

enum { UNUSED_VNI = 0xffffff };

/* An "external" device has the kernel heed ICMP errors about every VNI, but shares its port with no
 * ordinary vxlan device, such as Docker's. */
static int make(uint16_t number, bool external)
{
	char bytes[256] __attribute__((aligned(8)));
	struct nlmsghdr *request = rtnl_new_link(bytes, DEVICE);
	struct nlattr *info = mnl_attr_nest_start(request, IFLA_LINKINFO), *data;

	mnl_attr_put_strz(request, IFLA_INFO_KIND, "vxlan");
	data = mnl_attr_nest_start(request, IFLA_INFO_DATA);
	if (external)
		mnl_attr_put_u8(request, IFLA_VXLAN_COLLECT_METADATA, 1);
	else
		mnl_attr_put_u32(request, IFLA_VXLAN_ID, UNUSED_VNI);
	mnl_attr_put_u8(request, IFLA_VXLAN_LEARNING, 0);
	mnl_attr_put_u16(request, IFLA_VXLAN_PORT, htons(number));
	mnl_attr_nest_end(request, data);
	mnl_attr_nest_end(request, info);
	return rtnl_talk(request);
}

void tunnel_port_follow(struct tunnel_port *port, uint16_t number, bool external, int drop)
{
	if (port->number == number && port->external == external && number)
		return;
	/* Also one that another daemon left, of whatever port. */
	if (if_nametoindex(DEVICE))
		tunnel_port_remove();
	*port = (struct tunnel_port){number, external};
	if (number && (make(number, external) || attach_tc(if_nametoindex(DEVICE), drop, NULL) ||
		       rtnl_bring_up(DEVICE)))
		tunnel_port_remove();
}

uint32_t tunnel_port_device(void)
{
	return if_nametoindex(DEVICE);
}

void tunnel_port_remove(void)
{
	(void)rtnl_delete_link(DEVICE);
}

void tunnel_port_admit_clients(struct neighbours *neighbours, const char *name, uint32_t device)
{
	char path[80];
	FILE *file;

	snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/rp_filter", name);
	file = fopen(path, "we");
	if (file) {
		fputs("2\n", file);
		fclose(file);
	}
	(void)neighbours_set_source(neighbours, (struct in_addr){LB_SOCKET_SOURCE_BE}, device);
}

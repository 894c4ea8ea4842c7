// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/self_test/bed.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <net/route.h>
#include <netinet/in.h>
#include <sched.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "dataplane/machine/offloads.h"
#include "dataplane/machine/rtnl.h"
#include "dataplane/machine/uplink.h"
#include "lbtables/lb_limits.h"

#define FAR_END "eth0"

enum { MTU = 1500 };

static int make_namespaces(struct bed *bed)
{
	for (int host = 0; host < BED_HOSTS; host++) {
		if (unshare(CLONE_NEWNET))
			return -errno;
		bed->netns[host] = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
		if (bed->netns[host] < 0)
			return -errno;
	}
	if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) || mount("sysfs", "/sys", "sysfs", 0, NULL) ||
	    mount("bpf", "/sys/fs/bpf", "bpf", 0, NULL))
		return -errno;
	return 0;
}

/* The ends get different indexes, because the kernel otherwise reports their carrier up to a second late. */
static int make_veth(const struct bed *bed, const char *name, enum bed_host host)
{
	char bytes[512] __attribute__((aligned(8)));
	struct nlmsghdr *request = rtnl_new_link(bytes, name);
	struct ifinfomsg *link = mnl_nlmsg_get_payload(request);
	struct nlattr *info, *data, *peer;

	link->ifi_index = 100 + (int)host;
	info = mnl_attr_nest_start(request, IFLA_LINKINFO);
	mnl_attr_put_strz(request, IFLA_INFO_KIND, "veth");
	data = mnl_attr_nest_start(request, IFLA_INFO_DATA);
	peer = mnl_attr_nest_start(request, VETH_INFO_PEER);
	mnl_nlmsg_put_extra_header(request, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(request, IFLA_IFNAME, FAR_END);
	mnl_attr_put_u32(request, IFLA_NET_NS_FD, (uint32_t)bed->netns[host]);
	mnl_attr_nest_end(request, peer);
	mnl_attr_nest_end(request, data);
	mnl_attr_nest_end(request, info);
	return rtnl_talk(request);
}

static void set_address(struct sockaddr *to, uint32_t address)
{
	const struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};

	memcpy(to, &in, sizeof(in));
}

/* In the current namespace. The address gets its class's mask, /24. 0: no address, no gateway. */
static int set_up(const char *name, uint32_t address, uint32_t gateway)
{
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct rtentry route = {.rt_flags = RTF_UP | RTF_GATEWAY};
	struct ifreq own = {0}, up = {.ifr_flags = IFF_UP | IFF_MULTICAST};
	int err = 0;

	if (fd < 0)
		return -errno;
	snprintf(own.ifr_name, sizeof(own.ifr_name), "%s", name);
	snprintf(up.ifr_name, sizeof(up.ifr_name), "%s", name);
	set_address(&own.ifr_addr, address);
	set_address(&route.rt_dst, 0);
	set_address(&route.rt_genmask, 0);
	set_address(&route.rt_gateway, gateway);
	if ((address && ioctl(fd, SIOCSIFADDR, &own)) || ioctl(fd, SIOCSIFFLAGS, &up) || (gateway && ioctl(fd, SIOCADDRT, &route)))
		err = -errno;
	close(fd);
	return err;
}

static int enter(const struct bed *bed, enum bed_host host)
{
	return setns(bed->netns[host], CLONE_NEWNET) ? -errno : 0;
}

static int set_up_hosts(struct bed *bed)
{
	struct uplink task = {0};
	int err = enter(bed, BED_ON_CLIENT);

	/* A cable carries no unfinished checksum. */
	err = err ? err : offloads_switch_off(FAR_END, "tx-checksum-ip-generic");
	err = err ? err : set_up(FAR_END, BED_CLIENT, 0);
	err = err ? err : enter(bed, BED_ON_TASK);
	err = err ? err : uplink_set_mtu(FAR_END, MTU - LB_OUTER_LEN);
	err = err ? err : set_up(FAR_END, BED_TASK, BED_GATEWAY);
	err = err ? err : uplink_read(FAR_END, &task);
	memcpy(bed->task_mac, task.mac, sizeof(bed->task_mac));
	err = err ? err : enter(bed, BED_ON_NODE);
	err = err ? err : set_up(BED_UPLINK, BED_NODE, 0);
	return err ? err : set_up(BED_TASK_LINK, 0, 0);
}

int bed_make(struct bed *bed, struct error *error)
{
	int err = make_namespaces(bed);

	if (err)
		return error_set(error, err, "cannot make its namespaces: %s", strerror(-err));
	err = make_veth(bed, BED_UPLINK, BED_ON_CLIENT);
	err = err ? err : make_veth(bed, BED_TASK_LINK, BED_ON_TASK);
	err = err ? err : set_up_hosts(bed);
	return err ? error_set(error, err, "cannot make its veth pairs: %s", strerror(-err)) : 0;
}

int bed_socket(const struct bed *bed, enum bed_host host, int type)
{
	const int fd = enter(bed, host) ? -1 : socket(AF_INET, type | SOCK_CLOEXEC, 0);

	if (!enter(bed, BED_ON_NODE))
		return fd;
	if (fd >= 0)
		close(fd);
	return -1;
}

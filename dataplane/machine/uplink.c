// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/uplink.h"

#include <errno.h>
#include <limits.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/machine/lower.h"

enum { MASTERS_MAX = 4 }; /* a card, its bond, a VLAN there, a bridge */

static int interface_ioctl(int fd, const char *name, unsigned long request, struct ifreq *ifr)
{
	snprintf(ifr->ifr_name, sizeof(ifr->ifr_name), "%s", name);
	return ioctl(fd, request, ifr) ? -errno : 0;
}

/* Virtual cards whose other end sends 64 KiB at once. With an XDP program on them it sends, or the
 * host cuts, single packets. */
static bool has_big_frames(const char *driver)
{
	static const char *const drivers[] = {"veth", "virtio_net", "tun",
					      "vif",  "vmxnet3",    "hv_netvsc"};

	for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]); i++)
		if (!strcmp(driver, drivers[i]))
			return true;
	return false;
}

int uplink_index(const char *name, uint32_t *ifindex)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), err;
	struct ifreq ifr = {0};

	if (fd < 0)
		return -errno;
	err = strlen(name) < IF_NAMESIZE ? interface_ioctl(fd, name, SIOCGIFINDEX, &ifr) : -ENODEV;
	close(fd);
	if (err && err != -ENODEV)
		return err;
	*ifindex = err ? 0 : (uint32_t)ifr.ifr_ifindex;
	return 0;
}

int uplink_read(const char *name, struct uplink *out)
{
	struct ethtool_drvinfo driver = {.cmd = ETHTOOL_GDRVINFO};
	struct ethtool_channels channels = {.cmd = ETHTOOL_GCHANNELS};
	struct uplink u = {.xsk_queues = 1};
	struct ifreq ifr = {0};
	int fd, err = uplink_index(name, &u.ifindex);

	if (!u.ifindex)
		return err ? err : -ENODEV;
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	err = interface_ioctl(fd, name, SIOCGIFMTU, &ifr);
	u.mtu = (uint32_t)ifr.ifr_mtu;
	if (!err)
		err = interface_ioctl(fd, name, SIOCGIFHWADDR, &ifr);
	u.raw = !err && ifr.ifr_hwaddr.sa_family != ARPHRD_ETHER;
	memcpy(u.mac, ifr.ifr_hwaddr.sa_data, 6);
	u.is_running = interface_ioctl(fd, name, SIOCGIFFLAGS, &ifr) || ifr.ifr_flags & IFF_RUNNING;
	memset(&ifr, 0, sizeof(ifr));
	ifr.ifr_data = (void *)&driver;
	if (!err && !interface_ioctl(fd, name, SIOCETHTOOL, &ifr))
		snprintf(u.driver, sizeof(u.driver), "%s", driver.driver);
	u.virtual_link = !strcmp(u.driver, "veth");
	u.big_frames = has_big_frames(u.driver);
	snprintf(u.name, sizeof(u.name), "%s", name);
	u.card = u.ifindex;
	memcpy(u.card_name, u.name, sizeof(u.card_name));
	ifr.ifr_data = (void *)&channels;
	if (!err && !interface_ioctl(fd, name, SIOCETHTOOL, &ifr) && channels.combined_count)
		u.xsk_queues = channels.combined_count;
	close(fd);
	if (!err)
		*out = u;
	return err;
}

static bool has_address(const char *name)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq ifr = {.ifr_addr.sa_family = AF_INET};
	bool has = fd >= 0 && !interface_ioctl(fd, name, SIOCGIFADDR, &ifr);

	if (fd >= 0)
		close(fd);
	return has;
}

/* False: it has none. */
static bool master_of(const char *name, char master[IF_NAMESIZE])
{
	char path[PATH_MAX], target[PATH_MAX];
	const char *slash;
	ssize_t length;

	snprintf(path, sizeof(path), "/sys/class/net/%s/master", name);
	length = readlink(path, target, sizeof(target) - 1);
	if (length <= 0)
		return false;
	target[length] = 0;
	slash = strrchr(target, '/');
	return slash && snprintf(master, IF_NAMESIZE, "%s", slash + 1) < IF_NAMESIZE;
}

int uplink_read_by_index(uint32_t ifindex, struct uplink *out)
{
	char name[IF_NAMESIZE];

	if (!if_indextoname(ifindex, name))
		return errno == ENXIO ? -ENODEV : -errno;
	return uplink_read(name, out);
}

/* A parent that is a bridge's port keeps XDP off: its untagged frames are the bridge's. */
static int look_below_vlan(struct uplink *u)
{
	char master[IF_NAMESIZE];
	struct lower_vlan vlan;
	struct uplink parent = {0};
	int err = lower_of_vlan(u->ifindex, &vlan);

	if (err || !vlan.ifindex)
		return err;
	err = uplink_read_by_index(vlan.ifindex, &parent);
	if (err || master_of(parent.name, master))
		return err;
	u->card = parent.ifindex;
	memcpy(u->card_name, parent.name, sizeof(u->card_name));
	memcpy(u->driver, parent.driver, sizeof(u->driver));
	u->virtual_link = parent.virtual_link;
	u->big_frames = parent.big_frames;
	u->vlan_be = vlan.tag_be;
	return 0;
}

static int look_below_bond(struct uplink *u)
{
	struct lower_members members;
	int err = lower_of_bond(u->card, &members);

	for (uint32_t i = 0; !err && i < members.count; i++) {
		struct uplink member = {0};

		err = uplink_read_by_index(members.ifindex[i], &member);
		err = err == -ENODEV ? 0 : err; /* gone since it was listed */
		u->virtual_link |= member.virtual_link;
		u->big_frames |= member.big_frames;
	}
	return err;
}

int uplink_follow(const char *name, struct uplink *out)
{
	char now[IF_NAMESIZE], master[IF_NAMESIZE];
	struct uplink u;
	int err;

	snprintf(now, sizeof(now), "%s", name);
	for (int i = 0; i < MASTERS_MAX && !has_address(now) && master_of(now, master); i++)
		memcpy(now, master, sizeof(now));
	err = uplink_read(now, &u);
	if (!err && !strcmp(u.driver, "802.1Q VLAN Support"))
		err = look_below_vlan(&u);
	if (!err && !strcmp(u.driver, "bonding"))
		err = look_below_bond(&u);
	if (!err)
		*out = u;
	return err;
}

int uplink_set_mtu(const char *name, uint32_t mtu)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), err;
	struct ifreq ifr = {.ifr_mtu = (int)mtu};

	if (fd < 0)
		return -errno;
	err = interface_ioctl(fd, name, SIOCSIFMTU, &ifr);
	close(fd);
	return err;
}

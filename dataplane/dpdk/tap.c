// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/tap.h"

#include <errno.h>
#include <rte_ethdev.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/dpdk/devargs.h"
#include "dataplane/dpdk/eal.h"

/* A NIC drops frames for other addresses. A virtual device may have no real address, so mac= counts. */
static int choose_mac(const struct dpdk_options *o, uint16_t nic, struct rte_ether_addr *mac, struct error *error)
{
	char given[DEVARGS_NAME_MAX];
	struct rte_ether_addr own;

	if (rte_eth_macaddr_get(nic, &own))
		return error_set(error, -ENODEV, "%s has no MAC address", o->device);
	*mac = own;
	if (!devargs_value(o->kernel, "mac", given))
		return 0;
	if (rte_ether_unformat_addr(given, mac))
		return error_set(error, -EINVAL, "--kernel: mac=%s is no MAC address", given);
	if (devargs_is_pci(o->device) && !rte_is_same_ether_addr(mac, &own))
		return error_set(error, -EINVAL, "--kernel has mac=%s, but %s has " RTE_ETHER_ADDR_PRT_FMT "; omit mac=", given,
				 o->device, RTE_ETHER_ADDR_BYTES(&own));
	return 0;
}

static void add_default(char *arguments, size_t size, const char *key, const char *value)
{
	const size_t length = strlen(arguments);
	char given[DEVARGS_NAME_MAX];

	if (!devargs_value(arguments, key, given))
		snprintf(arguments + length, size - length, ",%s%s%s", key, *value ? "=" : "", value);
}

int tap_plug(const struct dpdk_options *o, uint16_t nic, struct uplink *uplink, struct error *error)
{
	char arguments[1024], name[DEVARGS_NAME_MAX], text[RTE_ETHER_ADDR_FMT_SIZE];
	const bool net_tap = strstr(devargs_name(o->kernel, name), "net_tap") == name;
	struct rte_ether_addr mac = {0};
	uint16_t port;
	int err = choose_mac(o, nic, &mac, error);

	if (err)
		return err;
	memcpy(uplink->mac, mac.addr_bytes, sizeof(uplink->mac));
	rte_ether_format_addr(text, sizeof(text), &mac);
	snprintf(arguments, sizeof(arguments), "%.900s", o->kernel);
	if (net_tap || strstr(name, "virtio_user")) {
		add_default(arguments, sizeof(arguments), "iface", uplink->name);
		add_default(arguments, sizeof(arguments), "mac", text);
	}
	if (net_tap) /* else it sets the interface down when it stops */
		add_default(arguments, sizeof(arguments), "persist", "");
	err = eal_plug(arguments, &port, error);
	if (err == -EINVAL && net_tap)
		return error_set(error, err, "net_tap cannot open %s; it must be a tap with multi_queue", uplink->name);
	/* net_tap has set the MTU to 1500. After a failed start the next one would take that. */
	return err ? err : tap_configure(uplink, error);
}

static int set_mac_and_up(int fd, const struct uplink *uplink)
{
	struct ifreq ifr = {0};

	memcpy(ifr.ifr_name, uplink->name, sizeof(ifr.ifr_name));
	if (ioctl(fd, SIOCGIFHWADDR, &ifr))
		return -errno;
	if (memcmp(ifr.ifr_hwaddr.sa_data, uplink->mac, sizeof(uplink->mac))) {
		memcpy(ifr.ifr_hwaddr.sa_data, uplink->mac, sizeof(uplink->mac));
		if (ioctl(fd, SIOCSIFHWADDR, &ifr))
			return -errno;
	}
	if (ioctl(fd, SIOCGIFFLAGS, &ifr))
		return -errno;
	ifr.ifr_flags |= IFF_UP;
	return ioctl(fd, SIOCSIFFLAGS, &ifr) ? -errno : 0;
}

int tap_configure(const struct uplink *uplink, struct error *error)
{
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int err = fd < 0 ? -errno : uplink_set_mtu(uplink->name, uplink->mtu);

	if (!err)
		err = set_mac_and_up(fd, uplink);
	if (fd >= 0)
		close(fd);
	return err ? error_set(error, err, "cannot set %s up with MTU %u: %s", uplink->name, uplink->mtu, strerror(-err)) : 0;
}

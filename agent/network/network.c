/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/network.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "agent/network/forwarding.h"
#include "agent/network/forwarding6.h"
#include "agent/network/links6.h"
#include "agent/network/netlink.h"
#include "agent/network/task_routes.h"
#include "control/base/cleanup.h"
#include "control/base/netns.h"
#include "dataplane/task_links.h"
#include "lbtables/packet/lb_bytes.h"
#include "lbtables/lb_types.h"
#include "lbtables/packet/vtep6.h"

_Static_assert((int)NETWORK_LINKS_MAX <= (int)FL_LINKS_MAX, "each link can be translated");

enum {
	LOOPBACK = 1, /* the first interface of each namespace */
	TUNNEL_HEADERS = 50,
	MTU_DEFAULT = 1500,
	MTU_MIN = 576,
};

#define OWN_NAMESPACE "/proc/thread-self/ns/net"

/* What a network is made with: sockets here and in the task's namespace. */
struct making {
	const char *folder;
	const struct network_plan *plan;
	struct netlink node, task;
	int namespace_, control; /* in the task's namespace: for ioctl */
	int first;               /* the index of the first link there */
};

void network_interface(const char *task_id, unsigned int link, char name[IF_NAMESIZE])
{
	snprintf(name, IF_NAMESIZE, "fl%.12s%u", task_id, link % 10);
}

static int interface_ioctl(int fd, const char *name, unsigned long request, struct ifreq *data)
{
	snprintf(data->ifr_name, sizeof(data->ifr_name), "%s", name);
	return ioctl(fd, request, data) < 0 ? -errno : 0;
}

uint32_t network_mtu(const char *uplink)
{
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq data = {0};

	if (!uplink || fd < 0 || interface_ioctl(fd, uplink, SIOCGIFMTU, &data) < 0 ||
	    data.ifr_mtu < MTU_MIN + TUNNEL_HEADERS)
		return MTU_DEFAULT - TUNNEL_HEADERS;
	return (uint32_t)(data.ifr_mtu - TUNNEL_HEADERS);
}

int network_uplink(struct in_addr address, char name[IF_NAMESIZE])
{
	struct ifaddrs *all;
	int rc = -ENODEV;

	if (getifaddrs(&all))
		return -errno;
	for (const struct ifaddrs *a = all; a && rc; a = a->ifa_next) {
		if (!address.s_addr || vtep_of_socket(a->ifa_addr).s_addr != address.s_addr)
			continue;
		snprintf(name, IF_NAMESIZE, "%s", a->ifa_name);
		rc = 0;
	}
	freeifaddrs(all);
	return rc;
}

/* Delivery by tc does not need GRO. The redirect from XDP of 0.1.0 does, after a downgrade. The interface must be up. */
static int switch_gro_on(int control, const char *name)
{
	struct ethtool_value value = {.cmd = ETHTOOL_SGRO, .data = 1};
	struct ifreq data = {.ifr_data = (void *)&value};

	return interface_ioctl(control, name, SIOCETHTOOL, &data);
}

/* The node's stack takes no IPv6 from a task, except by a way out (links6.h). */
static int switch_ipv6_off(const char *name)
{
	const int rc = ipv6_setting_set(name, "disable_ipv6", '1');

	return rc == -ENOENT ? 0 : rc; /* a kernel without it */
}

/* -- node-local addresses --------------------------------------------------------------------- */

static uint32_t index_of(struct in_addr node_address)
{
	return ntohl(node_address.s_addr) & LB_NODE_ADDRESS_INDEX;
}

/* The address names the interface's index, so it is chosen here: far above those that the kernel counts up. */
struct in_addr network_choose_node_address(void)
{
	enum { FIRST = 1 << 20, COUNT = LB_NODE_ADDRESS_INDEX - FIRST };
	static uint32_t chosen;
	char name[IF_NAMESIZE];
	uint32_t index;

	do
		index = FIRST + __atomic_add_fetch(&chosen, 1, __ATOMIC_RELAXED) % COUNT;
	while (if_indextoname(index, name));
	return (struct in_addr){lb_node_address(index)};
}

struct in_addr network_node_address(const char *task_id, unsigned int link, bool *translated)
{
	char name[IF_NAMESIZE];
	uint32_t index;

	network_interface(task_id, link, name);
	index = if_nametoindex(name);
	*translated = index && dp_task_link_is_attached(index);
	return (struct in_addr){index ? lb_node_address(index) : 0};
}

static struct netlink_route route_to_task(int index, struct in_addr address)
{
	return (struct netlink_route){.interface = index, .to = address, .prefix = 32, .table = RT_TABLE_MAIN};
}

static int add_way_in(struct making *at, const struct network_link *link, int index)
{
	const struct in_addr address = link->node_address.s_addr ? link->node_address : link->address;
	const int rc = netlink_add_neighbour(&at->node, index, address, link->mac);

	return rc < 0 ? rc : netlink_add_route(&at->node, route_to_task(index, address));
}

static int attach_translation(const struct making *at)
{
	const struct network_plan *plan = at->plan;
	/* Not on an overlay network's link, whose other tasks may ask for any port. */
	const bool steers = plan->publishes && plan->link_count > 1 && !plan->links[0].vni;
	struct fl_task_links links = {.udp_first = plan->udp_first, .udp_last = plan->udp_last};
	bool any = false;

	for (unsigned int i = 0; i < plan->link_count; i++) {
		const struct network_link *link = &plan->links[i];

		if (!link->node_address.s_addr)
			continue;
		links.link[i] = (struct fl_task_link){link->address.s_addr, link->node_address.s_addr,
						      network_mask(link->prefix), index_of(link->node_address)};
		any = true;
	}
	return any ? dp_task_links_attach(plan->pin_dir, &links, at->namespace_, steers ? (uint32_t)at->first : 0) : 0;
}

/* -- a new network ---------------------------------------------------------------------------- */

static int make_link(struct making *at, unsigned int number)
{
	const struct network_link *link = &at->plan->links[number];
	char outside[IF_NAMESIZE], inside[IF_NAMESIZE];
	uint8_t gateway_mac[6];
	const struct netlink_veth veth = {.name = outside,
					  .peer_name = inside,
					  .mac = gateway_mac,
					  .peer_mac = link->mac,
					  .mtu = link->mtu,
					  .peer_ns = at->namespace_,
					  .index = (int)index_of(link->node_address)};
	struct ifreq data = {0};
	int rc, index;

	/* Told apart from the task's by one byte: docker's begin with 02:42. */
	memcpy(gateway_mac, link->mac, sizeof(gateway_mac));
	gateway_mac[1] ^= 0x80;
	network_interface(at->plan->task_id, number, outside);
	snprintf(inside, sizeof(inside), "eth%u", number);
	rc = netlink_add_veth(&at->node, &veth);
	/* Of an attempt that was cut short: the kernel takes a namespace's links away some time after it. */
	if (rc == -EEXIST) {
		(void)netlink_delete_link(&at->node, outside);
		rc = netlink_add_veth(&at->node, &veth);
	}
	rc = rc < 0 ? rc : interface_ioctl(at->control, inside, SIOCGIFINDEX, &data);
	index = data.ifr_ifindex;
	rc = rc < 0 ? rc : netlink_link_up(&at->task, index);
	rc = rc < 0 ? rc : switch_gro_on(at->control, inside);
	rc = rc < 0 ? rc : netlink_add_address(&at->task, index, link->address, link->prefix);
	rc = rc < 0 ? rc : task_routes_add(&at->task, link, index, !number, gateway_mac);
	if (rc >= 0 && !number) {
		at->first = index;
		rc = task_routes_add_replies(&at->task, at->plan, index);
		/* The data plane reads the tasks' gateways when the folder changes (dataplane/kernel/apply/namespaces.h). */
		(void)utimensat(AT_FDCWD, at->folder, NULL, 0);
	}
	if (rc < 0)
		return rc;
	index = (int)if_nametoindex(outside);
	rc = forwarding_set(outside, true);
	rc = rc < 0 ? rc : switch_ipv6_off(outside);
	if (rc >= 0)
		rc = links6_add(at->plan, number, &(struct link6_ends){&at->task, &at->node, data.ifr_ifindex, index, outside, gateway_mac});
	if (rc >= 0 && !number && at->plan->publishes)
		rc = netlink_add_address(&at->node, index, (struct in_addr){LB_SOCKET_SOURCE_BE}, 32);
	return rc < 0 ? rc : add_way_in(at, link, index);
}

/* The thread is in the new namespace: what it opens now stays there. */
static int enter(struct making *at, const char *path)
{
	AUTO_FD int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0444);
	int rc;

	if (file < 0 || mount(OWN_NAMESPACE, path, NULL, MS_BIND, NULL) < 0)
		return -errno;
	at->namespace_ = open(path, O_RDONLY | O_CLOEXEC);
	at->control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (at->namespace_ < 0 || at->control < 0)
		return -errno;
	rc = netlink_open(&at->task);
	return rc < 0 ? rc : netlink_link_up(&at->task, LOOPBACK);
}

static int make_namespace(struct making *at, const char *path)
{
	AUTO_NETNS int home = netns_enter_new();

	return home < 0 ? -errno : enter(at, path);
}

static void finish(struct making *at)
{
	netlink_close(&at->node);
	netlink_close(&at->task);
	if (at->namespace_ >= 0)
		close(at->namespace_);
	if (at->control >= 0)
		close(at->control);
}

static int make(struct making *at, const char *path)
{
	int rc = make_namespace(at, path);

	rc = rc < 0 || !at->plan->link_count ? rc : netlink_open(&at->node);
	for (unsigned int i = 0; rc >= 0 && i < at->plan->link_count; i++)
		rc = make_link(at, i);
	rc = rc < 0 ? rc : attach_translation(at);
	finish(at);
	return rc;
}

int network_make(const char *folder, const struct network_plan *plan, struct error *error)
{
	struct making at = {.folder = folder, .plan = plan, .namespace_ = -1, .control = -1};
	AUTO_FREE char *path = NULL;
	int rc;

	for (const struct network_link *link = plan->links; link < plan->links + plan->link_count; link++)
		if (link->prefix6.length && link->mtu < LINKS6_MTU_MIN)
			return error_set(error, -EINVAL,
					 "network %s has IPv6, which needs an MTU of %d, but the tunnel leaves %u on this node: raise the uplink's MTU",
					 link->name, LINKS6_MTU_MIN, link->mtu);
	if (asprintf(&path, "%s/%s", folder, plan->task_id) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	rc = make(&at, path);
	if (rc < 0) {
		network_remove(folder, plan->task_id);
		return error_set(error, rc, "cannot make the task's network: %s", strerror(-rc));
	}
	return 0;
}

/* -- a network that exists -------------------------------------------------------------------- */

static int open_task(struct making *at, const char *path)
{
	at->namespace_ = open(path, O_RDONLY | O_CLOEXEC);
	AUTO_NETNS int home = at->namespace_ < 0 ? -1 : netns_enter(at->namespace_);
	if (home < 0)
		return -errno;
	at->first = (int)if_nametoindex("eth0");
	return netlink_open(&at->task);
}

/* The programs come last, because network_node_address takes them as the sign that all is done. */
static int translate(struct making *at, const char *path)
{
	const struct network_plan *plan = at->plan;
	int rc = open_task(at, path);

	rc = rc ? rc : netlink_open(&at->node);
	for (unsigned int i = 0; !rc && i < plan->link_count; i++) {
		const struct network_link *link = &plan->links[i];
		const int index = (int)index_of(link->node_address);

		rc = index ? add_way_in(at, link, index) : 0;
		if (!rc && index)
			(void)netlink_delete_route(&at->node, route_to_task(index, link->address));
	}
	/* A task with NET_ADMIN may have changed its links. */
	if (!rc && at->first)
		(void)task_routes_add_replies(&at->task, plan, at->first);
	return rc ? rc : attach_translation(at);
}

int network_translate(const char *folder, const struct network_plan *plan)
{
	struct making at = {.plan = plan, .namespace_ = -1, .control = -1};
	AUTO_FREE char *path = NULL;
	int rc;

	if (asprintf(&path, "%s/%s", folder, plan->task_id) < 0)
		return -ENOMEM;
	rc = translate(&at, path);
	finish(&at);
	return rc;
}

/* By proc_net(5): a FIN alone, which counts as one byte, is not worth waiting for, nor is a peer
 * that has been silent through some retransmissions. */
static bool is_sending(const char *table)
{
	enum { CLOSED = 1U << TCP_FIN_WAIT1 | 1U << TCP_CLOSING | 1U << TCP_LAST_ACK, TRIES = 3 };
	AUTO_FILE FILE *file = fopen(table, "re");
	unsigned int state, unsent, tries;
	char line[256];

	while (file && fgets(line, sizeof(line), file)) {
		if (sscanf(line, "%*d: %*[0-9A-F]:%*x %*[0-9A-F]:%*x %x %x:%*x %*x:%*x %x", &state,
			   &unsent, &tries) == 3 &&
		    state < 32 && CLOSED & 1U << state && unsent > 1 && tries < TRIES)
			return true;
	}
	return false;
}

bool network_is_sending(const char *folder, const char *task_id)
{
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/%s", folder, task_id) < 0)
		return false;
	AUTO_FD int task = open(path, O_RDONLY | O_CLOEXEC);
	AUTO_NETNS int home = task < 0 ? -1 : netns_enter(task);
	if (home < 0)
		return false;
	return is_sending("/proc/thread-self/net/tcp") || is_sending("/proc/thread-self/net/tcp6");
}

int network_remove(const char *folder, const char *task_id)
{
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/%s", folder, task_id) < 0)
		return -ENOMEM;
	if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
		return -errno;
	return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/tunnel/tunnel6.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/kernel/xdp.h"
#include "dataplane/machine/routes.h"
#include "dataplane/machine/rtnl.h"
#include "lbtables/packet/lb_encryption.h"

static int change_address(uint16_t message, uint16_t flags, uint32_t ifindex, uint32_t address_be)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct ifaddrmsg *about = mnl_nlmsg_put_extra_header(request, sizeof(*about));

	request->nlmsg_type = message;
	request->nlmsg_flags = flags;
	*about = (struct ifaddrmsg){.ifa_family = AF_INET, .ifa_prefixlen = 32, .ifa_index = ifindex};
	mnl_attr_put_u32(request, IFA_LOCAL, address_be);
	return rtnl_talk(request);
}

/* The next apply tries again. Without the route only the node's own connections to remote tasks fail. */
static void follow_entry(const struct dataplane *dp, uint32_t alias_be)
{
	const uint32_t before_be = dp->maps.tables.config->vtep_be;

	if (lb_is_vtep_alias(before_be) && before_be != alias_be) {
		(void)routes_delete(ip_address_of4((struct in_addr){LB_ENTRY_ADDRESS_BE}), ROUTE_INWARD);
		(void)change_address(RTM_DELADDR, 0, dp->cutter.out, before_be);
	}
	if (!alias_be)
		return;
	(void)change_address(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, dp->cutter.out, alias_be);
	(void)routes_add(ip_address_of4((struct in_addr){LB_ENTRY_ADDRESS_BE}), ROUTE_INWARD);
}

static int write_vteps(struct dataplane *dp, const struct dp_mesh *mesh)
{
	struct mirror *vteps = &dp->tunnel6.vteps, wanted;
	int err;

	vteps->key_size = sizeof(struct lb_vtep6_key);
	vteps->value_size = sizeof(struct lb_vtep6);
	wanted = mirror_like(vteps);
	err = mirror_read(vteps, dp->maps.fd[XDP_MAP_VTEPS6]);
	for (uint32_t i = 0; i < mesh->vtep6_count && !err; i++)
		err = mirror_add(&wanted, &(struct lb_vtep6_key){32, lb_vtep_alias(mesh->vteps6[i].s6_addr32)}, &mesh->vteps6[i]);
	mirror_sort(&wanted);
	if (!err)
		err = mirror_apply(vteps, dp->maps.fd[XDP_MAP_VTEPS6], LB_VTEPS6_MAX, &wanted);
	mirror_free(&wanted);
	return err;
}

int tunnel6_follow(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	const int err = write_vteps(dp, mesh);

	if (err)
		return error_set(error, err, "cannot tell the kernel of the nodes' IPv6 addresses: %s", strerror(-err));
	follow_entry(dp, dp->tunnel6.alias_be);
	return 0;
}

/* A reply to a task that has dialled the node is for the node's NAT, which forwards it. */
void tunnel6_admit_replies(void)
{
	FILE *file = fopen("/proc/sys/net/ipv4/conf/" TUNNEL_PORT_DEVICE "/forwarding", "we");

	if (!file)
		return;
	fputs("1\n", file);
	fclose(file);
}

bool tunnel6_peer(const struct tunnel6 *tunnel, uint32_t alias_be, uint16_t port_be, struct sockaddr_in6 *out)
{
	const void *address = mirror_find(&tunnel->vteps, &(struct lb_vtep6_key){32, alias_be});

	if (!address)
		return false;
	*out = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = port_be};
	memcpy(&out->sin6_addr, address, sizeof(out->sin6_addr));
	return true;
}

int tunnel6_socket(const struct tunnel6 *tunnel)
{
	struct sockaddr_in6 own;
	int fd;

	if (!tunnel6_peer(tunnel, tunnel->alias_be, 0, &own))
		return -1;
	fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 || !bind(fd, (const struct sockaddr *)&own, sizeof(own)))
		return fd;
	close(fd);
	return -1;
}

uint32_t tunnel6_path_mtu(const struct tunnel6 *tunnel, int fd, uint32_t alias_be, uint16_t port_be)
{
	struct sockaddr_in6 peer;
	int mtu = 0;

	if (!tunnel6_peer(tunnel, alias_be, port_be, &peer) || connect(fd, (const struct sockaddr *)&peer, sizeof(peer)) ||
	    getsockopt(fd, IPPROTO_IPV6, IPV6_MTU, &mtu, &(socklen_t){sizeof(mtu)}))
		return 0;
	return (uint32_t)mtu;
}

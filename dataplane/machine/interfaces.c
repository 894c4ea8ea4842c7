// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/interfaces.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "dataplane/machine/uplink.h"
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_bytes.h"
#include "lbtables/packet/lb_tunnel6.h"

bool interfaces_have(const struct interfaces *all, uint32_t ifindex)
{
	for (uint32_t i = 0; i < all->count; i++)
		if (all->at[i].ifindex == ifindex)
			return true;
	return false;
}

/* Of a link without any address of its own (WireGuard, tun) nothing but its IP addresses is listed. */
static bool is_raw(const struct ifaddrs *all, const char *name)
{
	for (const struct ifaddrs *a = all; a; a = a->ifa_next)
		if (a->ifa_addr && a->ifa_addr->sa_family == AF_PACKET &&
		    !strcmp(a->ifa_name, name))
			return ((const struct sockaddr_ll *)(const void *)a->ifa_addr)
				   ->sll_hatype != ARPHRD_ETHER;
	return true;
}

/* Each task's link has LB_SOCKET_SOURCE_BE, the cutter may have the node's alias, and every interface has a link-local
 * address. */
static bool is_for_clients(const struct sockaddr *address)
{
	const struct sockaddr_in *in = (const void *)address;

	if (address->sa_family == AF_INET6)
		return !IN6_IS_ADDR_LINKLOCAL(&((const struct sockaddr_in6 *)(const void *)address)->sin6_addr);
	return address->sa_family == AF_INET && in->sin_addr.s_addr != LB_SOCKET_SOURCE_BE && !lb_is_vtep_alias(in->sin_addr.s_addr);
}

/* Keeps the order: lists are compared. */
static void insert(struct interfaces *all, struct interface new)
{
	uint32_t i = all->count;

	if (interfaces_have(all, new.ifindex) || all->count == INTERFACES_MAX)
		return;
	for (; i && all->at[i - 1].ifindex > new.ifindex; i--)
		all->at[i] = all->at[i - 1];
	all->at[i] = new;
	all->count++;
}

int interfaces_read(uint32_t uplink, struct interfaces *out)
{
	struct ifaddrs *all;
	int err = 0;

	memset(out, 0, sizeof(*out));
	if (getifaddrs(&all))
		return -errno;
	for (const struct ifaddrs *a = all; a && !err; a = a->ifa_next) {
		char name[IF_NAMESIZE];
		uint32_t ifindex;

		/* A second address may have a label: eth0:1. */
		snprintf(name, sizeof(name), "%.*s", (int)strcspn(a->ifa_name, ":"), a->ifa_name);
		if (!a->ifa_addr || !is_for_clients(a->ifa_addr) || !(a->ifa_flags & IFF_UP) || a->ifa_flags & IFF_LOOPBACK)
			continue;
		err = uplink_index(name, &ifindex);
		if (!err && ifindex && ifindex != uplink)
			insert(out, (struct interface){ifindex, is_raw(all, name)});
	}
	freeifaddrs(all);
	return err;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/subnets.h"

#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <string.h>

static uint32_t address_of(const struct sockaddr *address)
{
	return ntohl(((const struct sockaddr_in *)(const void *)address)->sin_addr.s_addr);
}

/* label: an interface's name, or one like eth0:1. NULL: it is no Ethernet. */
static const struct sockaddr_ll *ethernet_of(const struct ifaddrs *all, const char *label)
{
	const size_t length = strcspn(label, ":");

	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct sockaddr_ll *link = (const void *)a->ifa_addr;

		if (link && link->sll_family == AF_PACKET && !strncmp(a->ifa_name, label, length) && !a->ifa_name[length])
			return link->sll_hatype == ARPHRD_ETHER ? link : NULL;
	}
	return NULL;
}

/* Subnets of more than two addresses reserve their first and last (RFC 3021). */
static bool is_host(uint32_t address, uint32_t mask)
{
	return ~mask <= 1 || ((address & ~mask) && (address & ~mask) != ~mask);
}

struct subnet_link subnets_find(const struct ifaddrs *all, uint32_t addr_be)
{
	const uint32_t address = ntohl(addr_be);
	struct subnet_link found = {0};
	uint32_t longest = 0;

	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct sockaddr_ll *link;
		uint32_t mask;

		if (!a->ifa_addr || a->ifa_addr->sa_family != AF_INET || !a->ifa_netmask)
			continue;
		mask = address_of(a->ifa_netmask);
		if ((address_of(a->ifa_addr) ^ address) & mask)
			continue;
		found.is_local |= address_of(a->ifa_addr) == address;
		if ((a->ifa_flags & (IFF_RUNNING | IFF_NOARP)) != IFF_RUNNING || mask <= longest || !is_host(address, mask))
			continue;
		link = ethernet_of(all, a->ifa_name);
		if (!link)
			continue;
		longest = mask;
		found.source_be = htonl(address_of(a->ifa_addr));
		found.ifindex = (uint32_t)link->sll_ifindex;
		memcpy(found.mac, link->sll_addr, sizeof(found.mac));
	}
	return found;
}

static const struct in6_addr *address6_of(const struct sockaddr *address)
{
	return &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr;
}

/* The length of the entry's prefix if the address is a host in it, else 0. Its first address is the routers' (RFC 4291). */
static int prefix_with(const struct ifaddrs *a, const struct in6_addr *address)
{
	const uint8_t *own = address6_of(a->ifa_addr)->s6_addr, *mask = address6_of(a->ifa_netmask)->s6_addr;
	int length = 0, host = 0;

	for (size_t i = 0; i < sizeof(*address); i++) {
		if ((own[i] ^ address->s6_addr[i]) & mask[i])
			return 0;
		host |= address->s6_addr[i] & ~mask[i];
		length += __builtin_popcount(mask[i]);
	}
	return host || length >= 127 ? length : 0;
}

struct subnet_link subnets_find6(const struct ifaddrs *all, const struct in6_addr *address)
{
	struct subnet_link found = {0};
	int longest = 0;

	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct sockaddr_ll *link;

		if (!a->ifa_addr || a->ifa_addr->sa_family != AF_INET6 || !a->ifa_netmask)
			continue;
		found.is_local |= IN6_ARE_ADDR_EQUAL(address6_of(a->ifa_addr), address);
		if ((a->ifa_flags & (IFF_RUNNING | IFF_NOARP)) != IFF_RUNNING || prefix_with(a, address) <= longest)
			continue;
		link = ethernet_of(all, a->ifa_name);
		if (!link)
			continue;
		longest = prefix_with(a, address);
		found.ifindex = (uint32_t)link->sll_ifindex;
		found.source = *address6_of(a->ifa_addr);
		memcpy(found.mac, link->sll_addr, sizeof(found.mac));
	}
	return found;
}

static enum subnet_role role_in4(const struct ifaddrs *a, uint32_t address)
{
	const uint32_t mask = address_of(a->ifa_netmask);

	if ((address_of(a->ifa_addr) ^ address) & mask)
		return SUBNET_OUTSIDE;
	if (is_host(address, mask))
		return SUBNET_HOST;
	return address & ~mask ? SUBNET_BROADCAST : SUBNET_FIRST;
}

static enum subnet_role role_in6(const struct ifaddrs *a, const struct in6_addr *address)
{
	struct in6_addr first = *address6_of(a->ifa_addr);

	if (prefix_with(a, address))
		return SUBNET_HOST;
	for (size_t i = 0; i < sizeof(first); i++)
		first.s6_addr[i] &= address6_of(a->ifa_netmask)->s6_addr[i];
	return IN6_ARE_ADDR_EQUAL(&first, address) ? SUBNET_FIRST : SUBNET_OUTSIDE;
}

enum subnet_role subnets_role(const struct ifaddrs *all, struct ip_address address)
{
	const int family = ip_address_is6(address) ? AF_INET6 : AF_INET;
	enum subnet_role found = SUBNET_OUTSIDE;

	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		enum subnet_role role;

		if (!a->ifa_addr || a->ifa_addr->sa_family != family || !a->ifa_netmask)
			continue;
		if (family == AF_INET6)
			role = role_in6(a, &address.in6);
		else
			role = role_in4(a, ntohl(ip_address_to4(address).s_addr));
		if (role > found)
			found = role;
	}
	return found;
}

// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/host.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/static/mesh_file.h"
#include "dataplane/machine/uplink.h"
#include "lbtables/lb_bytes.h"
#include "lbtables/lb_types.h"

/* 0: the entry has no address at which clients can reach the node. */
static struct in_addr address_of(const struct ifaddrs *entry)
{
	struct in_addr address = {0};

	if (entry->ifa_addr && entry->ifa_addr->sa_family == AF_INET)
		address = ((const struct sockaddr_in *)(const void *)entry->ifa_addr)->sin_addr;
	return mesh_is_loopback(address) || address.s_addr == LB_SOCKET_SOURCE_BE ? (struct in_addr){0} : address;
}

/* Without an address's label, as in eth0:1. */
static const char *interface_of(const struct ifaddrs *entry, char name[IF_NAMESIZE])
{
	snprintf(name, IF_NAMESIZE, "%.*s", (int)strcspn(entry->ifa_name, ":"), entry->ifa_name);
	return name;
}

/* The kernel lists routes by destination and then by metric, so a full BGP table is not read. */
static bool find_default_route(char uplink[IF_NAMESIZE])
{
	FILE *routes = fopen("/proc/net/route", "re");
	char line[256], name[IF_NAMESIZE], destination[9], mask[9];
	bool found = false;

	while (routes && !found && fgets(line, sizeof(line), routes)) {
		if (sscanf(line, "%15s %8[0-9A-F] %*s %*s %*s %*s %*s %8[0-9A-F]", name, destination, mask) != 3)
			continue;
		if (strcmp(destination, "00000000") != 0)
			break;
		found = !strcmp(mask, "00000000") && strcmp(name, "*") != 0 && strcmp(name, "lo") != 0;
	}
	if (routes)
		fclose(routes);
	if (found)
		memcpy(uplink, name, IF_NAMESIZE);
	return found;
}

int host_find_uplink(struct in_addr vtep, char uplink[IF_NAMESIZE], struct error *error)
{
	char first[IF_NAMESIZE] = "", second[IF_NAMESIZE] = "", name[IF_NAMESIZE];
	struct ifaddrs *all;
	bool has_vtep = false;

	if (getifaddrs(&all))
		return error_set(error, -errno, "cannot list the node's addresses: %s", strerror(errno));
	for (const struct ifaddrs *a = all; a && !has_vtep; a = a->ifa_next) {
		if (!address_of(a).s_addr || a->ifa_flags & IFF_LOOPBACK || !(a->ifa_flags & IFF_UP))
			continue;
		has_vtep = address_of(a).s_addr == vtep.s_addr;
		if (has_vtep || !*first)
			interface_of(a, first);
		else if (strcmp(interface_of(a, name), first) != 0)
			interface_of(a, second);
	}
	freeifaddrs(all);
	if (!has_vtep && find_default_route(uplink))
		return 0;
	if (!*first)
		return error_set(error, -ENODEV, "no interface has an IPv4 address; bring the network up first");
	if (!has_vtep && *second)
		return error_set(error, -ENOTUNIQ,
				 "there is no default route, and both %s and %s have an address; name the interface "
				 "towards the clients: add \"uplink\": \"%s\" or use --uplink NAME",
				 first, second, first);
	memcpy(uplink, first, IF_NAMESIZE);
	return 0;
}

static void add_addresses6(const struct ifaddrs *all, struct mesh_addresses6 *to)
{
	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct sockaddr_in6 *address = (const struct sockaddr_in6 *)(const void *)a->ifa_addr;

		if (address && address->sin6_family == AF_INET6 && balancing_is_unicast6(&address->sin6_addr))
			to->at[to->count++] = address->sin6_addr;
	}
}

int host_read(const char *uplink, struct host *host)
{
	struct host read = {0};
	struct ifaddrs *all;
	struct uplink link;
	char name[IF_NAMESIZE];
	size_t room = 1;

	if (!uplink_follow(uplink, &link)) /* a bridge has the addresses of its port */
		uplink = link.name;
	if (getifaddrs(&all))
		return -errno;
	for (const struct ifaddrs *a = all; a; a = a->ifa_next)
		room++;
	read.addresses = calloc(room, sizeof(*read.addresses));
	for (int others = 0; read.addresses && others <= 1; others++)
		for (const struct ifaddrs *a = all; a; a = a->ifa_next)
			if (address_of(a).s_addr && (others || !strcmp(interface_of(a, name), uplink)) &&
			    !host_has(&read, address_of(a)))
				read.addresses[read.address_count++] = address_of(a);
	read.addresses6.at = calloc(room, sizeof(*read.addresses6.at));
	if (read.addresses6.at)
		add_addresses6(all, &read.addresses6);
	freeifaddrs(all);
	if (!read.addresses || !read.addresses6.at) {
		host_free(&read);
		return -ENOMEM;
	}
	read.primary = read.addresses[0];
	*host = read;
	return 0;
}

void host_free(struct host *host)
{
	free(host->addresses);
	free(host->addresses6.at);
	*host = (struct host){0};
}

bool host_has(const struct host *host, struct in_addr address)
{
	return mesh_addresses_have(host->addresses, host->address_count, address);
}

bool host_equals(const struct host *a, const struct host *b)
{
	return a->address_count == b->address_count && a->addresses6.count == b->addresses6.count &&
	       (!a->addresses6.count || !memcmp(a->addresses6.at, b->addresses6.at, a->addresses6.count * sizeof(*a->addresses6.at))) &&
	       (!a->address_count || !memcmp(a->addresses, b->addresses, a->address_count * sizeof(*a->addresses)));
}

int host_watch(void)
{
	const struct sockaddr_nl groups = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR};
	const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
	const int err = fd < 0 || bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) ? -errno : 0;

	if (err && fd >= 0)
		close(fd);
	return err ? err : fd;
}

void host_watch_drain(int fd)
{
	char bytes[256];

	while (recv(fd, bytes, sizeof(bytes), 0) >= 0 || errno == ENOBUFS)
		continue;
}

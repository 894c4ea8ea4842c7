// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/host.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/library/mesh.h"
#include "dataplane/machine/netlink_client.h"
#include "dataplane/machine/uplink.h"
#include "lbtables/array.h"
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_bytes.h"
#include "lbtables/packet/vtep6.h"

/* 0: the entry has no address at which clients can reach the node. */
static struct in_addr address_of(const struct ifaddrs *entry)
{
	struct in_addr address = {0};

	if (entry->ifa_addr && entry->ifa_addr->sa_family == AF_INET)
		address = vtep_of_socket(entry->ifa_addr);
	return mesh_is_loopback(address) || address.s_addr == LB_SOCKET_SOURCE_BE ? (struct in_addr){0} : address;
}

/* All zeros: the entry has no IPv6 address at which clients can reach the node. */
static struct in6_addr address6_of(const struct ifaddrs *entry)
{
	const struct sockaddr_in6 *address = (const struct sockaddr_in6 *)(const void *)entry->ifa_addr;

	return address && address->sin6_family == AF_INET6 && balancing_is_unicast6(&address->sin6_addr) ? address->sin6_addr
													 : in6addr_any;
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

/* With the lowest metric. The list of routes is not sorted. */
static bool find_default_route6(char uplink[IF_NAMESIZE])
{
	FILE *routes = fopen("/proc/net/ipv6_route", "re");
	char line[256], length[3], metric[9], best[9] = "", name[IF_NAMESIZE];

	while (routes && fgets(line, sizeof(line), routes)) {
		if (sscanf(line, "%*s %2s %*s %*s %*s %8s %*s %*s %*s %15s", length, metric, name) != 3 ||
		    strcmp(length, "00") != 0 || !strcmp(name, "lo") || (*best && strcmp(metric, best) >= 0))
			continue;
		memcpy(best, metric, sizeof(best));
		memcpy(uplink, name, IF_NAMESIZE);
	}
	if (routes)
		fclose(routes);
	return *best;
}

static bool is_candidate(const struct ifaddrs *entry, bool ipv4)
{
	const struct in6_addr address6 = address6_of(entry);

	return (ipv4 ? address_of(entry).s_addr != 0 : !IN6_IS_ADDR_UNSPECIFIED(&address6)) &&
	       (entry->ifa_flags & (IFF_LOOPBACK | IFF_UP)) == IFF_UP;
}

int host_find_uplink(struct in_addr vtep, bool has_file, char uplink[IF_NAMESIZE], struct error *error)
{
	char first[IF_NAMESIZE] = "", second[IF_NAMESIZE] = "", name[IF_NAMESIZE];
	struct ifaddrs *all;
	bool has_vtep = false, has_ipv4 = false;

	if (getifaddrs(&all))
		return error_set(error, -errno, "cannot list the node's addresses: %s", strerror(errno));
	for (const struct ifaddrs *a = all; a; a = a->ifa_next)
		has_ipv4 |= is_candidate(a, true);
	for (const struct ifaddrs *a = all; a && !has_vtep; a = a->ifa_next) {
		has_vtep = vtep.s_addr && vtep_of_socket(a->ifa_addr).s_addr == vtep.s_addr && a->ifa_flags & IFF_UP &&
			   !(a->ifa_flags & IFF_LOOPBACK);
		if (!has_vtep && !is_candidate(a, has_ipv4))
			continue;
		if (has_vtep || !*first)
			interface_of(a, first);
		else if (strcmp(interface_of(a, name), first) != 0)
			interface_of(a, second);
	}
	freeifaddrs(all);
	if (!has_vtep && (find_default_route(uplink) || ((!has_ipv4 || *second) && find_default_route6(uplink))))
		return 0;
	if (!*first)
		return error_set(error, -ENODEV, "no interface has an address; bring the network up first");
	if (!has_vtep && *second)
		return error_set(error, -ENOTUNIQ,
				 "there is no default route, and both %s and %s have an address; name the interface "
				 "towards the clients: %s \"%s\"%s",
				 first, second, has_file ? "add \"uplink\":" : "set options.uplink to", first,
				 has_file ? " or use --uplink NAME" : "");
	memcpy(uplink, first, IF_NAMESIZE);
	return 0;
}

/* IFA_F_*, which getifaddrs() does not report. list: /proc/net/if_inet6, or NULL. */
static unsigned long flags_of(FILE *list, const struct ifaddrs *entry, const struct in6_addr *address)
{
	char wanted[33], line[128], hex[33], flags[9], name[IF_NAMESIZE];

	for (size_t i = 0; i < sizeof(*address); i++)
		snprintf(wanted + 2 * i, 3, "%02x", address->s6_addr[i]);
	if (!list || fseek(list, 0, SEEK_SET))
		return 0;
	while (fgets(line, sizeof(line), list))
		if (sscanf(line, "%32s %*s %*s %*s %8s %15s", hex, flags, name) == 3 && !strcmp(hex, wanted) &&
		    !strcmp(name, entry->ifa_name))
			return strtoul(flags, NULL, 16);
	return 0;
}

/* The kernel lists an interface's IPv6 addresses from the newest to the oldest. */
static void add_addresses6(const struct ifaddrs *all, const char *uplink, struct host *to)
{
	FILE *list = fopen("/proc/net/if_inet6", "re");

	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct in6_addr address = address6_of(a);

		/* A tentative address may be another machine's, and a temporary one is for outgoing connections (RFC 8981). */
		if (IN6_IS_ADDR_UNSPECIFIED(&address) || flags_of(list, a, &address) & (IFA_F_TENTATIVE | IFA_F_TEMPORARY))
			continue;
		if (!to->addresses6.count || !strcmp(a->ifa_name, uplink))
			to->primary6 = address;
		if (!strcmp(a->ifa_name, uplink))
			to->of_uplink[1] = ip_address_of6(address);
		to->addresses6.at[to->addresses6.count++] = address;
	}
	if (list)
		fclose(list);
}

/* The IPv4 addresses that are valid only on their link or their host. getifaddrs() does not report a scope. */
struct narrow_addresses {
	struct in_addr *at;
	uint32_t count;
};

static int take_local_address(const struct nlattr *attribute, void *context)
{
	struct narrow_addresses *narrow = context;

	if (mnl_attr_get_type(attribute) != IFA_LOCAL)
		return MNL_CB_OK;
	if (!ARRAY_ADD(narrow->at, narrow->count, (struct in_addr){mnl_attr_get_u32(attribute)}))
		return MNL_CB_ERROR;
	return MNL_CB_OK;
}

static int take_if_narrow(const struct nlmsghdr *message, void *narrow)
{
	const struct ifaddrmsg *about = mnl_nlmsg_get_payload(message);

	if (about->ifa_scope < RT_SCOPE_LINK)
		return MNL_CB_OK;
	return mnl_attr_parse(message, sizeof(*about), take_local_address, narrow);
}

static int read_narrow(struct narrow_addresses *narrow)
{
	char bytes[64] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct ifaddrmsg *about = mnl_nlmsg_put_extra_header(request, sizeof(*about));

	request->nlmsg_type = RTM_GETADDR;
	request->nlmsg_flags = NLM_F_DUMP;
	about->ifa_family = AF_INET;
	return netlink_client_request_once(NETLINK_ROUTE, request, take_if_narrow, narrow);
}

/* In the order of host.addresses. The kernel lists an interface's narrow addresses first, even new ones. */
enum address_class { OF_UPLINK, OF_UPLINK_NARROW, OF_OTHERS, OF_OTHERS_NARROW, ADDRESS_CLASSES };

static enum address_class class_of(const struct ifaddrs *entry, const char *uplink, const struct narrow_addresses *narrow)
{
	const struct in_addr address = address_of(entry);
	const bool is_link_local = ntohl(address.s_addr) >> 16 == 0xa9fe; /* 169.254.0.0/16, whatever its scope */
	const bool is_narrow = is_link_local || mesh_addresses_have(narrow->at, narrow->count, address);
	char name[IF_NAMESIZE];

	if (!strcmp(interface_of(entry, name), uplink))
		return is_narrow ? OF_UPLINK_NARROW : OF_UPLINK;
	return is_narrow ? OF_OTHERS_NARROW : OF_OTHERS;
}

static int add_addresses(const struct ifaddrs *all, const char *uplink, struct host *to)
{
	struct narrow_addresses narrow = {0};
	const int err = read_narrow(&narrow);

	for (enum address_class turn = OF_UPLINK; !err && turn < ADDRESS_CLASSES; turn++) {
		for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
			if (!address_of(a).s_addr || class_of(a, uplink, &narrow) != turn)
				continue;
			if (!host_has(to, address_of(a)))
				to->addresses[to->address_count++] = address_of(a);
		}
		if (turn == OF_UPLINK && to->address_count)
			to->of_uplink[0] = ip_address_of4(to->addresses[0]);
	}
	free(narrow.at);
	return err;
}

int host_read(const char *uplink, struct host *host)
{
	struct host read = {0};
	struct ifaddrs *all;
	struct uplink link;
	size_t room = 1;
	int err = -ENOMEM;

	if (!uplink_follow(uplink, &link)) /* a bridge has the addresses of its port */
		uplink = link.name;
	if (getifaddrs(&all))
		return -errno;
	for (const struct ifaddrs *a = all; a; a = a->ifa_next)
		room++;
	read.addresses = calloc(room, sizeof(*read.addresses));
	read.addresses6.at = calloc(room, sizeof(*read.addresses6.at));
	if (read.addresses && read.addresses6.at)
		err = add_addresses(all, uplink, &read);
	if (!err)
		add_addresses6(all, uplink, &read);
	freeifaddrs(all);
	if (err) {
		host_free(&read);
		return err;
	}
	read.primary = read.addresses[0];
	*host = read;
	return 0;
}

static void host_inherit(struct host *host, const struct host *earlier)
{
	if (!host->address_count)
		host->primary = earlier->primary;
	if (!host->addresses6.count)
		host->primary6 = earlier->primary6;
	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		if (!ip_address_is_set(host->of_uplink[ipv6]))
			host->of_uplink[ipv6] = earlier->of_uplink[ipv6];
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

static bool host_equals(const struct host *a, const struct host *b)
{
	return a->address_count == b->address_count && a->addresses6.count == b->addresses6.count &&
	       (!a->addresses6.count ||
		!memcmp(a->addresses6.at, b->addresses6.at, a->addresses6.count * sizeof(*a->addresses6.at))) &&
	       (!a->address_count || !memcmp(a->addresses, b->addresses, a->address_count * sizeof(*a->addresses)));
}

int host_refresh(struct host *host, const char *uplink)
{
	struct host now = {0};
	const int err = host_read(uplink, &now);
	bool changed;

	if (err)
		return err;
	changed = !host_equals(&now, host);
	host_inherit(&now, host);
	host_free(host);
	*host = now;
	return changed;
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

bool host_watch_drain(int fd)
{
	char bytes[256];
	bool heard = false;

	while (recv(fd, bytes, sizeof(bytes), 0) >= 0 || errno == ENOBUFS)
		heard = true;
	return heard;
}

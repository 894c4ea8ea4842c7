/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/site_report.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "agent/network/network.h"
#include "control/base/cleanup.h"

enum {
	ROUTES_READ_MAX = 4096, /* a router's table may have a million, and this runs on the loop */
	ROUTE_LENGTH_MIN = 8,   /* shorter ones stand for a default route, such as a VPN's 0.0.0.0/1 */
};

static void add(struct site_report_list *list, struct in_addr address, uint32_t mask)
{
	const uint32_t first_byte = ntohl(address.s_addr) >> 24;
	char number[INET_ADDRSTRLEN], *text;

	if (list->count == SITE_REPORT_MAX || first_byte == IN_LOOPBACKNET || first_byte >= 224)
		return;
	text = list->texts[list->count];
	snprintf(text, sizeof(list->texts[0]), "%s/%d", inet_ntop(AF_INET, &address, number, sizeof(number)),
		 __builtin_popcount(mask));
	for (size_t i = 0; i < list->count; i++)
		if (!strcmp(list->items[i], text))
			return;
	list->items[list->count++] = text;
}

static struct in_addr address_in(const struct sockaddr *from)
{
	struct sockaddr_in address;

	memcpy(&address, from, sizeof(address));
	return address.sin_addr;
}

/* A further address of an interface that adds no subnet. keepalived moves these, and each report is a write to the log. */
static bool may_float(const struct ifreq *entries, size_t at, uint32_t mask)
{
	const size_t length = strcspn(entries[at].ifr_name, ":");
	const uint32_t address = address_in(&entries[at].ifr_addr).s_addr;

	for (size_t i = 0; i < at; i++)
		if (strcspn(entries[i].ifr_name, ":") == length && !strncmp(entries[i].ifr_name, entries[at].ifr_name, length) &&
		    (mask == UINT32_MAX || !((address_in(&entries[i].ifr_addr).s_addr ^ address) & mask)))
			return true;
	return false;
}

/* Not by getifaddrs, which also dumps the links of all tasks. */
static void read_addresses(struct site_report_list *list)
{
	struct ifreq entries[2 * SITE_REPORT_MAX];
	struct ifconf all = {.ifc_len = sizeof(entries), .ifc_req = entries};
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || ioctl(fd, SIOCGIFCONF, &all) < 0)
		return;
	for (size_t i = 0; i < (size_t)all.ifc_len / sizeof(*entries); i++) {
		struct ifreq netmask = entries[i];

		if (!network_is_interface(netmask.ifr_name) && ioctl(fd, SIOCGIFNETMASK, &netmask) == 0 &&
		    !may_float(entries, i, address_in(&netmask.ifr_netmask).s_addr))
			add(list, address_in(&entries[i].ifr_addr), address_in(&netmask.ifr_netmask).s_addr);
	}
}

/* Of the main table. Routes to tasks, and those without an interface (blackholes), are not the site's. */
static void read_routes(struct site_report_list *list)
{
	FILE *file = fopen("/proc/thread-self/net/route", "re");
	char line[256], name[IF_NAMESIZE], destination[9], mask[9];

	if (!file)
		return;
	for (int i = 0; i < ROUTES_READ_MAX && list->count < SITE_REPORT_MAX && fgets(line, sizeof(line), file); i++) {
		uint32_t bits;

		if (!i || sscanf(line, "%15s %8s %*s %*s %*s %*s %*s %8s", name, destination, mask) != 3 || *name == '*' ||
		    network_is_interface(name))
			continue;
		bits = (uint32_t)strtoul(mask, NULL, 16);
		if (__builtin_popcount(bits) >= ROUTE_LENGTH_MIN)
			add(list, (struct in_addr){(uint32_t)strtoul(destination, NULL, 16)}, bits);
	}
	fclose(file);
}

void site_report_read(struct site_report *report, Fl__NodeDescription *description)
{
	report->addresses.count = report->routes.count = 0;
	read_addresses(&report->addresses);
	read_routes(&report->routes);
	description->addresses = report->addresses.items;
	description->n_addresses = report->addresses.count;
	description->routes = report->routes.items;
	description->n_routes = report->routes.count;
}

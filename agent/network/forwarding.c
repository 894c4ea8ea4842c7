/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/forwarding.h"

#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <linux/netconf.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/base/cleanup.h"

#define SETTINGS "/proc/sys/net/ipv4/conf"

static int open_setting(const char *interface, int flags)
{
	AUTO_FREE char *path = NULL;
	int fd;

	if (asprintf(&path, SETTINGS "/%s/forwarding", interface) < 0)
		return -ENOMEM;
	fd = open(path, flags | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

static bool is_on(const char *interface)
{
	AUTO_FD int fd = open_setting(interface, O_RDONLY);
	char now = '0';

	return fd >= 0 && read(fd, &now, 1) == 1 && now == '1';
}

int forwarding_set(const char *interface, bool on)
{
	AUTO_FD int fd = -1;

	if (is_on(interface) == on)
		return 0;
	fd = open_setting(interface, O_WRONLY);
	if (fd < 0)
		return fd;
	return write(fd, on ? "1" : "0", 1) == 1 ? 0 : -errno;
}

/* The next interface with a default route. */
static bool next_way_out(FILE *routes, char interface[IF_NAMESIZE])
{
	char line[256];
	unsigned int to;

	while (routes && fgets(line, sizeof(line), routes))
		if (sscanf(line, "%15s %x", interface, &to) == 2 && !to)
			return true;
	return false;
}

int forwarding_set_outside(const char *uplink, bool on)
{
	AUTO_FILE FILE *routes = fopen("/proc/net/route", "re");
	char interface[IF_NAMESIZE];
	const int rc = uplink && *uplink ? forwarding_set(uplink, on) : 0;

	while (next_way_out(routes, interface))
		(void)forwarding_set(interface, on);
	return rc;
}

static bool is_way_out(const char *interface)
{
	AUTO_FILE FILE *routes = fopen("/proc/net/route", "re");
	char other[IF_NAMESIZE];

	while (next_way_out(routes, other))
		if (!strcmp(other, interface))
			return true;
	return false;
}

bool forwarding_is_wanted(const char *uplink)
{
	AUTO_DIR DIR *interfaces = opendir(SETTINGS);
	const struct dirent *entry;

	if (is_on("all"))
		return true;
	while (interfaces && (entry = readdir(interfaces))) {
		const char *name = entry->d_name;

		/* Tasks' links are many. */
		if (*name != '.' && strncmp(name, "fl", 2) != 0 && strcmp(name, "default") != 0 &&
		    (!uplink || strcmp(name, uplink) != 0) && is_on(name) && !is_way_out(name))
			return true;
	}
	return false;
}

int forwarding_watch(void)
{
	const struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_ROUTE};
	const int group = RTNLGRP_IPV4_NETCONF, group6 = RTNLGRP_IPV6_NETCONF;
	AUTO_FD int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
	    setsockopt(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)) < 0 ||
	    setsockopt(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group6, sizeof(group6)) < 0)
		return -errno;
	return steal_fd(&fd);
}

/*
 * The kernel reports a change for all interfaces before it has made it on each, so whoever reacts at once finds nothing to mend.
 * Its later report for each interface therefore counts too. That of a new interface has more attributes.
 */
static bool concerns_forwarding(const struct nlmsghdr *message)
{
	const struct nlattr *attribute = mnl_nlmsg_get_payload_offset(message, sizeof(struct netconfmsg));
	const char *end = mnl_nlmsg_get_payload_tail(message);
	bool is_off = false;
	int count = 0;

	for (; mnl_attr_ok(attribute, (int)(end - (const char *)attribute)); attribute = mnl_attr_next(attribute)) {
		if (mnl_attr_get_type(attribute) == NETCONFA_IFINDEX && (int)mnl_attr_get_u32(attribute) == NETCONFA_IFINDEX_ALL)
			return true;
		is_off |= mnl_attr_get_type(attribute) == NETCONFA_FORWARDING && !mnl_attr_get_u32(attribute);
		count++;
	}
	return is_off && count == 2;
}

static bool is_new_default_route(const struct nlmsghdr *message)
{
	const struct rtmsg *route = mnl_nlmsg_get_payload(message);

	return message->nlmsg_type == RTM_NEWROUTE && !route->rtm_dst_len;
}

bool forwarding_heard(int fd)
{
	char bytes[8192] __attribute__((aligned(8)));
	bool all = false;

	for (;;) {
		const struct nlmsghdr *message = (const void *)bytes;
		const ssize_t got = recv(fd, bytes, sizeof(bytes), 0);
		int rest = (int)got;

		if (got < 0 && errno != ENOBUFS && errno != EINTR)
			return all;
		all |= got < 0 && errno == ENOBUFS; /* some were lost */
		for (; mnl_nlmsg_ok(message, rest); message = mnl_nlmsg_next(message, &rest)) {
			all |= is_new_default_route(message);
			all |= message->nlmsg_type == RTM_NEWNETCONF && concerns_forwarding(message);
		}
	}
}

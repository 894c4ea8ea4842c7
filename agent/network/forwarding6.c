/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/forwarding6.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "agent/network/network.h"
#include "control/base/cleanup.h"

#define FORWARDING "forwarding"
#define ACCEPT_RA  "accept_ra"

static int open_setting(const char *interface, const char *name, int flags)
{
	char path[128];

	snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%s/%s", interface, name);
	return open(path, flags | O_CLOEXEC);
}

/* 0: there is no such setting. */
static char get(const char *interface, const char *name)
{
	AUTO_FD int fd = open_setting(interface, name, O_RDONLY);
	char value = 0;

	return fd >= 0 && read(fd, &value, 1) == 1 ? value : (char)0;
}

int ipv6_setting_set(const char *interface, const char *name, char value)
{
	AUTO_FD int fd = open_setting(interface, name, O_WRONLY);

	return fd >= 0 && write(fd, &value, 1) == 1 ? 0 : -errno;
}

struct before {
	char forwarding;
	bool accepts_ra;
};

/* A write to "all" changes every interface, and deletes the advertised default routes of those whose accept_ra is not 2. */
static int set_all(const struct if_nameindex *all, struct before *before, char value)
{
	int rc;

	for (size_t i = 0; all[i].if_index; i++) {
		before[i].forwarding = get(all[i].if_name, FORWARDING);
		before[i].accepts_ra = get(all[i].if_name, ACCEPT_RA) == '1' && !ipv6_setting_set(all[i].if_name, ACCEPT_RA, '2');
	}
	rc = ipv6_setting_set("all", FORWARDING, value);
	(void)ipv6_setting_set("default", FORWARDING, '0');
	for (size_t i = 0; all[i].if_index; i++)
		if (before[i].forwarding && before[i].forwarding != value)
			(void)ipv6_setting_set(all[i].if_name, FORWARDING, before[i].forwarding);
	for (size_t i = 0; all[i].if_index; i++)
		if (before[i].accepts_ra)
			(void)ipv6_setting_set(all[i].if_name, ACCEPT_RA, '1');
	return rc;
}

int forwarding6_set(bool on)
{
	AUTO_FREE struct before *before = NULL;
	struct if_nameindex *all;
	size_t count = 0;
	int rc;

	if ((get("all", FORWARDING) > '0') == on)
		return 0;
	all = if_nameindex();
	if (!all)
		return -errno;
	while (all[count].if_index)
		count++;
	before = calloc(count + 1, sizeof(*before));
	rc = before ? set_all(all, before, on ? '1' : '0') : -ENOMEM;
	if_freenameindex(all);
	return rc;
}

/* The loopback interface forwards for the data plane's lookups (dataplane/machine/routes6.h). */
static bool has_router_interface(void)
{
	struct if_nameindex *all = if_nameindex();
	bool found = false;

	for (const struct if_nameindex *i = all; i && i->if_index && !found; i++)
		found = strcmp(i->if_name, "lo") != 0 && !network_is_interface(i->if_name) && get(i->if_name, FORWARDING) > '0';
	if (all)
		if_freenameindex(all);
	return found;
}

/* Anybody else's write to "all" also sets "default". */
bool forwarding6_is_wanted(bool was_ours)
{
	return get("all", FORWARDING) > '0' && (get("default", FORWARDING) > '0' || (!was_ours && has_router_interface()));
}

void forwarding6_release(void)
{
	if (!forwarding6_is_wanted(true))
		(void)forwarding6_set(false);
}

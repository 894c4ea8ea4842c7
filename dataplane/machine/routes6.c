// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/routes6.h"

#include <fcntl.h>
#include <limits.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int open_setting(const char *interface, const char *name, int flags)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%s/%s", interface, name);
	return open(path, flags | O_CLOEXEC);
}

/* Its first character; 0: there is no such setting. */
static char get(const char *interface, const char *name)
{
	const int fd = open_setting(interface, name, O_RDONLY);
	char value = 0;

	if (fd < 0)
		return 0;
	if (read(fd, &value, 1) != 1)
		value = 0;
	close(fd);
	return value;
}

static bool set(const char *interface, const char *name, char value)
{
	const int fd = open_setting(interface, name, O_WRONLY);
	const bool done = fd >= 0 && write(fd, &value, 1) == 1;

	if (fd >= 0)
		close(fd);
	return done;
}

bool routes6_is_enabled(const char *interface)
{
	return get(interface, "disable_ipv6") == '0';
}

bool routes6_node_forwards(void)
{
	return get("all", "forwarding") > '0';
}

/* When any interface begins to forward, Linux deletes the advertised default routes of all whose accept_ra is not 2. */
void routes6_allow_lookups(void)
{
	struct if_nameindex *all = get("lo", "forwarding") == '0' ? if_nameindex() : NULL;
	size_t count = 0;
	bool *raised;

	if (!all)
		return;
	while (all[count].if_index)
		count++;
	raised = calloc(count + 1, sizeof(*raised));
	for (size_t i = 0; raised && i < count; i++)
		raised[i] = get(all[i].if_name, "accept_ra") == '1' && get(all[i].if_name, "forwarding") == '0' &&
			    set(all[i].if_name, "accept_ra", '2');
	if (raised)
		set("lo", "forwarding", '1');
	for (size_t i = 0; raised && i < count; i++)
		if (raised[i])
			set(all[i].if_name, "accept_ra", '1');
	free(raised);
	if_freenameindex(all);
}

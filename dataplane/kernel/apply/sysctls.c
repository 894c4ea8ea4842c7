// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/sysctls.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/log.h"
#include "dataplane/machine/routes6.h"
#include "lbtables/rules/ring.h"

#define FOLDER "/proc/sys/net/"
#define RECORD "sysctl-"
/* bpf_fib_lookup ignores a route's MTU without it, although the kernel's own forwarding does not. */
#define ROUTE_MTU "ipv4/ip_forward_use_pmtu"
#define LOOKUPS6  "ipv6/conf/lo/forwarding"

enum { NAME_SIZE = 64, REPAIR_MS = 900 };

static FILE *open_setting(const char *name, const char *mode)
{
	char path[sizeof(FOLDER) + NAME_SIZE];

	snprintf(path, sizeof(path), FOLDER "%s", name);
	return fopen(path, mode);
}

long sysctls_read(const char *name)
{
	FILE *file = open_setting(name, "re");
	char line[24];
	long value = -1;

	if (!file)
		return -1;
	if (fgets(line, sizeof(line), file))
		value = strtol(line, NULL, 10);
	fclose(file);
	return value;
}

static int write_setting(const char *name, const char *value)
{
	FILE *file = open_setting(name, "we");

	if (!file)
		return -errno;
	fputs(value, file);
	return fclose(file) ? -errno : 0;
}

/* A cluster's agent forwards for containers too, and decides by itself when that ends. */
static void record(const struct dataplane *dp, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" RECORD "%" PRIx64, dp->pin_dir, ring_name(name, strlen(name)));
	if (!dp->namespaces.folder)
		(void)!symlink(name, path);
}

static int switch_on(const struct dataplane *dp, const char *name, bool is_repair)
{
	int err = 0;

	if (sysctls_read(name) > 0)
		return 0;
	if (is_repair && programs_are_detached(dp))
		return 0;
	record(dp, name);
	if (strcmp(name, LOOKUPS6) != 0)
		err = write_setting(name, "1\n");
	else
		routes6_allow_lookups();
	if (is_repair && sysctls_read(name) > 0)
		dp_log("warning: another program has set net/%s to 0, which stops replies; it is 1 again", name);
	if (!is_repair && !dp->has_applied && !sysctls_read(name))
		dp_log("warning: net/%s stays 0, and replies need it; run on the host: sysctl -w net/%s=1", name, name);
	return err;
}

/* Packets towards clients are forwarded packets to bpf_fib_lookup. */
static int set_ipv4(const struct dataplane *dp, bool is_repair, struct error *error)
{
	char name[NAME_SIZE];
	int err;

	if (dp->maps.tables.director.director)
		(void)switch_on(dp, ROUTE_MTU, is_repair);
	snprintf(name, sizeof(name), "ipv4/conf/%s/forwarding", dp->uplink.name);
	err = switch_on(dp, name, is_repair);
	if (err == -EROFS)
		return error_set(error, err,
				 "cannot write 1 to " FOLDER "%s, which is read-only here; run on the host: sysctl -w net/%s=1",
				 name, name);
	if (err)
		return error_set(error, err, "cannot write 1 to " FOLDER "%s: %s", name, strerror(-err));
	return 0;
}

int sysctls_set(struct dataplane *dp, struct error *error)
{
	dp->sysctls.has_ipv6 = false;
	return set_ipv4(dp, false, error);
}

void sysctls_set6(struct dataplane *dp)
{
	dp->sysctls.has_ipv6 = true;
	(void)switch_on(dp, LOOKUPS6, false);
}

void sysctls_repair(struct dataplane *dp)
{
	uint64_t reserved[RESERVE_WORDS];

	if (!dp->has_applied || dp_now_ms() < dp->sysctls.next_repair_ms || !tables_usage(dp->tables).ports)
		return;
	dp->sysctls.next_repair_ms = dp_now_ms() + REPAIR_MS;
	(void)set_ipv4(dp, true, NULL);
	if (dp->sysctls.has_ipv6)
		(void)switch_on(dp, LOOKUPS6, true);
	if (!reserve_has_lost(dp->reserved) || programs_are_detached(dp))
		return;
	memcpy(reserved, dp->reserved, sizeof(reserved));
	if (!reserve_ports(dp->reserved, reserved, NULL))
		dp_log("warning: another program has changed net/ipv4/ip_local_reserved_ports; "
		       "the published ports are reserved again");
}

/* A machine that has become a router meanwhile stays one. */
static bool is_wanted_by_router(const char *name)
{
	const char *for_all = strcmp(name, LOOKUPS6) ? "ipv4/conf/all/forwarding" : "ipv6/conf/all/forwarding";

	return strstr(name, "/forwarding") && sysctls_read(for_all) > 0;
}

void sysctls_restore(const char *pin_dir)
{
	DIR *pins = opendir(pin_dir);

	if (!pins)
		return;
	for (const struct dirent *e = readdir(pins); e; e = readdir(pins)) {
		char name[NAME_SIZE] = "";

		if (strncmp(e->d_name, RECORD, strlen(RECORD)) != 0)
			continue;
		if (readlinkat(dirfd(pins), e->d_name, name, sizeof(name) - 1) < 0)
			continue;
		if (!is_wanted_by_router(name))
			(void)write_setting(name, "0\n");
		unlinkat(dirfd(pins), e->d_name, 0);
	}
	closedir(pins);
}

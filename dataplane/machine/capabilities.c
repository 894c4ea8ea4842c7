// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/capabilities.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

static const char *const names[] = {
    [CAP_KILL] = "CAP_KILL",           [CAP_SETGID] = "CAP_SETGID",   [CAP_SETUID] = "CAP_SETUID",
    [CAP_NET_ADMIN] = "CAP_NET_ADMIN", [CAP_NET_RAW] = "CAP_NET_RAW", [CAP_SYS_ADMIN] = "CAP_SYS_ADMIN",
    [CAP_PERFMON] = "CAP_PERFMON",     [CAP_BPF] = "CAP_BPF",
};

static uint64_t effective(void)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {0};
	uint64_t set;

	if (syscall(SYS_capget, &header, data))
		return UINT64_MAX; /* unknown, so the kernel decides at each call */
	set = (uint64_t)data[1].effective << 32 | data[0].effective;
	if (set & CAPABILITY(SYS_ADMIN)) /* the kernel accepts it for these two */
		set |= CAPABILITY(BPF) | CAPABILITY(PERFMON);
	return set;
}

bool capabilities_have(uint64_t needed)
{
	return !(needed & ~effective());
}

int capabilities_require(uint64_t needed, const char *subject, struct error *error)
{
	const uint64_t missing = needed & ~effective();
	char list[128] = "";
	size_t length = 0;

	if (!missing)
		return 0;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (names[i] && (missing >> i & 1))
			length += (size_t)snprintf(list + length, sizeof(list) - length, "%s%s", length ? ", " : "", names[i]);
	if (geteuid())
		return error_set(error, -EPERM, "%s needs %s, which this process lacks; use sudo, or grant ambient capabilities",
				 subject, list);
	return error_set(
	    error, -EPERM,
	    "%s needs %s, which this process lacks; extend the unit's CapabilityBoundingSet, or the container's --cap-add", subject,
	    list);
}

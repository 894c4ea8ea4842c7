/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_SETTINGS_H
#define FL_AGENT_RESOLVER_SETTINGS_H
/* How the node finds names: its resolv.conf(5) and hosts(5). Begins as zeros. */
#include "agent/dns/upstream.h"
#include "agent/resolver/hosts.h"
#include "control/base/host_port.h"

struct name_settings {
	struct hosts hosts;
	struct upstream_list servers;
	const char *const *domains;
	size_t domain_count;
	unsigned long ndots;
	struct text_pool texts;
};

/* A file that cannot be read counts as unchanged. */
void name_settings_refresh(struct name_settings *settings);
void name_settings_clear(struct name_settings *settings);
/* The full names that a name may mean, in libc's order, without a dot at the end; "" for one that is too long.
 * False: the index is beyond the last. */
bool name_settings_complete(const struct name_settings *settings, const char *name, size_t index, char full[HOST_SIZE]);
#endif

// SPDX-License-Identifier: BSD-2-Clause
#include "agent/checks/quorum.h"

#include <limits.h>
#include <unistd.h>

/*
 * The margins are those of keepalived. Until the first verdict there is none, and all servers together are always enough to return.
 */
bool check_quorum_judge(struct check_link *service)
{
	const enum check_state before = service->quorum_state;
	const uint32_t margin = before == CHECK_PENDING ? 0 : service->hysteresis;
	uint32_t passing = 0, pending = 0, all = 0;

	for (const struct check_link *link = service; link->service == service; link++) {
		if (link != link->server || link->backup)
			continue;
		all += link->weight;
		if (!link->verdict->usable)
			continue;
		if (link->verdict->health.state == CHECK_PENDING)
			pending += link->weight;
		else
			passing += link->weight;
	}
	if (passing >= service->quorum + (passing == all ? 0 : margin))
		service->quorum_state = CHECK_UP;
	else if (passing + pending + margin < service->quorum)
		service->quorum_state = CHECK_DOWN;
	return service->quorum_state != before;
}

static bool has_usable_backup(const struct check_link *service)
{
	for (const struct check_link *link = service; link->service == service; link++)
		if (link->backup && link->weight && link->verdict->usable)
			return true;
	return false;
}

/* Without a backup, too few servers are better than none. */
bool check_quorum_enforce(const struct check_link *service)
{
	const bool uses_backups = service->quorum_state == CHECK_DOWN && has_usable_backup(service);
	bool changed = false;

	for (const struct check_link *link = service; link->service == service; link++) {
		const bool yields = uses_backups && !link->backup;

		if (link->verdict->yields != yields)
			changed = true;
		link->verdict->yields = yields;
	}
	return changed;
}

static const char *path_of(const char *run_dir, const struct check_link *service, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/quorum.%s", run_dir, service->verdict->server.service);
	return path;
}

enum check_state check_quorum_load(const char *run_dir, const struct check_link *service)
{
	char path[PATH_MAX], first;

	if (readlink(path_of(run_dir, service, path), &first, 1) != 1)
		return CHECK_PENDING;
	return first == *check_state_names[CHECK_UP] ? CHECK_UP : CHECK_DOWN;
}

void check_quorum_store(const char *run_dir, const struct check_link *service, enum check_state state)
{
	char path[PATH_MAX];

	unlink(path_of(run_dir, service, path));
	if (state != CHECK_PENDING)
		(void)!symlink(check_state_names[state], path);
}

// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/connection_log/status.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "dataplane/status.h"

#define RECORD "connection_log"

struct dp_log_status dp_log_status_read(const char *pin_dir)
{
	struct dp_log_status status;

	dp_record_read(pin_dir ?: DP_PIN_DIR, RECORD, &status, sizeof(status));
	status.destination[sizeof(status.destination) - 1] = 0;
	return status;
}

void log_status_write(const char *pin_dir, const struct dp_log_status *status)
{
	(void)dp_record_write(pin_dir, RECORD, status, sizeof(*status));
}

void log_status_unpin(const char *pin_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" RECORD, pin_dir);
	unlink(path);
}

int dp_log_check_destination(const char *destination, struct error *error)
{
	const size_t most = sizeof(((struct dp_log_status *)NULL)->destination) - 1;

	if (*destination != '/' && strcmp(destination, DP_LOG_JOURNAL) != 0)
		return error_set(error, -EINVAL, "\"%.60s\" is not known; give the full path of a file, or " DP_LOG_JOURNAL,
				 destination);
	if (strlen(destination) > most)
		return error_set(error, -EINVAL, "the path is longer than %zu bytes; give a shorter one", most);
	return 0;
}

static const char *cure_of(const struct dp_log_status *status)
{
	if (status->error == -EAGAIN)
		return "give it a faster reader or disk, or set \"log\": \"errors\"";
	if (!strcmp(status->destination, DP_LOG_JOURNAL))
		return "start systemd-journald, or name a file by --connection-log";
	switch (status->error) {
	case -ENOSPC:
	case -EDQUOT:
	case -EFBIG:
		return "make room, and rotate the file";
	case -ENXIO:
	case -EPIPE:
		return "start the reader of that pipe";
	default:
		return "let the daemon write there, or name another file by --connection-log";
	}
}

void dp_log_explain(const struct dp_log_status *status, struct error *why)
{
	const char *cause = status->error == -EAGAIN ? "it takes them too slowly" : strerror(-status->error);
	const char *where = strcmp(status->destination, DP_LOG_JOURNAL) ? status->destination : "the journal";

	error_set(why, status->error, "the connection log loses the lines for %s: %s; %s", where, cause, cure_of(status));
}

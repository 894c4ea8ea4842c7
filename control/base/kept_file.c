/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/kept_file.h"

#include <limits.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"

enum { FILE_SIZE_MAX = 1 << 30 };

static int read_in(const char *folder, const char *name, char **bytes, size_t *length)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	return durable_read(path, FILE_SIZE_MAX, bytes, length);
}

/* An empty file needs no copy. */
static bool is_saved(const char *state_dir, const char *name, const char *bytes, size_t length)
{
	AUTO_FREE char *saved = NULL;
	size_t saved_length;
	const int rc = read_in(state_dir, name, &saved, &saved_length);

	if (rc)
		return rc == -ENOENT && !length;
	return saved_length == length && !memcmp(saved, bytes, length);
}

int kept_file_save(const char *run_dir, const char *state_dir, const char *name)
{
	AUTO_FREE char *bytes = NULL;
	size_t length;
	int rc;

	if (!state_dir)
		return 0;
	rc = read_in(run_dir, name, &bytes, &length);
	if (rc)
		return rc == -ENOENT ? 0 : rc;
	if (is_saved(state_dir, name, bytes, length))
		return 0;
	rc = durable_make_folder(state_dir, 0700);
	if (!rc)
		rc = durable_write(state_dir, name, bytes, length, 0600);
	if (!rc)
		durable_sync_path(state_dir);
	return rc;
}

int kept_file_restore(const char *run_dir, const char *state_dir, const char *name)
{
	AUTO_FREE char *bytes = NULL;
	size_t length;
	int rc;

	if (!state_dir)
		return 0;
	rc = read_in(run_dir, name, &bytes, &length);
	if (rc != -ENOENT)
		return rc;
	rc = read_in(state_dir, name, &bytes, &length);
	if (rc)
		return rc == -ENOENT ? 0 : rc;
	return durable_replace(run_dir, name, bytes, length, 0600);
}
